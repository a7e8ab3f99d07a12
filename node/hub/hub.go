package hub

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const op = "hub"

// Model is a model on this machine.
type Model struct {
	Name      string    `json:"name"`             // to serve it under: the reference without the parts of a URL and the revision
	Path      string    `json:"path"`             // the GGUF file, or the first part of a split model
	Bytes     int64     `json:"bytes"`            // of all parts
	Reference string    `json:"reference"`        // for Resolve and Remove
	Quant     string    `json:"quant,omitempty"`  // empty if the name of the file does not tell
	Commit    string    `json:"commit,omitempty"` // of the repository, if the hub names it
	Pulled    time.Time `json:"pulled,omitzero"`  // zero for a GGUF file in a local folder

	// Incomplete marks what is left of an interrupted pull. Only List and Remove return such a
	// model.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Options are the settings of this package's functions. The zero value is valid.
type Options struct {
	Cache  string // the folder of pulled models; empty for the default, see CacheDir
	Worker string // the path of glm-worker, which converts safetensors; empty to look for it

	// FindWorker is called if a conversion is needed and Worker is empty. If it is nil, glm-worker
	// must be next to this executable.
	FindWorker func(context.Context) (string, error)

	// Progress is called often, on the goroutine that called Resolve. It may be nil.
	Progress func(Progress)

	// Tests replace these.
	freeBytes  func(dir string) (int64, error)
	write      func(*os.File, []byte) (int, error)
	retryPause time.Duration
}

// Stage is a step of a pull.
type Stage string

const (
	Waiting     Stage = "waiting"   // for another pull of the same repository
	Verifying   Stage = "verifying" // a file that is already on this machine
	Downloading Stage = "downloading"
	Converting  Stage = "converting"
	Quantizing  Stage = "quantising" // to another type than Q8_0; llama.cpp reports no progress
)

// Progress tells how far a stage has come. A pull may enter a stage more than once.
type Progress struct {
	Stage       Stage
	Done, Total int64 // in bytes; a resumed download counts only the missing bytes
}

// Resolve returns the model that a reference names; see IsReference. It sends no request for a
// model that was pulled before. Otherwise it downloads the model, and converts it if necessary.
// Several processes may resolve the same model at once.
func Resolve(ctx context.Context, reference string, o Options) (Model, error) {
	r, err := parse(reference)
	if err != nil {
		return Model{}, err
	}
	if m, ok, err := lookup(r, o); ok || err != nil {
		return m, err
	}
	dir, err := CacheDir(o)
	if err != nil {
		return Model{}, err
	}
	if o.freeBytes == nil {
		o.freeBytes = freeBytes
	}
	if o.write == nil {
		o.write = (*os.File).Write
	}
	p := &pull{ref: r, options: o, cache: cache(dir), client: newClient(r, cmp.Or(o.retryPause, time.Second))}
	unlock, err := p.cache.lock(ctx, p.cache.repoDir(r), func() error { p.report(Waiting, 0, 0); return nil })
	if err != nil {
		return Model{}, p.explain(err)
	}
	defer unlock()
	if m, ok, err := lookup(r, o); ok || err != nil { // the former owner of the lock may have pulled it
		return m, err
	}
	m, err := p.run(ctx)
	if err != nil {
		return Model{}, p.explain(err)
	}
	return m.model(r.name), nil
}

// Lookup is Resolve without downloads, conversions and writes. The boolean is false if the model
// has to be pulled first.
func Lookup(reference string, o Options) (Model, bool, error) {
	r, err := parse(reference)
	if err != nil {
		return Model{}, false, err
	}
	return lookup(r, o)
}

func lookup(r reference, o Options) (Model, bool, error) {
	var version string
	if r.origin == localFolder {
		s, folderVersion, err := inspectFolder(r)
		if err != nil {
			return Model{}, false, err
		}
		if len(s.gguf) > 0 {
			if err := checkGGUFs(r, r.repo, s.gguf); err != nil {
				return Model{}, false, err
			}
			path := filepath.Join(r.repo, s.gguf[0].path)
			return Model{Name: r.name, Path: path, Bytes: totalBytes(s.gguf), Reference: r.String(), Quant: s.quant}, true, nil
		}
		version = folderVersion
	}
	dir, err := CacheDir(o)
	if err != nil {
		return Model{}, false, err
	}
	m, ok := cache(dir).find(r)
	if !ok || r.origin == localFolder && m.Commit != version {
		return Model{}, false, nil
	}
	return m.model(r.name), true, nil
}

// failure is an error whose message begins with the name of the model.
func failure(kind fault.Kind, r reference, format string, args ...any) *fault.Error {
	return fault.New(kind, op, "", "%s: %w", r, fmt.Errorf(format, args...))
}
