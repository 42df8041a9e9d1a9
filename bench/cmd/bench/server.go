package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hangar.example/hangar.git/bench/internal/harddisk"
	"hangar.example/hangar.git/bench/load"
	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/freeport"
)

const (
	region = "hangar"
	keyID  = "GK0123456789abcdef01234567" // Garage 2.2 takes only this form
	secret = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	bucket = "bench"
	// adminToken is the token of Hangar's Admin API.
	adminToken = "bench-admin-token-0123456789"

	startTimeout = time.Minute
	stopTimeout  = 20 * time.Second
	// backgroundTimeout limits the wait for a refill or other background work.
	backgroundTimeout = 15 * time.Minute
)

// side is a running server and its clients.
type side struct {
	name   string
	client *load.Client
	k2v    *load.Client
	// tls is nil unless the client uses HTTPS.
	tls *tls.Config
	// gateways has a client for each gateway of a cluster.
	gateways []*load.Client
	// disks are the simulated hard disks below the first drives.
	disks []*harddisk.Disk
	// network holds the storage nodes, if the gateway reaches them over a link.
	network *namespace
	// admin starts the repairs, which are repair types of LaunchRepairOperation.
	admin   adminAPI
	repairs []any
	// members are the processes that count toward CPU time and memory.
	members  []member
	programs []*program // the child processes that stop ends
	// dir holds the server's data and logs, and is removed by stop. If it is empty, the logs go to
	// stderr.
	dir string
	// env holds additional environment variables for a peer or for `hangar server`.
	env []string
	// items holds the items per second of the median turn, by workload.
	items map[string]float64
}

type member struct {
	name string
	pid  int
}

// program is a child process that ends when the benchmark ends.
type program struct {
	name string
	stop context.CancelFunc
	done chan struct{}
	pid  int
}

func (s *side) dataDir() string { return s.drive(0) }

// drive returns the data directory on the server's i-th drive.
func (s *side) drive(i int) string { return filepath.Join(s.mountPoint(i), "data") }

func (s *side) mountPoint(i int) string { return filepath.Join(s.dir, fmt.Sprint("drive-", i+1)) }

// sync writes the dirty pages of all the server's file systems.
func (s *side) sync() error {
	err := syncFileSystem(s.dir)
	for _, disk := range s.disks {
		err = errors.Join(err, syncFileSystem(disk.Dir))
	}
	return err
}

// operator returns the command line of a Hangar server.
func (s *side) operator(o options) operator {
	return operator{bin: filepath.Join(o.bin, "hangar"), args: []string{"--endpoint", "http://" + s.admin.addr, "--token", adminToken}}
}

// pids returns the process ids of all members except the named ones.
func (s *side) pids(without ...string) []int {
	var all []int
	for _, m := range s.members {
		if !slices.Contains(without, m.name) {
			all = append(all, m.pid)
		}
	}
	return all
}

// run starts a child process with env as its whole environment.
func (s *side) run(ctx context.Context, name string, env []string, bin string, args ...string) error {
	ctx, stop := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, bin, args...)
	cmd.Env, cmd.Stderr = env, os.Stderr
	if s.dir != "" {
		log, err := os.Create(filepath.Join(s.dir, name+".log"))
		if err != nil {
			stop()
			return err
		}
		defer log.Close()
		cmd.Stdout, cmd.Stderr, cmd.Dir = log, log, s.dir
	}

	child.EndWithParent(cmd)
	if s.dir == "" { // shut down cleanly, because the data may be reused
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		cmd.WaitDelay = stopTimeout
	}

	p := &program{name: name, stop: stop, done: make(chan struct{})}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Pdeathsig follows the thread that started the child
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait() // the exit status does not matter
		}
		close(p.done)
	}()

	if err := <-started; err != nil {
		stop()
		return fmt.Errorf("%w: run `make build` first", err)
	}

	p.pid = cmd.Process.Pid
	s.programs = append(s.programs, p)
	s.members = append(s.members, member{name, p.pid})
	return nil
}

// await polls ready until it returns nil. It fails if a child process exits, or after startTimeout.
func (s *side) await(ctx context.Context, ready func() error) error {
	return s.awaitFor(ctx, startTimeout, ready)
}

// awaitFor is await with another timeout.
func (s *side) awaitFor(ctx context.Context, timeout time.Duration, ready func() error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	tick := time.NewTicker(50 * time.Millisecond) // polls another process
	defer tick.Stop()

	for {
		err := ready()
		if err == nil {
			return nil
		}

		for _, p := range s.programs {
			select {
			case <-p.done:
				return fmt.Errorf("%s: %s exited before it was ready%s", s.name, p.name, s.logTail(p.name))
			default:
			}
		}

		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w", s.name, err)
		}
	}
}

func (s *side) logTail(name string) string {
	b, err := os.ReadFile(filepath.Join(s.dir, name+".log"))
	if s.dir == "" || err != nil {
		return "" // the log went to stderr
	}
	return ":\n" + string(b[max(0, len(b)-2048):])
}

// stop ends the child processes in reverse order, and removes s.dir.
func (s *side) stop() {
	for _, p := range slices.Backward(s.programs) {
		p.stop()
		<-p.done
	}
	for _, disk := range s.disks {
		if err := disk.Close(); err != nil {
			fmt.Fprintln(os.Stderr, "bench:", err)
		}
	}
	if s.dir != "" {
		_ = os.RemoveAll(s.dir) // a leftover directory only wastes space
	}
}

// serves returns an error unless a GET of url gets a status below 500.
func serves(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusInternalServerError {
		return errors.New(url + ": " + resp.Status)
	}
	return nil
}

// addresses returns n free loopback addresses.
func addresses(ctx context.Context, n int) ([]string, error) {
	all := make([]string, n)
	for i := range all {
		var err error
		if all[i], err = freeport.Addr(ctx); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// startOne runs `hangar server` on a data directory.
func (s *side) startOne(ctx context.Context, o options, dir string, settings ...string) error {
	return s.startServer(ctx, o, settings, "--data", dir)
}

// startOnFourDisks runs `hangar server` with two replicas on four drives.
func startOnFourDisks(ctx context.Context, s *side, o options) error {
	drives := []string{s.drive(0), s.drive(1), s.drive(2), s.drive(3)}
	for _, drive := range drives {
		if err := os.MkdirAll(drive, 0o700); err != nil {
			return err
		}
	}
	if err := s.startServer(ctx, o, nil, "--disks", strings.Join(drives, ",")); err != nil {
		return err
	}
	return s.addChildren(s.members[len(s.members)-1])
}

// addChildren makes the child processes of a member count toward CPU time and memory.
func (s *side) addChildren(parent member) error {
	entries, err := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err == nil && procField("/proc/"+e.Name()+"/status", "PPid") == strconv.Itoa(parent.pid) {
			s.members = append(s.members, member{parent.name + "-disk", pid})
		}
	}
	return err
}

func (s *side) startServer(ctx context.Context, o options, settings []string, flag, value string) error {
	at, err := addresses(ctx, 3)
	if err != nil {
		return err
	}

	env := append(hangarEnv(), "HANGAR_S3_ADDR="+at[0], "HANGAR_K2V_ADDR="+at[1], "HANGAR_ADMIN_ADDR="+at[2], "HANGAR_WEB_ADDR=")
	env = slices.Concat(env, s.env, settings)
	if o.ops != "" {
		env = append(env, "HANGAR_OPS_ADDR="+o.ops, "HANGAR_PPROF=true")
	}

	if s.tls != nil {
		env = append(env, "HANGAR_TLS_CERT="+certificateFile, "HANGAR_TLS_KEY="+keyFile)
	}

	s.client = load.NewClient(at[0], region, keyID, secret, bucket).WithTLS(s.tls)
	s.k2v = load.NewK2VClient(at[1], region, keyID, secret, bucket).WithTLS(s.tls)
	s.admin, s.repairs = adminAPI{at[2], adminToken}, hangarRepairs
	if err := s.run(ctx, "hangar", env, filepath.Join(o.bin, "hangar"), "server", flag, value); err != nil {
		return err
	}
	return s.await(ctx, func() error { return serves(ctx, "http://"+at[2]+"/health") })
}

// hangarEnv returns the environment that makes Hangar create the key and the bucket at its first
// start.
func hangarEnv() []string {
	return append(os.Environ(), "HANGAR_DEFAULT_ACCESS_KEY="+keyID, "HANGAR_DEFAULT_SECRET_KEY="+secret, "HANGAR_DEFAULT_BUCKET="+bucket,
		"HANGAR_ADMIN_TOKEN="+adminToken)
}

// linkNodes puts one metadata node and one block node of the cluster in dir on each simulated disk.
func (s *side) linkNodes(dir string) error {
	err := os.MkdirAll(dir, 0o700)
	for i, disk := range s.disks {
		for _, name := range []string{fmt.Sprint("meta-", i+1), fmt.Sprint("blocks-", i+1)} {
			target := filepath.Join(disk.Dir, name)
			err = errors.Join(err, os.Mkdir(target, 0o700), os.Symlink(target, filepath.Join(dir, name)))
		}
	}
	return err
}

// start runs Hangar's services as separate processes, with a NATS server and an admin process.
func (t topology) start(ctx context.Context, s *side, o options) error {
	dir := filepath.Join(s.dir, "cluster")
	n := fmt.Sprint(t.nodes)
	description := filepath.Join(dir, "cluster.json") // written when the cluster is ready
	previous, err := os.ReadFile(description)
	if errors.Is(err, os.ErrNotExist) {
		err = s.linkNodes(dir)
	}
	if err != nil {
		return err
	}

	if err := s.run(ctx, "hangar-dev", hangarEnv(), filepath.Join(o.bin, "hangar"), "dev", "--data", dir,
		"--meta", n, "--blocks", n, "--replication-factor", fmt.Sprint(t.copies), "--gateways", fmt.Sprint(t.gateways)); err != nil {
		return err
	}

	var cluster struct {
		S3        []string
		Admin     string
		Processes []struct {
			Name string
			PID  int
		}
	}

	if err := s.await(ctx, func() error {
		b, err := os.ReadFile(description)
		if err != nil || slices.Equal(b, previous) {
			return errors.Join(errors.New("no new cluster.json"), err)
		}
		return json.Unmarshal(b, &cluster)
	}); err != nil {
		return err
	}

	s.gateways = nil
	for _, url := range cluster.S3 {
		s.gateways = append(s.gateways, load.NewClient(strings.TrimPrefix(url, "http://"), region, keyID, secret, bucket))
	}

	s.client = s.gateways[0]
	s.admin = adminAPI{strings.TrimPrefix(cluster.Admin, "http://"), adminToken}
	s.repairs = hangarRepairs
	s.members = nil // do not measure `hangar dev` itself
	for _, p := range cluster.Processes {
		s.members = append(s.members, member{p.Name, p.PID})
	}
	return nil
}
