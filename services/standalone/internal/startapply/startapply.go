// Package startapply applies HANGAR_APPLY_FILE at each start of a server.
package startapply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

const firstApplyRetry, longestApplyRetry = time.Second, 5 * time.Minute

// run applies the file and prints the changes.
func (c *Config) run(ctx context.Context, api *adminclient.Client, out io.Writer, scope apply.Scope) (apply.Result, error) {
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
func (c *Config) notices(result apply.Result) (lines []string) {
	for _, line := range slices.Concat(result.Notices, result.Failures) {
		lines = append(lines, terminal.Clean("HANGAR_APPLY_FILE: "+line))
	}
	return lines
}

// Applier applies the file through the server's own Admin API.
type Applier struct {
	Config *Config
	API    *adminclient.Client
	// Out receives the changes.
	Out       io.Writer
	Telemetry *telemetry.Instance
	// Group owns the retries of replication targets.
	Group *lifecycle.Group
}

// Run applies the file, and returns notices for the operator. It calls releaseClients once everything
// but replication is applied.
func (a Applier) Run(ctx context.Context, releaseClients func()) (notices []string, _ error) {
	local, err := a.applyWhenAvailable(ctx, apply.SkipReplication)
	if err != nil {
		return nil, err
	}

	releaseClients() // a replication target may be this server, or a server that is waiting for this server
	result, err := a.applyWhenAvailable(ctx, apply.OnlyReplication)
	if err != nil {
		return nil, err
	}

	for _, failure := range local.Failures {
		if !slices.Contains(result.Failures, failure) {
			result.Failures = append(result.Failures, failure)
		}
	}
	if result.TargetsFailed {
		a.Telemetry.Health.Warn("apply", func() []string {
			return []string{"a replication target of HANGAR_APPLY_FILE is not set up yet: see the server's log"}
		})
		a.Group.Go("replication targets of HANGAR_APPLY_FILE", a.retryTargets)
	}
	return a.Config.notices(result), nil
}

// applyWhenAvailable applies the file, and retries while the control state is unavailable, as
// happens while the state moves between machines.
func (a Applier) applyWhenAvailable(ctx context.Context, scope apply.Scope) (apply.Result, error) {
	retry := patience.Retry{Delay: firstApplyRetry, If: adminclient.IsUnreachable, Notify: func(err error, _ time.Duration) {
		a.Telemetry.Logger.WarnContext(ctx, "the file cannot be applied yet; trying again", "error", err)
	}}
	result, err := patience.RetryValue(ctx, retry, func() (apply.Result, error) { return a.Config.run(ctx, a.API, a.Out, scope) })
	return result, cmp.Or(ctx.Err(), err)
}

// retryTargets sets up the replication targets that failed at startup. A target that is down must
// not keep this server from serving.
func (a Applier) retryTargets(ctx context.Context) error {
	if err := patience.Sleep(ctx, firstApplyRetry); err != nil {
		return err
	}

	err := patience.Retry{Delay: 2 * firstApplyRetry, MaxDelay: longestApplyRetry}.Do(ctx, func() error {
		result, err := a.Config.run(ctx, a.API, a.Out, apply.OnlyReplication)
		if err == nil && !result.TargetsFailed {
			a.Telemetry.Health.Warn("apply", func() []string { return nil })
			return nil
		}
		a.Telemetry.Logger.WarnContext(ctx, "a replication target cannot be set up yet; trying again", "failures", result.Failures, "error", err)
		return cmp.Or(err, errors.New("a replication target has failed"))
	})
	return cmp.Or(ctx.Err(), err)
}
