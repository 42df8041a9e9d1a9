package backup

import (
	"strings"
	"syscall"
	"testing"
)

func TestSandboxErrorsHaveTheirRemedy(t *testing.T) {
	for want, err := range map[string]error{
		"ReadWritePaths=-/backup":                   explainSandbox("/backup", syscall.EROFS),
		"ProtectHome=tmpfs and BindPaths=-/home/me": explainSandbox("/home/me", syscall.EACCES),
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want the advice %s", err, want)
		}
	}
	if err := explainSandbox("/mnt/usb", syscall.ENOENT); strings.Contains(err.Error(), "systemd") {
		t.Errorf("an unmounted disk: got %q, want no advice about systemd", err)
	}
}
