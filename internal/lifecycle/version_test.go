package lifecycle

import "testing"

func TestVersion(t *testing.T) {
	if got := Version("1.2.3-dev.7-g9ffce6e3"); got != "1.2.3-dev.7-g9ffce6e3" {
		t.Errorf("the linker's version became %s", got)
	}
	for module, want := range map[string]string{
		"":                                   Release + "-dev",
		"(devel)":                            Release + "-dev",
		"v" + Release:                        Release,
		"v" + Release + "+dirty":             Release + "-dirty",
		"v0.0.0-20261227044000-9ffce6e3abcd": Release + "-dev-g9ffce6e3",
		"v1.0.0-rc1.0.20261227044000-9ffce6e3abcd":   Release + "-dev-g9ffce6e3",
		"v1.0.1-0.20261227044000-9ffce6e3abcd+dirty": Release + "-dev-g9ffce6e3-dirty",
	} {
		if got := fromModuleVersion(module); got != want {
			t.Errorf("module version %q gives %s, want %s", module, got, want)
		}
	}
}
