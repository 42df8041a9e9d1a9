// Package simcli runs hangar commands against a simulated cluster. It is apart from package
// simcluster because it links the whole hangar binary.
package simcli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// Run executes a command that needs only the Admin API or local files. It returns standard output
// and standard error as one text. There is no terminal, so a command that asks needs --yes.
func Run(c *simcluster.Cluster, args ...string) (output string, exitCode int) {
	return RunWith(c, c.HTTP, args...)
}

// RunWith is Run with another HTTP client.
func RunWith(c *simcluster.Cluster, client *http.Client, args ...string) (output string, exitCode int) {
	var text strings.Builder
	access := []string{"--endpoint", c.ServingAdmin().URL(simcluster.AdminPort), "--token", harness.AdminToken}
	c.Logf("$ hangar %s", strings.Join(args, " "))
	err := standalone.Invocation{
		Version: simcluster.Version, Args: append(access, args...), In: strings.NewReader(""), Out: &text, Err: &text, HTTP: client,
	}.Run(context.Background())

	var failure interface{ ExitCode() int }
	if errors.As(err, &failure) {
		exitCode = failure.ExitCode()
		fmt.Fprintf(&text, "hangar: %v\n", err)
	}
	c.Logf("exit code %d\n%s", exitCode, &text)
	return text.String(), exitCode
}
