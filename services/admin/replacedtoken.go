package admin

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
)

// replacedTokenWait is how long the revocation of a replaced admin token may delay the start.
const replacedTokenWait = 5 * time.Second

// revokeReplacedToken ends the links of the admin token that was configured before this start, if that
// was another one. During an outage, it continues in the background.
func (s *Service) revokeReplacedToken(ctx context.Context, g *lifecycle.Group) {
	if s.http.HasReplacedToken() {
		ctx, cancel := context.WithTimeout(ctx, replacedTokenWait)
		defer cancel()
		if err := s.http.RevokeReplacedToken(ctx); err != nil {
			s.deps.Log.WarnContext(ctx, "the links of the replaced admin token stay valid until the control state can be changed", "error", err)
		}
	}

	g.Go("replaced admin token", func(ctx context.Context) error {
		retry := patience.Retry{Delay: time.Second, MaxDelay: time.Minute}
		_ = retry.Do(ctx, func() error { return s.http.RevokeReplacedToken(ctx) }) // fails only when ctx ends
		return nil
	})
}
