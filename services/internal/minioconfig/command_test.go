package minioconfig

import (
	"strings"
	"testing"
)

var inEffect = Values{
	"MINIO_API_CORS_ALLOW_ORIGIN":       "https://a.test",
	"MINIO_NOTIFY_WEBHOOK_ENABLE_a":     "on",
	"MINIO_NOTIFY_WEBHOOK_ENDPOINT_a":   "https://user:secret@hook.test/secret?token=secret",
	"MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_a": "secret",
}

func TestCommandsSucceedIfNothingWouldChange(t *testing.T) {
	for text, want := range map[string]bool{
		"api cors_allow_origin=https://a.test root_access=on": true, "api cors_allow_origin=*": false, "api root_access=": false,
		"notify_webhook:a auth_token=secret": true, "notify_webhook:b auth_token=secret": false, "notify_webhook:a enable=off": false,
	} {
		if err := inEffect.CheckChange(text); (err == nil) != want {
			t.Errorf("set %s: %v, want success: %t", text, err, want)
		}
	}

	for text, want := range map[string]bool{"scanner": true, "api root_access": true, "notify_webhook:b": true, "api": false, "notify_webhook:a": false, "": false} {
		if err := inEffect.CheckReset(text); (err == nil) != want {
			t.Errorf("reset %s: %v, want success: %t", text, err, want)
		}
	}
}

func TestDescribeShowsValuesWithoutCredentials(t *testing.T) {
	for name, want := range map[string]string{
		"api":            "\napi root_access=on cors_allow_origin=https://a.test ",
		"notify_webhook": "\nnotify_webhook:a enable=on endpoint=https://hook.test/...\n",
	} {
		if got := inEffect.Describe(name); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%s: got %q, want %q and no secret", name, got, want)
		}
	}
}
