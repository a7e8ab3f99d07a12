package engine_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine/enginetest"
)

func TestASharedBeginningIsComputedOnce(t *testing.T) {
	instruction := strings.Repeat("long ", 20) + "\n"
	for _, cancelFirst := range []bool{false, true} {
		submitted := make(chan struct{})
		e := start(t, &enginetest.Model{Sharing: true, Before: func([]engine.Token) error { <-submitted; return nil }}, small)
		ctx, cancel := context.WithCancel(t.Context())
		_, err := e.Submit(ctx, asking(instruction+"first"))
		require.NoError(t, err)
		var streams []*engine.Stream
		for i := range 9 {
			s, err := e.Submit(t.Context(), asking(fmt.Sprint(instruction, i, " row")))
			require.NoError(t, err)
			streams = append(streams, s)
		}
		if cancelFirst { // The others wait for it at first.
			cancel()
		}
		close(submitted)
		cached := 0
		for i, s := range streams {
			a, err := s.Wait(t.Context())
			require.NoError(t, err)
			require.Equal(t, fmt.Sprint(i, " ROW"), a.Text)
			cached += a.TokensCached
		}
		cancel()
		require.GreaterOrEqual(t, cached, 8*len(instruction))
		require.Less(t, int(e.Stats().TokensPrompt), len(instruction)+10*15)
	}
}
