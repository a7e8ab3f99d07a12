package registry

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	checkEvery = 2 * time.Second // a change in etcd that was not told of is found within
	pollEvery  = time.Second     // of sources that tell of no changes
	againAfter = time.Second     // a source that failed is read again
	entriesMax = 1000            // keys or files of a source
	sourceMax  = 1 << 20         // bytes of all of them
)

// Source is a place outside the cluster that has its settings. It is a settings.Source.
type Source struct {
	name string
	open func() (reader, error)
}

// reader reads a source.
type reader interface {
	// read returns all keys or files with their content. From the second call on it may wait for a change.
	read(ctx context.Context) (entries map[string]string, version string, err error)
	Close()
}

// CheckSource tells whether an address may be that of a source; "" is none.
func CheckSource(address string) error {
	if address == "" || filepath.IsAbs(address) {
		return nil
	}
	const remedy = "use etcd://, consul://, nacos:// or the absolute path of a file or folder"
	if !strings.Contains(address, "://") {
		return invalid(address, "is not an absolute path").WithRemedy(remedy)
	}
	a, err := Parse(address)
	if err == nil && a.Scheme == SRV {
		return invalid(address, "cannot have settings").WithRemedy(remedy)
	}
	return err
}

// OpenSource makes the source of an address: of a registry, or the absolute path of a file or folder. It connects when it is watched.
func OpenSource(address string) (*Source, error) {
	if filepath.IsAbs(address) {
		return &Source{address, func() (reader, error) { return &fileSource{path: address}, nil }}, nil
	}
	if err := CheckSource(address); err != nil {
		return nil, err
	}
	a, err := Parse(address)
	if err != nil {
		return nil, err
	}
	s := &Source{name: a.String()}
	switch a.Scheme {
	case Etcd:
		s.open = func() (reader, error) { return openEtcdSource(a) }
	case Consul:
		s.open = func() (reader, error) { return openConsulSource(a) }
	case Nacos:
		s.open = func() (reader, error) { return openNacosSource(a) }
	}
	r, err := s.open() // checks files and variables that the address names
	if err != nil {
		return nil, err
	}
	r.Close()
	return s, nil
}

// String names the source, without options and secrets.
func (s *Source) String() string { return s.name }

// Read returns the values that the source has now. Its errors are those of Watch.
func (s *Source) Read(ctx context.Context) (map[string]string, error) {
	r, err := s.open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	entries, _, err := r.read(ctx)
	if err != nil {
		return nil, err
	}
	return s.valuesOf(entries)
}

// Watch calls changed with all values at first, and after each change. It returns when the source cannot be read, or has nothing at all: that is
// what a server has that lost its data, so it does not mean that all settings are to be reset.
func (s *Source) Watch(ctx context.Context, changed func(values map[string]string, version string) error) error {
	r, err := s.open()
	if err != nil {
		return backoff.Asked(err, againAfter)
	}
	defer r.Close()
	var last map[string]string // nil before the first answer
	for {
		entries, version, err := r.read(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		var values map[string]string
		if err == nil {
			values, err = s.valuesOf(entries)
		}
		if err != nil {
			return backoff.Asked(err, againAfter)
		}
		if last != nil && maps.Equal(last, values) {
			continue
		}
		if err := changed(values, version); err != nil {
			return err
		}
		last = values
	}
}

func (s *Source) valuesOf(entries map[string]string) (map[string]string, error) {
	size := 0
	for _, text := range entries {
		size += len(text)
	}
	switch {
	case len(entries) == 0:
		return nil, fault.New(fault.NotFound, "registry.source", s.name, "has no settings, so nothing is changed").
			WithRemedy("write settings there; to return to the nodes' own configuration, write an entry whose name starts with _")
	case len(entries) > entriesMax || size > sourceMax:
		return nil, fault.New(fault.TooLarge, "registry.source", s.name, "has %d entries with %d bytes", len(entries), size).
			WithRemedy("use at most %d entries and %d bytes", entriesMax, sourceMax)
	}
	values, err := valuesOf(entries)
	if err != nil {
		return nil, fault.New(fault.Invalid, "registry.source", s.name, "%w", err)
	}
	return values, nil
}

// pause waits between two looks; false when ctx has ended.
func pause(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// fileSource is a file, or a folder with files: a Kubernetes ConfigMap or Secret, say.
type fileSource struct {
	path string
	told map[string]string // what read returned last; nil before
}

// read waits until the content has changed, and is the same at two looks: a file that is written in place is incomplete for a moment.
func (f *fileSource) read(ctx context.Context) (map[string]string, string, error) {
	for {
		now, err := f.look()
		if err == nil && f.told != nil && maps.Equal(f.told, now) {
			if !pause(ctx, pollEvery) {
				return nil, "", ctx.Err()
			}
			continue
		}
		var again map[string]string
		if err == nil && pause(ctx, settleFile) {
			again, err = f.look()
		}
		switch {
		case err != nil:
			return nil, "", fault.New(fault.Unavailable, "registry.source", f.path, "%w", err).WithRemedy("check the path and its permissions")
		case again == nil:
			return nil, "", ctx.Err()
		case maps.Equal(now, again):
			f.told = now
			return now, "", nil
		}
	}
}

const settleFile = 100 * time.Millisecond // between two looks at a file that has changed

// look reads all files. Kubernetes replaces all of them at once, by a link named ..data.
func (f *fileSource) look() (map[string]string, error) {
	dir, err := filepath.EvalSymlinks(f.path)
	if err != nil {
		return nil, err
	}
	if st, err := os.Stat(dir); err != nil || !st.IsDir() {
		text, err := readSome(dir)
		if err != nil || strings.TrimSpace(text) == "" { // one that was truncated, or is written next
			return map[string]string{}, err
		}
		return map[string]string{"": text}, nil
	}
	if at, err := filepath.EvalSymlinks(filepath.Join(dir, "..data")); err == nil {
		dir = at
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	for _, e := range files[:min(len(files), entriesMax+1)] {
		path := filepath.Join(dir, e.Name())
		if st, err := os.Stat(path); strings.HasPrefix(e.Name(), ".") || err != nil || !st.Mode().IsRegular() {
			continue
		}
		if all[e.Name()], err = readSome(path); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func readSome(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	return limited(file)
}

// Close has nothing to end.
func (f *fileSource) Close() {}
