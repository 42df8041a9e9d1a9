// Command minio-tools is the entry point of the image hangar-minio. It also implements the parts of
// curl and mc that Compose files call in MinIO's image. The name of the symbolic link that starts
// it selects the tool.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/pflag"
)

// tools maps the name of each symbolic link to its tool.
var tools = map[string]func(ctx context.Context, args []string, out io.Writer) error{
	"curl": curl, "mc": mc, "docker-entrypoint.sh": entrypoint,
}

// status is an error with a specific exit code.
type status struct {
	code int
	error
}

func (s status) Unwrap() error { return s.error }

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	name := filepath.Base(os.Args[0])
	run, ok := tools[name]
	if !ok {
		run = func(context.Context, []string, io.Writer) error {
			return errors.New("run this binary through a symbolic link named curl, mc or docker-entrypoint.sh")
		}
	}

	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	code := 0
	if err != nil {
		code = 1
		if s := (status{}); errors.As(err, &s) {
			code, err = s.code, s.error
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		}
	}
	os.Exit(code)
}

// flags returns a flag set that accepts combined short flags, as in curl -sf.
func flags(name string) *pflag.FlagSet {
	f := pflag.NewFlagSet(name, pflag.ContinueOnError)
	f.Usage = func() {}
	return f
}
