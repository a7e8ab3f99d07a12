package registry

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Schemes of addresses.
const (
	Etcd   = "etcd"
	Consul = "consul"
	Nacos  = "nacos"
	SRV    = "dns+srv"
	File   = "file"
)

const (
	hostsMax   = 16       // servers of one address
	secretSize = 64 << 10 // bytes of a password or token
)

// kinds are the schemes with what their path names, an example, and the options that they take.
var kinds = map[string]struct {
	port    string // of servers without one
	names   string // what the path is; "": there is none
	example string
	options []string
}{
	Etcd:   {"2379", "a prefix", "etcd://10.0.0.5:2379/autoglm", []string{"user", "password_env", "password_file"}},
	Consul: {"8500", "a service or prefix", "consul://127.0.0.1:8500/autoglm", []string{"token_env", "token_file", "dc"}},
	Nacos:  {"8848", "a service or data id", "nacos://10.0.0.5:8848/autoglm", []string{"user", "password_env", "password_file", "namespace", "group"}},
	SRV:    {"", "", "dns+srv://_autoglm._tcp.example.net", nil},
}

// tlsOptions are those of every scheme with servers.
var tlsOptions = []string{"tls", "ca_file", "cert_file", "key_file"}

// Address is where a registry is, as people write it:
//
//	etcd://HOST[:PORT][,HOST[:PORT]…]/PATH?OPTION=VALUE&…
//
// It contains no secrets: options name the variable or file that has them.
type Address struct {
	Scheme  string
	Hosts   []string // host:port; for dns+srv the one name
	Path    string   // without the slash before it
	options url.Values
}

// Is tells whether s is meant as such an address, and not as host:port or a web address.
func Is(s string) bool {
	scheme, _, ok := strings.Cut(s, "://")
	_, known := kinds[strings.ToLower(scheme)]
	return ok && known
}

// Parse reads an address.
func Parse(s string) (Address, error) {
	s = strings.TrimSpace(s)
	scheme, rest, _ := strings.Cut(s, "://")
	a := Address{Scheme: strings.ToLower(scheme)}
	kind, known := kinds[a.Scheme]
	rest, query, _ := strings.Cut(rest, "?")
	hosts, path, _ := strings.Cut(rest, "/")
	if i := strings.LastIndex(hosts, "@"); i >= 0 {
		return a, invalid(a.Scheme+"://"+hosts[i+1:], "contains a user or password").WithRemedy("use %s", secretsOf(a.Scheme))
	}
	shown := a.Scheme + "://" + rest // an option may be a secret by mistake
	bad := func(format string, args ...any) *fault.Error { return invalid(shown, format, args...) }
	if !known {
		return a, bad("has no known scheme").WithRemedy("use etcd://, consul://, nacos:// or dns+srv://")
	}
	var err error
	if a.Path, err = url.PathUnescape(strings.TrimRight(path, "/")); err != nil {
		return a, bad("has an invalid path")
	}
	if a.options, err = url.ParseQuery(query); err != nil {
		return a, bad("has invalid options after the question mark")
	}
	switch {
	case a.Path == "" && kind.names != "":
		return a, bad("does not name %s", kind.names).WithRemedy("use the form %s", kind.example)
	case a.Path != "" && kind.names == "":
		return a, bad("has a path").WithRemedy("use the form %s", kind.example)
	}
	for host := range strings.SplitSeq(hosts, ",") {
		h, err := withPort(strings.TrimSpace(host), kind.port)
		if err != nil {
			return a, bad("contains the invalid server %q", host).WithRemedy("use the form %s", kind.example)
		}
		a.Hosts = append(a.Hosts, h)
	}
	if len(a.Hosts) > hostsMax || len(a.Hosts) > 1 && (a.Scheme == SRV || a.Scheme == Consul) {
		return a, bad("has %d servers", len(a.Hosts)).WithRemedy("use one; for etcd and Nacos at most %d", hostsMax)
	}
	return a, a.checkOptions(shown, append(slices.Clone(kind.options), tlsOptions...))
}

func (a Address) checkOptions(s string, known []string) error {
	for name, values := range a.options {
		switch {
		case !slices.Contains(known, name):
			return invalid(s, "has the unknown option %s", name).WithRemedy("use %s", strings.Join(known, ", "))
		case len(values) > 1 || values[0] == "":
			return invalid(s, "has the option %s without exactly one value", name)
		}
	}
	if _, err := parse.Bool(a.option("tls")); a.option("tls") != "" && err != nil {
		return invalid(s, "has the option tls=%s", a.option("tls")).WithRemedy("use tls=true or tls=false")
	}
	if (a.option("cert_file") == "") != (a.option("key_file") == "") {
		return invalid(s, "has only one of cert_file and key_file").WithRemedy("set both or none of them")
	}
	return nil
}

// withPort returns host:port. A name for SRV records has none.
func withPort(host, port string) (string, error) {
	if port == "" {
		if host == "" || strings.ContainsAny(host, ": ") {
			return "", strconv.ErrSyntax
		}
		return host, nil
	}
	h, p, err := net.SplitHostPort(host)
	if err != nil {
		h, p = strings.Trim(host, "[]"), port
		if strings.Contains(h, ":") && net.ParseIP(h) == nil {
			return "", err
		}
	}
	if n, err := strconv.ParseUint(p, 10, 16); err != nil || n == 0 || h == "" || strings.ContainsAny(h, " /") {
		return "", strconv.ErrSyntax
	}
	return net.JoinHostPort(h, p), nil
}

// String is the address without its options.
func (a Address) String() string {
	s := a.Scheme + "://" + strings.Join(a.Hosts, ",")
	if a.Path != "" {
		s += "/" + a.Path
	}
	return s
}

// isService refuses a path that cannot be the name of a service.
func (a Address) isService() error {
	if strings.ContainsAny(a.Path, "/ @") {
		return invalid(a.String(), "has %q in place of the name of a service", a.Path).WithRemedy("use a name without slashes and spaces, like %s", kinds[a.Scheme].example)
	}
	return nil
}

func (a Address) option(name string) string { return a.options.Get(name) }

// secret returns what NAME_env or NAME_file have; "" when neither is set.
func (a Address) secret(name string) (string, error) {
	env, file := a.option(name+"_env"), a.option(name+"_file")
	switch {
	case env != "" && file != "":
		return "", invalid(a.String(), "has both %s_env and %s_file", name, name).WithRemedy("use one of them")
	case env != "":
		if v := os.Getenv(env); v != "" {
			return v, nil
		}
		return "", invalid(a.String(), "needs the environment variable %s, which is empty", env).WithRemedy("set it for this process")
	case file != "":
		b, err := os.ReadFile(file)
		text := strings.TrimSpace(string(parse.Text(b)))
		if err == nil && (text == "" || len(text) > secretSize) {
			err = fmt.Errorf("it has %d bytes", len(text))
		}
		if err != nil {
			return "", invalid(a.String(), "needs the file %s: %w", file, err).WithRemedy("name a readable file that contains only the secret")
		}
		return text, nil
	}
	return "", nil
}

func secretsOf(scheme string) string {
	if scheme == Consul {
		return "token_env=VARIABLE or token_file=FILE, like consul://HOST/SERVICE?token_env=CONSUL_TOKEN"
	}
	return "user=NAME and password_env=VARIABLE or password_file=FILE, like " + scheme + "://HOST/PATH?user=autoglm&password_env=PASSWORD"
}

func invalid(address, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "registry.address", address, format, args...)
}

// Split reads a list in which commas separate entries and also the servers of one address: in etcd://a,b,c/autoglm,d:7946 there are two entries.
// An entry that begins with a scheme and has no path continues up to the one that has it.
func Split(list string) []string { return Rejoin(strings.Split(list, ",")) }

// Rejoin is Split for a list that was cut at each comma.
func Rejoin(parts []string) []string {
	var all []string
	for i := 0; i < len(parts); i++ {
		entry := strings.TrimSpace(parts[i])
		if n := continued(parts[i:]); n > 0 {
			for _, more := range parts[i+1 : i+1+n] {
				entry += "," + strings.TrimSpace(more)
			}
			i += n
		}
		if entry != "" {
			all = append(all, entry)
		}
	}
	return all
}

// continued returns how many parts after the first belong to its address.
func continued(parts []string) int {
	_, rest, _ := strings.Cut(parts[0], "://")
	if !Is(strings.TrimSpace(parts[0])) || strings.Contains(rest, "/") {
		return 0
	}
	for i, p := range parts[1:] {
		switch {
		case strings.Contains(p, "://"):
			return 0
		case strings.Contains(p, "/"):
			return i + 1
		}
	}
	return 0
}
