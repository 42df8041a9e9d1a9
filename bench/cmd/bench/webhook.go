package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// reportWebhook measures small PUTs with one webhook on Hangar and on MinIO. MinIO gets a queue
// directory, so that both keep events while the webhook is down.
func reportWebhook(ctx context.Context, o options) error {
	all, err := chosen(o, "^(Hangar|MinIO)$")
	if err != nil {
		return err
	}

	results := make([]notifyingSide, len(all))
	for range o.rounds {
		for i, v := range all {
			if err := results[i].webhookTurn(ctx, o, v); err != nil {
				return fmt.Errorf("%s: %w", v.name, err)
			}
		}
	}

	rows := [][]string{{"", "PUT 4 KiB, 16 clients", "ratio to " + all[len(all)-1].name, "p99", "server CPU per PUT and event", "last event after"}}
	for i, v := range all {
		r := median(results[i].turns)
		rows = append(rows, []string{
			v.name, thousands(r.PerSecond()) + "/s", ratio(r.PerSecond(), median(results[len(all)-1].turns).PerSecond()),
			short(r.P99), short(r.CPUPerOp()), short(results[i].lag.Round(time.Millisecond)),
		})
	}
	return o.publish("webhook", o.turnsCaption()+table(rows))
}

// webhookTurn adds one turn of a new server with a new webhook to t.
func (t *notifyingSide) webhookTurn(ctx context.Context, o options, v server) error {
	h := new(hook)
	web := httptest.NewServer(h)
	defer web.Close()

	queue, err := os.MkdirTemp(o.dir, "queue-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(queue) }() // a leftover directory only wastes space

	arn, env := "arn:hangar:sqs::bench:webhook", []string{"HANGAR_EVENT_TARGETS=bench=" + web.URL}
	if v.program == "minio" {
		arn = "arn:minio:sqs:" + region + ":bench:webhook"
		env = []string{
			"MINIO_NOTIFY_WEBHOOK_ENABLE_bench=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_bench=" + web.URL,
			"MINIO_NOTIFY_WEBHOOK_QUEUE_DIR_bench=" + filepath.Join(queue, "events"),
		}
	}

	v.env = slices.Concat(v.env, env)
	return v.with(ctx, o, func(s *side) error {
		t.side, t.working, t.written = s, []*hook{h}, 0
		err := s.client.Configure("notification", []byte("<NotificationConfiguration><QueueConfiguration><Queue>"+arn+
			"</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>"))
		if err == nil {
			err = calm(ctx, o.dir, []*side{s})
		}
		if err != nil {
			return err
		}
		return t.turn(ctx, o)
	})
}
