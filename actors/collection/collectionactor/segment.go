package collectionactor

import (
	"crypto/rand"
	"encoding/json"
	"slices"
	"sync"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/index"
)

// Limits of one segment.
const (
	segmentText     = 256 << 10 // bytes of text and of descriptions of files
	segmentPassages = 512
	fileOverhead    = 150 // bytes of a description, without its name and its unread pages
)

// segment is the content of a blob. It is immutable.
type segment struct {
	parts []collection.Part
	index func() *index.Segment
}

// segmentBody is the JSON in a blob.
type segmentBody struct {
	Parts []collection.Part `json:"parts"`
}

func segmentOf(parts []collection.Part) *segment {
	return &segment{parts, sync.OnceValue(func() *index.Segment { return index.NewSegment(parts) })}
}

// draft is a segment that is not written yet.
type draft struct {
	newSegment
	parts []collection.Part
	size  int    // as counted against segmentText
	body  []byte // see encode
}

// encode names a complete draft, and makes the content of its blob.
func (d *draft) encode(space string) (err error) {
	d.body, err = json.Marshal(segmentBody{d.parts})
	d.ID, d.Bytes, d.Space = "collection-"+rand.Text(), int64(len(d.body)), space
	return err
}

// plan collects the segments that a change removes and adds.
type plan struct {
	remove []string
	drafts []*draft
	open   *draft // takes the next passage; nil: a new draft does
	files  bool   // as in write
}

// pack appends a part. at is the position of new drafts, as in newSegment. vector returns the
// vector of a chunk.
func (p *plan) pack(part collection.Part, at string, vector func(*collection.Chunk) []byte) {
	for next, first := 0, true; first || next < len(part.Chunks); first = false {
		if p.open == nil || p.open.full() {
			p.open = &draft{newSegment: newSegment{At: at}}
			p.drafts = append(p.drafts, p.open)
		}
		d, piece := p.open, collection.Part{File: part.File, First: part.First + next}
		if piece.First == 0 {
			d.Files++
		} else {
			piece.File.Unread = nil // Only the first part needs the list, which can be long.
		}
		for ; next < len(part.Chunks) && !d.full(); next++ {
			c := part.Chunks[next]
			if c.Vector = vector(&c); c.Vector != nil {
				d.Embedded++
			}
			piece.Chunks = append(piece.Chunks, c)
			d.Passages, d.Text, d.size = d.Passages+1, d.Text+c.Size(), d.size+c.Size()
		}
		d.parts, d.size = append(d.parts, piece), d.size+len(piece.File.Source)+4*len(piece.File.Unread)+fileOverhead
	}
}

func (d *draft) full() bool { return d.size >= segmentText || d.Passages >= segmentPassages }

// small tells whether a segment should be merged with a neighbour that is rewritten anyway.
func (g segmentInfo) small() bool {
	return g.Text+g.Files*fileOverhead < segmentText/4 && g.Passages < segmentPassages/4
}

// planFiles removes the files with the given names, and appends others. A new passage keeps the
// vector of a removed one with the same title and text.
func (v *view) planFiles(gone map[string]bool, added []collection.Part) *plan {
	n := len(v.segments)
	dirty := make([]bool, n+1) // The last one stands for the added files.
	for i, g := range v.segments {
		dirty[i] = slices.ContainsFunc(g.parts, func(p collection.Part) bool { return gone[p.File.Source] })
	}
	dirty[n] = len(added) > 0
	p, known := &plan{files: true}, vectors{}
	for i, info := range v.Segments {
		merged := info.small() && (dirty[i+1] || i > 0 && dirty[i-1])
		if !dirty[i] && !merged {
			p.open = nil
			continue
		}
		p.remove = append(p.remove, info.ID)
		for _, part := range v.segments[i].parts {
			if !v.outdated(info) {
				known.learn(part.Chunks)
			}
			if !gone[part.File.Source] {
				p.pack(part, info.ID, known.of)
			}
		}
	}
	for _, part := range added {
		p.pack(part, "", known.of)
	}
	return p
}

// planVectors rewrites the segments that have outdated vectors, or that lack some of fresh.
func (v *view) planVectors(fresh vectors) *plan {
	const rewritesMax = 32 // The driver comes back for the other segments.
	p := new(plan)
	for i, info := range v.Segments {
		parts := v.segments[i].parts
		gains := func(part collection.Part) bool {
			return slices.ContainsFunc(part.Chunks, func(c collection.Chunk) bool { return c.Vector == nil && fresh.of(&c) != nil })
		}
		if len(p.remove) == rewritesMax || !v.outdated(info) && (!v.incomplete(info) || !slices.ContainsFunc(parts, gains)) {
			continue
		}
		p.remove, p.open = append(p.remove, info.ID), nil
		for _, part := range parts {
			p.pack(part, info.ID, func(c *collection.Chunk) []byte {
				if c.Vector != nil && !v.outdated(info) {
					return c.Vector
				}
				return fresh.of(c)
			})
		}
	}
	return p
}

// vectors has embeddings by the title and the text of their passages.
type vectors map[[2]string][]byte

func (all vectors) of(c *collection.Chunk) []byte { return all[[2]string{c.Title, c.Text}] }

func (all vectors) learn(chunks []collection.Chunk) {
	for _, c := range chunks {
		if c.Vector != nil {
			all[[2]string{c.Title, c.Text}] = c.Vector
		}
	}
}
