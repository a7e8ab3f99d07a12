package settings

import "context"

// Source is a configuration centre outside the cluster that has the settings in place of the cluster's own entity.
type Source interface {
	// Watch calls changed with the complete set of values at first and after each change, and blocks until ctx ends or the source fails. The
	// keys are those of settings, like batch.size_max. The version names the set in the source's terms and may be empty. When changed
	// returns an error, Watch ends with it. Watch is called again after it has ended, after a delay that grows.
	Watch(ctx context.Context, changed func(values map[string]string, version string) error) error

	// String names the source, without secrets.
	String() string
}
