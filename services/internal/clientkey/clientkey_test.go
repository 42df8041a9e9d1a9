package clientkey_test

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/services/internal/clientkey"
)

func key(t testing.TB, b byte) *clientkey.Key {
	t.Helper()
	k, err := clientkey.New(bytes.Repeat([]byte{b}, clientkey.Bytes))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func seal(t testing.TB, k *clientkey.Key, plain []byte, at clientkey.Place) []byte {
	t.Helper()
	b := make([]byte, k.CiphertextSize(len(plain)))
	copy(b, plain)
	sealed, err := k.Seal(b, len(plain), at)
	if err != nil || len(sealed) != len(b) {
		t.Fatalf("%d bytes sealed as %d, want %d: %v", len(plain), len(sealed), len(b), err)
	}
	return sealed
}

func TestSealAndOpen(t *testing.T) {
	at := clientkey.Place{Of: [16]byte{7}, Index: 3, Last: true}
	k := key(t, 1)
	for _, n := range []int{0, 1, 4096, 65479, 65480, 65481, 65480 + 65520, 65481 + 65520, k.PlaintextCapacity(1 << 20), k.PlaintextCapacity(8 << 20)} {
		plain := make([]byte, n)
		rand.Read(plain)
		for _, k := range []*clientkey.Key{k, nil} {
			sealed := seal(t, k, plain, at)
			if k != nil && n > 16 && bytes.Contains(sealed, plain[:16]) {
				t.Fatalf("%d bytes are not encrypted", n)
			}
			if got, err := k.Open(bytes.Clone(sealed), at); err != nil || !bytes.Equal(got, plain) {
				t.Fatalf("%d bytes: %d came back, %v", n, len(got), err)
			}
		}
	}

	for _, size := range []int{64 << 10, 64<<10 + 5, 1 << 20, 8 << 20} {
		if n := k.PlaintextCapacity(size); k.CiphertextSize(n) > size || k.CiphertextSize(n) < size-16 {
			t.Errorf("%d bytes have room for %d, which take %d", size, n, k.CiphertextSize(n))
		}
	}
}

// Decryption fails for modified, truncated or moved ciphertext, and with another key.
func TestCorruptCiphertextIsRefused(t *testing.T) {
	at := clientkey.Place{Of: [16]byte{7}, Index: 3}
	k := key(t, 1)
	sealed := seal(t, k, bytes.Repeat([]byte("content "), 20_000), at)
	for name, c := range map[string]struct {
		k      *clientkey.Key
		change func([]byte) []byte
		at     clientkey.Place
	}{
		"another key":                {key(t, 2), nil, at},
		"of something else":          {k, nil, clientkey.Place{Of: [16]byte{8}, Index: 3}},
		"another piece":              {k, nil, clientkey.Place{Of: [16]byte{7}, Index: 4}},
		"the end that is none":       {k, nil, clientkey.Place{Of: [16]byte{7}, Index: 3, Last: true}},
		"nothing":                    {k, func([]byte) []byte { return nil }, at},
		"a bit":                      {k, func(b []byte) []byte { b[100_000] ^= 1; return b }, at},
		"the last byte is missing":   {k, func(b []byte) []byte { return b[:len(b)-1] }, at},
		"whole segments are missing": {k, func(b []byte) []byte { return b[:64<<10] }, at},
		"more than there was":        {k, func(b []byte) []byte { return append(b, 0) }, at},
	} {
		b := bytes.Clone(sealed)
		if c.change != nil {
			b = c.change(b)
		}
		if got, err := c.k.Open(b, c.at); err == nil {
			t.Errorf("%s: %d bytes came back", name, len(got))
		}
	}
}

func TestLock(t *testing.T) {
	k := key(t, 1)
	lock := k.Lock()
	if !k.Matches(lock) || key(t, 2).Matches(lock) || (*clientkey.Key)(nil).Matches(lock) || k.Matches("") || k.Matches(lock[1:]) {
		t.Error("a lock is opened by its own key alone")
	}
	if lock == k.Lock() {
		t.Error("two locks of one key are the same")
	}
	if none := (*clientkey.Key)(nil); none.Lock() != "" || !none.Matches("") {
		t.Error("what is not encrypted needs no key")
	}
}

func TestMask(t *testing.T) {
	k, sum := key(t, 1), []byte{1, 2, 3, 4}
	masked := k.Mask(sum, [16]byte{9})
	if bytes.Equal(masked, sum) || bytes.Equal(masked, k.Mask(sum, [16]byte{8})) || !bytes.Equal(k.Mask(masked, [16]byte{9}), sum) {
		t.Errorf("%x is hidden as %x", sum, masked)
	}
}

// Formatting a key does not reveal it, so it cannot be logged by accident.
func TestKeysDoNotPrint(t *testing.T) {
	secret := strings.Repeat("A", clientkey.Bytes)
	k := key(t, 'A')
	var out bytes.Buffer
	slog.New(slog.NewTextHandler(&out, nil)).Info("x", "key", k, "in", struct{ K *clientkey.Key }{k})
	slog.New(slog.NewJSONHandler(&out, nil)).Info("x", "key", k, "in", struct{ K *clientkey.Key }{k})
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
		fmt.Fprintf(&out, verb, k)
	}
	for _, form := range []string{secret, "41414141", "65 65 65", "65,65,65", "0x41, 0x41"} {
		if strings.Contains(out.String(), form) {
			t.Errorf("the key shows as %s in %s", form, out.String())
		}
	}
}

func BenchmarkBlock(b *testing.B) {
	k := key(b, 1)
	n := k.PlaintextCapacity(1 << 20)
	block := make([]byte, 1<<20)
	sealed := seal(b, k, make([]byte, n), clientkey.Place{})
	alone, err := aes.NewCipher(make([]byte, clientkey.Bytes))
	if err != nil {
		b.Fatal(err)
	}

	gcm, err := cipher.NewGCMWithRandomNonce(alone)
	if err != nil {
		b.Fatal(err)
	}

	bare := gcm.Seal(nil, nil, block[:n], nil)
	for name, do := range map[string]func() ([]byte, error){
		"AES-GCM alone": func() ([]byte, error) { return gcm.Open(block[:0], nil, bare, nil) },
		"seal":          func() ([]byte, error) { return k.Seal(block, n, clientkey.Place{}) },
		"open":          func() ([]byte, error) { copy(block, sealed); return k.Open(block, clientkey.Place{}) },
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(n))
			before := cputime.Process()
			for b.Loop() {
				if _, err := do(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64((cputime.Process()-before).Microseconds())/float64(b.N), "cpu-µs/op")
		})
	}
}
