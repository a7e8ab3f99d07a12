package taskactor

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	"github.com/open-autoglm/autoglm/actors/task"
)

// Affinity says which tasks go well together on one engine: those whose prompts begin alike share its prefix cache, and those of about
// the same length end together. It stands in a task's ready row, so that whoever claims can choose without waking the task; it is a
// hint, and a wrong one costs time only.
type Affinity struct {
	Marks [len(markAt)]uint32 // of the prompt's first bytes, see markAt; 0 past its end
	Size  uint8               // bits of max_tokens: how long its answer may be, which an engine that answers whole batches waits for; 0 where it is not said
}

// markAt is where marks are taken, in bytes of the prompt: from a short system prompt to a long document. A prompt that ends
// before has no such mark.
var markAt = [...]int{128, 512, 2048, 8192}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AffinityOf looks at the next request of the task as it will be sent, but for what data_url gives: its URL stands for that.
func AffinityOf(r *task.Record) (k Affinity) {
	size, at := 0, 0
	var sum uint32
	add := func(text string) {
		size += len(text)
		for len(text) > 0 && at < len(markAt) {
			n := min(len(text), markAt[at]-(size-len(text)))
			sum = crc32.Update(sum, castagnoli, []byte(text[:n]))
			if text = text[n:]; size-len(text) == markAt[at] {
				k.Marks[at] = max(sum, 1)
				at++
			}
		}
	}
	s := r.Spec
	if len(s.Request) > 0 {
		add(string(conversationOf(s.Request)))
	} else {
		for _, m := range r.Conversation() {
			add(m.Role)
			add(m.Content)
		}
		add(s.DataURL)
	}
	k.Size = uint8(bits.Len(uint(max(s.MaxTokens, 0))))
	return k
}

// conversationOf cuts what stands before the prompt in a request's body: that may differ where prompts are alike.
func conversationOf(body []byte) []byte {
	first := len(body)
	for _, field := range []string{`"messages"`, `"prompt"`, `"input"`} {
		if i := bytes.Index(body[:first], []byte(field)); i >= 0 {
			first = i
		}
	}
	if first == len(body) {
		return body
	}
	return body[first:]
}

// affinitySize is the bytes of a Affinity in a row.
const affinitySize = 4*len(Affinity{}.Marks) + 1

func (k Affinity) append(b []byte) []byte {
	b = append(b, k.Size)
	for _, m := range k.Marks {
		b = binary.BigEndian.AppendUint32(b, m)
	}
	return b
}

// parseAffinity reads what append wrote; rows of older programs have none.
func parseAffinity(b []byte) (k Affinity) {
	if len(b) < affinitySize {
		return k
	}
	k.Size = b[0]
	for i := range k.Marks {
		k.Marks[i] = binary.BigEndian.Uint32(b[1+4*i:])
	}
	return k
}
