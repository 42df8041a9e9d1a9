package policy

import "strings"

// template is a pattern with policy variables, such as ${aws:username}, which are substituted for
// each request. Substituted values are literal, so a star in a name is not a wildcard.
type template struct {
	fixed pattern // set if there are no variables
	parts []part
}

// part is either a variable or the pattern between two variables.
type part struct {
	pattern  pattern
	variable string // a condition key
	fallback *string
}

// parseTemplate parses a pattern with policy variables, and compiles the text between the variables
// with the given function.
func parseTemplate(text string, read func(string) pattern, variables bool) (template, error) {
	var t template
	for variables {
		before, rest, found := strings.Cut(text, "${")
		if !found {
			break
		}

		name, after, closed := strings.Cut(rest, "}")
		if !closed {
			return t, malformed("", "a variable in %q has no closing brace", text)
		}
		if before != "" {
			t.parts = append(t.parts, part{pattern: read(before)})
		}

		variable, err := parseVariable(name)
		if err != nil {
			return t, err
		}
		t.parts = append(t.parts, variable)
		text = after
	}

	if t.parts == nil {
		t.fixed = read(text)
	} else if text != "" {
		t.parts = append(t.parts, part{pattern: read(text)})
	}
	return t, nil
}

// parseVariable parses the text inside ${...}: either an escaped special character, or a condition
// key with an optional default value.
func parseVariable(text string) (part, error) {
	if text == "*" || text == "?" || text == "$" {
		return part{pattern: literal(text)}, nil
	}

	name, fallback, has := strings.Cut(text, ",")
	key, known := findKey(strings.TrimSpace(name))
	if !known || key.multiValued {
		return part{}, malformed("", "there is no variable %q here", "${"+text+"}")
	}

	v := part{variable: key.name}
	if has {
		quoted := strings.TrimSpace(fallback)
		if len(quoted) < 2 || quoted[0] != '\'' || quoted[len(quoted)-1] != '\'' {
			return part{}, malformed("", "the default value after the comma in %q must be in single quotes", "${"+text+"}")
		}
		v.fallback = new(quoted[1 : len(quoted)-1])
	}
	return v, nil
}

// isLiteral reports whether t has neither wildcards nor variables.
func (t *template) isLiteral() bool {
	return t.parts == nil && len(t.fixed) == 1 && t.fixed[0].runes == nil
}

// start returns the literal text that t begins with.
func (t *template) start() string {
	p := t.fixed
	if t.parts != nil {
		p = t.parts[0].pattern
	}
	if len(p) == 0 {
		return ""
	}
	return p[0].text + string(p[0].runes)
}

// matches reports whether t matches s after its variables are substituted. If a variable has no
// value, both results are false.
func (t *template) matches(s *matchText, r *Request) (fits, filled bool) {
	if t.parts == nil {
		return t.fixed.matches(s), true
	}
	p, filled := t.fill(r, len(s.text))
	return p != nil && p.matches(s), filled
}

// fill substitutes the request's values for the variables. The returned pattern is nil if every
// match would be longer than the given number of bytes.
func (t *template) fill(r *Request, most int) (p pattern, filled bool) {
	all, least := make([]pattern, 0, len(t.parts)), 0
	for _, part := range t.parts {
		next := part.pattern
		if part.variable != "" {
			switch values := r.values(part.variable); {
			case len(values) == 1:
				next = literal(values[0])
			case part.fallback != nil:
				next = literal(*part.fallback)
			default:
				return nil, false
			}
		}
		all, least = append(all, next), least+next.minLength()
	}

	if least > most {
		return nil, true
	}
	p = t.fixed
	for _, next := range all {
		if p == nil {
			p = next
		} else {
			p = p.concat(next)
		}
	}
	return p, true
}
