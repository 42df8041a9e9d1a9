package garage

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/runtime/config"
)

// ServerFlags are the flags of `garage server`.
type ServerFlags struct {
	SingleNode, DefaultAccessKey, DefaultBucket bool
}

// Start is the configuration of `garage server` in Hangar's terms.
type Start struct {
	// Dir is the data directory.
	Dir string
	// Environ has Hangar's variables, followed by the environment, which overrides them.
	Environ []string
	// Notices are printed once the server is ready.
	Notices []string

	file       *configFile
	singleNode bool
	rpcSecret  []byte
	adminToken string
	// origins maps each translated variable to Garage's name of the setting.
	origins map[string]string
}

const severalNodes = "Hangar does not connect nodes in Garage's way: start one node, and add machines with hangar invite"

// Read translates the arguments, configuration file and variables of `garage server`. It changes
// no files.
func Read(o Options, flags ServerFlags, environ []string) (*Start, error) {
	c, err := readConfig(o.ConfigFile)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(c.checkOneNode(), c.checkAddresses()); err != nil {
		return nil, fmt.Errorf("%s: %w", o.ConfigFile, err)
	}
	if lookUp(environ, "HANGAR_DISKS") != "" {
		return nil, errors.New("HANGAR_DISKS does not apply to hangar garage server, whose directories are metadata_dir and data_dir: use hangar server")
	}

	s := &Start{Dir: filepath.Join(c.MetadataDir, datadir.InVolume), file: c, singleNode: flags.SingleNode, origins: map[string]string{}}
	if err := cmp.Or(s.readSecrets(o), s.readDefaults(flags, environ), s.readFolders()); err != nil {
		return nil, err
	}

	s.set("HANGAR_S3_ADDR", "s3_api.api_bind_addr", c.S3.Addr)
	s.set("HANGAR_REGION", "s3_api.s3_region", c.S3.Region)
	s.set("HANGAR_S3_ROOT_DOMAIN", "s3_api.root_domain", c.S3.RootDomain)
	s.set("HANGAR_K2V_ADDR", "k2v_api.api_bind_addr", c.K2V.Addr)
	s.set("HANGAR_WEB_ADDR", "s3_web.bind_addr", c.Web.Addr)
	s.set("HANGAR_WEB_ROOT_DOMAIN", "s3_web.root_domain", c.Web.RootDomain)
	s.set("HANGAR_META_SNAPSHOT_INTERVAL", "metadata_auto_snapshot_interval", c.SnapshotInterval)
	if c.SnapshotDir != "" {
		s.set("HANGAR_META_SNAPSHOT_DIR", "metadata_snapshots_dir", filepath.Join(c.SnapshotDir, "hangar"))
	}

	// Hangar's own commands find the port in the data directory.
	s.Environ = append(s.Environ, "HANGAR_ADMIN_ADDR=127.0.0.1:0", "HANGAR_S3_IGNORE_ACLS=true")
	s.Environ = append(s.Environ, environ...)
	for variable := range s.origins {
		if lookUp(environ, variable) != "" {
			delete(s.origins, variable)
		}
	}
	if len(c.ignored) > 0 {
		s.Notices = append(s.Notices, "Ignored by Hangar: "+strings.Join(c.ignored, ", "))
	}
	return s, nil
}

func (s *Start) set(variable, origin, value string) {
	s.Environ = append(s.Environ, variable+"="+value)
	s.origins[variable] = origin
}

func lookUp(environ []string, name string) string {
	for _, entry := range slices.Backward(environ) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

// checkOneNode refuses the settings of a cluster.
func (c *configFile) checkOneNode() error {
	switch {
	case c.ReplicationFactor > 1:
		return fmt.Errorf("replication_factor = %d asks for more copies than one node keeps. %s. To begin with one copy, set replication_factor = 1",
			c.ReplicationFactor, severalNodes)
	case c.ReplicationMode != "" && c.ReplicationMode != "none" && c.ReplicationMode != "1":
		return fmt.Errorf("replication_mode = %q asks for more copies than one node keeps. %s", c.ReplicationMode, severalNodes)
	case c.ReplicationFactor != 1 && c.ReplicationMode == "":
		return errors.New("set replication_factor = 1")
	case len(c.BootstrapPeers) > 0:
		return errors.New("remove bootstrap_peers. " + severalNodes)
	case c.Consul != nil:
		return errors.New("remove consul_discovery. " + severalNodes)
	case c.Kubernetes != nil:
		return errors.New("remove kubernetes_discovery. " + severalNodes)
	}
	return nil
}

// checkAddresses refuses Unix sockets, whose file permissions a TCP port would not have.
func (c *configFile) checkAddresses() error {
	if c.S3.Addr == "" || c.S3.Region == "" {
		return errors.New("set api_bind_addr and s3_region in [s3_api]")
	}
	for _, a := range [][2]string{
		{"rpc_bind_addr", c.RPCAddr}, {"s3_api.api_bind_addr", c.S3.Addr}, {"k2v_api.api_bind_addr", c.K2V.Addr},
		{"s3_web.bind_addr", c.Web.Addr}, {"admin.api_bind_addr", c.Admin.Addr},
	} {
		_, _, err := net.SplitHostPort(a[1])
		if a[1] != "" && (err != nil || strings.Contains(a[1], "/")) {
			return fmt.Errorf("%s = %q is not a TCP address, and Hangar does not listen on Unix sockets: use a value such as 127.0.0.1:3900", a[0], a[1])
		}
	}
	return nil
}

func (s *Start) readSecrets(o Options) (err error) {
	c := s.file
	if s.rpcSecret, err = o.rpcSecret(c); err != nil {
		return err
	}
	if s.adminToken, err = o.secret(c, "admin_token", o.AdminToken, Secret{c.Admin.Token, c.Admin.TokenFile}); err != nil {
		return err
	}

	metrics, err := o.secret(c, "metrics_token", o.MetricsToken, Secret{c.Admin.MetricsToken, c.Admin.MetricsTokenFile})
	if metrics == "" && c.Admin.MetricsRequireToken {
		metrics = catalog.NewSecret() // never shown, so only admin tokens open the metrics
	}
	s.set("HANGAR_METRICS_TOKEN", "metrics_token", metrics)
	return err
}

// defaultVariables name the first key and bucket, after GARAGE_ or HANGAR_.
var defaultVariables = []string{"DEFAULT_ACCESS_KEY", "DEFAULT_SECRET_KEY", "DEFAULT_BUCKET"}

// readDefaults translates GARAGE_DEFAULT_*. As in Garage, they take effect only with their flags.
func (s *Start) readDefaults(flags ServerFlags, environ []string) error {
	for _, name := range defaultVariables {
		flag := "--default-bucket"
		wanted := flags.DefaultBucket
		if name != "DEFAULT_BUCKET" && !wanted {
			flag = "--default-access-key"
			wanted = flags.DefaultAccessKey
		}

		value := lookUp(environ, "GARAGE_"+name)
		switch {
		case wanted && value == "":
			return fmt.Errorf("%s needs GARAGE_%s", flag, name)
		case wanted:
			s.set("HANGAR_"+name, "GARAGE_"+name, value)
		case value != "":
			s.Notices = append(s.Notices, fmt.Sprintf("GARAGE_%s has no effect without %s.", name, flag))
		}
	}
	return nil
}

// CheckUnusedDefaults is for `hangar server`. It returns an error if a GARAGE_DEFAULT_ variable is set
// and its counterpart is not.
func CheckUnusedDefaults(environ []string) error {
	for _, name := range defaultVariables {
		own := config.Prefix + name
		if lookUp(environ, "GARAGE_"+name) != "" && lookUp(environ, own) == "" && lookUp(environ, own+"_FILE") == "" {
			return fmt.Errorf("hangar server does not read GARAGE_%s: set %s instead, or run hangar garage server --single-node --default-bucket", name, own)
		}
	}
	return nil
}

// Explain replaces Hangar's variables in an error with the settings that they were translated from.
func (s *Start) Explain(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	for variable, origin := range s.origins {
		text = strings.ReplaceAll(text, variable, origin)
	}
	return explained{err, text}
}

type explained struct {
	error
	text string
}

func (e explained) Error() string { return e.text }
func (e explained) Unwrap() error { return e.error }
