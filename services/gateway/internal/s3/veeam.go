package s3

import (
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
)

// Veeam's Smart Object Storage API (SOSAPI) reads these two virtual objects.
const (
	veeamFolder   = ".system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/"
	veeamSystem   = veeamFolder + "system.xml"
	veeamCapacity = veeamFolder + "capacity.xml"
)

// veeamSystemInfo recommends the same block size as MinIO, so that existing jobs see no change.
const veeamSystemInfo = `<SystemInfo><ProtocolVersion>"1.0"</ProtocolVersion><ModelName>"Hangar"</ModelName>` +
	`<ProtocolCapabilities><CapacityInfo>true</CapacityInfo><UploadSessions>false</UploadSessions><IAMSTS>false</IAMSTS></ProtocolCapabilities>` +
	`<SystemRecommendations><KbBlockSize>4096</KbBlockSize></SystemRecommendations></SystemInfo>`

// Space is the size, use and free space of a bucket, in bytes.
type Space struct{ Capacity, Used, Available int64 }

// readsVeeamFile reports whether a read of a missing object gets a virtual one. Visitors of a public
// bucket do not learn the free space.
func (c *call) readsVeeamFile() bool {
	return c.api.MinIO && c.key != nil && (c.at.key == veeamSystem || c.at.key == veeamCapacity)
}

func (a *API) veeamFile(c *call) (*httpd.Response, error) {
	space, err := a.Space(c.ctx, c.bucket)
	if err != nil {
		return nil, err
	}
	if space == nil {
		return nil, fail(noSuchKey, "")
	}

	text := veeamSystemInfo
	if c.at.key == veeamCapacity {
		text = fmt.Sprintf("<CapacityInfo><Capacity>%d</Capacity><Available>%d</Available><Used>%d</Used></CapacityInfo>", space.Capacity, space.Available, space.Used)
	}
	resp := c.respondBody(xmlType, []byte(xml.Header+text))
	resp.Set(hdrETag, fmt.Sprintf(`"%x"`, md5.Sum(resp.Body)))
	resp.Set("Last-Modified", a.Now().UTC().Format(http.TimeFormat))
	return resp, nil
}
