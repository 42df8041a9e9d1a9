package admin

import (
	"net/http"

	"hangar.example/hangar.git/services/admin/internal/httpapi"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/forward"
)

// Client returns an HTTP client that calls this process's own Admin API, at any http:// address.
// The client is usable once the channel from Ready is closed.
func (s *Service) Client() *http.Client { return s.http.Client() }

// Operations returns the HTTP method of each JSON operation of the Admin API, by name.
func Operations() map[string]string { return httpapi.JSONMethods() }

// GarageVersion returns a version of Hangar in the form that the Admin API gives to Garage's clients.
func GarageVersion(own string) string { return wire.GarageVersion(own) }

// UseGateway makes the console forward its S3 requests to a gateway in this process, instead of the
// gateways that announce themselves.
func (s *Service) UseGateway(e forward.Endpoint) { s.ops.UseGateway(e) }

// BackupRequests returns the channel that signals a requested backup to the runner in this process.
func (s *Service) BackupRequests() chan struct{} { return s.ops.Backups.Requested }
