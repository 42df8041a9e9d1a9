package policy

import (
	"fmt"
	"testing"
)

// TestLoggingServicePrincipal checks that the policy statement that AWS requires for bucket access logs is
// accepted, and gives access to no client.
func TestLoggingServicePrincipal(t *testing.T) {
	const (
		service = `"Service":"logging.s3.amazonaws.com"`
		source  = `{"ArnLike":{"aws:SourceArn":"arn:aws:s3:::photos"},"StringEquals":{"aws:SourceAccount":"111122223333"}}`
		negated = `{"StringNotEquals":{"aws:SourceAccount":"1"}}`
	)
	for _, c := range []struct {
		effect, who, condition string
		accepted               bool
		allowed                string
	}{
		{"Allow", `"Principal":{` + service + `}`, source, true, "nobody"},
		{"Allow", `"Principal":{` + service + `}`, negated, true, "nobody"},
		{"Allow", `"Principal":{"Service":["logging.s3.amazonaws.com"]}`, `{}`, true, "nobody"},
		{"Allow", `"Principal":{` + service + `,"AWS":"GK1"}`, `{}`, true, "GK1"},
		{"Allow", `"Principal":{` + service + `,"AWS":"GK1"}`, negated, false, ""},
		{"Allow", `"Principal":{` + service + `,"AWS":"*"}`, negated, false, ""},
		{"Allow", `"Principal":"*"`, negated, false, ""},
		{"Allow", `"Principal":{"Service":"*"}`, `{}`, false, ""},
		{"Allow", `"Principal":{"Service":"cloudfront.amazonaws.com"}`, `{}`, false, ""},
		{"Allow", `"Principal":{"Service":[]}`, `{}`, false, ""},
		{"Allow", `"Principal":{}`, `{}`, false, ""},
		{"Allow", `"NotPrincipal":{` + service + `}`, `{}`, false, ""},
		{"Deny", `"NotPrincipal":{` + service + `}`, `{}`, false, ""},
		{"Deny", `"Principal":{` + service + `}`, `{}`, false, ""},
	} {
		text := fmt.Sprintf(`{"Statement":{"Effect":%q,%s,"Action":"s3:PutObject","Resource":"arn:aws:s3:::logs/*","Condition":%s}}`, c.effect, c.who, c.condition)
		d, err := ForBucket([]byte(text), "logs")
		if (err == nil) != c.accepted || err == nil && d.Public() {
			t.Errorf("%s: %v", text, err)
		}
		if err != nil {
			continue
		}

		for _, client := range []string{"", "GK1", logService} {
			if v := d.Judge(&Request{Action: "s3:PutObject", Principal: client, Key: "k"}); (v == Allowed) != (client == c.allowed) {
				t.Errorf("%s says %v of %q", text, v, client)
			}
		}
	}
}
