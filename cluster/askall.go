package cluster

import (
	"context"
	"encoding/json"
	"iter"
)

// NodeReply is the answer of one node to AskAll.
type NodeReply[T any] struct {
	Node  string
	Value T
	Err   error
}

// AskAll sends request as JSON to op of all peers in parallel, and yields one reply for each peer
// in the order of arrival. A nil request has no body. This node is not called over the network:
// local computes its reply.
//
// The caller limits the time with ctx. A caller that leaves the loop early should cancel ctx, which
// ends the remaining requests.
func AskAll[T any](ctx context.Context, r *Router, peers []Peer, op string, request any, local func() (T, error)) iter.Seq[NodeReply[T]] {
	ask := func(node string) (value T, err error) {
		if node == r.self {
			return local()
		}
		var body []byte
		if request != nil {
			body, err = json.Marshal(request)
		}
		if err == nil {
			body, err = r.CallNode(ctx, node, op, body)
		}
		if err == nil {
			err = json.Unmarshal(body, &value)
		}
		return value, err
	}
	return func(yield func(NodeReply[T]) bool) {
		replies := make(chan NodeReply[T], len(peers)) // no sender waits for the reader
		for _, p := range peers {
			go func() {
				value, err := ask(p.Name)
				replies <- NodeReply[T]{p.Name, value, err}
			}()
		}
		for range peers {
			if !yield(<-replies) {
				return
			}
		}
	}
}
