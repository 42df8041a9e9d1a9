package s3_test

import (
	"log/slog"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/objects/objectstest"
	"hangar.example/hangar.git/services/gateway/internal/quota"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// storeConfig has the settings of the object store that these tests vary.
type storeConfig struct {
	MinPartBytes int64
	Seals        *seal.Ring
	Versioning   func(object.BucketID) objects.Versioning
	Limits       func(object.BucketID) quota.Limits
}

func newStore(rows metaapi.Rows, blocks blockapi.Store, log *slog.Logger, c storeConfig) *objects.Service {
	s := new(objectstest.Stub[objects.Versioning])
	s.Answers.Versioning = c.Versioning
	s.Answers.Limits = c.Limits
	return objects.New(rows, blocks, log, objects.Config{
		Buckets: s, Cluster: s, Clock: s, Events: s, Remotes: s, Watchers: s, MinPartBytes: c.MinPartBytes, Seals: c.Seals,
	})
}
