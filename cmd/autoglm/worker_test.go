package main

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/node"
)

func TestOnlyAnInstalledVersionBuildsItsWorker(t *testing.T) {
	for version, want := range map[string]string{"v1.2.3": "v1.2.3", "v0.0.0-20260101000000-0123456789ab": "v0.0.0-20260101000000-0123456789ab", "(devel)": "", "": "", "v1.2.4-0.20260101000000-0123456789ab+dirty": ""} {
		require.Equal(t, want, moduleVersion(&debug.BuildInfo{Main: debug.Module{Version: version}}, true), version)
	}
	require.Empty(t, moduleVersion(nil, false))
}

func TestWorkerFlagsSuitTheProcessor(t *testing.T) {
	require.Contains(t, workerEnv(process.V3, "d"), "CGO_CXXFLAGS=-O3 -march=x86-64-v3 -mno-lzcnt")
	require.Contains(t, workerEnv("x86-64", "d"), "CGO_CXXFLAGS=-O3 -march=x86-64")
}

func TestModelOnAGPUNeedsNoWorker(t *testing.T) {
	bin := t.TempDir()
	script := "#!/bin/sh\necho '  MTL0: Apple M2 (16000 MiB, 15000 MiB free)'\n"
	require.NoError(t, os.WriteFile(filepath.Join(bin, process.LlamaServer), []byte(script), 0o700)) //nolint:gosec // a program
	t.Setenv("PATH", bin)
	missing := func(engines ...node.EngineConfig) error {
		_, err := workerVersion(t.Context(), &node.Config{Engines: engines})
		return err
	}
	model := node.EngineConfig{URL: node.EngineEmbedded, Path: "acme/tiny"}
	require.NoError(t, missing(model, node.EngineConfig{URL: node.EngineEcho}))
	require.ErrorContains(t, missing(model, node.EngineConfig{URL: node.EngineEmbedded}), "glm-worker", "the shipped model")
	model.GPU = process.NoGPU
	require.ErrorContains(t, missing(model), "glm-worker")
}
