package differential

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// testForcedDeletes checks that mc rm --purge leaves the same versions on both servers. Where Hangar
// refuses it, the command in the error message must have that effect.
func (p pair) testForcedDeletes(t *testing.T) {
	const object, folder = "rm --force --versions", "rm --force --recursive --versions"
	for i, c := range []struct {
		versioned            bool
		keys, target, advice string
	}{
		{false, "a a.x ab/1", "a", ""},
		{false, "a/ ab", "a/", ""},
		{false, "a/ ab", "a", ""},
		{false, "a/1 a/b/2 a.x ab/1", "a", folder},
		{true, "ab", "a", ""},
		{true, "a a a.x ab/1", "a", object},
		{true, "a/ a/1 a/1 a/b/2 a.x ab/1", "a/", folder},
	} {
		bucket := fmt.Sprint("/purged-", i)
		p.prepare(t, call("PUT", bucket, "", ""))
		if c.versioned {
			p.prepare(t, call("PUT", bucket, "versioning=", enableVersioning))
		}
		for key := range strings.FieldsSeq(c.keys) {
			p.prepare(t, call("PUT", bucket+"/"+key, "", ""))
		}

		p.same(t, fmt.Sprintf("purging %s among %s", c.target, c.keys), func(s *store) string {
			target := "root" + bucket + "/" + c.target
			out, err := s.mc(t, "rm", "--force", "--purge", target).CombinedOutput()
			if err != nil && c.advice != "" && strings.Contains(string(out), c.advice) {
				if c.advice == folder {
					target = strings.TrimSuffix(target, "/") + "/"
				}
				out, err = s.mc(t, append(strings.Fields(c.advice), target)...).CombinedOutput()
			}
			if err != nil {
				return fmt.Sprintf("%s%v: %s", noAnswer, err, out)
			}

			left := s.send(root, call("GET", bucket, "versions=", "")).elements("Key")
			slices.Sort(left)
			return fmt.Sprint(left)
		})
	}
}
