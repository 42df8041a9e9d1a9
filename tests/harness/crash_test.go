package harness

import (
	"strings"
	"testing"
)

func TestACrashReportHasTheCause(t *testing.T) {
	log := strings.Repeat("level=INFO msg=running\n", 1000)
	dump := strings.Repeat("goroutine 7 [chan receive]:\n", 1000)
	for cause, output := range map[string]string{
		"fatal error: fault": log + "unexpected fault address 0x7f00\nfatal error: fault\n" + dump,
		"panic: nil map":     "panic: nil map\n" + dump,
		"cannot listen":      log + "cannot listen\n",
	} {
		if report := CrashReport(output); !strings.Contains(report, cause) {
			t.Errorf("the report lacks %q:\n%s", cause, report)
		}
	}
}
