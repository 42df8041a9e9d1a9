package migrate

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"net/http"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/wire/remote"
)

// This file keeps the copy of a bucket as private as its source, even if a setting fails to copy.

const blockSubresource = "publicAccessBlock"

// The names of two items in reports. staleWebsite is a website that the target keeps against the source.
const accessBlockName, staleWebsite = "public access block", "earlier website"

var accessBlock = bucketSetting{accessBlockName, (*migration).copyAccessBlock}

// blockDocument is a public access block as XML.
type blockDocument struct {
	XMLName xml.Name `xml:"PublicAccessBlockConfiguration"`
	setting.PublicAccessBlock
}

// readBlock returns the public access block of a bucket, which is zero if it has none.
func readBlock(ctx context.Context, b *remote.Bucket) (block setting.PublicAccessBlock, err error) {
	if b.IsMinIO() {
		return block, nil
	}
	text, err := b.Document(ctx, http.MethodGet, blockSubresource, nil)
	if err != nil && !remote.NotSet(err) {
		return block, err
	}
	if !bytes.Contains(text, []byte("<PublicAccessBlockConfiguration")) { // some stores answer with a listing
		return block, nil
	}

	var doc blockDocument
	err = xml.Unmarshal(text, &doc)
	return doc.PublicAccessBlock, err
}

func (m *migration) sourceBlock(ctx context.Context) (setting.PublicAccessBlock, error) {
	block, err := readBlock(ctx, m.from)
	if err != nil {
		return block, &readError{blockSubresource, err}
	}
	return block, nil
}

func (m *migration) putBlock(ctx context.Context, block setting.PublicAccessBlock) error {
	text, err := xml.Marshal(blockDocument{PublicAccessBlock: block})
	if err != nil {
		return err
	}
	return m.putDocument(ctx, blockSubresource, text)
}

// beyondACLs returns nil for a block that concerns only ACLs, which an import does not copy.
func beyondACLs(block setting.PublicAccessBlock) *setting.PublicAccessBlock {
	if !block.BlockPublicPolicy && !block.RestrictPublicBuckets {
		return nil
	}
	return &block
}

func (m *migration) copyAccessBlock(ctx context.Context) error {
	want, err := m.sourceBlock(ctx)
	if err != nil {
		return err
	}
	return m.applySetting(ctx, blockSubresource, beyondACLs(want), func() (any, error) {
		have, err := readBlock(ctx, m.to)
		return beyondACLs(have), err
	}, func() error { return m.putBlock(ctx, want) })
}

// unlessBlocked returns a policy without the statements that the source's public access block suspends.
func (m *migration) unlessBlocked(ctx context.Context, text []byte) ([]byte, error) {
	d, _ := policy.ForBucket(text, m.done.Bucket)
	if d == nil || !d.Public() { // the target rejects an invalid policy
		return text, nil
	}

	block, err := m.sourceBlock(ctx)
	switch {
	case err != nil:
		return nil, err
	case block.RestrictPublicBuckets:
		m.recordSetting(SettingMissing, "policy", "its public statements are left out, because the source blocks public access")
		return d.PrivateText()
	case !block.BlockPublicPolicy: // the block of an earlier import would refuse the policy
		m.copySettings(ctx, []bucketSetting{accessBlock})
	}
	return text, nil
}

func readWebsite(ctx context.Context, b *remote.Bucket) (*types.WebsiteConfiguration, error) {
	out, err := b.Settings().GetBucketWebsite(ctx, &s3.GetBucketWebsiteInput{Bucket: anyBucket})
	if err != nil || out.IndexDocument == nil && out.RedirectAllRequestsTo == nil { // some stores return an empty configuration instead of an error
		return nil, err
	}
	return &types.WebsiteConfiguration{
		IndexDocument: out.IndexDocument, ErrorDocument: out.ErrorDocument, RedirectAllRequestsTo: out.RedirectAllRequestsTo, RoutingRules: out.RoutingRules,
	}, nil
}

func (m *migration) copyWebsite(ctx context.Context) error {
	const name = "website"
	want, err := readWebsite(ctx, m.from)
	if err != nil && !remote.NotSet(err) {
		return &readError{name, err}
	}

	err = m.applySetting(ctx, name, want, func() (any, error) { return readWebsite(ctx, m.to) }, func() error {
		if want.RedirectAllRequestsTo == nil {
			if err := m.checkWebsite(ctx); err != nil {
				return err
			}
		}
		_, err := m.to.Settings().PutBucketWebsite(ctx, &s3.PutBucketWebsiteInput{Bucket: anyBucket, WebsiteConfiguration: want})
		return err
	})
	if want == nil && errors.Is(err, ErrTargetDiffers) {
		m.recordSetting(SettingMissing, staleWebsite, "the source has closed it, but "+ErrTargetChanged.Error())
		return nil
	}
	return err
}

// checkWebsite returns an error if a website in the target would serve objects that the source's does not.
func (m *migration) checkWebsite(ctx context.Context) error {
	source, err := m.sourceBlock(ctx)
	if err != nil {
		return err
	}
	if !source.RestrictPublicBuckets {
		return m.checkSitePolicy(ctx)
	}

	target, err := readBlock(ctx, m.to)
	if err != nil {
		return err
	}
	if !target.RestrictPublicBuckets {
		return unsupportedError("the source blocks public access, and the target does not")
	}

	// Up to release 1.3, Hangar reports a full block for a bucket that has none. Such a target enforces
	// the block once it is written, and such a source cannot be told from a blocked one.
	if m.from.IsHangar() {
		m.recordSetting(SettingDiffers, "website", "it is closed, because the source reports a public access block. Hangar 1.3 and earlier also report one "+
			"that was never set: if the site is public there, delete the block in the target (aws s3api delete-public-access-block)")
	}
	return m.putBlock(ctx, target)
}

// checkSitePolicy is checkWebsite for a source without a block. The websites of Hangar, and of Garage,
// which has no policies, serve every object that no policy denies. Others need an Allow, as on AWS.
func (m *migration) checkSitePolicy(ctx context.Context) error {
	const name = "policy"
	text, err := m.from.Document(ctx, http.MethodGet, name, nil)
	if err != nil && remote.Unsupported(err) {
		return nil
	}
	if err != nil && !remote.NotSet(err) {
		return &readError{name, err}
	}

	d, invalid := policy.ForBucket(text, m.done.Bucket)
	everything := policy.Request{Action: "s3:GetObject", KeyIsPrefix: true, WholeSubtree: true, Bound: policy.Certainly, Facts: policy.AllJudged("")}
	switch {
	case invalid == nil && d.Judge(&everything) == policy.Allowed:
		return nil
	case !m.from.IsHangar():
		return unsupportedError("it would publish every object, which the source's policy does not: if all may be public, use hangar bucket website --allow")
	case err != nil, invalid == nil && !d.HasDeny():
		return nil //nolint:nilerr // the error says that the source has no policy
	}

	have, err := m.to.Document(ctx, http.MethodGet, name, nil)
	if err != nil && !remote.NotSet(err) {
		return err
	}
	if err != nil || policy.Canonical(have) != policy.Canonical(text) {
		return unsupportedError("the target lacks the source's policy, which may hide objects from the website")
	}
	return nil
}
