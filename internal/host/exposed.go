package host

import (
	"net"
	"strings"
)

// IsExposed reports whether other machines may be able to connect to a listen address. It is false
// for an empty or malformed address, on which nothing listens.
func IsExposed(addr string) bool {
	name, _, err := net.SplitHostPort(addr)
	return err == nil && !strings.EqualFold(name, "localhost") && !net.ParseIP(name).IsLoopback()
}
