package forward

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"

	"hangar.example/hangar.git/shared/domain/fault"
)

// A call is a request that an admin process makes on its own authority. It is signed with a method
// that HTTP does not have, so that no forwarded request of a browser can pass for one. Its
// argument is in the query, which the signature covers.
const callMethod = "admin call"

// callResult is the body of the response to a call.
type callResult[T any] struct {
	Value T          `json:"value"`
	Kind  fault.Kind `json:"kind,omitempty"`
	Error string     `json:"error,omitempty"`
}

// Call has the gateway run the function that it passes to ServeCall, and closes c.
func Call[Out any](ctx context.Context, c *Conn, in any) (out Out, err error) {
	defer c.conn.Close()
	argument, err := json.Marshal(in)
	if err != nil {
		return out, err
	}

	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+Host+"/?"+base64.RawURLEncoding.EncodeToString(argument), nil)
	if err != nil {
		return out, err
	}

	var result callResult[Out]
	resp, err := c.send(r, c.secret.Sign(Client{Addr: netip.IPv6Loopback()}, callMethod, r.URL.RawQuery))
	if err == nil {
		err = errors.Join(json.NewDecoder(resp.Body).Decode(&result), resp.Body.Close())
	}

	switch {
	case err != nil:
		return out, fault.New(fault.Indeterminate, "the request to the gateway failed: %v", err)
	case result.Error != "":
		return out, fault.New(result.Kind, "%s", result.Error)
	}
	return result.Value, nil
}

// IsCall reports whether a value of Header was signed by Call for the given raw query.
func (s Secret) IsCall(value, query string) bool {
	_, ok := s.Verify(value, callMethod, query)
	return ok
}

// ServeCall runs f for a request that IsCall has accepted, and returns the body of the response.
func ServeCall[In, Out any](ctx context.Context, query string, f func(context.Context, In) (Out, error)) ([]byte, error) {
	var in In
	var result callResult[Out]
	argument, err := base64.RawURLEncoding.DecodeString(query)
	if err = errors.Join(err, json.Unmarshal(argument, &in)); err == nil {
		result.Value, err = f(ctx, in)
	}
	if err != nil {
		result.Kind = fault.KindOf(err)
		result.Error = err.Error()
	}
	return json.Marshal(result)
}
