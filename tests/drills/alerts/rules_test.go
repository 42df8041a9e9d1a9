//go:build unix

package alerts

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/acmecert/acmetest"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/natsproxy"
)

// ruleDrills maps alert names, without the prefix Hangar, to a drill that causes and repairs their fault.
var ruleDrills = map[string]func(*testing.T, *prometheus){
	"ProcessDown NodeDown PartitionsWithoutQuorum NotHealthy ErrorRatio Slow": hangMetadataNodes,

	"NoGateway":                    hangGateway,
	"BarrierTimeouts":              revokeKeyWithoutQuorum,
	"ProcessFailing":               stopNATS,
	"NATSFlapping":                 cutNATSConnection,
	"BackupFailed":                 unmountBackupDisk,
	"DirectoryFailing DiskFailing": unplugDataDisk,
	"DiskFilling":                  reserveWholeDisk,
	"QuotaNearlyFull":              fillQuota,
	"Corruption ResyncErrors":      corruptOnlyReplica,
	"MetadataUnreadable":           corruptOnlyTable,
	"ReplicationBehind":            stopReplicationTarget,
	"ReplicationIncomplete":        replicateOverForeignCopy,
	"EventsWaiting":                refuseEvents,
	"EventTargetUnknown":           forgetEventTarget,
	"CertificateExpires":           ageCertificate,
	"CertificateNotRenewed":        delayACME,

	"MetadataNeedsRestart RowsNotRepaired WorkFailing": raiseScrapedValues,
}

func TestEveryAlertRuleHasADrill(t *testing.T) {
	t.Parallel()
	var drilled, rules []string
	for names := range ruleDrills {
		drilled = append(drilled, strings.Fields(names)...)
	}
	for _, match := range regexp.MustCompile(`alert: Hangar(\w+)`).FindAllSubmatch(shipped(t, "alerts.yml"), -1) {
		rules = append(rules, string(match[1]))
	}
	slices.Sort(drilled)
	slices.Sort(rules)
	if !slices.Equal(rules, drilled) {
		t.Errorf("rules:  %v\ndrills: %v", rules, drilled)
	}
}

func TestAlertRulesFireAndClear(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	for names, drill := range ruleDrills {
		t.Run(names, func(t *testing.T) {
			t.Parallel()
			p := &prometheus{t: t, alerts: strings.Fields(names)}
			drill(t, p)
			p.clears()
		})
	}
}

func restartWith(s *harness.Server, env ...string) {
	s.Stop()
	s.Env = append(s.Env, env...)
	s.Restart()
}

func hangMetadataNodes(t *testing.T, p *prometheus) {
	c := p.cluster()
	client := harness.SDK(c.S3[0], func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	c.Signal("meta-2", syscall.SIGSTOP)
	c.Signal("meta-3", syscall.SIGSTOP)
	var reading sync.WaitGroup
	t.Cleanup(reading.Wait)

	reading.Go(func() {
		for ctx := t.Context(); ctx.Err() == nil; time.Sleep(time.Second) {
			client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: new(harness.Bucket), Key: new("photo")})
		}
	})

	p.fires()
	c.Signal("meta-2", syscall.SIGCONT)
	c.Signal("meta-3", syscall.SIGCONT)
}

func hangGateway(_ *testing.T, p *prometheus) {
	c := p.cluster()
	c.Signal("gateway-1", syscall.SIGSTOP)
	p.fires()
	c.Signal("gateway-1", syscall.SIGCONT)
}

func revokeKeyWithoutQuorum(t *testing.T, p *prometheus) {
	c := p.cluster()
	c.Signal("meta-2", syscall.SIGSTOP)
	c.Signal("meta-3", syscall.SIGSTOP)
	require.NoError(t, harness.AdminCall(c.Admin, http.MethodPost, "/v2/DeleteKey?id="+harness.AccessKey, nil, nil))
	p.fires()
	c.Signal("meta-2", syscall.SIGCONT)
	c.Signal("meta-3", syscall.SIGCONT)
}

// scrapeGateway starts a separate gateway that Prometheus scrapes, and returns its ops address.
func scrapeGateway(t *testing.T, p *prometheus, natsURL string) string {
	ops := harness.FreeAddr(t)
	harness.Run(t, []string{
		"HANGAR_NATS_URL=" + natsURL, "HANGAR_NATS_TOKEN=token", "HANGAR_OPS_ADDR=" + ops,
		"HANGAR_S3_ADDR=" + harness.FreeAddr(t), "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=",
	}, harness.Bin(t, "gateway"))
	p.scrape(map[string][]string{"gateway": {ops}})
	return ops
}

func startWithNATS(t *testing.T) (s *harness.Server, natsURL string) {
	addr := harness.FreeAddr(t)
	return harness.Start(t, "HANGAR_NATS_LISTEN="+addr, "HANGAR_NATS_TOKEN=token"), "nats://" + addr
}

func cutNATSConnection(t *testing.T, p *prometheus) {
	_, url := startWithNATS(t)
	proxy := natsproxy.Start(t, url)
	scrapeGateway(t, p, proxy.URL())
	for i := range 4 {
		proxy.Disconnect()
		p.await("hangar_nats_reconnects_total > %d", i)
	}
	p.fires()
}

func stopNATS(t *testing.T, p *prometheus) {
	s, url := startWithNATS(t)
	ops := scrapeGateway(t, p, url)
	s.Stop()
	p.fires()
	if _, report := get(t, "http://"+ops+"/health"); !strings.Contains(report, "not connected to NATS") {
		t.Errorf("the health report does not name the cause: %s", report)
	}
	s.Restart()
}

func unmountBackupDisk(t *testing.T, p *prometheus) {
	disk := filepath.Join(t.TempDir(), "disk")
	s := p.server()
	hangar(t, s.Admin, 0, "backup", disk, "--new")
	require.NoError(t, os.Rename(disk, disk+".unmounted"))
	hangar(t, s.Admin, 1, "backup", disk)
	p.fires()
	require.NoError(t, os.Rename(disk+".unmounted", disk))
	hangar(t, s.Admin, 0, "backup", disk)
}

func unplugDataDisk(t *testing.T, p *prometheus) {
	disk := t.TempDir()
	s := p.server("HANGAR_BLOCKS_DATA_DIRS=" + disk)
	require.NoError(t, upload(t, s, randomBody()))
	require.NoError(t, os.Rename(disk, disk+".unplugged"))
	t.Log("upload without the disk:", upload(t, s, randomBody()))
	p.fires()
	s.Stop()
	require.NoError(t, os.Rename(disk+".unplugged", disk))
	s.Restart()
}

func reserveWholeDisk(t *testing.T, p *prometheus) {
	free, err := freespace.Ask(t.TempDir())
	require.NoError(t, err)
	size, err := freespace.Size(t.TempDir())
	require.NoError(t, err)
	if free < size/10 {
		t.Fatal("the alert cannot clear, because the disk of TMPDIR is more than 90 % full")
	}
	s := p.server("HANGAR_BLOCKS_RESERVE_MIB=64")
	restartWith(s, "HANGAR_BLOCKS_RESERVE_MIB=1000000000")
	p.fires()
	restartWith(s, "HANGAR_BLOCKS_RESERVE_MIB=64")
}

func fillQuota(t *testing.T, p *prometheus) {
	s := p.server()
	require.NoError(t, upload(t, s, randomBody()))
	s.Hangar("bucket", "set-quotas", harness.Bucket, "--max-size", "105000B")
	p.fires()
	s.Hangar("bucket", "set-quotas", harness.Bucket, "--max-size", "1GiB")
}

func corruptOnlyReplica(t *testing.T, p *prometheus) {
	s, body := p.server(), randomBody()
	uploadAndCorrupt(t, s, body)
	p.fires()
	require.NoError(t, upload(t, s, body))
}

func corruptOnlyTable(t *testing.T, p *prometheus) {
	s := p.server()
	client := harness.SDK(s.S3)
	for i := range 350 { // so that rows fill most of the table
		in := &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: new(fmt.Sprint(i)), Body: bytes.NewReader(randomBody()[:300])}
		require.Value(client.PutObject(t.Context(), in))(t)
	}

	s.Stop()
	drills.CorruptTable(t, filepath.Join(s.Dir, "meta", "rows"))
	s.Restart()
	p.fires()
	hangar(t, s.Admin, 1, "health")
	hangar(t, s.Admin, 0, "recover", "--yes", "--accept-loss")
}

// replicate replicates the bucket of one server to that of another.
func replicate(t *testing.T, from, to *harness.Server) {
	harness.Command(t, harness.ClientEnv(t.TempDir(), to.S3), harness.Bin(t, "hangar"), "--data", from.Dir,
		"replicate", "add", harness.Bucket, to.S3+"/"+harness.Bucket)
}

func stopReplicationTarget(t *testing.T, p *prometheus) {
	s, target := p.server(), harness.Start(t)
	replicate(t, s, target)
	target.Stop()
	require.NoError(t, upload(t, s, randomBody()))
	p.fires()
	target.Restart()
}

func replicateOverForeignCopy(t *testing.T, p *prometheus) {
	s, other, target := p.server(), harness.Start(t), harness.Start(t)
	replicate(t, s, target)
	replicate(t, other, target)
	require.NoError(t, upload(t, other, randomBody()))
	require.Eventually(t, "the object is replicated", func() error {
		_, err := harness.SDK(target.S3).HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: new(harness.Bucket), Key: new("photo")})
		return err
	}, require.Within(3*time.Minute))
	require.NoError(t, upload(t, s, randomBody()))
	p.fires()
	hangar(t, s.Admin, 0, "replicate", "compare", harness.Bucket, "--force")
}

// notifyingServer starts a server that sends events to a webhook, and returns the webhook's setting.
func notifyingServer(t *testing.T, p *prometheus, refusing *atomic.Bool) (s *harness.Server, setting string) {
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if refusing.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(hook.Close)

	setting = "HANGAR_EVENT_TARGETS=orders=" + hook.URL
	s = p.server(setting)
	_, err := harness.SDK(s.S3).PutBucketNotificationConfiguration(t.Context(), &s3.PutBucketNotificationConfigurationInput{
		Bucket: new(harness.Bucket), NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{
			{QueueArn: new("arn:hangar:sqs::orders:webhook"), Events: []types.Event{types.EventS3ObjectCreated}},
		}},
	})
	require.NoError(t, err)
	return s, setting
}

func refuseEvents(t *testing.T, p *prometheus) {
	var refusing atomic.Bool
	s, _ := notifyingServer(t, p, &refusing)
	refusing.Store(true)
	require.NoError(t, upload(t, s, randomBody()))
	p.fires()
	refusing.Store(false)
}

func forgetEventTarget(t *testing.T, p *prometheus) {
	s, setting := notifyingServer(t, p, new(atomic.Bool))
	restartWith(s, "HANGAR_EVENT_TARGETS=")
	p.fires()
	restartWith(s, setting)
}

func ageCertificate(t *testing.T, p *prometheus) {
	file := filepath.Join(t.TempDir(), "s3.pem")
	writeCertificate(t, file, 5*24*time.Hour)
	p.server("HANGAR_TLS_CERT="+file, "HANGAR_TLS_KEY="+file)
	writeCertificate(t, file, time.Hour)
	p.fires()
	writeCertificate(t, file, 5*24*time.Hour)
}

func delayACME(t *testing.T, p *prometheus) {
	s, challenges, online := p.server(), harness.FreeAddr(t), make(chan struct{})
	ca := acmetest.Start(t, acmetest.Options{HTTPAddr: challenges, TLSAddr: strings.TrimPrefix(s.S3, "http://"), Lifetime: 90 * 24 * time.Hour, Online: online})
	s.Stop()
	env := append(s.Env, "HANGAR_TLS_DOMAIN=s3.hangar.test", "HANGAR_ACME_DIRECTORY="+ca.Directory, "HANGAR_ACME_CA="+ca.CAFile, "HANGAR_ACME_HTTP_ADDR="+challenges)
	harness.Run(t, env, harness.Bin(t, "hangar"), "server", "--data", s.Dir) // Restart expects plain HTTP
	p.fires()
	close(online)
}

// raiseScrapedValues stands in for I/O errors that a test cannot cause from outside the process. A
// proxy changes the values of the server's own series, and leaves their names and labels.
func raiseScrapedValues(t *testing.T, p *prometheus) {
	ops := harness.FreeAddr(t)
	harness.Start(t, "HANGAR_OPS_ADDR="+ops)
	series := regexp.MustCompile(`(?m)^(hangar_(meta_commit_broken|meta_repair_failed_rows_total|worker_consecutive_errors).*) 0$`)
	var value atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, metrics := get(t, "http://"+ops+"/metrics")
		io.WriteString(w, series.ReplaceAllString(metrics, fmt.Sprint("$1 ", value.Load())))
	}))
	t.Cleanup(proxy.Close)
	p.scrape(map[string][]string{"meta": {proxy.Listener.Addr().String()}})
	value.Store(1)
	p.fires()
	value.Store(0)
}
