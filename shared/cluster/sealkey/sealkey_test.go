package sealkey_test

import (
	"fmt"
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/cluster/sealkey"
)

func TestKeyRoundTrip(t *testing.T) {
	a, b := sealkey.New(), sealkey.New()
	typed := strings.NewReplacer("O", "0", "B", "8", "-", " ").Replace(strings.ToLower(a.Text()))
	for _, text := range []string{
		a.Text() + "\n" + b.Text() + "\n", a.Text() + "," + b.Text(), "# for people: 1\r\n\r\n" + typed + "\r\n  " + b.Text(),
	} {
		keys, err := sealkey.Parse(text)
		if err != nil || len(keys) != 2 || *keys[0].Key != a || *keys[1].Key != b {
			t.Errorf("%d keys came back, %v", len(keys), err)
		}
	}
	if keys, err := sealkey.Parse("# nothing\n"); err != nil || keys != nil {
		t.Error(keys, err)
	}
}

func TestKeysInHexAndBase64(t *testing.T) {
	const (
		inHex    = "fbffbf000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c"
		inBase64 = "+/+/AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxw="
		forURLs  = "-_-_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxw"
	)

	for _, text := range []string{inHex, strings.ToUpper(inHex) + "\r\n", inBase64 + "\n", strings.TrimSuffix(inBase64, "="), forURLs, " " + forURLs + "="} {
		keys, err := sealkey.Parse(text)
		if err != nil || len(keys) != 1 || fmt.Sprintf("%x", keys[0].Key.Secret()) != inHex || keys[0].ID != keys[0].Key.ID() {
			t.Errorf("%q: %v, %v", text, keys, err)
		}
	}

	truncated := sealkey.New().Text()[:42] + "A" // valid base64 of 32 bytes
	for _, wrong := range []string{inHex[1:], inHex[2:], inHex[:32], inHex + "00", inBase64[4:], "AAAA" + inBase64, inBase64 + "=", truncated, strings.ToLower(truncated[:42]) + "4"} {
		if _, err := sealkey.Parse(wrong); err == nil || strings.Contains(err.Error(), wrong[8:20]) {
			t.Errorf("%q: %v", wrong, err)
		}
	}
}

func TestTyposAreDetected(t *testing.T) {
	text := sealkey.New().Text()
	other := byte('A')
	if text[20] == other {
		other = 'C'
	}

	for name, wrong := range map[string]string{
		"another letter": text[:20] + string(other) + text[21:],
		"too short":      text[1:],
		"no letter":      text[:5] + "!" + text[6:],
		"twice":          text + "\n" + text,
	} {
		_, err := sealkey.Parse(wrong)
		if err == nil || strings.Contains(err.Error(), text[27:35]) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestKeysDoNotPrint(t *testing.T) {
	k := sealkey.New()
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%x", "%d"} {
		if got := fmt.Sprintf(verb, struct{ K sealkey.Key }{k}); !strings.Contains(got, k.ID().String()) || len(got) > 40 {
			t.Errorf("%s prints %s", verb, got)
		}
	}
}
