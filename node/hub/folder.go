package hub

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// listFolder lists the files of dir and of its direct subfolders, which is where repositories keep
// split models and pooling settings. It follows links.
func listFolder(dir string) ([]file, error) {
	var files []file
	var walk func(prefix string) error
	walk = func(prefix string) error {
		entries, err := os.ReadDir(filepath.Join(dir, prefix))
		for _, e := range entries {
			stat, err := os.Stat(filepath.Join(dir, prefix, e.Name()))
			switch {
			case err != nil || strings.HasPrefix(e.Name(), "."):
			case stat.Mode().IsRegular():
				files = append(files, file{path: prefix + e.Name(), size: stat.Size()})
			case stat.IsDir() && prefix == "":
				_ = walk(e.Name() + "/") // an unreadable subfolder, such as lost+found, has no files of the model
			}
		}
		return err
	}
	err := walk("")
	return files, err
}

// inspectFolder selects the model of a local folder. Its version changes when a file of it changes.
func inspectFolder(r reference) (s selection, version string, err error) {
	files, err := listFolder(r.repo)
	if err != nil {
		return s, "", err
	}
	if s, err = selectFiles(r, files); err != nil {
		return s, "", err
	}
	var state []any
	for _, f := range slices.Concat(s.metadata, s.weights) {
		stat, err := os.Stat(filepath.Join(r.repo, f.path))
		if err != nil {
			return s, "", err
		}
		state = append(state, f, stat.ModTime().UnixNano())
	}
	return s, digest(state...), nil
}
