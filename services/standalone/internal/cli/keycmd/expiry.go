package keycmd

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/domain/quantity"
)

// expiry holds the flags that set the expiry of a key or a token.
type expiry struct {
	in, at string
	never  bool
}

func (e *expiry) flags(cmd *cobra.Command, never bool) {
	cmd.Flags().StringVar(&e.in, "expires-in", "", "valid for this long from now, such as 12h, 30d or 1y")
	cmd.Flags().StringVar(&e.at, "expires-at", "", "valid until this time, such as 2027-01-31 (at 00:00), \"2027-01-31 12:00\" or 2027-01-31T12:00:00Z")
	exclusive := []string{"expires-in", "expires-at"}
	if never {
		cmd.Flags().BoolVar(&e.never, "never-expires", false, "valid until it is deleted")
		exclusive = append(exclusive, "never-expires")
	}
	cmd.MarkFlagsMutuallyExclusive(exclusive...)
}

// moment returns the expiry time from the flags, or nil if the flags set no expiry time.
func (e *expiry) moment(now time.Time) (*time.Time, error) {
	switch {
	case e.in != "":
		d, err := terminal.ParseDuration(e.in)
		if err != nil {
			return nil, command.UsageError(err)
		}
		return new(now.Add(d).UTC().Truncate(time.Second)), nil
	case e.at != "":
		t, err := quantity.Moment(e.at, time.Local)
		if err != nil {
			return nil, command.UsageError(err)
		}
		if !t.After(now) {
			return nil, command.UsageError(errors.New("--expires-at is in the past"))
		}
		return new(t.UTC()), nil
	}
	return nil, nil
}

// expires formats the validity of a key or a token.
func expires(p *terminal.Page, at *time.Time, expired bool) terminal.Cell {
	switch {
	case expired:
		return terminal.Bad("expired")
	case at == nil:
		return terminal.Good("valid")
	}
	return terminal.Good("valid until " + at.UTC().Format(time.RFC3339) + " (" + p.Since(*at) + ")")
}
