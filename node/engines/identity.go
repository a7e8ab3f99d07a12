package engines

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/node/config"
)

// A model's file is recognized by so many samples of so many bytes. Reading all of it would delay
// each start by minutes.
const (
	samples     = 64
	sampleBytes = 16 << 10
)

// identityOf hashes what decides the answers of an engine. Slots and limits do not.
func identityOf(c *config.EngineConfig, path string) engine.Identity {
	sum := sha256.New()
	defaults := c.Defaults()
	parts := []any{c.URL, c.Preset, c.Command, c.Args, c.Temperature, defaults.MaxTokens, defaults.ReasoningEffort, defaults.Params}
	if len(c.Models) > 0 { // Aliases stand for the first model.
		parts = append(parts, c.Models[0])
	}
	_ = json.NewEncoder(sum).Encode(parts) // They were read from JSON or YAML.
	if path != "" && hashModel(sum, path) != nil {
		fmt.Fprint(sum, path) // It is a name that the server resolves.
	}
	return engine.Identity(hex.EncodeToString(sum.Sum(nil)[:8]))
}

// hashModel writes samples of a file, or the names, sizes and times of the files in a folder.
func hashModel(w io.Writer, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if !info.IsDir() {
		fmt.Fprint(w, info.Size())
		for i := int64(0); i < samples && err == nil; i++ {
			_, err = io.Copy(w, io.NewSectionReader(f, info.Size()*i/samples, sampleBytes))
		}
		return err
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			fmt.Fprintln(w, e.Name(), info.Size(), info.ModTime().Unix())
		}
	}
	return err
}
