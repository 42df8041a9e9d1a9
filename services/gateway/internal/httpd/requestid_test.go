package httpd

import (
	"regexp"
	"testing"
)

func TestRequestIDFormatAndCost(t *testing.T) {
	var id string
	if allocs := testing.AllocsPerRun(100, func() { id = newID() }); allocs > 1 {
		t.Errorf("allocations per id: got %v, want 1", allocs)
	}
	if !regexp.MustCompile(`^[0-9A-F]{16}$`).MatchString(id) || id == newID() {
		t.Errorf("got the id %q, want 16 random hexadecimal digits in capitals", id)
	}
}
