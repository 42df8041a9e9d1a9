package s3

import (
	"crypto/md5"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Prefixes of the SSE-C headers, for the object and for the source of a copy.
const (
	hdrClientKey       = "x-amz-server-side-encryption-customer-"
	hdrSourceClientKey = "x-amz-copy-source-server-side-encryption-customer-"
)

var badEncryption = code("InvalidEncryptionAlgorithmError", http.StatusBadRequest, "The Encryption request you specified is not valid. Supported value: AES256.")

// badClientKey returns S3's error for invalid SSE-C headers. The error never contains the key.
func badClientKey(message string) error {
	return failWith(invalidArgument, message, "ArgumentName", hdrEncryption)
}

// parseClientKeys parses the SSE-C keys of the object and of a copy's source.
func (c *call) parseClientKeys() (err error) {
	if m := c.req.Method; (m == http.MethodGet || m == http.MethodHead) && c.header(hdrEncryption) == setting.KMS {
		return badArgument(hdrEncryption, setting.KMS, "x-amz-server-side-encryption header is not supported for this operation.")
	}
	if c.sseKey, err = c.clientKey(hdrClientKey); err == nil {
		c.sourceSSEKey, err = c.clientKey(hdrSourceClientKey)
	}
	if err != nil {
		return err
	}
	return c.checkBlocked()
}

// clientKey parses the SSE-C headers with the given prefix. The result is nil if the request has no
// such headers.
func (c *caller) clientKey(prefix string) (*clientkey.Key, error) {
	if !slices.ContainsFunc(c.headers, func(h sigv4.Header) bool { return h.HasPrefix(prefix) }) {
		return nil, nil //nolint:nilnil // the nil Key encrypts nothing
	}

	algorithm, a := c.headers.Get(prefix + "algorithm")
	encoded, k := c.headers.Get(prefix + "key")
	sum, s := c.headers.Get(prefix + "key-MD5")
	if a+k+s == 0 {
		return nil, nil //nolint:nilnil // the nil Key encrypts nothing
	}
	if !c.facts.Secure() {
		return nil, fail(invalidRequest, "Requests specifying Server Side Encryption with Customer provided keys must be made over a "+
			"secure connection. If a proxy terminates TLS, the operator can set HANGAR_BEHIND_TLS=true.")
	}

	if other := c.header(hdrEncryption); other != "" && prefix == hdrClientKey {
		return nil, badArgument(hdrEncryption, other, "Server Side Encryption with Customer provided key is incompatible with the encryption method specified")
	}
	switch {
	case algorithm == "":
		return nil, badClientKey("Requests specifying Server Side Encryption with Customer provided keys must provide a valid encryption algorithm.")
	case algorithm != aes256:
		return nil, failWith(badEncryption, "", "ArgumentName", hdrEncryption, "ArgumentValue", algorithm)
	case encoded == "":
		return nil, badClientKey("Requests specifying Server Side Encryption with Customer provided keys must provide an appropriate secret key.")
	}

	raw, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil || len(raw) != clientkey.Bytes {
		return nil, badClientKey("The secret key was invalid for the specified algorithm.")
	}

	switch sum {
	case "":
		return nil, badClientKey("Requests specifying Server Side Encryption with Customer provided keys must provide the client calculated MD5 of the secret key.")
	case keyMD5(raw):
		return clientkey.New(raw)
	}
	return nil, badClientKey("The calculated MD5 hash of the key did not match the hash that was provided.")
}

// keyMD5 returns the base64 MD5 by which clients and S3 identify an SSE-C key.
func keyMD5(key []byte) string {
	sum := md5.Sum(key)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// isClientKeyHeader reports whether a lower-case header name belongs to SSE-C.
func isClientKeyHeader(name string) bool {
	return strings.HasPrefix(name, hdrClientKey) || strings.HasPrefix(name, hdrSourceClientKey)
}

// setEncryptionHeaders adds the response headers that describe the object's encryption.
func (a *API) setEncryptionHeaders(c *call, resp *httpd.Response) {
	switch keyName := c.sealedBy.Load(); {
	case c.sseKey != nil:
		resp.Set(hdrClientKey+"algorithm", aes256)
		resp.Set(hdrClientKey+"key-MD5", c.header(hdrClientKey+"key-MD5"))
	case keyName != nil && *keyName != "":
		c.setKMSHeaders(resp, *keyName)
	case keyName != nil, a.DisksEncrypted && !c.clientEncrypted.Load():
		resp.Set(hdrEncryption, aes256)
	}
}
