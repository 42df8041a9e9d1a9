package policy

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
)

// Statement refers to a statement of a policy. The zero value refers to none.
type Statement struct {
	document string // the text of the policy
	index    int
	sid      string
}

// String names the statement by its Sid, or else by its position.
func (s Statement) String() string {
	if s.sid != "" {
		return fmt.Sprintf("statement %.100q", s.sid)
	}
	return fmt.Sprintf("statement %d", s.index+1)
}

// JSON returns the text of the statement.
func (s Statement) JSON() json.RawMessage {
	if s.document == "" {
		return nil
	}
	return statementTexts(s.document)[s.index]
}

// In finds the same statement in another policy.
func (s Statement) In(d *Document) (Statement, bool) {
	text := string(s.JSON())
	i := slices.IndexFunc(statementTexts(d.text), func(other json.RawMessage) bool { return equalJSON(text, other) })
	return Statement{d.text, i, s.sid}, i >= 0
}

func statementTexts(document string) []json.RawMessage {
	var top struct{ Statement json.RawMessage }
	if err := json.Unmarshal([]byte(document), &top); err != nil {
		panic(err) // the text was parsed before
	}
	return asList(top.Statement)
}

// equalJSON reports whether two texts encode the same JSON value.
func equalJSON(a string, b json.RawMessage) bool {
	var x, y any
	return json.Unmarshal([]byte(a), &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}
