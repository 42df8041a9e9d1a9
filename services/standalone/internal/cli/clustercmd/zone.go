package clustercmd

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
)

func zoneCommand(c *command.CLI) *cobra.Command {
	cmd := &cobra.Command{
		Use: "zone", GroupID: "cluster", Short: "Check whether a zone may stop, and limit the bandwidth between zones",
		Example: "  hangar zone can-stop attic\n  hangar zone limit attic 5Mbit --hours 01-06=40Mbit",
	}
	cmd.AddCommand(zoneCanStopCommand(c), zoneWaitCommand(c), zoneLimitCommand(c))
	return cmd
}

func zoneLimitCommand(c *command.CLI) *cobra.Command {
	var hours []string
	var send, receive bool
	var timeZone string
	cmd := &cobra.Command{
		Use: "limit [ZONE [RATE]]", Short: "Limit background work between a zone and the others, or show the limits", Args: cobra.MaximumNArgs(2),
		Long: `Limit the bandwidth that background work (repair, rebalancing, filling new nodes)
uses between a zone and the others, so that it does not saturate the site's uplink.
Client requests and traffic within the zone are not limited. All processes of the
zone share the limit.

RATE is a value such as 5Mbit, 2MB/s or off. It applies in both directions unless
you pass --send or --receive. --hours sets another rate for some hours of the day,
which may be 0 or off.`,
		Example: "  hangar zone limit attic 5Mbit --hours 01-06=40Mbit\n  hangar zone limit attic 50Mbit --receive\n  hangar zone limit attic off\n  hangar zone limit",
		RunE: func(cmd *cobra.Command, args []string) error {
			a, err := c.Call(cmd, adminclient.GetClusterStatus.Request)
			if err != nil {
				return err
			}
			if len(args) < 2 {
				return command.Show(c, cmd, a, func(p *terminal.Page, s adminv2.ClusterStatus) { printLimits(p, s.ZoneLimits, args...) })
			}

			var s adminv2.ClusterStatus
			if err := a.Decode(&s); err != nil {
				return err
			}

			limit := adminv2.ZoneLimit{Zone: args[0]}
			if i := slices.IndexFunc(s.ZoneLimits, func(l adminv2.ZoneLimit) bool { return l.Zone == args[0] }); i >= 0 {
				limit = s.ZoneLimits[i]
			}

			rate, err := allowance.ParseRate(args[1], hours)
			if err != nil {
				return command.UsageError(err)
			}
			if !receive {
				limit.Send = rate
			}
			if !send {
				limit.Receive = rate
			}

			limit.TimeZone = cmp.Or(timeZone, limit.TimeZone)
			if limit.TimeZone == "" && len(hours) > 0 {
				limit.TimeZone = allowance.LocalZone()
			}
			return command.Run(c, cmd, adminclient.SetZoneLimit(limit).IfUnchanged(a.Revision), func(p *terminal.Page, s adminv2.ZoneLimits) { printLimits(p, s.ZoneLimits, args[0]) })
		},
	}

	cmd.Flags().StringArrayVar(&hours, "hours", nil, "another rate for some hours of the day, such as 01-06=40Mbit (repeatable)")
	cmd.Flags().BoolVar(&send, "send", false, "limit only outgoing traffic")
	cmd.Flags().BoolVar(&receive, "receive", false, "limit only incoming traffic")
	cmd.Flags().StringVar(&timeZone, "time-zone", "", "time zone of --hours, such as Europe/Berlin (default: this machine's)")
	cmd.MarkFlagsMutuallyExclusive("send", "receive")
	return cmd
}

// printLimits prints the bandwidth limits of the given zones, or of all zones if none is given.
func printLimits(p *terminal.Page, all []adminv2.ZoneLimit, zones ...string) {
	all = slices.DeleteFunc(all, func(l adminv2.ZoneLimit) bool { return len(zones) > 0 && !slices.Contains(zones, l.Zone) })
	for _, l := range all {
		printLimit(p, l)
	}
	if len(all) == 0 {
		p.Line("Background work is not limited")
	}
}

func printLimit(p *terminal.Page, l adminv2.ZoneLimit) {
	send := command.RateText(l.Send)
	receive := command.RateText(l.Receive)
	unlimited := command.RateText(allowance.Rate{})
	where := ""
	if len(l.Send.Hours)+len(l.Receive.Hours) > 0 {
		where = " (" + cmp.Or(l.TimeZone, "UTC") + ")"
	}

	switch {
	case send == receive:
		p.Line("Background work sends to and from zone ", l.Zone, " ", send, where)
	case receive == unlimited:
		p.Line("Background work sends from zone ", l.Zone, " ", send, where)
	case send == unlimited:
		p.Line("Background work sends to zone ", l.Zone, " ", receive, where)
	default:
		p.Line("Background work sends from zone ", l.Zone, " ", send, ", and to it ", receive, where)
	}
}
