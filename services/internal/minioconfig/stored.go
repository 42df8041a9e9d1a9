package minioconfig

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Pair is a key of a subsystem with its value.
type Pair struct{ Key, Value string }

// ParseStored reads MinIO's config.json, and returns the settings that matter to Hangar. It leaves
// out defaults, harmless settings and disabled targets.
func ParseStored(text []byte) (Values, error) {
	// Until October 2019, the file had a version number and no subsystems.
	var legacy struct {
		Version, Worm string
		Credential    struct{ SecretKey string }
		Policy        struct{ OPA struct{ URL string } }
	}
	values := Values{}
	if json.Unmarshal(text, &legacy) == nil && legacy.Version != "" {
		values.addRelevant("MINIO_WORM", legacy.Worm)
		values.addRelevant("MINIO_CREDENTIALS_SECRET_KEY", legacy.Credential.SecretKey)
		values.addRelevant("MINIO_POLICY_OPA_URL", legacy.Policy.OPA.URL)
		return values, nil
	}

	var subsystems map[string]map[string][]Pair
	if err := json.Unmarshal(text, &subsystems); err != nil {
		return nil, fmt.Errorf("config.json: %w", err)
	}
	for subsystem, targets := range subsystems {
		for target, pairs := range targets {
			if isDisabled(subsystem, pairs) {
				continue
			}
			for _, p := range pairs {
				values.addRelevant(Variable(subsystem, p.Key, target), p.Value)
			}
		}
	}
	if slices.Contains(subsystems["api"][DefaultTarget], Pair{Key: "root_access"}) {
		values[RootAccess] = "off" // MinIO requires the exact value "on"
	}
	return values, nil
}

// isDisabled reports whether the pairs describe a target or provider that is not in use.
func isDisabled(subsystem string, pairs []Pair) bool {
	if subsystem == "identity_openid" && slices.Contains(pairs, Pair{Key: "config_url"}) {
		return true
	}
	return slices.ContainsFunc(pairs, func(p Pair) bool { return p.Key == "enable" && p.Value != "" && !IsOn(p.Value) })
}

func (v Values) addRelevant(name, value string) {
	s := Find(name)
	switch {
	case s == nil || s.Kind == Harmless || value == "" || value == s.Default:
	case name == "MINIO_CREDENTIALS_SECRET_KEY" || s.Kind == Unsupported && s.applies == nil:
		v[name] = "set" // the value has no use, and may hold a password
	default:
		v[name] = value
	}
}
