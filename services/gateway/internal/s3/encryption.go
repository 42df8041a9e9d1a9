package s3

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/setting"
)

const (
	hdrEncryption = "x-amz-server-side-encryption"
	hdrKMSKey     = hdrEncryption + "-aws-kms-key-id"
	hdrBucketKey  = hdrEncryption + "-bucket-key-enabled"
	aes256        = setting.AES256
)

// ErrKeyless is what Options.Unsealed returns in a store without keys.
var ErrKeyless = fail(notImplemented, "This store has no key to encrypt with. Its operator can make one (hangar seal key new) and set HANGAR_SEAL_KEY, "+
	"or say by HANGAR_S3_DISKS_ENCRYPTED=true that all disks are encrypted: then %s: %s is accepted.", hdrEncryption, aes256)

// checkEncryption judges the encryption that a request asks for. Where all is encrypted, by
// Hangar or on disks of which an operator says so, AES256 makes no difference.
func (a *API) checkEncryption(h sigv4.Headers) error {
	asked, _ := h.Get(hdrEncryption)
	if key, _ := h.Get(hdrKMSKey); key != "" && asked != setting.KMS {
		if err := a.namesKeys(); err != nil {
			return err
		}
		return failWith(invalidArgument, "Server Side Encryption with AWS KMS managed key requires HTTP header x-amz-server-side-encryption : aws:kms",
			"ArgumentName", hdrEncryption)
	}
	switch asked {
	case "":
		return nil
	case aes256:
		return a.encrypts()
	case setting.KMS:
		return a.namesKeys()
	case "aws:kms:dsse", "aws:fsx":
		return fail(notImplemented, "Encryption by %s is not implemented. Ask for %s or %s.", asked, aes256, setting.KMS)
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
	return ErrKeyless
}

// namesKeys returns nil if the cluster has named keys.
func (a *API) namesKeys() error {
	if v, ok := a.View().(*control.View); ok && v.Seals().Begun() {
		return nil
	}
	return fail(notImplemented, "This store has no named keys, which %s needs: hangar seal status tells its operator why. Ask for %s, or for nothing.", setting.KMS, aes256)
}

// seals reports whether new objects are encrypted with a key of Hangar, unless they come with
// one of the client's.
func (a *API) seals() bool { return a.Unsealed != nil && a.Unsealed() == nil }

// keyName is the named key for a new object: the request's, else the bucket's. Empty for none.
func (c *call) keyName() string {
	asked, standard := c.header(hdrEncryption), c.bucket.Encryption
	switch {
	case c.secret != nil:
	case asked == setting.KMS:
		return nameOfKey(c.header(hdrKMSKey))
	case asked == "" && standard != nil && standard.Algorithm == setting.KMS:
		return nameOfKey(standard.Key)
	}
	return ""
}

// nameOfKey reads the id of a key as AWS and MinIO write it: NAME, alias/NAME, arn:aws:kms:NAME
// or arn:aws:kms:REGION:ACCOUNT:key/NAME.
func nameOfKey(id string) string {
	if id == "" || strings.HasSuffix(id, "alias/aws/s3") {
		return sealkey.DefaultName
	}
	name := id
	if strings.HasPrefix(id, "arn:") {
		name = strings.TrimPrefix(id[strings.LastIndex(id, ":")+1:], "key/")
	}
	return strings.Clone(cmp.Or(strings.TrimPrefix(name, "alias/"), id))
}

// noteSeal notes for the answer that the object is sealed, and by which named key, if by any.
func (c *call) noteSeal(sealed bool, keyName string) {
	if sealed {
		c.sealedBy.Store(&keyName)
	}
}

// tellKMS says which named key seals the object that an answer is about.
func (c *call) tellKMS(resp *httpd.Response, keyName string) {
	resp.Set(hdrEncryption, setting.KMS)
	resp.Set(hdrKMSKey, keyName)
	asked, standard := c.header(hdrBucketKey), c.bucket.Encryption
	if strings.EqualFold(asked, "true") || asked == "" && standard != nil && standard.BucketKey {
		resp.Set(hdrBucketKey, "true")
	}
}

func (a *API) getEncryption(c *call) (*httpd.Response, error) {
	standard := c.bucket.Encryption
	if standard == nil && a.encrypts() != nil {
		return a.getConfiguration(c)
	}
	standard = cmp.Or(standard, &setting.Encryption{Algorithm: aes256})
	x := newXML()
	x.root("ServerSideEncryptionConfiguration")
	x.open("Rule")
	x.open("ApplyServerSideEncryptionByDefault")
	x.el("SSEAlgorithm", standard.Algorithm)
	if standard.Key != "" {
		x.el("KMSMasterKeyID", standard.Key)
	}
	x.close("ApplyServerSideEncryptionByDefault")
	x.el("BucketKeyEnabled", strconv.FormatBool(standard.BucketKey))
	x.close("Rule")
	x.close("ServerSideEncryptionConfiguration")
	return x.respond(c.request), nil
}

// encryptionDocument is the body of PutBucketEncryption.
type encryptionDocument struct {
	XMLName struct{} `xml:"ServerSideEncryptionConfiguration"`
	Rules   []struct {
		Default   setting.Encryption `xml:"ApplyServerSideEncryptionByDefault"`
		BucketKey bool               `xml:"BucketKeyEnabled"`
	} `xml:"Rule"`
}

// putEncryption sets the default of a bucket. As in S3, the key need not exist yet.
func (a *API) putEncryption(c *call) (_ *httpd.Response, err error) {
	var doc encryptionDocument
	if err := c.document(&doc); err != nil {
		return nil, err
	}
	if len(doc.Rules) != 1 {
		return nil, fail(malformedXML, "")
	}
	rule := doc.Rules[0].Default
	if rule.BucketKey = doc.Rules[0].BucketKey; rule.Algorithm == "aws:kms:dsse" || rule.Algorithm == "aws:fsx" {
		return nil, fail(notImplemented, "Encryption by %s is not implemented.", rule.Algorithm)
	}
	change := setting.Change{Name: encryptionSetting}
	if change.Value, err = json.Marshal(rule); err != nil {
		return nil, err
	}
	if err := new(setting.Settings).Apply(change); err != nil {
		return nil, err
	}
	if rule.Algorithm == setting.KMS {
		err = a.namesKeys()
	} else {
		err = a.encrypts()
	}
	switch {
	case err != nil:
		return nil, err
	case rule.Algorithm == aes256 && (!rule.BucketKey || !a.keepsDefaults()): // which is the case anyway
		return a.unsetEncryption(c, http.StatusOK)
	}
	return a.set(c, change, http.StatusOK)
}

const encryptionSetting = "encryption"

// keepsDefaults reports whether every process knows the setting.
func (a *API) keepsDefaults() bool {
	v, ok := a.View().(*control.View)
	return ok && v.Cluster.Level >= feature.Replicas
}

// deleteEncryption goes back to the root key.
func (a *API) deleteEncryption(c *call) (*httpd.Response, error) {
	return a.unsetEncryption(c, http.StatusNoContent)
}

func (a *API) unsetEncryption(c *call, status int) (*httpd.Response, error) {
	if !a.keepsDefaults() {
		return c.response(status, 0), nil
	}
	return a.set(c, setting.Change{Name: encryptionSetting}, status)
}
