package policy

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

const claimPrefix = "jwt:"

var (
	claimVariable  = regexp.MustCompile(`\$\{jwt:([^}]+)\}`)
	claimReference = regexp.MustCompile(`["{]jwt:([^"}]+)`)
)

// ClaimNames returns the claims that a MinIO policy uses as variables or condition keys.
func ClaimNames(text []byte) (names []string) {
	for _, match := range claimReference.FindAllSubmatch(text, -1) {
		names = append(names, string(match[1]))
	}
	return names
}

// BindClaims specializes a MinIO policy for an OpenID Connect user. It substitutes ${jwt:…}
// variables, and removes the conditions on jwt: keys that the claims satisfy. Any reference that
// remains matches nothing: see statement.skipsClaims.
func BindClaims(text []byte, claims map[string][]string) ([]byte, error) {
	// This refuses claims wherever a missing value would grant more, as in a Deny.
	if _, err := OfMinIO(text); err != nil {
		return nil, err
	}

	return join([][]byte{text}, func(s map[string]json.RawMessage) (keep bool, err error) {
		if s["Resource"] != nil {
			s["Resource"], err = substituteClaims(s["Resource"], claims)
		}
		if err == nil && s["Condition"] != nil {
			s["Condition"], err = bindConditions(s["Condition"], claims)
		}
		return true, err
	})
}

// substituteClaims replaces the variables in a JSON string or list. A claim counts only if it has
// one value, which can act neither as a pattern nor as a path into the folder of another user.
func substituteClaims(element json.RawMessage, claims map[string][]string) (json.RawMessage, error) {
	if !claimVariable.Match(element) {
		return element, nil
	}
	texts, err := parseStrings(element, true)
	if err != nil {
		return nil, err
	}

	for i := range texts {
		texts[i] = claimVariable.ReplaceAllStringFunc(texts[i], func(variable string) string {
			values := claims[claimVariable.FindStringSubmatch(variable)[1]]
			if len(values) != 1 || strings.Trim(values[0], ".") == "" || strings.ContainsAny(values[0], "*?${}/") {
				return variable
			}
			return values[0]
		})
	}
	return json.Marshal(texts)
}

// bindConditions applies the claims to the string comparisons in the element Condition.
func bindConditions(element json.RawMessage, claims map[string][]string) (_ json.RawMessage, err error) {
	var blocks map[string]map[string]json.RawMessage
	if err := json.Unmarshal(element, &blocks); err != nil {
		return nil, err
	}

	for operator, conditions := range blocks {
		if !strings.Contains(operator, "String") {
			continue
		}

		for key, operands := range conditions {
			conditions[key], err = substituteClaims(operands, claims)
			if err != nil {
				return nil, err
			}
			if claim, ok := strings.CutPrefix(key, claimPrefix); ok && claimSatisfies(claims[claim], operator, conditions[key]) {
				delete(conditions, key)
			}
		}

		if len(conditions) == 0 {
			delete(blocks, operator)
		}
	}
	return json.Marshal(blocks)
}

// claimSatisfies reports whether a value of a claim matches an operand. An operand that cannot be
// evaluated matches nothing.
func claimSatisfies(values []string, operator string, operands json.RawMessage) bool {
	op, read, known := findOperator(operator)
	texts, err := parseStrings(operands, true)
	return known && err == nil && slices.ContainsFunc(texts, func(text string) bool {
		o, err := read(text, true)
		c := condition{operator: op, operands: []operand{o}}
		return err == nil && c.holdsFor(values, new(Request))
	})
}
