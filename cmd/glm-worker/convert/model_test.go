package convert

import (
	"fmt"
	"testing"

	"github.com/ollama/ollama/convert/sentencepiece"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/open-autoglm/autoglm/actors/engine/process/gguf"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestTokenizer(t *testing.T) {
	f := newFolder("LlamaForCausalLM", 16)
	path, err := f.convert(t, F16)
	require.NoError(t, err)
	m := load(t, path)
	require.Equal(t, []int32{'a', mergedID}, m.Tokenize("a12"))
	require.False(t, m.Source().AddsBegin)
	require.Equal(t, engine.Banned, m.Vocab().Kinds[turnEndID])
	require.Equal(t, engine.Banned, m.Vocab().Kinds[vocabulary-1], "padding is no text")

	f.tokenizer()["pre_tokenizer"] = object{"type": "Sequence",
		"pretokenizers": []object{{"type": "Digits", "individual_digits": true}, {"type": "ByteLevel", "use_regex": true}}}
	f.tokenizer()["post_processor"] = object{"type": "Sequence", "processors": []object{{"type": "ByteLevel"},
		{"type": "TemplateProcessing", "single": []object{{"SpecialToken": object{"id": "<begin>"}}, {"Sequence": object{"id": "A"}}}}}}
	f.files["generation_config.json"] = object{"eos_token_id": []int{turnEndID, endID}}
	f.files["chat_template.jinja"] = "new"
	path, err = f.convert(t, F16)
	require.NoError(t, err)
	m = load(t, path)
	require.Equal(t, []int32{'a', '1', '2'}, m.Tokenize("a12"))
	require.True(t, m.Source().AddsBegin)
	require.EqualValues(t, beginID, m.Source().Begin.ID)
	require.Equal(t, []engine.Kind{engine.Ends, engine.Ends}, m.Vocab().Kinds[endID:turnEndID+1])
	info, err := gguf.Check(path)
	require.NoError(t, err)
	require.Equal(t, "new", info.Template)
}

func TestSentencePieceGetsAddedTokens(t *testing.T) {
	var model sentencepiece.ModelProto
	add := func(text string, kind sentencepiece.ModelProto_SentencePiece_Type) {
		model.Pieces = append(model.Pieces, &sentencepiece.ModelProto_SentencePiece{Piece: &text, Type: &kind})
	}
	for b := range 256 {
		add(fmt.Sprintf("<0x%02X>", b), sentencepiece.ModelProto_SentencePiece_BYTE)
	}
	add("▁a", sentencepiece.ModelProto_SentencePiece_NORMAL)
	add("<begin>", sentencepiece.ModelProto_SentencePiece_CONTROL)
	add("<end>", sentencepiece.ModelProto_SentencePiece_CONTROL)
	data, err := proto.Marshal(&model)
	require.NoError(t, err)
	f := newFolder("MistralForCausalLM", 16)
	f.files["tokenizer.model"] = string(data)
	f.tokenizer()["pre_tokenizer"] = object{"type": "Metaspace"}
	path, err := f.convert(t, F16)
	require.NoError(t, err)

	m := load(t, path)
	require.Equal(t, []int32{256, 'b'}, m.Tokenize("ab"))
	require.True(t, m.Source().AddsBegin)
	id, _ := m.Special("<turn>")
	require.EqualValues(t, turnEndID, id)
}

// bertFolder has the settings of an embedding model, and no weights that fit them.
func bertFolder() *folder {
	f := newFolder("BertModel", 0)
	f.config["hidden_act"] = "gelu"
	f.files["tokenizer.json"] = object{"model": object{"type": "WordPiece", "vocab": object{"a": 0, "[CLS]": 1}},
		"normalizer": object{"lowercase": true}, "added_tokens": []object{{"id": 1, "content": "[CLS]", "special": true}}}
	f.files["tokenizer_config.json"] = object{"cls_token": "[CLS]"}
	f.files["modules.json"] = []object{{"type": "sentence_transformers.models.Transformer"},
		{"type": "sentence_transformers.models.Pooling", "path": "1_Pooling"}, {"type": "sentence_transformers.models.Normalize"}}
	f.files["1_Pooling/config.json"] = object{"pooling_mode_cls_token": true, "pooling_mode_mean_tokens": false}
	f.files["sentence_bert_config.json"] = object{"max_seq_length": 100}
	return f
}

func TestEmbeddingSettings(t *testing.T) {
	m, err := Open(bertFolder().write(t))
	require.NoError(t, err)
	require.True(t, m.Embeds())
	require.Subset(t, m.metadata, object{"bert.pooling_type": poolCLS, "bert.normalize_embeddings": true,
		"bert.context_length":         uint32(100),
		"tokenizer.ggml.bos_token_id": uint32(1), "tokenizer.ggml.add_bos_token": true})
}

func TestRefusals(t *testing.T) {
	setting := func(key string, value any) func(*folder) { return func(f *folder) { f.config[key] = value } }
	file := func(name string, content any) func(*folder) { return func(f *folder) { f.files[name] = content } }
	bert := func(change func(*folder)) func(*folder) { return func(f *folder) { *f = *bertFolder(); change(f) } }
	tensor := func(dtype string, shape []uint64, begin, end int) func(*folder) {
		return file("model.safetensors", safetensorsFile(
			object{"w": object{"dtype": dtype, "shape": shape, "data_offsets": []int{begin, end}}},
			make([]byte, 16)))
	}
	for message, change := range map[string]func(*folder){
		`architecture "GPT2LMHeadModel"`: setting("architectures", []string{"GPT2LMHeadModel"}),
		"no config.json":                 func(f *folder) { delete(f.files, "config.json") },
		"config.json is not valid":       file("config.json", "{"),
		"already quantised":              setting("quantization_config", object{"quant_method": "awq"}),
		`activation "relu"`:              setting("hidden_act", "relu"),
		"attention_bias":                 setting("attention_bias", true),
		`scaling of the type "yarn"`:     setting("rope_scaling", object{"type": "yarn"}),
		"vocabulary of 4000000000":       setting("vocab_size", 4_000_000_000),
		"does not fit config.json":       func(f *folder) { f.config["num_attention_heads"] = 5 },
		"no tokenizer.json":              func(f *folder) { delete(f.files, "tokenizer.json") },
		`pre-tokenizer "Metaspace"`:      func(f *folder) { f.tokenizer()["pre_tokenizer"] = object{"type": "Metaspace"} },
		"the id 999":                     func(f *folder) { f.tokenizer()["added_tokens"] = []object{{"id": 999, "content": "x"}} },

		"only those with the architecture BertModel": file("modules.json", []object{{"type": "Pooling"}}),
		"no modules.json":       bert(func(f *folder) { delete(f.files, "modules.json") }),
		`module "models.Dense"`: bert(file("modules.json", []object{{"type": "models.Dense"}})),
		"not in a subfolder":    bert(file("modules.json", []object{{"type": "Pooling", "path": ".."}})),
		"max_tokens":            bert(file("1_Pooling/config.json", object{"pooling_mode_max_tokens": true})),
		"lower case":            bert(func(f *folder) { f.tokenizer()["normalizer"] = nil }),

		"pointer of Git LFS":    file("model.safetensors", "version 1 of a pointer file"),
		"cut short":             tensor("F32", []uint64{8}, 0, 32),
		"shape [3] and 16":      tensor("F32", []uint64{3}, 0, 16),
		"[4611686018427387908]": tensor("F32", []uint64{1<<62 + 4}, 0, 16),
		`type "F8_E4M3"`:        tensor("F8_E4M3", []uint64{16}, 0, 16),
		`"../w.safetensors"`:    file("model.safetensors.index.json", object{"weight_map": object{"w": "../w.safetensors"}}),
		`"pytorch_model.bin"`:   file("model.safetensors.index.json", object{"weight_map": object{"w": "pytorch_model.bin"}}),
	} {
		t.Run(message, func(t *testing.T) {
			f := newFolder("LlamaForCausalLM", 16)
			change(f)
			_, err := f.convert(t, Q8)
			require.ErrorContains(t, err, message)
			require.Contains(t, fault.RemedyOf(err), "GGUF")
		})
	}
}
