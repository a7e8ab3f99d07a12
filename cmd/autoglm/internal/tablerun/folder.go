package tablerun

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/parquetfile"
)

// Documents are files that become the rows of a table.
type Documents struct {
	Folder string   // to which Files are relative
	Files  []string // with slashes, sorted
	Notes  []string
}

// FindDocuments returns the documents that a path stands for, or nil if it stands for a table.
// wanted are the columns that the questions name, and o says how a table would be read.
func FindDocuments(name string, wanted []string, o tablefile.Options) *Documents {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil
	case info.IsDir():
		return listFolder(name)
	case !info.Mode().IsRegular() || !document.Supported(name) && !document.Convertible(name) || isTable(name, wanted, o):
		return nil
	}
	return &Documents{Folder: filepath.Dir(name), Files: []string{filepath.Base(name)}}
}

// isTable decides about a file with the name of a document. Tables are often named .txt, so such a
// file is a document only if the questions name the text of a document, and it has no such column.
func isTable(name string, wanted []string, o tablefile.Options) bool {
	if strings.EqualFold(filepath.Ext(name), ".txt") && tablefile.Find(wanted, textColumn) < 0 {
		return true
	}
	source, err := tablefile.Open(name, o)
	if err != nil {
		return false
	}
	defer source.Close()
	_, _ = source.Next() // JSON has no columns before its first row. An error is reported later.
	return slices.ContainsFunc(wanted, func(column string) bool { return tablefile.Find(source.Columns(), column) >= 0 })
}

// listFolder returns nil if the folder has a Parquet part, or no document. A file or a subfolder
// that cannot be read is listed, so that it gets a row with its error.
func listFolder(folder string) *Documents {
	d, root := &Documents{Folder: folder}, os.DirFS(folder)
	var tables []string
	hasDocument, hasPart := false, false
	_ = fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error { // The function returns no error.
		switch base := path.Base(file); {
		case file == ".":
		case isSystemFile(base) && entry.IsDir():
			return fs.SkipDir
		case isSystemFile(base), entry.IsDir() && err == nil:
		case document.Supported(base), document.Convertible(base):
			d.Files, hasDocument = append(d.Files, file), true
		case isParquet(root, file):
			hasPart = true
			return fs.SkipAll
		case tablefile.FormatOf(base) != "", slices.Contains([]string{".yaml", ".yml"}, path.Ext(base)):
			tables = append(tables, file) // The output and the recipe are often beside the documents.
		default:
			d.Files = append(d.Files, file)
		}
		return nil
	})
	if hasPart || !hasDocument {
		return nil
	}
	if len(tables) > 0 {
		d.Notes = append(d.Notes, fmt.Sprintf("tables and recipes in the folder are left out: %s", firstOf(tables)))
	}
	return d
}

// isSystemFile reports whether a name is hidden, or one that Windows, macOS or Office leave behind.
func isSystemFile(name string) bool {
	return name[0] == '.' || strings.HasPrefix(name, "~$") || slices.Contains([]string{"thumbs.db", "desktop.ini", "__macosx"},
		strings.ToLower(name))
}

func isParquet(root fs.FS, name string) bool {
	if tablefile.FormatOf(name) == tablefile.Parquet {
		return true
	}
	if info, err := fs.Stat(root, name); err != nil || !info.Mode().IsRegular() {
		return false
	}
	file, err := root.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 8)) // The parts of Hive have no extension.
	return parquetfile.Detect(head)
}

// IsWithin reports whether a file, which need not exist, is in a folder or below it.
func IsWithin(name, dir string) bool {
	folder, err := os.Stat(dir)
	name, errName := filepath.Abs(name)
	if cmp.Or(err, errName) != nil {
		return false
	}
	if resolved, err := filepath.EvalSymlinks(name); err == nil {
		name = resolved
	}
	for dir = filepath.Dir(name); dir != name; name, dir = dir, filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil && os.SameFile(folder, info) {
			return true
		}
	}
	return false
}

// Sample keeps n files from all over the list.
func (d *Documents) Sample(n int) {
	all := d.Files
	d.Files = make([]string, min(n, len(all)))
	for i := range d.Files {
		d.Files[i] = all[i*len(all)/len(d.Files)]
	}
}

// firstOf lists the first few names.
func firstOf(names []string) string {
	const shown = 3
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
