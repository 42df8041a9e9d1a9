package e2e

import (
	"net/http"
	"testing"

	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

func TestConsoleRequests(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	bucket := s.S3 + "/" + harness.Bucket
	_, deleted := sendSigned(t, "s3", harness.SecretKey, http.MethodDelete, bucket+"/cat.jpg", nil)
	_, missing := sendSigned(t, "s3", harness.SecretKey, http.MethodGet, bucket+"/dog.jpg", nil)
	awaitRecorded(t, s.Admin, missing)

	b := consoletest.Open(t)
	b.SignIn(s.Admin, harness.AdminToken)
	b.Visit("Requests")
	b.Shows(deleted, missing)
	b.CheckLayout("requests")
	b.Fill("Object key or prefix", "dog")
	b.Press("Search")
	b.Eval(`await until(() => !document.body.innerText.includes(args[0]));`, deleted)
	b.Press(missing)
	b.Shows("404 NoSuchKey", harness.AccessKey, "Where the time went", "meta")
	b.CheckLayout("request")

	b.Press("All requests")
	b.Press("Watch live")
	b.Shows("No request has ended yet")
	_, ordinary := sendSigned(t, "s3", harness.SecretKey, http.MethodPut, bucket+"/new.jpg", nil)
	b.Shows(ordinary, "new.jpg")
}
