package process

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/cluster/sealkey/keyservice"
	"hangar.example/hangar.git/shared/runtime/config"
)

// The bounds of the exponential backoff between requests to a key service.
const firstUnlockWait, longestUnlockWait = time.Second, 30 * time.Second

// Unlock passes the process's root keys to the control state mirror, and returns the ids of the
// keys. An unreachable key service does not prevent the start: the process retries, and stores no
// plaintext in the meantime.
func Unlock(ctx context.Context, g *lifecycle.Group, m *control.Mirror, c keyservice.Config, log *slog.Logger) (ids []string, err error) {
	lines, err := c.Lines()
	if err != nil {
		return nil, err
	}
	if file := os.Getenv("HANGAR_SEAL_KEY_FILE"); file != "" && len(lines) == 0 {
		return nil, fmt.Errorf("HANGAR_SEAL_KEY_FILE: %s contains no key: put the root key back (a new store gets one from hangar seal key new), or unset the variable to run without a key", file)
	}

	for _, l := range lines {
		ids = append(ids, l.ID.String())
	}
	unwrap := func(ctx context.Context) (all bool) {
		lines = slices.Clone(lines)
		c.VaultToken = config.Fresh("HANGAR_SEAL_VAULT_TOKEN", c.VaultToken) // Vault Agent renews the file
		for i, l := range lines {
			if k, err := c.Unwrap(ctx, l); err != nil {
				log.WarnContext(ctx, "key "+l.ID.String()+" is missing until the key service unwraps the key", "error", err)
			} else {
				lines[i].Key = &k
			}
		}
		m.Unlock(lines)
		return !slices.ContainsFunc(lines, func(l sealkey.Line) bool { return l.Key == nil })
	}
	if unwrap(ctx) {
		return ids, nil
	}

	g.Go("key service", func(ctx context.Context) error {
		patience.Doze(ctx, firstUnlockWait, nil)
		err := patience.Retry{Delay: 2 * firstUnlockWait, MaxDelay: longestUnlockWait}.Do(ctx, func() error {
			if ctx.Err() != nil || !unwrap(ctx) {
				return errors.New("a root key is missing")
			}
			return nil
		})
		if err == nil {
			log.InfoContext(ctx, "the key service has unwrapped all root keys")
		}
		return ctx.Err()
	})
	return ids, nil
}
