package s3

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

var invalidLogTarget = code("InvalidTargetBucketForLogging", http.StatusBadRequest, "The target bucket for logging does not exist, or you may not write to it")

// crossLocationLogging is misspelled as in S3.
var crossLocationLogging = code("CrossLocationLoggingProhibitted", http.StatusForbidden, "Cross S3 location logging not allowed. ")

// withLogWriter records the caller's access key in a change of the logging configuration, because
// log objects are written with that key's permissions. Other changes are returned unchanged.
func (c *call) withLogWriter(change setting.Change) (setting.Change, error) {
	if change.Name != setting.LoggingName || len(change.Value) == 0 {
		return change, nil
	}

	var l setting.Logging
	if err := json.Unmarshal(change.Value, &l); err != nil {
		return change, err
	}
	if c.key == nil {
		return change, denied("anonymous requests cannot configure logging")
	}
	if err := l.CheckGrantees(c.api.Owner); err != nil {
		return change, err
	}

	l.Key = c.key.ID
	// The caller may have temporary credentials with fewer permissions than the access key that
	// writes the logs.
	ask := c.api.logAccessRequest(&l, l.Prefix+c.api.Now().UTC().Format("2006-01-02"))
	_, target, err := c.api.admitLog(c.ctx, &l, ask)
	if fault.Is(err, fault.Denied) || fault.Is(err, fault.NotFound) || err == nil && !c.admission.May(ask) {
		return change, failWith(invalidLogTarget, "", "TargetBucket", l.Bucket)
	}
	if err != nil {
		return change, err
	}

	// S3 rejects a target bucket in another region. A region that AWS does not have, such as
	// "hangar", matches every region.
	if from, to := c.api.regionOf(c.bucket), c.api.regionOf(target); from != to && ofAWS.MatchString(from) && ofAWS.MatchString(to) {
		refusal := failWith(crossLocationLogging, "", "TargetBucketLocation", to)
		if from != oldestRegion {
			addErrorElement(refusal, "SourceBucketLocation", from)
		}
		return change, refusal
	}
	l.BucketID = target.ID.String()
	return setting.Of(change.Name, l)
}

// logAccessRequest builds the authorization request for writing a log object. Policies see the
// write as a TLS request without a source address.
func (a *API) logAccessRequest(l *setting.Logging, name string) access.Ask {
	facts := a.Facts(&httpd.Request{TLS: true, TLSVersion: "1.3"}, nil, &sigv4.Identity{Region: a.Region}, l.Key)
	return access.Ask{Bucket: l.Bucket, Key: name, Need: access.Write, Action: "s3:" + putAction, Facts: facts.Of}
}

// admitLog authorizes the logging configuration's access key on the target bucket.
func (a *API) admitLog(ctx context.Context, l *setting.Logging, ask access.Ask) (*access.Admission, *catalog.Bucket, error) {
	right := new(access.Admission)
	if _, err := right.Admit(ctx, a.Source(), a.Now, a.View(), access.Who{KeyID: l.Key}); err != nil {
		return nil, nil, err
	}
	target, err := right.Bucket(ctx, ask)
	if err == nil && l.BucketID != "" && l.BucketID != target.ID.String() && l.BucketID != target.ID.Long() {
		err = fault.New(fault.NotFound, "the name %s belongs to another bucket now", l.Bucket)
	}
	return right, target, err
}

// PutLog stores a log object, if the logging configuration's access key still has permission to
// write it.
func (a *API) PutLog(ctx context.Context, l *setting.Logging, name string, lines []byte) error {
	right, target, err := a.admitLog(ctx, l, a.logAccessRequest(l, name))
	if err != nil {
		return err
	}
	body, err := content.New(content.Source{Reader: bytes.NewReader(lines), Length: int64(len(lines)), Limit: maxPutBytes})
	if err != nil {
		return err
	}
	by := objects.Caller{Scope: metaapi.Scope{Admission: right}, Occasion: &events.Occasion{Event: events.Put, Key: l.Key}}
	_, err = a.Store.For(by).Put(ctx, objects.PutInput{
		Location: objects.Location{Bucket: target.ID, Key: name}, Body: body, Metadata: objects.Metadata{ContentType: "text/plain"},
	})
	return err
}
