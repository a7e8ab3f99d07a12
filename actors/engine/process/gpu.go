package process

import (
	"context"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// NoGPU as the value of an engine's gpu keeps the engine on processors.
const NoGPU = "none"

// Device is a GPU that llama-server can use.
type Device struct {
	Name   string // like "NVIDIA GeForce RTX 4090"
	Free   int64  // bytes of memory
	Shared bool   // its memory is the machine's memory, as on Apple silicon
}

// listTimeout bounds a program that lists GPUs. A driver can take seconds to initialise.
const listTimeout = 20 * time.Second

// deviceLine matches a line of llama-server --list-devices: "  CUDA0: NAME (24080 MiB, 23666 MiB
// free)".
var deviceLine = regexp.MustCompile(`(?m)^\s*(\w+): (.+) \(([1-9]\d*) MiB, (\d+) MiB free\)`)

// LlamaDevices asks llama-server which GPUs it can use. visible is the engine's gpu, and pass is
// model.pass_env. If there is no device, the error says why, with a remedy.
func LlamaDevices(ctx context.Context, visible string, pass []string) ([]Device, error) {
	const op = "process.gpu"
	if _, err := exec.LookPath(LlamaServer); err != nil {
		return nil, fault.New(fault.NotFound, op, "", "llama-server is not installed").
			WithRemedy("install a build of llama.cpp for this GPU, and put llama-server into the node's PATH")
	}
	env := childEnv(os.Environ(), pass)
	if visible != "" {
		env = append(env, "CUDA_VISIBLE_DEVICES="+visible)
	}
	out, err := output(ctx, env, LlamaServer, "--list-devices")
	if err != nil {
		return nil, fault.New(fault.Unavailable, op, "", "llama-server --list-devices failed: %w%s", err, said(out)).
			WithRemedy("install a current build of llama.cpp for this GPU")
	}
	if devices := parseDevices(out); len(devices) > 0 {
		return devices, nil
	}
	return nil, fault.New(fault.NotFound, op, "", "llama-server --list-devices shows no GPU").
		WithRemedy("install a build of llama.cpp with CUDA, ROCm, Vulkan or Metal, and check the GPU's driver and the engine's gpu")
}

// parseDevices leaves out libraries for processors, such as BLAS, which are listed with 0 MiB.
func parseDevices(text string) (devices []Device) {
	for _, m := range deviceLine.FindAllStringSubmatch(text, -1) {
		apple := strings.HasPrefix(m[1], "Metal") || strings.HasPrefix(m[1], "MTL")
		devices = append(devices, Device{Name: m[2], Free: number(m[4]) << 20, Shared: apple})
	}
	return devices
}

// MachineGPU names a GPU of this machine: one of NVIDIA or AMD, or Apple silicon. It returns the
// empty string if it finds none.
func MachineGPU(ctx context.Context) string {
	if runtime.GOOS == "darwin" && runtime.GOARCH == "arm64" {
		return "Apple silicon"
	}
	if out, err := output(ctx, childEnv(os.Environ(), nil), "nvidia-smi", "--query-gpu=name", "--format=csv,noheader"); err == nil {
		if name, _, _ := strings.Cut(strings.TrimSpace(out), "\n"); name != "" {
			return name
		}
	}
	return pciGPU(os.DirFS("/sys/bus/pci/devices"))
}

// pciGPU returns the vendor of the first display controller or accelerator of NVIDIA or AMD.
func pciGPU(devices fs.FS) string {
	entries, _ := fs.ReadDir(devices, ".") // a machine without PCI has none
	for _, e := range entries {
		class, _ := fs.ReadFile(devices, path.Join(e.Name(), "class"))
		id, _ := fs.ReadFile(devices, path.Join(e.Name(), "vendor"))
		vendor := map[string]string{"0x10de": "NVIDIA", "0x1002": "AMD"}[strings.TrimSpace(string(id))]
		if vendor != "" && (strings.HasPrefix(string(class), "0x03") || strings.HasPrefix(string(class), "0x12")) {
			return vendor
		}
	}
	return ""
}

// output runs a program for at most listTimeout and returns what it wrote.
func output(ctx context.Context, env []string, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.WaitDelay = env, pipeWait
	out, err := cmd.CombinedOutput()
	return string(out), err
}
