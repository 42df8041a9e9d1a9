// Package natsserver is hangar nats: a NATS server for a cluster of separate processes.
package natsserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/sdnotify"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/broker"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// Config are the settings of `hangar nats`.
type Config struct {
	Token   string `env:"HANGAR_NATS_TOKEN" file:"true" desc:"Token that clients must present. Unless --listen is a loopback address, this, HANGAR_NATS_USERS or HANGAR_NATS_CA is required"`
	TLSCert string `env:"HANGAR_NATS_CERT" desc:"File with the server's certificate; turns on TLS"`
	TLSKey  string `env:"HANGAR_NATS_KEY" desc:"File with the private key of that certificate"`
	TLSCA   string `env:"HANGAR_NATS_CA" desc:"File with CA certificates; clients must present a certificate signed by one of them"`
	Users   string `env:"HANGAR_NATS_USERS" desc:"File with users and their permissions, in the format of a NATS server's configuration: see hangar init"`

	Name    string   `env:"HANGAR_NATS_NAME" desc:"Unique name of this server in its NATS cluster; it must not change"`
	Cluster string   `env:"HANGAR_NATS_CLUSTER" envDefault:"hangar" desc:"Name of the cluster of NATS servers, the same on all of them"`
	Listen  string   `env:"HANGAR_NATS_CLUSTER_LISTEN" desc:"Address that the other NATS servers connect to; empty: no clustering"`
	Routes  []string `env:"HANGAR_NATS_ROUTES" desc:"Addresses of the other NATS servers' HANGAR_NATS_CLUSTER_LISTEN, comma separated"`
	Secret  string   `env:"HANGAR_NATS_CLUSTER_SECRET" file:"true" desc:"Shared secret with which the NATS servers authenticate each other. Unless they are on loopback, this or HANGAR_NATS_CLUSTER_CA is required"`
	PeersCA string   `env:"HANGAR_NATS_CLUSTER_CA" desc:"File with CA certificates; enables mutual TLS between the NATS servers, whose HANGAR_NATS_CERT must be signed by one of them"`
	Quiet   bool     `env:"HANGAR_NATS_QUIET" envDefault:"true" desc:"Suppress the heartbeats on the links between NATS servers. false saves some CPU time if all servers are at one site"`

	DoorAddr     string   `env:"HANGAR_CLUSTER_ADDR" desc:"Listen address for machines added with hangar join, opened at the first hangar invite. Empty: port 3901, or a free port if that is in use. off: machines cannot join through this server"`
	DoorAnnounce []string `env:"HANGAR_CLUSTER_ANNOUNCE" desc:"Addresses advertised to joined machines, for NAT or a DNS name: host:port, comma separated"`

	Telemetry telemetry.Config
}

// Validate implements config.Validator.
func (c *Config) Validate() error {
	switch {
	case c.Token != "" && c.Users != "":
		return errors.New("HANGAR_NATS_TOKEN and HANGAR_NATS_USERS are mutually exclusive")
	case c.Listen == "" && (len(c.Routes) > 0 || c.Secret != "" || c.PeersCA != ""):
		return errors.New("HANGAR_NATS_ROUTES, HANGAR_NATS_CLUSTER_SECRET and HANGAR_NATS_CLUSTER_CA need HANGAR_NATS_CLUSTER_LISTEN")
	case c.PeersCA != "" && c.TLSCert == "":
		return errors.New("HANGAR_NATS_CLUSTER_CA needs HANGAR_NATS_CERT")
	case c.Listen != "" && (c.Name == "" || c.Cluster == ""):
		return errors.New("HANGAR_NATS_CLUSTER_LISTEN needs HANGAR_NATS_NAME and HANGAR_NATS_CLUSTER")
	}
	return nil
}

// checkCredentials refuses to serve other machines without authentication, on the clients' address
// listen or on the routes. Either port gives access to all data and secrets.
func (c *Config) checkCredentials(listen string) error {
	verifiesCertificates := c.TLSCA != "" && c.TLSCert != ""
	if host.IsExposed(listen) && c.Token == "" && c.Users == "" && !verifiesCertificates {
		return fmt.Errorf("--listen %s would admit any client on the network: set HANGAR_NATS_USERS (see hangar init secrets), "+
			"or the same HANGAR_NATS_TOKEN here and on all services", listen)
	}
	if host.IsExposed(c.Listen) && c.Secret == "" && c.PeersCA == "" {
		return fmt.Errorf("HANGAR_NATS_CLUSTER_LISTEN=%s would admit any NATS server on the network: set the same HANGAR_NATS_CLUSTER_SECRET on all NATS servers", c.Listen)
	}
	return nil
}

// CheckUsers refuses users with which no process of this version works.
func (c *Config) CheckUsers() error {
	if c.Users == "" {
		return nil
	}
	b, err := smallfile.Read(c.Users)
	if err != nil {
		return fmt.Errorf("HANGAR_NATS_USERS: %w", err)
	}
	if broker.Outdated(b) {
		return fmt.Errorf("HANGAR_NATS_USERS: %s is from an earlier version of Hangar: run `hangar init secrets --data` on the secrets directory again, which keeps the passwords and regenerates this file, and see docs/reference/compose.md for how to upgrade", c.Users)
	}
	return nil
}

func (c *Config) options(dir, listen string) natsd.Options {
	o := natsd.Options{
		Dir: dir, Listen: listen, Name: c.Name, Token: c.Token, UsersFile: c.Users,
		TLSCert: c.TLSCert, TLSKey: c.TLSKey, TLSCA: c.TLSCA, Account: broker.ServicesAccount,
	}
	if c.Listen != "" {
		o.Cluster = &natsd.Cluster{Name: c.Cluster, Listen: c.Listen, Routes: c.Routes, Secret: c.Secret, TLSCA: c.PeersCA}
	}
	return o
}

// Run serves until ctx ends, with the settings in the environment.
func Run(ctx context.Context, dir, listen, version string) error {
	var cfg Config
	if err := config.Parse(&cfg, os.Environ()); err != nil {
		return err
	}
	if err := cfg.checkCredentials(listen); err != nil {
		return err
	}
	if err := cfg.CheckUsers(); err != nil {
		return err
	}
	return datadir.Explain(dir, lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		t, err := process.Observe(g, cfg.Telemetry, "nats", version)
		if err != nil {
			return err
		}
		o := cfg.options(dir, listen)
		o.Logger = t.Logger
		s, err := membership.StartNATS(g, o, cfg.Quiet)
		if err != nil {
			return err
		}
		s.Register(t.Registry)
		t.Health.Register("ready", s.Healthy)
		t.Health.Register(process.DiskCheck, func(context.Context) error { return s.Gone() })
		self := process.Describe(nodeapi.ServiceNATS, version, "", object.NewNodeID())
		if self.Dir, err = filepath.Abs(dir); err != nil {
			return err
		}
		if err := membership.AcceptGuests(g, s, self, cmp.Or(cfg.Name, self.Hostname), membership.Options{
			Dir: dir, Listen: cfg.DoorAddr, Announce: cfg.DoorAnnounce, Telemetry: t,
		}); err != nil {
			return err
		}
		fmt.Fprintf(os.Stdout, "NATS serves on %s\n", s.ClientURL())
		sdnotify.Ready("serving")
		return nil
	}))
}
