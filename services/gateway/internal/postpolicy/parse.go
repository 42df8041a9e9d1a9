package postpolicy

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

const badJSON = Error("Invalid Policy: Invalid JSON.")

func malformed(format string, args ...any) Error {
	return Error("Invalid Policy: " + fmt.Sprintf(format, args...))
}

// Parse parses the base64-encoded policy field of a form.
func Parse(encoded string) (*Policy, error) {
	text, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "=\r\n"))
	if err != nil {
		return nil, malformed("invalid Base64 encoding.")
	}

	var doc map[string]json.RawMessage // a struct would match names case-insensitively
	if err := json.Unmarshal(toStandardJSON(text), &doc); err != nil {
		return nil, badJSON
	}

	for _, name := range slices.Sorted(maps.Keys(doc)) {
		if name != "expiration" && name != "conditions" {
			return nil, malformed("Unexpected: '%s'", strings.ToLower(name))
		}
	}

	p := new(Policy)
	if p.expires, err = parseExpiration(doc["expiration"]); err != nil {
		return nil, err
	}
	if doc["conditions"] == nil {
		return nil, malformed("Policy missing conditions.")
	}

	var conditions []json.RawMessage
	if err := json.Unmarshal(doc["conditions"], &conditions); err != nil || conditions == nil {
		return nil, malformed("Invalid 'conditions' value: must be a List.")
	}

	p.conditions = make([]condition, len(conditions))
	for i, raw := range conditions {
		if p.conditions[i], err = parseCondition(raw); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// toStandardJSON converts a policy document to standard JSON. Policies may use the escapes \$ and
// \v, and AWS's examples have trailing commas.
func toStandardJSON(text []byte) []byte {
	text = bytes.TrimPrefix(text, []byte("\uFEFF"))
	out := make([]byte, 0, len(text))
	quoted := false
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case quoted && c == '\\' && i+1 < len(text):
			i++
			switch text[i] {
			case '$':
				out = append(out, '$')
			case 'v':
				out = append(out, `\u000b`...)
			default:
				out = append(out, c, text[i])
			}
			continue
		case c == '"':
			quoted = !quoted
		case !quoted && (c == ']' || c == '}'):
			out = bytes.TrimSuffix(bytes.TrimRight(out, " \t\r\n"), []byte(","))
		}
		out = append(out, c)
	}
	return out
}

func parseExpiration(raw json.RawMessage) (time.Time, error) {
	if raw == nil {
		return time.Time{}, malformed("Policy missing expiration.")
	}
	text := text(raw)
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return t, malformed("Invalid 'expiration' value: '%s'", text)
	}
	return t, nil
}

// text returns the value of a JSON string. Any other JSON value is returned as it was written.
func text(raw json.RawMessage) string {
	var s string
	if json.Unmarshal(raw, &s) != nil {
		return string(raw)
	}
	return s
}

// quoted formats a JSON value as S3's error messages do, which put numbers in quotes too.
func quoted(raw json.RawMessage) string {
	if raw[0] == '"' {
		return string(raw)
	}
	return `"` + string(raw) + `"`
}

func parseCondition(raw json.RawMessage) (condition, error) {
	switch raw[0] {
	case '{':
		return parseSimple(raw)
	case '[':
		return parseList(raw)
	}
	return condition{}, malformed("Invalid condition test: must be a List or Object.")
}

// parseSimple reads {"field": "value"}.
func parseSimple(raw json.RawMessage) (condition, error) {
	var properties map[string]json.RawMessage
	if err := json.Unmarshal(raw, &properties); err != nil {
		return condition{}, badJSON
	}
	if len(properties) != 1 {
		return condition{}, malformed("Invalid Simple-Condition: Simple-Conditions must have exactly one property specified.")
	}

	for name, value := range properties {
		if value[0] != '"' {
			return condition{}, malformed("Invalid Simple-Condition: value must be a string.")
		}
		return condition{
			op: equal, field: strings.ToLower(name), value: text(value),
			text: fmt.Sprintf(`["eq", "$%s", %s]`, name, value),
		}, nil
	}
	panic("unreachable")
}

// parseList reads ["operation", …, …].
func parseList(raw json.RawMessage) (c condition, err error) {
	var items []json.RawMessage
	if err := json.Unmarshal(raw, &items); err != nil {
		return c, badJSON
	}
	if len(items) == 0 {
		return c, malformed("Invalid Condition: missing operation identifier.")
	}

	c.op = strings.ToLower(text(items[0]))
	switch c.op {
	case equal, startsWith, sizeRange:
	default:
		return c, malformed("Invalid Condition: unknown operation '%s'.", c.op)
	}

	if len(items) != 3 {
		return c, malformed("Invalid %s: wrong number of arguments.", c.op)
	}
	c.text = fmt.Sprintf("[%s, %s, %s]", items[0], quoted(items[1]), quoted(items[2]))
	if c.op == sizeRange {
		c.size, err = parseSize(items[1], items[2])
		return c, err
	}
	if items[1][0] != '"' || items[2][0] != '"' {
		return c, badJSON
	}

	c.value = text(items[2])
	if field, ok := strings.CutPrefix(text(items[1]), "$"); ok {
		c.field = strings.ToLower(field)
	}
	return c, nil
}

// parseSize parses the bounds of content-length-range, which are numbers or strings of digits. It
// returns nil for other strings.
func parseSize(least, most json.RawMessage) (*Size, error) {
	var bounds [2]int64
	for i, raw := range []json.RawMessage{least, most} {
		n, err := strconv.ParseInt(text(raw), 10, 64)
		switch {
		case err != nil && raw[0] == '"':
			return nil, nil //nolint:nilnil // the policy can be read, and allows nothing
		case err != nil:
			return nil, badJSON
		case n < 0:
			return nil, malformed("Invalid %s: the bounds must not be negative.", sizeRange)
		}
		bounds[i] = n
	}
	return &Size{Least: bounds[0], Most: bounds[1]}, nil
}
