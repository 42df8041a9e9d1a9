package catalog

import (
	"time"
)

// FormerSecret is the secret that a key had before its newest one.
type FormerSecret struct {
	Secret string `json:"secret"`
	// Until is when the secret ends.
	Until time.Time `json:"until"`
}

// FormerAt returns the former secret of the key, nil if there is none that is valid at now.
func (k *Key) FormerAt(now time.Time) *FormerSecret {
	if k.Former == nil || !now.Before(k.Former.Until) {
		return nil
	}
	return k.Former
}
