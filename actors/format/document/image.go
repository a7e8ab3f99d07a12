package document

import (
	"bytes"
	"encoding/binary"
	"errors"
	"image"
	"image/color"
	_ "image/gif" // for image.Decode
	"image/jpeg"
	_ "image/png" // for image.Decode
	"io"
	"math"
	"slices"

	_ "golang.org/x/image/bmp" // for image.Decode
	"golang.org/x/image/draw"
	"golang.org/x/image/math/f64"
	_ "golang.org/x/image/tiff" // for image.Decode
	_ "golang.org/x/image/webp" // for image.Decode

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	// ImageBytesMax bounds an Image, so that it fits into one task as a data URL.
	ImageBytesMax = 2_000_000

	// imagePixelsMax bounds an Image. A page of A4 or Letter at 200 dpi is just below it.
	imagePixelsMax = 4_000_000

	tiffEntryBytes = 12
)

// readImage reads an image file. Only TIFF has pages.
func readImage(r *reading) error {
	directories := []uint32{0}
	if isTIFF(r.data) {
		if directories = tiffDirectories(r.data); len(directories) > PagesMax {
			return tooManyPages()
		}
	}
	if len(directories) == 0 {
		return damaged("image", io.ErrUnexpectedEOF)
	}
	for i, directory := range directories {
		page := Page{Unread: "it is an image"}
		if isTIFF(r.data) { // The decoder reads only the page to which the header points.
			tiffOrder(r.data).PutUint32(r.data[4:], directory)
			page.Number = i + 1
		}
		config, format, err := image.DecodeConfig(bytes.NewReader(r.data))
		switch {
		case errors.Is(err, image.ErrFormat):
			return unsupported("an image of an unknown format", "save it as JPEG or PNG")
		case err != nil:
			return damaged("image", err)
		case config.Width < 1 || config.Height < 1:
			return damaged("image", errors.New("it has no pixels"))
		case config.Width > pixelsMax/config.Height:
			return fault.New(fault.TooLarge, op, "", "the image has %d × %d pixels, and the limit is %d million",
				config.Width, config.Height, pixelsMax/1_000_000).WithRemedy("save it with a lower resolution")
		}
		r.doc.Pages = append(r.doc.Pages, page)
		if err := r.scan(func() (Image, error) { return prepareImage(r.data, format) }); err != nil {
			return err
		}
		if err := r.ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// prepareImage returns an image file upright, on white, and within the limits of an Image.
func prepareImage(data []byte, format string) (Image, error) {
	source, _, err := image.Decode(bytes.NewReader(data))
	if err != nil {
		return Image{}, damaged("image", err)
	}
	correctFax(source, data)
	size, turns := source.Bounds().Size(), quarterTurns(data)
	opaque, _ := source.(interface{ Opaque() bool })
	if (format == "jpeg" || format == "png") && len(data) <= ImageBytesMax && size.X*size.Y <= imagePixelsMax &&
		turns == 0 && opaque != nil && opaque.Opaque() {
		return Image{"image/" + format, data}, nil
	}
	return encodeImage(transform(source, fitScale(float64(size.X), float64(size.Y), 1), turns))
}

// encodeImage lowers the quality, and then the resolution, until a JPEG file fits ImageBytesMax.
func encodeImage(source image.Image) (Image, error) {
	for quality := 90; ; {
		var out bytes.Buffer
		if err := jpeg.Encode(&out, source, &jpeg.Options{Quality: quality}); err != nil {
			return Image{}, damaged("image", err)
		}
		switch {
		case out.Len() <= ImageBytesMax:
			return Image{"image/jpeg", out.Bytes()}, nil
		case quality > 60:
			quality -= 15
		default:
			source = transform(source, 0.8, 0)
		}
	}
}

// fitScale returns the largest scale up to wanted at which a size is within the limits of an Image.
func fitScale(width, height, wanted float64) float64 {
	const sideMax = 16_000
	return min(wanted, math.Sqrt(imagePixelsMax/(width*height)), sideMax/max(width, height))
}

// transform scales an image, turns it clockwise, and puts it on white.
func transform(source image.Image, scale float64, turns int) image.Image {
	size := source.Bounds().Size()
	w, h := max(math.Floor(float64(size.X)*scale), 1), max(math.Floor(float64(size.Y)*scale), 1)
	x, y := w/float64(size.X), h/float64(size.Y)
	matrix := [4]f64.Aff3{{x, 0, 0, 0, y, 0}, {0, -y, h, x, 0, 0}, {-x, 0, w, 0, -y, h}, {0, y, 0, -x, 0, w}}[turns]
	if turns%2 == 1 {
		w, h = h, w
	}
	out := image.NewRGBA(image.Rect(0, 0, int(w), int(h)))
	draw.Draw(out, out.Rect, image.NewUniform(color.White), image.Point{}, draw.Src)
	draw.BiLinear.Transform(out, matrix, source, source.Bounds(), draw.Over, nil)
	return out
}

// Tags of TIFF and Exif.
const (
	tagCompression = 0x103 // 3 and 4 are the compressions of fax machines.
	tagPhotometric = 0x106 // 1 means that a zero bit is black.
	tagOrientation = 0x112
)

// quarterTurns returns the clockwise turns that the Exif orientation of a photo asks for.
func quarterTurns(data []byte) int {
	if !isTIFF(data) {
		if start := bytes.Index(data[:min(len(data), sampleBytes)], []byte("Exif\x00\x00")); start >= 0 {
			data = data[start+6:]
		}
	}
	return map[uint16]int{6: 1, 3: 2, 8: 3}[tiffValue(data, tagOrientation)]
}

// correctFax inverts a fax in which zero is black, because the TIFF decoder takes zero for white.
func correctFax(source image.Image, data []byte) {
	compression := tiffValue(data, tagCompression)
	if gray, ok := source.(*image.Gray); ok && (compression == 3 || compression == 4) && tiffValue(data, tagPhotometric) == 1 {
		for i := range gray.Pix {
			gray.Pix[i] ^= 0xff
		}
	}
}

// tiffValue returns a number of 16 bits from the directory to which the header points, or 0.
func tiffValue(data []byte, tag uint16) uint16 {
	if !isTIFF(data) {
		return 0
	}
	order := tiffOrder(data)
	entries, _ := tiffDirectory(data, order.Uint32(data[4:]))
	for entry := range slices.Chunk(entries, tiffEntryBytes) {
		if order.Uint16(entry) == tag {
			return order.Uint16(entry[8:])
		}
	}
	return 0
}

func isTIFF(data []byte) bool {
	return len(data) >= 8 && (string(data[:4]) == "II*\x00" || string(data[:4]) == "MM\x00*")
}

func tiffOrder(data []byte) binary.ByteOrder {
	if data[0] == 'I' {
		return binary.LittleEndian
	}
	return binary.BigEndian
}

// tiffDirectories returns the offsets of the pages, and at most one more than PagesMax.
func tiffDirectories(data []byte) (offsets []uint32) {
	for at := tiffOrder(data).Uint32(data[4:]); at != 0 && len(offsets) <= PagesMax && !slices.Contains(offsets, at); {
		offsets = append(offsets, at)
		_, at = tiffDirectory(data, at)
	}
	return offsets
}

// tiffDirectory returns the entries of a directory and the offset of the next one. It returns
// nothing if the directory is outside of the data.
func tiffDirectory(data []byte, offset uint32) (entries []byte, next uint32) {
	order, start := tiffOrder(data), int64(offset)+2
	if start > int64(len(data)) {
		return nil, 0
	}
	end := start + tiffEntryBytes*int64(order.Uint16(data[offset:]))
	if end+4 > int64(len(data)) {
		return nil, 0
	}
	return data[start:end], order.Uint32(data[end:])
}
