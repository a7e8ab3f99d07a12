package collectionactor

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"golang.org/x/sync/semaphore"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/extract"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Extracted passages are stored when they have this size, so the memory of a request is bounded.
const storeAtText, storeAtPassages = 8 << 20, 20_000

// Upload is a file that a client has sent.
type Upload struct {
	Source string
	Data   []byte
	Pages  map[int]string // recognized text of unread pages, by their number
}

// AddOptions are optional.
type AddOptions struct {
	Columns        collection.Columns
	EmbeddingModel string // "": keep the model, or choose one; or collection.NoEmbeddings
}

// Status says what Add did with a file.
type Status string

// The statuses.
const (
	Added     Status = "added"
	Replaced  Status = "replaced"
	Unchanged Status = "unchanged"
	Failed    Status = "failed" // An earlier version of the file stays in the collection.
)

// Outcome is the result of Add for one file.
type Outcome struct {
	collection.File
	Status Status
	Err    error // why it failed
}

// Add adds or replaces files. It creates the collection with its first file. A file that cannot be
// read does not affect the others. After an error, each file is either the old or the new one.
func (s *Store) Add(ctx context.Context, name string, uploads []Upload, o AddOptions) ([]Outcome, error) {
	id := tenant.Own(ctx, name)
	v, err := s.mayAdd(ctx, name, o)
	if err != nil {
		return nil, err
	}
	stored := v.files() // The passages are not needed while the uploads are read.
	state := v.State
	s.release(v)
	outcomes, seen := make([]Outcome, len(uploads)), map[string]bool{}
	var parts []collection.Part
	var text, passages int
	for i, u := range uploads {
		part, out := s.extract(ctx, stored, u, o.Columns, seen)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if outcomes[i] = out; out.Status == Added || out.Status == Replaced {
			parts, passages = append(parts, part), passages+len(part.Chunks)
			for c := range part.Chunks {
				text += part.Chunks[c].Size()
			}
		}
		if len(parts) > 0 && (text >= storeAtText || passages >= storeAtPassages || i == len(uploads)-1) {
			if err := s.put(ctx, id, parts); err != nil {
				return nil, err
			}
			parts, text, passages = nil, 0, 0
		}
	}
	if o.EmbeddingModel != "" {
		return outcomes, s.ask(ctx, id, choose{Model: o.EmbeddingModel})
	}
	s.chooseDefault(ctx, id, state)
	return outcomes, nil
}

// mayAdd checks a request before any file is read.
func (s *Store) mayAdd(ctx context.Context, name string, o AddOptions) (*view, error) {
	const op = "collection.add"
	if !resource.IsName(name) {
		return nil, resource.InvalidName(op, name)
	}
	if err := s.o.Gate(); err != nil {
		return nil, err
	}
	if m := o.EmbeddingModel; m != "" && m != collection.NoEmbeddings && !s.o.Tasks.Embeds(ctx, m) {
		return nil, fault.New(fault.Invalid, op, "embedding_model", "is %.80q, but no engine makes embeddings with this model", m).
			WithRemedy("load it with autoglm model load, or omit the embedding model")
	}
	v, err := s.view(ctx, tenant.Own(ctx, name))
	if err != nil || v.Exists() {
		return v, err
	}
	rows, err := s.rows(ctx)
	if len(rows) >= collection.CountMax {
		err = fault.New(fault.Conflict, op, "", "there are %d collections, which is the maximum", collection.CountMax).
			WithRemedy("delete one: autoglm collection list")
	}
	return v, err
}

// extract reads a file unless the collection has it. seen has the names of the request so far.
func (s *Store) extract(ctx context.Context, stored map[string]*collection.File, u Upload, c collection.Columns,
	seen map[string]bool) (collection.Part, Outcome) {
	sum := sha256.Sum256(u.Data)
	f := collection.File{Source: u.Source, SHA256: hex.EncodeToString(sum[:]), Bytes: int64(len(u.Data))}
	if extract.IsTable(u.Source) {
		f.Columns = c
	}
	failed := func(err error) (collection.Part, Outcome) { return collection.Part{}, Outcome{f, Failed, err} }
	if err := collection.CheckSource(u.Source); err != nil {
		return failed(err)
	}
	if seen[u.Source] {
		return failed(fault.New(fault.Invalid, "collection.add", "", "the request has two files with this name").WithRemedy("rename one"))
	}
	seen[u.Source] = true
	status := Added
	if old := stored[u.Source]; old != nil {
		recognized := slices.ContainsFunc(old.Unread, func(page int) bool { return u.Pages[page] != "" })
		if status = Replaced; old.SHA256 == f.SHA256 && old.Columns == f.Columns && !recognized {
			return collection.Part{}, Outcome{*old, Unchanged, nil}
		}
	}
	share, _ := s.shares.LoadOrStore(tenant.From(ctx), semaphore.NewWeighted(extractsMax-1))
	for _, slots := range []*semaphore.Weighted{share.(*semaphore.Weighted), s.extracts} {
		if err := slots.Acquire(ctx, 1); err != nil {
			return failed(err)
		}
		defer slots.Release(1)
	}
	part, err := extract.Read(ctx, f, u.Data, u.Pages, s.o.Dir)
	if err != nil {
		return failed(err)
	}
	return part, Outcome{part.File, status, nil}
}

// put stores whole files, in place of those with the same names.
func (s *Store) put(ctx context.Context, id string, parts []collection.Part) error {
	gone := map[string]bool{}
	for _, p := range parts {
		gone[p.File.Source] = true
	}
	return s.change(ctx, id, func(v *view) (*plan, error) { return v.planFiles(gone, parts), nil })
}

// Remove removes files, and returns their number. A source can also name a folder. If one of the
// sources matches no file, nothing is removed.
func (s *Store) Remove(ctx context.Context, name string, sources []string) (removed int, err error) {
	if _, err := s.Get(ctx, name); err != nil {
		return 0, err
	}
	err = s.change(ctx, tenant.Own(ctx, name), func(v *view) (*plan, error) {
		gone := map[string]bool{}
		for _, source := range sources {
			found, folder := false, strings.TrimSuffix(source, "/")+"/"
			for have := range v.files() {
				if have == source || source != "" && strings.HasPrefix(have, folder) {
					gone[have], found = true, true
				}
			}
			if !found {
				return nil, fault.New(fault.NotFound, "collection.remove", "", "the collection has no file or folder %.200q", source).
					WithRemedy("see its files with autoglm collection list %s", name)
			}
		}
		if removed = len(gone); removed == 0 {
			return nil, nil
		}
		return v.planFiles(gone, nil), nil
	})
	return removed, err
}
