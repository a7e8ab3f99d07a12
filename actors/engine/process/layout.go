package process

import (
	"cmp"
	"fmt"

	"github.com/open-autoglm/autoglm/actors/engine/process/gguf"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Demand is the input of PlanLayout: a model, the resources that it may use, and the user's
// settings.
type Demand struct {
	Weights int64 // bytes of the model's files
	Shape   gguf.Shape

	Memory int64  // bytes available for all workers together; 0 if unknown
	CPUs   int    // processors available for all workers together
	Limits Limits // of each worker
	GPU    bool   // one server computes on a GPU, and Memory includes the GPU's memory

	Workers, Threads, Slots, Ctx int // explicit settings; 0 leaves the value to PlanLayout
}

// Layout is how an engine runs a model.
type Layout struct {
	Workers  int
	Threads  int  // of each worker; 0 on a GPU
	Adaptive bool // Threads is an upper bound: the worker uses fewer threads on a busy machine
	Slots    int  // of each worker
	Ctx      int  // tokens of each slot

	Weights int64 // bytes that the workers share
	Private int64 // estimated bytes of all workers in addition to Weights: caches and buffers

	// Shortage is set if explicit settings need more memory than there is. It contains both
	// figures.
	Shortage string
}

const (
	tinyWeightsMax = 16 << 20 // a model of this size is faster in processes of one thread each
	tinySlots      = 16
	cpuSlotsMax    = 8 // more slots make each answer slower on processors, and gain little in total
	gpuSlotsMax    = 16

	ctxMin     = 1024 // a model is refused if one slot of this size does not fit
	ctxDefault = 4096
	ctxLong    = 8192 // for models whose cache is small compared with their weights

	cacheAllowance = 3 << 29 // the caches may take this much, or as much as the weights
	cpusPerWorker  = 16      // the threads of a worker wait for each other, so more of them gain little
	autoWorkersMax = 4

	workerBytes = 48 << 20 // of an idle worker without its model
	batchTokens = 512      // that a worker computes at once
)

// Tiny reports whether a model with so many bytes of weights is too small for threads or a GPU.
func Tiny(weights int64) bool { return weights <= tinyWeightsMax }

// PlanLayout chooses the values that d leaves open. It never changes an explicit setting. It
// returns an error if the model does not fit, unless both Slots and Ctx are explicit.
func PlanLayout(d Demand) (Layout, error) {
	d.CPUs = max(d.CPUs, 1)
	if Tiny(d.Weights) {
		return d.planTiny(), nil
	}
	l := Layout{Workers: max(d.Workers, 1), Slots: max(d.Slots, 1), Ctx: cmp.Or(d.Ctx, d.trained(ctxDefault)), Weights: d.Weights}
	for d.Ctx == 0 && l.Ctx > ctxMin && d.shortage(d.withEmbeddings(l)) != "" {
		l.Ctx = max(l.Ctx/2, ctxMin)
	}
	if l.Shortage = d.shortage(l); l.Shortage != "" && (d.Slots == 0 || d.Ctx == 0) {
		return Layout{}, fault.New(fault.Invalid, "process.layout", "", "%s", l.Shortage).WithRemedy("%s", d.remedy(l))
	}
	if l.Shortage == "" {
		l = d.grow(l)
	}
	if !d.GPU {
		l.Threads = cmp.Or(d.Threads, limitCPUs(d.CPUs/l.Workers, d.Limits.CPU))
		l.Adaptive = d.Threads == 0 && l.Threads > 1
	}
	l.Private = int64(l.Workers) * d.private(l)
	return l, nil
}

// withEmbeddings adds the slot that glm-worker allocates for the first embedding request to a chat
// model. The planned context leaves room for it, and so does affordable. A model is not refused
// because of it, since most chat models never get such a request.
func (d Demand) withEmbeddings(l Layout) Layout {
	if !d.GPU && !d.Shape.Embedding {
		l.Slots++
	}
	return l
}

// planTiny gives each processor a worker, as far as memory allows.
func (d Demand) planTiny() Layout {
	l := Layout{Threads: max(d.Threads, 1), Slots: cmp.Or(d.Slots, tinySlots), Ctx: cmp.Or(d.Ctx, d.trained(ctxDefault)),
		Weights: d.Weights}
	workers := int64(min(d.CPUs/l.Threads, WorkersMax))
	if d.Memory > 0 {
		workers = min(workers, (d.Memory-d.Weights)/d.private(l))
	}
	l.Workers = cmp.Or(d.Workers, int(max(workers, 1)))
	l.Private = int64(l.Workers) * d.private(l)
	return l
}

// grow adds slots, then workers, then context to a layout that fits. Memory is not used only
// because it is free: see affordable.
func (d Demand) grow(l Layout) Layout {
	try := func(next Layout, cacheMax int64) bool {
		ok := d.affordable(next, cacheMax)
		if ok {
			l = next
		}
		return ok
	}
	slots, workers, cacheMax := cpuSlotsMax, min(d.CPUs/cpusPerWorker, autoWorkersMax), max(d.Weights, cacheAllowance)
	if d.Threads > 0 {
		workers = min(d.CPUs/d.Threads, WorkersMax)
	}
	if d.GPU {
		slots, workers, cacheMax = gpuSlotsMax, 1, d.Memory
	}
	for next := l; d.Slots == 0 && next.Slots < slots; {
		next.Slots++
		if !try(next, cacheMax) {
			break
		}
	}
	for n, total := workers, l.Slots; d.Workers == 0 && n > 1; n-- { // the workers take more slots if possible, or else divide them
		next := l
		next.Workers = n
		if try(next, cacheMax) {
			break
		}
		if next.Slots = total / n; d.Slots == 0 && next.Slots >= 2 && try(next, cacheMax) {
			break
		}
	}
	if next := l; d.Ctx == 0 && d.Slots == 0 && l.Slots == slots && l.Ctx == ctxDefault && !d.Shape.Embedding {
		if next.Ctx = d.trained(ctxLong); !d.GPU {
			cacheMax = d.Weights
		}
		try(next, cacheMax)
	}
	return l
}

// affordable reports whether the caches of l take at most cacheMax bytes, and whether half of the
// memory beside the weights stays free.
func (d Demand) affordable(l Layout, cacheMax int64) bool {
	workers, limit := int64(l.Workers), int64(d.Limits.Memory)
	return workers*d.cache(l) <= cacheMax &&
		(d.Memory == 0 || 2*workers*d.private(l) <= d.Memory-d.Weights) &&
		(limit == 0 || 2*d.private(l) <= limit-d.Weights)
}

// trained returns tokens, or the model's own context if that is shorter.
func (d Demand) trained(tokens int) int { return min(tokens, cmp.Or(d.Shape.Context, tokens)) }

// cache returns the bytes of the KV cache and the recurrent states of one worker.
func (d Demand) cache(l Layout) int64 {
	const bound = 1 << 50 // keeps absurd settings from overflowing
	if d.Shape.Embedding && !d.GPU {
		l.Slots = 1 // all texts of a batch share one cache
	}
	return int64(min(float64(l.Slots)*(float64(l.Ctx)*float64(d.Shape.TokenBytes)+float64(d.Shape.StateBytes)), bound))
}

// private estimates the bytes of one worker without the weights. Its buffers hold 32-bit
// activations for a batch, and its tokenizer about 256 bytes for each token of the vocabulary.
func (d Demand) private(l Layout) int64 {
	batch := int64(batchTokens)
	if d.Shape.Embedding { // an encoder computes a whole text at once
		batch = int64(min(l.Ctx, 1<<24))
	}
	return workerBytes + batch*4*32*int64(d.Shape.Width) + 256*int64(d.Shape.Vocabulary) + d.cache(l)
}

// shortage says how much memory l needs and how much there is. It is empty if l fits.
func (d Demand) shortage(l Layout) string {
	text := func(who string, private int64) string {
		return fmt.Sprintf("%s needs %s of memory (%s for the weights, %s for %s of %d tokens)",
			who, Gigabytes(d.Weights+private), Gigabytes(d.Weights), Gigabytes(private), count(l.Slots, "slot"), l.Ctx)
	}
	if limit := int64(d.Limits.Memory); limit > 0 && d.Weights+d.private(l) > limit {
		return text("each worker", d.private(l)) + ", but limits.memory is " + Gigabytes(limit)
	}
	if all := int64(l.Workers) * d.private(l); d.Memory > 0 && d.Weights+all > d.Memory {
		l.Slots *= l.Workers
		return text("the model", all) + ", but only " + Gigabytes(d.Memory) + " is available"
	}
	return ""
}

// remedy says how to make a model fit that was refused with layout l.
func (d Demand) remedy(l Layout) string {
	fix := "use a smaller model or quantisation (autoglm model pull lists those that fit), or free memory"
	smallest := Layout{Workers: 1, Slots: 1, Ctx: min(l.Ctx, ctxMin)}
	switch limit := int64(d.Limits.Memory); {
	case d.shortage(smallest) == "":
		fix = "reduce workers, slots or ctx, or remove these settings"
	case limit > 0 && d.Weights+d.private(smallest) > limit:
		fix = "increase limits.memory"
	}
	return fix + "; to start it regardless, set both slots and ctx"
}

// String describes the layout in one line.
func (l Layout) String() string {
	text := count(l.Workers, "worker")
	switch {
	case l.Adaptive:
		text += " with up to " + count(l.Threads, "thread")
	case l.Threads > 0:
		text += " with " + count(l.Threads, "thread")
	}
	text += fmt.Sprintf(", %s of %d tokens", count(l.Slots, "slot"), l.Ctx)
	if l.Workers > 1 {
		text += " each"
	}
	return text + ", about " + Gigabytes(l.Weights+l.Private)
}

// Gigabytes writes a number of bytes in GB, or in MB below 1 GB.
func Gigabytes(n int64) string {
	if n < 1e9 {
		return fmt.Sprintf("%.0f MB", float64(n)/1e6)
	}
	return fmt.Sprintf("%.1f GB", float64(n)/1e9)
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
