package feedactor

import (
	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/feed"
)

const (
	sizeFirst = 1        // messages of the first fetch, whose sizes nobody knows
	bytesMax  = 16 << 20 // of the messages of one fetch; if messages become much larger, one fetch may have more
)

// nextSize is how many messages to fetch next, after a fetch of n gave count messages with so many bytes.
func nextSize(n, count, bytes int) int {
	switch {
	case bytes > bytesMax:
		return max(1, count*(bytesMax/1024)/(bytes/1024))
	case count == n && bytes < bytesMax/2:
		return min(2*n, feed.BatchMax)
	}
	return n
}

func bytesOf(all []broker.Message) (n int) {
	for i := range all {
		n += all[i].Size()
	}
	return n
}
