package backupcmd

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

const backupKeyFlag = "key-file"

// job is one run of a command on a repository.
type job struct {
	cli        *command.CLI
	cmd        *cobra.Command
	repository backup.Repository
	waits      rate.Sometimes // concurrent requests wait for the same reason
	// nextSteps, unless nil, prints the last lines of the result.
	nextSteps func(*terminal.Page)

	mu       sync.Mutex
	progress *terminal.Progress // guarded by mu
}

// newJob opens a repository, encrypted if --key-file is given. An empty --key-file is an error, so that
// a missing value cannot result in a plaintext backup.
func newJob(c *command.CLI, cmd *cobra.Command, location string) (*job, error) {
	repository, err := backup.OpenRepository(location, os.Getenv)
	if flag := cmd.Flags().Lookup(backupKeyFlag); err == nil && flag.Changed {
		repository, err = backup.Encrypt(repository, flag.Value.String())
	}
	if err != nil {
		return nil, command.UsageError(err)
	}
	j := newDisplay(c, cmd)
	j.repository = repository
	backup.OnWait(repository, j.showWait)
	return j, nil
}

// newDisplay returns a job without a repository, which shows the work of a server.
func newDisplay(c *command.CLI, cmd *cobra.Command) *job {
	return &job{cli: c, cmd: cmd, waits: rate.Sometimes{Interval: 10 * time.Second}, progress: terminal.NewProgress(cmd.ErrOrStderr())}
}

func (j *job) store() (backup.Store, error) {
	api, err := j.cli.API()
	return backup.Store{API: api, Waiting: j.showWait}, err
}

// showWait prints a line even without a terminal, so that the log of a scheduled run explains a delay.
func (j *job) showWait(message string) {
	j.waits.Do(func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		_ = j.progress.Clear() // a closed terminal must not end the run
		fmt.Fprintln(j.cmd.ErrOrStderr(), terminal.Clean(message))
	})
}

func (j *job) showProgress(p backup.Progress) {
	j.mu.Lock()
	defer j.mu.Unlock()

	var text strings.Builder
	for _, line := range []struct {
		count int64
		of    string
	}{
		{p.Records, "buckets, names and keys"}, {p.FilesVerified, "files verified"},
		{p.Objects, "objects, " + terminal.Bytes(p.Bytes)}, {p.Copied >> 20, "MiB copied"}, {p.FilesDeleted, "unused files deleted"},
	} {
		if line.count > 0 && j.progress.Live() {
			fmt.Fprintln(&text, terminal.Count(line.count), line.of)
		}
	}
	_ = j.progress.Show(text.String()) // a closed terminal must not end the run
}

// finish prints the result of a run, and derives the exit code from its ledger.
func (j *job) finish(result any, r ledger.Report, err error, summary func(*terminal.Page)) error {
	if err := errors.Join(err, j.progress.Clear()); err != nil {
		return err
	}
	if err := j.cli.Print(j.cmd, result, func(p *terminal.Page) {
		summary(p)
		p.Ledger(r)
		if j.nextSteps != nil {
			j.nextSteps(p)
		}
	}); err != nil || r.Err() == nil {
		return err
	}
	return command.PartialError(fmt.Errorf("%s: see above", terminal.Plural(r.Count(ledger.Failed), "failure")))
}

func objectsAndVersions(p backup.Progress) string {
	if p.Versions == 0 {
		return terminal.Plural(p.Objects, "object")
	}
	return terminal.Plural(p.Objects, "object") + " and " + terminal.Plural(p.Versions, "other version")
}
