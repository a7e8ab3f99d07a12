package convert

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing/fstest"

	ollama "github.com/ollama/ollama/convert"
)

// Values of tokenizer.ggml.token_type.
const (
	tokenUnknown     int32 = 2
	tokenControl     int32 = 3
	tokenUserDefined int32 = 4
	tokenUnused      int32 = 5
)

// preTokenizers maps the steps that split a text, as step.String writes them, to llama.cpp's name
// for them. Ollama's code recognises those of Llama 3, Qwen 2 and DeepSeek itself.
var preTokenizers = map[string]string{
	"ByteLevel(regex)":                    "gpt-2",
	"Digits(individual) ByteLevel(regex)": "smollm",
}

// tokenizer has the settings of a tokenizer that Ollama's code ignores or misreads.
type tokenizer struct {
	Added []struct {
		ID      int
		Content string
		Special bool
	} `json:"added_tokens"`
	Normalizer struct{ Lowercase bool }
	Pre        step `json:"pre_tokenizer"`
	Post       step `json:"post_processor"`
	Model      struct{ Type string }

	settings struct { // tokenizer_config.json
		AddBOS         *bool `json:"add_bos_token"`
		AddPrefixSpace *bool `json:"add_prefix_space"`
	}
	bos, eos  tokenIDs // of generation_config.json, or else of config.json
	template  string   // chat_template.jinja
	wordPiece bool
}

// step is a pre-tokenizer or a post-processor of tokenizer.json.
type step struct {
	Type             string
	Pretokenizers    []step
	Processors       []step
	IndividualDigits bool                         `json:"individual_digits"`
	AddPrefixSpace   bool                         `json:"add_prefix_space"`
	UseRegex         *bool                        `json:"use_regex"`
	Single           []map[string]json.RawMessage // the template for one text
}

// tokenIDs is a number or a list of numbers in JSON.
type tokenIDs []int

func (ids *tokenIDs) UnmarshalJSON(data []byte) error {
	if data[0] != '[' && string(data) != "null" {
		data = fmt.Appendf(nil, "[%s]", data)
	}
	return json.Unmarshal(data, (*[]int)(ids))
}

// readTokenizer refuses a tokenizer that llama.cpp would apply differently than the original.
func readTokenizer(files fstest.MapFS, f family) (*tokenizer, error) {
	t := &tokenizer{wordPiece: f.embeds}
	if err := cmp.Or(decodeJSON(files, "tokenizer.json", t), decodeJSON(files, "tokenizer_config.json", &t.settings)); err != nil {
		return nil, err
	}
	for _, name := range []string{"generation_config.json", "config.json"} {
		var ids struct {
			BOS tokenIDs `json:"bos_token_id"`
			EOS tokenIDs `json:"eos_token_id"`
		}
		if err := decodeJSON(files, name, &ids); err != nil {
			return nil, err
		}
		if len(t.eos) == 0 {
			t.bos, t.eos = ids.BOS, ids.EOS
		}
	}
	if file := files["chat_template.jinja"]; file != nil {
		t.template = string(file.Data)
	}
	if f.embeds || strings.Contains(t.Pre.String(), "ByteLevel") {
		delete(files, "tokenizer.model") // Ollama's code would prefer the file, and read it as SentencePiece
	}
	switch {
	case files["tokenizer.model"] != nil:
	case files["tokenizer.json"] == nil:
		return nil, unsupported("the model has no tokenizer.json")
	case f.embeds && (t.Model.Type != "WordPiece" && t.Model.Type != "" || !t.Normalizer.Lowercase):
		return nil, unsupported("of the tokenizers of BERT models, only WordPiece in lower case can be converted")
	}
	return t, nil
}

// correctVocabulary sets the pre-tokenizer, the template, and the types of added tokens.
func (t *tokenizer) correctVocabulary(v *ollama.Tokenizer) error {
	v.Template = cmp.Or(t.template, v.Template)
	if v.Model == "gpt2" && v.Pre == "default" && !t.wordPiece {
		if v.Pre = preTokenizers[t.Pre.String()]; v.Pre == "" {
			return unsupported("the pre-tokenizer %q of tokenizer.json cannot be converted", t.Pre)
		}
	}
	for id, text := range v.Tokens {
		if v.Types[id] == tokenUserDefined && strings.HasPrefix(text, "[PAD") {
			v.Types[id] = tokenUnused
		}
	}
	for _, added := range t.Added {
		// SentencePiece files lack the added tokens. Any other difference means that ids are
		// missing.
		if added.ID < 0 || added.ID >= len(v.Tokens) || v.Model == "gpt2" && v.Tokens[added.ID] != added.Content {
			return damaged("the token %q of tokenizer.json has the id %d, which does not fit the vocabulary", added.Content, added.ID)
		}
		v.Tokens[added.ID] = added.Content
		switch {
		case v.Types[added.ID] == tokenUnknown:
		case added.Special:
			v.Types[added.ID] = tokenControl
		default:
			v.Types[added.ID] = tokenUserDefined
		}
	}
	return nil
}

// correctMetadata sets the tokens that begin a text and those that end an answer.
func (t *tokenizer) correctMetadata(kv ollama.KV, v *ollama.Tokenizer) {
	const prefix = "tokenizer.ggml."
	if t.wordPiece { // llama.cpp knows the CLS token as BOS
		kv[prefix+"add_bos_token"] = true
		if cls, ok := kv[prefix+"cls_token_id"]; ok {
			kv[prefix+"bos_token_id"] = cls
		}
		return
	}
	kv[prefix+"add_bos_token"] = t.Post.addsBOS() || t.settings.AddBOS != nil && *t.settings.AddBOS
	if v.Model == "llama" { // SentencePiece
		kv[prefix+"add_bos_token"] = t.settings.AddBOS == nil || *t.settings.AddBOS
		kv[prefix+"add_space_prefix"] = t.settings.AddPrefixSpace == nil || *t.settings.AddPrefixSpace
	}
	// assign gives each new id to the next key without a value.
	assign := func(ids tokenIDs, keys ...string) {
		for _, id := range ids {
			known := slices.ContainsFunc(keys, func(key string) bool { return kv[prefix+key] == uint32(id) })
			free := slices.IndexFunc(keys, func(key string) bool { return kv[prefix+key] == nil })
			if !known && free >= 0 && id >= 0 && id < len(v.Tokens) {
				kv[prefix+keys[free]] = uint32(id)
			}
		}
	}
	assign(t.bos, "bos_token_id")
	assign(t.eos, "eos_token_id", "eot_token_id", "eom_token_id") // llama.cpp reads no list of end tokens
}

// String describes a pre-tokenizer with the settings that affect how it splits a text.
func (s step) String() string {
	switch {
	case s.Type == "Sequence":
		var names []string
		for _, inner := range s.Pretokenizers {
			names = append(names, inner.String())
		}
		return strings.Join(names, " ")
	case s.Type == "Digits" && s.IndividualDigits:
		return "Digits(individual)"
	case s.Type == "ByteLevel" && !s.AddPrefixSpace && (s.UseRegex == nil || *s.UseRegex):
		return "ByteLevel(regex)"
	}
	return s.Type
}

// addsBOS tells whether a post-processor puts a special token before the text.
func (s step) addsBOS() bool {
	return len(s.Single) > 0 && s.Single[0]["SpecialToken"] != nil || slices.ContainsFunc(s.Processors, step.addsBOS)
}
