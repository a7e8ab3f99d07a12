package dest

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Policy says what a node may write to. The zero Policy forbids everything.
type Policy struct {
	SecretsDir  string                                // absolute; files with passwords; "" for none
	AllowedDirs []string                              // absolute; files and databases lie below one of them
	Allow       []string                              // hosts, with or without a port, and directories of sockets, as they stand in a URL
	GroupRead   bool                                  // the node's group may read files and folders that are made, not only its user
	Env         func(name string) (v string, ok bool) // os.LookupEnv when nil
	Log         *slog.Logger                          // slog.Default when nil
}

// modes are those of new files and folders.
func (p Policy) modes() (file, folder os.FileMode) {
	if p.GroupRead {
		return 0o640, 0o750
	}
	return 0o600, 0o700
}

// Check refuses what the policy does not allow, and a secret that the node does not have.
func (p Policy) Check(d *sink.Definition) error {
	t, err := sink.ParseURL(d.URL)
	if err != nil {
		return err
	}
	if _, err := p.secret(d); err != nil {
		return err
	}
	if t.Broker != nil {
		return p.brokers().Check(t.Broker, d.PasswordEnv, d.PasswordFile)
	}
	if t.Scheme == sink.File || t.Scheme == sink.SQLite {
		if _, _, err = p.place(t.Path); err == nil {
			err = fits(t)
		}
		return err
	}
	if cert := t.Params.Get("sslrootcert"); cert != "" && cert != "system" {
		if _, _, err := p.place(cert); err != nil {
			return err
		}
	}
	return p.credentials().Host(t.Host)
}

// credentials are the hosts and passwords of sinks.
func (p Policy) credentials() credentials.Policy {
	return credentials.Policy{Use: credentials.Sinks, Allow: p.Allow, SecretsDir: p.SecretsDir, Env: p.Env}
}

// place finds the allowed directory of a path, and the path in it.
func (p Policy) place(path string) (dir, rel string, err error) {
	for _, d := range p.AllowedDirs {
		if rel, err := filepath.Rel(d, path); err == nil && filepath.IsLocal(rel) {
			return d, rel, nil
		}
	}
	return "", "", fault.New(fault.Refused, "sink.open", path, "sinks may not write to this path, because it is not in an allowed folder").
		WithRemedy("add its folder to sink.allowed_dirs in the configuration of all nodes")
}

// fits refuses a path with something of another form at it. What is not there yet may come.
func fits(t *sink.Target) error {
	st, err := os.Stat(t.Path)
	switch {
	case err != nil:
		return nil
	case t.Scheme == sink.SQLite && st.IsDir():
		return fault.New(fault.Invalid, "sink.open", "url", "is the folder %s, but SQLite needs a file", t.Path).WithRemedy("use a file in it: sqlite://%s/results.db", t.Path)
	case t.Scheme == sink.File && !st.IsDir():
		return fault.New(fault.Invalid, "sink.open", "url", "is the file %s, but a folder is required", t.Path).WithRemedy("use a folder, or sqlite:// for a database")
	}
	return nil
}

// secret returns what password_env or password_file names, "" when they name nothing.
func (p Policy) secret(d *sink.Definition) (string, error) {
	return p.credentials().Secret(d.PasswordEnv, d.PasswordFile)
}

// Open makes a destination ready. What can be tried again fails as Unavailable.
func (p Policy) Open(ctx context.Context, d *sink.Definition, life string) (sinkactor.Destination, error) {
	if err := p.Check(d); err != nil {
		return nil, err
	}
	t, err := sink.ParseURL(d.URL)
	if err != nil {
		return nil, err
	}
	secret, err := p.secret(d)
	if err != nil {
		return nil, err
	}
	var out sinkactor.Destination
	switch t.Scheme {
	case sink.File:
		out, err = p.openDir(t, d, life)
	case sink.S3:
		out, err = openS3(ctx, t, d, secret)
	case sink.Postgres:
		out, err = p.openPostgres(ctx, t, d, secret)
	case sink.SQLite:
		out, err = p.openSQLite(ctx, t, d)
	default:
		err = fault.New(fault.Invalid, "sink.open", "url", "is a broker: use Produce")
	}
	if err != nil {
		return nil, redact(err, secret)
	}
	return redacted{out, secret}, nil
}

// redacted keeps a secret out of what a destination says, whoever wrote it.
type redacted struct {
	sinkactor.Destination
	secret string
}

func (r redacted) Write(ctx context.Context, object string, batch []sinkactor.Item) error {
	return redact(r.Destination.Write(ctx, object, batch), r.secret)
}

func redact(err error, secret string) error { return credentials.Sinks.Redact(err, secret) }

func unavailable(key string, err error) *fault.Error {
	return fault.New(fault.Unavailable, "sink.write", key, "%w", err)
}
