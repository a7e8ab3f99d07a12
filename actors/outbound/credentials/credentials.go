package credentials

import (
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Use is a group of settings, and who connects under it.
type Use struct {
	Group  string // of settings: GROUP.allow and GROUP.secrets_dir
	Users  string // "sinks"
	Prefix string // of environment variables with passwords
}

// The uses.
var (
	Sinks   = Use{Group: "sink", Users: "sinks", Prefix: "SINK_"}
	Brokers = Use{Group: "broker", Users: "sources", Prefix: "BROKER_"}
)

var (
	variableForm = regexp.MustCompile(`^[A-Z0-9_]{1,100}$`)
	fileForm     = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}$`) // no path
)

// IsFile tells whether a name can be one of a file in secrets_dir.
func IsFile(name string) bool { return fileForm.MatchString(name) }

// Check refuses names of a variable and a file that cannot have a password. Empty names are none.
func (u Use) Check(op, variable, file string) error {
	bad := func(field, format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, op, field, format, args...)
	}
	rest, prefixed := strings.CutPrefix(variable, u.Prefix)
	switch {
	case variable != "" && (!prefixed || !variableForm.MatchString(rest)):
		return bad("password_env", "is not a variable that %s may read", u.Users).WithRemedy("use a name in capitals that starts with %s, and set the variable on all nodes", u.Prefix)
	case file != "" && !IsFile(file):
		return bad("password_file", "is not a valid name of a file in %s.secrets_dir", u.Group).WithRemedy("use only the file name, without a path: 1 to 100 letters, digits, -, _ and .")
	case file != "" && variable != "":
		return bad("password_file", "is set together with password_env: use only one of them")
	}
	return nil
}

// Policy says what a node may connect to, and where its passwords are. The zero Policy allows nothing.
type Policy struct {
	Use
	Allow      []string                              // hosts, with or without a port, and directories of sockets, as they are in a URL
	SecretsDir string                                // absolute; files with passwords; "" for none
	Env        func(name string) (v string, ok bool) // os.LookupEnv when nil
}

func (p Policy) refused(key, format string, args ...any) *fault.Error {
	return fault.New(fault.Refused, p.Group+".open", key, format, args...)
}

// Host refuses a host that is not allowed.
func (p Policy) Host(hostport string) error {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	if slices.Contains(p.Allow, hostport) || slices.Contains(p.Allow, host) || slices.Contains(p.Allow, strings.Trim(host, "[]")) {
		return nil
	}
	return p.refused(host, "%s may not connect to this host", p.Users).WithRemedy("add %s to %s.allow in the configuration of all nodes", host, p.Group)
}

// Limits of files in secrets_dir, in bytes.
const (
	secretMax = 4 << 10
	certMax   = 1 << 20 // a bundle of all public authorities has 220 KB
)

// Secret returns the password in a variable or a file, "" when neither has a name.
func (p Policy) Secret(variable, file string) (string, error) {
	if file != "" {
		b, err := p.file(file, secretMax)
		return strings.TrimRight(string(b), "\r\n"), err
	}
	if variable == "" {
		return "", nil
	}
	look := p.Env
	if look == nil {
		look = os.LookupEnv
	}
	v, ok := look(variable)
	if !ok || v == "" {
		return "", p.refused(variable, "this environment variable is not set on this node").WithRemedy("set it for all nodes, and restart them")
	}
	return v, nil
}

// PEM returns a file with certificates or a private key.
func (p Policy) PEM(file string) ([]byte, error) { return p.file(file, certMax) }

// file reads a file of the operator's folder. Links out of it, and files that others on the machine can read, are refused.
func (p Policy) file(name string, sizeMax int64) ([]byte, error) {
	if p.SecretsDir == "" {
		return nil, p.refused(name, "this node has no folder for passwords of %s", p.Users).WithRemedy("set %s.secrets_dir on all nodes, or use password_env", p.Group)
	}
	root, err := os.OpenRoot(p.SecretsDir)
	if err != nil {
		return nil, p.refused(name, "the folder of %s.secrets_dir cannot be opened on this node: %w", p.Group, err).WithRemedy("create the folder on all nodes")
	}
	defer root.Close()
	st, err := root.Stat(name)
	switch {
	case err != nil:
		return nil, p.refused(name, "this file of %s.secrets_dir cannot be read on this node: %w", p.Group, err).WithRemedy("copy it to all nodes, readable for the user that runs autoglm")
	case !st.Mode().IsRegular() || st.Size() == 0 || st.Size() > sizeMax:
		return nil, p.refused(name, "the file must have 1 to %d bytes", sizeMax).WithRemedy("put only the password or the certificates into the file")
	case st.Mode().Perm()&0o007 != 0:
		return nil, p.refused(name, "mode %v: other users of this machine can read the file", st.Mode().Perm()).WithRemedy("run chmod 600 on the file (in Kubernetes: defaultMode: 0440)")
	}
	b, err := root.ReadFile(name)
	if err != nil {
		return nil, fault.New(fault.Unavailable, p.Group+".open", name, "%w", err)
	}
	return b, nil
}

// Redact keeps a secret out of an error.
func (u Use) Redact(err error, secret string) error {
	if err == nil || secret == "" || !strings.Contains(err.Error(), secret) {
		return err
	}
	return fault.New(fault.KindOf(err), u.Group+".connect", "", "%s", strings.ReplaceAll(fault.Plain(err), secret, "***")).WithRemedy("%s", strings.ReplaceAll(fault.RemedyOf(err), secret, "***"))
}
