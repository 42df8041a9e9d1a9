package adminv2

// Promotion is the response of PromoteStore. It is empty if nothing was in standby.
type Promotion struct {
	Clusters []string `json:"clusters" jsonschema:"the ids of the clusters that this store now replaces"`
	Buckets  []string `json:"buckets" jsonschema:"the singly restored buckets that have left the standby"`
	Copied   bool     `json:"copied,omitempty" jsonschema:"the store was in standby because its data directory was copied or moved"`
}
