package config

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// invalidConfig says what is wrong with a field, its value, and the remedy.
func invalidConfig(field string, value any, format string, args ...any) error {
	return fault.New(fault.Invalid, "config", field, "is %v", value).WithRemedy(format, args...)
}

// wrong collects what is wrong with settings: who mends one wants to hear of all.
type wrong []error

func (w *wrong) add(err error) {
	if err != nil {
		*w = append(*w, err)
	}
}

// addFrom adds the reason and remedy of an error about the value of a field.
func (w *wrong) addFrom(field string, err error) {
	if err != nil {
		w.add(fault.New(fault.Invalid, "config", field, "%w", err).WithRemedy("%s", fault.RemedyOf(err)))
	}
}

// when adds what invalidConfig says, where it is so.
func (w *wrong) when(so bool, field string, value any, format string, args ...any) {
	if so {
		w.add(invalidConfig(field, value, format, args...))
	}
}

// Validate checks every bound that needs no other part of the system. Each field that is wrong gives an Invalid fault with its name,
// its value and what to do, a line each.
func (c *Config) Validate() error {
	var w wrong
	for _, check := range []func(*wrong){c.checkNode, c.checkHTTP, func(w *wrong) { w.add(c.checkAccess()) }, c.checkCluster, c.checkEngines, c.checkModel, c.checkTask, c.checkSource, c.checkTools,
		c.checkCallback, c.checkFiles, c.checkBulk, c.checkEncryption, c.checkSink, c.checkBroker, c.checkRetention,
		c.checkBackup} {
		check(&w)
	}
	return errors.Join(w...)
}

const (
	tenantSeriesMax = 1000             // tenants; each has some 20 series at each node
	webhooksMax     = 8                // URLs
	staleMin        = 10 * time.Second // leaves room for a new owner of a shard between two words of a file that is coming
	keepMin         = time.Minute      // longer than any retry of a write goes on, so that one that is late never begins anew what was deleted meanwhile
)

func (c *Config) checkNode(w *wrong) {
	w.when(c.DataDir == "", "data_dir", `""`, "set a folder with --data-dir")
	w.when(len(c.NodeID) > 64 || strings.ContainsFunc(c.NodeID, func(r rune) bool { return r <= ' ' || r > '~' }), "node_id", fmt.Sprintf("%q", c.NodeID), "use at most 64 printable ASCII characters without spaces")
	w.when(c.Shards < 0 || c.Shards > 1024, "shards", c.Shards, "use 1 to 1024, or 0 for the number in the data directory")
	w.when(c.DiskReserve < 64<<20, "disk_reserve", c.DiskReserve, "use at least 64MiB: a completely full disk damages the store")
	w.when(c.Drain < 0, "drain", c.Drain, "use 0s or more")
	w.when(c.Metrics.TenantsMax < 1 || c.Metrics.TenantsMax > tenantSeriesMax, "metrics.tenants_max", c.Metrics.TenantsMax, "use 1 to %d", tenantSeriesMax)
	w.when(!slices.Contains([]string{"debug", "info", "warn", "error"}, c.Log.Level), "log.level", fmt.Sprintf("%q", c.Log.Level), "use debug, info, warn or error")
	w.when(!slices.Contains([]string{"text", "json"}, c.Log.Format), "log.format", fmt.Sprintf("%q", c.Log.Format), "use text or json")
}

func (c *Config) checkHTTP(w *wrong) {
	host, port, err := net.SplitHostPort(c.HTTP.Listen)
	if err != nil {
		w.add(invalidConfig("http.listen", fmt.Sprintf("%q", c.HTTP.Listen), "use host:port, like 127.0.0.1:8080"))
		return
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		w.add(invalidConfig("http.listen", fmt.Sprintf("%q", c.HTTP.Listen), "use a port from 0 to 65535"))
		return
	}
	if (c.HTTP.TLSCert == "") != (c.HTTP.TLSKey == "") {
		w.add(invalidConfig("http.tls_cert", fmt.Sprintf("%q, tls_key %q", c.HTTP.TLSCert, c.HTTP.TLSKey), "set both or none of them"))
	}
	if !loopbackHost(host) && c.HTTP.TLSCert == "" && c.Cluster.Identity == "" && !c.HTTP.AllowPlaintext {
		w.add(invalidConfig("http.listen", c.HTTP.Listen, "other machines can reach this address, and API keys and prompts would be sent unencrypted: "+
			"set a certificate with http.tls_cert and http.tls_key, or listen on 127.0.0.1, or set http.allow_plaintext if a proxy in front terminates TLS"))
	}
	w.add(c.HTTP.Limits.Validate())
}

const expectMax = 100 // nodes; a cluster may grow beyond, it does not start with more

func (c *Config) checkCluster(w *wrong) {
	k := c.Cluster
	w.when(k.Replicas != 1 && k.Replicas != 3 && k.Replicas != 5, "cluster.replicas", k.Replicas, "use 1, 3 or 5: an even number tolerates no more failures than the odd number below it")
	w.when(k.DeadAfter < time.Second, "cluster.dead_after", k.DeadAfter, "use 1s or more")
	w.when(len(k.Zone) > 64, "cluster.zone", fmt.Sprintf("%q", k.Zone), "use at most 64 bytes")
	w.addFrom("config.source", registry.CheckSource(c.Config.Source))
	if k.Identity == "" {
		if len(k.Join) > 0 || k.Expect > 0 {
			w.add(invalidConfig("cluster.identity", "empty, but the node is configured for a cluster",
				"cluster traffic needs certificates: create them with autoglm init, copy this node's folder to this machine and set it with --identity"))
		}
		return
	}
	host, port, err := net.SplitHostPort(k.Listen)
	if err != nil {
		w.add(invalidConfig("cluster.listen", fmt.Sprintf("%q", k.Listen), "use host:port, like 0.0.0.0:7946"))
		return
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65533 {
		w.add(invalidConfig("cluster.listen", fmt.Sprintf("%q", k.Listen), "use a port up to 65533: the next two ports are used too"))
		return
	}
	if _, err := netip.ParseAddr(host); host != "" && err != nil || strings.ContainsAny(k.Advertise, ":/ ") && !isIPv6(k.Advertise) {
		w.add(invalidConfig("cluster.listen", fmt.Sprintf("%q, advertise %q", k.Listen, k.Advertise), "use an IP address for listen, and a host name or an IP address without a port for advertise"))
	}
	for i, a := range k.Join {
		if strings.Contains(a, "://") {
			_, err := registry.Parse(a)
			w.addFrom(fmt.Sprintf("cluster.join[%d]", i), err)
			continue
		}
		if h, p, err := net.SplitHostPort(a); err != nil || h == "" || p == "" {
			w.add(invalidConfig(fmt.Sprintf("cluster.join[%d]", i), fmt.Sprintf("%q", a), "use host:port, like 10.0.0.7:7946, or the address of a registry, like etcd://10.0.0.5:2379/autoglm"))
		}
	}
	w.when(k.Expect < 0 || k.Expect > expectMax, "cluster.expect", k.Expect, "use 0 to %d", expectMax)
	w.when(k.Expect > 1 && len(k.Join) == 0, "cluster.expect", fmt.Sprintf("%d, but no other node is set", k.Expect), "set the addresses of other nodes with --join")
}

func isIPv6(s string) bool {
	ip, err := netip.ParseAddr(s)
	return err == nil && ip.Is6()
}

func loopbackHost(host string) bool {
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

func (c *Config) checkModel(w *wrong) {
	m := c.Model
	w.when(m.Path != "" && c.embedded() && !namesModel(m.Path), "model.path", m.Path+", which is not a readable file",
		"%s; or remove the setting to use the shipped model", modelForms)
	w.when(m.Workers < 0 || m.Workers > 64, "model.workers", m.Workers, "use 1 to 64, or 0 to let the node plan it")
	w.when(m.Slots < 0 || m.Slots > 256, "model.slots", m.Slots, "use 1 to 256, or 0 to let the node plan it")
	w.when(m.Ctx < 0 || m.Ctx == 1, "model.ctx", m.Ctx, "use at least 2, or 0 to let the node plan it")
	w.when(m.Threads < 0 || m.Threads > 1024, "model.threads", m.Threads, "use 1 to 1024, or 0 to let the node plan it")
	for i, name := range m.PassEnv {
		w.when(process.CheckEnvName(name) != nil, fmt.Sprintf("model.pass_env[%d]", i), fmt.Sprintf("%q", name), "use a name like AWS_REGION, or AWS_* for all names with this prefix; AUTOGLM_… is not allowed")
	}
	for i, name := range m.Allowed {
		w.when(name != anyCommand && process.Preset(name) == nil, fmt.Sprintf("model.allowed_commands[%d]", i), name, "use %s or %s", strings.Join(process.Presets(), ", "), anyCommand)
	}
	for field, d := range map[string]time.Duration{"model.load_timeout": m.LoadTimeout, "model.hang_after": m.HangAfter,
		"model.stop_timeout": m.StopTimeout, "model.restart_delay": m.RestartDelay, "model.restart_max": m.RestartMax} {
		if d <= 0 {
			w.add(invalidConfig(field, d, "use more than 0s"))
		}
	}
}

func (c *Config) embedded() bool {
	return slices.ContainsFunc(c.Engines, func(e EngineConfig) bool { return e.URL == EngineEmbedded })
}

func (c *Config) checkTask(w *wrong) {
	b, t, s := c.Batch, c.Task, c.Store
	_, err := c.Scheduling.Policy()
	w.add(err)
	_, err = c.Scheduling.Hedging()
	w.add(err)
	w.when(b.SizeMax < 1 || b.SizeMax > 4096, "batch.size_max", b.SizeMax, "use 1 to 4096")
	w.when(b.TokensMax < 1, "batch.tokens_max", b.TokensMax, "use 1 or more")
	w.when(b.AgeMax < 0, "batch.age_max", b.AgeMax, "use 0s or more")
	w.when(t.Timeout < 0 || t.Timeout > t.TimeoutMax, "task.timeout", t.Timeout, "use 0s to task.timeout_max, which is %v", t.TimeoutMax)
	w.when(t.TimeoutMax <= 0, "task.timeout_max", t.TimeoutMax, "use more than 0s")
	w.when(t.LeaseMargin < time.Second, "task.lease_margin", t.LeaseMargin, "use 1s or more: the answer must be stored before the lease expires")
	w.when(t.Attempts < 1 || t.Attempts > 100, "task.attempts", t.Attempts, "use 1 to 100")
	w.when(t.BackoffMin <= 0 || t.BackoffMin > t.BackoffMax, "task.backoff_min", t.BackoffMin, "use more than 0s and at most task.backoff_max, which is %v", t.BackoffMax)
	w.when(t.RetryShare < 0 || t.RetryShare > 100, "task.retry_percent", t.RetryShare, "use 1 to 100, or 0 for no limit")
	w.when(t.RetryFloor < 1, "task.retry_floor", t.RetryFloor, "use 1 or more")
	w.when(t.RetryWindow < time.Second || t.RetryWindow > time.Hour, "task.retry_window", t.RetryWindow, "use 1s to 1h")
	w.when(t.SlowFactor < 1, "task.slow_factor", t.SlowFactor, "use 1 or more")
	w.when(t.MovesMax < 1, "task.moves_max", t.MovesMax, "use 1 or more")
	w.when(t.AsleepAfter <= 0, "task.asleep_after", t.AsleepAfter, "use more than 0s")
	w.when(s.InFlightCount < 1, "store.in_flight_count", s.InFlightCount, "use 1 or more")
	w.when(s.InFlightBytes < 8<<20, "store.in_flight_bytes", s.InFlightBytes, "use 8MiB or more")
	w.when(s.MemTable < 16<<20, "store.memtable", s.MemTable, "use 16MiB or more")
	w.when(s.OpenTimeout <= 0, "store.open_timeout", s.OpenTimeout, "use more than 0s")
}

func (c *Config) checkSource(w *wrong) {
	s := c.Source
	for i, d := range s.AllowedDirs {
		if !filepath.IsAbs(d) {
			w.add(invalidConfig(fmt.Sprintf("source.allowed_dirs[%d]", i), fmt.Sprintf("%q", d), "use an absolute path"))
		}
	}
	w.when(s.SizeMax < 1 || s.SizeMax > 1<<30, "source.size_max", s.SizeMax, "use 1 byte to 1GiB")
	w.when(s.Timeout <= 0, "source.timeout", s.Timeout, "use more than 0s")
	w.when(s.RedirectsMax < 0 || s.RedirectsMax > 20, "source.redirects_max", s.RedirectsMax, "use 0 to 20")
	_, err := ParseNets("source.allowed_nets", s.AllowedNets)
	w.add(err)
}

func (c *Config) checkTools(w *wrong) {
	t := c.Tools
	w.when(t.HTTPConcurrency < 0 || t.HTTPConcurrency > 4096, "tools.http_concurrency", t.HTTPConcurrency, "use 1 to 4096, or 0 to disable HTTP steps")
	w.when(t.WasmMemoryMax < task.WasmMemory<<20 || t.WasmMemoryMax > task.WasmMemoryMax<<20, "tools.wasm_memory_max", t.WasmMemoryMax, "use %dMiB (the default of a step) to %dMiB", task.WasmMemory, task.WasmMemoryMax)
	w.when(t.WasmConcurrency < 0 || t.WasmConcurrency > 1024, "tools.wasm_concurrency", t.WasmConcurrency, "use 1 to 1024, or 0 for one per processor")
	w.when(t.WasmDir != "" && !filepath.IsAbs(t.WasmDir), "tools.wasm_dir", fmt.Sprintf("%q", t.WasmDir), "use an absolute path")
	_, err := ParseNets("tools.allowed_nets", t.AllowedNets)
	w.add(err)
	t.MCPServers.check(w)
}

func (c *Config) checkCallback(w *wrong) {
	cb := c.Callback
	if cb.Secret != "" {
		key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(cb.Secret.Reveal(), "whsec_"))
		w.when(cb.SecretFile != "", "callback.secret_file", cb.SecretFile, "set either callback.secret or callback.secret_file")
		w.when(err != nil || len(key) < 24 || len(key) > 64, "callback.secret", "not a valid Standard Webhooks secret", "use whsec_ followed by the base64 of 24 to 64 random bytes")
	}
	w.when(cb.Attempts < 1 || cb.Attempts > 10, "callback.attempts", cb.Attempts, "use 1 to 10")
	w.when(cb.Timeout <= 0, "callback.timeout", cb.Timeout, "use more than 0s")
	w.when(cb.InFlight < 1 || cb.InFlight > 4096, "callback.in_flight", cb.InFlight, "use 1 to 4096")
	_, err := ParseNets("callback.allowed_nets", cb.AllowedNets)
	w.add(err)
}

func (c *Config) checkEncryption(w *wrong) {
	e := c.Encryption
	w.when(e.KeyFile != "" && e.Key != "", "encryption.key_file", fmt.Sprintf("%q", e.KeyFile), "set either encryption.key or encryption.key_file")
	w.when(e.Standby && e.KeyFile == "" && e.Key == "", "encryption.standby", e.Standby, "set encryption.key_file too")
}

// ParseNets reads addresses and networks.
func ParseNets(field string, nets []string) (ps []netip.Prefix, err error) {
	for i, n := range nets {
		if a, err := netip.ParseAddr(n); err == nil {
			ps = append(ps, netip.PrefixFrom(a, a.BitLen()))
			continue
		}
		p, err := netip.ParsePrefix(n)
		if err != nil {
			return nil, invalidConfig(fmt.Sprintf("%s[%d]", field, i), fmt.Sprintf("%q", n), "use an address like 10.1.2.3 or a network like 10.1.0.0/16")
		}
		ps = append(ps, p)
	}
	return ps, nil
}

// MemoryMaxMiB is what one call of a module may have, in MiB.
func (c *ToolsConfig) MemoryMaxMiB() int { return int(c.WasmMemoryMax >> 20) }

func (c *Config) checkBulk(w *wrong) {
	b := c.Bulk
	w.when(b.Window < 1 || b.Window > 1<<20, "bulk.window", b.Window, "use 1 to 1048576")
	w.when(b.DriversMax < 1 || b.DriversMax > 1024, "bulk.drivers_max", b.DriversMax, "use 1 to 1024")
	w.when(len(c.Webhook.URLs) > webhooksMax, "webhook.urls", len(c.Webhook.URLs), "use at most %d URLs", webhooksMax)
	for _, u := range c.Webhook.URLs {
		if err := (&task.Spec{Prompt: "x", CallbackURL: u}).Validate(); err != nil || u == "" {
			w.add(invalidConfig("webhook.urls", u, "use the form http(s)://host[:port]/path"))
		}
	}
}

func (c *Config) checkFiles(w *wrong) {
	w.when(c.Files.StaleAfter < staleMin, "files.stale_after", c.Files.StaleAfter, "use at least %v", staleMin)
	w.when(c.Files.BytesMax > math.MaxInt64, "files.bytes_max", c.Files.BytesMax, "use at most 8EiB, or 0 for no limit")
}

func (c *Config) checkRetention(w *wrong) {
	r := c.Retention
	ages := map[string]time.Duration{"tasks": r.Tasks, "batches": r.Batches, "files": r.Files, "audit": r.Audit, "answers": r.Answers}
	for name, d := range ages {
		w.when(d != 0 && d < keepMin, "retention."+name, d, "use at least %v, or 0 to disable deletion", keepMin)
	}
}

func (c *Config) checkSink(w *wrong) {
	for i, d := range c.Sink.AllowedDirs {
		if !filepath.IsAbs(d) || filepath.Clean(d) == "/" {
			w.add(invalidConfig(fmt.Sprintf("sink.allowed_dirs[%d]", i), fmt.Sprintf("%q", d), "use an absolute path other than /"))
		}
	}
	checkHosts(w, "sink", c.Sink.SecretsDir, c.Sink.Allow)
}

func (c *Config) checkBroker(w *wrong) { checkHosts(w, "broker", c.Broker.SecretsDir, c.Broker.Allow) }

// checkHosts checks the settings secrets_dir and allow of a group.
func checkHosts(w *wrong, group, secretsDir string, allow []string) {
	if secretsDir != "" && (!filepath.IsAbs(secretsDir) || filepath.Clean(secretsDir) == "/") {
		w.add(invalidConfig(group+".secrets_dir", fmt.Sprintf("%q", secretsDir), "use an absolute path other than /"))
	}
	for i, h := range allow {
		if h == "" || strings.ContainsAny(h, "*@? ") || strings.Contains(h, "://") || strings.Contains(h, "/") && !filepath.IsAbs(h) {
			w.add(invalidConfig(fmt.Sprintf("%s.allow[%d]", group, i), fmt.Sprintf("%q", h), "use a host, host:port or the absolute path of a socket's folder; patterns are not supported"))
		}
	}
}
