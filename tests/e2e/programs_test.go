package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// The small programs in tests/clients use the S3 libraries of their languages. `make clients`
// installs the libraries in these directories.
const (
	tools      = "../../.tools"
	javascript = "../clients/js" // Node.js resolves packages next to the program
)

// onlyWithAllClients skips a test that is too slow or too large for every run, unless
// HANGAR_TEST_ALL_CLIENTS is set.
func onlyWithAllClients(t *testing.T) {
	t.Helper()
	if os.Getenv("HANGAR_TEST_ALL_CLIENTS") == "" {
		t.Skip("`make clients-test` runs it")
	}
}

// needLibraries skips the test unless the installation into a directory has completed.
func needLibraries(t *testing.T, folder string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(folder, "made-from")); err != nil {
		t.Skip("its libraries are not installed: run `make clients`")
	}
}

// programEnv returns the environment of a client program that uses a bucket. It sets no region.
func programEnv(t *testing.T, s *harness.Server, bucket string) []string {
	// Python must write its bytecode cache, or it compiles all libraries on every start.
	return append(harness.BareEnv(t.TempDir(), s.S3), "BUCKET="+bucket, "PYTHONDONTWRITEBYTECODE=")
}

// runProgram runs a client program on a new bucket of the shared server. If the program fails, the
// test fails and shows the program's output.
func runProgram(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	s := sharedServer(t)
	cmd.Env = programEnv(t, s, newBucket(t, s))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("expected the command to succeed, got %v:\n%s", err, out)
	}
	t.Logf("%s", out)
}

func TestPython(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"arrow", "clickhouse", "delta", "sdk"} {
		t.Run(program, func(t *testing.T) { runPython(t, "quick", program) })
	}
	for _, program := range []string{"files", "iceberg", "rust", "uploads"} {
		t.Run(program, func(t *testing.T) {
			onlyWithAllClients(t)
			runPython(t, "more", program)
		})
	}
}

func runPython(t *testing.T, libraries, program string) {
	libraries = filepath.Join(tools, "python", libraries)
	needLibraries(t, libraries)
	compiled, err := filepath.Abs(filepath.Join(tools, "python", "compiled"))
	require.NoError(t, err)
	runProgram(t, exec.Command(filepath.Join(libraries, "bin", "python"), "-X", "pycache_prefix="+compiled, filepath.Join("../clients/python", program+".py")))
}

func TestJava(t *testing.T) {
	t.Parallel()
	t.Run("minio", func(t *testing.T) { runJava(t, "minio", "Minio") })
	t.Run("awsv1", func(t *testing.T) {
		onlyWithAllClients(t)
		runJava(t, "awsv1", "AWSv1")
	})
	t.Run("hadoop", func(t *testing.T) {
		onlyWithAllClients(t)
		runJava(t, "hadoop", "S3A")
	})
}

func runJava(t *testing.T, libraries, program string) {
	libraries = filepath.Join(tools, "java", libraries)
	needLibraries(t, libraries)
	// One JVM compiles and runs the program. The flags favor startup time over peak speed.
	runProgram(t, exec.Command("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-cp", libraries+"/*", filepath.Join("../clients/java", program+".java")))
}

func TestJavaScript(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"minio", "tus"} {
		t.Run(program, func(t *testing.T) { runProgram(t, node(t, program+".mjs")) })
	}
}

// node returns the command that runs a JavaScript program.
func node(t *testing.T, program string) *exec.Cmd {
	t.Helper()
	program = filepath.Join(javascript, program)
	needLibraries(t, filepath.Join(filepath.Dir(program), "node_modules"))
	return exec.Command("node", "--no-warnings", program)
}
