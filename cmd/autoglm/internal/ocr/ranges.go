package ocr

import (
	"strconv"
	"strings"
)

// PageRanges writes ascending page numbers like "1-3, 7".
func PageRanges(pages []int) string {
	var ranges []string
	for from, to := 0, 0; from < len(pages); from = to + 1 {
		for to = from; to+1 < len(pages) && pages[to+1] == pages[to]+1; {
			to++
		}
		text := strconv.Itoa(pages[from])
		if to > from {
			text += "-" + strconv.Itoa(pages[to])
		}
		ranges = append(ranges, text)
	}
	return strings.Join(ranges, ", ")
}
