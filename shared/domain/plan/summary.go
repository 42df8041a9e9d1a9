package plan

// Summary is the JSON form of a Forecast.
type Summary struct {
	Copies               int           `json:"copies"`
	UsableBytes          int64         `json:"usableBytes"`
	Objects              int64         `json:"objects" jsonschema:"number of objects of average size that fit"`
	Nodes                []NodeSummary `json:"nodes"`
	MayBeAway            Tolerance     `json:"mayBeAway" jsonschema:"nodes and zones that may be offline without affecting reads or writes"`
	MayBeLost            Tolerance     `json:"mayBeLost" jsonschema:"nodes and zones that may be lost permanently without losing an object"`
	ObjectLossPerYear    float64       `json:"objectLossPerYear" jsonschema:"chance that a given object is lost within a year"`
	AnyObjectLossPerYear float64       `json:"anyObjectLossPerYear"`
	RepairSeconds        int64         `json:"repairSeconds" jsonschema:"time to rebuild a full disk after its replacement"`
	Needs                NeedsSummary  `json:"needs"`
	Growth               GrowthSummary `json:"growth"`
	Choices              []Choice      `json:"choices" jsonschema:"usable capacity with other replication factors"`
	Witness              *Witness      `json:"witness,omitempty" jsonschema:"effect of a witness, for an even replication factor"`
	Assumed              Assumed       `json:"assumed"`
}

// NeedsSummary is the JSON form of Needs.
type NeedsSummary struct {
	Objects       int64   `json:"objects" jsonschema:"in the whole cluster"`
	MemoryBytes   int64   `json:"memoryBytes"`
	MetadataBytes int64   `json:"metadataBytes" jsonschema:"disk space for metadata"`
	Cores         float64 `json:"cores" jsonschema:"CPU cores needed to saturate the network link"`
}

// GrowthSummary describes the effect of adding a node like the cluster's last node, in the best
// zone.
type GrowthSummary struct {
	NodeBytes   int64   `json:"nodeBytes"`
	Zone        string  `json:"zone" jsonschema:"empty if the zone makes no difference"`
	NewZone     bool    `json:"newZone" jsonschema:"whether the zone has no node yet"`
	UsableBytes int64   `json:"usableBytes"`
	MovedBytes  int64   `json:"movedBytes" jsonschema:"data to rebalance if the cluster is full"`
	Seconds     int64   `json:"seconds"`
	ObjectLoss  float64 `json:"objectLossPerYear"`
}

// Assumed lists the assumptions behind a Summary.
type Assumed struct {
	DiskFailures     float64 `json:"diskFailures" jsonschema:"fraction of disks that fail per year"`
	ZoneFailures     float64 `json:"zoneFailures" jsonschema:"fraction of zones that are lost per year"`
	AttentionSeconds int64   `json:"attentionSeconds" jsonschema:"time until a failed disk is replaced"`
	Mbit             float64 `json:"mbit"`
	ObjectBytes      int64   `json:"objectBytes"`
}

// NodeSummary describes the usage of one node.
type NodeSummary struct {
	Name          string `json:"name"`
	Zone          string `json:"zone,omitempty"`
	CapacityBytes int64  `json:"capacityBytes"`
	UsedBytes     int64  `json:"usedBytes" jsonschema:"space used on this node when the cluster is full"`
	Limits        bool   `json:"limits" jsonschema:"whether this node limits the capacity of the cluster"`
}

// Summary returns the forecast for c in its JSON form, including growth and alternative replication
// factors.
func (f *Forecast) Summary(c Cluster) (Summary, error) {
	s := Summary{
		Copies: f.Copies, UsableBytes: f.Usable, Objects: f.Objects, MayBeAway: f.Away, MayBeLost: f.Lost, Witness: f.Witness,
		ObjectLossPerYear: f.ObjectLoss, AnyObjectLossPerYear: f.AnyLoss, RepairSeconds: int64(f.Repair.Seconds()),
	}
	for _, n := range f.Nodes {
		s.Nodes = append(s.Nodes, NodeSummary{n.Name, n.Zone, n.Bytes(), n.Used, n.Limits})
	}

	s.Needs = NeedsSummary{f.Needs.Objects, f.Needs.Memory, f.Needs.Metadata, f.Needs.Cores}
	g, err := f.Grow(c)
	if err != nil {
		return s, err
	}

	s.Growth = GrowthSummary{g.Node.Bytes(), g.Node.Zone, g.Node.Zone == NewPlace, g.Usable, g.Moves, int64(g.Takes.Seconds()), g.ObjectLoss}
	if s.Growth.NewZone {
		s.Growth.Zone = ""
	}
	if s.Choices, err = f.Choices(c); err != nil {
		return s, err
	}
	if err := c.complete(); err != nil {
		return s, err
	}
	s.Assumed = Assumed{c.DiskFailures, c.ZoneFailures, int64(c.Attention.Seconds()), float64(c.Bandwidth) * 8 / 1e6, c.ObjectBytes}
	return s, nil
}
