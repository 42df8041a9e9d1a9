package supportbundle

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

const redacted = "[redacted]"

var (
	// secretField matches the JSON fields whose content is left out. Besides the obvious ones, a
	// policy's conditions and a user agent may act as a password, and the audit log quotes both.
	secretField = regexp.MustCompile(`(?i)secret|password|credential|^(conditions?|agent|before|after|body)$`)
	// address matches a URL. Its user, path and query may be secret, as those of a webhook are.
	address = regexp.MustCompile(`(?i)\b([a-z][a-z0-9+.-]*://)([^\s"/?#]*)[^\s"]*`)

	// secretSetting matches the names of settings whose values are never shown.
	secretSetting = regexp.MustCompile(`SECRET|PASSWORD|TOKEN|KEY|PIN|URL|TARGETS|DESTINATIONS`)
	// plainValue matches the values that are shown: switches, short quantities, and listen addresses.
	plainValue = regexp.MustCompile(`(?i)^(|true|false|on|off|yes|no|debug|info|warn|error|all|writes|[0-9.]{1,12}(ms|s|m|h|d|[kmgt]i?b)?|[0-9.]{0,15}:[0-9]{1,5})$`)
)

// redactText reduces each URL to its scheme and host. A URL that may have a password keeps only its
// scheme, because an unescaped password hides where the host begins.
func redactText(text string) string {
	return address.ReplaceAllStringFunc(text, func(url string) string {
		if strings.Contains(url, "@") {
			return address.ReplaceAllString(url, "${1}"+redacted)
		}
		return address.ReplaceAllString(url, "$1$2")
	})
}

// redactJSON returns a JSON document without its secret fields and URL paths, indented.
func redactJSON(document []byte) ([]byte, error) {
	var v any
	d := json.NewDecoder(bytes.NewReader(document))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		return nil, err
	}
	return json.MarshalIndent(redactValue(v, false), "", "  ")
}

// redactValue redacts the strings in a decoded value: all of them below a secret field.
func redactValue(v any, secret bool) any {
	switch v := v.(type) {
	case string:
		if secret {
			return redacted
		}
		return redactText(v)
	case []any:
		for i := range v {
			v[i] = redactValue(v[i], secret)
		}
	case map[string]any:
		clean := make(map[string]any, len(v))
		for name, value := range v {
			clean[redactText(name)] = redactValue(value, secret || secretField.MatchString(name))
		}
		return clean
	}
	return v
}

// settings lists the variables that configure Hangar, with the values that cannot be secret.
func settings(environ []string) []byte {
	var lines []string
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if !slices.ContainsFunc([]string{"HANGAR_", "MINIO_", "OTEL_", "GOMEMLIMIT", "GOMAXPROCS"}, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			continue
		}
		if secretSetting.MatchString(name) || !plainValue.MatchString(value) {
			value = redacted
		}
		lines = append(lines, name+"="+value+"\n")
	}
	slices.Sort(lines)
	return []byte(strings.Join(lines, ""))
}
