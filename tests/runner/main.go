// Command runner runs Go tests of several modules, shows progress, and ends with one
// summary: passed, failed and skipped tests, and the command that repeats each failure.
// With -rounds it repeats the tests in shuffled order and prints failure rates.
//
//	runner [flags] MODULE:PATTERN[,PATTERN]... [-- go test flags]
//
// The Makefile calls it from the root of the repository.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

type options struct {
	rounds       int
	load         int
	allowedSkips string
	scratch      string
	slowest      int
	suites       []suite
	testFlags    []string
}

func main() {
	if os.Getenv(burnerEnv) != "" {
		burn()
		return
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	o, err := parseArgs(os.Args[1:])
	if err == nil {
		err = run(ctx, o, os.Stdout)
	}

	stop()
	if err != nil {
		if !errors.Is(err, errTestsFailed) {
			fmt.Fprintln(os.Stderr, "runner:", err)
		}
		os.Exit(1)
	}
}

func parseArgs(args []string) (options, error) {
	var o options
	if i := slices.Index(args, "--"); i >= 0 {
		args, o.testFlags = args[:i], args[i+1:]
	}

	flags := flag.NewFlagSet("runner", flag.ExitOnError)
	flags.IntVar(&o.rounds, "rounds", 0, "repeat the tests this often in shuffled order, and print failure rates")
	flags.IntVar(&o.load, "load", 0, "keep this many other processes busy while the tests run")
	flags.StringVar(&o.allowedSkips, "allowed-skips", "", "a file of regular expressions; a test that skips for any other reason fails")
	flags.StringVar(&o.scratch, "scratch", "", "keep temporary files in this tmpfs, if it has enough space")
	flags.IntVar(&o.slowest, "slowest", 0, "list this many of the slowest tests")
	if err := flags.Parse(args); err != nil {
		return o, err
	}

	for _, arg := range flags.Args() {
		s, err := parseSuite(arg)
		if err != nil {
			return o, err
		}
		o.suites = append(o.suites, s)
	}

	if len(o.suites) == 0 {
		return o, errors.New("name at least one suite, such as tests:./e2e/")
	}
	return o, nil
}
