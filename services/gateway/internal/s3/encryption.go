package s3

import (
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

const (
	hdrEncryption = "x-amz-server-side-encryption"
	aes256        = "AES256"
)

// checkEncryption judges the encryption that a request asks for. Where all is encrypted, by
// Hangar or on disks of which an operator says so, it makes no difference.
func (a *API) checkEncryption(h sigv4.Headers) error {
	switch asked, _ := h.Get(hdrEncryption); asked {
	case "":
		return nil
	case aes256:
		return a.encrypts()
	case "aws:kms", "aws:kms:dsse", "aws:fsx":
		return fail(notImplemented, "Encryption by keys of a key service (%s) is not implemented. Ask for %s, or for nothing.", asked, aes256)
	default:
		return badArgument(hdrEncryption, asked, "The encryption method specified is not supported")
	}
}

// encrypts returns nil if new objects are encrypted, else why they are not.
func (a *API) encrypts() error {
	switch {
	case a.DisksEncrypted:
		return nil
	case a.Unsealed != nil:
		return a.Unsealed()
	}
	return fail(notImplemented, "This store has no key to encrypt with. Its operator can make one (hangar seal key new) and set HANGAR_SEAL_KEY, "+
		"or say by HANGAR_S3_DISKS_ENCRYPTED=true that all disks are encrypted: then %s: %s is accepted.", hdrEncryption, aes256)
}

// seals reports whether new objects are encrypted with a key of Hangar, unless they come with
// one of the client's.
func (a *API) seals() bool { return a.Unsealed != nil && a.Unsealed() == nil }

func (a *API) getEncryption(c *call) (*httpd.Response, error) {
	if a.encrypts() != nil {
		return a.getConfiguration(c)
	}
	x := newXML()
	x.root("ServerSideEncryptionConfiguration")
	x.open("Rule")
	x.open("ApplyServerSideEncryptionByDefault")
	x.el("SSEAlgorithm", aes256)
	x.close("ApplyServerSideEncryptionByDefault")
	x.el("BucketKeyEnabled", "false")
	x.close("Rule")
	x.close("ServerSideEncryptionConfiguration")
	return x.respond(c.request), nil
}

// encryptionDocument is the body of PutBucketEncryption.
type encryptionDocument struct {
	XMLName struct{} `xml:"ServerSideEncryptionConfiguration"`
	Rules   []struct {
		Default struct {
			Algorithm string `xml:"SSEAlgorithm"`
			Key       string `xml:"KMSMasterKeyID"`
		} `xml:"ApplyServerSideEncryptionByDefault"`
	} `xml:"Rule"`
}

// putEncryption accepts what is the case anyway.
func (a *API) putEncryption(c *call) (*httpd.Response, error) {
	var doc encryptionDocument
	if err := c.document(&doc); err != nil {
		return nil, err
	}
	if len(doc.Rules) != 1 {
		return nil, fail(malformedXML, "")
	}
	switch rule := doc.Rules[0].Default; {
	case rule.Algorithm == "":
		return nil, fail(malformedXML, "")
	case rule.Algorithm != aes256:
		return nil, fail(notImplemented, "Encryption by %.32q is not implemented.", rule.Algorithm)
	case rule.Key != "":
		return nil, fail(invalidArgument, "a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms or aws:kms:dsse")
	}
	if err := a.encrypts(); err != nil {
		return nil, err
	}
	return c.response(http.StatusOK, 0), nil
}

// deleteEncryption has nothing to delete: the default stays.
func (a *API) deleteEncryption(c *call) (*httpd.Response, error) {
	return c.response(http.StatusNoContent, 0), nil
}
