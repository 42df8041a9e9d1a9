package s3

import (
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// eventOf maps operations to the names of their event notifications.
var eventOf = map[string]string{
	"PutObject": events.Put, postForm: events.Post, "CopyObject": events.Copy, "CompleteMultipartUpload": events.Complete,
	putTagging: events.TaggingPut, "DeleteObjectTagging": events.TaggingDelete, "PutObjectAcl": events.ACLPut,
	putRetention: setting.RetentionEvent, putHold: setting.LegalHoldEvent,
}

// replicationOrigin returns the bucket from which the request replicates a change, if any.
func (c *call) replicationOrigin() replication.Identity {
	if len(c.bucket.Remotes) == 0 || !c.replicates() {
		return ""
	}
	return replication.SenderOf(c.header(remote.HeaderOrigin), c.header("User-Agent"))
}

// eventOccasion returns the request's principal and event name, or nil if nobody is notified.
func (c *call) eventOccasion() *events.Occasion {
	if len(c.bucket.Notifications) == 0 && (c.api.Watch == nil || !c.api.Watch.Watched(c.bucket.ID)) {
		return nil
	}

	event := eventOf[c.route.op]
	if c.route.op == "CopyObject" && c.replicates() { // changes attributes and creates no version
		event = events.TaggingPut
	}

	on := &events.Occasion{
		Event: event, Key: c.identity.KeyID, Address: c.facts.Source().String(), Request: c.req.ID,
		Agent: c.header("User-Agent"), Endpoint: c.endpoint(),
	}
	if c.key != nil && c.key.ID != on.Key {
		on.User = c.key.ID
	}
	return on
}

// endpoint returns the URL of the local address that received the request. The Host header is not
// used, because a client could forge the header to direct the consumers of events to any address.
func (r *request) endpoint() string {
	if r.req.TLS {
		return "https://" + r.req.Local.String()
	}
	return "http://" + r.req.Local.String()
}
