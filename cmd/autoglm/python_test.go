package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPython runs the tests of the Python package with a node whose engine gives questions back.
func TestPython(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Python")
	}
	t.Parallel()
	runPython(t, pythonWith(t), "AUTOGLM_SERVER=http://"+newTables(t).node.HTTPAddr(), "unittest")
	runPython(t, pythonWith(t), "AUTOGLM_SCRIPTED_SERVER=http://"+newTables(t, scriptedEngine(t)).node.HTTPAddr(),
		"unittest", "tests.test_answers")
	runPython(t, pythonWith(t), "AUTOGLM_TOPIC_SERVER=http://"+newTables(t, topicEngines(t, nil)...).node.HTTPAddr(),
		"unittest", "tests.test_accuracy")
}

// TestPythonLibraries runs the tests of the Python package with current versions of pandas, polars,
// pyarrow and Pydantic.
func TestPythonLibraries(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Python")
	}
	t.Parallel()
	python := pinnedPython(t)
	out, err := exec.CommandContext(t.Context(), python, "-c", "import polars, pyarrow").CombinedOutput()
	require.NoError(t, err, "their tests would be skipped: %s", out)
	runPython(t, python, "AUTOGLM_SERVER=http://"+newTables(t).node.HTTPAddr(), "unittest", "tests.test_frames", "tests.test_client")
}

// pinnedPython returns the Python of make python-sdks. A missing one skips the test, and fails it
// in CI.
func pinnedPython(t *testing.T) string {
	environment, err := filepath.Abs("../../bin/python-sdks")
	require.NoError(t, err)
	if _, err := os.Stat(environment + "/.installed"); err != nil {
		const missing = "the Python libraries are not installed: run make python-sdks"
		require.Empty(t, os.Getenv("CI"), missing)
		t.Skip(missing)
	}
	return environment + "/bin/python"
}

// TestPythonStyle checks the Python package and the scripts of make targets with flake8 and mypy.
func TestPythonStyle(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Python")
	}
	t.Parallel()
	python := pythonWith(t, "flake8", "mypy")
	runPython(t, python, "", "flake8")
	cache := "--cache-dir=" + t.TempDir()
	runPython(t, python, "", "mypy", cache)
	var scripts []string
	for _, name := range []string{"peers.py", "report.py", "check_report.py", "accuracy.py"} {
		script, err := filepath.Abs("../../tools/measure/" + name)
		require.NoError(t, err)
		require.FileExists(t, script) // also makes go test run again after a change
		scripts = append(scripts, script)
	}
	runPython(t, python, "", append([]string{"flake8"}, scripts...)...)
	runPython(t, python, "", append([]string{"mypy", cache, "--python-version=3.10"}, scripts...)...)
}

// runPython runs a module in the folder of the package.
func runPython(t *testing.T, python, env string, module ...string) {
	cmd := exec.CommandContext(t.Context(), python, append([]string{"-m"}, module...)...)
	cmd.Dir, cmd.Env = pythonPackage(t), append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1", env)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// pythonPackage returns the folder of the Python package. It reads the folders, so that go test runs a test again when a file in them has changed.
func pythonPackage(t *testing.T) string {
	root, err := filepath.Abs("../../node/api/python")
	require.NoError(t, err)
	for _, dir := range []string{"", "autoglm", "tests"} {
		_, err := os.ReadDir(filepath.Join(root, dir))
		require.NoError(t, err)
	}
	return root
}

// pythonWith returns a Python that has some packages: Debian's, or the first in PATH. A missing one skips the test, and fails it in CI.
func pythonWith(t *testing.T, packages ...string) string {
	for _, name := range []string{"/usr/bin/python3", "python3"} {
		if exec.CommandContext(t.Context(), name, "-c", "import "+strings.Join(append(packages, "sqlite3"), ", ")).Run() == nil {
			return name
		}
	}
	missing := "install python3 " + strings.Join(packages, " ") + ", as .ci/run does"
	require.Empty(t, os.Getenv("CI"), missing)
	t.Skip(missing)
	return ""
}
