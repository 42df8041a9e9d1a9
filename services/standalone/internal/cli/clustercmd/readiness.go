package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// checkTimeout bounds one check. A survey waits some seconds for silent nodes.
const checkTimeout = 20 * time.Second

func zoneCanStopCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "can-stop ZONE", Short: "Check whether requests would succeed without a zone", Args: cobra.ExactArgs(1),
		Long: `Exit with 0 if every partition has a quorum without the zone's storage nodes, and the
control state has all its replicas. Otherwise name the obstacles, and exit with 1.

The check reserves nothing, so stop one zone at a time. It assumes that clients reach
a gateway in another zone, and that most NATS servers are in other zones. NATS needs up
to ten seconds to notice that one of its servers has crashed.`,
		Example: "  hangar zone can-stop attic",
		RunE: func(cmd *cobra.Command, args []string) error {
			defer limitCheck(cmd)()
			check, err := checkZone(c, cmd, args[0])
			if err != nil {
				return err
			}
			if !check.CanStop.OK {
				return fmt.Errorf("stopping %s could interrupt requests: %s", args[0], strings.Join(check.CanStop.Reasons, "; "))
			}
			return printReady(c, cmd, "Zone "+args[0]+" may stop.")
		},
	}
}

func zoneWaitCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait [ZONE]", Short: "Wait until a zone is up, or all zones", Args: cobra.MaximumNArgs(1),
		Long: `Exit with 0 once the zone's storage nodes accept writes and have no corrupt metadata to
restore, and the control state has all its replicas. Unlike hangar health --strict, it
ignores other problems, such as an overdue backup. After the timeout it names the
obstacles, and fails.`,
		Example: "  hangar zone wait attic\n  hangar zone wait --timeout 10m",
	}
	var service string
	cmd.Flags().StringVar(&service, "if-resolves", "", "succeed at once if this `host` name does not exist, as before the first installation in Kubernetes")
	return waitsFor(c, cmd, func(args []string) (string, error) {
		if service != "" && isUnknownHost(cmd.Context(), service) {
			return "There is no cluster to wait for: " + service + " does not exist.", nil
		}

		zone := strings.Join(args, "")
		check, err := checkZone(c, cmd, zone)
		switch {
		case err != nil:
			return "", err
		case !check.Up.OK:
			return "", errors.New(strings.Join(check.Up.Reasons, "; "))
		case zone == "":
			return "All zones are up.", nil
		}
		return "Zone " + zone + " is up.", nil
	})
}

func nodeWaitCommand(c *command.CLI) *cobra.Command {
	var inLayout bool
	cmd := &cobra.Command{
		Use: "wait HOST...", Short: "Wait until a node runs on each of the hosts", Args: cobra.MinimumNArgs(1),
		Example: "  hangar node wait blocks-4 meta-4",
	}
	cmd.Flags().BoolVar(&inLayout, "in-layout", false, "also wait until the node has a role in the layout")
	return waitsFor(c, cmd, func(hosts []string) (string, error) {
		status, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
		if err != nil {
			return "", err
		}

		for _, host := range hosts {
			runs := func(n adminv2.NodeStatus) bool { return n.IsUp && text(n.Hostname) == host }
			if !slices.ContainsFunc(status.Nodes, runs) {
				return "", fmt.Errorf("no node runs on %q: see hangar status", host)
			}
			if inLayout && !slices.ContainsFunc(status.Nodes, func(n adminv2.NodeStatus) bool { return runs(n) && n.Role != nil }) {
				return "", fmt.Errorf("no node on %q has a role: see hangar layout show", host)
			}
		}
		return "The nodes are up.", nil
	})
}

// waitsFor completes a command that repeats a check until it passes, and then prints its message. The
// Admin API may be unreachable meanwhile, because its process may be restarting too.
func waitsFor(c *command.CLI, cmd *cobra.Command, check func(args []string) (string, error)) *cobra.Command {
	timeout := 5 * time.Minute
	cmd.Flags().Var(terminal.Span{To: &timeout}, "timeout", "how long to repeat the check; 0s checks once")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		retry := patience.Retry{Delay: time.Second, Within: timeout, If: func(err error) bool {
			return timeout > 0 && !hasHTTPStatus(err, http.StatusUnauthorized, http.StatusForbidden)
		}}
		message, err := patience.RetryValue(cmd.Context(), retry, func() (string, error) {
			defer limitCheck(cmd)()
			return check(args)
		})
		if err != nil {
			return err
		}
		return printReady(c, cmd, message)
	}
	return cmd
}

// limitCheck ends the command's requests after checkTimeout, until restore is called.
func limitCheck(cmd *cobra.Command) (restore func()) {
	parent := cmd.Context()
	ctx, cancel := context.WithTimeout(parent, checkTimeout)
	cmd.SetContext(ctx)
	return func() {
		cancel()
		cmd.SetContext(parent)
	}
}

func printReady(c *command.CLI, cmd *cobra.Command, message string) error {
	return c.Print(cmd, adminv2.ZoneVerdict{OK: true}, func(p *terminal.Page) { p.Line(message) })
}

func hasHTTPStatus(err error, statuses ...int) bool {
	e, ok := errors.AsType[*adminclient.Error](err)
	return ok && slices.Contains(statuses, e.Status)
}

// checkZone checks one zone, or all zones if zone is empty.
func checkZone(c *command.CLI, cmd *cobra.Command, zone string) (adminv2.ZoneCheck, error) {
	op := adminclient.CheckZone
	if zone != "" {
		op = op.With("zone", zone)
	}
	return command.Fetch(c, cmd, op)
}

// isUnknownHost reports whether DNS denies that the host exists. A failure of DNS is no such answer.
func isUnknownHost(ctx context.Context, host string) bool {
	// Otherwise a failed query under one search domain is hidden by the denial of the bare name.
	resolver := net.Resolver{StrictErrors: true}
	_, err := resolver.LookupHost(ctx, host)
	e, ok := errors.AsType[*net.DNSError](err)
	return ok && e.IsNotFound
}
