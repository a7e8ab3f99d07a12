package sample

// Penalties lower the scores of tokens that have occurred, as vLLM does. The zero value changes
// nothing.
type Penalties struct {
	Presence   float64 // subtracted for a token that is in the output
	Frequency  float64 // subtracted for each time that a token is in the output
	Repetition float64 // scales the score of a token in the prompt or the output; 0 and 1 change nothing
}

// Penalize applies the penalties to the scores of the next token. The prompt is the same in each
// call, and the output only grows.
func (s *Sampler) Penalize(scores []float32, prompt, output []int32) {
	p := s.params.Penalties
	scales := p.Repetition != 0 && p.Repetition != 1
	if !scales && p.Presence == 0 && p.Frequency == 0 {
		return
	}
	if s.counts == nil {
		s.counts = map[int32]int{}
		for _, token := range prompt {
			s.counts[token] = 0
		}
	}
	for ; s.counted < len(output); s.counted++ {
		s.counts[output[s.counted]]++
	}
	for token, n := range s.counts {
		score := float64(scores[token])
		switch {
		case scales && score > 0:
			score /= p.Repetition
		case scales:
			score *= p.Repetition
		}
		if n > 0 {
			score -= p.Presence + float64(n)*p.Frequency
		}
		scores[token] = float32(score)
	}
}
