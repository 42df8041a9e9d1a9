// Package supportbundle collects a store's state into a zip archive that holds no secret, for a bug
// report or a request for help. It calls only operations that a read-only token may call, and
// redacts their responses as well.
package supportbundle

import (
	"archive/zip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// concurrency is the number of parts that are fetched at once, and partTimeout bounds each.
	concurrency = 4
	partTimeout = 40 * time.Second
	// maxListed bounds the buckets and the access keys.
	maxListed = "200"
	// maxChanges bounds the entries of the audit log.
	maxChanges = 1000
)

// Options configure Write.
type Options struct {
	API *adminclient.Client
	// Version is the release of this binary, and Environ its environment.
	Version string
	Environ []string
}

// part is one file of the archive.
type part struct {
	name  string
	fetch func(context.Context, *adminclient.Client) ([]byte, error)
}

func answerOf[T any](name string, op adminclient.Op[T]) part {
	return part{name + ".json", func(ctx context.Context, c *adminclient.Client) ([]byte, error) {
		a, err := c.Call(ctx, op.Request)
		if err != nil {
			return nil, err
		}
		return redactJSON(a.JSON)
	}}
}

// latestChanges follows the audit log, which is listed oldest first, to its end.
func latestChanges(since time.Time) part {
	first := adminclient.ListAuditEntries.With("since", since.UTC().Format(time.RFC3339))
	return part{"changes.json", func(ctx context.Context, c *adminclient.Client) ([]byte, error) {
		latest := adminv2.AuditEntries{Entries: []audit.Entry{}}
		op := first
		for {
			page, err := op.Fetch(ctx, c)
			if err != nil {
				return nil, err
			}
			latest.Entries = append(latest.Entries, page.Entries...)
			latest.Entries = latest.Entries[max(len(latest.Entries)-maxChanges, 0):]
			if page.Next == "" {
				break
			}
			op = first.With("after", page.Next)
		}

		text, err := json.Marshal(latest)
		if err != nil {
			return nil, err
		}
		return redactJSON(text)
	}}
}

func parts(now time.Time) []part {
	const allNodes = "*"
	requests := func(kind string) part {
		return answerOf("requests-"+kind, adminclient.ListRequests.With("kind", kind).With("limit", "200"))
	}
	return []part{
		answerOf("health", adminclient.GetClusterHealth),
		answerOf("status", adminclient.GetClusterStatus),
		answerOf("statistics", adminclient.GetClusterStatistics),
		answerOf("last-day", adminclient.GetClusterHistory),
		answerOf("layout", adminclient.GetClusterLayout),
		answerOf("layout-history", adminclient.GetClusterLayoutHistory),
		answerOf("machines", adminclient.ListMachines),
		answerOf("nodes", adminclient.GetNodeInfo.With("node", allNodes)),
		answerOf("node-statistics", adminclient.GetNodeStatistics.With("node", allNodes)),
		answerOf("workers", adminclient.ListWorkers(adminv2.WhichWorkers{}).With("node", allNodes)),
		answerOf("worker-settings", adminclient.GetWorkerVariable(adminv2.WhichVariable{}).With("node", allNodes)),
		answerOf("block-errors", adminclient.ListBlockErrors.With("node", allNodes)),
		answerOf("buckets", adminclient.ListBucketsInfo.With("limit", maxListed)),
		answerOf("keys", adminclient.ListKeys.With("limit", maxListed)),
		answerOf("encryption", adminclient.GetSealStatus),
		answerOf("backups", adminclient.GetBackupStatus),
		answerOf("replication", adminclient.GetReplicationStatus),
		answerOf("events", adminclient.ListEventRoutes),
		latestChanges(now.AddDate(0, 0, -2)),
		requests(audit.KindFailed),
		requests(audit.KindSlow),
		{"metrics.txt", func(ctx context.Context, c *adminclient.Client) ([]byte, error) {
			text, _, err := c.Raw(ctx, adminclient.Request{Method: http.MethodGet, Operation: "Metrics", Path: "/metrics"})
			return []byte(redactText(string(text))), err
		}},
	}
}

const readme = `Hangar support bundle, written %s by hangar %s on %s/%s.

It holds no secret keys, tokens, passwords or object content. It does hold the names of hosts,
buckets, objects, access keys and people, and network addresses.

settings.txt has the environment of the command, which is the server's only if both share it.
The servers' logs are not included.
`

// Write writes the archive. A part that cannot be fetched is named in the archive and in the first
// result, because a bundle is most needed while the store is broken.
func Write(ctx context.Context, w io.Writer, o Options) (missing []string, err error) {
	now := time.Now()
	all := parts(now)
	contents, failures := make([][]byte, len(all)), make([]error, len(all))
	parallel.For(concurrency, len(all), func(i int) {
		ctx, cancel := context.WithTimeout(ctx, partTimeout)
		defer cancel()
		contents[i], failures[i] = all[i].fetch(ctx, o.API)
	})
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	archive := zip.NewWriter(w)
	add := func(name string, content []byte) {
		file, failed := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: now})
		if failed == nil {
			_, failed = file.Write(content)
		}
		err = errors.Join(err, failed)
	}

	add("README.txt", fmt.Appendf(nil, readme, now.Format(time.RFC3339), o.Version, runtime.GOOS, runtime.GOARCH))
	add("settings.txt", settings(o.Environ))
	var reasons []string
	for i, p := range all {
		if failures[i] == nil {
			add(p.name, contents[i])
			continue
		}
		missing = append(missing, p.name)
		reasons = append(reasons, fmt.Sprintf("%s: %s\n", p.name, redactText(failures[i].Error())))
	}
	if len(missing) > 0 {
		add("missing.txt", []byte(strings.Join(reasons, "")))
	}
	return missing, errors.Join(err, archive.Close())
}
