package config

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/cluster/pki"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Values of access.keys.
const (
	KeysAuto     = "auto"
	KeysRequired = "required"
	KeysOff      = "off"
)

// Local tells whether only this machine reaches the API.
func (c *Config) Local() bool {
	host, _, err := net.SplitHostPort(c.HTTP.Listen)
	return err == nil && loopbackHost(host)
}

// KeysNeeded tells whether clients must show a key. Names of hosts are those of a proxy: who comes through it is not on this machine.
func (c *Config) KeysNeeded() bool {
	switch c.Access.Keys {
	case KeysOff:
		return false
	case KeysRequired:
		return true
	}
	return !c.Local() || c.Cluster.Identity != "" || len(c.HTTP.AllowedHosts) > 0
}

// checkAccess keeps a node that knows nobody off the network.
func (c *Config) checkAccess() error {
	a := c.Access
	switch {
	case !slices.Contains([]string{KeysAuto, KeysRequired, KeysOff}, a.Keys):
		return invalidConfig("access.keys", fmt.Sprintf("%q", a.Keys), "use auto, required or off")
	case a.Keys == KeysOff && !c.Local():
		return invalidConfig("access.keys", a.Keys, "clients on other machines can reach http.listen %s, and could use this node without a key: use auto, or listen on 127.0.0.1", c.HTTP.Listen)
	case a.Keys == KeysOff && len(c.HTTP.AllowedHosts) > 0:
		return invalidConfig("access.keys", a.Keys, "clients of the proxy in http.allowed_hosts could use this node without a key: use auto, or remove the hosts")
	case a.AdminKey != "" && a.AdminKeyFile != "":
		return invalidConfig("access.admin_key_file", a.AdminKeyFile, "set together with admin_key: use only one of them")
	case a.AdminKey == "" && a.AdminKeyFile == "" && c.Cluster.Identity == "" && c.KeysNeeded():
		return invalidConfig("access.admin_key", "not set", "clients need API keys here (http.listen is %s, access.keys is %s), and only the operator's first key can create others: "+
			"create one with autoglm key root --out admin.key", c.HTTP.Listen, a.Keys)
	case a.AdminKey != "":
		if _, err := apikey.ParseRoot(a.AdminKey.Reveal()); err != nil {
			return fault.New(fault.Invalid, "config", "access.admin_key", "is neither an API key nor the id and hash of one").WithRemedy("create one with autoglm key root")
		}
	}
	return nil
}

// Root is the operator's first key, as the configuration or the identity has it.
func (c *Config) Root() (r apikey.Root, err error) {
	text := c.Access.AdminKey.Reveal()
	from := "access.admin_key"
	switch {
	case c.Access.AdminKeyFile != "":
		from = c.Access.AdminKeyFile
		b, err := os.ReadFile(from)
		if err != nil {
			return r, fault.New(fault.Invalid, "config", "access.admin_key_file", "%w", err).WithRemedy("name a file with a key or its hash that this user can read")
		}
		text = string(parse.Text(b))
	case text == "" && c.Cluster.Identity != "":
		from = c.Cluster.Identity
		if text, err = pki.AdminHash(from); err != nil {
			return r, err
		}
	}
	if text == "" {
		if c.KeysNeeded() {
			err = fault.New(fault.Invalid, "config", "access.admin_key", "is missing: clients need API keys here, only the operator's first key can create others, and %s has no admin.hash", from).
				WithRemedy("create one with autoglm init --new-admin-key and copy the node's folder again. If only this machine uses the API, you can set access.keys to off instead")
		}
		return r, err
	}
	if r, err = apikey.ParseRoot(text); err != nil {
		return r, fault.New(fault.Invalid, "config", from, "is neither an API key nor the id and hash of one").WithRemedy("create one with autoglm key root")
	}
	if c.Access.AdminKeyFile != "" && r.Is(strings.TrimSpace(text)) { // a hash is no secret
		err = CheckPrivate("access.admin_key_file", c.Access.AdminKeyFile)
	}
	return r, err
}

// CheckPrivate refuses a file with a secret that everybody on this machine may read. Its group may: that is how Kubernetes mounts a Secret.
func CheckPrivate(setting, path string) error {
	st, err := os.Stat(path)
	if err != nil {
		return fault.New(fault.Invalid, "config", setting, "%w", err)
	}
	if m := st.Mode().Perm(); m&0o007 != 0 {
		return fault.New(fault.Refused, "config", setting, "%s has mode %v: other users of this machine can read the secret", path, m).
			WithRemedy("run chmod 600 on the file (in Kubernetes: defaultMode: 0440). If other people use this machine, replace the secret too")
	}
	return nil
}
