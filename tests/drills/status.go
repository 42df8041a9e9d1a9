package drills

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// DroppedTombstones reads from the metrics of a process how many tombstones the process has dropped
// since its start. The parameter `ops` is the host:port of HANGAR_OPS_ADDR.
func DroppedTombstones(ctx context.Context, c *http.Client, ops string) (int, error) {
	metrics, err := fetch(ctx, c, "http://"+ops+"/metrics")
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(metrics, "\nhangar_meta_forgotten_rows_total ")
	value, _, _ := strings.Cut(rest, "\n")
	return strconv.Atoi(value)
}

func fetch(ctx context.Context, c *http.Client, url string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	resp, err := c.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return string(b), err
}

// DisksRedundant returns nil if all disks of a server are online and hold all of their data.
func DisksRedundant(admin string) error {
	lags := func(d adminv2.DiskStatus) bool { return d.State != "ok" && d.State != "failing" } // its errors are repaired
	var update adminv2.DiskUpdateState
	var health adminv2.ClusterHealth
	err := errors.Join(harness.AdminCall(admin, "POST", "/v2/UpdateDisks", adminv2.DiskUpdate{}, &update), harness.AdminCall(admin, "GET", "/v2/GetClusterHealth", nil, &health))
	if err == nil && (!update.Done || len(update.Warnings) > 0 || health.Disks == nil || slices.ContainsFunc(health.Disks.Disks, lags)) {
		return fmt.Errorf("the disks are not in sync: %+v, %+v", update, health.Disks)
	}
	return err
}
