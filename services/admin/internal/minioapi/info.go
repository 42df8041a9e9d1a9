package minioapi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/domain/fault"
)

// countTimeout bounds the counting of objects.
const countTimeout = 5 * time.Second

type (
	count struct {
		Count int64  `json:"count"`
		Error string `json:"error,omitempty"`
	}
	size struct {
		Size  int64  `json:"size"`
		Error string `json:"error,omitempty"`
	}
	server struct {
		State    string            `json:"state"`
		Endpoint string            `json:"endpoint"`
		Uptime   int64             `json:"uptime"`
		Version  string            `json:"version"`
		Network  map[string]string `json:"network"`
		Drives   []drive           `json:"drives"`
	}
	drive struct {
		Endpoint   string `json:"endpoint"`
		Path       string `json:"path"`
		State      string `json:"state"`
		TotalSpace int64  `json:"totalspace"`
		UsedSpace  int64  `json:"usedspace"`
		FreeSpace  int64  `json:"availspace"`
	}
	backend struct {
		Type         string `json:"backendType"`
		OnlineDisks  int    `json:"onlineDisks"`
		OfflineDisks int    `json:"offlineDisks"`
	}
)

// MinIO's names for the states of servers and drives.
const (
	online, offline = "online", "offline"
	driveWorks      = "ok"
)

// info describes the cluster. It reports the backend type Erasure, because mc shows drives only for
// that type. The response lists no erasure sets, so mc omits the table of erasure sets.
func info(c *call) (any, error) {
	c.Ops.Fleet.Refresh(c.ctx, fleet.Recent)
	ctx, cancel := context.WithTimeout(c.ctx, countTimeout)
	defer cancel()

	counted := c.Ops.Reports.Statistics(ctx)
	out := struct {
		Mode         string   `json:"mode"`
		Region       string   `json:"region"`
		SQSARN       []string `json:"sqsARN,omitempty"`
		DeploymentID string   `json:"deploymentID"`
		Buckets      count    `json:"buckets"`
		Objects      count    `json:"objects"`
		Usage        size     `json:"usage"`
		Backend      backend  `json:"backend"`
		Servers      []server `json:"servers"`
	}{Mode: online, Region: c.view.Cluster.Region, DeploymentID: c.view.Cluster.ID, Buckets: count{Count: int64(counted.Buckets)}, Servers: c.servers()}

	if counted.Objects == nil {
		const late = "the objects could not be counted in time"
		out.Objects.Error, out.Usage.Error = late, late
	} else {
		out.Objects.Count, out.Usage.Size = counted.Objects.Count, counted.Objects.Bytes
	}

	out.Backend = backendOf(out.Servers)
	out.SQSARN = c.targetARNs()
	return out, nil
}

// targetARNs returns the ARNs of the event targets in MinIO's format, in which the default region
// is empty.
func (c *call) targetARNs() (arns []string) {
	region := c.view.Cluster.Region
	if region == "us-east-1" {
		region = ""
	}
	for _, target := range c.Ops.Notifications.Targets(c.ctx) {
		kind, name, _ := strings.Cut(target, ":")
		arns = append(arns, "arn:minio:sqs:"+region+":"+name+":"+kind)
	}
	return arns
}

func backendOf(servers []server) backend {
	b := backend{Type: "Erasure"}
	for _, s := range servers {
		for _, d := range s.Drives {
			if d.State == driveWorks {
				b.OnlineDisks++
			} else {
				b.OfflineDisks++
			}
		}
	}
	return b
}

// servers groups the cluster's processes by host, and describes each host as a MinIO server.
func (c *call) servers() []server {
	on := map[string]*server{}
	for _, n := range c.Ops.Fleet.Cached() {
		s := on[n.Hostname]
		if s == nil {
			s = &server{State: offline, Endpoint: n.Hostname, Drives: []drive{}}
			on[n.Hostname] = s
		}
		if n.Service == ops.ServiceGateway && n.Addr != "" {
			s.Endpoint = n.Addr
		}
		if n.Up {
			s.State = online
			s.Version = cmp.Or(s.Version, n.Version)
			s.Uptime = max(s.Uptime, int64(c.Ops.Now().Sub(n.Started)/time.Second))
		}
		s.Drives = append(s.Drives, drives(n)...)
	}

	all := make([]server, 0, len(on))
	for _, name := range slices.Sorted(maps.Keys(on)) {
		s := on[name]
		s.Network = map[string]string{s.Endpoint: s.State}
		for i := range s.Drives {
			s.Drives[i].Endpoint = s.Endpoint + s.Drives[i].Path
		}
		all = append(all, *s)
	}
	return all
}

// drives describes a node's block directories as MinIO drives.
func drives(n ops.Node) (all []drive) {
	for _, d := range n.Directories {
		shown := drive{Path: d.Path, State: driveWorks, TotalSpace: d.TotalBytes, UsedSpace: d.TotalBytes - d.FreeBytes, FreeSpace: d.FreeBytes}
		if !n.Up {
			shown.State = offline
		} else if d.State == "failing" {
			shown.State = "faulty"
		}
		all = append(all, shown)
	}
	return all
}

func storage(c *call) (any, error) {
	c.Ops.Fleet.Refresh(c.ctx, fleet.Recent)
	all := []drive{}
	for _, s := range c.servers() {
		all = append(all, s.Drives...)
	}
	return struct {
		Disks   []drive
		Backend struct{ Type string }
	}{all, struct{ Type string }{"Erasure"}}, nil
}

// usage reports the object count and size of each bucket.
func usage(c *call) (any, error) {
	type used struct {
		Size    int64 `json:"size"`
		Objects int64 `json:"objectsCount"`
	}
	out := struct {
		LastUpdate   time.Time       `json:"lastUpdate"`
		Objects      int64           `json:"objectsCount"`
		Size         int64           `json:"objectsTotalSize"`
		BucketsCount int             `json:"bucketsCount"`
		Buckets      map[string]used `json:"bucketsUsageInfo"`
	}{LastUpdate: c.Ops.Now().UTC(), Buckets: map[string]used{}}

	for _, id := range c.view.BucketIDs() {
		u, err := c.Ops.Reports.Usage(c.ctx, id)
		if err != nil {
			return nil, fault.Wrap(fault.Unavailable, err, "the buckets could not be counted")
		}
		name := c.view.BucketLabel(id)
		out.Buckets[name] = used{u.Objects.Bytes, u.Objects.Count}
		out.Objects, out.Size, out.BucketsCount = out.Objects+u.Objects.Count, out.Size+u.Objects.Bytes, out.BucketsCount+1
	}
	return out, nil
}
