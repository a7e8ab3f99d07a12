package index

import (
	"maps"
	"math"
	"slices"

	"github.com/open-autoglm/autoglm/actors/collection"
)

// titleWeight is how often a word of the title counts in each passage of its document.
const titleWeight = 2

// Segment is the index of at most 65,536 passages. It is immutable.
type Segment struct {
	entries  []entry
	terms    []term    // sorted
	starts   []uint32  // The postings of terms[i] are postings[starts[i]:starts[i+1]].
	postings []posting // by term, then by passage
	length   int       // terms of all passages
}

// entry is a passage.
type entry struct {
	*collection.Chunk
	file     *collection.File
	position int32 // in its file
	length   int32 // terms
	norm     float32
	names    names
}

type posting struct{ passage, count uint16 }

// NewSegment indexes parts of files, which must not change afterwards.
func NewSegment(parts []collection.Part) *Segment {
	s, stems, lists := new(Segment), stemmer{}, map[term][]posting{}
	total := 0
	for p := range parts {
		part := &parts[p]
		for c := range part.Chunks {
			e := entry{Chunk: &part.Chunks[c], file: &part.File, position: int32(part.First + c)}
			passage := uint16(len(s.entries))
			add := func(t term) {
				e.length++
				if list := lists[t]; len(list) > 0 && list[len(list)-1].passage == passage {
					list[len(list)-1].count++
				} else {
					lists[t] = append(list, posting{passage, 1})
					total++
				}
			}
			title := words(e.Title)
			for range titleWeight {
				stems.terms(title, add)
			}
			stems.terms(words(e.Text), add)
			e.names, e.norm = namesOf(e.Title), float32(math.Sqrt(float64(dot(e.Vector, e.Vector))))
			s.entries, s.length = append(s.entries, e), s.length+int(e.length)
		}
	}
	s.terms = slices.AppendSeq(make([]term, 0, len(lists)), maps.Keys(lists))
	slices.Sort(s.terms)
	s.starts, s.postings = make([]uint32, 1, len(lists)+1), make([]posting, 0, total)
	for _, t := range s.terms {
		s.postings = append(s.postings, lists[t]...)
		s.starts = append(s.starts, uint32(len(s.postings)))
	}
	return s
}

func (s *Segment) postingsOf(t term) []posting {
	i, found := slices.BinarySearch(s.terms, t)
	if !found {
		return nil
	}
	return s.postings[s.starts[i]:s.starts[i+1]]
}
