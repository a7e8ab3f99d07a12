package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/engines"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const workerPackage = "github.com/open-autoglm/autoglm/cmd/glm-worker"

// findWorker names the binary of the embedded engine in cfg where it needs one. `go install` makes autoglm alone: then the worker of the same version is
// built on first use and kept in the user's cache directory.
func findWorker(ctx context.Context, cfg *node.Config, told io.Writer) error {
	version, missing := workerVersion(ctx, cfg)
	if version == "" {
		return missing
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return missing
	}
	dir := filepath.Join(cache, "autoglm", version)
	path := filepath.Join(dir, "glm-worker")
	if _, err := os.Stat(path); err == nil {
		cfg.Model.Worker = path
		return nil
	}
	if err := buildWorker(ctx, dir, version, told); err != nil {
		return err
	}
	cfg.Model.Worker = path
	return nil
}

// workerVersion is the version of the worker that has to be built for cfg; "" if there is one, if cfg needs none, or if it cannot be built. missing says why
// there is none.
func workerVersion(ctx context.Context, cfg *node.Config) (version string, missing error) {
	if cfg.Model.Worker != "" || !slices.ContainsFunc(cfg.Engines, func(e node.EngineConfig) bool { return e.URL == node.EngineEmbedded }) {
		return "", nil
	}
	if _, missing = process.FindWorker(); missing == nil || allOnGPUs(ctx, cfg) {
		return "", nil
	}
	return moduleVersion(debug.ReadBuildInfo()), missing // built from a checkout, it has none: make build makes both
}

// allOnGPUs reports whether llama-server runs the models of all embedded engines. Such a node needs
// no glm-worker, which the packages for macOS do not have.
func allOnGPUs(ctx context.Context, cfg *node.Config) bool {
	return !slices.ContainsFunc(cfg.Engines, func(e node.EngineConfig) bool {
		if e.URL != node.EngineEmbedded {
			return false
		}
		if cfg.ModelPath(&e) == "" { // the shipped model always runs on processors
			return true
		}
		gpus, _ := engines.UsableGPUs(ctx, &cfg.Model, &e) // doctor explains an unused GPU
		return len(gpus) == 0
	})
}

// moduleVersion is the version that `go install` built; "" where it was another build.
func moduleVersion(info *debug.BuildInfo, ok bool) string {
	if !ok || info.Main.Version == "(devel)" || strings.Contains(info.Main.Version, "+dirty") {
		return ""
	}
	return info.Main.Version
}

// workerEnv has the flags without which llama.cpp would be 5 to 10 times slower; see cmd/glm-worker/build.mk.
func workerEnv(march, dir string) []string {
	flags := "-O3 -march=" + march
	if march == process.V3 {
		flags += " -mno-lzcnt"
	}
	return []string{"CGO_ENABLED=1", "CGO_CFLAGS=" + flags, "CGO_CXXFLAGS=" + flags, "GOFLAGS=-trimpath", "GOBIN=" + dir}
}

func buildWorker(ctx context.Context, dir, version string, told io.Writer) error {
	for _, tool := range []string{"go", "g++"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fault.New(fault.NotFound, "serve.worker", "", "the embedded engine must be built once, and %s is not installed", tool).
				WithRemedy("install Go and g++, or use another engine: --engine http://HOST:PORT/v1")
		}
	}
	fmt.Fprintln(told, "building the embedded engine (glm-worker); this takes about 3 minutes, once")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	temp, err := os.MkdirTemp(dir, "build-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	cmd := exec.CommandContext(ctx, "go", "install", "-ldflags=-s -w", workerPackage+"@"+version)
	cmd.Env = append(os.Environ(), workerEnv(process.Level(), temp)...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	done := make(chan struct{})
	go progress(done, told)
	err = cmd.Run()
	close(done)
	if err != nil {
		return fault.New(fault.Unavailable, "serve.worker", "", "the embedded engine could not be built: %w\n%s", err, out.String()).WithRemedy("clone the repository and run make build, or use another engine: --engine http://HOST:PORT/v1")
	}
	return os.Rename(filepath.Join(temp, "glm-worker"), filepath.Join(dir, "glm-worker"))
}

// progress says now and then that the build goes on.
func progress(done <-chan struct{}, told io.Writer) {
	began := time.Now()
	t := time.NewTicker(15 * time.Second)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			fmt.Fprintf(told, "glm-worker: %v\n", time.Since(began).Round(time.Second))
		case <-done:
			return
		}
	}
}
