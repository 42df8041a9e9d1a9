package applyfile

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"hangar.example/hangar.git/shared/domain/setting"
)

var update = flag.Bool("update", false, "write docs/apply.schema.json")

const secret = "correct-horse-battery"

func parse(text string) (*File, error) {
	return Parse(strings.NewReader(text), "f.yaml", func(name string) string { return map[string]string{"GOOD": secret, "SHORT": "horse"}[name] })
}

// canonical parses text and writes it again, without the default name.
func canonical(t *testing.T, text string) string {
	t.Helper()
	f, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := f.WriteYAML(&out); err != nil {
		t.Fatal(err)
	}
	return strings.TrimPrefix(out.String(), "name: default\n")
}

func everything(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("testdata/everything.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestEverySettingIsWrittenAsItWasRead(t *testing.T) {
	text := everything(t)
	if got := canonical(t, text); got != text {
		t.Errorf("got:\n%s", got)
	}
	for _, kind := range setting.Kinds() {
		if name := kind.About().Name; name != ReplicationSetting && !strings.Contains(text, "\n    "+name+":") {
			t.Errorf("testdata/everything.yaml lacks the setting %s", name)
		}
	}
}

func TestFilesAsEditorsSaveThem(t *testing.T) {
	text := everything(t)
	encoded := func(e encoding.Encoding) string {
		out, err := e.NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		return out
	}

	tabs := regexp.MustCompile(`(?m)^ +`).ReplaceAllStringFunc(text, func(indent string) string { return strings.Repeat("\t", len(indent)/2) })
	for name, variant := range map[string]string{
		"UTF-8 with a BOM":     encoded(unicode.UTF8BOM),
		"UTF-16LE":             encoded(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)),
		"UTF-16BE":             encoded(unicode.UTF16(unicode.BigEndian, unicode.UseBOM)),
		"CR":                   strings.ReplaceAll(text, "\n", "\r"),
		"end-of-file mark":     text + "\x1a",
		"tabs":                 tabs,
		"tabs after colons":    strings.ReplaceAll(text, ": ", ":\t"),
		"trailing white space": strings.ReplaceAll(text, "\n", " \t\n"),
		"document markers":     "---\n" + text + "---\n",
	} {
		t.Run(name, func(t *testing.T) {
			if got := canonical(t, variant); got != text {
				t.Errorf("got:\n%s", got)
			}
		})
	}
}

func TestFilesInOtherEncodingsAreRefused(t *testing.T) {
	const text = "buckets:\r\n  abc:\r\n    tags: {place: café}\r\n"
	for want, e := range map[string]encoding.Encoding{
		"line 3: not UTF-8": charmap.Windows1252,
		"line 1: not UTF-8": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	} {
		_, err := Parse(transform.NewReader(strings.NewReader(text), e.NewEncoder()), Stdin, os.Getenv)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", e, err, want)
		}
	}
}

func TestEquivalentForms(t *testing.T) {
	const statement = `{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}`
	for _, c := range [][2]string{
		{"x-a: &a {maxObjects: 1, maxBytes: 1GB}\nbuckets: {abc: {<<: *a, maxObjects: 2}}", "buckets: {abc: {maxBytes: 1000000000, maxObjects: 2}}"},
		{"buckets: {abc: {maxObjects: 1e+06, staleReads: yes}}", `{"$schema": "s.json", "buckets": {"abc": {"maxObjects": 1000000, "staleReads": true}}}`},
		{"buckets: {abc: {objectLock: {}}}", "buckets: {abc: {objectLock: {}, versioning: Enabled}}"},
		{"buckets:\n  abc:\n", "buckets: {abc: {}}"},
		{"keys: {app: {policy: {Version: 2012-10-17, Statement: " + statement + "}}}", `keys: {app: {policy: '{"Statement": ` + statement + `, "Version": "2012-10-17"}'}}`},
	} {
		if a, b := canonical(t, c[0]), canonical(t, c[1]); a != b {
			t.Errorf("%s\ngives\n%s\nnot\n%s", c[0], a, b)
		}
	}
}

func TestErrorsNameTheirPosition(t *testing.T) {
	const bucket, key = "buckets:\n  photos:\n    ", "keys:\n  app:\n    "
	const target = bucket + "replication:\n      far:\n        accessKeyId: abc\n        "
	bomb := "x-0: &a0 [a, a, a, a, a, a, a, a, a]\n"
	for i := range 30 {
		bomb += fmt.Sprintf("x-%d: &a%[1]d [%s]\n", i+1, strings.Repeat(fmt.Sprintf("*a%d, ", i), 9))
	}

	for _, c := range [][2]string{
		{bucket + "versionning: Enabled", `f.yaml:3:5: buckets.photos: unknown field "versionning": did you mean versioning?`},
		{bucket + "versioning: true", "f.yaml:3:17: buckets.photos.versioning: want one of Enabled, Suspended"},
		{bucket + "maxBytes: 10 gigs", `f.yaml:3:15: buckets.photos.maxBytes: size "10 gigs"`},
		{bucket + "maxBytes: 10", `f.yaml:3:15: buckets.photos.maxBytes: size "10"`},
		{bucket + "maxObjects: 1.5", "f.yaml:3:17: buckets.photos.maxObjects: want a whole number"},
		{bucket + "maxObjects: -1", "f.yaml:3:17: buckets.photos.maxObjects: a quota must not be negative"},
		{bucket + "aliases: other", "f.yaml:3:14: buckets.photos.aliases: want a list"},
		{bucket + "aliases: [photos]", "f.yaml:3:15: buckets.photos.aliases.0: photos is already a name"},
		{bucket + "permissions: {app: [read, admin]}", "f.yaml:3:31: buckets.photos.permissions.app.1: want one of read, write, owner"},
		{bucket + "lifecycle:\n      - expireAfterDays: 1\n      - prefix: a", "f.yaml:5:9: buckets.photos.lifecycle.1: At least one action"},
		{bucket + "lifecycle: [{prefix: , expireAfterDays: 1}]", "f.yaml:3:18: buckets.photos.lifecycle.0.prefix: the field has no value"},
		{bucket + "lifecycle: [{expireAfterDays: 4294967297}]", "f.yaml:3:35: buckets.photos.lifecycle.0.expireAfterDays: the number is too large"},
		{bucket + "lifecycle: [{expireAfterDays: 1, expireMarkers: true}]", "f.yaml:3:17: buckets.photos.lifecycle.0: a rule has only one of"},
		{bucket + "versioning: Suspended\n    objectLock: {}", "f.yaml:4:17: buckets.photos.objectLock: Versioning must be 'Enabled'"},
		{bucket + "policy:\n      Statement:\n        - {Effect: Allow, Principal: '*', Action: 's3:*', Resource: 'arn:aws:s3:::other'}", "f.yaml:5:11: buckets.photos.policy: "},
		{"buckets:\n\tphotos:\n\t\tquota: 1", `f.yaml:3:3: buckets.photos: unknown field "quota"`},
		{"buckets:\n  Photos: {}", "f.yaml:2:3: buckets.Photos: a bucket name has lower case"},
		{"buckets:\n  abc: {}\n  abc: {}", `f.yaml:3:3: "abc" is given twice, first on line 2`},
		{"buckets: [photos]", "f.yaml:1:10: buckets: want a mapping"},
		{"buckets:\n    abc:\n\ttags: {}", "f.yaml:3:1: the file mixes tabs and spaces"},
		{target + "url: https://abc:" + secret + "@example.org/photos", "f.yaml:6:14: buckets.photos.replication.far.url: want a URL"},
		{target + "url: https://example.org/photos\n        limit: 5Mb", "f.yaml:7:16: buckets.photos.replication.far.limit: rate"},
		{key + "secret: " + secret, "f.yaml:3:13: keys.app.secret: secrets do not belong in this file"},
		{key + "secret: {env: " + secret + "}", "f.yaml:3:13: keys.app.secret: no environment variable has this name"},
		{key + "secret: {env: APP_SECRET}", "f.yaml:3:13: keys.app.secret: the environment variable APP_SECRET is not set"},
		{key + "secret: {env: SHORT}", "f.yaml:3:13: keys.app.secret: a secret key has 8 to 256 characters"},
		{key + "secret: {env: GOOD, file: a}", "f.yaml:3:13: keys.app.secret: give either env or file"},
		{key + "secret: !env GOOD", "f.yaml:3:13: YAML tags are not supported"},
		{key + "expires: 01/02/2040", "f.yaml:3:14: keys.app.expires: time"},
		{"keys: {app: " + secret + "}", "f.yaml:1:13: keys.app: want a mapping"},
		{"keys: {}\n---\nbuckets: {}", "f.yaml:3:1: a second YAML document"},
		{"keys: {}\nbuckets: a: b", "f.yaml:2: invalid YAML: "},
		{"# nothing\n", "f.yaml: the file is empty"},
		{"x-a: &a [*a]", "f.yaml:1:10: the alias refers to a value that contains it"},
		{bomb, "f.yaml:6:"},
		{strings.Repeat("#", maxFileBytes+1), "f.yaml: the file is larger than 4 MiB"},
	} {
		_, err := parse(c[0])
		if err == nil || !strings.HasPrefix(err.Error(), c[1]) || strings.Contains(err.Error(), "horse") {
			t.Errorf("%.200s\ngot  %v\nwant %s", c[0], err, c[1])
		}
	}
}

func TestSecretFiles(t *testing.T) {
	dir := t.TempDir()
	windows, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(secret + "\r\n")
	if err != nil {
		t.Fatal(err)
	}

	for name, text := range map[string]string{
		"app.secret":  windows,
		"hangar.yaml": "keys: {app: {secret: {file: app.secret}}, other: {secret: {file: missing, optional: true}}}",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	f, err := Load(filepath.Join(dir, "hangar.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if app, other := f.Keys["app"].Secret.Value(), f.Keys["other"].Secret.Value(); app != secret || other != "" {
		t.Errorf("the secrets are %q and %q", app, other)
	}
}

func TestSchema(t *testing.T) {
	const published = "../../../../../docs/apply.schema.json"
	text, err := Schema()
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile(published, text, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	if have, err := os.ReadFile(published); err != nil || !bytes.Equal(have, text) {
		t.Errorf("docs/apply.schema.json is outdated (%v): run go test ./services/standalone/internal/apply/applyfile -run Schema -update", err)
	}
	var schema jsonschema.Schema
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}

	resolved, err := schema.Resolve(nil)
	if err != nil {
		t.Fatal(err)
	}

	for file, valid := range map[string]bool{
		everything(t):                          true,
		"x-a: 1\nbuckets:\n  abc:\n":           true,
		"buckets: {abc: {quota: 1}}":           false,
		"buckets: {abc: {maxBytes: lots}}":     false,
		"buckets: {abc: {versioning: Always}}": false,
		"keys: {app: {secret: text}}":          false,
	} {
		var document yaml.Node
		if err := yaml.Unmarshal([]byte(file), &document); err != nil {
			t.Fatal(err)
		}
		asJSON, err := json.Marshal(plainValue(document.Content[0]))
		var value any
		if err != nil || json.Unmarshal(asJSON, &value) != nil {
			t.Fatalf("%s: %v", asJSON, err)
		}
		if err := resolved.Validate(value); (err == nil) != valid {
			t.Errorf("%.60s: %v, want valid: %t", file, err, valid)
		}
	}
}
