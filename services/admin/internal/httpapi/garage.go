package httpapi

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"strings"
	"sync"

	"github.com/gofiber/fiber/v2"
)

// garageSchema lists the operations of Garage's Admin API with their fields.
//
//go:embed garage-v2.txt
var garageSchema string

// fields is the tree of JSON fields that a response may have. An empty tree allows any content. The
// name "[]" stands for the elements of an array, and "{}" for the values of a map.
type fields map[string]fields

// garageAnswers maps the path of each Garage operation to the fields of its response.
var garageAnswers = sync.OnceValue(func() map[string]fields {
	sets, all, path := map[string][]string{}, map[string]fields{}, ""
	for line := range strings.Lines(garageSchema) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0 || words[0] == "#" || words[0] == "<":
		case words[0] == "=":
			sets[words[1]] = words[2:]
		case words[0] == ">":
			names := words[1:]
			if set, ok := sets[names[0]]; ok {
				names = set
			}
			all[path] = fields{}
			for _, name := range names {
				all[path].add(name)
			}
		default:
			path = words[1]
		}
	}
	return all
})

// add inserts a field in the notation of garageSchema, such as "nodes[].addr!".
func (f fields) add(name string) {
	steps := strings.NewReplacer("!", "", "[]", ".[]", "{}", ".{}").Replace(name)
	for step := range strings.SplitSeq(strings.TrimPrefix(steps, "."), ".") {
		if f[step] == nil {
			f[step] = fields{}
		}
		f = f[step]
	}
}

// filter removes the fields that f does not list from the decoded JSON value v.
func (f fields) filter(v any) any {
	if len(f) == 0 {
		return v
	}

	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = f["[]"].filter(v[i])
		}
	case map[string]any:
		values, isMap := f["{}"]
		for name, inner := range v {
			if isMap {
				v[name] = values.filter(inner)
			} else if known, ok := f[name]; ok {
				v[name] = known.filter(inner)
			} else {
				delete(v, name)
			}
		}
	}
	return v
}

// forGarage reports whether the client was written for Garage. Clients generated from Garage's
// OpenAPI document, such as Garage's own Go library, refuse responses with additional fields.
func forGarage(c *fiber.Ctx) bool {
	agent := strings.ToLower(c.Get(fiber.HeaderUserAgent))
	return strings.HasPrefix(agent, "openapi-generator/") || strings.Contains(agent, "garage")
}

// asGarage returns the response of an operation, reduced to the fields that Garage's response has.
func asGarage(path string, answer any) (any, error) {
	known := garageAnswers()[path]
	if known == nil {
		return answer, nil
	}

	b, err := json.Marshal(answer)
	if err != nil {
		return nil, err
	}

	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	var plain any
	if err := d.Decode(&plain); err != nil {
		return nil, err
	}
	return known.filter(plain), nil
}
