package hub

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// CacheEnv names the environment variable with the folder for pulled models.
const CacheEnv = "AUTOGLM_MODELS"

const (
	manifestName  = "model.json"
	partialName   = ".partial"  // the folder of a repository's unfinished downloads and conversions
	referenceName = "reference" // the file in it with the name of the repository

	serviceHome = "/var/lib/autoglm" // the writable folder of the packages and the images
	lockEvery   = 100 * time.Millisecond
)

// cache is the folder of pulled models:
//
//	ORIGIN/OWNER/REPO/VARIANT/model.json and the GGUF files
//	ORIGIN/OWNER/REPO/.partial/
//	.locks/
type cache string

// manifest describes a complete model in the cache.
type manifest struct {
	Reference string           `json:"reference"`
	Name      string           `json:"name"`
	Revision  string           `json:"revision,omitempty"` // as in the reference
	Commit    string           `json:"commit,omitempty"`   // of a folder: a digest of its files' sizes and times
	Quant     string           `json:"quant,omitempty"`
	Selectors []string         `json:"selectors"` // of all references that resolve to the model
	Path      string           `json:"path"`      // of the file to load, from the folder of the manifest
	Sizes     map[string]int64 `json:"sizes"`     // of all files
	Pulled    time.Time        `json:"pulled"`

	dir string
}

// CacheDir returns the folder for pulled models. The folder may not exist yet.
func CacheDir(o Options) (string, error) {
	userCache, _ := os.UserCacheDir() // empty without a home folder
	isService := os.Geteuid() != 0 && unix.Access(serviceHome, unix.W_OK) == nil
	dir := chooseCacheDir(o.Cache, os.Getenv(CacheEnv), userCache, isService)
	if dir == "" {
		return "", fault.New(fault.NotFound, op, "", "there is no home folder to keep models in").WithRemedy("set %s to a folder", CacheEnv)
	}
	return filepath.Abs(dir)
}

// chooseCacheDir gives the user of the service its own folder. In a container that folder is the
// volume, while the home folder is missing, read-only or lost at the next start.
func chooseCacheDir(option, variable, userCache string, isService bool) string {
	switch {
	case option != "":
		return option
	case variable != "":
		return variable
	case isService:
		return filepath.Join(serviceHome, ".cache", "autoglm", "models")
	case userCache != "":
		return filepath.Join(userCache, "autoglm", "models")
	}
	return ""
}

// repoDir is in lower case, because the hubs ignore the case of names.
func (c cache) repoDir(r reference) string {
	if r.origin == localFolder {
		return filepath.Join(string(c), string(localFolder), "folder", digest(r.repo))
	}
	return filepath.Join(string(c), string(r.origin), strings.ToLower(r.repo))
}

// repoDirs are the folders in which a model with this reference may be.
func (c cache) repoDirs(r reference) []string {
	dirs := []string{c.repoDir(r)}
	if r.bare {
		r.origin = modelScope
		dirs = append(dirs, c.repoDir(r))
	}
	return dirs
}

// find returns the complete model that r names.
func (c cache) find(r reference) (manifest, bool) {
	for _, dir := range c.repoDirs(r) {
		for _, m := range readManifests(dir) {
			if m.matches(r) && m.isComplete() {
				return m, true
			}
		}
	}
	return manifest{}, false
}

// lock gives the caller the right to change the folder of a repository. It calls wait each time
// that it finds the lock taken, and gives up if wait returns an error.
func (c cache) lock(ctx context.Context, repoDir string, wait func() error) (unlock func(), err error) {
	dir := filepath.Join(string(c), ".locks")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, digest(strings.TrimPrefix(repoDir, string(c)))), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { _ = f.Close() }, nil
		}
		if errors.Is(err, syscall.EWOULDBLOCK) {
			err = wait()
		}
		if err == nil {
			select {
			case <-ctx.Done():
				err = ctx.Err()
			case <-time.After(lockEvery):
			}
		}
		if err != nil {
			_ = f.Close()
			return nil, err
		}
	}
}

// readManifests skips folders without a readable manifest. A pull replaces such a folder.
func readManifests(repoDir string) (all []manifest) {
	for _, dir := range subfolders(repoDir) {
		if m, ok := readManifest(dir); ok {
			all = append(all, m)
		}
	}
	return all
}

func readManifest(dir string) (manifest, bool) {
	m := manifest{dir: dir}
	data, err := os.ReadFile(filepath.Join(dir, manifestName))
	return m, err == nil && json.Unmarshal(data, &m) == nil && m.Path != ""
}

// subfolders omits hidden folders. A folder that cannot be read has none.
func subfolders(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if !e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".") {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

func (m manifest) matches(r reference) bool {
	return (m.Revision == r.revision || r.revision != "" && m.Commit == r.revision) && slices.Contains(m.Selectors, r.selector())
}

// isComplete notices files that were deleted or cut short after the pull.
func (m manifest) isComplete() bool {
	for name, size := range m.Sizes {
		if !hasSize(filepath.Join(m.dir, name), size) {
			return false
		}
	}
	return true
}

func (m manifest) model(name string) Model {
	model := Model{Name: name, Path: filepath.Join(m.dir, m.Path), Reference: m.Reference, Quant: m.Quant, Commit: m.Commit,
		Pulled: m.Pulled}
	for _, size := range m.Sizes {
		model.Bytes += size
	}
	return model
}

// write replaces the manifest in dir atomically.
func (m manifest) write(dir string) error {
	data, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	path := filepath.Join(dir, manifestName)
	if err := os.WriteFile(path+partSuffix, data, 0o644); err != nil { //nolint:gosec // nodes of other users may share the cache
		return err
	}
	if err := syncPath(path + partSuffix); err != nil {
		return err
	}
	if err := os.Rename(path+partSuffix, path); err != nil {
		return err
	}
	return syncPath(dir)
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// removeEmpty removes the folders of a repository that contain no model and no download. The folder
// of the owner stays, because the pull of another repository may be about to use it.
func removeEmpty(repoDir string) {
	partial := filepath.Join(repoDir, partialName)
	if len(subfolders(partial)) == 0 {
		_ = os.RemoveAll(partial) // what remains is shown by List, and removed by Remove
	}
	_ = os.Remove(repoDir) // fails unless it is empty
}

// folderBytes is the size of the files below dir, without those that links point to.
func folderBytes(dir string) (n int64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				n += info.Size()
			}
		}
		return nil
	})
	return n
}

func freeBytes(dir string) (int64, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(dir, &s)
	return int64(s.Bavail) * int64(s.Bsize), err //nolint:unconvert // the types differ among systems
}

// digest is a short name for values, for use in paths.
func digest(values ...any) string {
	sum := sha256.Sum256(fmt.Appendln(nil, values...))
	return fmt.Sprintf("%x", sum[:6])
}
