package differential

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// commands lists mc commands, with "|" between the arguments. Each mc alias is named after its
// user. Each command takes 0.1 s of CPU time, so lines that begin with "+" run only with
// HANGAR_LONG.
var commands = strings.Split(strings.TrimSpace(`
mb|root/photos
mb|root/photos
+mb|--ignore-existing|root/photos
+mb|--with-lock|root/locked
+retention|set|--default|governance|1d|root/locked
+retention|info|--default|root/locked
+retention|info|--default|root/photos
cp|--attr|owner=anna|--tags|state=final|policy.json|root/photos/my file.json
+cp|policy.json|root/photos/other.json
find|root/photos|--tags|state=final
+find|root/photos|--metadata|X-Amz-Meta-Owner=anna
+ls|--recursive|root/photos
+stat|root/photos/my file.json
+stat|root/photos/missing
+du|root/photos
+tree|--files|root/photos
+cat|root/photos/other.json
+mv|root/photos/other.json|root/photos/other/moved.json
+version|enable|root/photos
+version|suspend|root/photos
+cp|policy.json|root/locked/held.json
+legalhold|set|root/locked/held.json
+legalhold|info|root/locked/held.json
+legalhold|clear|root/locked/held.json
+tag|list|root/photos/other/moved.json
+tag|list|root/photos/my file.json
+tag|list|root/photos
+tag|set|root/photos|team=web
+tag|list|root/photos
+version|info|root/photos
+encrypt|info|root/photos
+ilm|rule|ls|root/photos
+replicate|ls|root/photos
+anonymous|get|root/photos
+anonymous|set|download|root/photos
+anonymous|get|root/photos
+anonymous|set|upload|root/photos/in
+anonymous|list|root/photos
+anonymous|set|none|root/photos
event|add|-p|root/photos|ARN|--event|put,delete|--suffix|.jpg
event|add|-p|root/photos|ARN|--event|put,delete|--suffix|.jpg
+event|add|root/photos|ARN|--event|put,delete|--suffix|.jpg
event|ls|root/photos
+event|rm|root/photos|ARN|--event|put,delete|--suffix|.jpg
+event|add|root/photos|ARN
+event|add|root/photos|ARN|--event|ilm,replica,scanner
+event|ls|root/photos
+event|rm|--force|root/photos
+quota|set|root/photos|--size|1GiB
+quota|info|root/photos
+quota|clear|root/photos
quota|info|root/missing
admin|user|add|root|carla@example.org|two more words
+admin|user|info|root|carla@example.org
admin|user|info|root|nobody
+admin|user|disable|root|nobody
+admin|user|remove|root|nobody
admin|policy|create|root|reading photos|policy.json
+admin|policy|info|root|reading photos
admin|policy|info|root|missing
+admin|policy|info|root|consoleAdmin
+admin|policy|info|root|diagnostics
+admin|policy|attach|root|missing|--user|carla@example.org
+admin|policy|attach|root|readonly|--user|nobody
+admin|policy|attach|root|readonly|--group|nobody
admin|group|add|root|web team|carla@example.org
+admin|group|add|root|others|nobody
admin|policy|attach|root|reading photos|--group|web team
+admin|policy|attach|root|reading photos|--group|web team
+admin|policy|attach|root|writeonly|--user|carla@example.org
+admin|policy|detach|root|writeonly|--user|carla@example.org
+admin|policy|detach|root|writeonly|--user|carla@example.org
+admin|policy|entities|root|--policy|reading photos
+admin|policy|entities|root|--user|carla@example.org
+admin|policy|remove|root|reading photos
+admin|group|info|root|web team
admin|group|info|root|missing
+admin|group|list|root
+admin|group|remove|root|web team
+admin|user|info|root|carla@example.org
ls|carla/photos
admin|user|svcacct|add|carla|carla@example.org|--access-key|carla-ci|--secret-key|ci-password|--policy|policy.json
admin|user|svcacct|add|carla|bert|--access-key|stolen|--secret-key|ci-password
+admin|user|svcacct|add|root|bert|--access-key|carla-ci|--secret-key|ci-password
+admin|user|svcacct|add|root|nobody
+admin|user|svcacct|info|carla|carla-ci
+admin|user|svcacct|list|carla|carla@example.org
+admin|user|svcacct|list|carla|anna
+admin|user|svcacct|disable|carla|carla-ci
+admin|user|svcacct|disable|root|carla-ci
+admin|user|svcacct|remove|carla|robot
+admin|user|svcacct|remove|carla|carla-ci
admin|user|svcacct|info|root|missing
+admin|user|svcacct|remove|root|missing
+admin|user|svcacct|disable|root|missing
+admin|user|list|carla
admin|user|add|carla|bert|taken-over
+admin|user|add|carla|carla@example.org|a new password
+ls|carla/photos
+admin|user|remove|root|carla@example.org
+admin|group|info|root|web team
+admin|group|remove|root|web team
+admin|policy|remove|root|reading photos
+rm|root/photos/missing
+rb|root/photos
+rm|--recursive|--force|root/photos/other
rb|--force|root/photos
`), "\n")

func (p pair) testMC(t *testing.T) {
	for _, command := range commands {
		if command, rare := strings.CutPrefix(command, "+"); !rare || harness.IsLong() {
			p.sameMC(t, command)
		}
	}
	p.same(t, "the targets in mc admin info", func(s *store) string {
		var out struct{ Info struct{ SQSARN []string } }
		text, err := s.mc(t, "admin", "info", "root").Output()
		if err = errors.Join(err, json.Unmarshal(text, &out)); err != nil {
			return noAnswer + err.Error()
		}
		return fmt.Sprint(out.Info.SQSARN)
	})
}

// mc returns a command that runs in a folder with policy.json and folder.json.
func (s *store) mc(t *testing.T, args ...string) *exec.Cmd {
	aliases := map[string]any{}
	for name, u := range map[string]user{"root": root, "carla": {"carla@example.org", "two more words"}} {
		aliases[name] = map[string]string{"url": s.url, "accessKey": u.name, "secretKey": u.secret, "api": "S3v4", "path": "on"}
	}
	config, err := json.Marshal(map[string]any{"version": "10", "aliases": aliases})
	if err = errors.Join(err, os.WriteFile(filepath.Join(s.home, "config.json"), config, 0o600),
		os.WriteFile(filepath.Join(s.home, "policy.json"), []byte(policy(rule("Allow", "s3:GetObject s3:ListBucket", "photos/*"))), 0o600),
		os.WriteFile(filepath.Join(s.home, "folder.json"), []byte(ownFolder), 0o600)); err != nil {
		t.Error(err)
	}
	cmd := exec.CommandContext(t.Context(), "mc", append([]string{"--json", "--config-dir", s.home}, args...)...)
	cmd.Dir, cmd.Env = s.home, []string{"HOME=" + s.home}
	return cmd
}

func (p pair) sameMC(t *testing.T, commands ...string) {
	t.Helper()
	for _, command := range commands {
		p.same(t, "mc "+command, func(s *store) string {
			cmd := s.mc(t, strings.Split(strings.ReplaceAll(command, "ARN", webhookARN), "|")...)
			out, err := cmd.Output()
			if cmd.ProcessState == nil {
				return noAnswer + err.Error()
			}

			text := fmt.Sprint("exit code ", cmd.ProcessState.ExitCode())
			var lines []string
			for values := json.NewDecoder(strings.NewReader(string(out))); values.More(); {
				var v any
				if err := values.Decode(&v); err != nil {
					return text + string(out)
				}
				lines = append(lines, strings.ReplaceAll(s.neutral(fmt.Sprint(normalize(v))), s.home, "HOME"))
			}
			slices.Sort(lines) // mc prints some lists in the order of a map
			return text + "\n" + strings.Join(lines, "\n")
		})
	}
}

var (
	// ofRequest are the fields of an error that describe the request.
	ofRequest = []string{"RequestID", "HostID", "Server", "Resource", "Region", "BucketName", "Key"}
	// incidental lists the fields that vary between runs, and two fields that deliberately differ
	// between the servers.
	incidental = []string{"speed", "duration", "transferred", "versionID", "checksum", "Sid"}
)

// normalize removes the fields listed in `incidental` from a JSON value. Lists are sorted, because
// MinIO stores them as sets.
func normalize(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, inner := range v {
			v[name] = normalize(inner)
			if v["Code"] != nil && slices.Contains(ofRequest, name) || slices.Contains(incidental, name) {
				delete(v, name)
			}
		}
	case []any:
		for i := range v {
			v[i] = normalize(v[i])
		}
		slices.SortFunc(v, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	return v
}

// testMirror compares the files that mc mirror --watch produces.
func (p pair) testMirror(t *testing.T) {
	const bucket = "/mirrored"
	p.prepare(t, call("PUT", bucket, "", ""), call("PUT", bucket+"/old file", "", "x"))
	for _, s := range p {
		if err := os.Mkdir(filepath.Join(s.home, "mirror"), 0o700); err != nil {
			t.Fatal(err)
		}
		harness.RunWith(t, "mc mirror", s.mc(t, "mirror", "--watch", "--remove", "root"+bucket, "mirror"), (*exec.Cmd).Start)
	}

	p.same(t, "the mirror", func(s *store) string {
		has := func(name string) bool {
			_, err := os.Stat(filepath.Join(s.home, "mirror", name))
			return !errors.Is(err, fs.ErrNotExist)
		}
		// mc lists the bucket only once, so the arrival of a later file proves that mc is watching the
		// bucket.
		if !await(func() bool { return has("old file") }) || !await(func() bool {
			s.send(root, call("PUT", bucket+"/watched", "", "x"))
			return has("watched")
		}) {
			return noAnswer + "mc does not watch"
		}

		for _, key := range keys {
			s.send(root, call("PUT", bucket+"/"+key, "", "x"))
		}
		s.send(root, call("DELETE", bucket+"/old file", "", ""))
		var missing []string
		await(func() bool {
			missing = slices.DeleteFunc(slices.Clone(keys), has)
			return len(missing) == 0 && !has("old file")
		})
		return fmt.Sprintf("missing: %q, old file: %t", missing, has("old file"))
	})
}
