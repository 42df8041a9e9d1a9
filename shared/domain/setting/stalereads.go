package setting

import "hangar.example/hangar.git/shared/domain/feature"

// StaleReads allows reads from the reachable replicas while there is no quorum: see metaapi.Stale.
// S3 has no such setting.
type StaleReads bool

var staleReads = &definition[StaleReads, struct{}]{
	about: About{Name: "staleReads", Title: "Serving stale reads", Level: feature.Settings},
	field: func(s *Settings) *StaleReads { return &s.StaleReads },
}
