package setting

// StaleReads allows reads from the reachable replicas while there is no quorum: see metaapi.Stale.
// S3 has no such setting.
type StaleReads bool

var staleReads = &definition[StaleReads, struct{}]{
	about: About{Name: "staleReads"},
	field: func(s *Settings) *StaleReads { return &s.StaleReads },
}
