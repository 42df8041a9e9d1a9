package k2v

import (
	"net/http"
	"net/url"
	"slices"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/internal/access"
)

// route is one operation of the API.
type route struct {
	// op is the specification's name of it, used for spans and metrics.
	op   string
	need access.Need
	// action is what policies call it.
	action string
	// each says that a batch names partition keys, and asks for each.
	each bool
	// polls says that the answer has items in it, as that of a read.
	polls bool
	// looks says that the operation shows what is there, and decides nothing by it.
	looks  bool
	serve  func(a *API, c *call) (*httpd.Response, error)
	params []string
}

// selector finds a route: the method, whether there is a partition key, and the
// keyword in the query ("" for none).
type selector struct {
	method  string
	item    bool
	keyword string
}

// The actions that other operations come to as well: a poll reads, and a batch may delete.
const readAction, deleteAction = "k2v:ReadItem", "k2v:DeleteItem"

var (
	readBatch = &route{op: "ReadBatch", looks: true, action: readAction, each: true, need: access.Read, serve: (*API).readBatch}
	pollRange = &route{op: "PollRange", action: "k2v:PollRange", polls: true, need: access.Read, serve: (*API).pollRange}
)

// routes is the whole API.
var routes = map[selector]*route{
	{http.MethodGet, true, ""}: {op: "ReadItem", looks: true, action: readAction, need: access.Read, serve: (*API).readItem, params: []string{"sort_key"}},
	{http.MethodGet, true, "causality_token"}: {op: "PollItem", action: "k2v:PollItem", polls: true, need: access.Read, serve: (*API).pollItem,
		params: []string{"sort_key", "timeout"}},
	{http.MethodPut, true, ""}:    {op: "InsertItem", action: "k2v:InsertItem", need: access.Write, serve: (*API).insertItem, params: []string{"sort_key"}},
	{http.MethodDelete, true, ""}: {op: "DeleteItem", action: deleteAction, need: access.Write, serve: (*API).deleteItem, params: []string{"sort_key"}},
	{http.MethodGet, false, ""}: {op: "ReadIndex", looks: true, action: "k2v:ReadIndex", need: access.Read, serve: (*API).readIndex,
		params: []string{"prefix", "start", "end", "limit", "reverse"}},
	{http.MethodPost, false, ""}:          {op: "InsertBatch", action: "k2v:InsertItem", each: true, need: access.Write, serve: (*API).insertBatch},
	{http.MethodPost, false, "delete"}:    {op: "DeleteBatch", action: deleteAction, each: true, need: access.Write, serve: (*API).deleteBatch},
	{http.MethodPost, false, "search"}:    readBatch,
	{MethodSearch, false, ""}:             readBatch,
	{http.MethodPost, true, "poll_range"}: pollRange,
	{MethodSearch, true, "poll_range"}:    pollRange,
}

// preflight answers browsers that ask before a request.
var preflight = &route{op: "Preflight", serve: (*API).preflight}

// keywords are the parameters that name an operation.
var keywords = []string{"causality_token", "delete", "search", "poll_range"}

// findRoute picks the operation. Parameters that it does not have are passed over, as
// Garage does.
func findRoute(method string, item bool, q url.Values) (*route, error) {
	s := selector{method: method, item: item}
	for _, k := range keywords {
		if !q.Has(k) {
			continue
		}
		if s.keyword != "" {
			return nil, fail(invalidRequest, "The query names two operations, %q and %q.", s.keyword, k)
		}
		s.keyword = k
	}
	r := routes[s]
	if r == nil {
		return nil, notARoute(s)
	}
	for name, values := range q {
		if known := name == s.keyword || slices.Contains(r.params, name); known && len(values) > 1 {
			return nil, fail(invalidRequest, "The parameter %q is given more than once.", name)
		}
	}
	return r, nil
}

// notARoute says what there is instead.
func notARoute(s selector) error {
	for other := range routes {
		if other.method == s.method {
			if s.item {
				return fail(invalidRequest, "There is no such operation on a partition key.")
			}
			return fail(invalidRequest, "There is no such operation on a bucket; is the partition key missing in the path?")
		}
	}
	return fail(methodNotAllowed, "")
}
