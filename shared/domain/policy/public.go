package policy

import (
	"encoding/json"
	"slices"
)

// The shortest CIDR prefixes that count as a restriction of the source address.
const (
	leastIPv4Bits = 8
	leastIPv6Bits = 32
)

// Public reports whether the policy d grants access to the public: d has an Allow statement for
// everyone, without a condition that restricts the callers.
func (d *Document) Public() bool { return slices.ContainsFunc(d.statements, statement.public) }

// WithoutPublic returns the policy d without the statements that grant public access. The result
// may be used only to call Judge and Explain.
func (d *Document) WithoutPublic() *Document {
	return &Document{bucket: d.bucket, text: d.text, statements: slices.DeleteFunc(slices.Clone(d.statements), statement.public)}
}

// PrivateText returns the text of d without the statements that grant public access, or nil if d has
// no others.
func (d *Document) PrivateText() ([]byte, error) {
	texts := statementTexts(d.text)
	var private []json.RawMessage
	for _, s := range d.WithoutPublic().statements {
		private = append(private, texts[s.index])
	}
	if len(private) == 0 {
		return nil, nil
	}

	var top map[string]any
	if err := json.Unmarshal([]byte(d.text), &top); err != nil {
		return nil, err
	}
	top["Statement"] = private
	return json.Marshal(top)
}

func (s statement) public() bool {
	return !s.deny && s.principals.all && !slices.ContainsFunc(s.conditions, condition.restrictsCallers)
}

// restrictsCallers reports whether the condition holds only for fixed networks or fixed access
// keys.
func (c condition) restrictsCallers() bool {
	if c.negated || c.null || c.ifExists || c.qualifier == allOf {
		return false
	}

	switch c.key.name {
	case "aws:sourceip":
		return !slices.ContainsFunc(c.operands, func(o operand) bool {
			least := leastIPv4Bits
			if o.net.Addr().Is6() {
				least = leastIPv6Bits
			}
			return o.net.Bits() < least
		})
	case "aws:userid", "aws:username", "aws:principalarn":
		return !slices.ContainsFunc(c.operands, func(o operand) bool { return !o.text.isLiteral() })
	}
	return false
}
