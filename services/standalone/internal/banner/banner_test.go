package banner

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// TestSecretsInTheLog: the log has a secret once, when it was just made up.
func TestSecretsInTheLog(t *testing.T) {
	access := datadir.Access{S3Endpoint: "http://e", AccessKey: "GK1", SecretKey: "very-secret", AdminEndpoint: "http://a"}
	for _, first := range []bool{true, false} {
		for _, chosen := range []string{"", "very-secret"} {
			var out strings.Builder
			Banner{Access: access, Dir: "d", First: first, ChosenSecret: chosen != ""}.Print(&out)
			if got, want := strings.Contains(out.String(), "very-secret"), first && chosen == ""; got != want {
				t.Errorf("first start %t, chosen %q: secret printed %t", first, chosen, got)
			}
		}
	}
}
