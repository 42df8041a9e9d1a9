package migrate

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/expiry"
	"hangar.example/hangar.git/shared/domain/setting"
)

// lifecycleRule is a rule in the lenient form in which MinIO and Garage write it. Hangar accepts
// only what AWS does.
type lifecycleRule struct {
	ID, Status string
	Prefix     *string
	Filter     struct {
		ruleFilter
		And ruleFilter
	}
	Expiration struct {
		Days                      int32
		Date                      string
		ExpiredObjectDeleteMarker *bool
		Other                     []element `xml:",any"`
	}
	Noncurrent struct {
		NoncurrentDays, NewerNoncurrentVersions, MaxNoncurrentVersions int32
	} `xml:"NoncurrentVersionExpiration"`
	AbortDays int32     `xml:"AbortIncompleteMultipartUpload>DaysAfterInitiation"`
	Other     []element `xml:",any"`
}

type ruleFilter struct {
	Prefix                                    string
	Tag                                       []setting.Tag
	ObjectSizeGreaterThan, ObjectSizeLessThan *int64
	Other                                     []element `xml:",any"`
}

type element struct {
	XMLName xml.Name
	Content string `xml:",innerxml"`
}

// parseLifecycle converts rules to Hangar's, which never delete sooner. The callback is told about
// each difference.
func parseLifecycle(text []byte, report func(o ledger.Outcome, name, why string)) (rules setting.Lifecycle, err error) {
	var doc struct{ Rule []lifecycleRule }
	if len(text) == 0 {
		return nil, nil
	}
	if err := xml.Unmarshal(text, &doc); err != nil {
		return nil, &readError{"lifecycle rules", err}
	}

	ids := map[string]bool{"": true}
	for i, in := range doc.Rule {
		name := fmt.Sprintf("lifecycle rule %d (%s)", i+1, cmp.Or(in.ID, "no id"))
		converted, lost := in.convert()
		for _, r := range converted {
			for n := i + 1; ids[r.ID]; n++ {
				r.ID = fmt.Sprintf("%.50s-%d", cmp.Or(in.ID, "rule"), n)
			}

			change, err := setting.Of("lifecycle", setting.Lifecycle{r})
			if err = cmp.Or(err, new(setting.Settings).Apply(change)); err != nil {
				lost = append(lost, control.Reason(err))
				continue
			}

			rules = append(rules, r)
			ids[r.ID] = true
			if r.NoncurrentDays > in.Noncurrent.NoncurrentDays {
				report(SettingDiffers, name, "surplus versions expire a day after they became noncurrent, not at once")
			}
		}

		if len(lost) > 0 {
			report(SettingMissing, name, strings.Join(lost, "; "))
		}
	}
	return rules, nil
}

func (in *lifecycleRule) filter() setting.Filter {
	f, and := in.Filter, in.Filter.And
	return setting.Filter{
		Prefix:      cmp.Or(aws.ToString(in.Prefix), f.Prefix, and.Prefix),
		Tags:        slices.DeleteFunc(slices.Concat(f.Tag, and.Tag), func(t setting.Tag) bool { return t == setting.Tag{} }),
		LargerThan:  cmp.Or(f.ObjectSizeGreaterThan, and.ObjectSizeGreaterThan),
		SmallerThan: cmp.Or(f.ObjectSizeLessThan, and.ObjectSizeLessThan),
	}
}

// convert returns one rule, and a further one for each action that AWS does not allow beside the
// others. It also describes the actions that Hangar lacks.
func (in *lifecycleRule) convert() (rules setting.Lifecycle, lost []string) {
	if unknown := slices.Concat(in.Filter.Other, in.Filter.And.Other); len(unknown) > 0 { // without it, the rule would delete more
		return nil, []string{"the filter " + unknown[0].XMLName.Local + " is not supported"}
	}

	for _, e := range slices.Concat(in.Other, in.Expiration.Other) {
		if e.Content != "" && e.Content != "false" {
			lost = append(lost, e.XMLName.Local+" is not supported")
		}
	}

	base := setting.LifecycleRule{ID: in.ID, Enabled: in.Status == "Enabled", Filter: in.filter()}
	main := base
	markers := base
	uploads := base
	e := in.Expiration
	if e.Date != "" {
		at, err := time.Parse(time.RFC3339, e.Date)
		if err != nil {
			at, err = time.Parse(time.DateOnly, e.Date) // as Garage writes it
		}
		main.ExpireAt = at.UTC()
		if err != nil {
			lost = append(lost, fmt.Sprintf("%q is not a date", e.Date))
		}
	} else {
		main.ExpireAfterDays = e.Days
	}

	main.KeepNoncurrent = max(in.Noncurrent.NewerNoncurrentVersions, in.Noncurrent.MaxNoncurrentVersions)
	main.NoncurrentDays = max(in.Noncurrent.NoncurrentDays, min(main.KeepNoncurrent, 1))
	byPrefix := len(base.Tags) == 0 && base.LargerThan == nil && base.SmallerThan == nil
	if byPrefix && e.Days == 0 && e.Date == "" {
		main.ExpireMarkers = e.ExpiredObjectDeleteMarker
	} else if aws.ToBool(e.ExpiredObjectDeleteMarker) {
		markers.ExpireMarkers = e.ExpiredObjectDeleteMarker
	}
	if byPrefix {
		main.AbortUploadsAfterDays = in.AbortDays
	} else {
		uploads.AbortUploadsAfterDays = in.AbortDays
	}
	return slices.DeleteFunc(setting.Lifecycle{main, markers, uploads}, func(r setting.LifecycleRule) bool { return reflect.DeepEqual(r, base) }), lost
}

// sdkRule returns a rule in the form that AWS documents.
func sdkRule(r setting.LifecycleRule) types.LifecycleRule {
	out := types.LifecycleRule{ID: &r.ID, Status: types.ExpirationStatus(r.Status())}
	and := &types.LifecycleRuleAndOperator{Prefix: unlessZero(r.Prefix), ObjectSizeGreaterThan: r.LargerThan, ObjectSizeLessThan: r.SmallerThan}
	out.Filter = &types.LifecycleRuleFilter{Prefix: and.Prefix, ObjectSizeGreaterThan: r.LargerThan, ObjectSizeLessThan: r.SmallerThan}
	for _, t := range r.Tags {
		out.Filter.Tag = &types.Tag{Key: &t.Key, Value: &t.Value}
		and.Tags = append(and.Tags, *out.Filter.Tag)
	}

	one := map[bool]int{true: 1}
	if len(r.Tags)+one[r.Prefix != ""]+one[r.LargerThan != nil]+one[r.SmallerThan != nil] > 1 {
		out.Filter = &types.LifecycleRuleFilter{And: and}
	}

	out.Expiration = unlessZero(types.LifecycleExpiration{Days: unlessZero(r.ExpireAfterDays), Date: unlessZero(r.ExpireAt), ExpiredObjectDeleteMarker: r.ExpireMarkers})
	out.NoncurrentVersionExpiration = unlessZero(types.NoncurrentVersionExpiration{NoncurrentDays: unlessZero(r.NoncurrentDays), NewerNoncurrentVersions: unlessZero(r.KeepNoncurrent)})
	out.AbortIncompleteMultipartUpload = unlessZero(types.AbortIncompleteMultipartUpload{DaysAfterInitiation: unlessZero(r.AbortUploadsAfterDays)})
	return out
}

func unlessZero[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

func (m *migration) copyLifecycle(ctx context.Context) error {
	text, err := m.sourceDocument(ctx, "lifecycle")
	if err != nil {
		return err
	}

	rules, err := parseLifecycle(text, m.recordSetting)
	if err != nil {
		return err
	}

	return m.applySetting(ctx, "lifecycle", rules, func() (any, error) { return m.readTargetRules(ctx) }, func() error {
		var all types.BucketLifecycleConfiguration
		for _, r := range rules {
			all.Rules = append(all.Rules, sdkRule(r))
		}
		_, err := m.to.Settings().PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: anyBucket, LifecycleConfiguration: &all})
		return err
	})
}

// readTargetRules returns the target's lifecycle rules. The result is empty but not nil if the target
// has only rules that Hangar lacks.
func (m *migration) readTargetRules(ctx context.Context) (setting.Lifecycle, error) {
	text, err := m.to.Document(ctx, http.MethodGet, "lifecycle", nil)
	if err != nil {
		return nil, err
	}
	var all setting.Lifecycle
	rules, err := parseLifecycle(text, func(ledger.Outcome, string, string) { all = setting.Lifecycle{} })
	return append(all, rules...), err
}

// expired returns, by version id, the old versions that the target lacks because of its lifecycle
// rules. It returns none if the rules do not explain every gap: an earlier run may have failed to
// copy that version. Listings show neither tags nor locks, so such versions are copied again.
func (m *migration) expired(old, have history) map[string]Result {
	if m.locked || m.o.Takeover || !expiry.Versions(m.targetRules) {
		return nil
	}

	ids := map[string]bool{}
	for _, w := range have.versions {
		ids[w.ID] = true
	}

	byID := slices.ContainsFunc(old.versions, func(v version) bool { return ids[v.ID] && v.ID != "null" })
	gone, next := map[string]Result{}, len(have.versions)
	for i, v := range slices.Backward(old.versions) {
		at := next - 1
		for !byID && at >= 0 && !v.copiedAs(have.versions[at]) {
			at--
		}

		switch {
		case byID && ids[v.ID], !byID && at >= 0:
			next = at
		case next == len(have.versions): // newer than all copies
		case expiry.Noncurrent(m.targetRules, &expiry.Version{Key: old.key, Size: v.Size}, old.versions[i+1].Modified, len(old.versions)-i-2).Passed(time.Now()):
			gone[v.ID] = ResultExpired
		default:
			return nil
		}
	}
	return gone
}
