package question

import (
	"regexp"
	"slices"
	"strings"
)

// verdict says how an answer relates to its passages. The checks compare terms. They catch invented
// names and numbers, but not a wrong conclusion from true facts.
type verdict uint8

const (
	unanswered  verdict = iota + 1 // The model gave no answer.
	unsupported                    // The passages lack the answer, or are about something else.
	inferred                       // The passages have the facts, but not the words of the answer.
	supported
)

// refusal matches what models write instead of an empty answer.
var refusal = regexp.MustCompile(`(?i)^(unknown|n/a|unclear)\.?$|^no (answer|information|passage)|` +
	`\bnot (mentioned|specified|stated|provided|found|given|known)\b|(cannot|can't) be (determined|answered)|` +
	`(do not|don't) know|未知|不知道|没有找到|未提及|没有提到|无法确定|无法回答`)

// refuses tells whether a text says that there is no answer. If the evidence has the same words, as
// in "laptops are not provided", the text repeats a fact instead.
func refuses(text, evidence string) bool {
	words := refusal.FindString(text)
	return words != "" && (len(words) == len(text) || !strings.Contains(strings.ToLower(evidence), strings.ToLower(words)))
}

func (p *passage) content() string { return p.Title + "\n" + p.excerpt }

// usedPassages returns the passages that a reading rests on, in the order in which they were shown.
// Small models cite wrong numbers. So a cited passage must share a term with the reading, and the
// passage that best matches each sentence of the reasoning is added.
func usedPassages(question string, said reading, shown []passage) (used []passage) {
	chosen := make([]bool, len(shown))
	all := termsOf(said.Reasoning + "\n" + said.Answer)
	own := missingIn(question, all) // what the model adds to the question
	for _, n := range said.Passages {
		if n >= 1 && n <= len(shown) {
			content := shown[n-1].content()
			chosen[n-1] = countIn(content, own) > 0 || countIn(content, all) > 1 || isChinese(question) != isChinese(content)
		}
	}
	for _, sentence := range sentencesOf(said.Reasoning) {
		terms := termsOf(sentence)
		best, most := -1, 0
		for i := range shown {
			if n := countIn(shown[i].content(), terms); n > most || n == most && chosen[i] {
				best, most = i, n
			}
		}
		if most > 1 && 2*most > len(terms) {
			chosen[best] = true
		}
	}
	completeChain(question, said.Answer, shown, chosen)
	for i, p := range shown {
		if chosen[i] {
			used = append(used, p)
		}
	}
	return used
}

// completeChain chooses the other passage of an answer with two steps, of which small models cite
// only one. The first step is the passage that matches the question best. It names the title of the
// second step, which has the answer.
func completeChain(question, answer string, shown []passage, chosen []bool) {
	asked, first, evidence := termsOf(question), 0, ""
	for i := range shown {
		if countIn(shown[i].content(), asked) > countIn(shown[first].content(), asked) {
			first = i
		}
		if chosen[i] {
			evidence += shown[i].content() + "\n"
		}
	}
	if evidence == "" {
		return
	}
	names := func(text string, p passage) bool { return p.Title != "" && strings.Contains(text, p.Title) }
	claims := missingIn(question, termsOf(answer))
	lacking := missingIn(evidence, claims)
	for i, p := range shown {
		fromFirst := i != first && names(shown[first].excerpt, p)
		if len(lacking) > 0 && (fromFirst || names(evidence, p)) && len(missingIn(p.content(), lacking)) == 0 {
			chosen[i], lacking = true, nil
		}
		if chosen[i] && fromFirst && countIn(p.content(), claims) > 0 {
			chosen[first] = true
		}
	}
}

// assess compares an answer with the passages that it rests on.
func assess(question string, said reading, used []passage) verdict {
	var evidence string
	for i := range used {
		evidence += used[i].content() + "\n"
	}
	if !tokenPattern.MatchString(said.Answer) || refuses(said.Answer, evidence) {
		return unanswered
	}
	asked := termsOf(question)
	claims := missingIn(question, termsOf(said.Answer))
	facts := missingIn(question, termsOf(said.Reasoning))
	missing := missingIn(evidence, claims)
	translated := isChinese(question) != isChinese(evidence)
	switch {
	case len(used) == 0:
		return unsupported
	case !translated && countIn(evidence, asked) < min(2, (len(asked)+3)/4): // another subject
		return unsupported
	case len(claims) == 0 && refuses(said.Reasoning, evidence):
		return unanswered
	case len(claims) == 0: // It is yes, no or one of the choices in the question, so the facts count.
		if 3*countIn(evidence, facts) >= len(facts) {
			return supported
		}
	case slices.ContainsFunc(missing, isNumber):
		operands := slices.DeleteFunc(facts, func(term string) bool { return !isNumber(term) || slices.Contains(missing, term) })
		if len(operands) > 1 && countIn(evidence, operands) == len(operands) {
			return inferred
		}
		return unsupported
	case 2*len(missing) < len(claims), len(missing) == len(claims)/2 && slices.ContainsFunc(claims, isNumber):
		return supported
	}
	if translated && isChinese(said.Answer) != isChinese(evidence) {
		return inferred
	}
	return unsupported
}

// stopsEarly tells whether an answer names a fact of an earlier step of its reasoning, and not what
// the last step adds. Small models often answer with the person that they had to find first.
func stopsEarly(question string, said reading) bool {
	sentences := sentencesOf(strings.TrimSpace(said.Reasoning))
	claims := missingIn(question, termsOf(said.Answer))
	if len(sentences) < 2 || len(claims) == 0 {
		return false
	}
	earlier := strings.Join(sentences[:len(sentences)-1], "")
	added := missingIn(question+"\n"+earlier, termsOf(sentences[len(sentences)-1]))
	return len(added) > 0 && len(missingIn(earlier, claims)) == 0
}
