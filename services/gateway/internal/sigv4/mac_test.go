package sigv4

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"testing"
)

func TestReusedMACFollowsTheKey(t *testing.T) {
	var reused reusedMAC
	for i, key := range []signingKey{{}, {1}, {1}, {1}, {1, 31: 1}, {1}} {
		message := []byte{byte(i)}
		fresh := hmac.New(sha256.New, key[:])
		fresh.Write(message)
		if got, want := reused.sign(&key, message).String(), hex.EncodeToString(fresh.Sum(nil)); got != want {
			t.Errorf("signature %d is %s, want %s", i, got, want)
		}
	}
}
