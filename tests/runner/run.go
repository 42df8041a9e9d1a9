package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

var errTestsFailed = errors.New("tests failed")

// progressInterval is how often the runner says which tests are running.
const progressInterval = 30 * time.Second

// A suite is one call of go test in the directory of a module, with package patterns and flags that
// apply only to these packages.
type suite struct {
	dir      string
	patterns []string
	flags    []string
	outside  bool // the module is not part of go.work
}

func (s suite) String() string {
	const most = 3
	name := s.dir + ":" + strings.Join(s.patterns[:min(most, len(s.patterns))], ",")
	if len(s.patterns) > most {
		name += fmt.Sprintf(" and %d more", len(s.patterns)-most)
	}
	return name
}

func parseSuite(arg string) (suite, error) {
	dir, list, ok := strings.Cut(arg, ":")
	if !ok {
		return suite{}, fmt.Errorf("%q is not MODULE:PATTERN[,PATTERN]", arg)
	}

	s := suite{dir: dir}
	for word := range strings.SplitSeq(list, ",") {
		if strings.HasPrefix(word, "-") {
			s.flags = append(s.flags, word)
		} else {
			s.patterns = append(s.patterns, word)
		}
	}

	work, err := os.ReadFile("go.work")
	if err != nil {
		return s, fmt.Errorf("run this in the root of the repository: %w", err)
	}

	s.outside = !slices.ContainsFunc(strings.Fields(string(work)), func(use string) bool {
		return filepath.Clean(use) == filepath.Clean(dir)
	})
	return s, nil
}

func run(ctx context.Context, o options, out io.Writer) (err error) {
	r := newReport(out)
	if o.allowedSkips != "" {
		if r.allowedSkips, err = readAllowedSkips(o.allowedSkips); err != nil {
			return err
		}
	}
	if err := useScratch(o.scratch, r); err != nil {
		return err
	}
	if err := unsetAWSSettings(); err != nil {
		return err
	}
	stopLoad, err := startLoad(o.load)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stopLoad()) }()

	flags := o.testFlags
	if o.rounds > 0 {
		flags = append([]string{"-shuffle=on", "-count=1"}, flags...)
	}
	for round := 1; round <= max(o.rounds, 1) && ctx.Err() == nil; round++ {
		if o.rounds > 0 {
			r.printf("Round %d of %d\n", round, o.rounds)
		}
		for _, s := range o.suites {
			if ctx.Err() != nil {
				break // interrupted: the summary follows
			}
			if err := s.run(ctx, flags, r); err != nil {
				return err
			}
		}
	}
	if passed := r.summarize(o); !passed || ctx.Err() != nil {
		return errTestsFailed
	}
	return nil
}

// unsetAWSSettings keeps the user's AWS profile, keys and endpoints from the tests, many of which
// use the SDK in their own process.
func unsetAWSSettings() error {
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if !strings.HasPrefix(name, "AWS_") {
			continue
		}
		if err := os.Unsetenv(name); err != nil {
			return err
		}
	}
	return os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
}

// run calls go test and passes its events to the report.
func (s suite) run(ctx context.Context, flags []string, r *report) error {
	s.flags = slices.Concat(flags, s.flags)
	cmd := exec.CommandContext(ctx, "go", slices.Concat([]string{"test", "-json"}, s.flags, s.patterns)...)
	cmd.Dir = s.dir
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	if s.outside {
		cmd.Env = append(os.Environ(), "GOWORK=off")
	}

	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}

	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}

	began := time.Now()
	r.suite = s
	failures := len(r.failures)
	readErr := follow(pipe, r)
	if err := errors.Join(readErr, cmd.Wait()); err != nil && len(r.failures) == failures {
		r.fail(testID{pkg: s.dir}, "go test: "+err.Error()+"\n")
	}

	if state := cmd.ProcessState; state != nil {
		r.times = append(r.times, suiteTime{s.String(), time.Since(began), state.UserTime() + state.SystemTime()})
	}
	return nil
}

// follow reads the output of go test -json to its end.
func follow(output io.Reader, r *report) error {
	lines, done := make(chan []byte), make(chan error, 1)
	go func() {
		scanner := bufio.NewScanner(output)
		scanner.Buffer(nil, 64<<20)
		for scanner.Scan() {
			lines <- bytes.Clone(scanner.Bytes())
		}
		done <- scanner.Err()
	}()

	tick := time.NewTicker(progressInterval)
	defer tick.Stop()

	for {
		select {
		case line := <-lines:
			var e event
			if json.Unmarshal(line, &e) != nil {
				r.printf("%s\n", line) // a message of the go command, such as a download
				continue
			}
			r.record(e)
		case <-tick.C:
			r.printProgress()
		case err := <-done:
			return err
		}
	}
}
