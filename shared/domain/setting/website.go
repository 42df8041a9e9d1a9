package setting

import (
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Website is a bucket's static website configuration.
type Website struct {
	// IndexDocument is the object that is served for a folder, such as "index.html".
	IndexDocument string `json:"indexDocument"`
	// ErrorDocument is the object key of the error page. If the key is empty, a default page is
	// served.
	ErrorDocument string `json:"errorDocument,omitempty"`
	// RedirectAll redirects every request to another host. If RedirectAll is set, all other fields
	// must be empty.
	RedirectAll *RedirectAll `json:"redirectAll,omitempty"`
	// Rules are tried in order.
	Rules []RoutingRule `json:"rules,omitempty"`
}

// RedirectAll is the redirect target for a whole website.
type RedirectAll struct {
	Host string `json:"host" xml:"HostName"`
	// Protocol is http or https. If Protocol is empty, the request's protocol is used.
	Protocol string `json:"protocol,omitempty" xml:"Protocol,omitempty"`
}

// RoutingRule redirects the requests that match its conditions.
type RoutingRule struct {
	// KeyPrefix and ErrorCode are the conditions. An empty KeyPrefix matches every key, and an
	// ErrorCode of 0 makes the rule apply before the object is read.
	KeyPrefix string `json:"keyPrefix,omitempty"`
	ErrorCode int    `json:"errorCode,omitempty"`
	// To describes the redirect URL. Empty fields of the redirect keep the request's values.
	To Redirect `json:"to"`
}

// Redirect describes how to derive the redirect URL from the request's URL.
type Redirect struct {
	Host     string `json:"host,omitempty"`
	Protocol string `json:"protocol,omitempty"`
	// Code is the HTTP status of the redirect, or 0 for the default of 301.
	Code int `json:"code,omitempty"`
	// Key replaces the whole object key, and KeyPrefix replaces the prefix that the rule matched.
	// Both fields may be nil.
	Key       *string `json:"key,omitempty"`
	KeyPrefix *string `json:"keyPrefix,omitempty"`
}

// Limits of a website configuration.
const (
	maxDocument     = object.MaxKeyBytes // bytes of a document's name
	maxRoutingRules = 50
)

type websiteDocument struct {
	Index *indexDocument `xml:"IndexDocument"`
	Error *errorDocument `xml:"ErrorDocument"`
	All   *RedirectAll   `xml:"RedirectAllRequestsTo"`
	Rules *routingRules  `xml:"RoutingRules"`
}

type indexDocument struct {
	Suffix string `xml:"Suffix"`
}

type errorDocument struct {
	Key string `xml:"Key"`
}

type routingRules struct {
	Rules []routingRuleDocument `xml:"RoutingRule"`
}

type routingRuleDocument struct {
	Condition *conditionDocument `xml:"Condition"`
	Redirect  *redirectDocument  `xml:"Redirect"`
}

type conditionDocument struct {
	ErrorCode string `xml:"HttpErrorCodeReturnedEquals,omitempty"`
	Prefix    string `xml:"KeyPrefixEquals,omitempty"`
}

type redirectDocument struct {
	Host      string  `xml:"HostName,omitempty"`
	Code      string  `xml:"HttpRedirectCode,omitempty"`
	Protocol  string  `xml:"Protocol,omitempty"`
	KeyPrefix *string `xml:"ReplaceKeyPrefixWith"`
	Key       *string `xml:"ReplaceKeyWith"`
}

var website = &definition[*Website, websiteDocument]{
	about: About{Name: "website", S3: S3{
		Query: "website", Root: "WebsiteConfiguration", Get: "GetBucketWebsite", Put: "PutBucketWebsite", Delete: "DeleteBucketWebsite", Status: 200,
	}},
	field: func(s *Settings) **Website { return &s.Website },
	valid: func(w *Website) error { return w.validate() },
	read:  func(d *websiteDocument) (*Website, error) { return d.read() },
	write: writeWebsite,
}

func (w *Website) validate() error {
	switch all := w.RedirectAll; {
	case all != nil && (w.IndexDocument != "" || w.ErrorDocument != "" || len(w.Rules) > 0):
		return invalidRule("RedirectAllRequestsTo cannot be provided in conjunction with other Routing Rules.")
	case all != nil:
		return validTarget(all.Host, all.Protocol, true)
	case w.IndexDocument == "":
		return fault.Wrap(fault.Invalid, ErrArgument, "A value for IndexDocument Suffix must be provided if RedirectAllRequestsTo is empty")
	case strings.Contains(w.IndexDocument, "/"):
		return invalidRule("The IndexDocument Suffix is not well formed")
	case len(w.IndexDocument) > maxDocument || len(w.ErrorDocument) > maxDocument:
		return invalidRule("The name of a site's document has at most %d bytes", maxDocument)
	case len(w.Rules) > maxRoutingRules:
		return invalidRule("%d routing rules provided, the number of routing rules in a website configuration is limited to %d.", len(w.Rules), maxRoutingRules)
	}

	for i := range w.Rules {
		if err := w.Rules[i].validate(); err != nil {
			return err
		}
	}
	return nil
}

func (r *RoutingRule) validate() error {
	to := &r.To
	switch {
	case *to == Redirect{}:
		return malformed("a Redirect must not be empty")
	case to.Key != nil && to.KeyPrefix != nil:
		return invalidRequest("You can only define ReplaceKeyPrefix or ReplaceKey but not both.")
	case to.Code != 0 && (to.Code <= 300 || to.Code > 399):
		return invalidRequest("The provided HTTP redirect code (%d) is not valid. Valid codes are 3XX except 300.", to.Code)
	case r.ErrorCode != 0 && (r.ErrorCode < 400 || r.ErrorCode > 599):
		return invalidRequest("The provided HTTP error code (%d) is not valid. Valid codes are 4XX or 5XX.", r.ErrorCode)
	case len(r.KeyPrefix) > maxDocument:
		return invalidRule("A prefix has at most %d bytes", maxDocument)
	}
	return validTarget(to.Host, to.Protocol, false)
}

func invalidRequest(format string, args ...any) error {
	return fault.New(fault.Invalid, format, args...)
}

// validTarget validates the host and protocol of a redirect, which end up in the Location header.
func validTarget(host, protocol string, needed bool) error {
	const known = "0123456789abcdefghijklmnopqrstuvwxyz-._:[]/"
	switch {
	case needed && host == "" || strings.Trim(strings.ToLower(host), known) != "" || len(host) > maxDocument:
		return invalidRequest("The host name %.100q is not valid.", host)
	case protocol != "" && protocol != "http" && protocol != "https":
		return invalidRequest("Invalid protocol, protocol can be http or https. If not defined the protocol will be selected automatically.")
	}
	return nil
}

func (d *websiteDocument) read() (*Website, error) {
	w := &Website{RedirectAll: d.All}
	if d.Index != nil {
		w.IndexDocument = d.Index.Suffix
	}
	if d.Error != nil {
		w.ErrorDocument = d.Error.Key
		if w.ErrorDocument == "" {
			return nil, malformed("an ErrorDocument requires a Key")
		}
	}

	if d.Rules == nil {
		return w, nil
	}
	if len(d.Rules.Rules) == 0 {
		return nil, malformed("RoutingRules requires a RoutingRule")
	}

	for i := range d.Rules.Rules {
		r, err := d.Rules.Rules[i].read()
		if err != nil {
			return nil, err
		}
		w.Rules = append(w.Rules, r)
	}
	return w, nil
}

func (d *routingRuleDocument) read() (r RoutingRule, err error) {
	number := func(text string) (n int) {
		if text != "" && err == nil {
			if n, err = strconv.Atoi(text); err != nil {
				err = malformed("%q is not a status code", text)
			}
		}
		return n
	}

	if d.Redirect == nil {
		return r, malformed("a RoutingRule requires a Redirect")
	}
	if c := d.Condition; c != nil {
		if c.ErrorCode == "" && c.Prefix == "" {
			return r, invalidRequest("Condition cannot be empty. To redirect all requests without a condition, the condition element shouldn't be present.")
		}
		r.KeyPrefix, r.ErrorCode = c.Prefix, number(c.ErrorCode)
	}
	r.To = Redirect{Host: d.Redirect.Host, Protocol: d.Redirect.Protocol, Code: number(d.Redirect.Code), Key: d.Redirect.Key, KeyPrefix: d.Redirect.KeyPrefix}
	return r, err
}

func writeWebsite(w *Website) *websiteDocument {
	if w.RedirectAll != nil {
		return &websiteDocument{All: w.RedirectAll}
	}

	d := &websiteDocument{Index: &indexDocument{w.IndexDocument}}
	if w.ErrorDocument != "" {
		d.Error = &errorDocument{w.ErrorDocument}
	}
	if len(w.Rules) == 0 {
		return d
	}

	d.Rules = &routingRules{}
	number := func(n int) string {
		if n == 0 {
			return ""
		}
		return strconv.Itoa(n)
	}

	for _, r := range w.Rules {
		var out routingRuleDocument
		if r.KeyPrefix != "" || r.ErrorCode != 0 {
			out.Condition = &conditionDocument{number(r.ErrorCode), r.KeyPrefix}
		}
		out.Redirect = &redirectDocument{r.To.Host, number(r.To.Code), r.To.Protocol, r.To.KeyPrefix, r.To.Key}
		d.Rules.Rules = append(d.Rules.Rules, out)
	}
	return d
}
