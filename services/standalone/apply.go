package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/adminclient"
	"hangar.example/hangar.git/services/internal/apply"
	"hangar.example/hangar.git/services/internal/cli/terminal"
	"hangar.example/hangar.git/shared/wire/patience"
)

const firstApplyRetry, longestApplyRetry = time.Second, 5 * time.Minute

// run applies the file and prints the changes.
func (c *ApplyConfig) run(ctx context.Context, api *adminclient.Client, out io.Writer, scope apply.Scope) (apply.Result, error) {
	result, err := apply.Run(ctx, api, c.loaded, apply.Options{Prune: c.Prune, SkipMissing: true, Scope: scope})
	for _, change := range result.Changes {
		fmt.Fprintln(out, terminal.Clean(change.String()))
	}
	if err != nil {
		return result, fmt.Errorf("HANGAR_APPLY_FILE: %w", err)
	}
	return result, nil
}

// notices returns the lines that the operator should see after a run.
func (c *ApplyConfig) notices(result apply.Result) (lines []string) {
	for _, line := range slices.Concat(c.loaded.Warnings, result.Notices, result.Failures) {
		lines = append(lines, terminal.Clean("HANGAR_APPLY_FILE: "+line))
	}
	return lines
}

// holdsClients reports whether S3 requests wait until startup has finished. A server that is
// partitioned from the other machines cannot apply HANGAR_APPLY_FILE, and serves stale reads
// meanwhile.
func (s *server) holdsClients() bool {
	return s.c.setup != nil || s.c.Apply.loaded != nil && !s.startup.Partitioned && s.mirror.Doubt() == nil
}

func (s *server) releaseClients() {
	if s.hold != nil {
		close(s.hold)
	}
}

// applyAtStart applies HANGAR_APPLY_FILE, if it is set, and releases the S3 clients that wait.
func (s *server) applyAtStart(ctx context.Context, adm *admin.Service) error {
	if s.c.Apply.loaded == nil {
		s.releaseClients()
		return nil
	}

	api := s.ownAPI(adm)
	local, err := s.applyWhenAvailable(ctx, api, apply.SkipReplication)
	if err != nil {
		return err
	}

	s.releaseClients() // a replication target may be this server, or a server that is waiting for this server
	result, err := s.applyWhenAvailable(ctx, api, apply.OnlyReplication)
	if err != nil {
		return err
	}

	for _, failure := range local.Failures {
		if !slices.Contains(result.Failures, failure) {
			result.Failures = append(result.Failures, failure)
		}
	}
	s.c.Notices = append(s.c.Notices, s.c.Apply.notices(result)...)
	if result.TargetsFailed {
		s.t.Health.Warn("apply", func() []string {
			return []string{"a replication target of HANGAR_APPLY_FILE is not set up yet: see the server's log"}
		})
		s.g.Go("replication targets of HANGAR_APPLY_FILE", func(ctx context.Context) error { return s.retryTargets(ctx, api) })
	}
	return nil
}

// applyWhenAvailable applies the file, and retries while the control state is unavailable, as
// happens while the state moves between machines.
func (s *server) applyWhenAvailable(ctx context.Context, api *adminclient.Client, scope apply.Scope) (apply.Result, error) {
	retry := patience.Retry{Delay: firstApplyRetry, If: adminclient.IsUnreachable, Notify: func(err error, _ time.Duration) {
		s.t.Logger.WarnContext(ctx, "the file cannot be applied yet; trying again", "error", err)
	}}
	result, err := patience.RetryValue(ctx, retry, func() (apply.Result, error) { return s.c.Apply.run(ctx, api, s.c.Out, scope) })
	return result, cmp.Or(ctx.Err(), err)
}

// retryTargets sets up the replication targets that failed at startup. A target that is down must
// not keep this server from serving.
func (s *server) retryTargets(ctx context.Context, api *adminclient.Client) error {
	if err := patience.Sleep(ctx, firstApplyRetry); err != nil {
		return err
	}

	err := patience.Retry{Delay: 2 * firstApplyRetry, MaxDelay: longestApplyRetry}.Do(ctx, func() error {
		result, err := s.c.Apply.run(ctx, api, s.c.Out, apply.OnlyReplication)
		if err == nil && !result.TargetsFailed {
			s.t.Health.Warn("apply", func() []string { return nil })
			return nil
		}
		s.t.Logger.WarnContext(ctx, "a replication target cannot be set up yet; trying again", "failures", result.Failures, "error", err)
		return cmp.Or(err, errors.New("a replication target has failed"))
	})
	return cmp.Or(ctx.Err(), err)
}
