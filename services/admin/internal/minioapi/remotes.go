package minioapi

import (
	"net/url"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// remoteTarget is a replication target in the format of mc replicate.
type remoteTarget struct {
	SourceBucket string `json:"sourcebucket"`
	Endpoint     string `json:"endpoint"`
	Credentials  struct {
		AccessKey string `json:"accessKey,omitempty"`
		SecretKey string `json:"secretKey,omitempty"`
	} `json:"credentials"`
	TargetBucket string `json:"targetbucket"`
	Secure       bool   `json:"secure"`
	Path         string `json:"path,omitempty"`
	API          string `json:"api,omitempty"`
	ARN          string `json:"arn,omitempty"`
	Type         string `json:"type"`
	Region       string `json:"region,omitempty"`
	// Bandwidth is in bytes per second; 0 means no limit.
	Bandwidth  int64     `json:"bandwidthlimit,omitempty"`
	Sync       bool      `json:"replicationSync"`
	Online     bool      `json:"isOnline"`
	LastOnline time.Time `json:"lastOnline"`
}

const forReplication = "replication"

func setRemoteTarget(c *call, b *catalog.Bucket) (any, error) {
	in, err := body[remoteTarget](c)
	switch {
	case err != nil:
		return nil, err
	case in.Type != forReplication || in.Sync || in.Path == "off":
		return nil, fault.New(fault.NotImplemented, "Hangar replicates asynchronously, with path-style requests: omit --sync and --path")
	}

	at := url.URL{Scheme: "http", Host: in.Endpoint, Path: in.TargetBucket}
	if in.Secure {
		at.Scheme = "https"
	}

	change := adminv2.ReplicationTargetChange{URL: at.String(), Region: in.Region}
	if in.Credentials.SecretKey != "" { // an update sends the target back as it was listed, without its secret
		change.AccessKeyID, change.SecretAccessKey = in.Credentials.AccessKey, in.Credentials.SecretKey
	}
	if in.Bandwidth > 0 {
		change.Limit = &allowance.Line{Send: allowance.Rate{BitsPerSecond: new(8 * in.Bandwidth)}}
	} else if c.in.Query.Has("bandwidth") {
		change.Limit = &allowance.Line{}
	}

	set, err := c.Ops.Remotes.SetRemote(c.ctx, b.ID, change)
	if err != nil {
		return nil, err
	}
	return set.Remote.ARN(), nil
}

func listRemoteTargets(c *call, b *catalog.Bucket) (any, error) {
	all := []remoteTarget{}
	for i := range b.Remotes {
		r := &b.Remotes[i]
		route, err := c.Ops.Remotes.Route(b, r)
		if err != nil {
			return nil, err
		}

		state, err := route.State(c.ctx)
		if err != nil {
			return nil, err
		}

		scheme, host, _ := strings.Cut(r.Endpoint, "://")
		t := remoteTarget{
			SourceBucket: c.arg("bucket"), Endpoint: host, TargetBucket: r.Bucket, Secure: scheme == "https", Path: "on", API: "s3v4",
			ARN: r.ARN(), Type: forReplication, Region: r.Region, Online: state.Problem == "", LastOnline: state.Since,
		}
		t.Credentials.AccessKey = r.KeyID
		if r.Limit.Send.BitsPerSecond != nil {
			t.Bandwidth = *r.Limit.Send.BitsPerSecond / 8
		}
		all = append(all, t)
	}
	return all, nil
}

func removeRemoteTarget(c *call, b *catalog.Bucket) (any, error) {
	r := b.Destination(c.arg("arn"))
	if r == nil {
		return nil, fault.New(fault.Invalid, "the bucket has no such remote target")
	}
	// mc asks to remove the replication target after each rule that it removes. A target that still
	// has other rules is kept.
	_, err := c.Ops.Remotes.RemoveRemote(c.ctx, b.ID, r.ID, false)
	if fault.Is(err, fault.Conflict) {
		err = nil
	}
	return noContent{}, err
}
