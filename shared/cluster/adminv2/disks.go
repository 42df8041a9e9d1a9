package adminv2

// DiskOverview describes the disks of servers that run with --disks.
type DiskOverview struct {
	Disks       []DiskStatus `json:"disks"`
	Copies      int          `json:"copies" jsonschema:"the number of disks that hold each object"`
	UsableBytes int64        `json:"usableBytes" jsonschema:"the capacity for objects"`
	FreeBytes   *int64       `json:"freeBytes,omitempty" jsonschema:"the size of the objects that fit until the first disk reaches its reserve; absent during a layout change"`
	Redundant   bool         `json:"redundant" jsonschema:"the loss of any one disk would lose no data right now"`
	MayFail     bool         `json:"mayFail" jsonschema:"it would also cause no failed request"`
	Summary     string       `json:"summary"`
}

// DiskStatus is one disk. Its sizes are those of the file system, and 0 while it is offline.
type DiskStatus struct {
	Path       string `json:"path"`
	Zone       string `json:"zone"`
	State      string `json:"state" jsonschema:"ok, offline, unwritable, failing, filling, syncing or draining"`
	Detail     string `json:"detail,omitempty"`
	UsedBytes  int64  `json:"usedBytes"`
	TotalBytes int64  `json:"totalBytes"`
	// The errors are counted until the operator clears them, even if the data was repaired.
	ReadErrors     int64 `json:"readErrors,omitempty"`
	WriteErrors    int64 `json:"writeErrors,omitempty"`
	ChecksumErrors int64 `json:"checksumErrors,omitempty"`
}
