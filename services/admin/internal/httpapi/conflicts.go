package httpapi

import (
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func readFormerContent(c call, in adminv2.FormerContentRequest) (adminv2.FormerContent, error) {
	return c.s.ops.Recovery.ReadFormer(c.ctx, in)
}
