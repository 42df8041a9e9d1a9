package httpd

// Denial describes a failed authentication or authorization for the logs. Clients never see it.
type Denial struct {
	Reason string
	// ClaimedKey is the id of an existing access key with which the request failed to authenticate.
	ClaimedKey string
}
