package adminv2

// ZoneCheck is the response of CheckZone.
type ZoneCheck struct {
	Up      ZoneVerdict `json:"up" jsonschema:"whether the zone's storage nodes accept writes, and the control state has all its replicas"`
	CanStop ZoneVerdict `json:"canStop" jsonschema:"whether every partition has a quorum without the zone, and the control state has all its replicas"`
}

// ZoneVerdict answers one question about a zone.
type ZoneVerdict struct {
	OK      bool     `json:"ok"`
	Reasons []string `json:"reasons,omitempty" jsonschema:"the obstacles, unless ok is true"`
}
