package node

import (
	"cmp"
	"runtime"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/node/config"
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

func wasmSlots(c *Config) int { return cmp.Or(c.Tools.WasmConcurrency, runtime.NumCPU()) }

// startTools makes what runs the tools of steps here: engines of their own, beside those of the table.
func (n *Node) startTools() (all []actors.Engine, err error) {
	c := n.settings().Tools
	nets, err := config.ParseNets("tools.allowed_nets", c.AllowedNets)
	if err != nil {
		return nil, err
	}
	if c.HTTPConcurrency > 0 {
		h := tool.NewHTTP(egress.Policy{AllowPrivate: c.AllowPrivate, Allow: nets})
		n.stops = append(n.stops, h.Close)
		all = append(all, actors.Engine{Engine: h, Endpoints: []string{task.EndpointTool}, Concurrency: c.HTTPConcurrency, Spare: spare(c.HTTPConcurrency)})
	}
	if c.WasmDir != "" {
		n.wasm = tool.NewWasm(c.WasmDir, tool.WithMemoryMax(c.MemoryMaxMiB()))
		n.stops = append(n.stops, n.wasm.Close)
		slots := wasmSlots(n.settings())
		all = append(all, actors.Engine{Engine: n.wasm, Endpoints: []string{task.EndpointTool}, Concurrency: slots, Spare: spare(slots)})
	}
	n.tools = len(all)
	return all, nil
}
