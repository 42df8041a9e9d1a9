package policy

import (
	"encoding/json"
	"slices"
	"strings"
)

// logService is the AWS service principal that writes bucket access logs. Tools grant this
// principal access to the target bucket, so statements that name it are accepted. The statements
// have no effect: no request comes from that service, and logs are written with the permissions of
// the access key that configured logging.
const logService = "logging.s3.amazonaws.com"

// sourceKeys are the condition keys that identify the resource or account on behalf of which a
// service acts. Hangar's requests never have these keys.
var sourceKeys = []string{"aws:sourcearn", "aws:sourceaccount", "aws:sourceorgid"}

// parseService parses the Service member of a Principal.
func (s *statement) parseService(text json.RawMessage) error {
	names, err := parseStrings(text, false)
	switch {
	case err != nil:
		return err
	case slices.ContainsFunc(names, func(name string) bool { return name != logService }):
		return malformed("", "the only service that can be named is %s", logService)
	case s.deny:
		return malformed("", "a service principal is only valid with Allow: logs are written with the permissions of the key that set them up")
	}
	s.principals.service = true
	return nil
}

// findKey looks up a condition key for the statement. The keys in sourceKeys are accepted only if
// the log delivery service is the sole principal. With other principals, a negated condition on
// these keys would hold for every client.
func (s *statement) findKey(name string) (key, bool) {
	if lower := strings.ToLower(name); s.principals.service && !s.principals.all && len(s.principals.ids) == 0 && slices.Contains(sourceKeys, lower) {
		return key{name: lower}, true
	}
	return findKey(name)
}
