package webapi

import (
	"cmp"
	"errors"
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
)

// RecordDenial sets r.Denial if err means that authentication or authorization failed. The client
// gets e. Of several denials, the first is kept.
func (o *Options) RecordDenial(r *httpd.Request, e *Error, err error) {
	d := httpd.Denial{Reason: access.Reason(err)}
	if r.Denial != nil || d.Reason == "" && e.Status != http.StatusForbidden && !errors.Is(err, sigv4.ErrExpiredToken) && !errors.Is(err, sigv4.ErrInvalidToken) {
		return
	}
	if refusal, ok := errors.AsType[*sigv4.Refusal](err); ok {
		if id, n := refusal.Elements.Get("AWSAccessKeyId"); n > 0 {
			if k := o.View().Key(id); k != nil {
				d.ClaimedKey = k.ID
			}
			if _, unusable := access.Key(o.View(), id, o.Now()); errors.Is(err, sigv4.ErrInvalidAccessKeyID) {
				d.Reason = access.Reason(unusable)
			} else if d.ClaimedKey != "" && errors.Is(err, sigv4.ErrSignatureDoesNotMatch) {
				d.Reason = "the signature matches no valid secret of the access key " + id + ": the secret is wrong or was rotated, or a proxy changed the request"
			}
		}
	}
	if d.Reason == "" && e.Detail == "" && e.Cause != nil {
		d.Reason = e.Text() + " (" + e.Cause.Error() + ")"
	}
	d.Reason = cmp.Or(d.Reason, e.Text())
	r.Denial = &d
}
