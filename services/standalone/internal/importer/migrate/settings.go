package migrate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/domain/threeway"
	"hangar.example/hangar.git/shared/wire/remote"
)

// anyBucket satisfies the SDK. The client of remote.Bucket.Settings ignores the name.
var anyBucket = aws.String("bucket")

// bucketSetting is a setting with the function that applies the source's value to the target.
type bucketSetting struct {
	name string
	copy func(m *migration, ctx context.Context) error
}

// Reasons for which the target keeps its own value of a setting.
var (
	ErrTargetDiffers = errors.New("the target has a different setting, which is kept unless you pass --overwrite")
	ErrTargetChanged = errors.New("it was changed in the target, and is kept unless you pass --overwrite")
)

// unsupportedError says why the target cannot have a setting.
type unsupportedError string

func (e unsupportedError) Error() string { return string(e) }

// copiedSetting returns a setting that is copied with the SDK. The read function must return nil if
// the setting is absent.
func copiedSetting[T any](name, subresource string, read func(context.Context, *s3.Client, *string) (*T, error), write func(context.Context, *s3.Client, *string, *T) error) bucketSetting {
	return bucketSetting{name, func(m *migration, ctx context.Context) error {
		want, err := read(ctx, m.from.Settings(), anyBucket)
		if err != nil && !remote.NotSet(err) {
			return &readError{name, err}
		}
		return m.applySetting(ctx, subresource, want,
			func() (any, error) { return read(ctx, m.to.Settings(), anyBucket) },
			func() error { return write(ctx, m.to.Settings(), anyBucket, want) })
	}}
}

// applySetting gives the target the wanted value, which is nil if the source lacks the setting. A
// note holds the digests of both sides after the last import, which tell which side has changed.
func (m *migration) applySetting(ctx context.Context, subresource string, value any, read func() (any, error), write func() error) error {
	lastSource, lastTarget, _ := strings.Cut(m.o.Notes.Get(subresource), " ")
	want, err := digest(value, nil)
	// Other settings that only the target has cannot make it more open than the source.
	grants := m.o.Notes != nil && (subresource == "policy" || subresource == "website")
	if err != nil || want == "" && lastSource == "" && !grants {
		return err
	}

	have, err := digest(read())
	switch verdict := threeway.Compare(threeway.Base[string]{Source: lastSource, Destination: lastTarget}, want, have); {
	case err != nil:
		return err
	case verdict == threeway.Equal:
	case verdict.OnlyDestination() && !m.o.Overwrite:
		return ErrTargetChanged
	case verdict == threeway.Conflict && !m.o.Overwrite:
		return ErrTargetDiffers
	case want == "":
		_, err = m.to.Document(ctx, http.MethodDelete, subresource, nil)
		have = ""
	default:
		if err = write(); err == nil && m.o.Notes != nil {
			have, err = digest(read())
		}
	}

	if err != nil {
		return err
	}
	return m.o.Notes.Set(ctx, subresource, strings.TrimSpace(want+" "+have))
}

// digest identifies the result of reading a setting, and is empty if the setting is absent.
func digest(value any, err error) (string, error) {
	if remote.NotSet(err) {
		return "", nil
	}
	text, failed := json.Marshal(value)
	if err = cmp.Or(err, failed); err != nil || string(text) == "null" {
		return "", err
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text)), nil
}

// sourceDocument reads a setting of the source. The result is empty if the setting is absent.
func (m *migration) sourceDocument(ctx context.Context, subresource string) ([]byte, error) {
	text, err := m.from.Document(ctx, http.MethodGet, subresource, nil)
	if err != nil && !remote.NotSet(err) {
		return nil, &readError{subresource, err}
	}
	return text, nil
}

// manualSetting returns a setting that is never copied, because it refers to resources outside the
// bucket. If only the source bucket has the setting, the report shows the given advice.
func manualSetting(name, instead string, there func(context.Context, *s3.Client, *string) (bool, error)) bucketSetting {
	return bucketSetting{name, func(m *migration, ctx context.Context) error {
		is, err := there(ctx, m.from.Settings(), anyBucket)
		if err != nil && !remote.NotSet(err) {
			return &readError{name, err}
		}
		if !is {
			return nil
		}
		if done, err := there(ctx, m.to.Settings(), anyBucket); done || transient(err) {
			return err
		}
		return unsupportedError(instead)
	}}
}

// settings lists the bucket settings that are copied before the objects.
var settings = []bucketSetting{
	copiedSetting("tags", "tagging", func(ctx context.Context, c *s3.Client, bucket *string) (*[]types.Tag, error) {
		out, err := c.GetBucketTagging(ctx, &s3.GetBucketTaggingInput{Bucket: bucket})
		if err != nil || len(out.TagSet) == 0 {
			return nil, err
		}
		return &out.TagSet, nil
	}, func(ctx context.Context, c *s3.Client, bucket *string, tags *[]types.Tag) error {
		_, err := c.PutBucketTagging(ctx, &s3.PutBucketTaggingInput{Bucket: bucket, Tagging: &types.Tagging{TagSet: *tags}})
		return err
	}),
	copiedSetting("CORS rules", "cors", func(ctx context.Context, c *s3.Client, bucket *string) (*[]types.CORSRule, error) {
		out, err := c.GetBucketCors(ctx, &s3.GetBucketCorsInput{Bucket: bucket})
		if err != nil || len(out.CORSRules) == 0 {
			return nil, err
		}
		return &out.CORSRules, nil
	}, func(ctx context.Context, c *s3.Client, bucket *string, rules *[]types.CORSRule) error {
		_, err := c.PutBucketCors(ctx, &s3.PutBucketCorsInput{Bucket: bucket, CORSConfiguration: &types.CORSConfiguration{CORSRules: *rules}})
		return err
	}),
	{"excluded prefixes", (*migration).checkExclusions},
	manualSetting("replication", "it names other stores: see hangar replicate add", func(ctx context.Context, c *s3.Client, bucket *string) (bool, error) {
		out, err := c.GetBucketReplication(ctx, &s3.GetBucketReplicationInput{Bucket: bucket})
		return err == nil && out.ReplicationConfiguration != nil && len(out.ReplicationConfiguration.Rules) > 0, err
	}),
	manualSetting("access control list", "it grants access to others than the owner: grant that access with a policy", func(ctx context.Context, c *s3.Client, bucket *string) (bool, error) {
		out, err := c.GetBucketAcl(ctx, &s3.GetBucketAclInput{Bucket: bucket})
		toGroup := func(g types.Grant) bool { return g.Grantee != nil && aws.ToString(g.Grantee.URI) != "" }
		return err == nil && slices.ContainsFunc(out.Grants, toGroup), err
	}),
}

var notifications = manualSetting("notifications", "set them up again in the target", func(ctx context.Context, c *s3.Client, bucket *string) (bool, error) {
	out, err := c.GetBucketNotificationConfiguration(ctx, &s3.GetBucketNotificationConfigurationInput{Bucket: bucket})
	return err == nil && len(out.QueueConfigurations)+len(out.TopicConfigurations)+len(out.LambdaFunctionConfigurations) > 0, err
})

// finalSettings are copied after the objects, because they would expire, lock, announce, refuse or
// publish the copies. The public access block would refuse the policy, and must precede the website.
var finalSettings = []bucketSetting{
	{"lifecycle rules", (*migration).copyLifecycle},
	copiedSetting("object lock", "object-lock", func(ctx context.Context, c *s3.Client, bucket *string) (*types.ObjectLockConfiguration, error) {
		out, err := c.GetObjectLockConfiguration(ctx, &s3.GetObjectLockConfigurationInput{Bucket: bucket})
		if err != nil || out.ObjectLockConfiguration == nil || out.ObjectLockConfiguration.Rule == nil {
			return nil, err
		}
		return out.ObjectLockConfiguration, nil
	}, func(ctx context.Context, c *s3.Client, bucket *string, conf *types.ObjectLockConfiguration) error {
		_, err := c.PutObjectLockConfiguration(ctx, &s3.PutObjectLockConfigurationInput{Bucket: bucket, ObjectLockConfiguration: conf})
		return err
	}),
	{"default encryption", (*migration).copyEncryption},
	{notifications.name, (*migration).copyNotifications},
	{"policy", (*migration).copyPolicy},
	accessBlock,
	{"website", (*migration).copyWebsite},
}

func (m *migration) copySettings(ctx context.Context, all []bucketSetting) {
	for _, s := range all {
		if err := s.copy(m, ctx); err != nil {
			m.recordSetting(m.outcomeOf(err), s.name, errorText(err))
		}
	}
}

// outcomeOf classifies the failure to copy a setting.
func (m *migration) outcomeOf(err error) ledger.Outcome {
	_, unread := errors.AsType[*readError](err)
	_, unsupported := errors.AsType[unsupportedError](err)
	switch {
	case errors.Is(err, ErrTargetChanged):
		return SettingChanged
	case unread && (!m.o.Partial || remote.Status(err) != http.StatusForbidden):
	case unsupported, errors.Is(err, ErrTargetDiffers), isRefusal(err):
		return SettingMissing
	}
	return SettingUnread
}
