package minioapi

import (
	"cmp"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

// quota is MinIO's description of a bucket's size limit. Clients read the limit from either Quota
// or Size.
type quota struct {
	Quota    uint64 `json:"quota"`
	Size     uint64 `json:"size"`
	Rate     uint64 `json:"rate"`
	Requests uint64 `json:"requests"`
	Type     string `json:"quotatype,omitempty"`
}

func setQuota(c *call, b *catalog.Bucket) (any, error) {
	in, err := body[quota](c)
	if err != nil {
		return nil, err
	}
	if in.Rate > 0 || in.Requests > 0 {
		return nil, fault.New(fault.NotImplemented, "Hangar's bucket quotas limit the size, not the number or rate of requests")
	}

	change := setting.Change{Name: "maxBytes"}
	if most := cmp.Or(in.Size, in.Quota); most > 0 {
		if change, err = setting.Of(change.Name, most); err != nil {
			return nil, err
		}
	}
	_, err = c.Ops.Buckets.Set(c.ctx, b.ID, []setting.Change{change})
	return nil, err
}

func getQuota(c *call, b *catalog.Bucket) (any, error) {
	if b.MaxBytes == nil {
		return quota{}, nil
	}
	most := uint64(max(*b.MaxBytes, 0))
	return quota{Quota: most, Size: most, Type: "hard"}, nil
}
