package control

import "testing"

// The value comes from Python's hashlib.pbkdf2_hmac, with the parameters in docs/format/control.md.
func TestFingerprintHasTheStoredFormat(t *testing.T) {
	if got, want := Fingerprint("app", "a-leaked-secret"), "f7ae084e237e462d"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
