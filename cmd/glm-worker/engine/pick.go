package engine

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/sample"
)

// matchingMax is how long one answer may keep all others waiting for its grammar, over its whole length. A grammar of
// the usual kind takes microseconds a token; one that can be read in thousands of ways takes seconds.
const matchingMax = 10 * time.Second

// triesMax is how many tokens are tried on a grammar before it is asked about all of them.
const triesMax = 8

// step picks one answer's next token, and returns what it and the forced tokens after it add.
func (e *Engine) step(s *slot, at int) ([]Answer, error) {
	token, chance, err := e.pick(s, at)
	if err != nil {
		return nil, err
	}
	more := []Answer{e.add(s, token, chance)}
	if more[0].Finish != "" {
		return more, nil
	}
	return append(more, e.force(s)...), nil
}

// force adds the tokens that the grammar leaves no choice about. Their probability is 1.
func (e *Engine) force(s *slot) (more []Answer) {
	if e.forcer == nil || s.job.Matcher == nil || s.thought.phase != answering {
		return nil
	}
	began, before := e.config.Clock(), s.matching
	inTime := func() bool { return before+e.config.Clock().Sub(began) <= matchingMax }
	e.forcer.follow(s.job.Matcher, inTime, func(token int32) bool {
		var chance *LogProb
		if s.job.LogProbs >= 0 {
			certain := []sample.Scored{{Token: token}}
			chance = &LogProb{Scored: certain[0], Likeliest: certain[:min(1, s.job.LogProbs)]}
		}
		more = append(more, e.add(s, token, chance))
		return more[len(more)-1].Finish == ""
	})
	s.matching = before + e.config.Clock().Sub(began)
	return more
}

// add appends a token to an answer, and returns what that adds.
func (e *Engine) add(s *slot, token int32, chance *LogProb) (more Answer) {
	s.tokens = append(s.tokens, token)
	e.counts.answer.Add(1)
	more.Tokens = len(s.tokens) - len(s.job.Prompt)
	ends := e.vocab.Kinds[token] == Ends
	piece := e.piece(s, token)
	switch {
	case !s.thought.isAnswer(piece):
		thought := s.thought.phase != undecided
		more.Reasoning, piece = s.thought.push(piece)
		if thought || s.thought.phase != undecided {
			more.TokensReasoning, chance = more.Tokens, nil
		}
		if s.job.Matcher != nil {
			piece = "" // the grammar has not seen this token
		} else if piece != "" {
			s.thought.beginAnswer()
		}
	case s.job.Matcher == nil:
		piece = s.thought.beginAnswer() + piece
	case !ends:
		began := e.config.Clock()
		s.job.Matcher.Accept(token)
		s.matching += e.config.Clock().Sub(began)
	}
	if chance != nil {
		more.LogProbs = []LogProb{*chance}
	}
	show, stopped := s.show(piece)
	more.Text = show
	switch {
	case stopped:
		more.Finish = Stop
		return more
	case ends:
		more.Finish = Stop
	case more.Tokens >= s.job.TokensMax:
		more.Finish = Length
	default:
		return more
	}
	more.Reasoning += s.thought.flush()
	if held := s.thought.beginAnswer(); s.job.Matcher == nil {
		show, _ = s.show(held)
		more.Text += show
	}
	more.Text += s.text.flush()
	return more
}

// show adds bytes to the answer, and returns what may be shown and whether a stop text ended it.
func (s *slot) show(piece string) (text string, stopped bool) {
	if s.job.Unspaced && !s.answered && piece != "" {
		piece, s.answered = strings.TrimPrefix(piece, " "), true
	}
	return s.text.push(piece)
}

// piece returns the text of a token that has just been picked.
func (e *Engine) piece(s *slot, token int32) string {
	if spelling, ok := s.job.Thinking.Controls[token]; ok {
		return spelling
	}
	if e.vocab.Kinds[token] == Ends {
		return ""
	}
	return e.vocab.Pieces[token]
}

// pick chooses a token. With a grammar free choices are tried first: most of the time the first is allowed, and asking
// about one token is a thousand times cheaper than about all.
func (e *Engine) pick(s *slot, at int) (token int32, chance *LogProb, err error) {
	scores := e.backend.Logits(at)
	if len(scores) != len(e.vocab.Pieces) {
		return 0, nil, fmt.Errorf("engine.pick: %d scores for %d tokens", len(scores), len(e.vocab.Pieces))
	}
	var free []float32
	if s.job.LogProbs >= 0 {
		free = slices.Clone(scores)
	}
	s.sampler.Penalize(scores, s.job.Prompt, s.tokens[len(s.job.Prompt):])
	e.banControls(s, scores)
	if s.job.Endless {
		ban(scores, e.ends)
	}
	token = s.sampler.Pick(scores)
	if s.job.Matcher != nil && token >= 0 && s.thought.isAnswer(e.piece(s, token)) {
		s.thought.beginAnswer() // held text is dropped, because the grammar has not seen it
		if len(s.job.Thinking.Controls) > 0 {
			e.banControls(s, scores)
		}
		if token, err = e.match(s, scores, token); err != nil {
			return 0, nil, err
		}
	}
	if token < 0 {
		return 0, nil, errors.New("engine.pick: the model gave no usable scores: its file may be damaged")
	}
	if free == nil {
		return token, nil, nil
	}
	of, likeliest := sample.LogProbs(free, token, s.job.LogProbs)
	return token, &LogProb{Scored: sample.Scored{Token: token, Log: of}, Likeliest: likeliest}, nil
}

// banControls bans the control tokens, except those of the thinking's markers where they may occur.
func (e *Engine) banControls(s *slot, scores []float32) {
	for _, token := range e.banned {
		if spelling, ok := s.job.Thinking.Controls[token]; !ok || s.thought.isAnswer(spelling) {
			scores[token] = float32(math.Inf(-1))
		}
	}
}

// match returns the token if the grammar allows it, else another one.
func (e *Engine) match(s *slot, scores []float32, token int32) (int32, error) {
	if s.matching > matchingMax {
		return 0, ErrSlow
	}
	began, m := e.config.Clock(), s.job.Matcher
	defer func() { s.matching += e.config.Clock().Sub(began) }()
	for range triesMax { // drawing again without what was refused is drawing among what is allowed
		if e.allows(m, token) {
			return token, nil
		}
		scores[token] = float32(math.Inf(-1))
		if token = s.sampler.Pick(scores); token < 0 {
			return 0, ErrNoToken
		}
	}
	m.Mask(scores)
	if !m.Allows(e.vocab.End) {
		ban(scores, e.ends) // some end tokens are plain text to the matcher
	}
	if token = s.sampler.Pick(scores); token < 0 {
		return 0, ErrNoToken
	}
	return token, nil
}

func (e *Engine) allows(m Matcher, token int32) bool {
	if e.vocab.Kinds[token] == Ends {
		token = e.vocab.End
	}
	return m.Allows(token)
}

func ban(scores []float32, tokens []int32) {
	for _, t := range tokens {
		scores[t] = float32(math.Inf(-1))
	}
}
