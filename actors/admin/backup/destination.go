package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/dest"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Destination is a folder or an S3 prefix that has one subfolder for each backup.
type Destination struct {
	// KeepFree returns the bytes of a folder's disk that backups do not use; nil means 0.
	KeepFree func() uint64

	target      *sink.Target
	passwordEnv string
}

// Store is an open Destination.
type Store interface {
	// Make prepares the place of a new backup.
	Make(name string) error
	// Files returns the place of a backup. The name "" means the destination itself.
	Files(name string) persistence.BackupFiles
	// Delete removes the named files of a backup, in order, and no others. visible is false if the
	// backup is not there but may be on the disk of another node.
	Delete(ctx context.Context, name string, files []string) (visible bool, err error)
	// Names lists the subfolders in ascending order.
	Names(ctx context.Context) ([]string, error)
	// Close releases the connections.
	Close()
}

// ParseDestination reads an absolute path, or a file or S3 URL as sinks have it. passwordEnv names
// the variable with the secret of the access key in an S3 URL.
func ParseDestination(location, passwordEnv string) (*Destination, error) {
	const op, forms = "backup.destination", "use an absolute path, or s3://[ACCESS_KEY_ID@]BUCKET/PREFIX?region=NAME&endpoint=URL"
	if filepath.IsAbs(location) {
		location = (&url.URL{Scheme: sink.File, Path: location}).String()
	}
	if !strings.HasPrefix(location, sink.File+"://") && !strings.HasPrefix(location, sink.S3+"://") {
		return nil, fault.New(fault.Invalid, op, "", "the location is neither a folder nor an S3 URL").WithRemedy(forms)
	}
	t, err := sink.ParseURL(location)
	if err != nil {
		text, _, _ := strings.Cut(fault.Plain(err), ": use file:")
		return nil, fault.New(fault.Invalid, op, "", "the %s", text).WithRemedy(forms)
	}
	if err := credentials.Sinks.Check(op, passwordEnv, ""); err != nil {
		return nil, err
	}
	if (t.User == "") != (passwordEnv == "") {
		return nil, fault.New(fault.Invalid, op, "", "an access key id in the URL and the variable with its secret are needed together").
			WithRemedy("set both (backup.password_env, or --password-env), or neither to use AWS_ACCESS_KEY_ID, a profile or a role")
	}
	return &Destination{target: t, passwordEnv: passwordEnv}, nil
}

// String identifies the destination. It has no access key id, so replacing the key changes nothing.
func (d *Destination) String() string { return d.location("", nil) }

// Location returns the path or URL of a backup, as autoglm restore takes it.
func (d *Destination) Location(name string) string {
	if d.target.User == "" {
		return d.location(name, nil)
	}
	return d.location(name, url.User(d.target.User))
}

func (d *Destination) location(name string, user *url.Userinfo) string {
	t := d.target
	if t.Scheme == sink.File {
		return filepath.Join(t.Path, name)
	}
	query := strings.NewReplacer("%3A", ":", "%2F", "/").Replace(t.Params.Encode())
	return (&url.URL{Scheme: sink.S3, User: user, Host: t.Bucket, Path: path.Join("/", t.Path, name), RawQuery: query}).String()
}

// Open finds the credentials. The location comes from the configuration or the command line and
// never from a client, so it needs no entry in sink.allow or sink.allowed_dirs.
func (d *Destination) Open(ctx context.Context) (Store, error) {
	if d.target.Scheme == sink.File {
		return folder{d}, nil
	}
	secret, err := credentials.Policy{Use: credentials.Sinks}.Secret(d.passwordEnv, "")
	if err != nil {
		return nil, err
	}
	objects, err := dest.OpenObjects(ctx, d.target, secret)
	if err != nil {
		return nil, err
	}
	return bucket{objects, d}, nil
}

type folder struct{ *Destination }

func (f folder) backup(name string) persistence.BackupFolder {
	b := persistence.BackupFolder{Dir: f.Location(name)}
	if f.KeepFree != nil {
		b.KeepFree = f.KeepFree()
	}
	return b
}

func (f folder) Make(name string) error { return f.backup(name).Make() }

func (f folder) Files(name string) persistence.BackupFiles { return f.backup(name) }

func (f folder) Delete(_ context.Context, name string, files []string) (visible bool, err error) {
	dir := f.Location(name)
	for _, file := range files {
		if err := os.Remove(filepath.Join(dir, file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return true, err
		}
	}
	switch err = os.Remove(dir); {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case errors.Is(err, syscall.ENOTEMPTY): // somebody else has put a file there
		return true, nil
	}
	return true, err
}

func (f folder) Names(context.Context) (names []string, err error) {
	entries, err := os.ReadDir(f.String())
	if err != nil {
		return nil, fault.New(fault.NotFound, "backup.list", "", "%w", err)
	}
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

func (folder) Close() {}

type bucket struct {
	*dest.Objects
	destination *Destination
}

func (bucket) Make(string) error { return nil }

func (b bucket) Files(name string) persistence.BackupFiles { return objectFiles{b, name} }

func (b bucket) Delete(ctx context.Context, name string, files []string) (visible bool, err error) {
	return true, b.Remove(ctx, name, files)
}

func (b bucket) Names(ctx context.Context) ([]string, error) { return b.Folders(ctx) }

// objectFiles is one backup in a bucket.
type objectFiles struct {
	bucket bucket
	name   string
}

func (o objectFiles) Create(ctx context.Context, file string, write func(io.Writer) error) error {
	return o.bucket.Put(ctx, path.Join(o.name, file), write)
}

func (o objectFiles) Open(ctx context.Context, file string) (io.ReadCloser, error) {
	return o.bucket.Get(ctx, path.Join(o.name, file))
}

func (o objectFiles) String() string { return o.bucket.destination.Location(o.name) }
