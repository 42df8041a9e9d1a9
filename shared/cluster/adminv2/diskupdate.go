package adminv2

// DiskUpdate changes the disks of the server that answers. Add and Remove together replace a disk.
type DiskUpdate struct {
	// Add and Remove are absolute paths on that server.
	Add    string `json:"add,omitempty"`
	Remove string `json:"remove,omitempty"`
	// GiveUp replaces a disk even if it had the only replica of some data. Without Remove, it adds a
	// disk even if that is the other side of a split store.
	GiveUp bool `json:"giveUp,omitempty"`
	// Copies is the number of disks that hold each object; 0 keeps it.
	Copies int `json:"copies,omitempty"`
}

// DiskUpdateState is the progress of all changes to a server's disks.
type DiskUpdateState struct {
	Done bool `json:"done"`
	// Waiting says why the layout cannot be changed. The server keeps trying.
	Waiting  string   `json:"waiting,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	// Offline lists the disks that have to return or be replaced before a change can finish.
	Offline []string `json:"offline,omitempty"`
	// NoSpace is set if the change waits because its data does not fit.
	NoSpace bool `json:"noSpace,omitempty"`
	// Preparing describes work that the server does before the layout can change.
	Preparing string `json:"preparing,omitempty"`
}
