package driver

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlaces(t *testing.T) {
	var p places
	p.resize(2)
	require.NoError(t, p.take(t.Context()))
	require.NoError(t, p.take(t.Context()))
	over, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, p.take(over), context.Canceled)
	require.Empty(t, p.waits)

	p.resize(1)
	p.give()
	require.Error(t, p.take(over), "one is taken, and there is one")
	got := make(chan error)
	go func() { got <- p.take(t.Context()) }()
	p.resize(3)
	require.NoError(t, <-got)
	p.give()
	p.give()
	require.Zero(t, p.taken)
}
