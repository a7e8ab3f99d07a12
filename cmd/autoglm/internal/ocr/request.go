package ocr

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const (
	// ocrPrompt and ocrPenalty are those of GLM-OCR's own programs.
	ocrPrompt  = "Text Recognition:"
	ocrPenalty = 1.1

	// generalPrompt is for models that can also do other things with an image.
	generalPrompt = ocrPrompt + " write out all text in this image exactly as it is, in reading order and in its own language. " +
		"Write tables as Markdown. Add nothing else."

	// tokensMax is several times the text of a dense page. It ends a model that repeats itself.
	tokensMax = 8192
)

// requestFor returns the body of the chat request for one page.
func requestFor(model string, image document.Image) json.RawMessage {
	type object = map[string]any
	request, prompt := object{"model": model, "temperature": 0, "max_tokens": tokensMax}, generalPrompt
	if strings.Contains(strings.ToLower(model), "ocr") { // Hosted APIs of other models refuse this field.
		request["repetition_penalty"], prompt = ocrPenalty, ocrPrompt
	}
	url := "data:" + image.MediaType + ";base64," + base64.StdEncoding.EncodeToString(image.Data)
	request["messages"] = []object{{"role": "user", "content": []object{
		{"type": "image_url", "image_url": object{"url": url}}, {"type": "text", "text": prompt}}}}
	body, _ := json.Marshal(request) // It has only texts and numbers.
	return body
}

// taskID identifies a try to recognize a page of the file with a SHA-256 hash. Tries count from 1.
func taskID(model string, fileHash []byte, index, try int) string {
	sum := sha256.Sum256(append(requestFor(model, document.Image{}), fileHash...))
	return fmt.Sprintf("ocr-%x-%d-%d", sum[:16], index+1, try)
}

// boxMarks are what GLM's vision models put around an answer.
var boxMarks = strings.NewReplacer("<|begin_of_box|>", "", "<|end_of_box|>", "")

// outcomeOf returns the text of a final task, or why it has no complete one.
func outcomeOf(t *wire.Task) (text, failure string) {
	switch {
	case t.State == task.Cancelled:
		return "", "its recognition was cancelled"
	case t.State != task.Completed:
		return "", "its recognition failed: " + cmp.Or(t.Error, &task.Failure{Message: "the cause is unknown"}).Message
	case t.Incomplete == task.CutOff:
		return "", "its recognition was cut off at the length limit"
	case t.Incomplete == task.Filtered:
		return "", "its recognition was ended by a content filter"
	}
	return strings.TrimSpace(boxMarks.Replace(t.Answer)), ""
}
