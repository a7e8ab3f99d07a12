package batch

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/answercache"
	"github.com/open-autoglm/autoglm/actors/collection"
	searchindex "github.com/open-autoglm/autoglm/actors/collection/index"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const embedTexts = 64 // in one request

// embedCuts are the bytes of a text that are embedded. Engines do not tell the size of a model's
// context, so a request that fails is repeated with the next size.
var embedCuts = []int{1000, 500, 200}

// errNoEmbeddings says that a procedure has to do without embeddings.
var errNoEmbeddings = errors.New("there are no embeddings")

// embedder gets the vectors of the texts of one column.
type embedder struct {
	*rounds
	model      string
	round      Round
	each       func(i int, vector []float32)
	dimensions int
}

// embedText is a text without a vector.
type embedText struct {
	position int
	id, text string // id is that of its vector in the cache
}

// embeddedPart returns a copy of the part of a text that is embedded.
func embeddedPart(text string) string { return strings.Clone(collection.Cut(text, embedCuts[0])) }

func embedRequests(texts int) uint64 { return uint64((texts + embedTexts - 1) / embedTexts) }

// embed calls each with the vector of each text, in no order. Vectors are cached like answers, with
// one byte for each dimension, so only their direction counts. embed sets round.Step.
func (r *rounds) embed(ctx context.Context, round Round, model string, all []string, each func(i int, vector []float32)) error {
	if model == "" {
		return fmt.Errorf("%w: no embedding model is served", errNoEmbeddings)
	}
	e := &embedder{rounds: r, model: model, each: each}
	for from := 0; from < len(all); from += roundItems {
		texts := make([]embedText, min(roundItems, len(all)-from))
		for i := range texts {
			text := collection.Cut(all[from+i], embedCuts[0])
			texts[i] = embedText{from + i, r.cache.requestID(model, StepEmbedding, text), text}
		}
		e.round = Round{Step: StepEmbedding, Column: round.Column, Before: round.Before + embedRequests(from),
			After: round.After + embedRequests(len(all)-from-len(texts))}
		missing, err := e.fromCache(ctx, texts)
		if err == nil {
			err = e.fromEngine(ctx, slices.Collect(slices.Chunk(missing, embedTexts)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fromCache passes on the cached vectors, and returns the other texts.
func (e *embedder) fromCache(ctx context.Context, texts []embedText) (missing []embedText, err error) {
	for some := range slices.Chunk(texts, planRows) {
		entries, err := e.cache.Get(ctx, idsOf(some))
		for i := 0; i < len(entries) && err == nil; i++ {
			if !e.cache.mayUse(entries[i], e.model, "") {
				missing = append(missing, some[i])
				continue
			}
			vector, _ := base64.StdEncoding.DecodeString(entries[i].Text) // keep has encoded it.
			err = e.pass(some[i], vector)
		}
		if err != nil {
			return nil, err
		}
	}
	return missing, nil
}

func idsOf(texts []embedText) (ids []string) {
	for _, t := range texts {
		ids = append(ids, t.id)
	}
	return ids
}

// fromEngine runs one line for each group of texts.
func (e *embedder) fromEngine(ctx context.Context, groups [][]embedText) error {
	reason := ""
	for _, size := range embedCuts {
		var lines [][]byte
		numbers := make([]uint64, len(groups))
		for i, group := range groups {
			id := roundID(StepEmbedding, e.cache.ID(append(idsOf(group), fmt.Sprint(size))...))
			if _, asked := e.lines[id]; !asked {
				inputs := make([]string, len(group))
				for n, t := range group {
					inputs[n] = collection.Cut(t.text, size)
				}
				var err error
				if lines, err = e.addLine(lines, id, embeddingSpec(e.model, inputs)); err != nil {
					return err
				}
			}
			numbers[i] = e.lines[id]
		}
		if err := e.runRound(ctx, e.round, lines); err != nil {
			return err
		}
		var failed [][]embedText
		err := e.eachLine(ctx, numbers, func(n int, record *task.Record) error {
			if record.State != task.Completed {
				failed, reason = append(failed, groups[n]), answerOf(record, true).Failure
				return nil
			}
			return e.keep(ctx, groups[n], record)
		})
		if groups = failed; err != nil || len(groups) == 0 {
			return err
		}
	}
	return fmt.Errorf("%w: %s", errNoEmbeddings, reason)
}

func embeddingSpec(model string, texts []string) *task.Spec {
	body, _ := json.Marshal(map[string]any{"model": model, "input": texts, "encoding_format": "base64"}) // It has only texts.
	return &task.Spec{Endpoint: task.EndpointEmbeddings, Request: body}
}

// keep passes on the vectors of a completed line, and caches them.
func (e *embedder) keep(ctx context.Context, texts []embedText, record *task.Record) error {
	answer := &record.Answers[0]
	vectors := searchindex.ReadVectors(answer.Body, len(texts))
	if vectors == nil {
		return fmt.Errorf("%w: the engine did not return a vector for each text", errNoEmbeddings)
	}
	for i, t := range texts {
		if err := e.pass(t, vectors[i]); err != nil {
			return err
		}
	}
	err := e.cache.Update(ctx, idsOf(texts), func(i int, _ *answercache.Entry) *answercache.Entry {
		return &answercache.Entry{Text: base64.StdEncoding.EncodeToString(vectors[i]), Job: e.cache.job, Identities: answer.Identities()}
	})
	if fault.KindOf(err) == fault.NoSpace { // The line still has them.
		return nil
	}
	return err
}

func (e *embedder) pass(t embedText, quantized []byte) error {
	if e.dimensions != 0 && e.dimensions != len(quantized) {
		return fmt.Errorf("%w: the vectors of %s have different lengths", errNoEmbeddings, e.model)
	}
	e.dimensions = len(quantized)
	vector := make([]float32, len(quantized))
	for i, x := range quantized {
		vector[i] = float32(int8(x))
	}
	e.each(t.position, vector)
	return nil
}
