package garage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/domain/quantity"
)

// CommandLine is Garage's command line.
type CommandLine struct {
	// Version is the number that --version prints.
	Version string
	// Server runs `garage server`.
	Server func(context.Context, *Start) error
	// JSONRequest turns the arguments of `json-api` into a request.
	JSONRequest func(args []string, stdin io.Reader) (adminclient.Request, error)

	options Options
}

// Run executes the arguments with the context and streams of parent. Every error is a plain one,
// because Garage has no exit codes but 0 and 1.
func (c *CommandLine) Run(parent *cobra.Command, args []string) error {
	root := group("garage", "Hangar as a replacement for one Garage node",
		c.serverCommand(), c.statusCommand(), c.healthCommand(), c.statsCommand(), c.nodeCommand(), c.layoutCommand(),
		c.bucketCommand(), c.keyCommand(), c.tokenCommand(), c.metaCommand(), c.jsonCommand(),
		refused("repair", "use hangar repair"), refused("worker", "use hangar worker"), refused("block", "use hangar block"),
		refused("offline-repair", "use hangar repair"), refused("convert-db", "Hangar has one database engine"),
	)
	root.SilenceErrors = true
	root.SilenceUsage = true
	root.TraverseChildren = true // -c is the configuration file before a command, and a capacity after it
	root.CompletionOptions.DisableDefaultCmd = true
	root.Version = c.Version
	root.SetVersionTemplate("garage v{{.Version}}\n")
	c.addGlobalFlags(root)

	root.SetArgs(append([]string{}, args...)) // nil would mean os.Args
	root.SetIn(parent.InOrStdin())
	root.SetOut(parent.OutOrStdout())
	root.SetErr(parent.ErrOrStderr())
	err := root.ExecuteContext(parent.Context())
	if api, ok := errors.AsType[*adminclient.Error](err); ok && api.Status != 0 {
		return fmt.Errorf("Error: %s returned %s (%d): %s", api.Operation, api.Code, api.Status, api.Message) //nolint:staticcheck // scripts search for Garage's text
	}
	if err != nil {
		return errors.New("Error: " + err.Error())
	}
	return nil
}

func (c *CommandLine) addGlobalFlags(root *cobra.Command) {
	o, flags := &c.options, root.Flags()
	for _, f := range []struct {
		to                         *string
		name, short, variable, use string
	}{
		{&o.ConfigFile, "config", "c", "CONFIG_FILE", "configuration file, by default /etc/garage.toml"},
		{&o.RPCHost, "rpc-host", "h", "RPC_HOST", "server to call, as ID@HOST:PORT"},
		{&o.RPCSecret.Value, "rpc-secret", "s", "RPC_SECRET", "overrides rpc_secret"},
		{&o.RPCSecret.File, "rpc-secret-file", "", "RPC_SECRET_FILE", "overrides rpc_secret_file"},
		{&o.AdminToken.Value, "admin-token", "", "ADMIN_TOKEN", "overrides admin_token"},
		{&o.AdminToken.File, "admin-token-file", "", "ADMIN_TOKEN_FILE", "overrides admin_token_file"},
		{&o.MetricsToken.Value, "metrics-token", "", "METRICS_TOKEN", "overrides metrics_token"},
		{&o.MetricsToken.File, "metrics-token-file", "", "METRICS_TOKEN_FILE", "overrides metrics_token_file"},
		{&o.WorldReadable, "allow-world-readable-secrets", "", "ALLOW_WORLD_READABLE_SECRETS", "true accepts secret files that every user can read"},
	} {
		flags.StringVarP(f.to, f.name, f.short, "", f.use+" (GARAGE_"+f.variable+")")
		*f.to = os.Getenv("GARAGE_" + f.variable) // not as the flag's default, which the help would print
	}
	o.ConfigFile = cmp.Or(o.ConfigFile, "/etc/garage.toml")
	flags.Bool("help", false, "print this help") // without -h
	flags.BoolP("version", "V", false, "print the version")
}

// group returns a command that fails without one of its subcommands.
func group(name, short string, subcommands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Args: cobra.ArbitraryArgs, RunE: func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return fmt.Errorf("specify a command: see %s --help", cmd.CommandPath())
		}
		return fmt.Errorf("%q is not a command of %s: see %[2]s --help", args[0], cmd.CommandPath())
	}}
	cmd.AddCommand(subcommands...)
	return cmd
}

// refused returns a command of Garage that has no translation.
func refused(name, advice string) *cobra.Command {
	return &cobra.Command{Use: name, Hidden: true, DisableFlagParsing: true, RunE: func(cmd *cobra.Command, _ []string) error {
		return fmt.Errorf("%s is not supported: %s", cmd.CommandPath(), advice)
	}}
}

// session is one run of a command that calls the server.
type session struct {
	*cobra.Command
	api *adminclient.Client
	out io.Writer
}

// remote returns a command that calls the server.
func (c *CommandLine) remote(use, short string, args cobra.PositionalArgs, run func(s session, args []string) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, Args: args, RunE: func(cmd *cobra.Command, args []string) error {
		api, err := c.options.client()
		if err != nil {
			return err
		}
		defer api.HTTP.CloseIdleConnections()
		return run(session{cmd, api, cmd.OutOrStdout()}, args)
	}}
}

func (s session) call(r adminclient.Request) (adminclient.Answer, error) {
	answer, err := s.api.Call(s.Context(), r)
	if answer.Late {
		fmt.Fprintln(s.ErrOrStderr(), "The change is stored, but some processes of the cluster have not confirmed it yet.")
	}
	return answer, err
}

func fetch[T any](s session, op adminclient.Op[T]) (v T, _ error) {
	answer, err := s.call(op.Request)
	if err == nil {
		err = answer.Decode(&v)
	}
	return v, err
}

// show calls an operation and prints its response.
func show[T any](s session, op adminclient.Op[T], print func(io.Writer, T)) error {
	v, err := fetch(s, op)
	if err == nil {
		print(s.out, v)
	}
	return err
}

// report calls an operation and prints a text.
func report[T any](s session, op adminclient.Op[T], text string) error {
	return show(s, op, func(w io.Writer, _ T) { fmt.Fprintln(w, text) })
}

// confirmed makes a command fail without the flag --yes.
func confirmed(cmd *cobra.Command) *cobra.Command {
	yes := cmd.Flags().Bool("yes", false, "confirm the command")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if !*yes {
			return fmt.Errorf("add --yes to confirm %s", cmd.CommandPath())
		}
		return nil
	}
	return cmd
}

// parseSize reads Garage's sizes, in which 1G is 10^9 bytes.
func parseSize(text string) (int64, error) {
	size, err := humanize.ParseBytes(text)
	if err != nil || size > math.MaxInt64 {
		return 0, fmt.Errorf("%q is not a size such as 10G or 500MiB", text)
	}
	return int64(size), nil
}

// parseExpiration reads the flag --expires-in. The result is nil if the flag is empty.
func parseExpiration(text string) (at *time.Time, err error) {
	if text == "" {
		return at, nil
	}
	span, err := quantity.Span(text)
	if err != nil {
		return nil, fmt.Errorf("--expires-in: %w", err)
	}
	return new(time.Now().Add(span)), nil
}

func (c *CommandLine) serverCommand() *cobra.Command {
	var flags ServerFlags
	cmd := &cobra.Command{Use: "server", Short: "Run the server", Args: cobra.NoArgs, RunE: func(cmd *cobra.Command, _ []string) error {
		start, err := Read(c.options, flags, os.Environ())
		if err != nil {
			return err
		}
		return start.Explain(c.Server(cmd.Context(), start))
	}}
	cmd.Flags().BoolVar(&flags.SingleNode, "single-node", false, "apply the first layout")
	cmd.Flags().BoolVar(&flags.DefaultAccessKey, "default-access-key", false, "create the key in GARAGE_DEFAULT_ACCESS_KEY and GARAGE_DEFAULT_SECRET_KEY")
	cmd.Flags().BoolVar(&flags.DefaultBucket, "default-bucket", false, "create that key, and the bucket in GARAGE_DEFAULT_BUCKET for it")
	return cmd
}

func (c *CommandLine) jsonCommand() *cobra.Command {
	return c.remote("json-api OPERATION [JSON]", "Call an operation of the Admin API", cobra.RangeArgs(1, 2), func(s session, args []string) error {
		if len(args) == 2 && strings.TrimSpace(args[1]) == "null" {
			args = args[:1]
		}
		request, err := c.JSONRequest(args, s.InOrStdin())
		if err != nil {
			return err
		}
		answer, err := s.call(request)
		if err != nil {
			return err
		}
		sorted, err := decode(bytes.NewReader(answer.JSON)) // Garage's command sorts the members by name
		if err != nil {
			return err
		}
		return terminal.WriteJSON(s.out, sorted, "  ")
	})
}
