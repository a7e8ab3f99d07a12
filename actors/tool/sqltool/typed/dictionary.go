package typed

import (
	"hash/maphash"
	"strings"
)

var seed = maphash.MakeSeed()

// dictionary numbers the distinct texts of a column. Code 0 is the empty text. A map would need
// several times the memory for a column in which all texts differ.
type dictionary struct {
	texts strings.Builder
	ends  []uint32 // of the text with code i+1
	slots []uint32 // a hash table of codes, at most half full; 0 is a free slot
}

// size returns the number of codes.
func (d *dictionary) size() int { return len(d.ends) + 1 }

func (d *dictionary) text(code uint32) string {
	switch code {
	case 0:
		return ""
	case 1:
		return d.texts.String()[:d.ends[0]]
	}
	return d.texts.String()[d.ends[code-2]:d.ends[code-1]]
}

// code returns the code of a text, and adds the text if it is new.
func (d *dictionary) code(text string) uint32 {
	if text == "" {
		return 0
	}
	if 2*d.size() > len(d.slots) {
		d.slots = make([]uint32, max(16, 2*len(d.slots)))
		for code := uint32(1); int(code) < d.size(); code++ {
			*d.slot(d.text(code)) = code
		}
	}
	slot := d.slot(text)
	if *slot == 0 {
		d.texts.WriteString(text)
		d.ends = append(d.ends, uint32(d.texts.Len()))
		*slot = uint32(len(d.ends))
	}
	return *slot
}

// slot returns the slot with the code of a text, or the free slot for it.
func (d *dictionary) slot(text string) *uint32 {
	for i := maphash.String(seed, text); ; i++ {
		if slot := &d.slots[i&uint64(len(d.slots)-1)]; *slot == 0 || d.text(*slot) == text {
			return slot
		}
	}
}
