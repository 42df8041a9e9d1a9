package controlmerge

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

var (
	now            = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	photos, videos = object.BucketID{1}, object.BucketID{2}
)

const (
	allowAll  = `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}`
	allowSome = `{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/public/*"}`
	denySome  = `{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/private/*"}`
)

// state is a control state that a test edits.
type state records

func (s state) set(kind, name string, v any) { s[control.RecordID{Kind: kind, Name: name}] = v }

func record[T any](s state, kind, name string) *T {
	v, _ := s[control.RecordID{Kind: kind, Name: name}].(*T)
	return v
}

func (s state) key(id string) *catalog.Key { return record[catalog.Key](s, "key", id) }
func (s state) token() *catalog.Token      { return record[catalog.Token](s, "token", "ci") }
func (s state) group() *catalog.Group      { return record[catalog.Group](s, "group", "staff") }
func (s state) photos() *catalog.Bucket    { return record[catalog.Bucket](s, "bucket", photos.String()) }

func document(statements ...string) []byte {
	return []byte(`{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`)
}

func bucketPolicy(statements ...string) *policy.Document {
	d, err := policy.ForBucket(document(statements...), "photos")
	if err != nil {
		panic(err)
	}
	return d
}

// atFork returns the state that both sides start from, after the given edits.
func atFork(edits ...func(state)) state {
	s := state{}
	s.set("key", "app", &catalog.Key{ID: "app", Secret: "first", AllowCreateBucket: true, Account: &catalog.Account{Policies: []string{"open", "strict"}}})
	s.set("key", "sub", &catalog.Key{ID: "sub", Secret: "sub", Parent: "app"})
	s.set("token", "ci", &catalog.Token{ID: "ci", Scope: []string{"*"}})
	s.set("policy", "open", &catalog.NamedPolicy{Text: document(allowAll)})
	s.set("policy", "strict", &catalog.NamedPolicy{Text: document(denySome)})
	s.set("group", "staff", &catalog.Group{Members: []string{"app"}, Policies: []string{"open"}})
	s.set("bucket", photos.String(), &catalog.Bucket{
		ID: photos, Keys: map[string]catalog.Permission{"app": {Read: true, Write: true}},
		Settings: setting.Settings{Policy: bucketPolicy(allowAll), Website: &setting.Website{IndexDocument: "index.html"}},
	})
	s.set("alias", "photos", &catalog.Alias{Bucket: photos})
	for _, edit := range edits {
		if edit != nil {
			edit(s)
		}
	}
	return s
}

// access lists the facts of a state that give access. A restriction counts by its absence.
func (s state) access() (facts []string) {
	add := func(holds bool, parts ...any) {
		if holds {
			facts = append(facts, strings.TrimSpace(fmt.Sprintln(parts...)))
		}
	}

	for id, r := range s {
		switch r := r.(type) {
		case *catalog.Key:
			usable := !r.Expired(now.Add(time.Hour))
			for _, secret := range r.ValidSecrets(now) {
				add(usable && secret.Text != "random", r.ID, "secret", secret.Text)
			}
			add(r.AllowCreateBucket, r.ID, "creates buckets")
			add(r.Parent != "" && r.Policy == nil, r.ID, "is unlimited")
			add(slices.Contains(valueOf(r.Account).Policies, "open"), r.ID, "has open")
			add(r.ID == "app" && !slices.Contains(r.Account.Policies, "strict"), r.ID, "lacks strict")
		case *catalog.Token:
			for _, operation := range r.Scope {
				add(true, "token", operation)
			}
		case *catalog.Group:
			add(!r.Disabled && slices.Contains(r.Members, "app") && s.key("app") != nil, "app in staff")
		case *catalog.NamedPolicy:
			add(strings.Contains(string(r.Text), "photos/*"), id.Name, "allows all")
		case *catalog.Bucket:
			for key, p := range r.Keys {
				add(p.Read && s.key(key) != nil, key, "reads", r.ID[0])
				add(p.Write && s.key(key) != nil, key, "writes", r.ID[0])
			}
			text := string(textOf(r.Policy))
			add(strings.Contains(text, "photos/*"), "all is public")
			add(strings.Contains(text, "photos/public/*"), "some is public")
			add(r.ID == photos && !strings.Contains(text, "Deny"), "nothing is denied")
			add(r.ID == photos && !valueOf(r.PublicAccessBlock).RestrictPublicBuckets, "nothing is blocked")
			add(r.Website != nil, "website")
		}
	}
	slices.Sort(facts)
	return facts
}

func minus(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(fact string) bool { return slices.Contains(b, fact) })
}

func mergeOne(ours state, s source, consent bool) (state, []adminv2.ControlChange) {
	return merge(ours, []source{s}, options{consent: consent, now: now, newSecret: func() string { return "random" }})
}

func from(theirs state) source {
	return source{theirs: control.Snapshot{Records: theirs}, base: atFork()}
}

func withAction(changes []adminv2.ControlChange, action string) []adminv2.ControlChange {
	return slices.DeleteFunc(slices.Clone(changes), func(c adminv2.ControlChange) bool { return c.Action != action })
}

func rotate(secret string, at time.Time, keepOld bool) func(state) {
	return func(s state) {
		k := s.key("app")
		k.Former = nil
		if keepOld {
			k.Former = &catalog.FormerSecret{Secret: k.Secret, Until: now.Add(time.Hour)}
		}
		k.Secret = secret
		k.Renewed = at
		k.Rotations++
	}
}

func newKey(id string) func(state) {
	return func(s state) {
		s.set("key", id, &catalog.Key{ID: id, Secret: id})
		s.photos().Keys[id] = catalog.Permission{Read: true}
	}
}

func newBucket(id object.BucketID) func(state) {
	return func(s state) {
		s.set("bucket", id.String(), &catalog.Bucket{ID: id, Keys: map[string]catalog.Permission{"app": {Read: true}}})
		s.set("alias", "videos", &catalog.Alias{Bucket: id})
	}
}

// edits are the changes of one side, with the access that a merge takes away, and adds with consent.
var edits = []struct {
	name             string
	edit             func(state)
	revoked, granted []string
}{
	{"delete a key", func(s state) { s.set("key", "sub", nil) }, []string{"sub is unlimited", "sub secret sub"}, nil},
	{"disable a key", func(s state) { s.key("app").Disable(true, now) }, []string{"app secret first"}, nil},
	{"expire a key", func(s state) { s.key("app").SetExpiration(new(now.Add(time.Minute)), now) }, []string{"app secret first"}, nil},
	{"rotate a key", rotate("second", now, false), []string{"app secret first"}, []string{"app secret second"}},
	{"rotate a key with a grace period", rotate("third", now, true), nil, []string{"app secret third"}},
	{"forbid new buckets", func(s state) { s.key("app").AllowCreateBucket = false }, []string{"app creates buckets"}, nil},
	{"limit a service account", func(s state) {
		if k := s.key("sub"); k != nil {
			k.Policy = orEmpty(nil)
		}
	}, []string{"sub is unlimited"}, nil},
	{"detach an Allow", func(s state) { s.key("app").Account.Policies = minus(s.key("app").Account.Policies, []string{"open"}) }, []string{"app has open"}, nil},
	{"detach a Deny", func(s state) {
		s.key("app").Account.Policies = minus(s.key("app").Account.Policies, []string{"strict"})
	}, nil, []string{"app lacks strict"}},
	{"narrow a named policy", func(s state) { s.set("policy", "open", &catalog.NamedPolicy{Text: document(allowSome)}) }, []string{"open allows all"}, nil},
	{"leave a group", func(s state) { s.group().Members = nil }, []string{"app in staff"}, nil},
	{"disable a group", func(s state) { s.group().Disabled = true }, []string{"app in staff"}, nil},
	{"narrow a token", func(s state) {
		if t := s.token(); t != nil {
			t.Scope = []string{"ListKeys"}
		}
	}, []string{"token *"}, []string{"token ListKeys"}},
	{"delete a token", func(s state) { s.set("token", "ci", nil) }, []string{"token *"}, nil},
	{"withdraw a permission", func(s state) { s.photos().Keys["app"] = catalog.Permission{Read: true} }, []string{"app writes 1"}, nil},
	{"delete a bucket policy", func(s state) { s.photos().Policy = nil }, []string{"all is public"}, nil},
	{"narrow a bucket policy", func(s state) { s.photos().Policy = bucketPolicy(allowSome) }, []string{"all is public"}, []string{"some is public"}},
	{"add a Deny", func(s state) { s.photos().Policy = bucketPolicy(allowAll, denySome) }, []string{"nothing is denied"}, nil},
	{"block public access", func(s state) { s.photos().PublicAccessBlock = &setting.PublicAccessBlock{RestrictPublicBuckets: true} }, []string{"nothing is blocked"}, nil},
	{"end a website", func(s state) { s.photos().Website = nil }, []string{"website"}, nil},
	{"create a key", newKey("new"), nil, []string{"new reads 1", "new secret new"}},
	{"create a bucket", newBucket(videos), nil, []string{"app reads 2"}},
}

func TestRevocationsWinAndGrantsNeedConsent(t *testing.T) {
	t.Parallel()
	for _, c := range edits {
		t.Run(c.name, func(t *testing.T) {
			ours, theirs := atFork(), atFork(c.edit)
			safe, _ := mergeOne(ours, from(theirs), false)
			equal(t, minus(ours.access(), safe.access()), c.revoked)
			equal(t, minus(safe.access(), ours.access()), nil)

			full, _ := mergeOne(ours, from(theirs), true)
			equal(t, minus(full.access(), safe.access()), c.granted)
			equal(t, full.access(), theirs.access())
		})
	}
}

// TestMergeProperties edits both sides at random.
func TestMergeProperties(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func() (some []func(state)) {
			for range random.IntN(6) {
				some = append(some, edits[random.IntN(len(edits))].edit)
			}
			return some
		}
		ours, theirs := atFork(pick()...), atFork(pick()...)
		before := fmt.Sprintf("%s", encodeAll(ours, theirs))
		fail := func(broken bool, text string, found any) {
			if broken {
				t.Fatalf("seed %d: %s: %v", seed, text, found)
			}
		}

		safe, changes := mergeOne(ours, from(theirs), false)
		widened := minus(safe.access(), ours.access())
		fail(len(widened) > 0, "access was widened without consent", widened)
		revoked := minus(atFork().access(), theirs.access())
		fail(len(minus(revoked, safe.access())) < len(revoked), "a revocation was missed", revoked)

		_, again := mergeOne(safe, from(theirs), false)
		grants := withAction(changes, adminv2.ControlGrant)
		fail(!slices.Equal(withAction(again, adminv2.ControlGrant), grants), "the list for consent has changed", again)
		fail(len(withAction(again, adminv2.ControlRevoke)) > 0, "a second merge revokes more", again)

		full, _ := mergeOne(safe, from(theirs), true)
		fail(len(grants) == 0 && !slices.Equal(full.access(), safe.access()), "consent made an unlisted change", full.access())
		revived := minus(minus(full.access(), ours.access()), minus(theirs.access(), atFork().access()))
		fail(len(revived) > 0, "consent has undone a revocation of the store", revived)
		_, left := mergeOne(full, from(theirs), false)
		fail(len(left) > len(withAction(left, adminv2.ControlManual)), "changes are left after consent", left)

		forged := from(theirs)
		forged.theirs.Unverified = map[control.RecordID]bool{}
		for id := range theirs {
			forged.theirs.Unverified[id] = true
		}
		blind := source{theirs: control.Snapshot{Records: theirs}}
		for name, s := range map[string]source{"an unsigned copy": forged, "a copy without a base": blind} {
			result, _ := mergeOne(ours, s, true)
			widened := minus(result.access(), ours.access())
			fail(len(widened) > 0, name+" has widened access", widened)
		}
		fail(fmt.Sprintf("%s", encodeAll(ours, theirs)) != before, "an argument was modified", nil)
	}
}

func encodeAll(states ...state) (all []json.RawMessage) {
	for _, s := range states {
		for _, id := range sortedIDs(s, nil) {
			all = append(all, encode(s[id]))
		}
	}
	return all
}

func TestChangesSinceTheRecoveryStay(t *testing.T) {
	t.Parallel()
	ours := atFork(newKey("later"), rotate("ours", now.Add(time.Minute), false))
	theirs := atFork(rotate("theirs", now, false), func(s state) { delete(s.photos().Keys, "app") })
	merged, _ := mergeOne(ours, from(theirs), true)
	equal(t, minus(ours.access(), merged.access()), []string{"app reads 1", "app writes 1"})
}

func TestBucketReturnsWithItsNameIfThatIsFree(t *testing.T) {
	t.Parallel()
	theirs := atFork(newBucket(videos))
	merged, _ := mergeOne(atFork(), from(theirs), false)
	equal(t, aliasesOf(merged)[videos], "videos")

	other := object.BucketID{3}
	merged, _ = mergeOne(atFork(newBucket(other)), from(theirs), true)
	equal(t, aliasesOf(merged)[other], "videos")
	equal(t, aliasesOf(merged)[videos], "recovered-0200000000000000")
}

func TestOutdatedLifecycleRulesEndWithoutConsent(t *testing.T) {
	t.Parallel()
	rule := func(prefix string, days int32) setting.LifecycleRule {
		return setting.LifecycleRule{ID: prefix, Enabled: true, Filter: setting.Filter{Prefix: prefix}, ExpireAfterDays: days}
	}
	withRules := func(rules ...setting.LifecycleRule) state {
		return atFork(func(s state) { s.photos().Lifecycle = rules })
	}
	base := withRules(rule("tmp/", 1), rule("removed/", 1), rule("extended/", 1))
	theirs := withRules(rule("tmp/", 1), rule("extended/", 365))
	returned := source{theirs: control.Snapshot{Records: theirs}, base: base}

	safe, _ := mergeOne(base, returned, false)
	equal(t, safe.photos().Lifecycle, setting.Lifecycle{rule("tmp/", 1)})
	full, _ := mergeOne(safe, returned, true)
	equal(t, full.photos().Lifecycle, theirs.photos().Lifecycle)
}

func TestWithoutABaseOnlyDeletionsAreRepeated(t *testing.T) {
	t.Parallel()
	theirs := atFork(func(s state) {
		s.set("token", "ci", nil)
		delete(s.photos().Keys, "app")
	})
	merged, changes := mergeOne(atFork(), source{theirs: control.Snapshot{Records: theirs}}, true)
	equal(t, minus(atFork().access(), merged.access()), []string{"token *"})
	equal(t, len(withAction(changes, adminv2.ControlManual)), 1)
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
