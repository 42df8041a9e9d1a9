package httpapi

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"time"
)

// secretField matches the names of response fields that may hold a secret. The headers of an object
// count as its content.
var secretField = regexp.MustCompile(`(?i)secret|password|credential|private|invitation|ticket|token$|^headers$`)

// harmlessFields are the fields that secretField matches, although a read-only token gets no secret
// from them.
var harmlessFields = []string{
	"Actor.Token",             // the id of a token
	"KeyInfo.SecretAccessKey", // set only for a caller that passes mayRevealSecrets
}

// readOnlyOperations returns the sorted names that the scope catalog.ScopeReadOnly stands for: the
// metrics, and each operation that changes nothing and has no field for a secret in its response.
func readOnlyOperations(all []operation) []string {
	names := []string{scopeMetrics}
	for _, o := range all {
		if o.changesNothing && !mayHoldSecret(o.Out, map[reflect.Type]bool{}) {
			names = append(names, o.Name)
		}
	}
	slices.Sort(names)
	return names
}

// mayHoldSecret reports whether a type contains raw bytes, which is how records and content are
// exported, or text in a field that is named like a secret.
func mayHoldSecret(t reflect.Type, seen map[reflect.Type]bool) bool {
	if t == nil || seen[t] || t == reflect.TypeFor[json.RawMessage]() {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Slice:
		return t.Elem().Kind() == reflect.Uint8 || mayHoldSecret(t.Elem(), seen)
	case reflect.Pointer, reflect.Array, reflect.Map:
		return mayHoldSecret(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if isSerialized(f) && (isSecretField(t, f) || mayHoldSecret(f.Type, seen)) {
				return true
			}
		}
		return false
	default:
		return false
	}
}

func isSerialized(f reflect.StructField) bool {
	return (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-"
}

func isSecretField(owner reflect.Type, f reflect.StructField) bool {
	return secretField.MatchString(f.Name) && !isFlagOrTime(f.Type) && !slices.Contains(harmlessFields, owner.Name()+"."+f.Name)
}

func isFlagOrTime(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Bool || t == reflect.TypeFor[time.Time]()
}
