package cluster

import "runtime"

const paceBytes = 64 << 10

// Pacer lets a goroutine that reads many journals yield the processor, so that short requests do
// not wait for it. The zero value is ready.
//
// It yields after an amount of data, and not after each journal: on a busy node, a goroutine that
// yields waits for all others that can run, which takes far longer than a small journal.
type Pacer struct{ bytes int }

// Did counts the bytes of a journal that was read or decoded.
func (p *Pacer) Did(bytes int) {
	if p.bytes += bytes; p.bytes >= paceBytes {
		p.bytes = 0
		runtime.Gosched()
	}
}
