package natsserver

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/runtime/config"
)

func TestBrokerConfig(t *testing.T) {
	for _, c := range []struct {
		name string
		env  []string
		want string // the error
	}{
		{"alone", nil, ""},
		{"one of several", []string{"HANGAR_NATS_NAME=a", "HANGAR_NATS_CLUSTER_LISTEN=:6222", "HANGAR_NATS_ROUTES=b:6222,c:6222"}, ""},
		{"the first of several", []string{"HANGAR_NATS_NAME=a", "HANGAR_NATS_CLUSTER_LISTEN=:6222"}, ""},
		{"no name", []string{"HANGAR_NATS_CLUSTER_LISTEN=:6222"}, "HANGAR_NATS_CLUSTER_LISTEN needs HANGAR_NATS_NAME and HANGAR_NATS_CLUSTER"},
		{"routes alone", []string{"HANGAR_NATS_ROUTES=b:6222"}, "HANGAR_NATS_ROUTES, HANGAR_NATS_CLUSTER_SECRET and HANGAR_NATS_CLUSTER_CA need HANGAR_NATS_CLUSTER_LISTEN"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var cfg Config
			got := ""
			if err := config.Parse(&cfg, c.env); err != nil {
				got = err.Error()
			}
			if got != c.want {
				t.Fatalf("got %q", got)
			}
			o := cfg.options("d", "l")
			if alone := cfg.Listen == ""; alone != (o.Cluster == nil) {
				t.Errorf("cluster %+v", o.Cluster)
			}
			if o.Cluster != nil && len(o.Cluster.Routes) != len(cfg.Routes) {
				t.Errorf("routes %q", o.Cluster.Routes)
			}
		})
	}
}

func TestNetworkNeedsCredentials(t *testing.T) {
	const routes = "NAME=a TOKEN=t CLUSTER_LISTEN=:6222"
	for _, c := range []struct{ listen, settings, advice string }{
		{"127.0.0.1:4222", "", ""},
		{"[::1]:4222", "", ""},
		{"localhost:4222", "NAME=a CLUSTER_LISTEN=localhost:6222", ""},
		{":4222", "", "HANGAR_NATS_TOKEN"},
		{"192.0.2.1:4222", "", "HANGAR_NATS_TOKEN"},
		{"nats.test:4222", "CERT=c KEY=k", "HANGAR_NATS_TOKEN"},
		{":4222", "CA=ca", "HANGAR_NATS_TOKEN"}, // without TLS, no certificate is verified
		{":4222", "CERT=c KEY=k CA=ca", ""},
		{":4222", "TOKEN=t", ""},
		{":4222", "USERS=u", ""},
		{"127.0.0.1:4222", routes, "HANGAR_NATS_CLUSTER_SECRET"},
		{":4222", routes + " CLUSTER_SECRET=s", ""},
		{":4222", routes + " CERT=c KEY=k CLUSTER_CA=ca", ""},
	} {
		var environ []string
		for setting := range strings.FieldsSeq(c.settings) {
			environ = append(environ, "HANGAR_NATS_"+setting)
		}
		var cfg Config
		require.NoError(t, config.Parse(&cfg, environ))

		err := cfg.checkCredentials(c.listen)
		if (err == nil) != (c.advice == "") || err != nil && !strings.Contains(err.Error(), c.advice) {
			t.Errorf("%s with %q: got %v, want the advice %q", c.listen, c.settings, err, c.advice)
		}
	}
}
