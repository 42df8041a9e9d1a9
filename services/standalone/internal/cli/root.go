// Package cli is the hangar command line: it starts servers and talks to a
// running cluster through the Admin API, never behind its back.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/cli/backupcmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/bucketcmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/clustercmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/cli/importcmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/items"
	"hangar.example/hangar.git/services/standalone/internal/cli/keycmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/plancmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/replicatecmd"
	"hangar.example/hangar.git/services/standalone/internal/cli/sealcmd"
	"hangar.example/hangar.git/services/standalone/internal/garage"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

// Servers starts long-running processes; the commands only parse flags for it.
type Servers interface {
	// Server runs everything in one process on dir. The settings override the environment.
	Server(ctx context.Context, dir string, settings ...string) error
	// Join makes dir that of a machine in the cluster that a line invites to, then is Server.
	Join(ctx context.Context, dir string, o JoinOptions) error
	// MinIO runs everything in one process, started by MinIO's arguments and variables.
	MinIO(ctx context.Context, args []string) error
	// Garage runs everything in one process, configured by Garage's file and variables.
	Garage(ctx context.Context, start *garage.Start) error
	// Dev runs a cluster of real processes on loopback.
	Dev(ctx context.Context, o DevOptions) error
	// NATS runs only the message broker.
	NATS(ctx context.Context, dir, listen string) error
	// ControlExport and ControlRestore back up and rebuild the control state, the
	// latter from the newest of files, whose name it returns.
	ControlExport(ctx context.Context, at ControlAt, file string) error
	ControlRestore(ctx context.Context, at ControlAt, files []string, force bool, out io.Writer) (source string, err error)
	// MetaRestore makes the directory of a metadata node from a snapshot, and
	// returns the node's id. lastCopy: no other node holds newer rows.
	MetaRestore(from, to string, lastCopy bool) (node string, err error)
	// MetaRestoreEmpty makes the directory of a metadata node of which nothing is left.
	MetaRestoreEmpty(node, to string) error
	// ServerHelp describes the variables that Server reads.
	ServerHelp() string
}

// DevOptions shape a development cluster.
type DevOptions struct {
	Dir                    string
	Meta, Blocks, Gateways int
	ReplicationFactor      int
	// BinDir holds the service binaries; empty means beside this one.
	BinDir string
	// Restart is how long after its end a process is started again; zero
	// leaves it dead.
	Restart time.Duration
}

// Run executes the command line. Its errors are one line that says what to do,
// and carry an exit code.
func Run(ctx context.Context, root *cobra.Command) error {
	return classify(root.ExecuteContext(ctx))
}

// New returns the root command, for Run.
func New(version string, s Servers) *cobra.Command { return NewWithClient(version, s, nil) }

// NewWithClient is New with the HTTP client for the Admin API. If it is nil, the flags select one.
func NewWithClient(version string, s Servers, client *http.Client) *cobra.Command {
	root := &cobra.Command{
		Use:           "hangar",
		Short:         "A self-hosted, S3-compatible object store",
		Version:       version,
		SilenceUsage:  true,
		SilenceErrors: true,
		Long: `Hangar stores objects on machines you own and speaks S3.

Common tasks:

  Start a server                          hangar server --data ./data
  Check the store and list its problems   hangar status
  Open the web console                    hangar console
  Create a bucket                         hangar bucket create photos
  Create an access key                    hangar key create phone
  Give the key access to the bucket       hangar bucket allow photos phone --read --write
  Replace the secret of a key             hangar key rotate phone
  Add a machine                           hangar invite
  Make a first backup                     hangar backup /mnt/usb/hangar --new

To get data back:

  A deleted object, with versioning       hangar object undelete photos cat.jpg
  An earlier state of a versioned bucket  hangar bucket rewind photos --to 2h
  Anything from a backup                  hangar restore /mnt/usb/hangar
  After losing disks or machines          hangar recover

Most commands talk to a running cluster through its Admin API. They take its
address and token from --endpoint and --token, from HANGAR_ADMIN_ENDPOINT and
HANGAR_ADMIN_TOKEN (or HANGAR_ADMIN_TOKEN_FILE), or from --data, the directory of a
server on this machine (default ./data). With --json they print the API's response.
Output to a terminal is coloured, unless NO_COLOR is set.

` + exitCodes,
		Example: "  hangar --data /var/lib/hangar status\n  hangar bucket list --sizes",
	}
	c := command.New(root)
	c.HTTP = client
	root.AddGroup(
		&cobra.Group{ID: "run", Title: "Run:"},
		&cobra.Group{ID: "use", Title: "Buckets, keys and items:"},
		&cobra.Group{ID: "cluster", Title: "Cluster:"},
		&cobra.Group{ID: "care", Title: "Maintenance:"},
		&cobra.Group{ID: "advanced", Title: "Scripts and advanced use:"},
	)
	root.AddCommand(serverCommand(c, s), joinCommand(c, s), minioCommand(c, s), garageCommand(s), devCommand(c, s), natsCommand(c, s), initCommand(c))
	root.AddCommand(bucketcmd.BucketCommand(c), bucketcmd.ObjectCommand(c))
	root.AddCommand(keycmd.KeyCommand(c), keycmd.TokenCommand(c, operationNames), keycmd.PolicyCommand(c), keycmd.PeopleCommand(c))
	root.AddCommand(accessCommand(c))
	root.AddCommand(applyCommand(c), exportCommand(c), items.Command(c, "use"))
	root.AddCommand(clustercmd.Commands(c)...)
	root.AddCommand(recoverCommand(c, s))
	root.AddCommand(eventsCommand(c), auditCommand(c), requestCommand(c), supportBundleCommand(c), usageCommand(c), plancmd.Command(c), consoleCommand(c), inviteCommand(c), controlCommand(c, s))
	root.AddCommand(backupcmd.Commands(c)...)
	root.AddCommand(importcmd.Command(c), replicatecmd.Command(c), metaCommand(c, s), sealcmd.Command(c), jsonCommand(c))
	root.AddCommand(&cobra.Command{
		Use: "version", GroupID: "care", Short: "Print the version of this binary", Args: cobra.NoArgs, Example: "  hangar version",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.Print(cmd, map[string]string{"version": version}, func(p *terminal.Page) { p.Line("hangar version ", version) })
		},
	})
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if words := cmd.Flags().Args(); hintFor(cmd, words) != "" { // the flag belongs to another tool's command
			return cmd.Args(cmd, words)
		}
		return command.UsageError(fmt.Errorf("%w: see %s --help", err, cmd.CommandPath()))
	})
	finish(root)
	return root
}

// finish gives every command what all have in common: wrong arguments are a
// usage error, and a word that is none of a group's commands is one too.
func finish(cmd *cobra.Command) {
	for _, sub := range cmd.Commands() {
		finish(sub)
	}
	if !cmd.Runnable() {
		cmd.SuggestionsMinimumDistance = 2
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			if hint := hintFor(cmd, args); hint != "" {
				return hintError{fmt.Errorf("%q is not a command of %s: %s", args[0], cmd.CommandPath(), hint)}
			}
			near := ""
			if all := cmd.SuggestionsFor(args[0]); len(all) > 0 {
				near = ", but " + strings.Join(all, " or ") + " is"
			}
			return fmt.Errorf("%q is not a command of %s%s", args[0], cmd.CommandPath(), near)
		}
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	check := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := cmp.Or(check(cmd, args), cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups())
		if _, hinted := errors.AsType[hintError](err); err == nil || hinted {
			return command.UsageError(err)
		}
		return command.UsageError(fmt.Errorf("%s: see %s --help", misuse(cmd, err), cmd.CommandPath()))
	}
	if cmd.ValidArgsFunction == nil && len(cmd.ValidArgs) == 0 && cmd.HasParent() {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
}

// What cobra says of arguments and flags that are missing or too many.
var (
	wrongCount    = regexp.MustCompile(`received \d+$|^unknown command `)
	flagRequired  = regexp.MustCompile(`^required flag\(s\) (.+) not set$`)
	oneRequired   = regexp.MustCompile(`^at least one of the flags in the group \[(.+)\] is required$`)
	oneTooMany    = regexp.MustCompile(`none of the others can be; \[(.+)\] were all set$`)
	betweenQuotes = strings.NewReplacer(`"`, "", ",", "")
)

// misuse says what is wrong with how a command was called, in words of people.
func misuse(cmd *cobra.Command, err error) string {
	why, _, _ := strings.Cut(err.Error(), "\n")
	flags := func(found []string, and string) string {
		names := strings.Fields(betweenQuotes.Replace(found[1]))
		last := len(names) - 1
		if last == 0 {
			return "--" + names[0]
		}
		return "--" + strings.Join(names[:last], ", --") + and + "--" + names[last]
	}
	if found := flagRequired.FindStringSubmatch(why); found != nil {
		return "specify " + flags(found, " and ")
	}
	if found := oneRequired.FindStringSubmatch(why); found != nil {
		return "specify " + flags(found, " or ")
	}
	if found := oneTooMany.FindStringSubmatch(why); found != nil {
		return flags(found, " and ") + " are mutually exclusive"
	}
	if wrongCount.MatchString(why) {
		usage := cmd.Use
		if cmd.HasParent() {
			usage = cmd.Parent().CommandPath() + " " + usage
		}
		if n := len(cmd.Flags().Args()); n > 0 {
			usage += ", not " + terminal.Plural(int64(n), "argument")
		}
		return "expected " + usage
	}
	return why
}

func serverCommand(c *command.CLI, s Servers) *cobra.Command {
	var disks []string
	var copies int
	var listSettings bool
	cmd := &cobra.Command{
		Use: "server --data DIR", GroupID: "run", Args: cobra.NoArgs,
		Short:   "Run the whole store in this process",
		Long:    "Run the gateway, metadata, block and admin services and a NATS server in one\nprocess on one data directory. The first start creates the cluster and prints\nhow to connect; the credentials are kept in DIR/credentials.json (mode 0600).\n\nWith --disks, the store survives the loss of any one disk, and of DIR.",
		Example: "  hangar server --data /var/lib/hangar\n  hangar server --disks /mnt/a,/mnt/b,/mnt/c\n  HANGAR_S3_ADDR=:9000 HANGAR_DEFAULT_BUCKET=photos hangar server --data ./data",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if listSettings {
				_, err := fmt.Fprint(cmd.OutOrStdout(), s.ServerHelp())
				return err
			}

			var settings []string
			if len(disks) > 0 {
				settings = append(settings, "HANGAR_DISKS="+strings.Join(disks, ","))
			} else if c.Dir() == "" && os.Getenv("HANGAR_DISKS") == "" {
				return command.UsageError(fmt.Errorf("specify a data directory: hangar server --data DIR"))
			}
			if copies != 0 {
				settings = append(settings, fmt.Sprint("HANGAR_DISK_COPIES=", copies))
			}
			return s.Server(cmd.Context(), c.Dir(), settings...)
		},
	}
	cmd.Flags().StringArrayVar(&disks, "disks", nil, "`directories` on separate disks, comma separated (default from HANGAR_DISKS)")
	cmd.Flags().IntVar(&copies, "copies", 0, "number of disks that hold each object (default from HANGAR_DISK_COPIES, else 2)")
	cmd.Flags().BoolVar(&listSettings, "list-settings", false, "print all settings with their defaults, and exit")
	cmd.SetHelpTemplate(cmd.HelpTemplate() + commonSettingsHelp())
	return cmd
}

func devCommand(c *command.CLI, s Servers) *cobra.Command {
	o := DevOptions{}
	cmd := &cobra.Command{
		Use: "dev --data DIR", GroupID: "run", Args: cobra.NoArgs,
		Short: "Run a cluster of real processes on loopback",
		Long: `Start a NATS server, an admin service and the given number of metadata, block and
gateway processes on this machine, apply a layout, and print the endpoints.
DIR/cluster.json lists addresses and process ids. Ctrl-C stops everything.`,
		Example: "  hangar dev --meta 3 --blocks 3 --gateways 2 --data ./dev\n  hangar --data ./dev status",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.Dir() == "" {
				return command.UsageError(fmt.Errorf("specify a data directory: hangar dev --data DIR"))
			}
			o.Dir = c.Dir()
			return s.Dev(cmd.Context(), o)
		},
	}
	cmd.Flags().IntVar(&o.Meta, "meta", 3, "metadata processes")
	cmd.Flags().IntVar(&o.Blocks, "blocks", 3, "block processes")
	cmd.Flags().IntVar(&o.Gateways, "gateways", 2, "gateway processes")
	cmd.Flags().IntVar(&o.ReplicationFactor, "replication-factor", 3, "number of replicas of all data")
	cmd.Flags().Var(terminal.Span{To: &o.Restart}, "restart", "restart a process this long after it exits (default: never)")
	cmd.Flags().StringVar(&o.BinDir, "bin", "", "directory of the service binaries (default: that of this binary)")
	return cmd
}

func natsCommand(c *command.CLI, s Servers) *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use: "nats --data DIR", GroupID: "run", Args: cobra.NoArgs,
		Short:   "Run only the NATS server",
		Example: "  HANGAR_NATS_TOKEN_FILE=/etc/hangar/nats hangar nats --data /var/lib/hangar-nats --listen 10.0.0.1:4222",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.Dir() == "" {
				return command.UsageError(fmt.Errorf("specify a data directory: hangar nats --data DIR"))
			}
			return s.NATS(cmd.Context(), c.Dir(), listen)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:4222", "address to listen on")
	return cmd
}
