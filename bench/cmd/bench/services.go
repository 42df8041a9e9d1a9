package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/bench/load"
)

const (
	separateServices     = "Hangar, services"
	otherVersionServices = "Hangar, other version, services"
)

// serviceServers returns the separate services of this build, and of the binaries in o.peers. They
// need root, so servers omits them.
func serviceServers() []server {
	return []server{
		{name: separateServices, start: startServices},
		{name: otherVersionServices, program: "hangar", start: func(ctx context.Context, s *side, o options) error {
			o.bin = o.peers
			return startServices(ctx, s, o)
		}},
	}
}

// startServices runs separate services with three replicas and internal TLS. As between containers,
// the gateway can reach the other processes only over TCP, because they are in another network
// namespace.
func startServices(ctx context.Context, s *side, o options) error {
	at, err := addresses(ctx, 2)
	if err != nil {
		return err
	}
	s.network, err = s.newNamespace(ctx)
	if err != nil {
		return err
	}

	hangar := filepath.Join(o.bin, "hangar")
	secrets := filepath.Join(s.dir, "secrets")
	_, err = output(ctx, hangar, "init", "secrets", "--data", secrets, "--region", region,
		"--host", s.network.addr, "--nats-host", s.network.addr, "--admin", "https://"+s.network.addr+servicesAdminPort)
	if err != nil {
		return err
	}
	if err := s.runServices(ctx, o, at[0], at[1]); err != nil {
		return err
	}
	if _, err := output(ctx, hangar, "init", "cluster", "--data", secrets, "--s3", "http://"+at[0], "--bucket", bucket, "--quiet"); err != nil {
		return err
	}

	text, err := os.ReadFile(filepath.Join(secrets, "credentials.json"))
	if err != nil {
		return err
	}
	var key struct{ AccessKey, SecretKey string }
	if err := json.Unmarshal(text, &key); err != nil {
		return err
	}
	s.client = load.NewClient(at[0], region, key.AccessKey, key.SecretKey, bucket)
	s.k2v = load.NewK2VClient(at[1], region, key.AccessKey, key.SecretKey, bucket)
	return nil
}

// Ports in the namespace, where all ports are free.
const servicesAdminPort, servicesNATSPort = ":3903", ":4222"

// runServices starts the processes. Their paths are relative to s.dir.
func (s *side) runServices(ctx context.Context, o options, s3Addr, k2vAddr string) error {
	natsAddr := s.network.addr + servicesNATSPort
	nats := s.network.inside(filepath.Join(o.bin, "hangar"), "nats", "--data", "nats", "--listen", natsAddr)
	natsEnv := peerEnv(s, "HANGAR_OPS_ADDR=", "HANGAR_NATS_USERS=secrets/nats/users.conf",
		"HANGAR_NATS_CERT=secrets/nats/tls.crt", "HANGAR_NATS_KEY=secrets/nats/tls.key")
	if err := s.run(ctx, "nats", natsEnv, nats[0], nats[1:]...); err != nil {
		return err
	}
	if err := s.await(ctx, func() error { return listens(ctx, natsAddr) }); err != nil {
		return err
	}

	start := func(service, name string, settings ...string) error {
		command := []string{filepath.Join(o.bin, service)}
		if service != "gateway" {
			command = s.network.inside(command...)
		}
		env := peerEnv(s, "HANGAR_OPS_ADDR=127.0.0.1:0", "HANGAR_NATS_URL=nats://"+natsAddr,
			"HANGAR_NATS_USER="+service, "HANGAR_NATS_INBOX=_INBOX_"+service,
			"HANGAR_NATS_CA=secrets/"+service+"/ca.crt", "HANGAR_NATS_PASSWORD_FILE=secrets/"+service+"/nats.password")
		return s.run(ctx, name, append(env, settings...), command[0], command[1:]...)
	}

	err := start("admin", "admin", "HANGAR_REGION="+region, "HANGAR_REPLICATION_FACTOR=3",
		"HANGAR_ADMIN_ADDR="+s.network.addr+servicesAdminPort, "HANGAR_ADMIN_TOKEN_FILE=secrets/admin/admin.token",
		"HANGAR_ADMIN_TLS_CERT=secrets/admin/tls.crt", "HANGAR_ADMIN_TLS_KEY=secrets/admin/tls.key",
		"HANGAR_NATS_CONTROL_USER=control", "HANGAR_NATS_CONTROL_INBOX=_INBOX_control",
		"HANGAR_NATS_CONTROL_PASSWORD_FILE=secrets/admin/control.password")
	for _, service := range []string{"meta", "blocks"} {
		for _, n := range []string{"1", "2", "3"} {
			name := service + "-" + n
			err = errors.Join(err, start(service, name, "HANGAR_ZONE=zone-"+n, "HANGAR_DATA_DIR="+name))
		}
	}
	return errors.Join(err, start("gateway", "gateway", "HANGAR_S3_ADDR="+s3Addr, "HANGAR_K2V_ADDR="+k2vAddr, "HANGAR_WEB_ADDR="))
}
