package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/secure-io/sio-go"
	"golang.org/x/crypto/argon2"
)

// adminCall is a request to MinIO's admin API.
type adminCall struct {
	method, command string
	query           url.Values
	// body is sent as JSON, unless it is nil or a []byte.
	body any
	// encrypt and decrypt say whether the request and the response are encrypted with the secret key.
	encrypt, decrypt bool
}

// admin sends a call to the alias in the first argument, and returns the body of the response.
func (c *mcCall) admin(call adminCall) ([]byte, error) {
	name, _, _ := strings.Cut(c.args[0], "/")
	a, err := c.alias(name)
	if err != nil {
		return nil, err
	}
	transport, err := c.transport()
	if err != nil {
		return nil, err
	}
	defer transport.CloseIdleConnections()

	ctx, stop := context.WithTimeout(c.ctx, 2*time.Minute)
	defer stop()
	req, err := call.request(ctx, a)
	if err != nil {
		return nil, err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	const maxResponseBytes = 64 << 20
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	switch {
	case err != nil:
		return nil, err
	case resp.StatusCode >= http.StatusMultipleChoices:
		var refusal struct{ Message string }
		_ = json.Unmarshal(body, &refusal) // a proxy's error page has only a status
		return nil, errors.New(cmp.Or(refusal.Message, resp.Status))
	case call.decrypt:
		return decrypt(a.SecretKey, body)
	}
	return body, nil
}

func (call adminCall) request(ctx context.Context, a alias) (req *http.Request, err error) {
	body, raw := call.body.([]byte)
	if !raw && call.body != nil {
		body, err = json.Marshal(call.body)
	}
	if err == nil && call.encrypt {
		body, err = encrypt(a.SecretKey, body)
	}
	if err != nil {
		return nil, err
	}

	address := strings.TrimSuffix(a.URL, "/") + "/minio/admin/v3/" + call.command + "?" + s3utils.QueryEncode(call.query)
	req, err = http.NewRequestWithContext(ctx, call.method, address, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(body)
	req.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
	return signer.SignV4(*req, a.AccessKey, a.SecretKey, "", ""), nil
}

// An encrypted body begins with a salt, an index into ciphers, and a nonce.
const saltBytes, headerBytes = 32, 32 + 1 + 8

var ciphers = []sio.Algorithm{sio.AES_256_GCM, sio.ChaCha20Poly1305}

func streamFor(secret string, header []byte) (*sio.Stream, error) {
	if len(header) < headerBytes || int(header[saltBytes]) >= len(ciphers) {
		return nil, errors.New("the response is not encrypted in a known way")
	}
	runtime.GC() // frees the previous derivation's memory: setup jobs are often limited to 128 MiB

	const passes, memoryKiB, lanes, keyBytes = 1, 64 << 10, 4, 32
	return ciphers[header[saltBytes]].Stream(argon2.IDKey([]byte(secret), header[:saltBytes], passes, memoryKiB, lanes, keyBytes))
}

func encrypt(secret string, plain []byte) ([]byte, error) {
	header := make([]byte, headerBytes)
	if _, err := rand.Read(header); err != nil {
		return nil, err
	}
	header[saltBytes] = 0

	stream, err := streamFor(secret, header)
	if err != nil {
		return nil, err
	}
	sealed, err := io.ReadAll(stream.EncryptReader(bytes.NewReader(plain), header[saltBytes+1:], nil))
	return slices.Concat(header, sealed), err
}

func decrypt(secret string, body []byte) ([]byte, error) {
	stream, err := streamFor(secret, body)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(stream.DecryptReader(bytes.NewReader(body[headerBytes:]), body[saltBytes+1:headerBytes], nil))
}
