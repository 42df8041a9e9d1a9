package miniodisks

import (
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/reedsolomon"
)

// Digest reads a version and returns the ETag that S3 computes from its content. The stored ETag
// may differ: MinIO invents ETags with --no-compat, and replicas keep the ETag of their source. If
// the ETags differ, the parity shards must confirm the content.
func (d *Disks) Digest(v *Version) (string, error) {
	var sums []byte
	for i := range v.Parts {
		r, err := d.Content(v, i, 0)
		if err != nil {
			return "", err
		}
		sum := md5.New()
		_, err = io.Copy(sum, r)
		if err = errors.Join(err, r.Close()); err != nil {
			return "", err
		}
		sums = sum.Sum(sums)
	}

	etag := hex.EncodeToString(sums)
	if len(v.Parts) != 1 || strings.Contains(v.ETag, "-") {
		etag = fmt.Sprintf("%x", md5.Sum(sums))
		if len(v.Parts) > 0 {
			etag += fmt.Sprint("-", len(v.Parts))
		}
	}
	if etag == v.ETag {
		return etag, nil
	}

	for i := range v.parts {
		if err := v.checkParity(i); err != nil {
			return "", err
		}
	}
	return etag, nil
}

// checkParity verifies that the shards of a part's first block belong together and are in the right
// order. The hashes of the individual shards cannot prove either property. The check needs at least
// one shard more than the number of data shards.
func (v *Version) checkParity(part int) (err error) {
	if v.parity == 0 || v.parts[part].size == 0 {
		return nil
	}

	p, err := v.openPart(part)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()

	for i, one := range p.all {
		buf := make([]byte, sumSize+p.shardSize(min(v.block, p.size)))
		if one != nil && p.read(one, buf) == nil {
			p.whole[i] = buf[sumSize:]
		}
	}

	code, err := reedsolomon.New(v.data, v.parity)
	if err != nil {
		return err
	}
	if err := code.Reconstruct(p.whole); err != nil {
		return err
	}
	if ok, err := code.Verify(p.whole); err != nil || !ok {
		return errors.Join(errors.New("its content matches neither its ETag nor its parity: were files moved between drives?"), err)
	}
	return nil
}
