package hub

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	smallModelBytes  = 2 << 30  // up to this size Q8_0 is the default, because small models lose most by quantisation
	metadataBytesMax = 64 << 20 // of one file of settings or of a tokenizer
	fileBytesMax     = 1 << 42  // keeps sums of sizes from overflowing
)

// file is a file of a repository or a folder.
type file struct {
	path     string // with slashes, from the root of the repository
	size     int64
	checksum string // in hex: SHA-256, or Git's SHA-1 of a blob; empty if the hub names none
}

// selection is the files of one model: either gguf, or metadata and weights.
type selection struct {
	gguf              []file // the parts of a split model in their order, or one file
	quant             string // of gguf; empty if its name does not tell
	metadata, weights []file
}

var (
	// defaultQuants is the order of preference if no quantisation is named.
	defaultQuants = strings.Fields("Q4_K_M Q4_K Q4_K_S Q4_K_XL Q4_0 IQ4_XS IQ4_NL MXFP4 MXFP4_MOE Q5_K_M Q5_K_S Q5_0 Q6_K " +
		"Q8_0 F16 BF16 F32")
	metadataNames = strings.Fields(`config.json generation_config.json tokenizer.json tokenizer.model tokenizer_config.json
		added_tokens.json chat_template.jinja modules.json sentence_bert_config.json model.safetensors.index.json`)

	quantInName = regexp.MustCompile(`(?i)(?:^|.*?[-_./])((?:UD-)?(?:I?Q[1-8](?:_[01K])?(?:_(?:XXS|XS|XL|NL|S|M|L))?(?:_[48]_[48])?|` +
		`TQ[12]_0|BF16|FP?16|FP?32|MXFP4(?:_MOE)?))(?:$|[-_./])`)
	splitName     = regexp.MustCompile(`^(.*)-(\d{5})-of-(\d{5})\.gguf$`)
	companionName = regexp.MustCompile(`(?i)mmproj|^(mtp|eagle\d*)-|^ggml-vocab-`) // GGUF files that are not the model
	moduleConfig  = regexp.MustCompile(`^\d+_\w+/config\.json$`)                   // of Sentence Transformers
)

// selectFiles prefers a GGUF file to a conversion. It ignores files whose paths are not safe.
func selectFiles(r reference, files []file) (selection, error) {
	files = slices.DeleteFunc(slices.Clone(files), func(f file) bool { return !isSafePath(f.path) || f.size < 0 || f.size > fileBytesMax })
	slices.SortFunc(files, func(a, b file) int { return cmp.Compare(a.path, b.path) })
	models := ggufModels(files, r.file != "")
	switch matches := matchGGUF(r, models); {
	case len(matches) == 1:
		return matches[0], checkSplits(r, matches[0].gguf)
	case len(matches) > 1:
		return selection{}, failure(fault.Invalid, r, "several GGUF files fit: %s", describe(matches, func(s selection) string {
			return s.gguf[0].path
		})).WithRemedy("name one of them by its URL or path")
	case r.file != "":
		return selection{}, failure(fault.NotFound, r, "the repository has no such file").WithRemedy("name the repository without the file")
	}
	s := safetensorsModel(files)
	switch {
	case len(s.weights) > 0:
		if i := slices.IndexFunc(s.metadata, func(f file) bool { return f.size > metadataBytesMax }); i >= 0 {
			return selection{}, failure(fault.Refused, r, "%s has more than %d MiB", s.metadata[i].path, metadataBytesMax>>20).
				WithRemedy(useGGUF)
		}
		return s, nil
	case len(models) > 0:
		return selection{}, failure(fault.NotFound, r, "there is no GGUF file with the quantisation %s", r.quant).
			WithRemedy("use one of %s", describe(models, func(s selection) string { return cmp.Or(s.quant, s.gguf[0].path) }))
	case r.origin == localFolder:
		return selection{}, failure(fault.Refused, r, "the folder contains no model").
			WithRemedy("name a folder with a GGUF file, or with config.json and model.safetensors; PyTorch files are never read")
	}
	return selection{}, failure(fault.Refused, r, "there are neither GGUF files nor safetensors; PyTorch files are never read, because "+
		"they can contain code").WithRemedy(useGGUF)
}

const useGGUF = "name a repository with a GGUF file of this model; the names of such repositories usually end in -GGUF"

// ggufModels groups sorted files into models.
func ggufModels(files []file, withCompanions bool) []selection {
	byStem := map[string][]file{}
	for _, f := range files {
		base := path.Base(f.path)
		isCompanion := companionName.MatchString(base) || strings.Contains(base, "imatrix") && quantOf(base) == ""
		if isGGUF(base) && (withCompanions || !isCompanion) {
			byStem[splitStem(f.path)] = append(byStem[splitStem(f.path)], f)
		}
	}
	var models []selection
	for _, stem := range slices.Sorted(maps.Keys(byStem)) {
		parts := byStem[stem]
		if i := slices.IndexFunc(parts, func(f file) bool { return !splitName.MatchString(f.path) }); i >= 0 {
			parts = parts[i : i+1] // some repositories have a model both whole and split
		}
		models = append(models, selection{gguf: parts, quant: quantOf(stem)})
	}
	return models
}

func matchGGUF(r reference, models []selection) []selection {
	where := func(fits func(selection) bool) []selection {
		return slices.DeleteFunc(slices.Clone(models), func(s selection) bool { return !fits(s) })
	}
	withQuant := func(quant string) []selection {
		if exact := where(func(s selection) bool { return s.quant == quant }); len(exact) > 0 {
			return exact
		}
		return where(func(s selection) bool { return s.quant == "UD-"+quant })
	}
	switch {
	case r.file != "":
		return where(func(s selection) bool { return splitStem(s.gguf[0].path) == splitStem(r.file) })
	case r.quant != "":
		return withQuant(r.quant)
	}
	if q8 := withQuant("Q8_0"); len(q8) > 0 && totalBytes(q8[0].gguf) <= smallModelBytes {
		return q8
	}
	for _, quant := range defaultQuants {
		if matches := withQuant(quant); len(matches) > 0 {
			return matches
		}
	}
	return models
}

// checkSplits requires all parts of a split model.
func checkSplits(r reference, parts []file) error {
	for i, f := range parts {
		m := splitName.FindStringSubmatch(f.path)
		if m == nil {
			continue
		}
		if count, _ := strconv.Atoi(m[3]); count != len(parts) || m[2] != fmt.Sprintf("%05d", i+1) {
			return failure(fault.NotFound, r, "%s is one of %d parts, and %d exist", f.path, count, len(parts)).
				WithRemedy("name another quantisation or repository")
		}
	}
	return nil
}

func safetensorsModel(files []file) (s selection) {
	whole := slices.ContainsFunc(files, func(f file) bool { return f.path == "model.safetensors" })
	for _, f := range files {
		isShard := strings.HasPrefix(f.path, "model") && strings.HasSuffix(f.path, ".safetensors") && !strings.Contains(f.path, "/")
		switch {
		case slices.Contains(metadataNames, f.path) || moduleConfig.MatchString(f.path):
			s.metadata = append(s.metadata, f)
		case f.path == "model.safetensors" || isShard && !whole:
			s.weights = append(s.weights, f)
		}
	}
	return s
}

// isSafePath tells whether a path from a hub stays below the folder that it is joined to, and can
// be printed on a terminal.
func isSafePath(name string) bool {
	return filepath.IsLocal(name) && name == path.Clean(name) && name != "." &&
		!strings.ContainsFunc(name, func(c rune) bool { return c == '\\' || !unicode.IsPrint(c) })
}

func isGGUF(name string) bool { return strings.EqualFold(path.Ext(name), ".gguf") }

// splitStem is the name of a GGUF file without its extension and the number of its part.
func splitStem(name string) string {
	if m := splitName.FindStringSubmatch(name); m != nil {
		return m[1]
	}
	return strings.TrimSuffix(name, path.Ext(name))
}

// quantOf returns the last quantisation that a path names, or "".
func quantOf(name string) (quant string) {
	for {
		m := quantInName.FindStringSubmatchIndex(name)
		if m == nil {
			return quant
		}
		quant, name = normalQuant(name[m[2]:m[3]]), name[m[3]:]
	}
}

func normalQuant(s string) string {
	return strings.NewReplacer("FP16", "F16", "FP32", "F32").Replace(strings.ToUpper(s))
}

func totalBytes(files []file) (n int64) {
	for _, f := range files {
		n += f.size
	}
	return n
}

// describe lists models for a message.
func describe(models []selection, text func(selection) string) string {
	const shownMax = 30
	var texts []string
	for _, s := range models[:min(len(models), shownMax)] {
		texts = append(texts, text(s))
	}
	return strings.Join(texts, ", ")
}
