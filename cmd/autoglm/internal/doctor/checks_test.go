package doctor

import (
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/engines"
	"github.com/open-autoglm/autoglm/node/hub"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A verdict is the findings that facts should lead to: the level and the beginning of the text of each, and what its fix has in it.
type verdict struct {
	found []Finding
	want  []string // LEVEL TEXT, or LEVEL TEXT → FIX
}

func judge(t *testing.T, cases map[string]verdict) {
	t.Helper()
	for name, c := range cases {
		require.Len(t, c.found, len(c.want), "%s: %+v", name, c.found)
		for i, want := range c.want {
			text, fix, _ := strings.Cut(want, " → ")
			f := c.found[i]
			require.True(t, strings.HasPrefix(string(f.Level)+" "+f.Text, text), "%s: want %s, got %s %s", name, text, f.Level, f.Text)
			require.Contains(t, f.Fix, fix, name)
			require.Equal(t, f.Level == OK, f.Fix == "", "%s: everything but ok has a fix: %+v", name, f)
		}
	}
}

func settings(change func(*node.Config)) *node.Config {
	c := node.Default()
	c.Model.Workers = 2
	change(&c)
	return &c
}

func TestSettings(t *testing.T) {
	same := func(*node.Config) {}
	roomy := machine{Memory: 8 << 30, Processors: 4, OpenFiles: 65536}
	wrong := errors.Join(fault.New(fault.Invalid, "config", "task.attempts", "is 0").WithRemedy("use 1 to 100"), fault.New(fault.Invalid, "config", "shards", "is -1").WithRemedy("use 1 to 1024"))
	judge(t, map[string]verdict{
		"fit":             {checkSettings(settings(same), nil, nil, roomy), []string{"ok valid"}},
		"unknown machine": {checkSettings(settings(same), nil, nil, machine{}), []string{"ok valid"}},
		"two wrong":       {checkSettings(settings(same), nil, wrong, roomy), []string{"problem task.attempts is 0 → use 1 to 100", "problem shards is -1 → use 1 to 1024"}},
		"no file":         {checkSettings(nil, nil, fault.New(fault.NotFound, "config", "x.yaml", "file does not exist").WithRemedy("create one"), roomy), []string{"problem x.yaml: file does not exist → create one"}},
		"a slip":          {checkSettings(settings(same), []string{"AUTOGLM_DATADIR"}, nil, roomy), []string{"warning the environment variable AUTOGLM_DATADIR → AUTOGLM_DATA_DIR"}},
		"no setting":      {checkSettings(settings(same), []string{"AUTOGLM_QWERTZUIOP"}, nil, roomy), []string{"warning the environment variable AUTOGLM_QWERTZUIOP → unset"}},
		"memory_limit":    {checkSettings(settings(func(c *node.Config) { c.MemoryLimit = 2 << 30 }), nil, nil, machine{Memory: 2 << 30}), []string{"warning memory_limit is 2GiB, but the node can use only 2 GiB → at most 1536MiB"}},
		"a container": {checkSettings(settings(func(c *node.Config) { c.Model.Workers = 64 }), nil, nil, roomy),
			[]string{"warning the embedded engines use 64 threads, but the node can use only 4 processors → so that the node plans"}},
		"another engine":   {checkSettings(settings(func(c *node.Config) { c.Model.Workers, c.Engines[0].URL = 64, "http://gpu" }), nil, nil, roomy), []string{"ok valid"}},
		"few files":        {checkSettings(settings(same), nil, nil, machine{OpenFiles: 1024}), []string{"warning the node can open only 1024 files → LimitNOFILE"}},
		"nodes that agree": {checkAgreement(&wire.Cluster{}), nil},
		"while they run": {checkAgreement(&wire.Cluster{Differences: []wire.Difference{{Setting: "callback.attempts", Values: map[string]string{"a": "4", "b": "3"}}}}),
			[]string{"warning callback.attempts differs between nodes: 3 on b; 4 on a → autoglm config set callback.attempts=VALUE"}},
		"nodes that differ": {checkAgreement(&wire.Cluster{Differences: []wire.Difference{{Setting: "model.name", Values: map[string]string{"a": "glm", "b": "", "c": "glm"}}}}),
			[]string{`warning model.name differs between nodes: "" on b; glm on a, c → autoglm config set model.name`}},
	})
}

func TestPlansAndGPUs(t *testing.T) {
	plan := engines.Plan{Layout: process.Layout{Workers: 1, Threads: 2, Slots: 2, Ctx: 4096, Weights: 2e9}}
	short := plan
	short.Shortage = "the model needs 28.0 GB"
	missing := fault.New(fault.NotFound, "gpu", "", "llama-server is not installed").WithRemedy("install it")
	t.Setenv(hub.CacheEnv, t.TempDir())
	judge(t, map[string]verdict{
		"a plan": {[]Finding{checkPlan("e", plan, nil)},
			[]string{"ok engine e: 1 worker with 2 threads, 2 slots of 4096 tokens, about 2.0 GB"}},
		"too little": {[]Finding{checkPlan("e", short, nil)}, []string{"warning engine e: the model needs 28.0 GB → reduce workers"}},
		"not pulled": {planFindings(t.Context(), settings(func(c *node.Config) { c.Model.Path = "owner/repo" })),
			[]string{"warning engine embedded: the model owner/repo has not been pulled → autoglm model pull owner/repo"}},
		"shipped": {planFindings(t.Context(), settings(func(*node.Config) {})), nil},
		"unused GPU": {checkGPU("e", "AMD", false, false, missing),
			[]string{"warning engine e does not use the GPU (AMD): llama-server is not → install it"}},
		"gpu: none": {checkGPU("e", "AMD", true, false, nil),
			[]string{"ok engine e does not use the GPU (AMD), because it has gpu: none"}},
		"tiny model": {checkGPU("e", "AMD", false, true, nil),
			[]string{"ok engine e does not use the GPU (AMD), because its model is too small"}},
		"GPU is used": {checkGPU("e", "AMD", false, false, nil), nil},
	})
}

func TestClocks(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 300e6, time.UTC)
	said := func(d time.Duration) []server { // as HTTP says it: whole seconds
		return []server{{URL: "http://a", Time: heard{Sent: at, Said: at.Add(d).Truncate(time.Second), Received: at.Add(40 * time.Millisecond)}}}
	}
	node := func(seconds float64) *wire.Cluster {
		return &wire.Cluster{Node: "a", Members: []wire.Node{{Name: "a"}, {Name: "b", ClockOffset: &seconds}}}
	}
	judge(t, map[string]verdict{
		"not known":          {checkClocks(syncUnknown, nil, nil), []string{"skipped this system → date and time"}},
		"synchronised":       {checkClocks(syncYes, nil, nil), []string{"ok the clock of this machine"}},
		"free running":       {checkClocks(syncNo, nil, nil), []string{"warning the clock of this machine is not synchronised → timedatectl"}},
		"the same":           {checkClocks(syncYes, said(0), node(0)), []string{"ok this machine and the nodes"}},
		"within the seconds": {checkClocks(syncYes, said(900*time.Millisecond), node(-0.9)), []string{"ok this machine and the nodes"}},
		"behind":             {checkClocks(syncYes, said(-5*time.Second), nil), []string{"warning the clock of the server http://a is 4.3s behind that of this machine → timedatectl"}},
		"ahead":              {checkClocks(syncYes, said(5*time.Second), nil), []string{"warning the clock of the server http://a is 4.7s ahead of that of this machine → timedatectl"}},
		"far ahead":          {checkClocks(syncYes, said(time.Hour), nil), []string{"problem the clock of the server http://a is 59m59.7s ahead → timedatectl"}},
		"between nodes":      {checkClocks(syncYes, nil, node(-90)), []string{"problem the clock of node b is 1m30s behind that of node a → timedatectl"}},
	})
}

func TestDisks(t *testing.T) {
	with := func(change func(*disk)) []Finding {
		d := disk{Dir: "data", Tried: "/srv", Kind: "ext4", Free: 8 << 30, Reserve: 1 << 30, Sync: time.Millisecond}
		change(&d)
		return checkDisk(d)
	}
	denied := &fs.PathError{Op: "open", Path: "/srv/x", Err: syscall.EACCES}
	judge(t, map[string]verdict{
		"good":                 {with(func(*disk) {}), []string{"ok data: 8 GiB free, 1.00 ms"}},
		"below the reserve":    {with(func(d *disk) { d.Free = 1 << 29 }), []string{"problem the disk of data has 512 MiB free → retention"}},
		"almost":               {with(func(d *disk) { d.Free = 3 << 29 }), []string{"warning the disk of data has 1.5 GiB free → retention"}},
		"memory":               {with(func(d *disk) { d.Kind = "tmpfs" }), []string{"problem data is on a file system of type tmpfs → --data-dir"}},
		"a network":            {with(func(d *disk) { d.Kind = "nfs" }), []string{"warning data is on a file system of type nfs → local disk"}},
		"slow":                 {with(func(d *disk) { d.Sync = 30 * time.Millisecond }), []string{"warning the disk of data needs 30 ms → SSD"}},
		"not ours":             {with(func(d *disk) { d.Err = denied }), []string{"problem data_dir data cannot be used: open /srv/x: permission denied → chown -R $(id -u) /srv"}},
		"of a node that works": {with(func(d *disk) { d.Err, d.Used = denied, true }), []string{"skipped only the user of the node → as that user"}},
		"a file":               {with(func(d *disk) { d.Err = errors.New("/srv is not a folder") }), []string{"problem data_dir data cannot be used: /srv is not a folder → --data-dir"}},
		"nodes": {checkDisks(&wire.Cluster{Members: []wire.Node{{Name: "a", Disk: wire.Disk{FreeBytes: 9, ReserveBytes: 1}}, {Name: "b", Disk: wire.Disk{FreeBytes: 9, ReserveBytes: 1, Full: true}}, {Name: "gone"}}}),
			[]string{"problem the disk of node b has 9 B free → "}},
		"good nodes": {checkDisks(&wire.Cluster{Members: []wire.Node{{Name: "a", Disk: wire.Disk{FreeBytes: 9, ReserveBytes: 1}}}}), []string{"ok 1 node"}},
	})
}

func TestPorts(t *testing.T) {
	c := settings(func(c *node.Config) { c.Cluster.Identity, c.HTTP.Listen = "x", "0.0.0.0:8080" })
	var all []string
	for _, p := range portsOf(c) {
		all = append(all, p.Setting+" "+p.Network+" "+p.Address)
	}
	require.Equal(t, []string{"http.listen tcp 0.0.0.0:8080", "cluster.listen udp 0.0.0.0:7946", "cluster.listen tcp 0.0.0.0:7946", "cluster.listen tcp 0.0.0.0:7947", "cluster.listen tcp 0.0.0.0:7948"}, all)
	require.Empty(t, portsOf(settings(func(c *node.Config) { c.HTTP.Listen = "127.0.0.1:0" })))

	one := func(err error, owner string, own bool) []Finding {
		return checkPorts([]port{{Setting: "http.listen", Network: "tcp", Address: ":80", Err: err, Owner: owner, Own: own}})
	}
	judge(t, map[string]verdict{
		"free":             {one(nil, "", false), []string{"ok free: :80"}},
		"the node's":       {one(syscall.EADDRINUSE, "", true), []string{"ok used by the node: :80"}},
		"somebody's":       {one(syscall.EADDRINUSE, "", false), []string{"problem :80 (http.listen) is used by another program → --http"}},
		"nginx's":          {one(syscall.EADDRINUSE, "nginx (process 7)", false), []string{"problem :80 (http.listen) is used by nginx (process 7) → --http"}},
		"another machine":  {one(syscall.EADDRNOTAVAIL, "", false), []string{"problem :80 (http.listen) is not an address of this machine → 0.0.0.0"}},
		"privileged":       {one(syscall.EACCES, "", false), []string{"problem this user may not listen on :80 (http.listen) → CAP_NET_BIND_SERVICE"}},
		"something else":   {one(syscall.EMFILE, "", false), []string{"problem :80 (http.listen) cannot be used: too many open files → --http"}},
		"any that is free": {checkPorts(nil), []string{"ok the node chooses free ports"}},
		"of gossip":        {checkPorts([]port{{Setting: "cluster.listen", Network: "udp", Address: ":7946", Err: syscall.EADDRINUSE}}), []string{"problem udp :7946 (cluster.listen) is used → --cluster-listen"}},
	})
}

func TestCertificates(t *testing.T) {
	now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	days := func(n int) time.Time { return now.AddDate(0, 0, n) }
	judge(t, map[string]verdict{
		"none":        {checkCertificates(nil, now), []string{"ok not needed"}},
		"good":        {checkCertificates([]certificate{{File: "a", End: days(90)}, {File: "b", End: days(60)}}, now), []string{"ok valid until 2026-04-30"}},
		"ends soon":   {checkCertificates([]certificate{{File: "a", End: days(20)}}, now), []string{"warning a expires on 2026-03-21 → renew"}},
		"ended":       {checkCertificates([]certificate{{File: "a", End: days(-1)}}, now), []string{"problem a expired on 2026-02-28 → renew"}},
		"too early":   {checkCertificates([]certificate{{File: "a", Begins: days(1), End: days(90)}}, now), []string{"problem a is not valid before → clock"}},
		"another key": {checkCertificates([]certificate{{Err: unusable("a", "b", errors.New("the key is of another one"))}}, now), []string{"problem http.tls_cert: a and b cannot be used: the key is of another one → PEM"}},
		"other name":  {checkCertificates([]certificate{{File: "a", End: days(90), Lacks: []string{"db.example"}}}, now), []string{"warning a is not valid for db.example → --api-names db.example"}},
		"loose": {checkCertificates([]certificate{{File: "a", End: days(90), Loose: fault.New(fault.Refused, "config", "http.tls_key", "others can read it").WithRemedy("chmod 600")}}, now),
			[]string{"warning http.tls_key: others can read it → chmod"}},
		"of nodes": {checkExpiry(&wire.Cluster{Members: []wire.Node{{Name: "a", Certificates: map[string]time.Time{"node": days(90), "api": days(3)}}}}, now),
			[]string{`warning certificate "api" of node a expires on 2026-03-04 → renew`}},
		"of old nodes": {checkExpiry(&wire.Cluster{Members: []wire.Node{{Name: "a"}}}, now), []string{"ok the nodes report no certificates"}},
	})
}

func TestEngines(t *testing.T) {
	refuses := func(status, keyEnv string) []Finding {
		return checkEngines([]probedEngine{{Name: "gpu:1", KeyEnv: keyEnv,
			Err: fault.New(fault.Refused, "infer.http", "gpu:1", "the engine answered %s: no", status)}})
	}
	nodes := func(es ...wire.Engine) []Finding {
		return checkEnginesOf(&wire.Cluster{Members: []wire.Node{{Name: "a", Engines: append(es, wire.Engine{Name: "tools-http", Healthy: true})}}})
	}
	good, bad := wire.Engine{Name: "x", Healthy: true}, wire.Engine{Name: "y", Reason: "the engine answered 401: bad key"}
	judge(t, map[string]verdict{
		"answers":         {checkEngines([]probedEngine{{Name: "x", Listed: []string{"m"}}}), []string{"ok usable: x"}},
		"none":            {checkEngines(nil), []string{"ok this node runs no engine"}},
		"401, no key":     {refuses("401", ""), []string{"problem engine gpu:1: the engine answered 401: no → api_key_env"}},
		"401, with a key": {refuses("401", "ENGINE_KEY"), []string{"problem engine gpu:1 → ENGINE_KEY"}},
		"402":             {refuses("402", ""), []string{"problem engine gpu:1 → add credit"}},
		"404":             {refuses("404", ""), []string{"problem engine gpu:1 → /v1"}},
		"429":             {refuses("429", ""), []string{"problem engine gpu:1 → quota"}},
		"500":             {refuses("500", ""), []string{"problem engine gpu:1 → start the engine"}},
		"no list, but configured": {checkEngines([]probedEngine{{Name: "x", Models: []string{"m"},
			Err: errors.New("the engine answered 404: no")}}),
			[]string{"ok usable: x"}},
		"another model": {checkEngines([]probedEngine{{Name: "x", Models: []string{"m", "n"}, Listed: []string{"n", "o"}}}),
			[]string{"warning engine x does not list the configured model m → n, o"}},

		"nodes without":  {nodes(), []string{"problem no node has an engine → autoglm model load"}},
		"healthy":        {nodes(good), []string{"ok healthy: 1 engine"}},
		"one is down":    {nodes(good, bad), []string{"warning engine y of node a is down: the engine answered 401: bad key → api_key_env"}},
		"all are down":   {nodes(bad), []string{"problem engine y of node a is down → api_key_env"}},
		"without credit": {nodes(good, wire.Engine{Name: "z", Refuses: true, Reason: "the engine's account has no credit: x"}), []string{"warning engine z of node a refuses requests → add credit"}},
	})
}

func TestVersions(t *testing.T) {
	nodes := func(versions ...string) *wire.Cluster {
		v := &wire.Cluster{}
		for i, x := range versions {
			v.Members = append(v.Members, wire.Node{Name: string(rune('a' + i)), Version: x, State: "alive"})
		}
		return v
	}
	removed := nodes("2", "1")
	removed.Members[1].State = "gone"
	judge(t, map[string]verdict{
		"the same":      {checkVersions("2", nodes("2", "2")), []string{"ok command and nodes have version 2"}},
		"mixed":         {checkVersions("2", nodes("2", "1", "2")), []string{"warning the nodes have different versions: 1 on b; 2 on a, c → upgrade"}},
		"old command":   {checkVersions("1", nodes("2", "2")), []string{"warning this command has version 1, the nodes have 2 → install version 2"}},
		"removed":       {checkVersions("2", removed), []string{"ok command and nodes have version 2"}},
		"new folder":    {checkFolder("data", persistence.Folder{}, nil), []string{"ok data has no data yet"}},
		"folder":        {checkFolder("data", persistence.Folder{Exists: true, Shards: 16}, nil), []string{"ok this program can open data, which has 16 shards"}},
		"newer program": {checkFolder("data", persistence.Folder{}, fault.New(fault.Invalid, "store.open", "data", "has format 9").WithRemedy("use the version that created it")), []string{"problem data has format 9 → use the version"}},
	})
}

func TestCluster(t *testing.T) {
	lead := &wire.Lead{Node: "a"}
	held := []wire.Shard{{Replicas: []wire.Replica{{Node: "a"}, {Node: "b"}}}}
	good := wire.Redundancy{Whole: true, Text: "any one node can be stopped"}
	judge(t, map[string]verdict{
		"whole":           {checkCluster(&wire.Cluster{Coordinator: lead, Redundancy: good}), []string{"ok any one node can be stopped"}},
		"no quorum":       {checkCluster(&wire.Cluster{Redundancy: wire.Redundancy{Unowned: 3, Text: "3 shards have no owner"}}), []string{"problem the cluster has no coordinator → start", "problem 3 shards have no owner → autoglm cluster shards"}},
		"a copy is late":  {checkCluster(&wire.Cluster{Coordinator: lead, Redundancy: wire.Redundancy{Under: 1, Text: "wait"}}), []string{"warning wait → --wait"}},
		"a node is down":  {checkCluster(&wire.Cluster{Coordinator: lead, Shards: held, Members: []wire.Node{{Name: "b", State: "gone"}}, Redundancy: good}), []string{"problem node b is down or not connected, and has copies of 1 shard → systemctl start"}},
		"one was removed": {checkCluster(&wire.Cluster{Coordinator: lead, Shards: held, Members: []wire.Node{{Name: "c", State: "gone"}}, Redundancy: good}), []string{"ok any"}},
		"cut off":         {checkCluster(&wire.Cluster{Node: "a", Coordinator: lead, Members: []wire.Node{{Name: "b", State: "alive", Error: "timeout"}}, Redundancy: good}), []string{"problem node b does not answer node a: timeout → ports"}},

		"a server is down": {checkServers([]server{{URL: "http://a", Down: fault.New(fault.Unavailable, "client", "", "connection refused").WithRemedy("autoglm serve")}}), []string{"problem http://a does not answer: connection refused → autoglm serve"}},
		"it starts":        {checkServers([]server{{URL: "http://a", Health: wire.Health{Status: wire.HealthStarting, Reason: "waiting"}}}), []string{"warning http://a is starting: waiting → journalctl"}},
		"it is not ready":  {checkServers([]server{{URL: "http://a", Health: wire.Health{Status: "not ready", Reason: "late"}}}), []string{"warning http://a is not ready: late → cluster status"}},
		"it wants a key": {checkServers([]server{{URL: "http://a", Health: wire.Health{Status: "ok"}, Err: fault.New(fault.Refused, "access", "", "API key required").WithRemedy("use --api-key-file")}}),
			[]string{"skipped http://a does not show the cluster: API key required → --api-key-file"}},
		"it is well": {checkServers([]server{{URL: "http://a", Health: wire.Health{Status: "ok"}}}), nil},
	})
}
