// Package command holds the code that all hangar commands share: the global flags, calls to the
// Admin API, output, confirmation, name lookup, shell completion and exit codes. Each sibling
// package implements one group of commands. The sibling packages do not import each other.
package command

import (
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// CLI holds the global flags, and reaches the Admin API that they select.
type CLI struct {
	// HTTP, unless nil, carries the requests to the Admin API.
	HTTP *http.Client

	given              adminclient.Given
	json, yes, noColor bool
}

// New adds the global flags to root, and returns the CLI that receives their values.
func New(root *cobra.Command) *CLI {
	c := &CLI{}
	f := root.PersistentFlags()
	f.StringVar(&c.given.Endpoint, "endpoint", "", "Admin API address, or several with commas for failover (default from HANGAR_ADMIN_ENDPOINT, else http://127.0.0.1:3903)")
	f.StringVar(&c.given.Token, "token", "", "admin token (default from HANGAR_ADMIN_TOKEN, else from --data)")
	f.StringVar(&c.given.CA, "ca", "", "file with the CA certificate of the Admin API (default from --data, else the system's CAs)")
	f.StringVar(&c.given.Dir, "data", os.Getenv("HANGAR_CLI_DATA_DIR"), "data directory of a server on this machine (client commands default to ./data)")
	f.BoolVar(&c.json, "json", false, "print the Admin API's JSON instead of a table")
	f.BoolVar(&c.noColor, "no-color", false, "no colour, also on a terminal")
	return c
}

// Dir returns the value of --data.
func (c *CLI) Dir() string { return c.given.Dir }

// CA returns the value of --ca.
func (c *CLI) CA() string { return c.given.CA }

// JSON reports whether --json is set.
func (c *CLI) JSON() bool { return c.json }

// API returns a client for the cluster that the flags, the environment or the data directory
// select.
func (c *CLI) API() (*adminclient.Client, error) {
	access, err := adminclient.Find(c.given, os.Environ())
	if err != nil {
		return nil, err
	}
	if c.HTTP != nil {
		return &adminclient.Client{Access: access, HTTP: c.HTTP}, nil
	}
	return access.Client()
}

// Call invokes an Admin API operation, and warns if some process has not yet confirmed the change.
func (c *CLI) Call(cmd *cobra.Command, r adminclient.Request) (adminclient.Answer, error) {
	api, err := c.API()
	if err != nil {
		return adminclient.Answer{}, err
	}
	a, err := api.Call(cmd.Context(), r)
	if a.Late {
		fmt.Fprintln(cmd.ErrOrStderr(), "The change is stored, but some processes of the cluster have not confirmed it yet.")
	}
	return a, err
}

// Fetch calls an operation and decodes the response.
func Fetch[T any](c *CLI, cmd *cobra.Command, op adminclient.Op[T]) (T, error) {
	_, v, err := FetchAnswer(c, cmd, op)
	return v, err
}

// FetchAnswer is like Fetch, and also returns the undecoded response for Show.
func FetchAnswer[T any](c *CLI, cmd *cobra.Command, op adminclient.Op[T]) (a adminclient.Answer, v T, err error) {
	if a, err = c.Call(cmd, op.Request); err == nil {
		err = a.Decode(&v)
	}
	return a, v, err
}

// Page returns a page for standard output.
func (c *CLI) Page(cmd *cobra.Command) *terminal.Page {
	out := cmd.OutOrStdout()
	colour := terminal.Is(out) && !c.noColor && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
	return terminal.NewPage(out, colour, time.Now())
}

// Show prints a response. With --json the response is printed unchanged; otherwise the callback
// formats the decoded response.
func Show[T any](c *CLI, cmd *cobra.Command, a adminclient.Answer, print func(*terminal.Page, T)) error {
	if c.json {
		return a.Write(cmd.OutOrStdout())
	}
	var v T
	if err := a.Decode(&v); err != nil {
		return err
	}
	p := c.Page(cmd)
	print(p, v)
	return p.Flush()
}

// Run calls an operation, and prints the response as Show does.
func Run[T any](c *CLI, cmd *cobra.Command, op adminclient.Op[T], print func(*terminal.Page, T)) error {
	a, err := c.Call(cmd, op.Request)
	if err != nil {
		return err
	}
	return Show(c, cmd, a, print)
}

// Report is Run for an operation that returns no data. It prints the given text on success.
func Report[T any](c *CLI, cmd *cobra.Command, op adminclient.Op[T], text string) error {
	return Run(c, cmd, op, func(p *terminal.Page, _ T) { p.Line(text) })
}

// Action is the RunE of a command.
type Action = func(cmd *cobra.Command, args []string) error

// Runs returns the action of a command that only calls Run with a fixed request.
func Runs[T any](c *CLI, op adminclient.Op[T], print func(*terminal.Page, T)) Action {
	return func(cmd *cobra.Command, _ []string) error { return Run(c, cmd, op, print) }
}

// Print writes v as JSON if --json is set, and otherwise runs the callback to print text.
func (c *CLI) Print(cmd *cobra.Command, v any, text func(*terminal.Page)) error {
	if c.json {
		return terminal.WriteJSON(cmd.OutOrStdout(), v, "  ")
	}
	p := c.Page(cmd)
	text(p)
	return p.Flush()
}

// Confirm asks the user before an irreversible action, unless --yes is set.
func (c *CLI) Confirm(cmd *cobra.Command, question string) error {
	if c.yes {
		return nil
	}
	return UsageError(terminal.Confirm(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), question))
}

// Confirms returns the PreRunE of a command that begins with a fixed question.
func (c *CLI) Confirms(question string) Action {
	return func(cmd *cobra.Command, _ []string) error { return c.Confirm(cmd, question) }
}

// Yes reports whether --yes answers all questions.
func (c *CLI) Yes() bool { return c.yes }

// Dangerous adds the flag --yes to a command that calls Confirm.
func (c *CLI) Dangerous(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "do not ask for confirmation")
	return cmd
}
