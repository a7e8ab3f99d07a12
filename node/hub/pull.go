package hub

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine/process/gguf"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// spareBytes must stay free after a pull. They also cover the vocabulary of a converted model.
const spareBytes = 128 << 20

// pull brings one model into the cache. Its owner holds the lock of the repository.
type pull struct {
	ref     reference
	options Options
	cache   cache
	client  *client
	listing listing

	unusable bool // the files arrived intact and were refused, so another try would end in the same way
}

func (p *pull) run(ctx context.Context) (manifest, error) {
	defer removeEmpty(p.cache.repoDir(p.ref))
	s, err := p.selectFiles(ctx)
	if err != nil {
		return manifest{}, err
	}
	// Each set of checksums has a folder of its own, so a download never continues an older file.
	work := filepath.Join(p.cache.repoDir(p.ref), partialName, p.variant(s, ""))
	dir := filepath.Join(work, digest(s))
	if err := p.prepare(work, dir); err != nil {
		return manifest{}, err
	}
	var m manifest
	if len(s.gguf) > 0 {
		m, err = p.pullGGUF(ctx, s, dir)
	} else {
		m, err = p.pullSafetensors(ctx, s, dir)
	}
	if worthResuming := !p.unusable && folderBytes(work) > totalBytes(s.metadata); err == nil || !worthResuming {
		_ = os.RemoveAll(work) // what remains is shown by List, and removed by Remove
	}
	return m, err
}

// selectFiles uses the cache of Hugging Face's tools if the hub cannot be reached.
func (p *pull) selectFiles(ctx context.Context) (s selection, err error) {
	switch {
	case p.ref.origin == localFolder:
		s, p.listing.commit, err = inspectFolder(p.ref)
		return s, err
	case isOffline():
		err = failure(fault.Unavailable, p.ref, "the model is not pulled, and HF_HUB_OFFLINE forbids downloads").
			WithRemedy("unset HF_HUB_OFFLINE, or name a model that autoglm model pulled lists")
	default:
		if p.listing, err = p.client.list(ctx); err == nil {
			return selectFiles(p.ref, p.listing.files)
		}
	}
	if cached, ok := sharedCacheOf(p.ref).list(p.ref.revision); ok && fault.KindOf(err) == fault.Unavailable {
		if s, err := selectFiles(p.ref, cached.files); err == nil {
			p.listing = cached
			return s, nil
		}
	}
	return s, err
}

// variant is the name of the folder for a selection. quant is that of a conversion.
func (p *pull) variant(s selection, quant string) string {
	if len(s.gguf) > 0 {
		return cmp.Or(s.quant, "GGUF") + "-" + digest(p.ref.revision, s.gguf[0].path)
	}
	return cmp.Or(quant, "safetensors") + "-" + digest(p.ref.revision)
}

// prepare makes dir the only folder in work.
func (p *pull) prepare(work, dir string) error {
	for _, other := range subfolders(work) {
		if other != dir {
			if err := os.RemoveAll(other); err != nil {
				return err
			}
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	repo := reference{origin: p.ref.origin, repo: p.ref.repo}
	return os.WriteFile(filepath.Join(filepath.Dir(work), referenceName), []byte(repo.String()), 0o644) //nolint:gosec // no secret
}

func (p *pull) pullGGUF(ctx context.Context, s selection, dir string) (manifest, error) {
	variant := p.variant(s, "")
	if m, ok := p.existing(variant); ok {
		return p.addSelector(m)
	}
	if err := p.fetch(ctx, s.gguf, dir, 0); err != nil {
		return manifest{}, err
	}
	if err := checkGGUFs(p.ref, dir, s.gguf); err != nil {
		p.unusable = true
		return manifest{}, err
	}
	return p.publish(dir, variant, s.quant, s.gguf)
}

func (p *pull) pullSafetensors(ctx context.Context, s selection, dir string) (manifest, error) {
	source := filepath.Join(dir, "source")
	if p.ref.origin == localFolder {
		source, s.metadata = p.ref.repo, nil
	}
	if err := p.fetch(ctx, s.metadata, source, 0); err != nil {
		return manifest{}, err
	}
	quant, err := p.runWorker(ctx, source, "") // refuses an unsupported model before its weights are downloaded
	if err != nil {
		return manifest{}, err
	}
	variant := p.variant(s, quant)
	if m, ok := p.existing(variant); ok {
		return p.addSelector(m)
	}

	out := filepath.Join(dir, "converted")
	if err := errors.Join(os.RemoveAll(out), os.Mkdir(out, 0o755)); err != nil {
		return manifest{}, err
	}
	defer os.RemoveAll(out)
	extra := conversionBytes(totalBytes(s.weights), quant)
	if p.ref.origin == localFolder {
		s.weights = nil
	}
	if err := p.fetch(ctx, s.weights, source, extra); err != nil {
		return manifest{}, err
	}
	name := filepath.Base(p.ref.repo) + "-" + quant + ".gguf"
	if _, err := p.runWorker(ctx, source, filepath.Join(out, name)); err != nil {
		return manifest{}, err
	}
	stat, err := os.Stat(filepath.Join(out, name))
	if err != nil {
		return manifest{}, err
	}
	return p.publish(out, variant, quant, []file{{path: name, size: stat.Size()}})
}

// fetch brings files into dir, if the disk has room for them and for extra bytes.
func (p *pull) fetch(ctx context.Context, files []file, dir string, extra int64) error {
	missing, err := p.findMissing(ctx, files, dir)
	if err != nil {
		return err
	}
	free, err := p.options.freeBytes(string(p.cache))
	if err != nil {
		return err
	}
	if need := missingBytes(missing) + extra; need > 0 && need+spareBytes > free {
		return failure(fault.NoSpace, p.ref, "the model needs %d MiB of disk space, and %d MiB are free in %s",
			(need+spareBytes)>>20, free>>20, p.cache).WithRemedy(makeRoom)
	}
	return p.downloadAll(ctx, missing)
}

// existing finds a model that was pulled under another name, such as OWNER/REPO for
// OWNER/REPO:Q8_0.
func (p *pull) existing(variant string) (manifest, bool) {
	m, ok := readManifest(filepath.Join(p.cache.repoDir(p.ref), variant))
	return m, ok && m.isComplete() && (p.ref.origin != localFolder || m.Commit == p.listing.commit)
}

func (p *pull) addSelector(m manifest) (manifest, error) {
	if slices.Contains(m.Selectors, p.ref.selector()) {
		return m, nil
	}
	m.Selectors = append(m.Selectors, p.ref.selector())
	return m, m.write(m.dir)
}

// publish turns dir, whose files are verified and synced, into a model of the cache.
func (p *pull) publish(dir, variant, quant string, files []file) (manifest, error) {
	m := manifest{Reference: p.ref.String(), Name: p.ref.name, Revision: p.ref.revision, Commit: p.listing.commit, Quant: quant,
		Selectors: []string{p.ref.selector()}, Path: files[0].path, Sizes: map[string]int64{},
		Pulled: time.Now().UTC().Truncate(time.Second),
		dir:    filepath.Join(p.cache.repoDir(p.ref), variant)}
	if quant != "" && quant != p.ref.selector() && p.quantSelects(quant, files[0]) {
		m.Selectors = append(m.Selectors, quant)
	}
	for _, f := range files {
		m.Sizes[f.path] = f.size
	}
	if err := m.write(dir); err != nil {
		return m, err
	}
	if err := os.RemoveAll(m.dir); err != nil { // a damaged model, or the conversion of a folder that has changed
		return m, err
	}
	if err := os.Rename(dir, m.dir); err != nil {
		return m, err
	}
	return m, syncPath(filepath.Dir(m.dir))
}

// quantSelects reports whether OWNER/REPO:QUANT means the model whose first file is first. A file
// that was named by its URL may share its quantisation with other files of the repository.
func (p *pull) quantSelects(quant string, first file) bool {
	if p.ref.file == "" {
		return true
	}
	s, err := selectFiles(reference{quant: quant}, p.listing.files)
	return err == nil && len(s.gguf) > 0 && s.gguf[0] == first
}

// checkGGUFs refuses files in dir that are damaged or no GGUF files. It accepts tensor types that
// only newer versions of llama.cpp know, because llama-server may run the files.
func checkGGUFs(r reference, dir string, files []file) error {
	for _, f := range files {
		_, err := gguf.Check(filepath.Join(dir, f.path))
		if err != nil && (errors.Is(err, gguf.ErrDamaged) || strings.Contains(err.Error(), "not a GGUF file")) {
			return failure(fault.Refused, r, "%s cannot be used: %v", f.path, errors.Unwrap(err)).
				WithRemedy("name another quantisation or repository")
		}
	}
	return nil
}

func (p *pull) report(stage Stage, done, total int64) {
	if p.options.Progress != nil {
		p.options.Progress(Progress{Stage: stage, Done: done, Total: total})
	}
}

const makeRoom = "free some space, for example with autoglm model remove, or set " + CacheEnv + " to a folder on another disk"

func (p *pull) diskFull() error {
	return failure(fault.NoSpace, p.ref, "the disk of %s is full", p.cache).WithRemedy("%s; the download then resumes", makeRoom)
}

// explain adds the remedy to an error of the file system.
func (p *pull) explain(err error) error {
	switch {
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		return p.diskFull()
	case errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.ENOTDIR):
		return failure(fault.Refused, p.ref, "cannot store the model: %w", err).
			WithRemedy("set %s to a folder that this user can write to", CacheEnv)
	}
	return err
}
