package hub

import (
	"cmp"
	"context"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const pagesMax = 100 // of a list of files; a page has 1,000

var (
	commitSyntax   = regexp.MustCompile(`^[0-9a-f]{40}$`)
	checksumSyntax = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)
	nextPage       = regexp.MustCompile(`<([^>]+)>; *rel="next"`)
)

// listHuggingFace pins the revision to a commit, so that all files belong together even if the
// repository changes during the download.
func (c *client) listHuggingFace(ctx context.Context) (listing, error) {
	api := huggingFace.endpoint() + "/api/models/" + c.ref.repo
	var info struct{ SHA string }
	if _, err := c.getJSON(ctx, api+"/revision/"+url.PathEscape(cmp.Or(c.ref.revision, "main")), &info); err != nil {
		return listing{}, err
	}
	if !commitSyntax.MatchString(info.SHA) {
		return listing{}, c.malformed()
	}
	l := listing{commit: info.SHA, url: func(f file) string {
		return huggingFace.endpoint() + "/" + c.ref.repo + "/resolve/" + info.SHA + "/" + escapePath(f.path)
	}}
	tree := api + "/tree/" + info.SHA
	query := "recursive=true"
	for range pagesMax {
		var entries []struct {
			Type, Path, OID string
			Size            int64
			LFS             *struct{ OID string }
		}
		header, err := c.getJSON(ctx, tree+"?"+query, &entries)
		if err != nil {
			return listing{}, err
		}
		for _, e := range entries {
			if e.LFS != nil {
				e.OID = e.LFS.OID
			}
			if e.Type == "file" {
				l.files = append(l.files, file{path: e.Path, size: e.Size, checksum: checksumSyntax.FindString(e.OID)})
			}
		}
		next := nextPage.FindStringSubmatch(header.Get("Link"))
		if next == nil {
			return l, nil
		}
		_, query, _ = strings.Cut(next[1], "?") // the link of a mirror may name the original host
	}
	return listing{}, c.malformed()
}

// huggingFaceHome is the folder of Hugging Face's own tools. It is empty if there is no home
// folder.
func huggingFaceHome() string {
	if dir := os.Getenv("HF_HOME"); dir != "" {
		return dir
	}
	if dir := os.Getenv("XDG_CACHE_HOME"); dir != "" {
		return filepath.Join(dir, "huggingface")
	}
	if home, err := os.UserHomeDir(); err == nil {
		return filepath.Join(home, ".cache", "huggingface")
	}
	return ""
}

func huggingFaceToken() string {
	token := cmp.Or(os.Getenv("HF_TOKEN"), os.Getenv("HUGGING_FACE_HUB_TOKEN"))
	path := os.Getenv("HF_TOKEN_PATH")
	if home := huggingFaceHome(); path == "" && home != "" {
		path = filepath.Join(home, "token")
	}
	if token == "" {
		data, _ := os.ReadFile(path) // most users have no token
		token = string(data)
	}
	return strings.TrimSpace(token)
}

func isOffline() bool {
	return slices.Contains([]string{"1", "ON", "YES", "TRUE"}, strings.ToUpper(os.Getenv("HF_HUB_OFFLINE")))
}

// sharedCache is the folder of one repository in the cache of Hugging Face's own tools, or "". This
// package never writes there.
type sharedCache string

func sharedCacheOf(r reference) sharedCache {
	dir := cmp.Or(os.Getenv("HF_HUB_CACHE"), os.Getenv("HUGGINGFACE_HUB_CACHE"))
	if home := huggingFaceHome(); dir == "" && home != "" {
		dir = filepath.Join(home, "hub")
	}
	if dir == "" || r.origin != huggingFace {
		return ""
	}
	return sharedCache(filepath.Join(dir, "models--"+strings.ReplaceAll(r.repo, "/", "--")))
}

// find returns the absolute path of a file that has the name and the size of f, or "".
func (s sharedCache) find(commit string, f file) string {
	if s == "" {
		return ""
	}
	for _, name := range []string{filepath.Join("blobs", f.checksum), filepath.Join("snapshots", commit, f.path)} {
		path, err := filepath.EvalSymlinks(filepath.Join(string(s), name))
		if err == nil {
			path, err = filepath.Abs(path)
		}
		if err == nil && hasSize(path, f.size) {
			return path
		}
	}
	return ""
}

// list returns the files of a revision that are in the cache, for use without the hub.
func (s sharedCache) list(revision string) (listing, bool) {
	commit := cmp.Or(revision, "main")
	if data, err := os.ReadFile(filepath.Join(string(s), "refs", commit)); err == nil {
		commit = strings.TrimSpace(string(data))
	}
	if s == "" || !commitSyntax.MatchString(commit) {
		return listing{}, false
	}
	dir := filepath.Join(string(s), "snapshots", commit)
	files, err := listFolder(dir)
	for i, f := range files { // a file is a link to a blob whose name is its checksum
		target, _ := os.Readlink(filepath.Join(dir, f.path))
		files[i].checksum = checksumSyntax.FindString(filepath.Base(target))
	}
	return listing{commit: commit, files: files}, err == nil
}
