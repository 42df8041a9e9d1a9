package requestlog

import (
	"context"
	"log/slog"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/trail"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
)

var noon = time.Date(2026, 2, 6, 12, 0, 38, 0, time.UTC)

func download() *webapi.Outcome {
	return &webapi.Outcome{Op: "GetObject", Status: 206, Out: 10, Took: 7 * time.Millisecond, About: webapi.About{
		Via: audit.ViaS3, Address: netip.MustParseAddr("192.0.2.3"), Identity: &sigv4.Identity{KeyID: "GK1", Region: "r", Presigned: true}, Key: &catalog.Key{ID: "GK1"},
		Bucket: &catalog.Bucket{}, BucketName: "photos", Object: audit.Object{Key: "a b/\n.jpg", Version: "v1"},
		Answer: []httpd.Field{{Name: "Content-Range", Value: "bytes 0-9/4000"}},
		From: &httpd.Request{
			ID: "REQUEST", Method: "GET", RawPath: "/photos/a%20b/%0A.jpg", RawQuery: "X-Amz-%53ignature=s3cr3t&X-Amz-Security-Token=s3cr3t&x=1", Host: "s3.test", TLSVersion: "1.3",
			Headers: []httpd.Field{{Name: "User-Agent", Value: `say "hi"`}, {Name: "Referer", Value: "https://s3.test/page?Signature=s3cr3t"}},
		},
	}}
}

// TestAccessLines checks that access log lines have the 26 fields of Amazon's format, and that
// client input cannot inject fields or lines.
func TestAccessLines(t *testing.T) {
	const want = `OWNER photos [06/Feb/2026:12:00:38 +0000] 192.0.2.3 arn:aws:iam::000000000000:user/GK1 REQUEST REST.GET.OBJECT a%20b/%0A.jpg ` +
		`"GET /photos/a%20b/%0A.jpg?X-Amz-%53ignature=XXXX&X-Amz-Security-Token=XXXX&x=1 HTTP/1.1" 206 - 10 4000 7 - "https://s3.test/page?Signature=XXXX" "say %22hi%22" v1 ` +
		"- SigV4 - QueryString s3.test TLSv1.3 - -\n"
	o := download()
	if got := string(accessLines("OWNER", noon, o)); got != want {
		t.Errorf("\n%swant\n%s", got, want)
	}

	o.Op, o.About.Batch = "DeleteObjects", []audit.Object{{Key: "a"}, {Key: "b", Error: "AccessDenied"}}
	field := regexp.MustCompile(`\[[^]]*]|"[^"]*"|\S+`)
	for line := range strings.Lines(string(accessLines("OWNER", noon, o))) {
		if n := len(field.FindAllString(line, -1)); n != 26 {
			t.Errorf("%d fields in %s", n, line)
		}
	}

	for op, want := range map[string]string{
		"PutObject": "PUT.OBJECT", "HeadBucket": "HEAD.BUCKET", "ListObjectsV2": "GET.BUCKET", "DeleteObjects": "POST.MULTI_OBJECT_DELETE", "UploadPart": "PUT.PART",
		"GetBucketVersioning": "GET.VERSIONING", "GetBucketLogging": "GET.LOGGING_STATUS", "GetBucketPolicy": "GET.BUCKETPOLICY", "PutObjectTagging": "PUT.OBJECT_TAGGING",
	} {
		o.Op = op
		o.About.From.Method, _, _ = strings.Cut(want, ".")
		if operationOf(o) != "REST."+want {
			t.Errorf("%s is %s", op, operationOf(o))
		}
	}
}

// TestFailedLogWritesAreRetriedOrCountedAsLost checks that a log object whose write may have
// succeeded is retried under the same key. A log object that the target bucket refuses is counted as
// lost, and operators are warned.
func TestFailedLogWritesAreRetriedOrCountedAsLost(t *testing.T) {
	view := &control.View{Cluster: catalog.Cluster{ID: "OWNER", Region: "home"}}
	trail := New(Options{View: func() *control.View { return view }, Now: func() time.Time { return noon }, Log: slog.New(slog.DiscardHandler)})
	o := download()
	o.About.Bucket.Logging = &setting.Logging{Bucket: "logs", Key: "GK1", Prefix: "p/", Partitioned: setting.EventTime}
	var names []string

	deliver := func(err error) bool {
		return trail.buckets.deliver(t.Context(), func(_ context.Context, _ *setting.Logging, name string, _ []byte) error {
			names = append(names, name)
			return err
		}, time.Now())
	}

	trail.Observe(o)
	if !deliver(fault.New(fault.Indeterminate, "")) || deliver(nil) || deliver(nil) || len(names) != 2 || names[0] != names[1] || len(trail.Warnings()) != 0 ||
		!regexp.MustCompile(`^p/000000000000/home/photos/2026/02/06/2026-02-06-00-00-00-[0-9A-F]{16}$`).MatchString(names[0]) {
		t.Errorf("got %q, %v; want two deliveries under the same partitioned name, and no warnings", names, trail.Warnings())
	}

	trail.Observe(o)
	again := deliver(fault.New(fault.Denied, ""))
	if _, lost := trail.Lost(); again || lost != 1 || len(trail.Warnings()) != 1 || trail.buckets.waiting != 0 {
		t.Errorf("%d lines lost, %v", lost, trail.Warnings())
	}
}

// TestLogObjectsAreBufferedForOneInterval: each log object is buffered for the full interval, and a
// failed write is retried after another interval.
func TestLogObjectsAreBufferedForOneInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trail := New(Options{View: func() *control.View { return new(control.View) }, DeliverAfter: time.Minute, Log: slog.New(slog.DiscardHandler)})
		began, attempts := time.Now(), make(chan string, 10)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()

		go trail.buckets.run(ctx, func(_ context.Context, l *setting.Logging, _ string, _ []byte) error {
			attempts <- l.Bucket + " " + time.Since(began).String()
			if time.Since(began) == 80*time.Second {
				return fault.New(fault.Unavailable, "")
			}
			return nil
		})

		for _, bucket := range []string{"first", "second"} {
			o := download()
			o.About.Bucket.Logging = &setting.Logging{Bucket: bucket}
			trail.Observe(o)
			time.Sleep(20 * time.Second)
		}

		for _, want := range []string{"first 1m0s", "second 1m20s", "second 2m20s"} {
			if got := <-attempts; got != want {
				t.Errorf("%s, want %s", got, want)
			}
		}
	})
}

// BenchmarkObserve measures the cost per request of usage accounting alone.
func BenchmarkObserve(b *testing.B) {
	trail, o := New(Options{Audited: trail.None}), download()
	for b.Loop() {
		trail.Observe(o)
	}
}
