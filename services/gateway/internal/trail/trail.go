// Package trail defines which requests the audit trail records. The type Audited is not in package
// requestlog because the type is part of the exported gateway.Config, which must stay as released.
package trail

import "errors"

// Audited selects the requests that the audit log records.
type Audited string

// The values of Audited.
const (
	None   Audited = "off"
	Writes Audited = "writes"
	All    Audited = "all"
)

// UnmarshalText implements encoding.TextUnmarshaler.
func (a *Audited) UnmarshalText(text []byte) error {
	*a = Audited(text)
	if *a != None && *a != Writes && *a != All {
		return errors.New("want off, writes or all")
	}
	return nil
}
