// Package items is `hangar k2v`: the items of K2V on the command line. It uses
// the client that everybody can use (client/k2v), over the K2V API and
// with an S3 key; the Admin API is not asked.
package items

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// wrong formats a usage error.
func wrong(format string, args ...any) error { return command.UsageError(fmt.Errorf(format, args...)) }

// app is what the flags of all commands say.
type app struct {
	*command.CLI
	access access
}

const about = `K2V stores small values under a partition key and a sort key, beside the objects of
a bucket. If two clients write an item concurrently, it keeps both values until a
later write replaces both: see docs/reference/k2v.md.

These commands use the K2V API with an S3 key that may read (and write) the bucket.
They take the endpoint and the key from, in this order: flags; --data, the directory
of a server on this machine; HANGAR_K2V_ENDPOINT, AWS_ACCESS_KEY_ID,
AWS_SECRET_ACCESS_KEY and AWS_REGION; the data directory ./data.`

// Command returns `hangar k2v`, for a group of the root command.
func Command(c *command.CLI, group string) *cobra.Command {
	a := &app{CLI: c}
	cmd := &cobra.Command{
		Use: "k2v", GroupID: group, Short: "Read, write, follow, save and restore the items of K2V",
		Long: about,
		Example: `  hangar k2v insert mail mailboxes INBOX 'hello'
  hangar k2v get mail mailboxes INBOX
  hangar k2v list mail
  hangar k2v poll mail mailboxes --follow
  hangar k2v dump mail --output mail.jsonl`,
	}
	f := cmd.PersistentFlags()
	f.StringVar(&a.access.endpoint, "endpoint", "", "K2V API address (default from HANGAR_K2V_ENDPOINT, else http://127.0.0.1:3904)")
	f.StringVar(&a.access.region, "region", "", "region of the cluster (default from AWS_REGION, else hangar)")
	f.StringVar(&a.access.keyID, "access-key", "", "S3 access key (default from AWS_ACCESS_KEY_ID)")
	f.StringVar(&a.access.secret, "secret-key", "", "S3 secret key; other users of this machine can see it, so prefer AWS_SECRET_ACCESS_KEY")
	cmd.AddCommand(a.get(), a.insert(), a.delete(), a.list(), a.poll(), a.dump(), a.load())
	return cmd
}

// withClient calls use with a client for the bucket, and adds advice to the K2V error that use
// returns. Retries are reported on standard error if that is a terminal.
func (a *app) withClient(cmd *cobra.Command, bucket string, use func(*k2v.Client) error) error {
	found, err := a.access.find(a.Dir(), a.CA(), os.Environ())
	if err != nil {
		return err
	}
	var h *http.Client // nil selects the K2V client's own
	if found.ca != "" {
		if h, err = adminclient.Trusting(found.ca); err != nil {
			return err
		}
	}
	c, err := k2v.New(k2v.Options{
		Endpoint: found.endpoint, Region: found.region, Bucket: bucket, HTTP: h,
		AccessKeyID: found.keyID, SecretAccessKey: found.secret,
		OnRetry: func(r k2v.Retry) {
			if terminal.Is(cmd.ErrOrStderr()) {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s; trying again\n", terminal.Clean(r.Err.Error()))
			}
		},
	})
	if err != nil {
		return command.UsageError(err)
	}
	a.access = found
	return a.explain(c, use(c))
}

// hint is an error with a text for people in its place.
type hint struct {
	text string
	error
}

func (h hint) Error() string { return h.text }
func (h hint) Unwrap() error { return h.error }

// explain says what to do about an error of K2V.
func (a *app) explain(c *k2v.Client, err error) error {
	e, ok := errors.AsType[*k2v.Error](err)
	if !ok {
		return err
	}
	var text string
	switch {
	case errors.Is(err, k2v.ErrIndeterminate):
		text = fmt.Sprintf("%s; check the result first: repeating the command is safe unless another client writes the same items", e)
	case errors.Is(err, k2v.ErrNoBucket):
		text = fmt.Sprintf("there is no bucket %q: see hangar bucket list", c.Bucket())
	case errors.Is(err, k2v.ErrDenied) && strings.Contains(e.Message, "hangar bucket allow"):
		text = e.Message // the gateway has named the command
	case errors.Is(err, k2v.ErrDenied):
		text = fmt.Sprintf("the key %s may not do this: %s: see hangar bucket info %s, and hangar bucket allow", a.access.keyID, strings.TrimSuffix(e.Message, "."), shell.Quote(c.Bucket()))
	case errors.Is(err, k2v.ErrUnavailable):
		text = fmt.Sprintf("cannot reach K2V at %s: %s", a.access.endpoint, e)
	default:
		return err
	}
	return hint{text, err}
}
