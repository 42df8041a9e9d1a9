package policy

import (
	"cmp"
	"encoding/base64"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// condition is one entry of a Condition block: an operator, a condition key, and values of which at
// least one must match.
type condition struct {
	key key
	operator
	operands []operand
	// deny is set if the condition's statement has the effect Deny.
	deny bool
	// minio and anonymous are copied from the statement.
	minio, anonymous bool
}

// operator is a parsed condition operator, such as ForAnyValue:StringNotLikeIfExists.
type operator struct {
	fits func(o *operand, value *matchText, r *Request) bool
	// negated inverts the result of the comparison.
	negated bool
	// ifExists makes the condition hold if the request lacks the condition key.
	ifExists bool
	// qualifier determines how a condition key with several values is evaluated.
	qualifier setQualifier
	// null marks the operator Null, which tests whether the condition key is absent instead of
	// comparing its value.
	null bool
	// ordered marks the operators that compare numbers or dates.
	ordered bool
}

type setQualifier uint8

const (
	single setQualifier = iota
	allOf               // ForAllValues
	anyOf               // ForAnyValue
)

// operand is a condition value from the policy, parsed for its operator.
type operand struct {
	text   template
	number float64
	moment time.Time
	truth  bool
	net    netip.Prefix
}

// operatorFamily parses the operands of one type, and compares them with a request's value.
type operatorFamily struct {
	read func(text string, variables bool) (operand, error)
	fits func(o *operand, value *matchText, r *Request) bool
}

// baseOperator is a condition operator without a set qualifier and the suffix IfExists.
type baseOperator struct {
	operatorFamily
	not bool
}

// operators are AWS's condition operators, by name.
var operators = func() map[string]baseOperator {
	all := map[string]baseOperator{}
	add := func(name, opposite string, k operatorFamily) {
		all[name] = baseOperator{k, false}
		if opposite != "" {
			all[opposite] = baseOperator{k, true}
		}
	}

	add("StringEquals", "StringNotEquals", operatorFamily{readText(literal), sameText})
	add("StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase", operatorFamily{readText(literal), sameTextFold})
	add("StringLike", "StringNotLike", operatorFamily{readText(glob), sameText})
	add("ArnEquals", "ArnNotEquals", operatorFamily{readText(glob), sameText})
	add("ArnLike", "ArnNotLike", operatorFamily{readText(glob), sameText})
	add("BinaryEquals", "", operatorFamily{readBinary, sameText})
	add("Bool", "", operatorFamily{readBool, sameBool})
	add("IpAddress", "NotIpAddress", operatorFamily{readNet, inNet})

	compared := func(ordered func(c int) bool) (number, date operatorFamily) {
		return operatorFamily{readNumber, func(o *operand, value *matchText, _ *Request) bool {
				n, err := readNumber(value.text, false)
				return err == nil && ordered(cmp.Compare(n.number, o.number))
			}}, operatorFamily{readDate, func(o *operand, value *matchText, _ *Request) bool {
				at, err := parseDate(value.text)
				return err == nil && ordered(at.Compare(o.moment))
			}}
	}

	for name, ordered := range map[string]func(int) bool{
		"Equals": func(c int) bool { return c == 0 }, "LessThan": func(c int) bool { return c < 0 }, "LessThanEquals": func(c int) bool { return c <= 0 },
		"GreaterThan": func(c int) bool { return c > 0 }, "GreaterThanEquals": func(c int) bool { return c >= 0 },
	} {
		number, date := compared(ordered)
		add("Numeric"+name, "", number)
		add("Date"+name, "", date)
	}

	all["NumericNotEquals"] = baseOperator{all["NumericEquals"].operatorFamily, true}
	all["DateNotEquals"] = baseOperator{all["DateEquals"].operatorFamily, true}
	return all
}()

func readText(read func(string) pattern) func(string, bool) (operand, error) {
	return func(text string, variables bool) (operand, error) {
		t, err := parseTemplate(text, read, variables)
		return operand{text: t}, err
	}
}

func sameText(o *operand, value *matchText, r *Request) bool {
	fits, _ := o.text.matches(value, r)
	return fits
}

func sameTextFold(o *operand, value *matchText, r *Request) bool {
	p := o.text.fixed
	if p == nil {
		p, _ = o.text.fill(r, utf8.UTFMax*len(value.text))
	}
	return p != nil && strings.EqualFold(p[0].text, value.text)
}

func readBinary(text string, _ bool) (operand, error) {
	if _, err := base64.StdEncoding.DecodeString(text); err != nil {
		return operand{}, malformed("", "%q is not Base64", text)
	}
	return operand{text: template{fixed: literal(text)}}, nil
}

func readBool(text string, _ bool) (operand, error) {
	truth := strings.EqualFold(text, "true")
	if !truth && !strings.EqualFold(text, "false") {
		return operand{}, malformed("", "%q is neither true nor false", text)
	}
	return operand{truth: truth}, nil
}

func sameBool(o *operand, value *matchText, _ *Request) bool {
	return strings.EqualFold(value.text, "true") == o.truth
}

func readNumber(text string, _ bool) (operand, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || n != n {
		return operand{}, malformed("", "%q is not a number", text)
	}
	return operand{number: n}, nil
}

func readDate(text string, _ bool) (operand, error) {
	at, err := parseDate(text)
	if err != nil {
		return operand{}, malformed("", "%q is not a date such as 2026-01-31T00:00:00Z", text)
	}
	return operand{moment: at}, nil
}

// parseDate parses an ISO 8601 date, in full or in a common short form, or seconds since the Unix
// epoch.
func parseDate(text string) (time.Time, error) {
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil && len(text) > 4 {
		return time.Unix(seconds, 0), nil
	}
	var at time.Time
	var err error
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02", "2006-01", "2006"} {
		if at, err = time.Parse(layout, text); err == nil {
			return at, nil
		}
	}
	return at, err
}

func readNet(text string, _ bool) (operand, error) {
	if net, err := netip.ParsePrefix(text); err == nil {
		return operand{net: net}, nil
	}
	addr, err := netip.ParseAddr(text)
	if err != nil || addr.Zone() != "" {
		return operand{}, malformed("", "%q is neither an address nor a range such as 192.0.2.0/24", text)
	}
	return operand{net: netip.PrefixFrom(addr, addr.BitLen())}, nil
}

func inNet(o *operand, value *matchText, _ *Request) bool {
	addr, err := netip.ParseAddr(value.text)
	return err == nil && o.net.Contains(addr.Unmap().WithZone(""))
}

// findOperator parses an operator's name, including its set qualifier and the suffix IfExists.
func findOperator(name string) (op operator, read func(string, bool) (operand, error), known bool) {
	rest := name
	if after, ok := strings.CutPrefix(rest, "ForAllValues:"); ok {
		op.qualifier, rest = allOf, after
	} else if after, ok := strings.CutPrefix(rest, "ForAnyValue:"); ok {
		op.qualifier, rest = anyOf, after
	}
	if rest == "Null" {
		op.null = true
		return op, readBool, op.qualifier == single
	}

	rest, op.ifExists = strings.CutSuffix(rest, "IfExists")
	found, known := operators[rest]
	op.fits, op.negated = found.fits, found.not
	op.ordered = strings.HasPrefix(rest, "Numeric") || strings.HasPrefix(rest, "Date")
	return op, found.read, known
}

func (c *condition) holds(r *Request) bool {
	values := r.values(c.key.name)
	switch {
	case isUnknown(values), r.Bound != Exact && c.hasUnknownVariable(r):
		return r.Bound.assumesApplies(c.deny)
	case c.minio:
		return c.holdsInMinIO(values, r)
	}
	return c.holdsFor(values, r)
}

// holdsFor evaluates the condition as AWS does, for the given values of its key.
func (c *condition) holdsFor(values []string, r *Request) bool {
	switch {
	case c.null:
		return slices.ContainsFunc(c.operands, func(o operand) bool { return o.truth == (len(values) == 0) })
	case len(values) == 0:
		return c.ifExists || c.qualifier == allOf || c.negated && c.qualifier == single
	}

	for _, value := range values {
		good := c.accepts(&matchText{text: value}, r)
		// Without a set qualifier, a negated operator must hold for every value.
		every := c.qualifier == allOf || c.qualifier == single && c.negated
		if good != every {
			return good
		}
	}
	return c.qualifier == allOf || c.qualifier == single && c.negated
}

// accepts reports whether a request's value matches any operand. For a negated operator, accepts
// reports whether the value matches no operand.
func (c *condition) accepts(value *matchText, r *Request) bool {
	for i := range c.operands {
		if c.fits(&c.operands[i], value, r) {
			return !c.negated
		}
	}
	return c.negated
}

// constantPerRequest reports whether the condition has the same result for all actions of one
// request.
func (c *condition) constantPerRequest() bool {
	if c.key.perAction {
		return false
	}
	for i := range c.operands {
		for _, part := range c.operands[i].text.parts {
			if k, _ := findKey(part.variable); k.perAction {
				return false
			}
		}
	}
	return true
}
