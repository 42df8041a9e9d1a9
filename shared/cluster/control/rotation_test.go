package control

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

func TestSecretRotation(t *testing.T) {
	b := startBroker(t)
	s := b.store()
	first, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "app"})
	if err != nil {
		t.Fatal(err)
	}

	now := first.Created
	second, _, err := s.RenewKey(ctx(t), first.ID, now, time.Hour)
	if err != nil || second.Secret == first.Secret || second.Name != "app" {
		t.Fatalf("got %v, %v; want a new secret for the key app", second, err)
	}
	if f := second.FormerAt(now); f == nil || f.Secret != first.Secret || second.FormerAt(now.Add(time.Hour)) != nil {
		t.Errorf("the old secret is %+v", f)
	}
	if _, _, err := s.RenewKey(ctx(t), first.ID, now, time.Hour); !fault.Is(err, fault.Conflict) {
		t.Errorf("a third secret: %v", err)
	}

	third, _, err := s.RenewKey(ctx(t), first.ID, now.Add(time.Hour), time.Hour)
	if err != nil || third.FormerAt(now.Add(time.Hour)).Secret != second.Secret {
		t.Errorf("after the end of the first secret: %v", err)
	}

	for range 2 {
		ended, _, err := s.EndFormerSecret(ctx(t), first.ID)
		if err != nil || ended.Former != nil || ended.Secret != third.Secret {
			t.Errorf("got %v, %v; want the newest secret and no former one", ended, err)
		}
	}

	if last, _, err := s.RenewKey(ctx(t), first.ID, now, 0); err != nil || last.Former != nil || last.Secret == third.Secret {
		t.Errorf("got %v, %v; want a new secret and no former one", last, err)
	}
	if _, _, err := s.RenewKey(ctx(t), "GKnobody", now, 0); !fault.Is(err, fault.NotFound) {
		t.Error(err)
	}
}
