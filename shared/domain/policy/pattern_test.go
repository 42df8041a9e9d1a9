package policy

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/cputime"
)

func TestPatterns(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	text := func(of string, most int) string {
		b := make([]rune, rng.IntN(most+1))
		for i := range b {
			b[i] = []rune(of)[rng.IntN(len([]rune(of)))]
		}
		return string(b)
	}

	patterns := 60_000
	if testing.Short() {
		patterns = 15_000
	}

	for i := range patterns {
		p, s := text("ab*?ü", 6), text("abü", 8)
		if i%3 == 0 { // longer than one word of the position bit set
			p, s = text("a*?", 9)+"b"+text("a?", 70)+text("a*?", 4), text("aab", 200)
		}

		re := regexp.MustCompile("^" + strings.NewReplacer("*", ".*", "?", ".").Replace(p) + "$")
		want := re.MatchString(s)
		if got := glob(p).matches(&matchText{text: s}); got != want {
			t.Fatalf("%q of %q: %t", p, s, got)
		}

		// Build the same pattern by concatenating two pieces, as happens around a policy variable.
		cut := rng.IntN(len([]rune(p)) + 1)
		before, after := string([]rune(p)[:cut]), string([]rune(p)[cut:])
		if got := glob(before).concat(literal("")).concat(glob(after)).matches(&matchText{text: s}); got != want {
			t.Fatalf("%q and %q of %q: %t", before, after, s, got)
		}
	}
}

// TestPatternMatchingCostIsBounded evaluates the most expensive policies within the size limit for a batch
// of long keys.
func TestPatternMatchingCostIsBounded(t *testing.T) {
	const keys = 200
	for name, pattern := range map[string]string{
		"ends otherwise": "*aaaaaaaaaaaaaaaab%x", "in the middle": "*aaaaaaaaaaaaaaaab%x*", "any one": "*a?a?a?a?a?a?a?ab%x*", "any ones": "*????????????????b%x*",
		"many stars": "*a*a*a*a*a*a*a*a*b%x*", "a variable": "*${aws:UserAgent}b%x*",
	} {
		for _, where := range []string{"resources", "conditions"} {
			var list []string
			for size := 400; size < MaxBytes; size += len(list[len(list)-1]) + 3 {
				if where == "resources" {
					list = append(list, photos+"/"+fmt.Sprintf(pattern, len(list)))
				} else {
					list = append(list, fmt.Sprintf(pattern, len(list)))
				}
			}

			all := `"` + strings.Join(list, `","`) + `"`
			statement := `{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":[` + all + `]}`
			if where == "conditions" {
				statement = `{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"` + photos + `/*","Condition":{"StringLike":{"aws:Referer":[` + all + `]}}}`
			}

			d := bucketPolicy(t, statement)
			r := Request{Action: "s3:DeleteObject", Facts: facts("aws:useragent", strings.Repeat("a", 8<<10), "aws:referer", strings.Repeat("a", 8<<10)), Seen: new(Seen)}
			before := cputime.Process()
			for i := range keys {
				r.Key = strings.Repeat("a", 1000) + fmt.Sprint(i)
				if d.Judge(&r) != Silent {
					t.Fatalf("%s in %s: denied", name, where)
				}
			}

			if took := cputime.Process() - before; took > 2*time.Second {
				t.Errorf("%s in %s: %d keys took %v", name, where, keys, took)
			} else {
				t.Logf("%s in %s: %v for each key", name, where, took/keys)
			}
		}
	}
}
