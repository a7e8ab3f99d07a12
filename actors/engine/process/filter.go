package process

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// filterGrace is how long a Filter may take to end after its input is closed, and after SIGTERM.
const filterGrace = 2 * time.Second

// Filter is a program that serves requests on its standard input and output. The program and its
// process group end with this process, also after SIGKILL.
type Filter struct {
	Stdin  io.WriteCloser
	Stdout io.ReadCloser

	process *process
}

// StartFilter starts a program with exactly the environment env. It passes each line of the
// program's standard error to onStderr. The caller must call Stop.
func StartFilter(binary string, args, env []string, onStderr func(line string)) (*Filter, error) {
	childIn, stdin, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer childIn.Close()
	stdout, childOut, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, stdin.Close())
	}
	defer childOut.Close()

	f, started := &Filter{Stdin: stdin, Stdout: stdout}, make(chan error)
	go func() {
		runtime.LockOSThread() // The kernel kills the program when this thread ends.
		p, err := startProcess(start{binary: binary, args: args, env: env, isolated: true, guarded: true,
			stdin: childIn, stdout: childOut, out: newLineTail(onStderr)})
		if err != nil {
			started <- err
			return
		}
		f.process = p
		started <- nil
		<-p.done
	}()
	if err := <-started; err != nil {
		return nil, errors.Join(err, stdin.Close(), stdout.Close())
	}
	return f, nil
}

// Stop closes the program's input, and sends signals if the program does not end. It returns how
// the program ended, like "exit status 1". Stop can be called more than once, also concurrently.
func (f *Filter) Stop() (exit string) {
	_ = f.Stdin.Close()
	select {
	case <-f.process.done:
	case <-time.After(filterGrace):
		f.process.terminate(filterGrace)
	}
	_ = f.Stdout.Close()
	return f.process.cmd.ProcessState.String()
}

// guardGroup adds a shell to a process group, which kills the group when this process ends. The
// kernel kills only the direct child, but launchers like npx run the real program as their child,
// and the children of vLLM have the memory of its model. It does nothing without a shell.
func guardGroup(group int) (release func()) {
	guard := exec.Command("/bin/sh", "-c", "read line; kill -s KILL 0")
	guard.Env = []string{}
	guard.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: group}
	pipe, err := guard.StdinPipe()
	if err != nil || guard.Start() != nil {
		return func() {}
	}
	return func() {
		_ = pipe.Close()
		_ = guard.Wait() // It always ends by SIGKILL.
	}
}
