package controlstate

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// CheckKeyring fails while the gateway cannot decrypt the secrets of access keys, and therefore
// refuses every signed request.
func (s *State) CheckKeyring() error {
	if ring := s.View().Seals(); ring.Begun() && !ring.Has(ring.Stored().Secrets) {
		return errors.New("every client is refused: " + ring.Missing(ring.Stored().Secrets))
	}
	return nil
}

// MissingKeys returns warnings for encryption keys that are in use but unavailable to this gateway,
// and for control state records that the gateway has rejected.
func (s *State) MissingKeys() (warnings []string) {
	v := s.View()
	ring := v.Seals()
	var needed []sealkey.ID
	for _, text := range v.Cluster.Seals {
		if id := new(sealkey.ID); id.UnmarshalText([]byte(text)) == nil {
			needed = append(needed, *id)
		}
	}

	for _, e := range ring.Stored().Keys {
		needed = append(needed, e.ID)
	}
	for _, id := range append(needed, ring.Given()...) {
		if ring.Has(id) {
			continue
		}
		if w := ring.Missing(id) + ". Data encrypted with that key is intact, but this gateway cannot read it"; !slices.Contains(warnings, w) {
			warnings = append(warnings, w)
		}
	}

	if n := len(v.Refused()); n > 0 {
		warnings = append(warnings, fmt.Sprintf("%d records of the control state are forged or outdated, and are ignored: see hangar seal status", n))
	}
	return warnings
}

// ClockRefusals returns a health warning while the clock guard makes some bucket refuse uploads.
func (s *State) ClockRefusals() []string {
	if s.Guard == nil {
		return nil
	}

	behind := s.Guard.CheckNotBehind()
	_, doubt := s.Guard.Certain()
	if behind == nil && doubt == nil {
		return nil
	}

	view := s.View()
	for _, id := range view.BucketIDs() {
		if b := view.Bucket(id); behind != nil && b != nil && deletesByDate(b) {
			return []string{"buckets with lifecycle rules or Object Lock refuse uploads, because the clock is far behind"}
		}
		if _, err := s.Retention(id, time.Time{}); err != nil {
			return []string{"buckets with a default compliance lock refuse uploads, because today's date is in doubt"}
		}
	}
	return nil
}
