package policy

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/jsonerr"
)

// MaxBytes is the maximum size of a policy document.
const MaxBytes = 20 << 10

// Document is a parsed policy. It is immutable and safe for concurrent use.
type Document struct {
	statements []statement
	text       string
	// written, unless empty, is the text that AsInMinIO has converted.
	written string
	// bucket is the name by which a bucket policy's resources refer to its bucket. The name is empty
	// for the policy of an access key.
	bucket string
	// minio is set if the policy has MinIO's semantics: see OfMinIO.
	minio bool
	// folder, unless nil, is the folder from which the text was generated.
	folder *Folder
}

type statement struct {
	index      int // the position in the document's text, from 0
	sid        string
	deny       bool
	principals principals
	actions    actionSet
	resources  []template
	conditions []condition
	// exceptActions and exceptResources are set if the statement has NotAction or NotResource.
	exceptActions, exceptResources bool
	// folder marks a statement that an earlier release generated for an access key restricted to a
	// prefix. The wildcard in such a statement must not allow removing legal holds: see
	// splitLegalHold.
	folder bool
	// minio is set if the statement has MinIO's semantics. outsideS3 marks a statement for one of
	// MinIO's APIs other than S3. Such a statement has no resources, and the field `admin` holds its
	// action patterns in lower case.
	minio, outsideS3 bool
	admin            []pattern
	// anonymous marks a statement that was imported from a MinIO bucket policy: see anonymousSid.
	anonymous bool
}

// principals is the Principal or NotPrincipal element of a statement.
type principals struct {
	all    bool
	ids    map[string]bool
	except bool
	// service is set if the element also names AWS's log delivery service (logService).
	service bool
}

// String returns the document as it was set, without insignificant white space.
func (d *Document) String() string { return d.text }

// HasDeny reports whether any statement has the effect Deny. d may be nil.
func (d *Document) HasDeny() bool { return d.has(func(s statement) bool { return s.deny }) }

// Principals returns the sorted ids of the access keys that the policy names.
func (d *Document) Principals() (ids []string) {
	for _, s := range d.statements {
		ids = slices.AppendSeq(ids, maps.Keys(s.principals.ids))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// stored is the stored form of a Document.
type stored struct {
	// Bucket is empty for the policy of an access key.
	Bucket   string          `json:"bucket,omitempty"`
	Document json.RawMessage `json:"document"`
	MinIO    bool            `json:"minio,omitempty"`
	Written  string          `json:"written,omitempty"`
	Folder   *Folder         `json:"folder,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (d *Document) MarshalJSON() ([]byte, error) {
	return json.Marshal(stored{d.bucket, json.RawMessage(d.text), d.minio, d.written, d.folder})
}

// UnmarshalJSON implements json.Unmarshaler. All errors are of type *Error.
func (d *Document) UnmarshalJSON(b []byte) error {
	var s stored
	if err := json.Unmarshal(b, &s); err != nil {
		return &Error{Detail: err.Error()}
	}

	bucket := &s.Bucket
	if s.Bucket == "" {
		bucket = nil
	}

	read, err := parse(s.Document, bucket, s.MinIO)
	if err != nil {
		return err
	}

	*d = *read
	d.written = s.Written
	// Release 1.3 keeps this field, which it does not know, when it replaces the text.
	if s.Folder != nil && d.text == string(s.Folder.Policy()) {
		d.folder = s.Folder
	}
	return nil
}

// Error describes why a document is invalid.
type Error struct {
	// Reason is AWS's message for the error, if AWS has one.
	Reason string
	// Detail explains the error further, and may be empty.
	Detail string
}

// Error implements error.
func (e *Error) Error() string {
	if e.Reason == "" || e.Detail == "" {
		return e.Reason + e.Detail
	}
	return e.Reason + ": " + e.Detail
}

func malformed(reason, detail string, args ...any) error {
	return &Error{Reason: reason, Detail: fmt.Sprintf(detail, args...)}
}

// withReason sets the Reason of an Error that has none.
func withReason(reason string, err error) error {
	if e, ok := errors.AsType[*Error](err); ok && e.Reason == "" {
		return &Error{Reason: reason, Detail: e.Detail}
	}
	return err
}

// ForBucket parses a bucket policy. The policy's statements must name principals, and its resources
// must refer to the bucket by the given name. The policy applies equally to requests that use
// another name of the bucket. All errors are of type *Error.
func ForBucket(text []byte, bucket string) (*Document, error) { return parse(text, &bucket, false) }

// ForKey parses a policy for access keys. A key policy names no principals, and applies to the keys
// that it is attached to. An Allow for another service grants nothing. All errors are of type *Error.
func ForKey(text []byte) (*Document, error) { return parse(withoutOtherServices(text), nil, false) }

func parse(text []byte, bucket *string, minio bool) (*Document, error) {
	if minio && len(text) > maxJoinedBytes {
		return nil, malformed("", "The policies of a user have at most %d bytes together", maxJoinedBytes)
	}
	if !minio && len(text) > MaxBytes {
		return nil, malformed("", "A policy has at most %d bytes", MaxBytes)
	}

	compact, top, err := parseTopLevel(text, "Version", "Id", "Statement")
	if err != nil {
		return nil, err
	}

	variables := false // version 2008-10-17, the default, has no variables
	switch version := ""; {
	case top["Version"] == nil:
	case json.Unmarshal(top["Version"], &version) != nil || version != "2012-10-17" && version != "2008-10-17":
		return nil, malformed("The policy must contain a valid version string", "%s", top["Version"])
	default:
		variables = version == "2012-10-17"
	}

	if top["Statement"] == nil {
		return nil, malformed("Missing required field Statement", "")
	}
	d := &Document{text: compact, minio: minio}
	if bucket != nil {
		d.bucket = *bucket
	}

	for i, one := range asList(top["Statement"]) {
		s, err := parseStatement(one, bucket, variables, minio)
		if err != nil {
			return nil, err
		}

		s.index = i
		if s.folder {
			hold, err := s.splitLegalHold()
			if err != nil {
				return nil, err
			}
			d.statements = append(d.statements, *hold)
		}
		d.statements = append(d.statements, *s)
	}

	if len(d.statements) == 0 && !minio {
		return nil, malformed("Could not parse the policy: Statement is empty!", "")
	}
	return d, nil
}

// parseTopLevel checks the JSON syntax of a document, and returns its compact text and its members,
// which must be among the given names.
func parseTopLevel(text []byte, names ...string) (string, map[string]json.RawMessage, error) {
	var compact bytes.Buffer
	const notJSON = "Policies must be valid JSON and the first byte must be '{'"
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return "", nil, malformed(notJSON, "")
	}
	if json.Compact(&compact, text) != nil {
		return "", nil, malformed(notJSON, "%s", jsonerr.Check(text))
	}
	if err := rejectDuplicateKeys(json.NewDecoder(bytes.NewReader(text))); err != nil {
		return "", nil, err
	}
	top, err := parseObject(compact.Bytes(), names...)
	return compact.String(), top, err
}

// parseObject parses a JSON object, and rejects members whose names are not among the given names.
func parseObject(text []byte, names ...string) (map[string]json.RawMessage, error) {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(text, &all); err != nil || all == nil {
		return nil, malformed("Invalid policy syntax.", "%.100s is not a JSON object", text)
	}
	for name := range all {
		if !slices.Contains(names, name) {
			return nil, malformed("Unknown field "+name, "")
		}
	}
	return all, nil
}

// asList parses a JSON value that is either a single element or a list.
func asList(text json.RawMessage) (all []json.RawMessage) {
	if json.Unmarshal(text, &all) != nil {
		return []json.RawMessage{text}
	}
	return all
}

// parseStrings parses a string or a non-empty list of strings. If the parameter `plain` is true,
// numbers and booleans are accepted too, and converted to text.
func parseStrings(text json.RawMessage, plain bool) ([]string, error) {
	var all []string
	for _, one := range asList(text) {
		var word string
		if err := json.Unmarshal(one, &word); err != nil || one[0] != '"' {
			if !plain || one[0] == '{' || one[0] == '[' || one[0] == 'n' {
				return nil, malformed("", "%.100s is not a string", one)
			}
			word = string(one)
		}
		all = append(all, word)
	}

	if len(all) == 0 {
		return nil, malformed("", "an empty list")
	}
	return all, nil
}

// rejectDuplicateKeys rejects JSON objects with a repeated member name, because parsers disagree on
// which value counts.
func rejectDuplicateKeys(d *json.Decoder) error {
	var open []map[string]bool // the names seen in each open object; nil for an open list
	named := false             // the last token was a member name
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return malformed("Policies must be valid JSON and the first byte must be '{'", "")
		}

		inObject := len(open) > 0 && open[len(open)-1] != nil
		switch token := token.(type) {
		case json.Delim:
			switch token {
			case '{':
				open = append(open, map[string]bool{})
			case '[':
				open = append(open, nil)
			default:
				open = open[:len(open)-1]
			}
			named = false
		case string:
			if !inObject || named {
				named = false
				continue
			}
			if names := open[len(open)-1]; names[token] {
				return malformed("Invalid policy syntax.", "%q appears twice", token)
			}
			open[len(open)-1][token], named = true, true
		default:
			named = false
		}
	}
}

func parseStatement(text []byte, bucket *string, variables, minio bool) (*statement, error) {
	in, err := parseObject(text, "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition")
	if err != nil {
		return nil, err
	}

	s := statement{minio: minio}
	switch effect := ""; {
	case in["Effect"] == nil:
		return nil, malformed("Missing required field Effect", "")
	case json.Unmarshal(in["Effect"], &effect) != nil || effect != "Allow" && effect != "Deny":
		return nil, malformed("Invalid effect", "%s is neither Allow nor Deny", in["Effect"])
	default:
		s.deny = effect == "Deny"
	}

	if sid := in["Sid"]; sid != nil && (sid[0] != '"' || json.Unmarshal(sid, &s.sid) != nil) {
		return nil, malformed("Invalid policy syntax.", "Sid must be a string")
	}
	s.anonymous = bucket != nil && strings.HasPrefix(s.sid, anonymousSid)
	for _, step := range []func(map[string]json.RawMessage, *string, bool) error{s.parsePrincipals, s.parseActions, s.parseResources, s.parseConditions} {
		if err := step(in, bucket, variables); err != nil {
			return nil, err
		}
	}
	if s.anonymous {
		s.adaptAnonymousActions()
	}
	return &s, nil
}

// elementOrNegation returns the element with the given name, or its negation, such as NotAction for
// Action. Exactly one of the two elements must be present.
func elementOrNegation(in map[string]json.RawMessage, name string) (text json.RawMessage, not bool, err error) {
	text, opposite := in[name], in["Not"+name]
	switch {
	case text != nil && opposite != nil:
		return nil, false, malformed("Invalid policy syntax.", "%s and Not%s are mutually exclusive", name, name)
	case text == nil && opposite == nil:
		return nil, false, malformed("Missing required field "+name, "")
	case text == nil:
		return opposite, true, nil
	}
	return text, false, nil
}

func (s *statement) parsePrincipals(in map[string]json.RawMessage, bucket *string, _ bool) error {
	if bucket == nil {
		if in["Principal"] != nil || in["NotPrincipal"] != nil {
			return malformed("Policy document should not specify a principal.", "")
		}
		s.principals.all = true
		return nil
	}

	const invalid = "Invalid principal in policy"
	text, not, err := elementOrNegation(in, "Principal")
	if err != nil {
		return err
	}

	s.principals.except = not
	if not && !s.deny {
		return malformed(invalid, "NotPrincipal is only valid with Deny: it would allow everybody else")
	}

	if text[0] == '{' {
		kinds, err := parseObject(text, "AWS", "Service")
		if err != nil || len(kinds) == 0 {
			return malformed(invalid, "only access keys can be named here, as \"AWS\"")
		}
		if kinds["Service"] != nil {
			if err := s.parseService(kinds["Service"]); err != nil || kinds["AWS"] == nil {
				return withReason(invalid, err)
			}
		}
		text = kinds["AWS"]
	} else if string(text) != `"*"` {
		return malformed(invalid, "%.100s", text)
	}

	names, err := parseStrings(text, false)
	if err != nil {
		return withReason(invalid, err)
	}

	s.principals.ids = map[string]bool{}
	for _, name := range names {
		if name == "*" {
			s.principals.all = true
			continue
		}

		id := name
		if rest, isARN := strings.CutPrefix(name, "arn:aws:iam::"); isARN {
			_, user, _ := strings.Cut(rest, ":")
			id, isARN = strings.CutPrefix(user, "user/")
			if !isARN {
				return malformed(invalid, "%q is not an access key", name)
			}
		}
		if id == "" || strings.ContainsAny(id, "*?:/") {
			return malformed(invalid, "%q is not an access key", name)
		}
		s.principals.ids[id] = true
	}
	return nil
}

func (s *statement) parseActions(in map[string]json.RawMessage, bucket *string, _ bool) error {
	const invalid = "Policy has invalid action"
	text, not, err := elementOrNegation(in, "Action")
	if err != nil {
		return err
	}

	names, err := parseStrings(text, false)
	if err != nil {
		return withReason(invalid, err)
	}
	if s.minio {
		return s.parseMinIOActions(names, not)
	}

	for _, name := range names {
		if !s.actions.addNamed(name, false) {
			return malformed(invalid, "%q", name)
		}
	}

	s.exceptActions = not
	if not {
		s.actions = s.actions.complement()
	}
	s.folder = bucket == nil && !not && !s.deny && isLegacyFolderPolicy(names)
	return nil
}

const resourcePrefix = "arn:aws:s3:::"

func (s *statement) parseResources(in map[string]json.RawMessage, bucket *string, variables bool) error {
	const invalid = "Policy has invalid resource"
	if s.outsideS3 {
		return nil
	}

	text, not, err := elementOrNegation(in, "Resource")
	if err != nil {
		return err
	}

	s.exceptResources = not
	names, err := parseStrings(text, false)
	if err != nil {
		return withReason(invalid, err)
	}

	aims := map[resourceKind]bool{}
	for _, name := range names {
		resource, isARN := strings.CutPrefix(name, resourcePrefix)
		if !isARN && name != "*" || resource == "" {
			return malformed(invalid, "%q does not begin with %s", name, resourcePrefix)
		}
		if s.skipsClaims(not) && hasClaimVariable(resource) {
			continue
		}

		t, err := parseTemplate(resource, glob, variables)
		if err != nil {
			return withReason(invalid, err)
		}
		if bucket != nil && !matchesBucket(resource, *bucket) {
			return malformed(invalid, "%q is not in the bucket %s", name, *bucket)
		}

		aims[onBucket] = aims[onBucket] || !strings.Contains(resource, "/")
		aims[onObject] = aims[onObject] || strings.ContainsAny(resource, "/*")
		if !s.ignoresValue(resource, not) {
			s.resources = append(s.resources, t)
		}
	}

	if bucket == nil || not {
		return nil
	}
	for i, a := range catalogue[:firstOfMinIO] {
		if s.actions.has(i) && aims[a.kind] {
			return nil
		}
	}
	return malformed("Action does not apply to any resource(s) in statement", "objects are %s%s/*, the bucket itself is %s%s", resourcePrefix, *bucket, resourcePrefix, *bucket)
}

// matchesBucket reports whether a resource pattern can match the bucket or an object in it.
func matchesBucket(resource, bucket string) bool {
	name, _, _ := strings.Cut(resource, "/")
	return glob(name).matches(&matchText{text: bucket}) || strings.HasSuffix(name, "*") && glob(name).matches(&matchText{text: bucket + "/"})
}

func (s *statement) parseConditions(in map[string]json.RawMessage, _ *string, variables bool) error {
	if in["Condition"] == nil {
		return nil
	}

	var blocks map[string]map[string]json.RawMessage
	if err := json.Unmarshal(in["Condition"], &blocks); err != nil || blocks == nil {
		return malformed("Invalid policy syntax.", "a Condition is an object of operators, each with keys and values")
	}

	for name, facts := range blocks {
		op, read, known := findOperator(name)
		if !known {
			return malformed("Invalid Condition type : "+name, "")
		}

		for fact, text := range facts {
			c := condition{operator: op, deny: s.deny, minio: s.minio || s.anonymous, anonymous: s.anonymous}
			skips := s.skipsClaims(op.negated || op.null || op.ifExists || op.qualifier == allOf)
			if c.key, known = s.findKey(fact); !known && (!skips || !isClaim(fact)) {
				return malformed("Policy has an invalid condition key", "%q", fact)
			}

			values, err := parseStrings(text, true)
			if err != nil {
				return withReason("Invalid condition value", err)
			}

			for _, value := range values {
				if skips && (!known || hasClaimVariable(value)) {
					continue
				}
				if c.key.name == "s3:x-amz-copy-source" { // AWS's examples write the copy source with and without a leading slash
					value = strings.TrimPrefix(value, "/")
				}
				if c.key.name == kmsKeyID {
					value = kmsKeyName(value)
				}

				o, err := read(value, variables)
				if err != nil {
					return withReason("Invalid condition value for "+fact, err)
				}
				if decoded, err := base64.StdEncoding.DecodeString(value); err == nil && c.minio && strings.HasSuffix(name, "BinaryEquals") {
					o.text.fixed = literal(string(decoded))
				}
				if !s.ignoresValue(value, op.negated) {
					c.operands = append(c.operands, o)
				}
			}
			s.conditions = append(s.conditions, c)
		}
	}
	return nil
}
