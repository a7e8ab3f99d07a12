package batch

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"os"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
)

// Limits of a procedure.
const (
	itemsMax   = 1 << 20  // different prompts of a column
	roundItems = 32 << 10 // prompts or texts that are in memory for one round
	roundBytes = 32 << 20 // of those prompts
)

// wholeColumn has the different prompts of one question, in the order of their first rows. They are
// called items. Their texts are in a temporary file.
type wholeColumn struct {
	ask     int
	weights []int // of each item: the cells that have its prompt

	tooMany   bool // The column has more than itemsMax items, and the later ones are missing.
	dependent bool // The question needs another answer, so it has no items.

	keys    [][16]byte
	ends    []int64 // of each item in file
	file    *os.File
	results *predictions
}

// predictions are answers that no model has given for the cells, by the keys of their prompts.
type predictions struct {
	byPrompt map[[16]byte]*prediction
	distinct map[prediction]*prediction
}

type prediction struct{ text, by string }

func promptKey(prompt string) [16]byte {
	sum := sha256.Sum256([]byte(prompt))
	return [16]byte(sum[:16])
}

func (p *predictions) put(key [16]byte, x prediction) {
	if p.byPrompt == nil {
		p.byPrompt, p.distinct = map[[16]byte]*prediction{}, map[prediction]*prediction{}
	}
	if p.distinct[x] == nil {
		p.distinct[x] = &x
	}
	p.byPrompt[key] = p.distinct[x]
}

func (p *predictions) get(key [16]byte) (columns.Answer, bool) {
	x := p.byPrompt[key]
	if x == nil {
		return columns.Answer{}, false
	}
	return columns.Answer{Text: x.text, Answered: true, Predicted: true, By: x.by}, true
}

// readColumn reads the table, and collects the items of a question. It reads nothing for a question
// with an accuracy that the model answers anyway.
func (r *rounds) readColumn(ctx context.Context, ask int) (*wholeColumn, error) {
	t, err := r.bind(ctx, r.header.Input(), r.header.options(r.q), r.q, purpose{expansion: true}, 0)
	if err != nil {
		return nil, err
	}
	defer t.Close()
	if err := r.header.Table.checkDependent(r.q, t.graph); err != nil {
		return nil, err
	}
	c := &wholeColumn{ask: ask, results: &r.predictions[ask], dependent: !t.empty && t.graph.Dependent(ask)}
	if c.file, err = os.CreateTemp(r.Dir, "column-*"); err != nil {
		return nil, noSpace(r.Dir, err)
	}
	if c.dependent || !r.q.Asks[ask].Computed && r.header.Table.asksSomeRows() {
		return c, nil
	}
	if err := c.read(t, r.goOn); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *wholeColumn) read(t *boundTable, goOn func() error) error {
	out, items := bufio.NewWriterSize(c.file, 64<<10), map[[16]byte]int{}
	var buf []byte
	for number, end := uint64(1), int64(0); !c.tooMany; number++ {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = goOn()
		}
		if err != nil {
			return err
		}
		r := t.begin(number, row)
		prompt := r.answers[c.ask].prompt
		if prompt == "" {
			continue
		}
		key := promptKey(prompt)
		if i, ok := items[key]; ok {
			c.weights[i]++
			continue
		}
		if c.tooMany = len(items) == itemsMax; c.tooMany {
			break
		}
		inputs := t.graph.Inputs[c.ask][:t.q.NamedInputs(c.ask)]
		buf = binary.AppendUvarint(appendText(buf[:0], prompt), uint64(len(inputs)))
		for _, in := range inputs {
			buf = appendText(buf, r.value(t.q, in).Text)
		}
		_, _ = out.Write(buf) // Flush reports the error.
		end += int64(len(buf))
		items[key], c.keys, c.weights, c.ends = len(c.keys), append(c.keys, key), append(c.weights, 1), append(c.ends, end)
	}
	if err := out.Flush(); err != nil {
		return noSpace(c.file.Name(), err)
	}
	return nil
}

// item returns the prompt of an item, and the cells that its question names.
func (c *wholeColumn) item(i int) (prompt string, inputs []string, err error) {
	start := int64(0)
	if i > 0 {
		start = c.ends[i-1]
	}
	size := c.ends[i] - start
	in := planReader{in: bufio.NewReaderSize(io.NewSectionReader(c.file, start, size), int(size)), size: uint64(size)}
	prompt = in.text()
	for n := in.length(); n > 0; n-- {
		inputs = append(inputs, in.text())
	}
	if in.err != nil {
		return "", nil, noSpace(c.file.Name(), in.err)
	}
	return prompt, inputs, nil
}

// predict gives the cells of an item an answer, in the form in which the model would write it. A
// correction, or an answer of the model in the cache, has precedence.
func (c *wholeColumn) predict(i int, text, by string) { c.results.put(c.keys[i], prediction{text, by}) }

// askItems asks the prompts of items, in as many rounds as their size needs. It calls f with each
// position in items and its answer.
func (r *rounds) askItems(ctx context.Context, step string, c *wholeColumn, q *columns.Questions, items []int,
	f func(n int, a columns.Answer) error,
) error {
	for done := 0; done < len(items); {
		var prompts []string
		for size := 0; done+len(prompts) < len(items) && len(prompts) < roundItems && size < roundBytes; {
			prompt, _, err := c.item(items[done+len(prompts)])
			if err != nil {
				return err
			}
			prompts, size = append(prompts, prompt), size+q.Spec(c.ask, prompt).Bytes()+len(q.Asks[c.ask].Schema)
		}
		round := Round{Step: step, Column: q.Asks[c.ask].Columns[0].Name, Before: uint64(done),
			After: uint64(len(items) - done - len(prompts))}
		answers, err := r.ask(ctx, round, q, c.ask, prompts)
		for i := 0; i < len(answers) && err == nil; i++ {
			err = f(done+i, answers[i])
		}
		if err != nil {
			return err
		}
		done += len(prompts)
	}
	return nil
}

func (c *wholeColumn) close() {
	_ = c.file.Close()
	_ = os.Remove(c.file.Name()) // The directory is emptied at the next start.
}
