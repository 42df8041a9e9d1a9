package s3

import (
	"cmp"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
)

const (
	hdrEncryption = "x-amz-server-side-encryption"
	hdrKMSKey     = hdrEncryption + "-aws-kms-key-id"
	hdrBucketKey  = hdrEncryption + "-bucket-key-enabled"
	aes256        = setting.AES256
)

// ErrKeyless is the error that Options.Unsealed returns in a cluster without encryption keys.
var ErrKeyless = fail(notImplemented, "This store has no key to encrypt with. Its operator can create one (hangar seal key new) and set HANGAR_SEAL_KEY, "+
	"or declare with HANGAR_S3_DISKS_ENCRYPTED=true that all disks are encrypted: then %s: %s is accepted.", hdrEncryption, aes256)

// checkEncryption validates the server-side encryption that a request asks for. AES256 is accepted
// if Hangar encrypts all new objects anyway, or if the operator has declared the disks encrypted.
func (a *API) checkEncryption(h sigv4.Headers) error {
	asked, _ := h.Get(hdrEncryption)
	if key, _ := h.Get(hdrKMSKey); key != "" && asked != setting.KMS {
		if err := a.checkSSEKMS(); err != nil {
			return err
		}
		return failWith(invalidArgument, "Server Side Encryption with AWS KMS managed key requires HTTP header x-amz-server-side-encryption : aws:kms",
			"ArgumentName", hdrEncryption)
	}

	switch asked {
	case "":
		return nil
	case aes256:
		return a.checkSSES3()
	case setting.KMS:
		return a.checkSSEKMS()
	case "aws:kms:dsse", "aws:fsx":
		return fail(notImplemented, "Encryption by %s is not implemented. Ask for %s or %s.", asked, aes256, setting.KMS)
	default:
		return badArgument(hdrEncryption, asked, "The encryption method specified is not supported")
	}
}

// checkSSES3 returns nil if new objects are encrypted at rest, and otherwise an error that says why
// they are not.
func (a *API) checkSSES3() error {
	switch {
	case a.DisksEncrypted:
		return nil
	case a.Unsealed != nil:
		return a.Unsealed()
	}
	return ErrKeyless
}

// checkSSEKMS returns nil if the cluster has a keyring, which SSE-KMS needs.
func (a *API) checkSSEKMS() error {
	if v, ok := a.View().(*control.View); ok && v.Seals().Begun() {
		return nil
	}
	return fail(notImplemented, "This store has no named keys, which %s needs: hangar seal status tells its operator why. Ask for %s, or omit the header.", setting.KMS, aes256)
}

// encryptsAtRest reports whether Hangar encrypts new objects that come without an SSE-C key.
func (a *API) encryptsAtRest() bool { return a.Unsealed != nil && a.Unsealed() == nil }

// keyName returns the KMS key for a new object: the key in the request, or else the bucket's
// default key. The result is empty if neither names a key.
func (c *call) keyName() string {
	asked := c.header(hdrEncryption)
	standard := c.bucket.Encryption
	switch {
	case c.sseKey != nil:
	case asked == setting.KMS:
		return c.api.keyID(c.header(hdrKMSKey))
	case asked == "" && standard != nil && standard.Algorithm == setting.KMS:
		return c.api.keyID(standard.Key)
	}
	return ""
}

// keyID returns the ARN of a KMS key as the client wrote it, because clients compare their ARN with
// the ARN in responses. A key id that is not an ARN is reduced to the key's name.
func (a *API) keyID(id string) string {
	if !strings.HasPrefix(id, "arn:") || len(id) > setting.MaxKeyIDBytes || !visible(id) {
		id = seal.KeyName(id)
	}
	return strings.Clone(id)
}

// recordEncryption remembers the object's encryption at rest for the response headers. keyName is
// empty for a root key.
func (c *call) recordEncryption(sealed bool, keyName string) {
	if sealed {
		c.sealedBy.Store(&keyName)
	}
}

// setKMSHeaders adds the SSE-KMS response headers.
func (c *call) setKMSHeaders(resp *httpd.Response, keyName string) {
	resp.Set(hdrEncryption, setting.KMS)
	resp.Set(hdrKMSKey, keyName)
	asked := c.header(hdrBucketKey)
	standard := c.bucket.Encryption
	if strings.EqualFold(asked, "true") || asked == "" && standard != nil && standard.BucketKey {
		resp.Set(hdrBucketKey, "true")
	}
}

// encryptionDocument is the body of PutBucketEncryption and GetBucketEncryption.
type encryptionDocument struct {
	Rules []encryptionRule `xml:"Rule"`
}

const encryptionRoot = "ServerSideEncryptionConfiguration"

type encryptionRule struct {
	Default   *setting.Encryption `xml:"ApplyServerSideEncryptionByDefault"`
	BucketKey bool                `xml:"BucketKeyEnabled"`
	Blocked   *blockedTypes       `xml:"BlockedEncryptionTypes"`
}

type blockedTypes struct {
	Types []string `xml:"EncryptionType"`
}

func (a *API) getEncryption(c *call) (*httpd.Response, error) {
	stored := *cmp.Or(c.bucket.Encryption, &setting.Encryption{})
	if stored.Algorithm == "" && a.checkSSES3() == nil {
		stored.Algorithm = aes256
	}

	rule := encryptionRule{BucketKey: stored.BucketKey}
	if stored.Algorithm != "" {
		rule.Default = &stored
	}
	if stored.Blocked != "" {
		rule.Blocked = &blockedTypes{[]string{stored.Blocked}}
	}
	if rule == (encryptionRule{}) {
		return a.getConfiguration(c)
	}
	return c.respondXML(encryptionRoot, &encryptionDocument{[]encryptionRule{rule}})
}

func (d *encryptionDocument) read() (e setting.Encryption, err error) {
	if len(d.Rules) != 1 {
		return e, fail(malformedXML, "")
	}

	rule := d.Rules[0]
	if rule.Default != nil {
		if e = *rule.Default; e.Algorithm == "" {
			return e, fail(malformedXML, "")
		}
	}

	e.BucketKey = rule.BucketKey
	if e.Algorithm == "aws:kms:dsse" || e.Algorithm == "aws:fsx" {
		return e, fail(notImplemented, "Encryption by %s is not implemented.", e.Algorithm)
	}
	if rule.Blocked == nil {
		return e, nil
	}

	for _, t := range rule.Blocked.Types {
		if e.Blocked != "" && e.Blocked != t {
			return e, fail(invalidArgument, "BlockedEncryptionTypes is either %s or %s.", setting.BlockNone, setting.BlockSSEC)
		}
		e.Blocked = t
	}
	return e, nil
}

// putEncryption sets the default encryption of a bucket. As in S3, the KMS key need not exist yet.
func (a *API) putEncryption(c *call) (*httpd.Response, error) {
	var doc encryptionDocument
	if err := c.document(s3xml.Strict(encryptionRoot, &doc)); err != nil {
		return nil, err
	}

	rule, err := doc.read()
	if err != nil {
		return nil, err
	}

	change, err := setting.Of(encryptionSetting, rule)
	if err == nil {
		err = new(setting.Settings).Apply(change)
	}

	switch {
	case err != nil:
	case rule.Algorithm == setting.KMS:
		err = a.checkSSEKMS()
	case rule.Algorithm == aes256:
		err = a.checkSSES3()
	}

	switch {
	case err != nil:
		return nil, err
	case rule.Algorithm == aes256 && rule.Blocked == "" && !rule.BucketKey: // this is the default anyway
		return a.unsetEncryption(c, http.StatusOK)
	}
	return a.applySettings(c, change, http.StatusOK)
}

// checkBlocked rejects a write with SSE-C to a bucket that blocks SSE-C. Existing objects stay
// readable, also as the source of a copy.
func (c *call) checkBlocked() error {
	writes := c.req.Method != http.MethodGet && c.req.Method != http.MethodHead && c.route.encrypted
	if e := c.bucket.Encryption; writes && c.sseKey != nil && e != nil && e.Blocked == setting.BlockSSEC {
		return fail(accessDenied, "This bucket blocks uploads with customer-provided keys (SSE-C): see BlockedEncryptionTypes in its encryption configuration.")
	}
	return nil
}

const encryptionSetting = "encryption"

// deleteEncryption removes the bucket's default encryption, so that new objects use the root key.
func (a *API) deleteEncryption(c *call) (*httpd.Response, error) {
	return a.unsetEncryption(c, http.StatusNoContent)
}

func (a *API) unsetEncryption(c *call, status int) (*httpd.Response, error) {
	return a.applySettings(c, setting.Change{Name: encryptionSetting}, status)
}
