package hub

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// stored is a model or an unfinished pull in the cache.
type stored struct {
	Model
	manifest manifest // zero for an unfinished pull
	dir      string
}

// List returns the models in the cache, and what interrupted pulls have left there.
func List(o Options) ([]Model, error) {
	dir, err := CacheDir(o)
	if err != nil {
		return nil, err
	}
	models := []Model{}
	for _, s := range cache(dir).contents() {
		models = append(models, s.Model)
	}
	return models, nil
}

// Remove deletes the model that a reference names, and returns what it deleted. A reference without
// a quantisation also deletes the unfinished pulls of its repository. Files outside the cache stay.
func Remove(ctx context.Context, reference string, o Options) ([]Model, error) {
	dir, err := CacheDir(o)
	if err != nil {
		return nil, err
	}
	c := cache(dir)
	r, invalid := parse(reference) // a converted folder may be gone, and then only its text matches
	var removed []Model
	var others []string
	for _, s := range c.contents() {
		repoDir := filepath.Dir(s.dir)
		sameRepo := invalid == nil && slices.Contains(c.repoDirs(r), repoDir)
		unfinished := s.manifest.Path == ""
		switch {
		case s.Reference == reference, sameRepo && (s.manifest.matches(r) || unfinished && r.selector() == ""):
			if err := c.remove(ctx, s); err != nil {
				return removed, err
			}
			removed = append(removed, s.Model)
		case sameRepo:
			others = append(others, s.Reference)
		}
	}
	if len(removed) > 0 {
		return removed, nil
	}
	missing := fault.New(fault.NotFound, op, "", "%q is not among the pulled models", reference)
	if len(others) > 0 {
		return nil, missing.WithRemedy("name one of %s", strings.Join(others, ", "))
	}
	return nil, missing.WithRemedy("autoglm model pulled lists them")
}

func (c cache) remove(ctx context.Context, s stored) error {
	repoDir := filepath.Dir(s.dir)
	unlock, err := c.lock(ctx, repoDir, func() error {
		return fault.New(fault.Conflict, op, "", "another process is pulling from the repository of %s", s.Reference).
			WithRemedy("stop that process, or wait until it is done")
	})
	if err != nil {
		return err
	}
	defer unlock()
	defer removeEmpty(repoDir)
	return os.RemoveAll(s.dir)
}

func (c cache) contents() (all []stored) {
	for _, hub := range []origin{huggingFace, modelScope, localFolder} {
		for _, owner := range subfolders(filepath.Join(string(c), string(hub))) {
			for _, repoDir := range subfolders(owner) {
				for _, m := range readManifests(repoDir) {
					s := stored{Model: m.model(m.Name), manifest: m, dir: m.dir}
					s.Incomplete = !m.isComplete()
					all = append(all, s)
				}
				partial := filepath.Join(repoDir, partialName)
				if name, err := os.ReadFile(filepath.Join(partial, referenceName)); err == nil {
					model := Model{Name: string(name), Reference: string(name), Path: partial, Bytes: folderBytes(partial),
						Incomplete: true}
					all = append(all, stored{Model: model, dir: partial})
				}
			}
		}
	}
	return all
}
