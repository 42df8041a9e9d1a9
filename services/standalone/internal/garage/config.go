// Package garage lets Hangar take the place of one Garage node. It translates Garage's configuration
// file into Hangar's settings, and Garage's commands into operations of the Admin API. It also
// serves that API at Garage's addresses, where one server appears as one node.
package garage

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"

	"hangar.example/hangar.git/internal/smallfile"
)

// Options are the global flags of Garage's command line. Each defaults to a variable.
type Options struct {
	ConfigFile, RPCHost                 string
	RPCSecret, AdminToken, MetricsToken Secret
	// WorldReadable is "true", "false" or empty.
	WorldReadable string
}

// Secret is given either as a value or as the path of a file.
type Secret struct{ Value, File string }

// configFile holds the settings of garage.toml that Hangar applies or refuses.
type configFile struct {
	MetadataDir      string   `toml:"metadata_dir"`
	DataDirs         dataDirs `toml:"data_dir"`
	SnapshotDir      string   `toml:"metadata_snapshots_dir"`
	SnapshotInterval string   `toml:"metadata_auto_snapshot_interval"`

	ReplicationFactor int    `toml:"replication_factor"`
	ReplicationMode   string `toml:"replication_mode"`

	RPCAddr       string `toml:"rpc_bind_addr"`
	RPCPublicAddr string `toml:"rpc_public_addr"`
	RPCSecret     string `toml:"rpc_secret"`
	RPCSecretFile string `toml:"rpc_secret_file"`
	WorldReadable bool   `toml:"allow_world_readable_secrets"`

	BootstrapPeers []string       `toml:"bootstrap_peers"`
	Consul         map[string]any `toml:"consul_discovery"`
	Kubernetes     map[string]any `toml:"kubernetes_discovery"`

	S3 struct {
		Addr       string `toml:"api_bind_addr"`
		Region     string `toml:"s3_region"`
		RootDomain string `toml:"root_domain"`
	} `toml:"s3_api"`
	K2V struct {
		Addr string `toml:"api_bind_addr"`
	} `toml:"k2v_api"`
	Web struct {
		Addr       string `toml:"bind_addr"`
		RootDomain string `toml:"root_domain"`
	} `toml:"s3_web"`
	Admin struct {
		Addr                string `toml:"api_bind_addr"`
		Token               string `toml:"admin_token"`
		TokenFile           string `toml:"admin_token_file"`
		MetricsToken        string `toml:"metrics_token"`
		MetricsTokenFile    string `toml:"metrics_token_file"`
		MetricsRequireToken bool   `toml:"metrics_require_token"`
	} `toml:"admin"`

	// ignored names the other settings of the file.
	ignored []string
}

type dataDir struct {
	path     string
	readOnly bool
}

// dataDirs is the setting data_dir: one path, or a list of tables.
type dataDirs []dataDir

// UnmarshalTOML implements toml.Unmarshaler. It drops the capacities, which are weights in Garage
// and would be limits in Hangar.
func (d *dataDirs) UnmarshalTOML(value any) error {
	var tables []map[string]any
	switch value := value.(type) {
	case string:
		tables = []map[string]any{{"path": value}}
	case []map[string]any:
		tables = value
	case []any:
		for _, entry := range value {
			table, _ := entry.(map[string]any) // anything else has no path
			tables = append(tables, table)
		}
	}

	for _, table := range tables {
		path, _ := table["path"].(string)
		if path == "" {
			return errors.New("each entry of data_dir needs a path")
		}
		*d = append(*d, dataDir{path, table["read_only"] == true})
	}
	return nil
}

func readConfig(path string) (*configFile, error) {
	text, err := smallfile.ReadText(path)
	if err != nil {
		return nil, fmt.Errorf("read Garage's configuration: %w; name the file with -c or GARAGE_CONFIG_FILE", err)
	}

	var c configFile
	found, err := toml.Decode(string(text), &c)
	if syntax, ok := errors.AsType[toml.ParseError](err); ok && isSecret(syntax.LastKey) { // the message would quote the value
		return nil, fmt.Errorf("%s, line %d: %s must be a string in quotes", path, syntax.Position.Line, syntax.LastKey)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}

	for _, key := range found.Undecoded() {
		if key[0] != "data_dir" && found.Type(key...) != "Hash" {
			c.ignored = append(c.ignored, key.String())
		}
	}
	if c.MetadataDir == "" || len(c.DataDirs) == 0 || c.RPCAddr == "" {
		return nil, fmt.Errorf("%s must set metadata_dir, data_dir and rpc_bind_addr", path)
	}
	return &c, nil
}

func isSecret(setting string) bool {
	return strings.HasSuffix(setting, "_secret") || strings.HasSuffix(setting, "_token")
}

// secret returns the setting with the given name. A flag or variable overrides the configuration file.
func (o Options) secret(c *configFile, name string, given, configured Secret) (string, error) {
	s := cmp.Or(given, configured)
	if s.File == "" {
		return s.Value, nil
	}
	if s.Value != "" {
		return "", fmt.Errorf("both %s and %[1]s_file are set: set only one", name)
	}

	unchecked, err := strconv.ParseBool(cmp.Or(o.WorldReadable, strconv.FormatBool(c.WorldReadable)))
	if err != nil {
		return "", errors.New("GARAGE_ALLOW_WORLD_READABLE_SECRETS must be true or false")
	}
	info, err := os.Stat(s.File)
	if err != nil {
		return "", fmt.Errorf("%s_file: %w", name, err)
	}
	if !unchecked && runtime.GOOS != "windows" && info.Mode()&0o004 != 0 {
		return "", fmt.Errorf("%s_file: every user can read %s: give it mode 0600, or set allow_world_readable_secrets = true", name, s.File)
	}

	text, err := smallfile.ReadText(s.File)
	if err != nil {
		return "", fmt.Errorf("%s_file: %w", name, err)
	}
	value := strings.TrimRight(string(text), " \t\r\n")
	if value == "" {
		return "", fmt.Errorf("%s_file: %s is empty", name, s.File)
	}
	return value, nil
}

func (o Options) rpcSecret(c *configFile) ([]byte, error) {
	text, err := o.secret(c, "rpc_secret", o.RPCSecret, Secret{c.RPCSecret, c.RPCSecretFile})
	if err != nil {
		return nil, err
	}
	secret, err := hex.DecodeString(text)
	if err != nil || len(secret) != 32 {
		return nil, errors.New("rpc_secret or GARAGE_RPC_SECRET must have 64 hexadecimal digits: create one with openssl rand -hex 32")
	}
	return secret, nil
}
