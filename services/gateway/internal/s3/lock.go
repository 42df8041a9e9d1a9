package s3

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

const (
	hdrLockMode  = "x-amz-object-lock-mode"
	hdrLockUntil = "x-amz-object-lock-retain-until-date"
	hdrLegalHold = "x-amz-object-lock-legal-hold"
	hdrBypass    = "x-amz-bypass-governance-retention"

	bypassRetention = "BypassGovernanceRetention"
	// The operations that take their Object Lock values from the body instead of headers.
	putRetention, putHold = "PutObjectRetention", "PutObjectLegalHold"

	// lockTime is the format of retain-until dates. The format keeps milliseconds, so that a client
	// that sends the date back does not shorten the retention.
	lockTime = "2006-01-02T15:04:05.000Z"
)

// noLock is S3's message for an Object Lock request to a bucket without Object Lock.
const noLock = "Bucket is missing Object Lock Configuration"

var noObjectLock = code("NoSuchObjectLockConfiguration", http.StatusNotFound, "The specified object does not have a ObjectLock configuration")

// newObjectAttributes parses the tags, ACL, retention and legal hold that a request sets on a new
// object.
func (a *API) newObjectAttributes(c *call) (with objects.Attributes, err error) {
	if with.Tags, err = c.requestedTags(); err != nil {
		return with, err
	}

	list, _, err := a.aclHeaders(c.headers)
	if err == nil {
		err = list.checkForObject(c.bucket)
	}
	if err != nil {
		return with, err
	}

	with.Readers = list.readers()
	mode := c.header(hdrLockMode)
	until := c.header(hdrLockUntil)
	hold := c.header(hdrLegalHold)
	if mode == "" && until == "" && (hold == "" || hold == "OFF" && c.bucket.ObjectLock == nil) {
		return with, nil
	}
	if c.bucket.ObjectLock == nil {
		return with, fail(invalidRequest, noLock)
	}

	if with.Hold, with.Retention, err = c.lockHeaders(); err != nil || with.Retention.Mode == objects.Unlocked {
		return with, err
	}
	if err := c.authorizeRetention(with.Retention); err != nil {
		return with, err
	}
	if c.replicates() && with.Retention.Until.After(time.Unix(0, 0)) { // a replica's retention may already have expired
		return with, nil
	}
	return with, a.checkFuture(with.Retention, hdrLockUntil, until)
}

// lockHeaders parses the legal hold and the retention of a new object.
func (r *request) lockHeaders() (hold objects.Hold, retention objects.Retention, err error) {
	mode := r.header(hdrLockMode)
	until := r.header(hdrLockUntil)
	status := r.header(hdrLegalHold)
	if hold = holds[status]; status != "" && hold == objects.Unheld {
		return hold, retention, badArgument(hdrLegalHold, status, "Legal Hold must be either of 'ON' or 'OFF'")
	}

	const both = "x-amz-object-lock-retain-until-date and x-amz-object-lock-mode must both be supplied"
	switch {
	case mode == "" && until == "":
		return hold, retention, nil
	case mode == "":
		return hold, retention, failWith(invalidArgument, both, "ArgumentName", hdrLockMode)
	case until == "":
		return hold, retention, failWith(invalidArgument, both, "ArgumentName", hdrLockUntil)
	}

	t, err := time.Parse(time.RFC3339Nano, until)
	if err != nil {
		return hold, retention, badArgument(hdrLockUntil, until, "The retain until date must be provided in ISO 8601 format")
	}

	retention, known := retentionOf(mode, t)
	if !known {
		return hold, retention, badArgument(hdrLockMode, mode, "Unknown wormMode directive.")
	}
	return hold, retention, nil
}

// holds maps S3's legal hold statuses to their stored values.
var holds = map[string]objects.Hold{"ON": objects.Held, "OFF": objects.Lifted}

func holdName(h objects.Hold) string {
	if h == objects.Held {
		return "ON"
	}
	return "OFF"
}

// modes maps S3's retention modes to their stored values.
var modes = map[string]objects.Retention{
	string(setting.Governance): {Mode: objects.Governance}, string(setting.Compliance): {Mode: objects.Compliance},
}

func modeName(r objects.Retention) string {
	if r.Mode == objects.Compliance {
		return string(setting.Compliance)
	}
	return string(setting.Governance)
}

func retentionOf(mode string, until time.Time) (r objects.Retention, known bool) {
	if r, known = modes[mode]; known {
		r.Until = until.UTC().Truncate(time.Millisecond)
	}
	return r, known
}

// checkFuture rejects a retain-until date that is not in the future. The last two parameters
// identify the request argument in the error.
func (a *API) checkFuture(r objects.Retention, name, value string) error {
	if !r.Until.After(a.Now()) {
		return badArgument(name, value, "The retain until date must be in the future!")
	}
	return nil
}

// authorizeRetention allows only owners to lock a version beyond the window of a protected history.
func (c *call) authorizeRetention(r objects.Retention) error {
	if c.bucket.ProtectedHistory.AllowsRetention(r.Until, c.api.Now()) {
		return nil
	}

	owner, err := c.resource.admission.Optional(c.resource.ask(bypassRetention, access.Lift))
	if err != nil || owner {
		return err
	}
	if c.bucket.ProtectedHistory.Days == 0 {
		return fail(accessDenied, "Access Denied: the bucket's history is protected forever, so only an owner can lock a version.")
	}
	return fail(accessDenied, "Access Denied: the bucket's history is protected, so only an owner can lock a version for more than %d days.", c.bucket.ProtectedHistory.Days)
}

// checkLockChecksum rejects an upload without a checksum if the object will be locked. A locked
// object that was corrupted in transit could not be deleted afterwards.
func (c *call) checkLockChecksum(a *objects.Attributes) error {
	lock := c.bucket.ObjectLock
	if lock == nil || lock.Default == nil && a.Retention.Mode == objects.Unlocked && a.Hold != objects.Held {
		return nil
	}
	for i := range c.headers {
		name := strings.ToLower(c.headers[i].Name)
		if name == "content-md5" || strings.HasPrefix(name, sumPrefix) || name == "x-amz-trailer" {
			return nil
		}
	}
	return fail(invalidRequest, "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters")
}

// bypass reports whether the request bypasses governance retention, which needs its own permission.
func (c *call) bypass() (bool, error) {
	value := c.header(hdrBypass)
	minio := access.UserOfMinIO(c.key) // MinIO ignores a bypass header that is pointless or not allowed
	if value == "" || minio && c.bucket.ObjectLock == nil {
		return false, nil
	}
	if c.bucket.ObjectLock == nil && c.bucket.ProtectedHistory == nil { // owners send the header to delete protected versions too
		return false, failWith(invalidArgument, hdrBypass+" is only applicable to Object Lock enabled buckets.", "ArgumentName", hdrBypass)
	}
	if !strings.EqualFold(value, "true") {
		return false, nil
	}

	if c.route.perObject {
		return true, nil // each object is authorized separately
	}
	_, err := c.admission.Bucket(c.ctx, c.resource.ask(bypassRetention, access.Lift))
	if minio && fault.Is(err, fault.Denied) {
		return false, nil
	}
	return err == nil, err
}

// may reports whether the caller may also perform the given read operation on the object.
func (c *caller) may(op string) bool {
	return c.admission.May(c.resource.ask(op, access.Read))
}

// requestedLock returns the legal hold and the retention that the request sets, or zero values if
// the request is malformed.
func (c *caller) requestedLock() (hold objects.Hold, retention objects.Retention) {
	var err error
	switch c.route.op {
	case putHold:
		hold, err = c.holdBody()
	case putRetention:
		retention, err = c.retentionBody()
	default:
		hold, retention, err = c.lockHeaders()
	}
	if err != nil {
		return objects.Unheld, objects.Retention{}
	}
	return hold, retention
}

// lockFact returns the value of the condition key s3:object-lock-NAME for a lock that is set at the
// given time.
func lockFact(name string, hold objects.Hold, retention objects.Retention, now time.Time) []string {
	switch {
	case name == "legal-hold" && hold != objects.Unheld:
		return []string{holdName(hold)}
	case name == "legal-hold" || retention.Mode == objects.Unlocked:
		return nil
	case name == "mode":
		return []string{modeName(retention)}
	case name == "retain-until-date":
		return []string{retention.Until.Format(time.RFC3339Nano)}
	}
	return []string{strconv.Itoa(int(retention.Until.Sub(now) / (24 * time.Hour)))}
}

type retentionDocument struct {
	Mode  *string    `xml:"Mode"`
	Until *time.Time `xml:"RetainUntilDate"`
	// S3's event holds are not implemented, and are parsed only so that they can be rejected.
	EventHold         string                     `xml:"EventHold"`
	EventHoldDuration *setting.EventHoldDuration `xml:"EventHoldDuration"`
}

// retentionBody parses the body of PutObjectRetention. An empty document removes the retention.
func (c *caller) retentionBody() (objects.Retention, error) {
	var doc retentionDocument
	err := c.document(s3xml.Strict("Retention", &doc))
	if err == nil && (doc.EventHoldDuration != nil || doc.EventHold != "" && doc.EventHold != "OFF") {
		err = setting.ErrEventHold
	}
	if err != nil || doc.Mode == nil && doc.Until == nil {
		return objects.Retention{}, err
	}
	if doc.Mode != nil && doc.Until != nil {
		if r, known := retentionOf(*doc.Mode, *doc.Until); known {
			return r, nil
		}
	}
	return objects.Retention{}, fail(malformedXML, "")
}

func (a *API) putRetention(c *call) (*httpd.Response, error) {
	if c.bucket.ObjectLock == nil {
		return nil, fail(invalidRequest, noLock)
	}

	r, err := c.retentionBody()
	if err == nil && r.Mode != objects.Unlocked {
		err = a.checkFuture(r, "RetainUntilDate", pacificTime(r.Until))
	}
	if err != nil {
		return nil, err
	}

	if err := c.authorizeRetention(r); err != nil {
		return nil, err
	}

	to := objects.Alteration{Retention: &r}
	if to.Bypass, err = c.bypass(); err != nil {
		return nil, err
	}
	return a.alter(c, http.StatusOK, to)
}

// pacificTime formats a time as S3 does in error documents: in US Pacific time.
func pacificTime(t time.Time) string {
	if home, err := time.LoadLocation("America/Los_Angeles"); err == nil {
		t = t.In(home)
	}
	return t.Format("Mon Jan 02 15:04:05 MST 2006")
}

// holdBody parses the body of PutObjectLegalHold.
func (c *caller) holdBody() (objects.Hold, error) {
	var doc statusDocument
	if err := c.document(s3xml.Strict("LegalHold", &doc)); err != nil {
		return objects.Unheld, err
	}
	hold, known := holds[doc.Status]
	if !known {
		return objects.Unheld, fail(malformedXML, "")
	}
	return hold, nil
}

func (a *API) putLegalHold(c *call) (*httpd.Response, error) {
	if c.bucket.ObjectLock == nil {
		return nil, fail(invalidRequest, noLock)
	}
	hold, err := c.holdBody()
	if err != nil {
		return nil, err
	}
	return a.alter(c, http.StatusOK, objects.Alteration{Hold: &hold})
}

// headWithLock reads an object's attributes. It fails if the bucket does not have Object Lock
// enabled.
func (a *API) headWithLock(c *call) (objects.Info, error) {
	if c.bucket.ObjectLock == nil {
		return objects.Info{}, fail(invalidRequest, noLock)
	}
	info, err := c.store().Head(c.ctx, c.location())
	if err != nil {
		err = c.deleteMarkerError(err, &info)
	}
	return info, err
}

func (a *API) getRetention(c *call) (*httpd.Response, error) {
	info, err := a.headWithLock(c)
	if err != nil {
		return nil, err
	}
	if info.Retention.Mode == objects.Unlocked {
		return nil, fail(noObjectLock, "")
	}
	x := s3xml.NewDocument("Retention")
	x.Element("Mode", modeName(info.Retention))
	x.Element("RetainUntilDate", info.Retention.Until.UTC().Format(lockTime))
	return c.respondWith(x), nil
}

func (a *API) getLegalHold(c *call) (*httpd.Response, error) {
	info, err := a.headWithLock(c)
	if err != nil {
		return nil, err
	}
	if info.Hold == objects.Unheld {
		return nil, fail(noObjectLock, "")
	}
	x := s3xml.NewDocument("LegalHold")
	x.Element("Status", holdName(info.Hold))
	return c.respondWith(x), nil
}
