package hub

import (
	"cmp"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// origin is where a model comes from, and the name of the folder for it in the cache.
type origin string

const (
	huggingFace origin = "huggingface"
	modelScope  origin = "modelscope"
	localFolder origin = "local"
)

// reference is a parsed name of a model.
type reference struct {
	origin   origin
	bare     bool   // no hub was named, so a model that was pulled from any hub matches
	repo     string // OWNER/REPO, or the absolute path of a folder
	revision string // a branch, tag or commit; empty for the default branch
	quant    string // in upper case; empty for the default
	file     string // the path of one GGUF file in the repository; may be empty
	name     string // to serve the model under
}

const namePattern = `[A-Za-z0-9_][A-Za-z0-9_.-]{0,95}`

var (
	repoSyntax  = regexp.MustCompile(`^(` + namePattern + `/` + namePattern + `)(?:@(` + namePattern + `))?$`)
	quantSuffix = regexp.MustCompile(`^(.+):([A-Za-z0-9][A-Za-z0-9_-]{0,31})$`)
)

// IsReference tells whether s needs Resolve: it is OWNER/REPO[@REVISION][:QUANT], a URL of a hub,
// or an existing folder. An existing file is no reference. Neither is a missing path that ends in
// .gguf, so that a mistyped file name causes no download.
func IsReference(s string) bool {
	if stat, err := os.Stat(s); err == nil {
		return stat.IsDir()
	}
	if _, _, isURL := cutHub(s); isURL { // Resolve explains what is wrong with a URL of a hub
		return true
	}
	_, err := parse(s)
	return err == nil
}

// IsFolder tells whether s is FOLDER or FOLDER:QUANT for an existing folder.
func IsFolder(s string) bool {
	r, err := parse(s)
	return err == nil && r.origin == localFolder
}

func parse(s string) (reference, error) {
	stat, err := os.Stat(s)
	if err == nil && !stat.IsDir() {
		return reference{}, fault.New(fault.Invalid, op, "", "%q is a file, and needs no download", s).
			WithRemedy("use it with autoglm serve --model FILE, or name the folder of a model")
	}
	r, rest, suffix := reference{}, s, ""
	if m := quantSuffix.FindStringSubmatch(s); m != nil && err != nil {
		rest, suffix, r.quant = m[1], ":"+m[2], normalQuant(m[2])
	}
	if stat, err := os.Stat(rest); err == nil && stat.IsDir() {
		r.origin = localFolder
		r.repo, err = filepath.Abs(rest)
		r.name = filepath.Base(r.repo) + suffix
		return r, err
	}
	hub, path, isURL := cutHub(rest)
	if isURL {
		r.origin = hub
		rest, r.revision, r.file = splitURLPath(path)
	} else {
		r.origin, r.bare = huggingFace, true
	}
	m := repoSyntax.FindStringSubmatch(rest)
	if m == nil || r.bare && isGGUF(rest) || r.file != "" && (!isGGUF(r.file) || !isSafePath(r.file) || r.quant != "") ||
		r.revision != "" && !isSafePath(r.revision) {
		return reference{}, fault.New(fault.Invalid, op, "", "%q is neither the name of a model nor an existing folder", s).
			WithRemedy("write OWNER/REPO or OWNER/REPO:QUANT, or the URL of a repository or a .gguf file on huggingface.co " +
				"or modelscope.cn")
	}
	r.repo, r.revision = m[1], cmp.Or(m[2], r.revision)
	if r.revision == r.origin.defaultRevision() {
		r.revision = ""
	}
	if quant := quantOf(r.file); quant != "" {
		suffix = ":" + quant
	}
	r.name = r.repo + suffix
	return r, nil
}

// cutHub returns the path of a URL of a hub. The scheme may be missing.
func cutHub(s string) (hub origin, path string, ok bool) {
	withoutScheme := func(s string) string { return strings.TrimPrefix(strings.TrimPrefix(s, "https://"), "http://") }
	s = strings.TrimPrefix(withoutScheme(s), "www.")
	for _, known := range []struct {
		origin origin
		prefix string
	}{
		{huggingFace, huggingFace.endpoint()}, {huggingFace, "huggingface.co"}, {huggingFace, "hf.co"},
		{modelScope, modelScope.endpoint()}, {modelScope, "modelscope.cn"},
	} {
		if path, ok := strings.CutPrefix(s, strings.TrimPrefix(withoutScheme(known.prefix), "www.")+"/"); ok {
			if known.origin == modelScope {
				path = strings.TrimPrefix(path, "models/")
			}
			return known.origin, path, true
		}
	}
	return "", "", false
}

// splitURLPath reads the pages and download links of both hubs. The repo is empty for other paths.
func splitURLPath(path string) (repo, revision, file string) {
	path, _, _ = strings.Cut(path, "#")
	path, _, _ = strings.Cut(path, "?")
	parts := strings.Split(strings.TrimSuffix(strings.Replace(path, "/file/view/", "/blob/", 1), "/"), "/")
	for i, part := range parts {
		var err error
		if parts[i], err = url.PathUnescape(part); err != nil {
			return "", "", ""
		}
	}
	switch n := len(parts); {
	case n == 2, n == 3 && (parts[2] == "files" || parts[2] == "summary"):
	case n == 4 && parts[2] == "tree":
		revision = parts[3]
	case n > 4 && (parts[2] == "resolve" || parts[2] == "blob"):
		revision, file = parts[3], strings.Join(parts[4:], "/")
	default:
		return "", "", ""
	}
	return parts[0] + "/" + parts[1], revision, file
}

// String returns a text that parse reads as the same reference.
func (r reference) String() string {
	s := r.repo
	if r.origin == modelScope {
		s = "modelscope.cn/models/" + s
	}
	if r.file != "" || strings.Contains(r.revision, "/") {
		if r.origin == huggingFace {
			s = "huggingface.co/" + s
		}
		revision := url.PathEscape(cmp.Or(r.revision, r.origin.defaultRevision()))
		if r.file != "" {
			return s + "/resolve/" + revision + "/" + escapePath(r.file)
		}
		s += "/tree/" + revision
	} else if r.revision != "" {
		s += "@" + r.revision
	}
	if r.quant != "" {
		s += ":" + r.quant
	}
	return s
}

// selector is the part of a reference that chooses among the files of a repository.
func (r reference) selector() string { return cmp.Or(r.file, r.quant) }

func (o origin) defaultRevision() string {
	if o == modelScope {
		return "master"
	}
	return "main"
}

// endpoint is the base URL of a hub, without a final slash.
func (o origin) endpoint() string {
	address := cmp.Or(os.Getenv("HF_ENDPOINT"), "huggingface.co")
	if o == modelScope {
		address = cmp.Or(os.Getenv("MODELSCOPE_ENDPOINT"), "modelscope.cn")
	}
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	return strings.TrimRight(address, "/")
}

func escapePath(path string) string { return (&url.URL{Path: path}).EscapedPath() }
