package miniocrypt

import (
	"bytes"
	"encoding/base64"
	"errors"
	"testing"
)

// ofMC was encrypted by the library that mc uses.
const ofMC = "C4Jk+9Ljj+VOsliK08wSBtb99LvAtWq/ADb1KUugC4kAPciBNijv86eqDGBCAYdUj3p+pBe8vrhlmd0lrghI3DKQ3wmFmCRfM0v3+SIz1seLmZ6ZdIcufGCqVw3R"

func TestEncryptedByMC(t *testing.T) {
	sealed, err := base64.StdEncoding.DecodeString(ofMC)
	if err != nil {
		t.Fatal(err)
	}
	if plain, err := Open("appsecret123", sealed); err != nil || string(plain) != `{"secretKey":"x","status":"enabled"}` {
		t.Errorf("got %q, %v; want the plaintext", plain, err)
	}
	if _, err := Open("another", sealed); !errors.Is(err, ErrNotAuthentic) {
		t.Errorf("with another secret: %v", err)
	}
}

// TestEncryptedBodies checks that truncation of an encrypted message is detected at any length.
func TestEncryptedBodies(t *testing.T) {
	for _, size := range []int{0, 1, chunkBytes, chunkBytes + 1} {
		plain := bytes.Repeat([]byte("x"), size)
		sealed, err := Seal("secret", plain)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := Open("secret", sealed); err != nil || !bytes.Equal(again, plain) {
			t.Errorf("%d bytes: %d are back, %v", size, len(again), err)
		}

		for _, cut := range []int{0, headBytes - 1, headBytes, len(sealed) - 1} {
			if _, err := Open("secret", sealed[:cut]); !errors.Is(err, ErrNotAuthentic) {
				t.Errorf("%d bytes cut at %d: %v", size, cut, err)
			}
		}
	}

	whole, err := Seal("secret", make([]byte, 2*chunkBytes))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open("secret", whole[:headBytes+chunkBytes+16]); !errors.Is(err, ErrNotAuthentic) {
		t.Errorf("the last chunk is missing: %v", err)
	}
}
