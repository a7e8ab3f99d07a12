package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestSecretsThatEverybodyMayRead are refused, and the answer says which setting it is. The hash of a key is none.
func TestSecretsThatEverybodyMayRead(t *testing.T) {
	key, root, err := apikey.NewRoot()
	require.NoError(t, err)
	admin := func(path string) error {
		c := testConfig(t)
		c.Access.AdminKeyFile = path
		_, err := c.Root()
		return err
	}
	callbacks := func(path string) error {
		c := testConfig(t)
		c.Callback.SecretFile = path
		n := &Node{cfg: c}
		n.effective.Store(&n.cfg)
		p, err := n.newPoster()
		if err == nil {
			p.Close()
		}
		return err
	}
	for _, c := range []struct {
		setting, text string
		load          func(string) error
		refused       bool
	}{
		{"access.admin_key_file", key + "\n", admin, true},
		{"access.admin_key_file", root.String(), admin, false},
		{"callback.secret_file", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYqrTwjUPD8ILPZI", callbacks, true},
	} {
		path := filepath.Join(t.TempDir(), "secret")
		require.NoError(t, os.WriteFile(path, []byte(c.text), 0o600))
		for mode, open := range map[os.FileMode]bool{0o600: false, 0o440: false, 0o644: true, 0o604: true} {
			require.NoError(t, os.Chmod(path, mode))
			err := c.load(path)
			if !open || !c.refused {
				require.NoError(t, err, "%s, %v", c.setting, mode)
				continue
			}
			require.Equal(t, fault.Refused, fault.KindOf(err), "%s, %v: %v", c.setting, mode, err)
			require.ErrorContains(t, err, c.setting)
			require.Contains(t, fault.RemedyOf(err), "chmod 600")
		}
	}
}
