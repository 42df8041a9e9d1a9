package catalog

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/policy"
)

func TestDisabledAndExpiredAreSeparate(t *testing.T) {
	now := time.Now()
	end := now.Add(30 * 24 * time.Hour)
	var changed Key
	changed.Disable(true, now)
	changed.SetExpiration(&end, now)
	if changed.Expiration.After(now) {
		t.Error("earlier versions would let the disabled key in")
	}

	// Earlier versions overwrote the expiration of a disabled key.
	for _, k := range []Key{changed, {Expiration: &end, Account: &Account{Disabled: true}}} {
		if !k.Expired(now) || !k.Expires(now).Equal(end) {
			t.Errorf("disabled: expired %t, expires %v", k.Expired(now), k.Expires(now))
		}
		k.Disable(false, now)
		if k.Expired(now) || !k.Expired(end) {
			t.Errorf("enabled: expires %v", k.Expiration)
		}
	}
}

func TestAttachedPoliciesKnowTheUserName(t *testing.T) {
	own, err := policy.OfMinIO([]byte(`{"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::${aws:username}-*"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	k := Key{ID: "vera", Policy: own, Account: &Account{Joined: true}}
	if !k.Gives([]string{"vera-new"}, "s3:CreateBucket") || k.Gives([]string{"bob-new"}, "s3:CreateBucket") {
		t.Error("${aws:username} does not stand for the key")
	}
}
