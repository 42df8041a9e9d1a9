package lifetime

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/client/k2v"
)

const (
	queuePartition = "queue"
	queueBatch     = 10
	queueLength    = 30
)

// queue is a K2V partition with numbered items, and its model. Items from head to tail exist. After an
// error, the same batch is sent again, and until then its items may or may not exist.
type queue struct {
	client     *k2v.Client
	head, tail int
	failed     bool
}

func itemKey(number int) string { return fmt.Sprintf("%09d", number) }

// step appends a batch, or removes the oldest one if the queue is full.
func (q *queue) step(ctx context.Context) error {
	var err error
	end := &q.tail
	if q.tail-q.head >= queueLength {
		end = &q.head
		_, err = q.client.DeleteBatch(ctx, k2v.Query{PartitionKey: queuePartition, End: itemKey(q.head + queueBatch)})
	} else {
		var batch []k2v.Insert
		for i := range queueBatch {
			key := itemKey(q.tail + i)
			batch = append(batch, k2v.Insert{PartitionKey: queuePartition, SortKey: key, Value: []byte(key)})
		}
		err = q.client.InsertBatch(ctx, batch)
	}

	q.failed = err != nil
	if err == nil {
		*end += queueBatch
	}
	return err
}

// reset empties the queue.
func (q *queue) reset(ctx context.Context) error {
	q.head = q.tail
	q.failed = false
	_, err := q.client.DeleteBatch(ctx, k2v.Query{PartitionKey: queuePartition})
	return err
}

func (q *queue) check(ctx context.Context) error {
	if q.failed {
		if err := q.step(ctx); err != nil {
			return err
		}
	}

	next := q.head
	for item, err := range q.client.Items(ctx, k2v.Query{PartitionKey: queuePartition}) {
		if err != nil {
			return err
		}
		if want := itemKey(next); item.SortKey != want || len(item.Values) == 0 || string(item.Values[0]) != want {
			return fmt.Errorf("K2V queue: got item %s with %q, want %s", item.SortKey, item.Values, want)
		}
		next++
	}

	if next != q.tail {
		return fmt.Errorf("K2V queue: it ends at %d, want %d", next, q.tail)
	}
	return nil
}
