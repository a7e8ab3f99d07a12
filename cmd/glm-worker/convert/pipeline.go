package convert

import (
	"cmp"
	"path"
	"path/filepath"
	"strings"
	"testing/fstest"

	ollama "github.com/ollama/ollama/convert"
)

// Values of pooling_type in a GGUF file.
const (
	poolMean uint32 = 1
	poolCLS  uint32 = 2
)

// pipeline is what Sentence Transformers does around an embedding model. It is zero for a chat
// model.
type pipeline struct {
	pooling   uint32
	normalize bool
	tokensMax uint32 // of one text; 0 if only the position embeddings limit it
}

// readPipeline reads modules.json and the files that belong to it, and refuses steps that llama.cpp
// does not compute.
func readPipeline(files fstest.MapFS, dir string, f family) (pipeline, error) {
	var modules []struct{ Type, Path string }
	var settings struct {
		TokensMax uint32 `json:"max_seq_length"`
	}
	if err := cmp.Or(decodeJSON(files, "modules.json", &modules), decodeJSON(files, "sentence_bert_config.json", &settings)); err != nil {
		return pipeline{}, err
	}
	if !f.embeds {
		if len(modules) > 0 {
			return pipeline{}, unsupported("of embedding models, only those with the architecture BertModel can be converted")
		}
		return pipeline{}, nil
	}
	p := pipeline{tokensMax: settings.TokensMax}
	for _, m := range modules {
		switch m.Type[strings.LastIndex(m.Type, ".")+1:] {
		case "Transformer":
		case "Normalize":
			p.normalize = true
		case "Pooling":
			var err error
			if p.pooling, err = readPooling(files, dir, path.Join(m.Path, "config.json")); err != nil {
				return p, err
			}
		default:
			return p, unsupported("the module %q of modules.json cannot be converted", m.Type)
		}
	}
	if p.pooling == 0 {
		return p, unsupported("the model has no modules.json that says how to pool its tokens into an embedding")
	}
	files["modules.json"] = &fstest.MapFile{Data: []byte("[]")} // Ollama's code needs the file
	return p, nil
}

func readPooling(files fstest.MapFS, dir, name string) (uint32, error) {
	if !filepath.IsLocal(name) || name == "config.json" {
		return 0, damaged("modules.json names the file %q, which is not in a subfolder of the model", name)
	}
	if err := copyMetadata(files, dir, name); err != nil {
		return 0, err
	}
	var settings map[string]any
	if err := decodeJSON(files, name, &settings); err != nil {
		return 0, err
	}
	var modes []string
	for key, value := range settings {
		if mode, ok := strings.CutPrefix(key, "pooling_mode_"); ok && value == true {
			modes = append(modes, mode)
		} else if mode, ok := value.(string); ok && key == "pooling_mode" {
			modes = append(modes, mode)
		}
	}
	switch strings.Join(modes, ",") {
	case "mean_tokens", "mean":
		return poolMean, nil
	case "cls_token", "cls":
		return poolCLS, nil
	}
	return 0, unsupported("%s has the pooling modes %q, and only the mean or the CLS token can be converted", name, modes)
}

func (p pipeline) correctMetadata(kv ollama.KV) {
	if p.pooling == 0 {
		return
	}
	prefix := kv.Architecture() + "."
	kv[prefix+"pooling_type"], kv[prefix+"normalize_embeddings"] = p.pooling, p.normalize
	if p.tokensMax > 0 {
		kv[prefix+"context_length"] = min(p.tokensMax, kv.Uint("context_length"))
	}
}
