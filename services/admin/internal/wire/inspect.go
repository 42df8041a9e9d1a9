package wire

import (
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/inspect"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/record"
)

// DescribeVersion writes a version.
func DescribeVersion(v inspect.Version) adminv2.ObjectVersion {
	v.Encrypted, v.Headers, v.Blocks = v.Metadata.Lock+v.Metadata.Seal != "", headers(v.Metadata), NonNil(v.Blocks)
	return v.ObjectVersion
}

// headers writes metadata as the headers of S3 that it came in.
func headers(m record.Metadata) [][2]string {
	out := [][2]string{}
	for _, h := range [][2]string{
		{"content-type", m.ContentType}, {"cache-control", m.CacheControl}, {"content-disposition", m.ContentDisposition},
		{"content-encoding", m.ContentEncoding}, {"content-language", m.ContentLanguage}, {"expires", m.Expires},
		{"x-amz-website-redirect-location", m.WebsiteRedirect}, {"x-amz-storage-class", m.StorageClass},
	} {
		if h[1] != "" {
			out = append(out, h)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.User)) {
		out = append(out, [2]string{"x-amz-meta-" + strings.ToLower(name), m.User[name]})
	}
	return out
}
