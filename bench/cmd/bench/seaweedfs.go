package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// weedAddress formats an address in SeaweedFS's notation, host:port.grpcPort.
func weedAddress(http, grpc string) string { return http + "." + port(grpc) }

func port(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // a listener's address is always valid
	return port
}

// weedKeys writes SeaweedFS's S3 credentials file.
func (s *side) weedKeys() (path string, err error) {
	path = filepath.Join(s.dir, "s3.json")
	return path, os.WriteFile(path, fmt.Appendf(nil,
		`{"identities":[{"name":"bench","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin","Read","Write","List","Tagging"]}]}`,
		keyID, secret), 0o600)
}

// startSeaweedFS runs all of SeaweedFS in one process.
func startSeaweedFS(sync bool) func(context.Context, *side, options) error {
	return func(ctx context.Context, s *side, o options) error {
		at, err := addresses(ctx, 8)
		if err != nil {
			return err
		}

		keys, err := s.weedKeys()
		if err != nil {
			return err
		}

		weed := filepath.Join(o.peers, "weed")
		args := []string{"server", "-dir=" + s.dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
			"-master.peers=none", "-master.telemetry=false", "-master.port=" + port(at[0]), "-master.port.grpc=" + port(at[1]),
			"-volume.max=100", "-volume.preStopSeconds=0", "-volume.port=" + port(at[2]), "-volume.port.grpc=" + port(at[3]),
			"-filer", "-filer.port=" + port(at[4]), "-filer.port.grpc=" + port(at[5]), "-filer.localSocket=" + filepath.Join(s.dir, "filer.sock"),
			"-s3", "-s3.port=" + port(at[6]), "-s3.port.grpc=" + port(at[7]),
			"-s3.config=" + keys, "-s3.localSocket=" + filepath.Join(s.dir, "s3.sock")}
		if s.tls != nil {
			args = append(args, "-s3.cert.file="+certificateFile, "-s3.key.file="+keyFile)
		}

		if err := s.run(ctx, "weed", peerEnv(s), weed, append(args, withoutCatalogs(ctx, weed, "-s3.")...)...); err != nil {
			return err
		}
		if err := s.makeBucket(ctx, at[6]); err != nil || !sync {
			return err
		}

		cmd := exec.CommandContext(ctx, weed, "shell", "-master="+weedAddress(at[0], at[1]), "-filer="+weedAddress(at[4], at[5]))
		cmd.Env = peerEnv(s)
		cmd.Dir = s.dir
		cmd.Stdin = strings.NewReader("fs.configure -locationPrefix=/buckets/ -fsync -apply\n")
		if output, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(output, []byte(`"fsync"`)) {
			return errors.Join(fmt.Errorf("fs.configure printed %s", output), err)
		}
		return nil
	}
}

// weedCluster is SeaweedFS as a master, a gateway, and a volume server and a filer for each replica.
// The filers exchange their metadata in the background. If the side has a certificate, all but the
// gateway use TLS.
type weedCluster struct{ replicas int }

func (c weedCluster) start(ctx context.Context, s *side, o options) error {
	keys, err := s.weedKeys()
	if err != nil {
		return err
	}
	if s.tls != nil {
		s.tls = nil
		if err := os.WriteFile(filepath.Join(s.dir, "security.toml"), weedSecurity(), 0o600); err != nil {
			return err
		}
	}

	weed := filepath.Join(o.peers, "weed")
	start := func(name string, args ...string) (addr, withGRPC string, err error) {
		at, err := addresses(ctx, 2)
		if err != nil {
			return "", "", err
		}
		args = append(args, "-ip.bind=127.0.0.1", "-port="+port(at[0]), "-port.grpc="+port(at[1]))
		if err := s.run(ctx, name, peerEnv(s), weed, args...); err != nil {
			return "", "", err
		}
		return at[0], weedAddress(at[0], at[1]), s.await(ctx, func() error { return listens(ctx, at[1]) })
	}

	_, master, err := start("master", "master", "-ip=127.0.0.1", "-mdir="+s.dir, "-peers=none", "-telemetry=false",
		fmt.Sprintf("-defaultReplication=%03d", c.replicas-1))
	if err != nil {
		return err
	}

	var filer string
	for i := range c.replicas {
		dir := s.drive(i)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		if _, _, err := start(fmt.Sprint("volume-", i+1), "volume", "-ip=127.0.0.1", "-dir="+dir, "-master="+master, "-max=100", "-preStopSeconds=0"); err != nil {
			return err
		}
		_, filer, err = start(fmt.Sprint("filer-", i+1), "filer", "-ip=127.0.0.1", "-defaultStoreDir="+dir, "-master="+master,
			"-localSocket="+filepath.Join(dir, "filer.sock"))
		if err != nil {
			return err
		}
	}

	gateway, _, err := start("s3", append([]string{"s3", "-filer=" + filer, "-config=" + keys, "-localSocket=" + filepath.Join(s.dir, "s3.sock")},
		withoutCatalogs(ctx, weed, "-")...)...)
	if err != nil {
		return err
	}
	return s.makeBucket(ctx, gateway)
}

// weedSecurity returns a security.toml that encrypts the gRPC and HTTP connections between the processes.
func weedSecurity() []byte {
	b := fmt.Appendf(nil, "[grpc]\nca = %[1]q\n[https.client]\nenabled = true\nca = %[1]q\n", certificateFile)
	for _, section := range []string{"grpc.master", "grpc.volume", "grpc.filer", "grpc.s3", "grpc.client", "https.master", "https.volume", "https.filer"} {
		b = fmt.Appendf(b, "[%s]\ncert = %q\nkey = %q\n", section, certificateFile, keyFile)
	}
	return b
}
