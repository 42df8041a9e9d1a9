package minio

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/minioconfig"
)

// Unsupported is a setting in use that Hangar does not keep.
type Unsupported struct {
	// Name is the setting's variable or flag. Message explains the consequence, and has no secrets.
	Name, Message string
}

// Stored holds the settings that `mc admin config set` has saved on MinIO's drives.
type Stored struct {
	Values minioconfig.Values `json:"values"`
	// Sealed holds more values, which package takeover has encrypted.
	Sealed []byte `json:"sealed,omitempty"`
	// Applied is false for a store that served clients before Hangar read stored settings. Applying
	// them now could lock those clients out, so they are only reported.
	Applied bool `json:"applied,omitempty"`
}

// inherit adds the stored settings that no variable overrides.
func (r *reader) inherit(stored Stored) {
	for _, name := range slices.Sorted(maps.Keys(stored.Values)) {
		s := minioconfig.Find(name)
		switch {
		case s == nil || r.vars[name] != "" || r.isOverridden(s):
		case stored.Applied || s.Kind == minioconfig.Unsupported:
			r.vars[name] = stored.Values[name]
			r.inherited[name] = true
		case s.Becomes == "HANGAR_UPLOAD_EXPIRY": // the default could abort uploads sooner than MinIO did
			r.vars[name] = stored.Values[name]
			r.inherited[name] = true
		case name == minioconfig.RootAccess:
			r.Unsupported = append(r.Unsupported, Unsupported{name, "MinIO had disabled the root user (api root_access=off), and the takeover enabled it again. " +
				"Set " + name + "=off, and look for unknown keys in hangar key list. To keep the root user, set it to on"})
		case s.Restrictive && (s.Becomes != "" || strings.Contains(name, "_ENABLE")):
			r.Unsupported = append(r.Unsupported, Unsupported{name, name + " is in MinIO's stored configuration, which the takeover did not read. Set it as a variable"})
		}
	}
}

// isOverridden reports whether a variable of another name has set the same setting.
func (r *reader) isOverridden(s *minioconfig.Setting) bool {
	if s.Becomes == "" {
		return false
	}
	return r.isSet(s.Becomes) || slices.ContainsFunc(s.Variables(), func(name string) bool { return r.vars[name] != "" && !r.inherited[name] })
}

// effective returns all flags and variables, including Hangar's translations.
func (r *reader) effective() minioconfig.Values {
	all := maps.Clone(r.vars)
	for _, entry := range r.Environ {
		if name, value, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "HANGAR_") {
			all[name] = value
		}
	}
	for name, value := range r.flags {
		all["--"+name] = value
	}
	return all
}

// report sorts the settings that have no effect into ignored and unsupported ones.
func (r *reader) report() {
	var ignored, applied []string
	all := r.effective()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if all[name] == "" || !strings.HasPrefix(name, "MINIO_") && !strings.HasPrefix(name, "--") {
			continue
		}

		s := minioconfig.Find(name)
		// Of a family of variables, only the options that the translation has read have an effect.
		effective := r.understood[name] || s != nil && s.Kind == minioconfig.Translated && !s.IsFamily()
		switch {
		case s != nil && s.Restricts(all[name], all):
			r.Unsupported = append(r.Unsupported, Unsupported{name, fmt.Sprintf("%s: %s", r.describe(name), s.Note)})
		case effective && r.inherited[name]:
			applied = append(applied, name)
		case !effective && (!r.inherited[name] || s.Kind == minioconfig.Translated && strings.Contains(name, "_ENABLE")):
			ignored = append(ignored, name)
		}
	}

	if len(ignored) > 0 {
		r.Notices = append(r.Notices, "Ignored by Hangar: "+strings.Join(ignored, ", "))
	}
	if len(applied) > 0 {
		r.Notices = append(r.Notices, "Taken from MinIO's stored configuration, unless you set the variable: "+strings.Join(applied, ", "))
	}
}

// inEffect returns the value of Start.InEffect.
func (r *reader) inEffect() minioconfig.Values {
	all := r.effective()
	values := minioconfig.Values{minioconfig.RootAccess: cmp.Or(all[minioconfig.RootAccess], "on")}
	for name := range r.understood {
		values[name] = all[name]
		if strings.HasPrefix(name, openIDPrefix+"ENABLE") { // a provider is on without this variable
			values[name] = "on"
		}
	}

	for _, s := range minioconfig.Table {
		if s.Stored == "" || s.Becomes == "" || s.Convert != nil && all[s.Becomes] == "" {
			continue
		}
		for _, name := range s.Variables() {
			values[name] = all[s.Becomes]
		}
	}
	return values
}

// describe names a setting, and says so if it is not in the environment.
func (r *reader) describe(name string) string {
	if r.inherited[name] {
		return fmt.Sprintf("%s (stored by mc admin config set, as %s)", name, strings.ToLower(strings.TrimPrefix(name, "MINIO_")))
	}
	return name
}
