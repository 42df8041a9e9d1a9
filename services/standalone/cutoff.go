package standalone

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// cutOffAfter is how long a machine that starts waits for the others before it serves stale reads.
const cutOffAfter = 10 * time.Second

// zones has a client of rows on a connection notice when other homes do not answer.
func (s *server) zones(conn *rpc.Conn) metaclient.Zones {
	return metaclient.Zones{Home: s.c.Zone, Zone: process.Rings{Mirror: s.mirror}.Zone, Heard: conn.Heard, Unsettled: conn.Unsettled}
}

// awaitControlBriefly is awaitControl, unless the machine has buckets that may be read while it is
// cut off, as after a storm that took power and line. The server is cutOff then.
func (s *server) awaitControlBriefly(ctx context.Context) error {
	known, err := control.ReadCopy(filepath.Join(s.c.Dir, process.ControlCopy))
	if err != nil || !known.HasStaleReads() || s.keeper.here() == nil { // the mirror tells what is wrong with a copy
		return s.awaitControl(ctx)
	}
	brief, cancel := context.WithTimeout(ctx, cutOffAfter)
	defer cancel()
	if err := s.awaitControl(brief); brief.Err() == nil || ctx.Err() != nil {
		return err
	}
	s.cutOff = true
	return nil
}

// serveCutOff has a server that is cutOff start storage and gateway by serve, without an admin
// service. It returns once the control state answers, which that service needs.
func (s *server) serveCutOff(ctx context.Context, serve func(*admin.Service) error) error {
	if err := serve(nil); err != nil {
		return err
	}
	fmt.Fprintln(s.c.Out, "The other machines do not answer. Buckets with stale reads can be read meanwhile.")
	return s.awaitControl(ctx)
}

// administer gives a gateway its admin service. Without one in this process, it asks any there is.
func administer(deps *gateway.Deps, adm *admin.Service, conn *rpc.Conn) {
	if adm == nil {
		afar := adminapi.NewClient(conn)
		deps.Buckets, deps.Management = afar, afar
		return
	}
	deps.Buckets, deps.Management, deps.Told = adm.Buckets(), adm.Management(), adm.SendEvents
}
