package acmecert

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/crypto/acme"
)

const (
	// orderTimeout bounds one attempt to order a certificate. orderLease, the time for which the
	// attempt excludes other processes, is longer, to allow for clock skew.
	orderTimeout, orderLease = 2 * time.Minute, 3 * time.Minute
	// successPause is the minimum time between two certificates for a domain, even with a wrong
	// clock. Let's Encrypt issues at most five certificates a week for the same domain.
	successPause = 48 * time.Hour
	// longestPause bounds the Retry-After of the ACME server. A stored pause that is longer was
	// written by a process with a wrong clock.
	longestPause = 7 * 24 * time.Hour
	// requestRetries bounds the repetitions of one request after a bad nonce or a server error.
	requestRetries = 4
)

// failurePauses are the pauses after consecutive failed orders; the last pause repeats. Let's
// Encrypt allows five failed validations in an hour.
var failurePauses = []time.Duration{10 * time.Second, 2 * time.Minute, 10 * time.Minute, 20 * time.Minute, 40 * time.Minute, time.Hour}

// hourlyAttempts is the number of consecutive failures after which orders are tried only daily. Let's
// Encrypt pauses a name after 1,152 consecutive failures, and forgives one a day.
const hourlyAttempts = 720

var errClaimed = errors.New("another process has claimed the order")

func (r *record) failurePause() time.Duration {
	if r.Attempts > hourlyAttempts {
		return 24 * time.Hour
	}
	return failurePauses[min(max(r.Attempts, 1), len(failurePauses))-1]
}

func (r *record) mayOrder(domain string, now time.Time) bool {
	pause := r.NextAttempt.Sub(now)
	return !now.Before(r.renewalTime(domain)) && (pause <= 0 || pause > longestPause+orderLease)
}

// nextMethod returns the next challenge type after a failed order, and otherwise the same one. The port of
// the other type may be closed.
func (r *record) nextMethod(methods []string) string {
	last := slices.Index(methods, r.Method)
	if last >= 0 && (r.Attempts == 0 || r.Interrupted) {
		return r.Method
	}
	return methods[(last+1)%len(methods)]
}

// order is one attempt to obtain a certificate.
type order struct {
	m                      *Manager
	domain, holder, method string
	client                 *acme.Client
}

// attempt claims and runs a certificate order, and returns the domain's record with the outcome.
// The claim is stored as a failed attempt, so a crash is followed by the same pause as a failed
// order.
func (m *Manager) attempt(ctx context.Context, domain string) (record, error) {
	o := &order{m: m, domain: domain, holder: rand.Text()}
	claimed, err := m.update(ctx, domain, func(r *record) error {
		now := m.o.Now()
		if !r.mayOrder(domain, now) {
			return errClaimed
		}
		r.Holder, r.Method = o.holder, r.nextMethod(m.o.Methods)
		r.Interrupted = false
		r.Attempts++
		r.NextAttempt = now.Add(max(r.failurePause(), orderLease))
		return nil
	})
	if err != nil {
		return claimed, err
	}

	o.method = claimed.Method
	pair, failure := o.run(ctx, claimed.Pending)
	// The outcome is stored even if the process is stopping, because storing it releases the lease on
	// the order.
	return o.update(context.WithoutCancel(ctx), func(r *record) {
		if failure != nil {
			o.recordFailure(r, failure)
			r.Interrupted = ctx.Err() != nil
			return
		}
		*r = record{Certificate: pair, Method: o.method}
		r.NextAttempt = m.o.Now().Add(min(successPause, lifetime(r.certificate(domain).Leaf)/3))
	})
}

func (o *order) recordFailure(r *record, failure error) {
	pause := r.failurePause()
	if refusal, ok := errors.AsType[*acme.Error](failure); ok {
		retryAfter, _ := acme.RateLimit(refusal) // 0 for other errors
		pause = max(pause, min(retryAfter, longestPause))
	}
	r.Challenge = nil
	r.NextAttempt = o.m.o.Now().Add(pause)
	r.Error = fmt.Sprintf("%.1000v (next attempt at %s)", failure.Error(), r.NextAttempt.UTC().Format(time.RFC3339))
}

// update changes the domain's stored record, unless another order has claimed the domain since.
func (o *order) update(ctx context.Context, change func(*record)) (record, error) {
	return o.m.update(ctx, o.domain, func(r *record) error {
		if r.Holder != o.holder {
			return errClaimed
		}
		change(r)
		return nil
	})
}

// run returns a certificate that keyPair.parse accepts.
func (o *order) run(ctx context.Context, pending *pendingOrder) (pair *keyPair, err error) {
	defer func() {
		if err != nil && ctx.Err() == nil {
			o.m.o.Log.WarnContext(ctx, "cannot obtain a certificate", "domain", o.domain, "error", err)
		}
	}()

	limited, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()

	client, err := o.m.o.httpClient()
	if err != nil {
		return nil, err
	}
	defer client.CloseIdleConnections()

	if err := o.register(limited, client); err != nil {
		return nil, fmt.Errorf("account at %s: %w", o.m.o.Directory, err)
	}
	if pending != nil {
		pair, err = o.resume(limited, pending)
	}
	if pair == nil && err == nil {
		pair, err = o.issue(limited)
	}
	if err == nil {
		_, err = pair.parse(o.domain)
	}
	return pair, err
}

// register sets o.client to a client for the cluster's account, which the first order creates.
func (o *order) register(ctx context.Context, client *http.Client) error {
	account, err := o.m.read(ctx, quorumScope, "")
	if err == nil && account.AccountKey == nil {
		account, err = o.m.update(ctx, "", func(r *record) (err error) {
			if r.AccountKey == nil {
				r.AccountKey, err = newKey()
			}
			return err
		})
	}
	if err != nil {
		return err
	}

	key, err := parseKey(account.AccountKey)
	if err != nil {
		return err
	}

	o.client = &acme.Client{Key: key, DirectoryURL: o.m.o.Directory, HTTPClient: client, UserAgent: "hangar", RetryBackoff: retryBackoff}
	if _, err := o.client.Register(ctx, new(acme.Account), acme.AcceptTOS); !errors.Is(err, acme.ErrAccountAlreadyExists) {
		return err
	}
	return nil
}

// retryBackoff does not retry rate-limited requests. A rate limit becomes a pause in the domain's
// stored record, which all processes observe.
func retryBackoff(n int, _ *http.Request, resp *http.Response) time.Duration {
	if n > requestRetries || resp != nil && resp.StatusCode == http.StatusTooManyRequests {
		return 0
	}
	return time.Duration(n) * 250 * time.Millisecond
}

// resume fetches the certificate of an interrupted order, so that the certificate is not issued
// twice. It returns nil if the ACME server has not issued the certificate or has forgotten the
// order, or if a renewal is already due.
func (o *order) resume(ctx context.Context, pending *pendingOrder) (*keyPair, error) {
	state, err := o.client.GetOrder(ctx, pending.URL)
	if err == nil && state.Status == acme.StatusProcessing {
		state, err = o.client.WaitOrder(ctx, pending.URL)
	}

	var chain [][]byte
	if err == nil && state.Status == acme.StatusValid {
		chain, err = o.client.FetchCert(ctx, state.CertURL, true)
	}
	if refusal, ok := errors.AsType[*acme.Error](err); ok && refusal.StatusCode < http.StatusTooManyRequests {
		return nil, nil
	}

	fetched := record{Certificate: &keyPair{Chain: chain, Key: pending.Key}}
	if err != nil || !o.m.o.Now().Before(fetched.renewalTime(o.domain)) {
		return nil, err
	}
	return fetched.Certificate, nil
}

// issue places a new order.
func (o *order) issue(ctx context.Context) (*keyPair, error) {
	placed, err := o.client.AuthorizeOrder(ctx, acme.DomainIDs(o.domain))
	if err != nil {
		return nil, err
	}

	for _, url := range placed.AuthzURLs {
		if err := o.authorize(ctx, url); err != nil {
			return nil, err
		}
	}

	if _, err := o.client.WaitOrder(ctx, placed.URI); err != nil {
		return nil, err
	}
	key, err := newKey()
	if err != nil {
		return nil, err
	}

	signer, err := parseKey(key)
	if err != nil {
		return nil, err
	}

	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{o.domain}}, signer)
	if err != nil {
		return nil, err
	}

	// The private key is stored durably before the certificate is issued: see order.resume.
	if _, err := o.update(ctx, func(r *record) { r.Challenge, r.Pending = nil, &pendingOrder{URL: placed.URI, Key: key} }); err != nil {
		return nil, err
	}
	chain, _, err := o.client.CreateCertFromOrder(ctx, placed, csr, true)
	return &keyPair{Chain: chain, Key: key}, err
}

// methodAdvice names the ports that each challenge type needs.
var methodAdvice = map[string]string{
	HTTP01:    "port 80 of the domain must lead to HANGAR_ACME_HTTP_ADDR, or port 443 to HANGAR_S3_ADDR or HANGAR_WEB_ADDR",
	TLSALPN01: "port 443 of the domain must lead to HANGAR_S3_ADDR or HANGAR_WEB_ADDR, or port 80 to HANGAR_ACME_HTTP_ADDR",
}

// authorize proves control of the domain, unless the ACME server remembers an earlier proof.
func (o *order) authorize(ctx context.Context, url string) error {
	authz, err := o.client.GetAuthorization(ctx, url)
	if err != nil || authz.Status == acme.StatusValid {
		return err
	}

	i := slices.IndexFunc(authz.Challenges, func(c *acme.Challenge) bool { return c.Type == o.method })
	if i < 0 {
		return fmt.Errorf("the ACME server does not offer the challenge %s", o.method)
	}

	response, err := o.response(authz.Challenges[i].Token)
	if err != nil {
		return err
	}
	if _, err := o.update(ctx, func(r *record) { r.Challenge = response }); err != nil {
		return err
	}
	if _, err := o.client.Accept(ctx, authz.Challenges[i]); err != nil {
		return err
	}

	if _, err := o.client.WaitAuthorization(ctx, url); err != nil {
		return fmt.Errorf("%s: %w", methodAdvice[o.method], err)
	}
	return nil
}

// response prepares the answer to a challenge.
func (o *order) response(token string) (*challenge, error) {
	if o.method == HTTP01 {
		text, err := o.client.HTTP01ChallengeResponse(token)
		return &challenge{Path: o.client.HTTP01ChallengePath(token), Response: text}, err
	}
	cert, err := o.client.TLSALPN01ChallengeCert(token, o.domain)
	if err != nil {
		return nil, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	return &challenge{Certificate: &keyPair{Chain: cert.Certificate, Key: key}}, err
}
