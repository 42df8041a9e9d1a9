package answers

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// Service is the S3 server under test.
type Service struct {
	Endpoint string // http://host:port
	Region   string
	// Keys maps the names that transcripts use to credentials. The name "" is the default.
	Keys   map[string]aws.Credentials
	Client *http.Client
}

// way holds a request's options, from the words in parentheses on its request line:
//
//	unsigned      no signature
//	link          a presigned URL, valid for a minute
//	hoisted       a presigned URL with its x-amz- headers in the query, as the AWS SDK for
//	              JavaScript creates it
//	v2            Signature Version 2
//	yesterday     signed 24 hours ago
//	form          a POST upload: see form.go
//	as NAME       signed with another key
//	region NAME   signed for another region
//	without NAME  a query parameter is removed after signing
type way struct {
	unsigned, link, hoisted, v2, form bool
	at                                time.Time
	as, region, without               string
}

func (s *Service) way(words []string) (w way, err error) {
	w.at = time.Now()
	w.region = s.Region
	for _, word := range words {
		name, value, _ := strings.Cut(word, " ")
		switch name {
		case "unsigned":
			w.unsigned = true
		case "link":
			w.link = true
		case "hoisted":
			w.link, w.hoisted = true, true
		case "v2":
			w.v2 = true
		case "form":
			w.form = true
		case "yesterday":
			w.at = w.at.Add(-24 * time.Hour)
		case "as":
			w.as = value
		case "region":
			w.region = value
		case "without":
			w.without = value
		default:
			return w, fmt.Errorf("no request is made %q", word)
		}
	}

	if _, ok := s.Keys[w.as]; !ok {
		return w, fmt.Errorf("there is no key %q", w.as)
	}
	return w, nil
}

// Response is an HTTP response with its complete body.
type Response struct {
	*http.Response
	body []byte
}

// ask sends the request of one step of a transcript.
func (s *Service) ask(ctx context.Context, st *Step, v *Values) (*Response, error) {
	w, err := s.way(st.Ways)
	if err != nil {
		return nil, err
	}

	body, err := st.Request.body(v)
	if err != nil {
		return nil, err
	}

	target, err := v.target(st.Target)
	if err != nil {
		return nil, err
	}

	req, err := http.NewRequestWithContext(ctx, st.Method, s.Endpoint+target, http.NoBody)
	if err != nil {
		return nil, err
	}

	var added []Field
	for _, h := range st.Request.Headers {
		value, err := v.Fill(h.Value)
		if err != nil {
			return nil, err
		}

		switch name := strings.TrimLeft(h.Name, "+-"); {
		case name != h.Name:
			added = append(added, Field{h.Name, value})
			if h.Name[0] == '-' {
				req.Header.Add(name, value)
			}
		case strings.EqualFold(name, "Host"):
			req.Host = value
		default:
			req.Header.Add(name, value)
		}
	}

	if st.Request.Doc != nil { // as SDKs do
		req.Header.Set("Content-MD5", sum("md5-64", body))
	}
	if w.form {
		body, err = s.form(req, body, w, v)
	} else {
		err = s.sign(req, body, w)
	}
	if err != nil {
		return nil, err
	}

	if q := req.URL.Query(); w.without != "" {
		q.Del(w.without)
		req.URL.RawQuery = q.Encode()
	}

	for _, h := range added {
		if name, ok := strings.CutPrefix(h.Name, "+"); ok {
			req.Header.Add(name, h.Value)
		} else {
			req.Header.Del(h.Name[1:])
		}
	}
	return s.send(req, body)
}

// target returns a request's path and query, with placeholders replaced by their URL-escaped
// values.
func (v *Values) target(text string) (string, error) {
	if !strings.HasPrefix(text, "/") {
		separator := "/"
		if text == "" || text[0] == '?' {
			separator = ""
		}
		text = "/{bucket}" + separator + text
	}
	return v.fill(text, url.QueryEscape)
}

// body returns a request's body. A text body also becomes the value of {content}.
func (m *Message) body(v *Values) ([]byte, error) {
	switch {
	case m.Doc != nil:
		return m.Doc.marshal(v)
	case m.Text != nil:
		text, err := v.Fill(*m.Text)
		v.content = []byte(text)
		return v.content, err
	}
	return nil, nil
}

func (s *Service) send(req *http.Request, body []byte) (*Response, error) {
	if body != nil {
		req.Body = io.NopCloser(bytes.NewReader(body))
		req.ContentLength = int64(len(body))
	}
	// Use the transport directly, because a client would follow redirects.
	resp, err := s.Client.Transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return &Response{Response: resp, body: b}, err
}

// sign signs a request according to the options in w.
func (s *Service) sign(req *http.Request, body []byte, w way) error {
	key := s.Keys[w.as]
	switch {
	case w.unsigned:
		return nil
	case w.v2:
		signV2(req, key, w)
		return nil
	}

	req.ContentLength = int64(len(body)) // Content-Length is signed if there is a body
	signer := v4.NewSigner(func(o *v4.SignerOptions) {
		o.DisableURIPathEscaping, o.DisableHeaderHoisting = true, true
	})
	if w.link {
		req.ContentLength = 0
		q := req.URL.Query()
		for name, values := range req.Header {
			if name = strings.ToLower(name); w.hoisted && strings.HasPrefix(name, "x-amz-") {
				q[name] = values
				req.Header.Del(name)
			}
		}
		if !q.Has("X-Amz-Expires") {
			q.Set("X-Amz-Expires", "60")
		}

		req.URL.RawQuery = q.Encode()
		link, _, err := signer.PresignHTTP(req.Context(), key, req, "UNSIGNED-PAYLOAD", "s3", w.region, w.at)
		if err != nil {
			return err
		}
		if err != nil {
			return err
		}
		req.URL, err = url.Parse(link)
		return err
	}

	hash := req.Header.Get("X-Amz-Content-Sha256")
	if hash == "" {
		hash = fmt.Sprintf("%x", sums["sha256"]().Sum(nil))
		if len(body) > 0 {
			h := sums["sha256"]()
			h.Write(body)
			hash = fmt.Sprintf("%x", h.Sum(nil))
		}
		req.Header.Set("X-Amz-Content-Sha256", hash)
	}
	return signer.SignHTTP(req.Context(), key, req, hash, "s3", w.region, w.at)
}

// silent lists the headers that a transcript may omit. Each listed header either does not describe
// the object or the operation, or is checked by Response.always.
var silent = []string{"Accept-Ranges", "Connection", "Content-Length", "Content-Type", "Date", "Keep-Alive", "Last-Modified",
	"Server", "Transfer-Encoding", "X-Amz-Id-2", "X-Amz-Request-Id", "X-Amz-Bucket-Region", "X-Amz-Server-Side-Encryption"}

// headers returns the differences between the response's headers and the expected headers.
func (r *Response) headers(want *Message, v *Values) (all []string) {
	listed := slices.Clone(silent)
	for _, h := range want.Headers {
		name := http.CanonicalHeaderKey(h.Name)
		listed = append(listed, name)
		got := strings.Join(r.Header.Values(name), ", ")
		if err := v.Match(h.Value, got); err != nil {
			all = append(all, fmt.Sprintf("%s: %v", h.Name, err))
		}
	}

	for name, values := range r.Header {
		if !want.More && !slices.Contains(listed, name) {
			all = append(all, fmt.Sprintf("%s: one too many, %q", name, values))
		}
	}
	slices.Sort(all)
	return all
}
