package dest

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/broker/client"
	"github.com/open-autoglm/autoglm/actors/sink"
)

// Produce connects a sink to its broker.
func (p Policy) Produce(ctx context.Context, d *sink.Definition, writer string, epoch uint64) (broker.Producer, error) {
	a, err := broker.ParseAddress(d.URL, "sink.open")
	if err != nil {
		return nil, err
	}
	secret, err := p.secret(d)
	if err != nil {
		return nil, err
	}
	return client.Produce(ctx, p.brokers(), a, client.Writer{Name: writer, Epoch: epoch, Password: secret})
}

func (p Policy) brokers() broker.Policy { return broker.Policy{Policy: p.credentials()} }
