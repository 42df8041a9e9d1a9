package policy

import (
	"errors"
	"strings"
	"testing"
)

func TestPoliciesWrittenForMinIO(t *testing.T) {
	statement := func(effect, actions string) string {
		return `{"Effect":"` + effect + `","Action":[` + actions + `],"Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/*"]}`
	}
	text := func(statements ...string) []byte {
		return []byte(`{"Version":"2012-10-17","Statement":[` + strings.Join(statements, ",") + `]}`)
	}
	d, err := Translate(
		text(statement("Allow", `"s3:GetObject","s3:ListenBucketNotification"`), statement("Allow", `"s3:ForceDeleteBucket"`)),
		text(strings.Replace(statement("Allow", `"s3:PutObject","s3:DeleteObject"`), "{", `{"Principal":{"AWS":["*"]},`, 1)),
		text(statement("Deny", `"s3:DeleteObject"`)),
	)
	if err != nil {
		t.Fatal(err)
	}

	for action, want := range map[string]Verdict{
		"s3:GetObject": Allowed, "s3:GetObjectVersion": Allowed, "s3:PutObject": Allowed,
		"s3:DeleteObject": Denied, "s3:DeleteObjectVersion": Denied, "s3:GetObjectTagging": Silent,
	} {
		if got := d.Judge(&Request{Action: action, Buckets: []string{"photos"}, Key: "k"}); got != want {
			t.Errorf("%s: %d, want %d", action, got, want)
		}
	}

	for wrong, why := range map[string]string{
		`{"Version":"2008-10-17","Statement":[]}`: "version",
		`[]`:                              "valid JSON",
		``:                                "valid JSON",
		`{"Statement":[7]}`:               "not a JSON object",
		`{"Statement":[],"Statement":[]}`: "twice",
		string(text(statement("Allow", `"s3:Nonsense"`))):          "s3:Nonsense",
		string(text(statement("Allow", `"s3:FORCEDELETEBUCKET"`))): "no statement with actions",
	} {
		if _, err := Translate([]byte(wrong)); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %s", wrong, err, why)
		} else if _, ok := errors.AsType[*Error](err); !ok {
			t.Errorf("%s: %T", wrong, err)
		}
	}
}

// TestDenyWithOnlyMinIOActionsInNotAction: a Deny whose NotAction lists only MinIO's own actions denies every
// action that Hangar has.
func TestDenyWithOnlyMinIOActionsInNotAction(t *testing.T) {
	d, err := Translate([]byte(`{"Statement":[
		{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::*"},
		{"Effect":"Deny","NotAction":"s3:ListenNotification","Resource":"arn:aws:s3:::*"}]}`))
	if err != nil {
		t.Fatal(err)
	}
	if got := d.Judge(&Request{Action: "s3:GetObject", Buckets: []string{"photos"}, Key: "k"}); got != Denied {
		t.Errorf("verdict %d", got)
	}
}
