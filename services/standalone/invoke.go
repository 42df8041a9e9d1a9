package standalone

import (
	"context"
	"io"
	"net/http"

	"hangar.example/hangar.git/services/standalone/internal/cli"
)

// Invocation is a hangar command that runs within the calling process.
type Invocation struct {
	Version  string
	Args     []string
	In       io.Reader
	Out, Err io.Writer
	// HTTP carries the command's requests to the Admin API.
	HTTP *http.Client
}

// Run executes the command. An error has a method ExitCode() int.
func (i Invocation) Run(ctx context.Context) error {
	root := cli.NewWithClient(i.Version, Commands(i.Version), i.HTTP)
	root.SetArgs(i.Args)
	root.SetIn(i.In)
	root.SetOut(i.Out)
	root.SetErr(i.Err)
	return cli.Run(ctx, root)
}
