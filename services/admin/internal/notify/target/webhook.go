package target

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// maxBatch is the maximum number of events in one request.
const maxBatch = 1000

// webhook is a Target that sends messages as HTTP requests.
type webhook struct {
	method, address, authorization string
	encode                         encoder
	check                          responseCheck
	// signingKey is empty if requests are not signed.
	signingKey []byte
	batch      int
	client     *http.Client
	// service is nil unless the receiver of alerts is a known one.
	service *service
}

// encoder returns the request body for a message, and sets the headers that describe it.
type encoder func(Message, http.Header) []byte

func encodeJSON(m Message, h http.Header) []byte {
	h.Set("Content-Type", "application/json")
	if m.Lines {
		h.Set("Content-Type", "application/x-ndjson")
	}
	return m.Body
}

func newWebhook(a *address) (Target, error) {
	return newHTTP(a, http.MethodPost, encodeJSON, checkStatus)
}

func newHTTP(a *address, method string, encode encoder, check responseCheck) (Target, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConnsPerHost, transport.TLSClientConfig = AtOnce, a.tls
	endpoint := *a.URL
	endpoint.Fragment, endpoint.RawFragment = "", ""
	w := &webhook{method: method, encode: encode, check: check, address: endpoint.String(), authorization: a.secret, batch: a.number("batch", 1, maxBatch), client: &http.Client{
		Transport: transport, Timeout: sendTimeout,
		// Do not follow redirects: events must go only to the configured URL.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}

	if a.secret != "" && !strings.Contains(a.secret, " ") {
		w.authorization = "Bearer " + a.secret
	}
	key, encoded := strings.CutPrefix(a.text("sign"), "whsec_")
	w.signingKey = []byte(key)
	if encoded {
		var err error
		if w.signingKey, err = base64.StdEncoding.DecodeString(key); err != nil || key == "" {
			return nil, errors.New("in the option sign, whsec_ must be followed by base64")
		}
	}
	return w, nil
}

// sign adds the signature headers of the Standard Webhooks specification. The message id is a hash
// of the body, so a resent message has the same id.
func (w *webhook) sign(h http.Header, body []byte, now time.Time) {
	sum := sha256.Sum256(body)
	id := fmt.Sprintf("msg_%x", sum[:16])
	at := strconv.FormatInt(now.Unix(), 10)
	mac := hmac.New(sha256.New, w.signingKey)
	mac.Write([]byte(id + "." + at + "."))
	mac.Write(body)
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", at)
	h.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
}

// Send implements Target.
func (w *webhook) Send(ctx context.Context, m Message) error {
	_, _, err := w.exchange(ctx, m)
	return err
}

// exchange sends a message, and returns the checked response.
func (w *webhook) exchange(ctx context.Context, m Message) (status int, answer []byte, err error) {
	header := http.Header{}
	body := w.encode(m, header)
	r, err := http.NewRequestWithContext(ctx, w.method, w.address, bytes.NewReader(body))
	if err != nil {
		return 0, nil, errors.New("the address is not a URL")
	}

	r.Header = header
	r.Header.Set("User-Agent", "Hangar")
	if w.authorization != "" {
		r.Header.Set("Authorization", w.authorization)
	}
	if len(w.signingKey) > 0 {
		w.sign(r.Header, body, time.Now())
	}

	resp, err := w.client.Do(r)
	if about, ok := errors.AsType[*url.Error](err); ok {
		err = about.Err // omit the URL, which may contain secrets
	}
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()

	// The status still counts if the body breaks off: the receiver has the message by then.
	const most = 64 << 10
	answer, _ = io.ReadAll(io.LimitReader(resp.Body, most))
	return resp.StatusCode, answer, w.check(resp, answer)
}

// Close implements Target.
func (w *webhook) Close() { w.client.CloseIdleConnections() }
