package main

import (
	"errors"
	"io"
	"os"
	"os/exec"
)

// burnerEnv is the environment variable that turns the runner into a process that only burns CPU
// time.
const burnerEnv = "TEST_RUNNER_BURN"

// startLoad starts n processes that each keep one core busy until the returned function is called.
func startLoad(n int) (stop func() error, err error) {
	var stops []func() error
	stop = func() (err error) {
		for _, s := range stops {
			err = errors.Join(err, s())
		}
		return err
	}

	self, err := os.Executable()
	if err != nil {
		return nil, err
	}

	for range n {
		cmd := exec.Command(self)
		cmd.Env = append(os.Environ(), burnerEnv+"=1")
		stdin, err := cmd.StdinPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return nil, errors.Join(err, stop())
		}
		stops = append(stops, func() error { return errors.Join(stdin.Close(), cmd.Wait()) })
	}
	return stop, nil
}

// burn spins until standard input is closed, which also happens if the runner is killed.
func burn() {
	go func() {
		for { //nolint:staticcheck // spinning is the purpose
		}
	}()
	_, _ = io.Copy(io.Discard, os.Stdin) // an error is treated like EOF
}
