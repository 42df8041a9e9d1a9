package k2v_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
)

// TestRequestSigning: K2V accepts any region, and only Signature Version 4.
func TestRequestSigning(t *testing.T) {
	e := start(t, httpd.Config{})
	e.want(e.do("PUT /my_bucket/root?sort_key=a", "x"), http.StatusNoContent, "*")
	for _, told := range []string{"us-east-1", "garage"} {
		r := e.request(owner, "k2v", "GET /my_bucket/root?sort_key=a", "")
		r.Header.Del("Authorization")
		err := v4.NewSigner().SignHTTP(context.Background(), aws.Credentials{AccessKeyID: owner.ID, SecretAccessKey: owner.Secret},
			r, r.Header.Get("X-Amz-Content-Sha256"), "k2v", told, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := e.send(r); err != nil || got.status != http.StatusOK {
			t.Errorf("%s: %d %s, %v", told, got.status, got.body, err)
		}
	}

	r := e.request(owner, "k2v", "GET /my_bucket/root?sort_key=a", "")
	r.Header.Set("Authorization", "AWS "+owner.ID+":c2lnbmF0dXJl")
	if got, err := e.send(r); err != nil || got.status != http.StatusBadRequest || got.code(t) != "InvalidRequest" {
		t.Errorf("version 2: %d %s, %v", got.status, got.body, err)
	}
}
