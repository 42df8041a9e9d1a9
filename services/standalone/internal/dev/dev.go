// Package dev runs a whole cluster as real processes on this machine, for
// trying things out and for tests that kill them.
package dev

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/birth"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Options shape the cluster.
type Options struct {
	Dir                    string
	BinDir                 string
	Meta, Blocks, Gateways int
	ReplicationFactor      int
	// Restart is how long after its end a process is started again; zero
	// leaves it dead.
	Restart time.Duration
	// AccessKey, SecretKey and Bucket to make; a key is made up when empty.
	AccessKey, SecretKey, Bucket string
	AdminToken                   string
	// Settings holds what each service reads: those variables are handed on
	// from this process's environment, others with their prefix are not.
	Settings map[string]any
	Out      io.Writer
}

// Cluster is what datadir.ClusterFile holds.
type Cluster struct {
	S3         []string   `json:"s3"` // endpoints of the gateways
	K2V        []string   `json:"k2v"`
	Web        []string   `json:"web,omitempty"` // sites
	Admin      string     `json:"admin"`
	AdminToken string     `json:"adminToken"`
	NATS       string     `json:"nats"`
	Region     string     `json:"region"`
	AccessKey  string     `json:"accessKey"`
	SecretKey  string     `json:"secretKey"`
	Bucket     string     `json:"bucket,omitempty"`
	Processes  []*Process `json:"processes"`
}

// Process is one process of the cluster.
type Process struct {
	Name    string `json:"name"`
	Service string `json:"service"`
	Zone    string `json:"zone,omitempty"`
	Ops     string `json:"ops"` // address of /health and /metrics
	PID     int    `json:"pid"`

	bin  string
	args []string
	env  []string
}

const readyTimeout = 60 * time.Second

// Run starts the cluster, says how to reach it, and keeps it until ctx ends.
func Run(ctx context.Context, o Options) error {
	if err := o.validate(); err != nil {
		return err
	}
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return err
	}
	lock, err := datadir.Lock(o.Dir, datadir.Cluster)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := o.recover(ctx); err != nil {
		return err
	}
	c, err := o.plan(ctx)
	if err != nil {
		return err
	}
	s := &supervisor{dir: o.Dir, restart: o.Restart, out: o.Out, cluster: c}
	defer s.stop()
	for _, p := range c.Processes {
		fmt.Fprintf(o.Out, "starting %s\n", p.Name)
		if err := s.start(ctx, p); err != nil {
			return err
		}
		if p.Service == "nats" {
			if err := awaitHealthy(ctx, p); err != nil {
				return fmt.Errorf("%w (see %s)", err, filepath.Join(o.Dir, p.Name+".log"))
			}
		}
	}
	api, err := adminclient.Access{Endpoint: c.Admin, Token: c.AdminToken}.Client()
	if err != nil {
		return err
	}
	if err := o.bringUp(ctx, c, api); err != nil {
		return err
	}
	if err := s.save(); err != nil {
		return err
	}
	// The command line looks here: hangar --data DIR status.
	if err := datadir.WriteAccess(o.Dir, datadir.Access{
		S3Endpoint: c.S3[0], K2VEndpoint: c.K2V[0], Region: c.Region, AccessKey: c.AccessKey, SecretKey: c.SecretKey, Bucket: c.Bucket,
		AdminEndpoint: c.Admin, AdminToken: c.AdminToken,
	}); err != nil {
		return err
	}
	announce(o.Out, o.Dir, c, api.Console(ctx, o.Out), refusal(ctx, api))
	<-ctx.Done()
	return nil
}

// recover brings the control state back if NATS has lost that of a cluster which is
// started again: every copy of it is here.
func (o *Options) recover(ctx context.Context) error {
	place, err := recovery.Find(o.Dir)
	if err != nil || place.Use != datadir.Cluster {
		return nil //nolint:nilerr // a new cluster
	}
	from, why, err := place.Recover(ctx)
	if err == nil && why != nil {
		fmt.Fprintln(o.Out, recovery.RestoreNotice(from, why))
	}
	return err
}

func (o *Options) validate() error {
	least := min(o.Meta, o.Blocks)
	switch {
	case least < 1 || o.Gateways < 1:
		return fmt.Errorf("a cluster needs at least one metadata, one block and one gateway process")
	case o.ReplicationFactor < 1 || o.ReplicationFactor > least:
		return fmt.Errorf("replication factor %d needs as many metadata and block processes; there are %d", o.ReplicationFactor, least)
	}
	return nil
}

// plan chooses addresses and writes down every process.
func (o *Options) plan(ctx context.Context) (*Cluster, error) {
	// The broker and the admin service; then one for the metrics of each process,
	// and S3, K2V and sites of each gateway.
	addrs, err := freeAddrs(ctx, 2+2+o.Meta+o.Blocks+4*o.Gateways)
	if err != nil {
		return nil, err
	}
	next := func() string { a := addrs[0]; addrs = addrs[1:]; return a }
	broker, admin := next(), next()
	c := &Cluster{
		Admin: "http://" + admin, AdminToken: o.AdminToken, NATS: "nats://" + broker, Region: "hangar",
		AccessKey: o.AccessKey, SecretKey: o.SecretKey, Bucket: o.Bucket,
	}
	var before Cluster // a cluster started again keeps its secrets
	if osfile.MayExist(o.Dir, datadir.ClusterFile) {
		b, err := os.ReadFile(filepath.Join(o.Dir, datadir.ClusterFile))
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(b, &before); err != nil {
			return nil, fmt.Errorf("%s is corrupt: %w", filepath.Join(o.Dir, datadir.ClusterFile), err)
		}
	}
	c.AdminToken = cmp.Or(c.AdminToken, before.AdminToken, catalog.NewSecret())
	if c.AccessKey == "" {
		c.AccessKey, c.SecretKey = before.AccessKey, before.SecretKey
	}
	if c.AccessKey == "" {
		c.AccessKey, c.SecretKey = catalog.NewKeyID(), catalog.NewSecret()
	}
	zones := min(3, max(o.Meta, o.Blocks))
	add := func(service string, n int, ops string, env ...string) {
		zone := fmt.Sprintf("zone-%d", n%zones+1)
		name := fmt.Sprintf("%s-%d", service, n+1)
		env = append(o.inherited(service), env...)
		env = append(env, "HANGAR_NATS_URL="+c.NATS, "HANGAR_OPS_ADDR="+ops, "HANGAR_ZONE="+zone)
		c.Processes = append(c.Processes, &Process{
			Name: name, Service: service, Zone: zone, Ops: ops, bin: filepath.Join(o.BinDir, service), env: env,
		})
	}
	ops := next()
	c.Processes = append(c.Processes, &Process{
		Name: "nats-1", Service: "nats", Ops: ops, bin: filepath.Join(o.BinDir, "hangar"),
		env: append(o.inherited("nats"), "HANGAR_OPS_ADDR="+ops), args: []string{"nats", "--data", filepath.Join(o.Dir, "nats-1"), "--listen", broker},
	})
	add("admin", 0, next(), "HANGAR_ADMIN_ADDR="+admin, "HANGAR_ADMIN_TOKEN="+c.AdminToken,
		"HANGAR_REGION="+c.Region, fmt.Sprintf("HANGAR_REPLICATION_FACTOR=%d", o.ReplicationFactor),
		"HANGAR_DATA_DIR="+filepath.Join(o.Dir, "admin-1"))
	for _, s := range []struct {
		service string
		n       int
	}{{"meta", o.Meta}, {"blocks", o.Blocks}} {
		for i := range s.n {
			add(s.service, i, next(), "HANGAR_DATA_DIR="+filepath.Join(o.Dir, fmt.Sprintf("%s-%d", s.service, i+1)))
		}
	}
	for i := range o.Gateways {
		s3, k2v, web := next(), next(), next()
		// An address that is given is for one of them; an empty one turns sites off.
		if given, ok := os.LookupEnv("HANGAR_WEB_ADDR"); ok && (i == 0 || given == "") {
			web = given
		}
		c.S3, c.K2V = append(c.S3, "http://"+s3), append(c.K2V, "http://"+k2v)
		if web != "" {
			c.Web = append(c.Web, "http://"+web)
		}
		add("gateway", i, next(), "HANGAR_S3_ADDR="+s3, "HANGAR_K2V_ADDR="+k2v, "HANGAR_WEB_ADDR="+web)
	}
	return c, nil
}

// inherited is the part of this process's environment that a service gets.
func (o *Options) inherited(service string) []string {
	settings := o.Settings[service]
	if settings == nil {
		settings = struct{}{}
	}
	return config.Select(os.Environ(), settings)
}

// freeAddrs returns n loopback addresses nobody listens on at the moment.
func freeAddrs(ctx context.Context, n int) ([]string, error) {
	addrs := make([]string, 0, n)
	for range n {
		addr, err := freeport.Addr(ctx)
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, addr)
	}
	return addrs, nil
}

func awaitHealthy(ctx context.Context, p *Process) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	if err := birth.Poll(ctx, func() error { return process.AskHealth(ctx, "http://"+p.Ops+"/health") }); err != nil {
		return fmt.Errorf("%s: %w", p.Name, err)
	}
	return nil
}

// bringUp lays the cluster out and waits until every process is healthy.
func (o *Options) bringUp(ctx context.Context, c *Cluster, api *adminclient.Client) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	disk, err := process.Disk(o.Dir)
	if err != nil {
		return err
	}
	first := birth.Cluster{
		API: api, Meta: o.Meta, Blocks: o.Blocks,
		AccessKey: c.AccessKey, SecretKey: c.SecretKey, Bucket: c.Bucket,
		Capacity: disk.TotalBytes / int64(o.Meta+o.Blocks), // they share it
	}
	// A first start has no such file.
	if before, err := datadir.ReadAccess(o.Dir); err == nil && before.AccessKey == c.AccessKey && before.SecretKey != c.SecretKey {
		first.FormerSecret = before.SecretKey
	}
	made, err := birth.Make(ctx, first)
	if err != nil {
		return fmt.Errorf("%w (logs are in %s)", err, o.Dir)
	}
	if made.KeyDeleted {
		fmt.Fprintln(o.Out, birth.KeyDeleted(c.AccessKey))
	}
	for _, p := range c.Processes {
		if err := awaitHealthy(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// refusal says why writes are refused, empty while they are taken or nobody knows.
func refusal(ctx context.Context, api *adminclient.Client) string {
	health, err := adminclient.GetClusterHealth.Fetch(ctx, api)
	if err != nil || health.Status != "unavailable" {
		return ""
	}
	return strings.Join(health.Reasons, "\n  ")
}

func announce(w io.Writer, dir string, c *Cluster, console, refusal string) {
	if refusal == "" {
		fmt.Fprintf(w, "\nThe cluster is ready.\n\n")
	} else {
		fmt.Fprintf(w, "\nThe cluster is ready for reads, but refuses writes:\n  %s\n\n", refusal)
	}
	for _, e := range c.S3 {
		fmt.Fprintf(w, "  S3 endpoint   %s\n", e)
	}
	for _, e := range c.K2V {
		fmt.Fprintf(w, "  K2V endpoint  %s\n", e)
	}
	for _, e := range c.Web {
		fmt.Fprintf(w, "  Static sites  %s\n", e)
	}
	fmt.Fprintf(w, "  Admin API     %s\n  Console       %s\n  Region        %s\n  Access key    %s\n  Secret key    %s\n  Admin token   %s\n  Processes     %s\n\n",
		c.Admin, console, c.Region, c.AccessKey, c.SecretKey, c.AdminToken, filepath.Join(dir, datadir.ClusterFile))
	fmt.Fprintf(w, "  AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s AWS_DEFAULT_REGION=%s \\\n    aws --endpoint-url %s s3 mb s3://first-bucket\n\nCtrl-C stops it.\n",
		shell.Quote(c.AccessKey), shell.Quote(c.SecretKey), shell.Quote(c.Region), shell.Quote(c.S3[0]))
}
