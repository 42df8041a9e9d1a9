package adminv2

// Invite is the body of InviteMachine.
type Invite struct {
	Addresses []string `json:"addresses,omitempty" jsonschema:"further addresses of this machine, host:port, to be tried first"`
}

// Invitation is the answer of InviteMachine.
type Invitation struct {
	Line string `json:"line" jsonschema:"for hangar join on the other machine. It works once, for an hour, and gives the machine full access"`
}

// Machine is one `hangar server` process in a cluster that was formed with `hangar join`.
type Machine struct {
	ID        string   `json:"id"`
	Name      string   `json:"name"`
	Zone      string   `json:"zone"`
	Addresses []string `json:"addresses"`
	Here      bool     `json:"here" jsonschema:"whether this machine served the request"`
	Up        bool     `json:"up"`
	Control   bool     `json:"control" jsonschema:"whether it hosts the control state: buckets, keys and layout"`
	Nodes     []string `json:"nodes" jsonschema:"its storage nodes"`
	Needed    bool     `json:"needed" jsonschema:"whether it has data that must be moved before its removal"`
	Witness   bool     `json:"witness,omitempty" jsonschema:"its block node is the witness of the layout"`
	// Partitions and OnlyCopies count metadata partitions and block partitions together.
	Partitions int    `json:"partitions" jsonschema:"number of metadata and block partitions that it stores"`
	OnlyCopies int    `json:"onlyCopies" jsonschema:"number of these partitions with no replica on another running machine"`
	Starting   bool   `json:"starting,omitempty" jsonschema:"it is up, but its storage nodes do not serve yet"`
	Joining    bool   `json:"joining,omitempty" jsonschema:"it has been admitted, but has not connected yet"`
	Relay      string `json:"relay,omitempty" jsonschema:"set if other machines reach each other only through this one: says which, and which port to forward"`
}

// Overview summarizes the state of a cluster that was formed with `hangar join`.
type Overview struct {
	Machines []Machine `json:"machines"`
	Serves   bool      `json:"serves" jsonschema:"enough machines are up for all requests"`
	MayFail  bool      `json:"mayFail" jsonschema:"any one machine may fail now without an outage"`
	Summary  string    `json:"summary" jsonschema:"which machines may fail now, or why the cluster is unavailable"`
	Advice   []string  `json:"advice" jsonschema:"next steps"`
	Pending  string    `json:"pending,omitempty" jsonschema:"automatic work in progress that will improve the fault tolerance"`
}

// Machines is the answer of ListMachines.
type Machines struct {
	Machines []Machine `json:"machines"`
}

// MachineRemoval is the body of RemoveMachine.
type MachineRemoval struct {
	Machine string `json:"machine" jsonschema:"its name, its zone, or a prefix of its id"`
	Lost    bool   `json:"lost,omitempty" jsonschema:"the machine was stolen or has failed: lock it out before its data is moved"`
	GiveUp  bool   `json:"giveUp,omitempty" jsonschema:"lock it out even if it has the only replica of some data, or if others reach each other only through it"`
}

// RemovedMachine is the answer of RemoveMachine.
type RemovedMachine struct {
	Machine Machine  `json:"machine" jsonschema:"the machine before its removal"`
	Unheard []string `json:"unheard" jsonschema:"unreachable machines, which lock it out when they reconnect"`
}
