package setting

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
)

// TestEverySettingIsAField checks that stored buckets and the Admin API have a field for each
// setting, under the setting's name.
func TestEverySettingIsAField(t *testing.T) {
	fields := map[string]bool{}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Settings]()) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		fields[name] = true
	}

	for _, k := range Kinds() {
		if !fields[k.About().Name] {
			t.Errorf("got %+v, want a known name and a title", k.About())
		}
		delete(fields, k.About().Name)
	}

	if len(fields) > 0 {
		t.Errorf("fields that cannot be set: %v", fields)
	}
}

func TestApply(t *testing.T) {
	var s Settings
	for _, c := range []struct {
		name, value string
		want        error // nil if the change is accepted
	}{
		{"versioning", `"Suspended"`, nil},
		{"versioning", `"On"`, ErrMalformed},
		{"versioning", `null`, ErrState}, // the bucket may have versions
		{"objectLock", `{}`, ErrState},
		{"versioning", `"Enabled"`, nil},
		{"objectLock", `{"default":{"mode":"GOVERNANCE"}}`, ErrMalformed},
		{"objectLock", `{"default":{"mode":"governance","days":1}}`, ErrMalformed},
		{"objectLock", `{"default":{"mode":"GOVERNANCE","days":1,"years":1}}`, ErrMalformed},
		{"objectLock", `{"default":{"mode":"GOVERNANCE","days":0}}`, ErrArgument},
		{"objectLock", `{"default":{"mode":"GOVERNANCE","years":101}}`, ErrArgument},
		{"objectLock", `{"default":{"mode":"COMPLIANCE","days":30}}`, nil},
		{"objectLock", `{}`, nil},
		{"objectLock", `null`, ErrState},
		{"versioning", `"Suspended"`, ErrState},
		{"versioning", `"Enabled"`, nil},
		{"tags", `[{"key":"a b-c_ä.:/=+@","value":""}]`, nil},
		{"tags", `[{"key":"a","value":"1"},{"key":"a","value":"2"}]`, ErrTag},
		{"tags", `[{"key":"AWS:a","value":"1"}]`, ErrTag},
		{"tags", `[{"key":"","value":"1"}]`, ErrTag},
		{"tags", `[{"key":"a,b","value":"1"}]`, ErrTag},
		{"tags", `[{"key":"a","value":"` + strings.Repeat("v", 257) + `"}]`, ErrTag},
		{"tags", `[` + strings.Repeat(`{"key":"a","value":""},`, 50) + `{"key":"b","value":""}]`, ErrTooManyTags},
		{"maxBytes", `5`, nil},
		{"maxObjects", `-1`, errInvalid},
		{"maxObjects", `"1"`, errInvalid},
		{"objectLock", `{"defaults":{}}`, errInvalid},
		{"nonsense", `1`, errInvalid},
		{"website", `{"indexDocument":"a/b"}`, errInvalid},
	} {
		before := s
		err := s.Apply(Change{c.name, json.RawMessage(c.value)})
		switch {
		case c.want == nil && err != nil, c.want != nil && !fault.Is(err, fault.Invalid),
			c.want != nil && !errors.Is(c.want, errInvalid) && !errors.Is(err, c.want):
			t.Errorf("%s = %.80s: %v, want %v", c.name, c.value, err, c.want)
		case err != nil && !reflect.DeepEqual(before, s):
			t.Errorf("%s = %.80s: refused, and set", c.name, c.value)
		}
	}

	if s.Versioning != Enabled || s.ObjectLock == nil || s.ObjectLock.Default != nil || len(s.Tags) != 1 || *s.MaxBytes != 5 {
		t.Errorf("settings after all changes: %+v", s)
	}

	// Versioning and Object Lock can be set together, in any order.
	both := Settings{}
	if err := both.Apply(Change{"objectLock", json.RawMessage(`{}`)}, Change{"versioning", json.RawMessage(`"Enabled"`)}); err != nil {
		t.Error(err)
	}
}

var errInvalid = errors.New("invalid")
