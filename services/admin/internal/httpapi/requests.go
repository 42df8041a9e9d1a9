package httpapi

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
)

// The default and the maximum of the requests in a response.
const defaultRequests, maxRequests = 50, 200

// requestOperations returns the operations for the request record and the live view.
func requestOperations(since, until, bucket openapi.Parameter) []operation {
	filter := []openapi.Parameter{
		bucket, ofPrefix,
		{Name: "who", Summary: "Only this access key or admin token (id or name), person, or address."},
		{Name: "operation", Summary: "Only operations with this name prefix."},
		{Name: "status", Summary: "Only this HTTP status (503), class (5xx) or error code (NoSuchKey)."},
		{Name: "kind", Summary: "Only requests that are failed, denied, slow or deleted."},
	}
	return []operation{
		read("ListRequests", tagCluster, "Failed, denied, slow and deleting requests, newest first. A page may be empty although others follow. An extension.", listRequests,
			append(slices.Clip(filter), since, until,
				openapi.Parameter{Name: "requestId", Summary: "Only the request with this x-amz-request-id."},
				openapi.Parameter{Name: "limit", Type: "integer", Summary: "The number of requests to return, up to 200; 50 if it is absent."})...),
		read("WatchRequests", tagCluster, "All requests that have ended since the previous call. The first call starts a live view, and each further call waits a second. An extension.", watchRequests,
			append(slices.Clip(filter), openapi.Parameter{Name: "watch", Summary: "The field watch of the previous response."})...),
	}
}

var statusFilter = regexp.MustCompile(`^([1-5](\d\d|xx|XX)|[A-Za-z][A-Za-z0-9]*)?$`)

func requestFilter(c call) (audit.Filter, error) {
	f := audit.Filter{
		Who: c.Query("who"), Bucket: c.Query("bucket"), Prefix: c.Query("prefix"), Operation: c.Query("operation"),
		Status: c.Query("status"), Kind: c.Query("kind"),
	}
	if !slices.Contains([]string{"", audit.KindFailed, audit.KindDenied, audit.KindSlow, audit.KindDeleted}, f.Kind) {
		return f, invalid("the parameter kind must be failed, denied, slow or deleted")
	}
	if !statusFilter.MatchString(f.Status) {
		return f, invalid("the status must be a number such as 503, a class such as 5xx, or an error code such as NoSuchKey")
	}
	return f, nil
}

func listRequests(c call) (out adminv2.Requests, err error) {
	s := activity.Search{}
	if s.Filter, err = requestFilter(c); err != nil {
		return out, err
	}
	if s.Filter.Since, s.Filter.Until, err = timeRange(c); err != nil {
		return out, err
	}
	s.Filter.ID = strings.TrimSpace(c.Query("requestId"))
	s.Limit, err = strconv.Atoi(c.Query("limit", strconv.Itoa(defaultRequests)))
	if err != nil || s.Limit < 1 || s.Limit > maxRequests {
		return out, invalid("the parameter limit must be between 1 and " + strconv.Itoa(maxRequests))
	}
	return c.s.ops.Reports.Requests(c.ctx, s), nil
}

func watchRequests(c call) (out adminv2.WatchedRequests, err error) {
	w := activity.Watch{ID: c.Query("watch")}
	if w.Filter, err = requestFilter(c); err != nil {
		return out, err
	}
	return c.s.ops.Reports.WatchRequests(c.ctx, w), nil
}
