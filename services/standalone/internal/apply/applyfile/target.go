package applyfile

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Target declares a replication target of a bucket.
type Target struct {
	URL         string              `json:"url" desc:"Bucket of another store, such as https://s3.example.org/photos"`
	Region      string              `json:"region" desc:"Region of that store; detected by default"`
	AccessKeyID string              `json:"accessKeyId" desc:"Access key of that store"`
	Secret      *Secret             `json:"secret" desc:"Where to read the secret key of that store"`
	CA          string              `json:"ca" desc:"Certificates in PEM to trust instead of the system's"`
	Limit       string              `json:"limit" desc:"Bandwidth limit, such as 5Mbit, or off"`
	Hours       []string            `json:"hours" desc:"Other limits at some hours, such as 01-06=40Mbit"`
	TimeZone    string              `json:"timeZone" desc:"Time zone of those hours, such as Europe/Berlin; UTC by default"`
	Rules       setting.Replication `json:"rules" desc:"Which objects to copy; by default all of them, with delete markers"`

	AcceptPlaintext *bool `json:"acceptPlaintext" desc:"Copy encrypted objects even if that store does not encrypt them"`

	line *allowance.Line
}

// Line returns the bandwidth limit of a validated target, or nil if the target declares no limit.
func (t *Target) Line() *allowance.Line { return t.line }

// SetLine declares a bandwidth limit, in canonical form.
func (t *Target) SetLine(line allowance.Line) {
	t.line, t.Limit, t.Hours, t.TimeZone = &line, rateText(line.Send.BitsPerSecond), nil, line.TimeZone
	for _, h := range line.Send.Hours {
		t.Hours = append(t.Hours, fmt.Sprintf("%s-%s=%s", h.From, h.To, rateText(h.BitsPerSecond)))
	}
}

func rateText(bits *int64) string {
	switch {
	case bits == nil:
		return "off"
	case *bits%1e6 == 0:
		return fmt.Sprint(*bits/1e6, "Mbit")
	}
	return fmt.Sprint(*bits, "bit")
}

// PendingARN is a placeholder for the destination of a replication rule if the rule's target does
// not exist yet.
const PendingARN = "arn:pending"

func (f *File) validateTargets(b *Bucket, p Path) error {
	if len(b.Replication) > catalog.MaxRemotes {
		return f.Errorf(p, "a bucket has at most %d targets", catalog.MaxRemotes)
	}

	var rules setting.Replication
	names := map[string]string{} // by URL
	for name, t := range Sorted(b.Replication) {
		if err := f.validateTarget(name, t, p.With(name)); err != nil {
			return err
		}
		if other := names[t.URL]; other != "" {
			return f.Errorf(p.With(name, "url"), "the target %s has the same URL: give one target several rules", other)
		}
		names[t.URL] = name
		rules = append(rules, t.Rules...)
	}
	return f.validateSetting(ReplicationSetting, rules, p)
}

func (f *File) validateTarget(name string, t *Target, p Path) error {
	if !catalog.RemoteName.MatchString(name) {
		return f.Errorf(p, "the name of a target has up to 100 letters, digits, dots and hyphens")
	}

	u, err := url.Parse(t.URL)
	if err != nil || !catalog.ValidRemoteURL(u) {
		return f.Errorf(p.With("url"), "want a URL such as https://s3.example.org/bucket, without credentials")
	}

	t.URL = u.Scheme + "://" + strings.ToLower(u.Host) + "/" + strings.Trim(u.Path, "/")
	switch err := validTargetCredential(t.AccessKeyID); {
	case err != nil:
		return f.Errorf(p.With("accessKeyId"), "%v", err)
	case !catalog.RemoteRegion.MatchString(t.Region):
		return f.Errorf(p.With("region"), "want the name of a region, such as us-east-1")
	case len(t.CA) > catalog.MaxAuthority || t.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(t.CA)):
		return f.Errorf(p.With("ca"), "want up to %d KiB of certificates in PEM", catalog.MaxAuthority>>10)
	}

	if err := f.validateLimit(t, p); err != nil {
		return err
	}
	if t.Rules == nil {
		t.Rules = setting.Replication{{Markers: true}}
	}

	for i := range t.Rules {
		rule := &t.Rules[i]
		rule.Destination = PendingARN
		if rule.ID == "" && i == 0 {
			rule.ID = name // as hangar replicate add names it
		}
		rule.ID = cmp.Or(rule.ID, name+"-"+strconv.Itoa(i+1))
	}
	return f.validateSetting(ReplicationSetting, t.Rules, p.With("rules"))
}

func (f *File) validateLimit(t *Target, p Path) error {
	if t.Limit == "" && len(t.Hours) == 0 && t.TimeZone == "" {
		return nil
	}

	var line allowance.Line
	// The fields are added one at a time, so that an error has the position of the invalid field.
	for _, field := range []string{"limit", "hours", "timeZone"} {
		var err error
		switch field {
		case "limit":
			line.Send, err = allowance.ParseRate(cmp.Or(t.Limit, "off"), nil)
			if err == nil && len(t.Hours) > 0 {
				continue // a limit of 0 is valid only together with the field "hours"
			}
		case "hours":
			line.Send, err = allowance.ParseRate(cmp.Or(t.Limit, "off"), t.Hours)
		default:
			line.TimeZone = t.TimeZone
		}

		if err = cmp.Or(err, line.Validate()); err != nil {
			return f.Errorf(p.With(field), "%s", control.Reason(err))
		}
	}
	t.SetLine(line)
	return nil
}

func validTargetCredential(text string) error {
	if text == "" || !catalog.ValidRemoteCredential(text) {
		return errors.New("want 1 to 256 characters of ASCII, without spaces")
	}
	return nil
}
