// Command hangar runs Hangar, in one process or as a development cluster, and
// is the command line of a running one.
package main

import (
	"context"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/services/standalone/internal/cli"
	"hangar.example/hangar.git/shared/runtime/process"
)

var version = "dev" // set by the linker

func main() {
	version := lifecycle.Version(version)
	lifecycle.Main(func(ctx context.Context) error {
		process.SaveMemory(ctx)
		root := cli.New(version, standalone.Commands(version))
		if name := filepath.Base(os.Args[0]); name == "minio" || name == "garage" { // by a link or a copy of that name
			root.SetArgs(append([]string{name}, os.Args[1:]...))
		}
		return cli.Run(ctx, root)
	})
}
