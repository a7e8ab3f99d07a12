package engine

import (
	"context"
	"fmt"
)

// embedding is the state of a job that asks for vectors.
type embedding struct {
	texts   [][]int32
	vectors [][]float32 // of the first texts; len(vectors) <= len(texts)
	done    chan error  // receives the job's result; has room for it
}

// Embed waits for the vectors of texts. The texts take one place in the queue together. They share
// decode steps with each other and with the texts of other calls.
func (e *Engine) Embed(ctx context.Context, texts [][]int32) ([][]float32, error) {
	if len(texts) == 0 {
		return nil, nil
	}
	for _, tokens := range texts {
		if len(tokens) == 0 || len(tokens) > e.config.Context {
			return nil, &TooLong{Context: e.config.Context, Prompt: len(tokens)}
		}
		if err := e.known(tokens); err != nil {
			return nil, err
		}
	}
	request := &embedding{texts: texts, done: make(chan error, 1)}
	if err := e.enqueue(ctx, &job{embed: request}); err != nil {
		return nil, err
	}
	if err := <-request.done; err != nil { // cancelling ctx ends the job, so a result always comes
		return nil, err
	}
	return request.vectors, nil
}

// embedStep computes the next waiting texts that fit in one step, and at least one.
func (e *Engine) embedStep() {
	texts, owners, tokens := e.nextTexts()
	if len(texts) == 0 {
		return
	}
	var vectors [][]float32
	err := e.compute(tokens, func() (err error) {
		vectors, err = e.backend.Embed(texts)
		return err
	})
	if err == nil {
		e.loop.failures = 0
		e.counts.rounds.Add(1)
		e.counts.embedded.Add(int64(tokens))
		for i, j := range owners {
			j.embed.vectors = append(j.embed.vectors, vectors[i])
		}
	} else {
		e.countFailure(err)
		err = fmt.Errorf("engine.embed: %w", err)
	}
	e.endEmbeddings(func(j *job) (bool, error) {
		if err != nil {
			return true, err
		}
		return len(j.embed.vectors) == len(j.embed.texts), nil
	})
}

// nextTexts chooses the texts of a step, oldest first, and names the job of each.
func (e *Engine) nextTexts() (texts [][]int32, owners []*job, tokens int) {
	l := &e.loop
	for i := 0; tokens < l.stepTokens; i++ {
		if i == len(l.embedding) {
			j := e.take(func(j *job) bool { return j.embed != nil })
			if j == nil {
				break
			}
			l.embedding = append(l.embedding, j)
			e.counts.embedding.Add(1)
		}
		j := l.embedding[i]
		for _, text := range j.embed.texts[len(j.embed.vectors):] {
			if len(texts) > 0 && tokens+len(text) > l.stepTokens {
				return texts, owners, tokens
			}
			texts, owners, tokens = append(texts, text), append(owners, j), tokens+len(text)
		}
	}
	return texts, owners, tokens
}

// endEmbeddings ends each started embedding job for which result returns true, with that error.
func (e *Engine) endEmbeddings(result func(*job) (ended bool, err error)) {
	var rest []*job
	for _, j := range e.loop.embedding {
		ended, err := result(j)
		if !ended {
			rest = append(rest, j)
			continue
		}
		if err != nil {
			e.counts.failed.Add(1)
		}
		e.counts.embedding.Add(-1)
		j.end(err)
	}
	e.loop.embedding = rest
}
