package parse

import "strings"

// Nearest returns which of the names somebody meant who wrote word; "" where none is near: then it was no slip.
func Nearest(word string, names []string) string {
	if len(word) > nearBytesMax {
		return ""
	}
	best, bestDistance := "", max(1, (len(word)+1)/3)+1
	word = strings.ToLower(word)
	for _, name := range names {
		if max(len(name)-len(word), len(word)-len(name)) >= bestDistance {
			continue // The distance is at least the difference of the lengths.
		}
		if d := distance(strings.ToLower(name), word); d < bestDistance {
			best, bestDistance = name, d
		}
	}
	return best
}

// nearBytesMax bounds the word of Nearest, because each comparison takes quadratic time.
const nearBytesMax = 100

// distance is Levenshtein's, in bytes.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			change := diagonal
			if a[i] != b[j] {
				change++
			}
			diagonal = row[j+1]
			row[j+1] = min(change, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
