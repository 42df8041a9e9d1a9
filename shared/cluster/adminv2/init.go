package adminv2

// Init is the body of InitCluster.
type Init struct {
	Nodes           []FirstRole `json:"nodes" jsonschema:"the first layout; ignored if the cluster has a layout"`
	AccessKeyID     string      `json:"accessKeyId"`
	SecretAccessKey string      `json:"secretAccessKey"`
	FormerSecret    string      `json:"formerSecretAccessKey,omitempty" jsonschema:"if the key exists with this secret, secretAccessKey takes its place"`
	Bucket          string      `json:"bucket,omitempty" jsonschema:"created with the key, which gets all permissions on it"`
}

// FirstRole is a storage node in the first layout.
type FirstRole struct {
	ID       string `json:"id"`
	Zone     string `json:"zone"`
	Capacity int64  `json:"capacity"`
}

// Initialized is the answer of InitCluster.
type Initialized struct {
	KeyMade    bool `json:"keyMade"`
	KeyDeleted bool `json:"keyDeleted" jsonschema:"an operator deleted the key, so it is not recreated"`
}
