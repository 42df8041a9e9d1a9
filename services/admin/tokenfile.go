package admin

import (
	"context"
	"os"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/runtime/work"
)

// tokenPoll is the interval at which the file of the admin token is read.
const tokenPoll = time.Second

// tokenReplacedError stops a service whose admin token has changed. A new start is the one way to
// revoke all that derives from the old token: console sessions, sign-in links and share links.
type tokenReplacedError struct{ token string }

func (*tokenReplacedError) Error() string { return "the admin token was replaced" }

// watchTokenFile fails the group with a tokenReplacedError once HANGAR_ADMIN_TOKEN_FILE holds another
// valid token.
func watchTokenFile(g *lifecycle.Group, t *telemetry.Instance, running Config) {
	if os.Getenv("HANGAR_ADMIN_TOKEN_FILE") == "" {
		return
	}

	check := func(ctx context.Context) error {
		next := running
		next.Token = config.Fresh("HANGAR_ADMIN_TOKEN", running.Token)
		if next.Token == running.Token || next.Token == "" { // the file is empty while a shell rewrites it
			return nil
		}
		if err := next.Validate(); err != nil {
			return err
		}

		t.Logger.InfoContext(ctx, "HANGAR_ADMIN_TOKEN_FILE has changed: restarting with the new token")
		return work.Fatal(&tokenReplacedError{next.Token})
	}
	g.Go("admin token", func(ctx context.Context) error {
		return t.Jobs.Repeat(ctx, "admin-token", work.Schedule{Period: tokenPoll}, check)
	})
}
