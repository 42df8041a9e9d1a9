package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"hangar.example/hangar.git/bench/internal/harddisk"
	"hangar.example/hangar.git/bench/load"
)

// server is one configuration of an object store.
type server struct {
	name string
	// baseline names the Hangar configuration that this server is compared with.
	baseline string
	// writesOnly is set if the server differs from another one only in writes, so read workloads skip
	// it.
	writesOnly bool
	// program is the name of its binary in o.peers, and empty for the Hangar in o.bin.
	program string
	// node names the process that -faults disrupts: one of three nodes that store blocks. It is empty
	// for other configurations.
	node string
	// disks is the number of its drives that are simulated hard disks.
	disks int
	// https makes it serve S3 over TLS.
	https bool
	// env holds additional environment variables.
	env   []string
	start func(ctx context.Context, s *side, o options) error
}

const (
	oneProcess  = "Hangar"
	fourDisks   = "Hangar, 4 disks"
	oneCopy     = "Hangar, 1 copy"
	threeCopies = "Hangar, 3 copies"
	// otherVersion and otherVersionFourDisks run the hangar binary in o.peers.
	otherVersion          = "Hangar, other version"
	otherVersionFourDisks = "Hangar, other version, 4 disks"

	// listed is the number of keys in the listing workload: two pages. The slowest store would take
	// too long to write more.
	listed = 2000
)

// hangarServer is `hangar server` with additional environment variables.
func hangarServer(name string, env ...string) server {
	return server{name: name, env: env, start: func(ctx context.Context, s *side, o options) error {
		return s.startOne(ctx, o, s.dataDir())
	}}
}

// servers returns all configurations. Each peer follows its baseline.
func servers() []server {
	return []server{
		hangarServer(oneProcess),
		{name: "Garage", baseline: oneProcess, program: "garage", start: garageCluster{replicas: 1}.start},
		{name: "Garage, fsync", baseline: oneProcess, writesOnly: true, program: "garage", start: garageCluster{replicas: 1, sync: true}.start},
		{name: "MinIO", baseline: oneProcess, program: "minio", start: startMinIO(1, 1)},
		{name: "SeaweedFS", baseline: oneProcess, program: "weed", start: startSeaweedFS(false)},
		{name: "SeaweedFS, fsync", baseline: oneProcess, writesOnly: true, program: "weed", start: startSeaweedFS(true)},
		{name: otherVersion, baseline: oneProcess, program: "hangar", start: func(ctx context.Context, s *side, o options) error {
			o.bin = o.peers
			return s.startOne(ctx, o, s.dataDir())
		}},
		{name: fourDisks, start: startOnFourDisks},
		{name: otherVersionFourDisks, baseline: fourDisks, program: "hangar", start: func(ctx context.Context, s *side, o options) error {
			o.bin = o.peers
			return startOnFourDisks(ctx, s, o)
		}},
		{name: "MinIO, 4 drives", baseline: fourDisks, program: "minio", start: startMinIO(1, 4)},
		{name: oneCopy, start: topology{gateways: 1, nodes: 1, copies: 1}.start},
		{name: "SeaweedFS, 4 processes", baseline: oneCopy, program: "weed", start: weedCluster{replicas: 1}.start},
		{name: threeCopies, node: "blocks-3", start: topology{gateways: 1, nodes: 3, copies: 3}.start},
		{name: "Hangar, 3 machines", start: startMachines},
		{name: "Garage, 3 nodes", baseline: threeCopies, program: "garage", node: "garage-3", start: garageCluster{replicas: 3}.start},
		{name: "Garage, 3 nodes, fsync", baseline: threeCopies, writesOnly: true, program: "garage", start: garageCluster{replicas: 3, sync: true}.start},
		{name: "MinIO, 4 nodes", baseline: threeCopies, program: "minio", start: startMinIO(4, 4)},
	}
}

// chosen returns the servers that match o.servers, or the pattern usual if that is empty. It omits
// peers without a binary. The extra servers are candidates too, and come first.
func chosen(o options, usual string, extra ...server) ([]server, error) {
	if o.servers == "" {
		o.servers = usual
	}

	match, err := regexp.Compile(o.servers)
	if err != nil {
		return nil, fmt.Errorf("-servers: %w", err)
	}

	var all []server
	for _, v := range slices.Concat(extra, servers()) {
		if !match.MatchString(v.name) {
			continue
		}

		if v.program != "" {
			if o.peers == "" {
				continue
			}
			if _, err := os.Stat(filepath.Join(o.peers, v.program)); err != nil {
				fmt.Fprintf(os.Stderr, "left out: %s: %v\n", v.name, err)
				continue
			}
		}
		all = append(all, v)
	}

	if len(all) == 0 {
		return nil, fmt.Errorf("no server matches %q, or its binary is missing in the directory of -peers", o.servers)
	}
	return all, nil
}

// openAll starts servers side by side, after applying the optional change to each. The caller stops them.
func openAll(ctx context.Context, o options, servers []server, change func(*server)) (sides []*side, err error) {
	for _, v := range servers {
		if change != nil {
			change(&v)
		}
		if v.https && v.program == "garage" { // it has no HTTPS
			continue
		}

		s, err := v.open(ctx, o)
		if err != nil {
			stopAll(sides)
			return nil, err
		}
		sides = append(sides, s)
	}
	return sides, nil
}

func stopAll(sides []*side) {
	for _, s := range slices.Backward(sides) {
		s.stop()
	}
}

// open starts a server in a new directory under o.dir and writes a few objects, because some stores
// allocate their files at the first write.
func (v server) open(ctx context.Context, o options) (*side, error) {
	dir, err := os.MkdirTemp(o.dir, "server-")
	if err != nil {
		return nil, err
	}

	s := &side{name: v.name, dir: dir, env: v.env}
	if v.https {
		if s.tls, err = newCertificate(dir); err != nil {
			s.stop()
			return nil, err
		}
	}
	for i := range v.disks {
		disk, err := harddisk.New(s.mountPoint(i))
		if err != nil {
			s.stop()
			return nil, err
		}
		s.disks = append(s.disks, disk)
	}

	err = v.start(ctx, s, o)
	first := func() error { return fill("first", 100, 4*kib)(s.client) }
	if err == nil && v.program == "weed" { // its gateway accepts requests before its volumes exist
		err = s.await(ctx, first)
	} else if err == nil {
		err = first()
	}
	if err != nil {
		s.stop()
		return nil, fmt.Errorf("%s: %w", v.name, err)
	}
	return s, nil
}

// with runs use on a new instance of the server, and then removes that instance.
func (v server) with(ctx context.Context, o options, use func(*side) error) error {
	s, err := v.open(ctx, o)
	if err != nil {
		return err
	}
	defer s.stop()
	return use(s)
}

// runPeers measures every workload on every server. The servers take turns.
func runPeers(ctx context.Context, o options) (err error) {
	all, err := chosen(o, "")
	if err != nil {
		return err
	}

	sides := make([]*side, len(all))
	for i, v := range all {
		fmt.Fprintf(os.Stderr, "starting %s…\n", v.name)
		if sides[i], err = v.open(ctx, o); err != nil {
			return err
		}
		defer sides[i].stop()
	}

	alone, err := measureDisk(o.dir)
	if err != nil {
		return fmt.Errorf("the disk alone: %w", err)
	}

	fmt.Println(alone.String() + versions(ctx, o, all))
	out := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	defer func() { err = errors.Join(err, out.Flush()) }() // also prints the results from before an error

	fmt.Fprintln(out, header)
	for _, w := range append(workloads(listed), day()) {
		if !o.runs(w) || w.name == multipartName {
			continue
		}

		fmt.Fprintf(os.Stderr, "running %s…\n", w.name)
		var taking []*side
		for i, v := range all {
			if !v.writesOnly || strings.HasPrefix(w.name, "PUT") || w.name == dayName {
				taking = append(taking, sides[i])
			}
		}

		results, err := w.measure(ctx, o, taking...)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}

		for i, s := range taking {
			w.row(out, s.name, results[i], results[0])
		}
	}
	return nil
}

// peerEnv returns the environment of a peer, which inherits only PATH.
func peerEnv(s *side, more ...string) []string {
	return slices.Concat([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "AWS_EC2_METADATA_DISABLED=true"}, s.env, more)
}

// makeBucket creates the bucket, and retries until the server is ready.
func (s *side) makeBucket(ctx context.Context, addr string) error {
	s.client = load.NewClient(addr, region, keyID, secret, bucket).WithTLS(s.tls)
	return s.await(ctx, func() error {
		r, err := s.client.Do(http.MethodPut, "", "", []byte{}, true)
		if r.Status == http.StatusConflict {
			return nil // an earlier attempt succeeded, but its response was lost
		}
		return err
	})
}

const garageToken = "bench"

// garageCluster has one storage node for each replica. Its gateways are further nodes, which store
// nothing. Requests go to a gateway if there is one.
type garageCluster struct {
	replicas, gateways int
	sync               bool
}

func (c garageCluster) start(ctx context.Context, s *side, o options) error {
	nodes := c.gateways + c.replicas
	at, err := addresses(ctx, 4*nodes)
	if err != nil {
		return err
	}

	rpc, s3, admin, k2v := at[:nodes], at[nodes:2*nodes], at[2*nodes:3*nodes], at[3*nodes:]
	for i := range nodes {
		name := fmt.Sprintf("garage-%d", i+1)
		config := filepath.Join(s.dir, name+".toml")
		if err := os.WriteFile(config, fmt.Appendf(nil, `
metadata_dir = %[1]q
data_dir = %[2]q
metadata_fsync = %[3]t
data_fsync = %[3]t
replication_factor = %[4]d
rpc_bind_addr = %[5]q
rpc_public_addr = %[5]q
rpc_secret = %[6]q
[s3_api]
api_bind_addr = %[7]q
s3_region = %[8]q
[admin]
api_bind_addr = %[9]q
admin_token = %[10]q
[k2v_api]
api_bind_addr = %[11]q
`, filepath.Join(s.dir, name, "meta"), filepath.Join(s.dir, name, "data"), c.sync, c.replicas, rpc[i], secret, s3[i], region, admin[i], garageToken, k2v[i]), 0o600); err != nil {
			return err
		}

		// By default Garage logs every request, which the other stores do not.
		if err := s.run(ctx, name, peerEnv(s, "RUST_LOG=warn"), filepath.Join(o.peers, "garage"), "-c", config, "server"); err != nil {
			return err
		}
	}

	if err := s.layOutGarage(ctx, rpc, admin, c.gateways); err != nil {
		return err
	}
	s.client = load.NewClient(s3[0], region, keyID, secret, bucket)
	s.k2v = load.NewK2VClient(k2v[0], region, keyID, secret, bucket)
	s.admin, s.repairs = adminAPI{admin[0], garageToken}, garageRepairs
	return s.await(ctx, func() error { return serves(ctx, "http://"+admin[0]+"/health") })
}

// layOutGarage connects the nodes, applies a layout, and creates the key and the bucket.
func (s *side) layOutGarage(ctx context.Context, rpc, admin []string, gateways int) error {
	type role struct {
		ID       string   `json:"id"`
		Zone     string   `json:"zone"`
		Capacity int64    `json:"capacity,omitempty"`
		Tags     []string `json:"tags"`
	}

	var peers []string
	var roles []role
	for i := range admin {
		var info struct{ Success map[string]any }
		if err := s.await(ctx, func() error {
			return adminAPI{admin[i], garageToken}.call(ctx, http.MethodGet, "GetNodeInfo?node=self", nil, &info)
		}); err != nil {
			return err
		}
		for id := range info.Success {
			peers = append(peers, id+"@"+rpc[i])
			r := role{ID: id, Zone: fmt.Sprint("zone-", i+1), Tags: []string{}}
			if i >= gateways {
				r.Capacity = 1 << 40
			}
			roles = append(roles, r)
		}
	}

	var made struct{ ID string }
	first := adminAPI{admin[0], garageToken}
	post := func(operation string, in any) error { return first.call(ctx, http.MethodPost, operation, in, &made) }
	if len(peers) > 1 {
		if err := first.call(ctx, http.MethodPost, "ConnectClusterNodes", peers[1:], nil); err != nil {
			return err
		}
	}
	if err := post("UpdateClusterLayout", map[string]any{"roles": roles}); err != nil {
		return err
	}

	if err := post("ApplyClusterLayout", map[string]int{"version": 1}); err != nil {
		return err
	}
	if err := s.await(ctx, func() error {
		return post("ImportKey", map[string]string{"accessKeyId": keyID, "secretAccessKey": secret, "name": bucket})
	}); err != nil {
		return err
	}
	if err := post("CreateBucket", map[string]string{"globalAlias": bucket}); err != nil {
		return err
	}

	return post("AllowBucketKey", map[string]any{
		"bucketId": made.ID, "accessKeyId": keyID, "permissions": map[string]bool{"read": true, "write": true, "owner": true},
	})
}

// adminAPI is the Admin API of Garage or Hangar.
type adminAPI struct{ addr, token string }

// call sends in as JSON to an operation, and decodes the response into out unless that is nil.
func (a adminAPI) call(ctx context.Context, method, operation string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}

	req, err := http.NewRequestWithContext(ctx, method, "http://"+a.addr+"/v2/"+operation, bytes.NewReader(body))
	if err != nil {
		return err
	}

	req.Header.Set("Authorization", "Bearer "+a.token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", operation, resp.Status, answer)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(answer, out)
}

// startMinIO runs MinIO as one process, or as one process per drive. Several processes with TLS get
// a balancer, which serves plain HTTP like Hangar's gateway.
func startMinIO(processes, driveCount int) func(context.Context, *side, options) error {
	return func(ctx context.Context, s *side, o options) error {
		at, err := addresses(ctx, processes)
		if err != nil {
			return err
		}

		scheme := "http://"
		if s.tls != nil {
			scheme = "https://"
		}
		drives := make([]string, driveCount)
		for i := range drives {
			drives[i] = s.drive(i)
			if processes > 1 {
				drives[i] = scheme + at[i] + drives[i]
			}
		}

		env := peerEnv(s, "MINIO_ROOT_USER="+keyID, "MINIO_ROOT_PASSWORD="+secret, "MINIO_SITE_REGION="+region,
			// Disable the update check, and accept drives on the root file system.
			"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_ROOTDRIVE_THRESHOLD_SIZE=1")
		for i, addr := range at {
			// In a container, MinIO waits for its host name to resolve to a non-loopback address unless
			// _MINIO_SERVER_LOCAL is set.
			if err := s.run(ctx, fmt.Sprint("minio-", i+1), append(env[:len(env):len(env)], "_MINIO_SERVER_LOCAL="+addr), filepath.Join(o.peers, "minio"),
				append([]string{"server", "--quiet", "--address", addr}, drives...)...); err != nil {
				return err
			}
		}
		if processes > 1 && s.tls != nil {
			for _, addr := range at { // the balancer uses every node, and each becomes ready by itself
				if err := s.makeBucket(ctx, addr); err != nil {
					return err
				}
				// A node creates buckets before it has connected to enough drives for objects.
				if err := s.await(ctx, func() error { return fill("first", 10, 4*kib)(s.client) }); err != nil {
					return err
				}
			}
			s.tls = nil
			return s.runOwn(ctx, balancerCommand, at...)
		}
		return s.makeBucket(ctx, at[0])
	}
}

// listens returns an error unless addr accepts connections.
func listens(ctx context.Context, addr string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}
