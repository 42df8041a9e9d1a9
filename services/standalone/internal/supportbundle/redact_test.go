package supportbundle

import "testing"

func TestRedactText(t *testing.T) {
	for text, want := range map[string]string{
		`Post "https://hooks.example.org/T0/secret?key=secret": refused`: `Post "https://hooks.example.org": refused`,
		"smtp://ann:se/cr?et@mail.example.org:587 failed":                "smtp://[redacted] failed",
		"ntfy://ntfy.example.org/topic and http://[::1]:3900#token":      "ntfy://ntfy.example.org and http://[::1]:3900",
		"see docs/reference/disks.md":                                    "see docs/reference/disks.md",
	} {
		if got := redactText(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSettingsShowOnlyPlainValues(t *testing.T) {
	got := string(settings([]string{"HANGAR_S3_ADDR=:3900", "HANGAR_ADMIN_TOKEN=123456", "HANGAR_FUTURE=hunter2", "GOMEMLIMIT=1GiB", "AWS_SECRET_ACCESS_KEY=x"}))
	if want := "GOMEMLIMIT=1GiB\nHANGAR_ADMIN_TOKEN=[redacted]\nHANGAR_FUTURE=[redacted]\nHANGAR_S3_ADDR=:3900\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
