package garage

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// hiddenVersions is the number of layouts that Garage's clients do not see. Hangar applies a layout at
// its first start, whereas scripts expect version 0 without roles, and then apply version 1.
const hiddenVersions = 1

// maxRewrittenBody limits the request bodies that are read before the Admin API has checked the token.
const maxRewrittenBody = 64 << 10

// node presents the four services of a server as one node, which has the id of the block node.
type node struct{ id, metaID, addr string }

// translator is an http.RoundTripper that passes each request to the Admin API, and rewrites it and its
// response for a client of Garage. After `hangar invite`, it shows the nodes as they are.
type translator struct {
	node   node
	server Server
}

// RoundTrip implements http.RoundTripper.
func (t *translator) RoundTrip(r *http.Request) (*http.Response, error) {
	oldStatus := r.URL.Path == "/v1/status"
	r = r.Clone(r.Context())
	if err := upgradeRequest(r); err != nil {
		return nil, err
	}
	alone := t.server.Alone()
	wrongVersion := false
	if alone {
		var err error
		if wrongVersion, err = t.rewriteRequest(r); err != nil {
			return nil, err
		}
	}

	resp, err := t.server.API.HTTP.Transport.RoundTrip(r)
	if err != nil || r.Method == http.MethodHead || !strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json") {
		return resp, err
	}
	answer, err := decode(resp.Body)
	_ = resp.Body.Close() // it has been read
	if err != nil {
		return nil, err
	}

	d, isObject := answer.(document)
	switch {
	case !isObject:
	case resp.StatusCode == http.StatusBadRequest && wrongVersion:
		d["message"] = "Invalid new layout version: pass the current version plus one"
	case resp.StatusCode != http.StatusOK:
		rewriteError(d)
	case alone:
		t.node.rewriteResponse(r.URL.Path, d)
	}

	if oldStatus && isObject && resp.StatusCode == http.StatusOK {
		d["node"] = t.node.id
	}

	text, err := json.MarshalIndent(ordered{answer}, "", "  ") // scripts search Garage's indented JSON with grep
	if err != nil {
		return nil, err
	}
	resp.Body = io.NopCloser(bytes.NewReader(text))
	resp.ContentLength = int64(len(text))
	resp.Header.Set("Content-Length", strconv.Itoa(len(text)))
	return resp, nil
}

// upgradeRequest translates the requests of set-up scripts that the Admin API would refuse. Two of them
// are Garage 1's.
func upgradeRequest(r *http.Request) error {
	switch r.Method + " " + r.URL.Path {
	case "GET /v1/status":
		r.URL.Path = "/v2/GetClusterStatus"
	case "POST /v1/layout":
		r.URL.Path = "/v2/UpdateClusterLayout"
		return rewriteBody(r, func(roles any) any { return document{"roles": roles} })
	case "POST /v1/bucket", "POST /v2/CreateBucket":
		return rewriteBody(r, dropEmptyAliases)
	}
	return nil
}

// dropEmptyAliases removes "localAliases": [], which Garage ignores and the Admin API takes for a typo.
func dropEmptyAliases(body any) any {
	d, _ := body.(document)
	if aliases, ok := d["localAliases"].([]any); ok && len(aliases) == 0 {
		delete(d, "localAliases")
	}
	return body
}

// rewriteRequest reports whether the request applies a layout version other than the next one. The
// Admin API refuses that, but its message has Hangar's numbers.
func (t *translator) rewriteRequest(r *http.Request) (wrongVersion bool, err error) {
	switch r.URL.Path {
	case "/v2/GetNodeInfo", "/v2/GetNodeStatistics":
		if which := r.URL.Query().Get("node"); which == "self" || which == "*" {
			r.URL.RawQuery = "node=" + t.node.id
		}
	case "/v2/UpdateClusterLayout":
		err = rewriteBody(r, t.node.addMetaRole)
	case "/v2/ApplyClusterLayout", "/v1/layout/apply":
		err = rewriteBody(r, func(body any) any {
			d, _ := body.(document)
			wrongVersion = uint64(add(d, "version", hiddenVersions)) != t.server.LayoutVersion()+1
			return body
		})
	}
	return wrongVersion, err
}

// rewriteBody changes a body that is valid JSON. The Admin API refuses any other.
func rewriteBody(r *http.Request, change func(any) any) error {
	if r.Body == nil {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(r.Body, maxRewrittenBody))
	_ = r.Body.Close() // it has been read
	if err != nil {
		return err
	}

	if body, invalid := decode(bytes.NewReader(text)); invalid == nil {
		if text, err = json.Marshal(change(body)); err != nil {
			return err
		}
	}
	r.Body = io.NopCloser(bytes.NewReader(text))
	r.ContentLength = int64(len(text))
	r.TransferEncoding = nil
	return nil
}

// addMetaRole repeats each change of the node's role for the metadata node.
func (n node) addMetaRole(body any) any {
	update, _ := body.(document)
	roles, _ := update["roles"].([]any)
	for _, entry := range roles {
		role, _ := entry.(document)
		if id, _ := role["id"].(string); strings.EqualFold(id, n.id) {
			same := maps.Clone(role)
			same["id"] = n.metaID
			roles = append(roles, same)
			update["roles"] = roles
		}
	}
	return body
}

// errorPhrases are the words for which scripts search Garage's error messages.
var errorPhrases = map[string]string{
	"BucketAlreadyExists": "Bucket already exists",
	"KeyAlreadyExists":    "Key already exists",
	"NoSuchBucket":        "Bucket not found",
	"NoSuchAccessKey":     "Access key not found",
}

func rewriteError(d document) {
	code, _ := d["code"].(string)
	message, _ := d["message"].(string)
	if phrase, ok := errorPhrases[code]; ok {
		d["message"] = phrase + " (" + message + ")"
	}
}

func (n node) rewriteResponse(path string, d document) {
	switch path {
	case "/v2/GetClusterStatus":
		n.rewriteStatus(d)
	case "/v2/GetClusterHealth", "/v1/health":
		rewriteHealth(d)
	case "/v2/GetClusterLayout", "/v2/UpdateClusterLayout", "/v2/RevertClusterLayout", "/v1/layout", "/v1/layout/revert":
		n.rewriteLayout(d)
	case "/v2/PreviewClusterLayoutChanges":
		n.rewritePlan(d, "newLayout")
	case "/v2/ApplyClusterLayout", "/v1/layout/apply":
		n.rewritePlan(d, "layout")
	case "/v2/GetClusterLayoutHistory":
		rewriteHistory(d)
	}
}

func (n node) rewriteStatus(status document) {
	assigned := add(status, "layoutVersion", -hiddenVersions) > 0
	var metadataPartition any
	for _, other := range objects(status, "nodes") {
		if other["id"] == n.metaID {
			metadataPartition = other["metadataPartition"]
		}
	}

	keep(status, "nodes", func(d document) bool { return d["id"] == n.id })
	for _, own := range objects(status, "nodes") {
		own["addr"] = n.addr
		own["metadataPartition"] = metadataPartition
		if !assigned {
			own["role"] = nil
		}
	}
}

func rewriteHealth(health document) {
	up := 0
	if health["storageNodesUp"] == health["storageNodes"] {
		up = 1
	}
	maps.Copy(health, document{"knownNodes": 1, "connectedNodes": 1, "storageNodes": 1, "storageNodesUp": up})
}

func (n node) rewriteLayout(layout document) {
	assigned := add(layout, "version", -hiddenVersions) > 0
	keep(layout, "roles", func(d document) bool { return assigned && d["id"] == n.id })
	keep(layout, "stagedRoleChanges", func(d document) bool { return d["id"] != n.metaID })
	if !assigned {
		layout["partitionSize"] = 0
	}
}

// rewritePlan rewrites a preview or an applied layout, which is in the named member.
func (n node) rewritePlan(plan document, member string) {
	if layout, ok := plan[member].(document); ok {
		n.rewriteLayout(layout)
		plan["message"] = []string{"One node stores all partitions, in one copy."}
	}
}

func rewriteHistory(history document) {
	add(history, "currentVersion", -hiddenVersions)
	add(history, "minAck", -hiddenVersions)
	keep(history, "versions", func(version document) bool {
		version["storageNodes"] = 1
		version["gatewayNodes"] = 0
		return add(version, "version", -hiddenVersions) > 0
	})
	versions, _ := history["versions"].([]any)
	slices.Reverse(versions) // the newest first
}
