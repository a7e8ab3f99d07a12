package convert

import (
	"encoding/binary"
	"encoding/json"
	"io"
	"maps"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
	"testing/fstest"
)

// headerBytesMax is the limit of the safetensors format.
const headerBytesMax = 100_000_000

// valueBytes is the size of one value in each type that can be converted.
var valueBytes = map[string]int64{"F32": 4, "F16": 2, "BF16": 2}

// readTensors lists the tensors of model.safetensors, or of the files that its index names.
func readTensors(dir string) ([]*tensor, error) {
	const indexName = "model.safetensors.index.json"
	files := fstest.MapFS{}
	if err := copyMetadata(files, dir, indexName); err != nil {
		return nil, err
	}
	var index struct {
		Files map[string]string `json:"weight_map"`
	}
	if err := decodeJSON(files, indexName, &index); err != nil {
		return nil, err
	}
	names := slices.Compact(slices.Sorted(maps.Values(index.Files)))
	if _, err := os.Stat(filepath.Join(dir, "model.safetensors")); err == nil || len(names) == 0 {
		names = []string{"model.safetensors"}
	}
	var all []*tensor
	for _, name := range names {
		if name != filepath.Base(name) || filepath.Ext(name) != ".safetensors" {
			return nil, damaged("%s names %q, which is not a safetensors file in the folder of the model", indexName, name)
		}
		tensors, err := readHeader(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		all = append(all, tensors...)
	}
	return all, nil
}

// readHeader lists the tensors of one file, and checks that each has its own bytes in the file.
func readHeader(path string) ([]*tensor, error) {
	name := filepath.Base(path)
	f, err := os.Open(path)
	if err != nil {
		return nil, damaged("%w", err)
	}
	defer f.Close()
	stat, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var length int64
	if err := binary.Read(f, binary.LittleEndian, &length); err != nil || length <= 0 || length > min(headerBytesMax, stat.Size()-8) {
		return nil, damaged("%s is not a safetensors file; it may be a pointer of Git LFS", name)
	}
	var header map[string]json.RawMessage
	if err := json.NewDecoder(io.LimitReader(f, length)).Decode(&header); err != nil {
		return nil, damaged("the header of %s is not valid: %w", name, err)
	}
	delete(header, "__metadata__")
	var tensors []*tensor
	dataBytes := stat.Size() - 8 - length
	unclaimed := dataBytes
	for _, key := range slices.Sorted(maps.Keys(header)) {
		var entry struct {
			Dtype   string
			Shape   []uint64
			Offsets [2]int64 `json:"data_offsets"`
		}
		if err := json.Unmarshal(header[key], &entry); err != nil {
			return nil, damaged("the tensor %q of %s is not valid: %w", key, name, err)
		}
		begin, end := entry.Offsets[0], entry.Offsets[1]
		if unclaimed -= end - begin; begin < 0 || end < begin || end > dataBytes || unclaimed < 0 {
			return nil, damaged("%s is cut short or damaged at the tensor %q", name, key)
		}
		if width, ok := valueBytes[entry.Dtype]; ok && !hasBytes(entry.Shape, width, end-begin) {
			return nil, damaged("the tensor %q of %s has the shape %v and %d bytes", key, name, entry.Shape, end-begin)
		}
		tensors = append(tensors, &tensor{name: key, shape: entry.Shape, dtype: entry.Dtype, path: path, offset: 8 + length + begin})
	}
	return tensors, nil
}

// hasBytes tells whether a shape is one that GGUF can store, and takes exactly size bytes.
func hasBytes(shape []uint64, width, size int64) bool {
	product := uint64(width)
	for _, n := range shape {
		var overflow uint64
		if overflow, product = bits.Mul64(product, n); overflow != 0 {
			return false
		}
	}
	return len(shape) >= 1 && len(shape) <= 4 && size > 0 && product == uint64(size)
}
