package events

import (
	"cmp"
	"maps"
	"net/url"

	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/record"
)

// MinIODetails holds the fields of a change that appear only in MinIO's message format. This is a
// stored format.
type MinIODetails struct {
	// User is the parent user of a service account or of temporary credentials.
	User string `json:"user,omitempty"`
	// Agent is the client's User-Agent, and Endpoint is the URL of the gateway that the client
	// called.
	Agent    string `json:"agent,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`
	// Headers holds the object's standard HTTP headers under lower-case names. The map includes
	// Content-Type only if the object has the default content type.
	Headers map[string]string `json:"headers,omitempty"`
}

// maxAgentBytes bounds the User-Agent in a pending event.
const maxAgentBytes = 256

// source describes the client in MinIO's records.
type source struct {
	Host      string `json:"host"`
	Port      string `json:"port"`
	UserAgent string `json:"userAgent"`
}

// expiryAgent is the User-Agent by which MinIO's records mark a lifecycle expiration.
const expiryAgent = "Internal: [ILM-Expiry]"

func (o *Occasion) minioDetails() *MinIODetails {
	if o.Expired {
		return &MinIODetails{Agent: expiryAgent}
	}
	return &MinIODetails{User: o.User, Agent: o.Agent[:min(len(o.Agent), maxAgentBytes)], Endpoint: o.Endpoint}
}

func standardHeaders(m *record.Metadata) map[string]string {
	headers := map[string]string{}
	if m.ContentType == "" && m.Seal == "" {
		headers["content-type"] = "binary/octet-stream"
	}
	for name, value := range map[string]string{
		"cache-control": m.CacheControl, "content-disposition": m.ContentDisposition, "content-encoding": m.ContentEncoding,
		"content-language": m.ContentLanguage, "expires": m.Expires,
	} {
		if value != "" {
			headers[name] = value
		}
	}
	return headers
}

// toMinIO converts r, the record of the change c, from Amazon's format to MinIO's.
func (p *Place) toMinIO(r *Record, key string, c *Change) {
	details := cmp.Or(c.MinIO, &MinIODetails{})
	r.EventVersion = "2.0"
	r.EventSource = "minio:s3"
	r.Name = setting.MinIOEvent(c.Event)

	// Messages for watching clients may omit the requester's identity. In such a message the
	// principal stays empty, because Amazon's default would attribute the change to the service
	// itself.
	principal := cmp.Or(details.User, c.Key)
	r.User.Principal, r.S3.Bucket.Owner.Principal = principal, principal
	r.RequestParameters = map[string]string{"principalId": principal, "region": p.Region, "sourceIPAddress": c.Address}
	r.ResponseElements["x-minio-deployment-id"], r.ResponseElements["x-minio-origin-endpoint"] = p.Owner, details.Endpoint
	r.Source = &source{Host: c.Address, UserAgent: details.Agent}
	o := &r.S3.Object
	o.Key = key
	if !p.Watched {
		o.Key = url.QueryEscape(key)
	}

	if c.Size == 0 {
		o.Size = nil
	}
	o.ContentType = cmp.Or(c.ContentType, details.Headers["content-type"])
	if o.ContentType != "" {
		o.Metadata["content-type"] = o.ContentType
	}
	maps.Copy(o.Metadata, details.Headers)
}
