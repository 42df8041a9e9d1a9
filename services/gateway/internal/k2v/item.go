package k2v

import (
	"io"
	"net/http"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/shared/domain/causal"
)

// format is how a client takes the values of an item.
type format uint8

const (
	formatJSON   format = 1 << iota
	formatBinary        // a single value as it is
)

// accepted reads the Accept header.
func (c *call) accepted() (f format, err error) {
	none := true
	for _, h := range c.headers {
		if !strings.EqualFold(h.Name, "Accept") {
			continue
		}
		none = false
		for part := range strings.SplitSeq(h.Value, ",") {
			kind, _, _ := strings.Cut(part, ";")
			switch strings.ToLower(strings.TrimSpace(kind)) {
			case typeJSON:
				f |= formatJSON
			case typeBinary:
				f |= formatBinary
			case "*/*", "application/*":
				f |= formatJSON | formatBinary
			}
		}
	}
	if none {
		return formatJSON, nil
	}
	if f == 0 {
		return 0, fail(notAcceptable, "")
	}
	return f, nil
}

// itemResponse answers with an item in one of the formats that f allows.
func itemResponse(r *httpd.Request, f format, item *items.Item) *httpd.Response {
	status, kind, body := http.StatusOK, typeBinary, []byte(nil)
	switch {
	case f&formatBinary != 0 && len(item.Values) == 1:
		if v := item.Values[0]; v.Deleted {
			status = http.StatusNoContent
		} else {
			body = v.Data
		}
	case f&formatJSON != 0:
		kind, body = typeJSON, appendValues(nil, item.Values)
	default:
		status = http.StatusConflict
	}
	resp := response(r, status)
	resp.Set(hdrToken, item.Context.Token())
	resp.Set(hdrContentType, kind)
	resp.Body = body
	return resp
}

func (a *API) readItem(c *call) (*httpd.Response, error) {
	name, err := c.name()
	if err != nil {
		return nil, err
	}
	f, err := c.accepted()
	if err != nil {
		return nil, err
	}
	item, err := c.items.Read(c.ctx, name)
	if err != nil {
		return nil, err
	}
	return itemResponse(c.req, f, &item), nil
}

// token reads the causality token of the headers; nil without one.
func (c *call) token() (causal.Context, bool, error) {
	text, ok := c.header(hdrToken)
	if !ok {
		return nil, false, nil
	}
	t, err := parseToken(text)
	return t, true, err
}

func parseToken(text string) (causal.Context, error) {
	t, err := causal.ParseToken(text)
	if err != nil {
		return nil, fail(invalidToken, "")
	}
	return t, nil
}

func (a *API) insertItem(c *call) (*httpd.Response, error) {
	name, err := c.name()
	if err != nil {
		return nil, err
	}
	seen, _, err := c.token()
	if err != nil {
		return nil, err
	}
	body, err := c.body(items.MaxValueBytes)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	if err := c.items.Insert(c.ctx, items.Write{Name: name, Context: seen, Value: causal.Value{Data: data}}); err != nil {
		return nil, err
	}
	return response(c.req, http.StatusNoContent), nil
}

func (a *API) deleteItem(c *call) (*httpd.Response, error) {
	name, err := c.name()
	if err != nil {
		return nil, err
	}
	seen, given, err := c.token()
	if err != nil {
		return nil, err
	}
	if !given {
		return nil, fail(invalidRequest, "The header %s is missing: it says which values are to be deleted.", hdrToken)
	}
	if err := c.items.Insert(c.ctx, items.Write{Name: name, Context: seen, Value: causal.Value{Deleted: true}}); err != nil {
		return nil, err
	}
	return response(c.req, http.StatusNoContent), nil
}

func (a *API) readIndex(c *call) (*httpd.Response, error) {
	q := items.IndexSearch{Prefix: c.optional("prefix"), Start: c.optional("start"), End: c.optional("end")}
	if text := c.optional("limit"); text != nil {
		n, err := strconv.ParseUint(*text, 10, 64)
		if err != nil {
			return nil, fail(invalidRequest, "limit must be a number.")
		}
		q.Limit = &n
	}
	if text := c.optional("reverse"); text != nil {
		var err error
		if q.Reverse, err = strconv.ParseBool(*text); err != nil {
			return nil, fail(invalidRequest, "reverse must be true or false.")
		}
	}
	found, err := c.items.Index(c.ctx, c.at.ID, q)
	if err != nil {
		return nil, err
	}
	out := indexResponse{Prefix: q.Prefix, Start: q.Start, End: q.End, Limit: q.Limit, Reverse: q.Reverse,
		PartitionKeys: make([]indexEntry, len(found.Keys)), More: found.More}
	for i, k := range found.Keys {
		out.PartitionKeys[i] = indexEntry{k.Key, k.Entries, k.Conflicts, k.Values, k.Bytes}
	}
	if found.More {
		out.NextStart = &found.Next
	}
	return jsonResponse(c.req, out), nil
}

// optional is a parameter that may be missing. An empty one counts as missing, as
// it does to Garage: clients fill in all there are.
func (c *call) optional(name string) *string {
	if v := c.query.Get(name); v != "" {
		return &v
	}
	return nil
}
