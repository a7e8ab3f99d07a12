package gguf

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
)

// CheckModel checks the file at path and, if the model is split, its other parts. It returns the
// header of the first part, with the Size and Tensors of all parts together.
func CheckModel(path string) (Info, error) {
	info, err := Check(path)
	if err != nil || info.Splits < 2 {
		return info, err
	}
	suffix := func(part uint64) string { return fmt.Sprintf("-%05d-of-%05d.gguf", part, info.Splits) }
	stem, ok := strings.CutSuffix(path, suffix(1))
	if !ok {
		return Info{}, fmt.Errorf("gguf.check %s: the model is split into %d files: name the first one, which must be named *%s",
			path, info.Splits, suffix(1))
	}
	for part := uint64(2); part <= info.Splits; part++ {
		more, err := Check(stem + suffix(part))
		if errors.Is(err, fs.ErrNotExist) {
			return Info{}, fmt.Errorf("gguf.check %s: part %d of %d is missing: %w", stem+suffix(part), part, info.Splits, ErrDamaged)
		}
		if err != nil {
			return Info{}, err
		}
		info.Size, info.Tensors = info.Size+more.Size, info.Tensors+more.Tensors
	}
	return info, nil
}
