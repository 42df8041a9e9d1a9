package adminv2

// ConsoleHost is the body of SetConsoleHost.
type ConsoleHost struct {
	Host   string `json:"host" jsonschema:"a host name or IP address, without a port"`
	Remove bool   `json:"remove,omitempty" jsonschema:"the console is no longer served on this host"`
}

// ConsoleHosts lists the hosts that the console shares with S3.
type ConsoleHosts struct {
	Hosts []string `json:"hosts"`
}
