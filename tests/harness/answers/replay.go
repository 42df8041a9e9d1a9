package answers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Replay sends the requests of a case, and returns an error for every response that differs from
// the transcript. The given map holds predefined placeholder values. Replay continues after a wrong
// response, as long as the next request can be built.
func (s *Service) Replay(ctx context.Context, c *Case, names map[string]string) error {
	v := newValues(names)
	var all []error
	for i := range c.Steps {
		st := &c.Steps[i]
		resp, err := s.ask(ctx, st, v)
		if err != nil {
			return errors.Join(append(all, fmt.Errorf("line %d: %s %s: %w", st.Line, st.Method, st.Target, err))...)
		}
		if wrong := resp.compare(st, v); len(wrong) > 0 {
			all = append(all, fmt.Errorf("line %d: %s %s\n  %s\n  the answer was %s", st.Line, st.Method, st.Target,
				strings.Join(wrong, "\n  "), strings.ReplaceAll(strings.TrimSpace(resp.String()), "\n", "\n    ")))
		}
	}
	return errors.Join(all...)
}

// compare returns the differences between the response and the transcript.
func (r *Response) compare(st *Step, v *Values) []string {
	wrong := r.always(st)
	want := &st.Answer
	if r.StatusCode != st.Status {
		wrong = append(wrong, fmt.Sprintf("the status is %d, want %d", r.StatusCode, st.Status))
	}
	if !want.listed() {
		return wrong
	}
	if len(want.Headers) > 0 {
		wrong = append(wrong, r.headers(want, v)...)
	}
	if want.Doc == nil {
		text := ""
		if want.Text != nil {
			text = *want.Text
		}
		if err := v.Match(text, string(r.body)); err != nil {
			wrong = append(wrong, fmt.Sprintf("the body is %v", err))
		}
		return wrong
	}

	got, space, err := parseXML(r.body)
	if err != nil {
		return append(wrong, fmt.Sprintf("the body is no document: %v", err))
	}
	if namespace := want.Doc.namespace(); space != namespace {
		wrong = append(wrong, fmt.Sprintf("the namespace of the document is %q, want %q", space, namespace))
	}

	doc := *want.Doc
	if doc.Name == "Error" {
		doc.Children = append(doc.Children[:len(doc.Children):len(doc.Children)],
			&Element{Name: "RequestId", Text: r.Header.Get("X-Amz-Request-Id")}, &Element{Name: "HostId", Text: r.Header.Get("X-Amz-Id-2")})
	}
	return append(wrong, doc.differences(got, v, "")...)
}

// namespace returns the XML namespace that S3 uses for this root element.
func (e *Element) namespace() string {
	if e.Name == "Error" || e.Name == "PostResponse" {
		return ""
	}
	return s3Namespace
}

// The method `always` checks the headers and encodings that every S3 response must have.
func (r *Response) always(st *Step) (wrong []string) {
	want := []string{"X-Amz-Request-Id", "X-Amz-Id-2", "Date", "Server"}
	if r.StatusCode/100 == 2 && r.Header.Get("ETag") != "" && (st.Method == http.MethodGet || st.Method == http.MethodHead) {
		want = append(want, "Accept-Ranges", "Content-Length", "Content-Type", "Last-Modified")
	}

	for _, name := range want {
		if r.Header.Get(name) == "" {
			wrong = append(wrong, name+": missing")
		}
	}

	if kind := r.Header.Get("Content-Type"); strings.HasPrefix(string(r.body), "<?xml") && r.Header.Get("ETag") == "" && kind != "application/xml" {
		wrong = append(wrong, fmt.Sprintf("Content-Type: %q, want application/xml", kind))
	}
	if of := "X-Amz-Server-Side-Encryption"; r.StatusCode/100 == 2 && r.Header.Get("ETag") != "" && r.Header.Get(of) != "AES256" {
		wrong = append(wrong, fmt.Sprintf("%s: %q, want AES256", of, r.Header.Get(of)))
	}

	// The old AWS SDK for Java shows only the text after the last &quot; in an error.
	if strings.Contains(string(r.body), "<Error>") && strings.Contains(string(r.body), "&quot;") {
		wrong = append(wrong, "the error is written with &quot;, want plain quotes")
	}
	return wrong
}

// String returns the response in the syntax of transcripts.
func (r *Response) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d\n", r.StatusCode)
	for name, values := range r.Header {
		fmt.Fprintf(&b, "%s: %s\n", name, strings.Join(values, ", "))
	}
	if doc, _, err := parseXML(r.body); err == nil {
		b.WriteString(doc.String())
	} else if len(r.body) > 0 {
		fmt.Fprintf(&b, "| %s\n", short(string(r.body)))
	}
	return b.String()
}
