package k2v

import (
	"net/http"
	"slices"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
)

// Limits of bodies, in bytes.
const (
	maxWritesBytes   = 16 << 20
	maxSearchesBytes = 4 << 20
	maxPollBytes     = 64 << 10
)

func (a *API) insertBatch(c *call) (*httpd.Response, error) {
	body, err := c.body(maxWritesBytes)
	if err != nil {
		return nil, err
	}
	var writes []items.Write
	err = decodeList(body, items.MaxBatchWrites, func(i int, in *insertRequest) error {
		w, err := in.write(i)
		if err != nil {
			return err
		}
		writes = append(writes, w)
		if w.Value.Deleted {
			return c.mayUse(deleteAction, w.Partition)
		}
		return c.mayUse(c.route.action, w.Partition)
	})
	if err != nil {
		return nil, err
	}
	if err := c.items.InsertBatch(c.ctx, c.at.ID, writes); err != nil {
		return nil, err
	}
	return response(c.req, http.StatusNoContent), nil
}

func (in *insertRequest) write(i int) (w items.Write, err error) {
	switch {
	case in.Partition == nil:
		return w, fail(invalidRequest, "Item %d of the batch has no pk.", i+1)
	case in.Sort == nil:
		return w, fail(invalidRequest, "Item %d of the batch has no sk.", i+1)
	case !in.Value.given:
		return w, fail(invalidRequest, "Item %d of the batch has no v: null deletes.", i+1)
	}
	w.Partition, w.Sort, w.Value = *in.Partition, *in.Sort, in.Value.Value
	if in.Token != nil {
		if w.Context, err = parseToken(*in.Token); err != nil {
			return w, fail(invalidToken, "Item %d of the batch: invalid causality token.", i+1)
		}
	}
	return w, nil
}

// searches reads the ranges of a batch.
func searches(c *call, deleting bool) (all []items.Search, err error) {
	body, err := c.body(maxSearchesBytes)
	if err != nil {
		return nil, err
	}
	err = decodeList(body, items.MaxBatchSearches, func(i int, in *readRequest) error {
		switch {
		case deleting && in.foreign():
			return fail(invalidRequest, "A deletion does not accept limit, reverse, conflictsOnly or tombstones: ignoring them would delete more than intended.")
		case in.Partition == nil:
			return fail(invalidRequest, "Search %d of the batch has no partitionKey.", i+1)
		}
		if err := c.mayUse(c.route.action, *in.Partition); err != nil {
			return err
		}
		all = append(all, items.Search{Partition: *in.Partition, Prefix: in.Prefix, Start: in.Start, End: in.End, Limit: in.Limit, Reverse: in.Reverse,
			Single: in.Single, Conflicts: in.Conflicts, Tombstones: in.Tombstones})
		return nil
	})
	return all, err
}

func (a *API) readBatch(c *call) (*httpd.Response, error) {
	all, err := searches(c, false)
	if err != nil {
		return nil, err
	}
	if err := c.memory.ReserveAnswer(c.ctx, answerMemory(all)); err != nil {
		return nil, err
	}
	room := items.NewRoom()
	found := make([]items.Found, len(all))
	for i, q := range all {
		if found[i], err = c.items.Search(c.ctx, c.at.ID, q, &room); err != nil {
			return nil, err
		}
	}
	return encodedResponse(c.req, encodeFound(all, found)), nil
}

// answerMemory is what an answer may need: its values, and their JSON.
func answerMemory(all []items.Search) int64 {
	large := func(q items.Search) bool { return !q.Single && (q.Limit == nil || *q.Limit > 16) }
	if len(all) > 64 || slices.ContainsFunc(all, large) {
		return items.AnswerMemory
	}
	return 0
}

func (a *API) deleteBatch(c *call) (*httpd.Response, error) {
	all, err := searches(c, true)
	if err != nil {
		return nil, err
	}
	deleted, err := c.items.DeleteBatch(c.ctx, c.at.ID, all)
	if err != nil {
		return nil, err
	}
	out := make([]deleteResponse, len(all))
	for i, q := range all {
		out[i] = deleteResponse{Partition: q.Partition, Prefix: q.Prefix, Start: q.Start, End: q.End, Single: q.Single, Deleted: deleted[i]}
	}
	return jsonResponse(c.req, out), nil
}
