package applyfile

import (
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// The decoder, the encoder and the JSON Schema all follow the json tags of File and of package
// setting, so a new setting needs no code in this package. This file lists the fields that need
// special handling.

var (
	// hiddenFields hold store-specific ids, or only record how an S3 document was written.
	hiddenFields = []string{"bucketId", "destination", "form", "ruleNames"}
	// sizeFields are numbers of bytes, written with a unit.
	sizeFields = []string{"maxBytes", "largerThan", "smallerThan"}
	// trueByDefault are flags that are true unless the file says otherwise.
	trueByDefault = []string{"enabled", "deleteMarkers"}
)

// Types that have a special form in the file.
var (
	policyType = reflect.TypeFor[policy.Document]()
	timeType   = reflect.TypeFor[time.Time]()
	secretType = reflect.TypeFor[Secret]()
	tagType    = reflect.TypeFor[setting.Tag]() // a list of tags is written as a mapping
)

// enums lists the allowed values of each enumerated string type.
var enums = map[reflect.Type][]string{
	reflect.TypeFor[catalog.GrantAccess](): {
		string(catalog.ReadAccess), string(catalog.WriteAccess), string(catalog.FolderAccess),
	},
	reflect.TypeFor[Permission]():           {string(Read), string(Write), string(Owner)},
	reflect.TypeFor[setting.Versioning]():   {string(setting.Enabled), string(setting.Suspended)},
	reflect.TypeFor[setting.LockMode]():     {string(setting.Governance), string(setting.Compliance)},
	reflect.TypeFor[policy.DenyScope]():     {string(policy.DenyEveryone), string(policy.DenyExceptRoot), string(policy.DenyAnonymous)},
	reflect.TypeFor[setting.LeadingSlash](): {string(setting.SlashDrop), string(setting.SlashKeep), string(setting.SlashFallback)},
	reflect.TypeFor[setting.Ownership](): {
		string(setting.OwnerEnforced), string(setting.OwnerPreferred), string(setting.ObjectWriter), string(setting.OwnerRemoved),
	},
}

// extensionPrefix is the prefix of top-level fields that are ignored. Such fields hold YAML
// anchors, as in Compose files.
const extensionPrefix = "x-"

// field describes how a struct field appears in a file.
type field struct {
	reflect.StructField
	name string
}

var fieldCache sync.Map // reflect.Type to []field

func fieldsOf(t reflect.Type) []field {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.([]field)
	}
	var all []field
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" && !slices.Contains(hiddenFields, name) {
			all = append(all, field{f, name})
		}
	}
	fieldCache.Store(t, all)
	return all
}

func isTags(t reflect.Type) bool { return t.Kind() == reflect.Slice && t.Elem() == tagType }
