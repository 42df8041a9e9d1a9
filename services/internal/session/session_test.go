package session

import (
	"strings"
	"testing"
	"time"
)

func TestTokens(t *testing.T) {
	end := time.Now().Add(time.Hour)
	c, err := Issue(Grant{Parent: "GK1", Name: "build", Expires: end, Policy: `{"Statement":[]}`}, "secret")
	if err != nil {
		t.Fatal(err)
	}
	if len(c.KeyID) != 20 || !strings.HasPrefix(c.KeyID, "ASIA") || len(c.Secret) != 64 {
		t.Errorf("%+v", c)
	}

	read, err := Read(c.Token)
	if err != nil {
		t.Fatal(err)
	}
	if read.Parent != "GK1" || read.Name != "build" || read.Policy == "" || read.Expired(end.Add(-2*time.Second)) || !read.Expired(end) {
		t.Errorf("%+v", read)
	}
	if id, secret, ok := read.Verify("secret"); !ok || id != c.KeyID || secret != c.Secret {
		t.Errorf("%s %s %t", id, secret, ok)
	}

	if _, _, ok := read.Verify("another"); ok {
		t.Error("a token holds with another secret")
	}
	again, err := Issue(Grant{Parent: "GK1", Expires: end}, "secret")
	if err != nil || again.KeyID == c.KeyID {
		t.Errorf("two sessions have one id: %v", err)
	}

	for i := range len(c.Token) {
		changed := []byte(c.Token)
		changed[i] ^= 1
		if read, err := Read(string(changed)); err == nil {
			if _, _, ok := read.Verify("secret"); ok {
				t.Fatalf("changed at %d, and it holds", i)
			}
		}
	}

	for _, text := range []string{"", ".", "a.b", "e30.x", strings.Repeat("a", MaxTokenBytes) + ".a"} {
		if _, err := Read(text); err == nil {
			t.Errorf("%.20q is read", text)
		}
	}
}

func TestTokenFromAClockThatWasAheadIsExpired(t *testing.T) {
	now := time.Now()
	for days, want := range map[int]bool{7: false, 3650: true} {
		token := Token{Grant: Grant{Expires: now.AddDate(0, 0, days)}}
		if got := token.Expired(now); got != want {
			t.Errorf("a token that ends in %d days: got expired = %t, want %t", days, got, want)
		}
	}
}
