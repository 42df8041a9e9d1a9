package openid

import (
	"crypto/tls"
	"errors"
	"fmt"
)

// Failure classifies an Error.
type Failure int

// The classes of Error.
const (
	// Invalid means that the token or the setup is wrong, so that a retry does not help.
	Invalid Failure = iota
	// Expired means that the token has expired.
	Expired
	// Unreachable means that the provider did not respond properly.
	Unreachable
)

// Error is a failed sign-in.
type Error struct {
	Failure Failure
	// Message names the mistake to the client, and contains no internal address.
	Message string
	// Cause has the details for operators.
	Cause error
}

// Error implements error.
func (e *Error) Error() string { return e.Cause.Error() }

func invalid(message, cause string, args ...any) *Error {
	return &Error{Invalid, message, fmt.Errorf(cause, args...)}
}

// misconfigured reports a mistake in the address of the provider.
func misconfigured(mistake, cause string, args ...any) *Error {
	message := "The OpenID Connect issuer is misconfigured on this server: " + mistake + ". Its operator finds the details with hangar status."
	return invalid(message, cause+": check HANGAR_OIDC_ISSUER", args...)
}

func unreachable(cause error) *Error {
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](cause); untrusted {
		return &Error{Unreachable, "This server does not trust the TLS certificate of the identity provider. For a private certificate authority, set SSL_CERT_FILE or SSL_CERT_DIR.", cause}
	}
	return &Error{Unreachable, "The identity provider cannot be reached. Try again.", cause}
}
