package engine

import (
	"bytes"
	"encoding/json"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
)

// The confidence in a choice is its probability among the possible choices. At each token of the
// value, the alternatives are divided into those that lead to the chosen value, those that lead to
// another one, and those that lead to none. Leaving out the last makes the result the same whether
// an engine reports probabilities from before or after its grammar.

// alternativesAsked is top_logprobs after so many refusals. After more, none are asked for.
var alternativesAsked = []int{20, 5}

// withLogprobs adds the fields that ask for log-probabilities, if the request needs them.
func (p params) withLogprobs(fields map[string]json.RawMessage, r *Request) map[string]json.RawMessage {
	if !p.asksLogprobs(r) {
		return fields
	}
	if fields == nil {
		fields = map[string]json.RawMessage{}
	}
	fields["logprobs"], fields["top_logprobs"] = []byte("true"), []byte(strconv.Itoa(alternativesAsked[p.logprobsRefusals]))
	return fields
}

func (p params) asksLogprobs(r *Request) bool {
	return len(r.Choices) > 0 && p.logprobsRefusals < len(alternativesAsked)
}

// logprobsRefusal matches the lower-case error message of an engine.
var logprobsRefusal = regexp.MustCompile(`log[_ -]?prob`)

// scoredToken is a token of an answer, or an alternative to one.
type scoredToken struct {
	Token        string        `json:"token"`
	Bytes        []byte        `json:"bytes"` // Token cannot hold a part of a character.
	Logprob      *float64      `json:"logprob"`
	Alternatives []scoredToken `json:"top_logprobs"`
}

func (t *scoredToken) text() string {
	if len(t.Bytes) > 0 {
		return string(t.Bytes)
	}
	return t.Token
}

func (t *scoredToken) probability() float64 {
	if t.Logprob == nil {
		return 0
	}
	return math.Exp(min(*t.Logprob, 0))
}

// confidences returns the confidence in each field of an answer that has one of its choices and
// log-probabilities. logprobs is that member of the engine's response.
func confidences(answer string, logprobs json.RawMessage, choices task.Choices) map[string]float64 {
	var tokens struct {
		Content []scoredToken `json:"content"`
	}
	if len(choices) == 0 || json.Unmarshal(logprobs, &tokens) != nil {
		return nil
	}
	var joined strings.Builder
	for i := range tokens.Content {
		joined.WriteString(tokens.Content[i].text())
	}
	answer = strings.TrimSpace(unfenced(answer))
	all := joined.String()
	begin := strings.LastIndex(all, answer) // Thinking and a code fence may precede the answer.
	if begin < 0 {
		return nil
	}
	found := map[string]float64{}
	members := json.NewDecoder(strings.NewReader(answer))
	if open, err := members.Token(); err != nil || open != json.Delim('{') {
		return nil
	}
	for members.More() {
		var value json.RawMessage
		key, err := members.Token()
		if err != nil || members.Decode(&value) != nil {
			return nil
		}
		name, _ := key.(string)
		if rivals, ok := rivalsOf(value, choices[name]); ok {
			start := begin + int(members.InputOffset()) - len(value)
			if p, ok := confidence(tokens.Content, all, start, string(value), rivals); ok {
				found[name] = p
			}
		}
	}
	return found
}

// rivalsOf returns the JSON of the other choices. It reports false if the value is no choice.
func rivalsOf(value json.RawMessage, choices []string) (rivals []string, ok bool) {
	chosen := string(value)
	quoted := value[0] == '"' && json.Unmarshal(value, &chosen) == nil
	for _, choice := range choices {
		var b bytes.Buffer
		enc := json.NewEncoder(&b)
		enc.SetEscapeHTML(false)
		switch {
		case choice == chosen:
			ok = true
		case quoted && enc.Encode(choice) == nil:
			rivals = append(rivals, strings.TrimSpace(b.String()))
		default:
			rivals = append(rivals, choice)
		}
	}
	return rivals, ok
}

// confidence returns the probability of the value that begins at an offset in all, which is the
// text of the tokens.
func confidence(tokens []scoredToken, all string, start int, value string, rivals []string) (p float64, ok bool) {
	p = 1
	for i, at := 0, 0; i < len(tokens) && at < start+len(value) && len(rivals) > 0; i++ {
		t := &tokens[i]
		if end := at + len(t.text()); end > start {
			if t.Logprob == nil {
				return 0, false
			}
			f := fork{lead: strings.TrimSpace(all[min(at, start):start]), written: all[start:max(at, start)], value: value, rivals: rivals}
			var share float64
			share, rivals = f.share(t)
			p *= share
		}
		at += len(t.text())
	}
	return p, true
}

// fork is a position in an answer at which a token can decide between a value and its rivals.
type fork struct {
	lead    string // what the token has before the value, like a colon
	written string // of the value
	value   string
	rivals  []string // that begin with written
}

// follow reports whether the value is still possible after a token, and which rivals are.
func (f *fork) follow(token string) (value bool, rivals []string) {
	if f.written == "" {
		var ok bool
		if token, ok = strings.CutPrefix(strings.TrimLeft(token, " \t\r\n"), f.lead); !ok {
			return false, nil
		}
		token = strings.TrimLeft(token, " \t\r\n")
	}
	exact := f.written + token
	loose := strings.ToLower(exact) // A model that prefers " Billing" means billing.
	if rest, quoted := strings.CutPrefix(loose, `"`); quoted && strings.TrimSpace(rest) != "" {
		loose = `"` + strings.TrimLeft(rest, " ")
	}
	for _, fits := range []func(string) bool{
		func(choice string) bool { return startsAlike(choice, exact) },
		func(choice string) bool { return startsAlike(strings.ToLower(choice), loose) },
	} {
		rivals = slices.DeleteFunc(slices.Clone(f.rivals), func(r string) bool { return !fits(r) })
		if value = fits(f.value); value || len(rivals) > 0 {
			break
		}
	}
	return value, rivals
}

func startsAlike(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// share returns the probability of continuing towards the value, and the rivals that remain.
func (f *fork) share(t *scoredToken) (float64, []string) {
	_, remaining := f.follow(t.text())
	pro, contra, unlisted, lowest := t.probability(), 0.0, 1-t.probability(), 1.0
	seen := slices.Clone(remaining)
	for i := range t.Alternatives {
		a := &t.Alternatives[i]
		if lowest = min(lowest, a.probability()); a.text() == t.text() {
			continue
		}
		unlisted -= a.probability()
		switch value, rivals := f.follow(a.text()); {
		case !value && len(rivals) > 0:
			contra, seen = contra+a.probability(), append(seen, rivals...)
		case value && len(rivals) <= len(remaining): // A shorter token would leave the decision open.
			pro += a.probability()
		}
	}
	if slices.ContainsFunc(f.rivals, func(r string) bool { return !slices.Contains(seen, r) }) {
		contra += max(0, min(lowest, unlisted)) // The token of a rival that is not listed has at most this.
	}
	if contra == 0 {
		return 1, remaining
	}
	return pro / (pro + contra), remaining
}
