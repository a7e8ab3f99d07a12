package main

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/hub"
)

func TestRecommendationsFitTheMemory(t *testing.T) {
	var out bytes.Buffer
	app := &cli.App{Out: &out}
	require.NoError(t, recommendModels(app, 5<<30))
	require.Regexp(t, `MODEL.*TESTED\nzai-org/glm-edge-4b\S+ +chat .* no `, out.String())
	require.Regexp(t, `all-MiniLM-L6-v2 +embeddings .* yes `, out.String())
	require.Contains(t, out.String(), "Too large: unsloth/GLM-4.7-Flash-GGUF:Q4_K_M needs about")

	out.Reset()
	require.NoError(t, recommendModels(app, 1<<20))
	require.Contains(t, out.String(), "No recommended model fits.")
}

func TestPullProgressShowsEachLargeStageOnce(t *testing.T) {
	var out bytes.Buffer
	shown := &pullProgress{app: &cli.App{Err: &out}, reference: "a/b"}
	for _, p := range []hub.Progress{
		{Stage: hub.Waiting}, {Stage: hub.Waiting},
		{Stage: hub.Downloading, Done: 100, Total: 100},
		{Stage: hub.Downloading, Done: 3 << 19, Total: 20 << 20}, {Stage: hub.Downloading, Done: 20 << 20, Total: 20 << 20},
		{Stage: hub.Converting, Done: 5 << 20, Total: 20 << 20},
	} {
		shown.update(p)
	}
	shown.finish()
	require.Regexp(t, `^waiting for another process that pulls a/b\ndownloading a/b: 20 of 20 MiB.*\nconverting a/b: 5 of 20 MiB.*\n$`,
		out.String())
}
