package document

import (
	"bytes"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// readScans returns a document, and the decoded images of its unread pages by their index.
func readScans(t *testing.T, name, data string) (Document, map[int]image.Image) {
	t.Helper()
	images := map[int]image.Image{}
	d, err := Read(t.Context(), strings.NewReader(data), name, Options{Scan: func(index int, draw func() (Image, error)) error {
		drawn, err := draw()
		require.NoError(t, err)
		decoded, format, err := image.Decode(bytes.NewReader(drawn.Data))
		require.Equal(t, "image/"+format, drawn.MediaType)
		images[index] = decoded
		return err
	}})
	require.NoError(t, err)
	return d, images
}

func isWhite(m image.Image, x, y int) bool {
	return color.GrayModel.Convert(m.At(x, y)).(color.Gray).Y > 200
}

func TestEachPageOfAFaxIsUnread(t *testing.T) {
	d, images := readScans(t, "a.tif", testdata(t, "white-fax.tif"))
	require.Equal(t, []Page{{Number: 1, Unread: "it is an image"}, {Number: 2, Unread: "it is an image"}}, d.Pages)
	require.Equal(t, []image.Point{{16, 8}, {8, 24}}, []image.Point{images[0].Bounds().Max, images[1].Bounds().Max})
	require.True(t, isWhite(images[1], 4, 4))
}

func TestAPhotoIsTurnedUpright(t *testing.T) {
	photo := image.NewGray(image.Rect(0, 0, 32, 16)) // Its left half is white.
	for i := range photo.Pix {
		photo.Pix[i] = byte(255 * (1 - i%32/16))
	}
	var b bytes.Buffer
	require.NoError(t, jpeg.Encode(&b, photo, nil))
	for orientation, whiteOnTop := range map[string]bool{"\x06": true, "\x08": false} {
		exif := "\xff\xe1\x00\x22Exif\x00\x00II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00" +
			orientation + "\x00\x00\x00\x00\x00\x00\x00"
		_, images := readScans(t, "a.jpg", b.String()[:2]+exif+b.String()[2:])
		require.Equal(t, image.Pt(16, 32), images[0].Bounds().Max)
		require.Equal(t, []bool{whiteOnTop, !whiteOnTop}, []bool{isWhite(images[0], 8, 4), isWhite(images[0], 8, 28)})
	}
}

func TestImagesAreOpaqueAndBounded(t *testing.T) {
	var b bytes.Buffer
	require.NoError(t, png.Encode(&b, image.NewNRGBA(image.Rect(0, 0, 32_000, 2))))
	_, images := readScans(t, "a.png", b.String())
	require.Equal(t, image.Pt(16_000, 1), images[0].Bounds().Max)
	require.True(t, isWhite(images[0], 0, 0))

	_, err := read(t, "a.gif", "GIF89a\xff\xff\xff\xff\x00\x00\x00")
	require.Equal(t, fault.TooLarge, fault.KindOf(err), err)

	_, err = Read(t.Context(), &b, "a.png", Options{Scan: func(int, func() (Image, error)) error { return io.ErrClosedPipe }})
	require.Equal(t, io.ErrClosedPipe, err)
}
