package extract

import (
	"strings"

	"github.com/open-autoglm/autoglm/actors/collection"
)

// passageMax is the size of a passage in bytes: about 200 English words or 400 Chinese characters.
// Eight passages fit into the context of a small model.
const passageMax = 1200

// boundaries lists where a passage may end, with the best places first.
var boundaries = [][]string{
	{"\n#"},
	{"\n\n"},
	{". ", ".\n", "? ", "! ", "。", "！", "？"},
	{"\n", "; ", "；"},
	{" ", "\t", "，", "、"},
}

// split divides a text into passages of at most passageMax bytes. It removes only the white space
// between them.
func split(text string) (passages []string) {
	text = strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n"))
	for len(text) > passageMax {
		// The last passage must not be a short rest, which would mean little without the others.
		end := boundary(collection.Cut(text, min(passageMax, len(text)-passageMax/4)))
		passages = append(passages, strings.TrimSpace(text[:end]))
		text = strings.TrimSpace(text[end:])
	}
	if text != "" {
		passages = append(passages, text)
	}
	return passages
}

// boundary returns the last of the best boundaries after the first third of a text.
func boundary(text string) int {
	for _, marks := range boundaries {
		end := 0
		for _, mark := range marks {
			if at := strings.LastIndex(text, mark); at >= 0 {
				end = max(end, at+len(strings.TrimSuffix(mark, "#"))) // A heading starts the next passage.
			}
		}
		if end > len(text)/3 {
			return end
		}
	}
	return len(text)
}
