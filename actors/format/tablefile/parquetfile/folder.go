package parquetfile

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// hiveNull is the value in the name of a folder that stands for null.
const hiveNull = "__HIVE_DEFAULT_PARTITION__"

// OpenFolder opens the Parquet files in a folder and its subfolders as one table. Folders named
// like "year=2024" add a column. note is called with sentences for the user.
func OpenFolder(dir string, limits Limits, note func(format string, args ...any)) (*Reader, error) {
	paths, err := listParts(dir, note)
	if err != nil {
		return nil, named(err, dir)
	}
	t := &table{limits: limits}
	closer, err := t.addParts(dir, paths)
	if err == nil {
		err = named(t.setPartitions(), dir)
	}
	if err != nil {
		if closer != nil {
			_ = closer.Close() // It was only read.
		}
		return nil, err
	}
	r := newReader(t, note)
	r.closer = closer
	return r, nil
}

// addParts refuses the parts that do not fit the first one, which stays open, also after an error.
// It omits parts without rows, because pandas and Dask do not know the types of their columns.
func (t *table) addParts(dir string, paths []string) (first io.Closer, err error) {
	var converters []converter
	for i, p := range paths {
		name := filepath.Join(dir, filepath.FromSlash(p))
		f, closer, err := openPath(name, t.limits)
		if err != nil {
			return first, err
		}
		if f.rows > 0 || t.first == nil && i == len(paths)-1 {
			t.parts = append(t.parts, part{name: name, path: p})
			t.rows, t.groupBytes = t.rows+f.rows, t.groupBytes+int64(len(f.footer.get(fileGroups).raw))
			if t.first == nil {
				t.first, first, converters = f, closer, f.converters()
				continue
			}
			err = named(t.checkPart(f, converters), name)
		}
		if err := cmp.Or(err, closer.Close()); err != nil {
			return first, err
		}
	}
	return first, nil
}

// checkPart refuses a part with other columns or types. The unit of a duration and the frequency
// of a period are only in the Arrow schema, so it also compares the converters.
func (t *table) checkPart(f *file, converters []converter) error {
	order, err := t.leafOrder(f)
	if err != nil {
		return err
	}
	own := f.converters()
	for i, want := range converters {
		if c := own[order[i]]; c.kind != want.kind || c.unit != want.unit || c.frequency != want.frequency {
			return refused(sameSchema, "the column %.100q has another type or unit than in %s",
				t.first.schema.leaves[i].path(), t.parts[0].name)
		}
	}
	return nil
}

func unreadable(err error) error {
	return refused("check that it exists and that you may read it", "cannot be read: %w", err)
}

func openPath(name string, limits Limits) (*file, io.Closer, error) {
	osFile, err := os.Open(name)
	if err != nil {
		return nil, nil, named(unreadable(errors.Unwrap(err)), name)
	}
	size, err := osFile.Seek(0, io.SeekEnd)
	var f *file
	if err == nil {
		f, err = openFile(osFile, size, limits)
	}
	if err != nil {
		_ = osFile.Close() // It was only read.
		return nil, nil, named(err, name)
	}
	return f, osFile, nil
}

// listParts returns the paths of the parts below dir, with part-2 before part-10.
func listParts(dir string, note func(format string, args ...any)) (paths []string, err error) {
	root := os.DirFS(dir)
	err = fs.WalkDir(root, ".", func(p string, entry fs.DirEntry, err error) error {
		if err != nil {
			return unreadable(err)
		}
		name := entry.Name()
		switch {
		case p == ".":
			return nil
		case name == "_delta_log" || name == ".hoodie" || strings.HasSuffix(name, ".metadata.json"):
			return refused("export its current version as plain Parquet",
				"is a Delta Lake, Hudi or Iceberg table, whose files also contain deleted and outdated rows")
		case isMarker(name, entry.IsDir()) && entry.IsDir():
			return fs.SkipDir
		case isMarker(name, entry.IsDir()) || entry.IsDir():
			return nil
		}
		found, err := isPart(root, p)
		switch {
		case err != nil:
			return err
		case !found:
			note("%s is not a Parquet file and is ignored", filepath.Join(dir, p))
		case len(paths) == partsMax:
			return tooLarge("use one of its subfolders", "has more than %d Parquet files, which is the limit", partsMax)
		default:
			paths = append(paths, p)
		}
		return nil
	})
	if err == nil && len(paths) == 0 {
		err = refused("name a file, or a folder of documents or of Parquet parts", "is a folder without Parquet files")
	}
	keys := make(map[string]string, len(paths))
	for _, p := range paths {
		keys[p] = digitRuns.ReplaceAllStringFunc(p, func(n string) string { return strings.Repeat("0", max(0, 20-len(n))) + n })
	}
	slices.SortStableFunc(paths, func(a, b string) int { return cmp.Compare(keys[a], keys[b]) })
	return paths, err
}

var digitRuns = regexp.MustCompile(`[0-9]+`)

// isMarker reports whether a name is one that writers use for other things than data, such as
// _SUCCESS, _metadata, _temporary and .part-0.crc.
func isMarker(name string, isDir bool) bool {
	return name[0] == '.' || name[0] == '_' && (!isDir || !strings.Contains(name, "=")) || strings.HasSuffix(name, "_$folder$")
}

// isPart reports whether a file is meant to be Parquet. Hive's parts have no extension.
func isPart(root fs.FS, p string) (bool, error) {
	info, err := fs.Stat(root, p)
	switch ext := strings.ToLower(path.Ext(p)); {
	case err != nil:
		return false, unreadable(err)
	case info.IsDir():
		return false, refused("move that folder here, or remove the link", "%s is a link to a folder", p)
	case !info.Mode().IsRegular():
		return false, nil
	case ext == ".parquet" || ext == ".parq" || ext == ".pq":
		return true, nil
	}
	f, err := root.Open(p)
	if err != nil {
		return false, unreadable(err)
	}
	defer f.Close()
	head, err := io.ReadAll(io.LimitReader(f, 8))
	if err != nil {
		return false, unreadable(err)
	}
	return Detect(head), nil
}

// setPartitions reads the columns in the paths of the parts. A column that the files have too is
// read from the files.
func (t *table) setPartitions() error {
	var keys []string
	for i, p := range t.parts {
		var names []string
		for segment := range strings.SplitSeq(path.Dir(p.path), "/") {
			key, v, ok := strings.Cut(segment, "=")
			key, v = unescape(key), unescape(v)
			if !ok || key == "" || slices.ContainsFunc(t.fields(), func(n *node) bool { return n.name == key }) {
				continue
			}
			if v == hiveNull {
				v = ""
			}
			names, t.parts[i].values = append(names, key), append(t.parts[i].values, v)
		}
		if i == 0 {
			keys = names
		}
		if !slices.Equal(names, keys) {
			return refused("move the files that do not belong to the table out of the folder",
				"%s is partitioned by %q, but %s by %q", t.parts[0].path, keys, p.path, names)
		}
	}
	for i, key := range keys {
		isText := slices.ContainsFunc(t.parts, func(p part) bool {
			n, err := strconv.ParseInt(p.values[i], 10, 64)
			return p.values[i] != "" && (err != nil || strconv.FormatInt(n, 10) != p.values[i])
		})
		t.partitions = append(t.partitions, partition{name: key, integer: !isText})
	}
	return nil
}

func unescape(s string) string {
	if plain, err := url.PathUnescape(s); err == nil {
		return plain
	}
	return s
}
