package bench

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// topic is a kind of support message.
type topic struct {
	name, meaning string
	examples      []string
}

var topics = []topic{
	{"billing", "the customer asks about an invoice, a fee, a price or a payment that was taken", []string{
		"My invoice shows a fee that I never agreed to.", "Why was my card charged twice this month?"}},
	{"delivery", "a parcel is late, was sent to a wrong address, or the customer wants to track it", []string{
		"My parcel should have arrived on Monday and is still not here.", "Where is my package? The tracking has not changed."}},
	{"refund", "the customer wants to send an item back, or waits for the money of a return", []string{
		"I returned the shoes and want my money back.", "The jacket does not fit, so I would like a refund."}},
	{"login", "the customer cannot sign in, has forgotten a password, or is locked out", []string{
		"I forgot my password and the reset link does not arrive.", "I cannot sign in since I changed my phone."}},
	{"damage", "an item arrived broken, scratched or wet, or it has stopped working", []string{
		"The lamp was broken when I opened the box.", "The screen has a crack and a deep scratch."}},
	{"praise", "the customer is satisfied, thanks the team, and needs no further help", []string{
		"Thank you, your team was wonderful.", "Great service, I am very happy with everything."}},
}

// ticket is a support message with its topic.
type ticket struct{ text, topic string }

// tickets returns messages of all topics in turn. Each begins with a random number, so that no
// engine has it in its cache.
func tickets(n int) []ticket {
	out := make([]ticket, n)
	for i := range out {
		t := topics[i%len(topics)]
		out[i] = ticket{fmt.Sprintf("Case %d: %s", 1000+rand.N(9000), t.examples[i/len(topics)%len(t.examples)]), t.name}
	}
	return out
}

func topicNames() (names []string) {
	for _, t := range topics {
		names = append(names, t.name)
	}
	return names
}

// longInstruction has about 200 tokens.
func longInstruction() string {
	var b strings.Builder
	b.WriteString("You sort the messages that customers send to the support team of an online shop. Read each message to its end, " +
		"and choose the one topic that fits best. These are the topics:\n")
	for _, t := range topics {
		fmt.Fprintf(&b, "- %s: %s.\n", t.name, t.meaning)
	}
	b.WriteString("If a message has several topics, choose the one that the customer mentions first. Ignore case numbers, " +
		"greetings and signatures. Do not explain your choice.")
	return b.String()
}
