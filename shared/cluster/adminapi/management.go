package adminapi

import (
	"context"
	"encoding/json"
	"net/url"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Management handles calls of MinIO's admin API, which gateways serve on the S3 port. The gateway
// verifies the signature, decrypts the request and encrypts the response. Safe for concurrent use.
type Management interface {
	// Manage handles one call. Errors in the call itself are reported in the ManagementAnswer.
	// Errors: Denied (the key may not use the command), Unavailable, Indeterminate.
	Manage(ctx context.Context, c ManagementCall) (ManagementAnswer, error)
}

type (
	// ManagementCall is a call of MinIO's admin API.
	ManagementCall struct {
		// KeyID is the caller's access key id.
		KeyID string `json:"keyId"`
		// OwnOnly is true if the caller may act only on its own user and service accounts (OwnScope).
		OwnOnly bool `json:"ownOnly,omitempty"`
		// Method and Command come from the HTTP request, for example PUT and add-user.
		Method  string     `json:"method"`
		Command string     `json:"command"`
		Query   url.Values `json:"query,omitempty"`
		Body    []byte     `json:"body,omitempty"`
	}
	// ManagementAnswer is the response to a ManagementCall. Its body is JSON or empty.
	ManagementAnswer struct {
		Status int    `json:"status"`
		Body   []byte `json:"-"`
	}
)

// manage serves a call. The response body may be large, so it is sent as the message's payload.
func manage(ctx context.Context, m Management, c ManagementCall) (rpc.Message, error) {
	a, err := m.Manage(ctx, c)
	if err != nil {
		return rpc.Message{}, err
	}
	head, err := json.Marshal(a)
	return rpc.Message{Head: head, Payload: a.Body}, fault.Wrap(fault.Internal, err, "encode answer")
}

var _ Management = (*Client)(nil)

// Manage implements Management.
func (c *Client) Manage(ctx context.Context, in ManagementCall) (a ManagementAnswer, err error) {
	m, err := c.send(ctx, opSet, setRequest{KeyID: in.KeyID, Call: &in, origin: originOf(ctx)})
	if err != nil {
		return a, err
	}
	if a, err = decode[ManagementAnswer](m.Head); err != nil {
		return a, fault.Wrap(fault.Indeterminate, err, "answer of the admin service")
	}
	a.Body = m.Payload
	return a, nil
}
