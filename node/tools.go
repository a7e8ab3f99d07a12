package node

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/node/member"

	_ "github.com/open-autoglm/autoglm/actors/report/compose" // the flow of reports

	// The kinds of tools, one line for each. See package tool.
	_ "github.com/open-autoglm/autoglm/actors/tool/httptool"   // http
	_ "github.com/open-autoglm/autoglm/actors/tool/looptool"   // loop
	_ "github.com/open-autoglm/autoglm/actors/tool/mcptool"    // mcp
	_ "github.com/open-autoglm/autoglm/actors/tool/question"   // the flow of a task with a collection
	_ "github.com/open-autoglm/autoglm/actors/tool/searchtool" // search
	_ "github.com/open-autoglm/autoglm/actors/tool/wasmtool"   // wasm
)

const (
	spareOf  = 8 // one tenant leaves one of so many slots of a tool to others: its URLs may all hang, and its modules loop, until their time-outs
	spareMin = 4 // of so many slots it leaves one, too; of fewer none, as that would be too much for who is alone
)

// spare is how many of a tool's slots one tenant leaves to others.
func spare(slots int) int {
	if slots < spareMin {
		return 0
	}
	return max(slots/spareOf, 1)
}

// configureTools passes the settings to the tools.
func (n *Node) configureTools(c *config.ToolsConfig) error {
	nets, err := config.ParseNets("tools.allowed_nets", c.AllowedNets)
	if err != nil {
		return err
	}
	n.toolHost.Configure(tool.Settings{Egress: egress.Policy{AllowPrivate: c.AllowPrivate, Allow: nets},
		HTTPConcurrency: c.HTTPConcurrency, WasmDir: c.WasmDir, WasmConcurrency: c.WasmConcurrency, WasmMemoryMax: c.MemoryMaxMiB(),
		MCPServers: c.MCPServers.Resolved(), Log: n.log})
	return nil
}

// toolSlots returns the number of parallel calls of a kind on this node.
func (n *Node) toolSlots(k tool.Kind) int {
	slots := 0
	if k.Slots != nil {
		slots = k.Slots(n.toolHost.Settings())
	}
	return cmp.Or(slots, runtime.NumCPU())
}

// startTools makes what runs the tools of steps here: engines of their own, beside those of the table.
func (n *Node) startTools() (all []actors.Engine, err error) {
	if err := n.configureTools(&n.settings().Tools); err != nil {
		return nil, err
	}
	for _, k := range tool.Kinds() {
		if k.Open == nil { // The kind runs as a flow.
			continue
		}
		runner, err := k.Open(&n.toolHost)
		if err != nil {
			return nil, err
		}
		if runner == nil {
			continue
		}
		n.stops = append(n.stops, runner.Close)
		slots := n.toolSlots(k)
		all = append(all, actors.Engine{Engine: tool.NewEngine(k.Name, runner), Endpoints: []string{task.EndpointTool},
			Concurrency: slots, Spare: spare(slots)})
	}
	all = append(all, actors.Engine{Engine: tool.NewEngine(task.FlowKind, flow.NewRunner(&n.toolHost)),
		Endpoints: []string{task.EndpointTool}, Concurrency: flow.Slots, Spare: spare(flow.Slots)})
	n.tools = len(all)
	return all, nil
}

// resizeTools applies the settings of configureTools to the running engines.
func (n *Node) resizeTools() {
	for _, k := range tool.Kinds() {
		slots := n.toolSlots(k)
		n.sys.ResizeEngine(tool.EngineName(k.Name), slots, spare(slots))
	}
}

// addedTools returns the value of members.Member.Tools for this program.
func addedTools() string {
	var names []string
	for _, k := range task.AddedToolKinds() {
		names = append(names, k.Name)
	}
	return strings.Join(names, " ")
}

// admitTool refuses a step that a live node cannot read, or that its kind does not admit.
func (n *Node) admitTool(ctx context.Context, field string, t task.Tool) error {
	if n.member != nil && !task.IsStepField(t.Kind()) {
		if err := toolGate(n.svc.members(), t.Kind()); err != nil {
			return err
		}
	}
	return n.toolHost.Admit(ctx, field, t)
}

// flowGate refuses a feature that needs subtasks while a live node cannot run them.
func (n *Node) flowGate(what string) error {
	if n.member == nil {
		return nil
	}
	return member.VersionGate(n.svc.members(), member.LevelFlows, what)
}

// admitReport refuses a report that could only fail.
func (n *Node) admitReport(ctx context.Context, r *task.Report) error {
	if err := n.flowGate("a report"); err != nil {
		return err
	}
	return sqltool.AdmitTables(ctx, &n.toolHost, "report.tables", r.Tables)
}

// toolGate refuses an added kind of tool while a live node has not announced it. Such a node could
// become the owner of the task, or claim one of its other steps.
func toolGate(all []member.Known, kind string) error {
	lacking := slices.DeleteFunc(slices.Clone(all), func(m member.Known) bool { return slices.Contains(strings.Fields(m.Tools), kind) })
	return member.VersionGate(lacking, math.MaxInt, "a step of the kind "+kind) // No feature level replaces the kind.
}
