package nodeapi

import (
	"encoding/json"
	"fmt"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/shared/domain/object"
)

// ServiceNATS is the service name under which List returns a NATS server. A NATS server stores no
// user data, and is not asked to confirm changes of the control state.
const ServiceNATS = "nats"

// natsServerName is the name of the NATS micro service. The name lacks namePrefix, which marks the
// processes that follow the control state.
const natsServerName = "nats-server-of-hangar"

// RegisterNATS makes a NATS server visible to List, until the returned function is called or the
// connection closes. The callback returns the server's current status, and must not block.
func RegisterNATS(nc *nats.Conn, self Node, status func() Status) (stop func() error, err error) {
	self.Service = ServiceNATS
	if self.ID.IsZero() {
		self.ID = object.NewNodeID()
	}

	info, err := json.Marshal(self)
	if err != nil {
		return nil, fmt.Errorf("describing this server: %w", err)
	}

	stop, err = presence{
		name: natsServerName, version: self.Version, description: "NATS server on " + self.Hostname,
		metadata:      map[string]string{infoKey: string(info)},
		statusSubject: "hangar.nats.n.status." + self.ID.String(), status: status,
	}.announce(nc)
	if err != nil {
		return nil, fmt.Errorf("registering this server: %w", err)
	}
	return stop, nil
}
