package s3

import (
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/setting"
)

// fixedRoutes are the PUT routes, by subresource, of configurations for which Hangar supports only
// one value. Infrastructure tools write defaults explicitly, so a request that sets the supported
// value succeeds.
var fixedRoutes = map[string]*route{
	"requestPayment": {op: "PutBucketRequestPayment", need: access.Own, serve: (*API).putRequestPayment},
	"accelerate":     {op: "PutBucketAccelerateConfiguration", need: access.Own, serve: (*API).putAcceleration},
	"abac":           {op: "PutBucketAbac", need: access.Own, serve: (*API).putABAC},
}

type statusDocument struct {
	Status string `xml:"Status"`
}

// checkFixed accepts only the value that disables a feature. The value that would enable the
// feature yields NotImplemented, and any other value yields MalformedXML.
func checkFixed(value, off, on, title string) error {
	switch value {
	case off:
		return nil
	case on:
		return fail(notImplemented, "%s is not implemented. Only %s can be set.", title, off)
	}
	return fail(malformedXML, "")
}

func (a *API) putRequestPayment(c *call) (*httpd.Response, error) {
	var doc struct {
		Payer string `xml:"Payer"`
	}
	if err := c.document(s3xml.Strict(configurations["requestPayment"].root, &doc)); err != nil {
		return nil, err
	}
	if err := checkFixed(doc.Payer, "BucketOwner", "Requester", "Requester Pays"); err != nil {
		return nil, err
	}
	return c.response(http.StatusOK, 0), nil
}

func (a *API) putABAC(c *call) (*httpd.Response, error) {
	var doc statusDocument
	if err := c.document(s3xml.Strict(configurations["abac"].root, &doc)); err != nil {
		return nil, err
	}
	if err := checkFixed(doc.Status, "Disabled", "Enabled", "Access control by bucket tags (ABAC)"); err != nil {
		return nil, err
	}
	return c.response(http.StatusOK, 0), nil
}

func (a *API) putAcceleration(c *call) (*httpd.Response, error) {
	var doc statusDocument
	if err := c.document(s3xml.Strict(configurations["accelerate"].root, &doc)); err != nil {
		return nil, err
	}
	if doc.Status == "Enabled" && strings.Contains(c.at.bucket, ".") {
		return nil, fail(invalidRequest, "S3 Transfer Acceleration is not supported for buckets with periods (.) in their names")
	}
	if err := checkFixed(doc.Status, string(setting.AccelerationSuspended), "Enabled", "Transfer Acceleration"); err != nil {
		return nil, err
	}
	return a.storeSetting(c, "acceleration", setting.AccelerationSuspended, http.StatusOK)
}
