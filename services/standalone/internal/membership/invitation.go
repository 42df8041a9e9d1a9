package membership

import "hangar.example/hangar.git/services/standalone/internal/membership/machines"

// The services that a machine can run.
const (
	Gateway = machines.Gateway
	Meta    = machines.Meta
	Blocks  = machines.Blocks
)

// ErrRemoved means that the machine has been removed from its cluster.
var ErrRemoved = machines.ErrRemoved

// Request is a machine's request to join a cluster.
type Request = machines.Request

// NewRequest returns the request to join with an invitation. No services means all services.
func NewRequest(invitation, zone string, services []string, witness bool) Request {
	return Request{Line: invitation, Zone: zone, Part: machines.Part{Services: services, Witness: witness}}
}

// StorageOnly converts an invitation into one for a machine that does not get the root key.
func StorageOnly(invitation string) (string, error) {
	line, err := machines.ParseLine(invitation)
	if err != nil {
		return "", err
	}
	line.StorageOnly = true
	return line.String(), nil
}
