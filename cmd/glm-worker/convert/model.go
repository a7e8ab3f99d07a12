package convert

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing/fstest"

	ollama "github.com/ollama/ollama/convert"
	"github.com/ollama/ollama/fs/ggml"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	op = "convert"

	metadataBytesMax = 64 << 20 // of one file; the largest public tokenizer.json has 35 MB
)

// Format is the type in which Write stores matrices.
type Format uint8

const (
	F16 Format = iota
	Q8         // Q8_0
)

// Model is a folder whose settings and tokenizer can be converted.
type Model struct {
	dir       string
	family    family
	converter ollama.ModelConverter
	metadata  ollama.KV
}

// Open reads and validates everything but the weights, which need not exist yet.
func Open(dir string) (m *Model, err error) {
	defer recoverAsError(&err)
	files := fstest.MapFS{} // what Ollama's code may read
	if err := copyMetadata(files, dir, "config.json"); err != nil {
		return nil, err
	}
	cfg, err := readConfig(files)
	if err != nil {
		return nil, err
	}
	err = copyMetadata(files, dir, "tokenizer.json", "tokenizer.model", "tokenizer_config.json", "added_tokens.json",
		"generation_config.json", "chat_template.jinja", "modules.json", "sentence_bert_config.json")
	if err != nil {
		return nil, err
	}
	pipeline, err := readPipeline(files, dir, cfg.family)
	if err != nil {
		return nil, err
	}
	tok, err := readTokenizer(files, cfg.family)
	if err != nil {
		return nil, err
	}
	converter, vocabulary, err := ollama.LoadModelMetadata(files)
	if err != nil {
		return nil, damaged("%w", err)
	}
	m = &Model{dir: dir, family: cfg.family, converter: converter.(ollama.ModelConverter)}
	if err := tok.correctVocabulary(vocabulary); err != nil {
		return nil, err
	}
	m.metadata = m.converter.KV(vocabulary)
	cfg.correctMetadata(m.metadata)
	tok.correctMetadata(m.metadata, vocabulary)
	pipeline.correctMetadata(m.metadata)
	return m, nil
}

// Embeds tells whether the model computes embeddings instead of text.
func (m *Model) Embeds() bool { return m.family.embeds }

// Write converts the weights and writes the GGUF file. It calls progress from several goroutines,
// with the bytes of weights that were read.
func (m *Model) Write(out *os.File, format Format, progress func(done, total int64)) (err error) {
	defer recoverAsError(&err)
	stored, err := readTensors(m.dir)
	if err != nil {
		return err
	}
	var done atomic.Int64
	var total int64
	var tensors []ollama.Tensor
	rename := strings.NewReplacer(slices.Concat(m.family.renames, m.converter.Replacements())...)
	for _, t := range stored {
		if t.name = rename.Replace(t.name); isUnused(t.name) {
			continue
		}
		if t.name == "position_embd.weight" && len(t.shape) == 2 { // llama.cpp expects one row for each token of the context
			t.shape[0] = min(t.shape[0], uint64(m.metadata.Uint("context_length")))
		}
		if _, ok := decoders[t.dtype]; !ok {
			return unsupported("the tensor %q has the type %q, and only F32, F16 and BF16 can be converted", t.name, t.dtype)
		}
		t.kind = kindFor(t.name, t.shape, format)
		t.onRead = func(n int64) { progress(done.Add(n), total) }
		total += t.values() * valueBytes[t.dtype]
		tensors = append(tensors, t)
	}
	converted := m.converter.Tensors(tensors)
	for _, t := range converted { // GGUF lists the innermost dimension first
		t.Shape = slices.Clone(t.Shape)
		slices.Reverse(t.Shape)
	}
	m.metadata["general.file_type"] = map[Format]ggml.FileType{F16: ggml.FileTypeF16, Q8: ggml.FileTypeQ8_0}[format]
	return ggml.WriteGGUF(out, m.metadata, converted)
}

// isUnused tells whether a tensor is a buffer or a head that llama.cpp has no use for.
func isUnused(name string) bool {
	return strings.HasSuffix(name, ".inv_freq") || strings.HasSuffix(name, ".position_ids") || strings.HasPrefix(name, "pooler.")
}

// copyMetadata reads those of the named files that exist in dir.
func copyMetadata(files fstest.MapFS, dir string, names ...string) error {
	for _, name := range names {
		f, err := os.Open(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		data, err := io.ReadAll(io.LimitReader(f, metadataBytesMax+1))
		_ = f.Close()
		if err != nil {
			return err
		}
		if len(data) > metadataBytesMax {
			return unsupported("%s has more than %d MiB", name, metadataBytesMax>>20)
		}
		files[name] = &fstest.MapFile{Data: data}
	}
	return nil
}

// decodeJSON leaves v as it is if the file does not exist.
func decodeJSON(files fstest.MapFS, name string, v any) error {
	if files[name] == nil {
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(files[name].Data))
	d.UseNumber()
	if err := d.Decode(v); err != nil {
		return damaged("%s is not valid: %w", name, err)
	}
	return nil
}

// recoverAsError is deferred around Ollama's code, which panics on settings that it does not
// expect.
func recoverAsError(err *error) {
	if p := recover(); p != nil {
		*err = damaged("the files of the model do not fit together: %s", fmt.Sprint(p))
	}
}

func unsupported(format string, args ...any) error {
	return fault.New(fault.Refused, op, "", format, args...).
		WithRemedy("name a repository with a GGUF file of this model; the names of such repositories usually end in -GGUF")
}

func damaged(format string, args ...any) error {
	return fault.New(fault.Corrupt, op, "", format, args...).
		WithRemedy("use a complete copy of the model, or a repository with a GGUF file of it")
}
