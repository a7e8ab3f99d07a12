package document

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/klippa-app/go-pdfium"
	"github.com/klippa-app/go-pdfium/enums"
	pdferrors "github.com/klippa-app/go-pdfium/errors"
	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"
	"github.com/klippa-app/go-pdfium/responses"
	"golang.org/x/text/unicode/norm"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	scanDPI    = 200 // GLM-OCR's own programs use this resolution.
	previewDPI = 36  // is enough to see whether a page is blank

	// A page is a scan if images cover half of it, and its text has at most stampBytesMax. Scanners
	// and signing services add such a line of text.
	stampBytesMax = 100

	objectsMax = 10_000 // of a page, among which images are looked for
)

// Reasons for Page.Unread.
const (
	unreadScan     = "it is a scan or an image"
	unreadDrawing  = "it has drawings but no text"
	unreadEncoding = "its fonts do not say which characters they show"
	unreadDamaged  = "it is damaged"
)

// placeholderTitle matches what programs store as the title if the author has set none.
var placeholderTitle = regexp.MustCompile(`(?i)^(untitled|\(anonymous\)|microsoft \w+ - .*|.*\.(docx?|pdf|odt|indd|dvi|tex|rtf|txt))$`)

type pdfReader struct {
	*reading
	pdfium   pdfium.Pdfium
	document references.FPDF_DOCUMENT
}

func readPDF(r *reading) error {
	if !bytes.Contains(r.data[:min(len(r.data), 1024+len("%PDF"))], []byte("%PDF")) {
		return damaged("PDF", errors.New("it does not begin like a PDF"))
	}
	resume := r.pause()
	instance, stop, err := newPDFium(r.ctx)
	if resume(); err != nil {
		return err
	}
	defer stop()
	switch err := (&pdfReader{reading: r, pdfium: instance}).read(); {
	case err == nil, fault.KindOf(err) != fault.Unknown:
		return err
	case errors.Is(err, pdferrors.ErrPassword):
		return protected()
	case errors.Is(err, pdferrors.ErrSecurity):
		return unsupported("a PDF that is protected by a certificate or by rights management", "save a copy without the protection")
	case errors.Is(err, pdferrors.ErrFormat), errors.Is(err, io.ErrUnexpectedEOF):
		return damaged("PDF", errors.New("it is incomplete or invalid"))
	default: // PDFium aborts when an allocation fails, as it does for other faults.
		cause, _, _ := strings.Cut(err.Error(), "\n")
		return fault.New(fault.Invalid, op, "", "the PDF is damaged, or needs more than the limit of %d MiB of memory (%s)",
			pdfMemoryMax>>20, cause).WithRemedy("open it, and print it to a new PDF")
	}
}

func (p *pdfReader) read() error {
	opened, err := p.pdfium.OpenDocument(&requests.OpenDocument{File: &p.data})
	if err != nil {
		return err
	}
	p.document = opened.Document
	count, err := p.pdfium.FPDF_GetPageCount(&requests.FPDF_GetPageCount{Document: p.document})
	switch {
	case err != nil:
		return err
	case count.PageCount < 1:
		return io.ErrUnexpectedEOF
	case count.PageCount > PagesMax:
		return tooManyPages()
	}
	title, err := p.pdfium.FPDF_GetMetaText(&requests.FPDF_GetMetaText{Document: p.document, Tag: "Title"})
	if err == nil && !placeholderTitle.MatchString(title.Value) {
		p.doc.Title = title.Value
	}
	size := 0
	for index := range count.PageCount {
		if err := p.readPage(index); errors.Is(err, pdferrors.ErrPage) {
			p.doc.Pages = append(p.doc.Pages[:index], Page{Number: index + 1, Unread: unreadDamaged})
		} else if err != nil {
			return err
		}
		if size += len(p.doc.Pages[index].Text); size > TextBytesMax {
			return tooMuchText()
		}
	}
	if !slices.ContainsFunc(p.doc.Pages, func(page Page) bool { return page.Unread != unreadDamaged }) {
		return io.ErrUnexpectedEOF
	}
	return nil
}

// readPage appends a page to the document. After an error the instance is not used again, so only
// the path without an error releases the page.
func (p *pdfReader) readPage(index int) error {
	page, err := p.load(index)
	if err != nil {
		return err
	}
	text, err := p.text(page)
	if err != nil {
		return err
	}
	result := Page{Number: index + 1, Text: cleanPDFText(text)}
	if isGarbled(text) {
		result.Text, result.Unread = "", unreadEncoding
	} else if len(result.Text) <= stampBytesMax {
		if result.Unread, err = p.whyUnread(page, result.Text != ""); err != nil {
			return err
		}
	}
	if p.doc.Pages = append(p.doc.Pages, result); result.Unread != "" {
		err := p.scan(func() (Image, error) {
			rendered, err := p.render(page, scanDPI)
			if err != nil {
				return Image{}, err
			}
			defer rendered.Cleanup()
			return encodeImage(rgbaOf(rendered))
		})
		if err != nil {
			return err
		}
	}
	_, err = p.pdfium.FPDF_ClosePage(&requests.FPDF_ClosePage{Page: *page.ByReference})
	return err
}

// load loads a page with the values of its form fields and its other annotations as content.
func (p *pdfReader) load(index int) (requests.Page, error) {
	for flattened := false; ; flattened = true {
		loaded, err := p.pdfium.FPDF_LoadPage(&requests.FPDF_LoadPage{Document: p.document, Index: index})
		if err != nil {
			return requests.Page{}, err
		}
		page := requests.Page{ByReference: &loaded.Page}
		annotations, err := p.pdfium.FPDFPage_GetAnnotCount(&requests.FPDFPage_GetAnnotCount{Page: page})
		if err != nil || annotations.Count == 0 || flattened {
			return page, err
		}
		if _, err := p.pdfium.FPDFPage_Flatten(&requests.FPDFPage_Flatten{Page: page}); err != nil {
			return page, err
		}
		if _, err := p.pdfium.FPDF_ClosePage(&requests.FPDF_ClosePage{Page: loaded.Page}); err != nil {
			return page, err
		}
	}
}

func (p *pdfReader) text(page requests.Page) (string, error) {
	loaded, err := p.pdfium.FPDFText_LoadPage(&requests.FPDFText_LoadPage{Page: page})
	if err != nil {
		return "", err
	}
	count, err := p.pdfium.FPDFText_CountChars(&requests.FPDFText_CountChars{TextPage: loaded.TextPage})
	if err != nil {
		return "", err
	}
	text := &responses.FPDFText_GetText{}
	if count.Count > 0 {
		if text, err = p.pdfium.FPDFText_GetText(&requests.FPDFText_GetText{TextPage: loaded.TextPage, Count: count.Count}); err != nil {
			return "", err
		}
	}
	_, err = p.pdfium.FPDFText_ClosePage(&requests.FPDFText_ClosePage{TextPage: loaded.TextPage})
	return text.Text, err
}

// whyUnread looks at a page with little or no text. It returns "" if that text is all there is.
func (p *pdfReader) whyUnread(page requests.Page, hasText bool) (string, error) {
	objects, err := p.pdfium.FPDFPage_CountObjects(&requests.FPDFPage_CountObjects{Page: page})
	if err != nil || objects.Count == 0 {
		return "", err
	}
	width, height, err := p.size(page)
	if err != nil {
		return "", err
	}
	covered, budget := 0.0, objectsMax
	for i := 0; i < objects.Count && budget > 0; i++ {
		object, err := p.pdfium.FPDFPage_GetObject(&requests.FPDFPage_GetObject{Page: page, Index: i})
		if err != nil {
			return "", err
		}
		if !p.hasImage(object.PageObject, &budget) {
			continue
		}
		if box, err := p.pdfium.FPDFPageObj_GetBounds(&requests.FPDFPageObj_GetBounds{PageObject: object.PageObject}); err == nil {
			covered += float64(box.Right-box.Left) * float64(box.Top-box.Bottom)
		}
		if !hasText || covered >= width*height/2 {
			return unreadScan, nil
		}
	}
	if hasText {
		return "", nil
	}
	preview, err := p.render(page, previewDPI) // Letters can be drawn as outlines.
	if err != nil {
		return "", err
	}
	defer preview.Cleanup()
	if pixels := rgbaOf(preview).Pix; bytes.Equal(pixels[4:], pixels[:len(pixels)-4]) { // All have one colour.
		return "", nil
	}
	return unreadDrawing, nil
}

// hasImage reports whether an object is an image, or a group with one. It visits at most budget
// objects. If the instance has failed, the caller's next call reports that.
func (p *pdfReader) hasImage(object references.FPDF_PAGEOBJECT, budget *int) bool {
	*budget--
	kind, err := p.pdfium.FPDFPageObj_GetType(&requests.FPDFPageObj_GetType{PageObject: object})
	if err != nil || kind.Type != enums.FPDF_PAGEOBJ_FORM {
		return err == nil && kind.Type == enums.FPDF_PAGEOBJ_IMAGE
	}
	members, err := p.pdfium.FPDFFormObj_CountObjects(&requests.FPDFFormObj_CountObjects{PageObject: object})
	for i := 0; err == nil && i < members.Count && *budget > 0; i++ {
		member, err := p.pdfium.FPDFFormObj_GetObject(&requests.FPDFFormObj_GetObject{PageObject: object, Index: uint64(i)})
		if err == nil && p.hasImage(member.PageObject, budget) {
			return true
		}
	}
	return false
}

// size returns the size of a page in points.
func (p *pdfReader) size(page requests.Page) (width, height float64, err error) {
	size, err := p.pdfium.GetPageSize(&requests.GetPageSize{Page: page})
	if err != nil {
		return 0, 0, err
	}
	if !(size.Width > 0 && size.Height > 0) {
		return 0, 0, fmt.Errorf("the page has no size: %w", pdferrors.ErrPage)
	}
	return size.Width, size.Height, nil
}

// render draws a page on white, at a lower resolution if it is large. The caller calls Cleanup.
func (p *pdfReader) render(page requests.Page, dpi float64) (*responses.RenderPageInPixels, error) {
	const pointsPerInch = 72
	width, height, err := p.size(page)
	if err != nil {
		return nil, err
	}
	scale := fitScale(width, height, dpi/pointsPerInch)
	rendered, err := p.pdfium.RenderPageInPixels(&requests.RenderPageInPixels{
		Page: page, Width: max(int(width*scale), 1), Height: max(int(height*scale), 1)})
	if err == nil && rendered.Result.HasTransparency {
		putOnWhite(rgbaOf(rendered).Pix)
	}
	return rendered, err
}

// rgbaOf returns the pixels of a page that was drawn in colour.
func rgbaOf(r *responses.RenderPageInPixels) *image.RGBA {
	return r.Result.Image //nolint:staticcheck // Its replacement has no concrete type.
}

// putOnWhite makes RGBA pixels opaque. PDFium does not multiply their colours by alpha.
func putOnWhite(pixels []byte) {
	for pixel := range slices.Chunk(pixels, 4) {
		for i, alpha := 0, int(pixel[3]); i < 3; i++ {
			pixel[i] = byte(int(pixel[i])*alpha/255 + 255 - alpha)
		}
		pixel[3] = 255
	}
}

// isGarbled reports whether a third of a text consists of codes that are no characters.
func isGarbled(text string) bool {
	all, bad := 0, 0
	for _, c := range text {
		if unicode.IsSpace(c) {
			continue
		}
		if all++; c == unicode.ReplacementChar || unicode.IsControl(c) || unicode.Is(unicode.Co, c) {
			bad++
		}
	}
	return 3*bad > all
}

// cleanPDFText also replaces ligatures, and the radicals that some fonts give for the Chinese
// characters of the same shape. A search for the usual characters would miss both.
func cleanPDFText(text string) string {
	var out strings.Builder
	for _, c := range clean(text) {
		if c >= 0x2f00 && c <= 0x2fd5 || c >= 0xfb00 && c <= 0xfb06 || c >= 0xf900 && c <= 0xfaff {
			out.WriteString(norm.NFKC.String(string(c)))
		} else {
			out.WriteRune(c)
		}
	}
	return out.String()
}
