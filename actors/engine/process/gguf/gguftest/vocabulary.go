package gguftest

import (
	"fmt"
	"strings"
)

// Types of tokens in a file.
const (
	normal  = int32(1)
	unknown = int32(2)
	control = int32(3)
	found   = int32(4) // in any text
	single  = int32(6) // one byte, where no other token fits
)

// merged are the pairs that make longer tokens, in order; a blank is "Ġ" in byte-pair encoding and "▁" in pieces.
var merged = []string{"h e", "l l", "t h", "_ t", "i n", "e r", "_ a", "o n", "th e", "_t he", "r e", "a n", "he ll", "hell o", "_ w", "o r"}

// vocabulary writes the tokens and returns their number.
func (m Model) vocabulary(f *file) int {
	var tokens []string
	var types []int32
	add := func(kind int32, texts ...string) {
		for _, text := range texts {
			tokens, types = append(tokens, text), append(types, kind)
		}
	}
	if m.Pieces {
		add(unknown, "<unk>")
		for b := range 256 {
			add(single, fmt.Sprintf("<0x%02X>", b))
		}
		add(normal, "▁")
		for c := '!'; c <= '~'; c++ {
			add(normal, string(c))
		}
	} else {
		for b := range 256 {
			add(normal, string(printable(b)))
		}
	}
	blank := map[bool]string{true: "▁", false: "Ġ"}[m.Pieces]
	var merges []string
	for _, pair := range merged {
		pair = strings.ReplaceAll(pair, "_", blank)
		merges = append(merges, pair)
		add(normal, strings.ReplaceAll(pair, " ", ""))
	}
	place := map[string]uint32{}
	for _, text := range append([]string{m.Begin, m.End}, m.Controls...) {
		if _, ok := place[text]; text != "" && !ok {
			place[text] = uint32(len(tokens))
			add(control, text)
		}
	}
	add(found, m.Words...)
	list(f, "tokenizer.ggml.tokens", tokens)
	list(f, "tokenizer.ggml.token_type", types)
	if m.Pieces {
		f.set("tokenizer.ggml.model", "llama")
		scores := make([]float32, len(tokens))
		for i := range scores {
			scores[i] = -float32(i)
		}
		list(f, "tokenizer.ggml.scores", scores)
		f.set("tokenizer.ggml.unknown_token_id", uint32(0))
		f.set("tokenizer.ggml.add_space_prefix", m.Architecture != "gemma3")
	} else {
		f.set("tokenizer.ggml.model", "gpt2")
		pre, ok := map[string]string{"qwen3": "qwen2", "llama": "llama-bpe"}[m.Architecture]
		if !ok {
			pre = "gpt-2"
		}
		f.set("tokenizer.ggml.pre", pre)
		list(f, "tokenizer.ggml.merges", merges)
	}
	if m.Begin != "" {
		f.set("tokenizer.ggml.bos_token_id", place[m.Begin])
	}
	f.set("tokenizer.ggml.eos_token_id", place[m.End])
	f.set("tokenizer.ggml.add_bos_token", m.AddsBegin)
	if m.Template != "" {
		f.set("tokenizer.chat_template", m.Template)
	}
	return len(tokens)
}

// printable is GPT-2's character for a byte.
func printable(b int) rune {
	shown := func(b int) bool { return b >= '!' && b <= '~' || b >= 0xa1 && b <= 0xac || b >= 0xae }
	if shown(b) {
		return rune(b)
	}
	hidden := 0
	for other := range b {
		if !shown(other) {
			hidden++
		}
	}
	return rune(256 + hidden)
}
