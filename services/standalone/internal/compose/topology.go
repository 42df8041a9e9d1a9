package compose

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// The kinds of storage nodes. A service is named after its kind and zone, such as meta-2.
const meta, blocks = "meta", "blocks"

var (
	natsServers = []string{"nats-1", "nats-2", "nats-3"}
	observers   = []string{"otel-collector", "jaeger", "prometheus", "grafana", "forward-traces"}

	// countVariables name the settings with the number of nodes of each kind.
	countVariables = map[string]string{meta: "HANGAR_META_NODES", blocks: "HANGAR_BLOCK_NODES"}

	nodeService  = regexp.MustCompile(`^(nats|meta|blocks)-[0-9]+$`)
	nodeEntry    = regexp.MustCompile(`(?m)^  (meta|blocks)-([0-9]+):`)
	dataVariable = regexp.MustCompile(`^DATA_(NATS|META|BLOCKS)_[0-9]+$`)
	fileSetting  = regexp.MustCompile(`_(FILE|CA|TLS_CERT|TLS_KEY|PUBLIC_CERT)$`)
)

// readDefinitions reads the settings that each service takes, and the nodes that generated files define.
func (c *Cluster) readDefinitions() error {
	content, err := os.ReadFile(c.file("settings.yaml"))
	if err != nil {
		return fmt.Errorf("--directory must name the directory of compose.yaml: %w", err)
	}
	var file struct {
		Services map[string]struct{ Environment map[string]any }
	}
	if err := yaml.Unmarshal(content, &file); err != nil {
		return fmt.Errorf("settings.yaml: %w", err)
	}

	c.passed = map[string][]string{}
	for service, definition := range file.Services {
		for name := range definition.Environment {
			c.passed[service] = append(c.passed[service], name)
			c.allPassed = append(c.allPassed, name)
		}
		slices.Sort(c.passed[service])
	}

	c.generated = map[string]int{}
	for _, name := range []string{"generated.yaml", "zones.yaml"} { // the second is of release 1.1
		content, err := readOptional(c.file(name))
		if err != nil {
			return err
		}
		for _, entry := range nodeEntry.FindAllStringSubmatch(content, -1) {
			c.generated[entry[1]] = max(c.generated[entry[1]], number(entry[2]))
		}
	}
	return nil
}

// number returns 0 for a text that is no number. The checks of the settings refuse that value.
func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	return n
}

// absolute resolves a path against a directory.
func absolute(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func sameFile(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// list splits a setting at commas and spaces.
func list(value string) []string { return strings.Fields(strings.ReplaceAll(value, ",", " ")) }

// file returns the path of a file beside compose.yaml.
func (c *Cluster) file(name string) string { return absolute(c.dir, name) }

// secret returns a path in the directory of the secrets.
func (c *Cluster) secret(name string) string {
	return filepath.Join(c.file(c.setting("HANGAR_SECRETS", "secrets")), name)
}

// shown returns a path as the operator would type it.
func (c *Cluster) shown(path string) string {
	return strings.TrimPrefix(path, c.caller+string(filepath.Separator))
}

func (c *Cluster) setting(name, fallback string) string { return cmp.Or(c.env.get(name), fallback) }

// option returns an option of this run, which .env cannot set.
func (c *Cluster) option(name string) string { return c.env.shell[name] }

func (c *Cluster) hasSecrets() bool { return isFile(c.secret("credentials.json")) }

func (c *Cluster) uid() string { return c.setting("HANGAR_UID", imageUID) }

func (c *Cluster) volumePrefix() string { return c.setting("HANGAR_VOLUME_PREFIX", c.project) }

func (c *Cluster) gatewayCount() int { return number(c.setting("HANGAR_GATEWAYS", "2")) }

func (c *Cluster) observed() bool {
	return slices.Contains(list(c.env.get("COMPOSE_PROFILES")), "observability")
}

// wanted returns the configured number of nodes of a kind.
func (c *Cluster) wanted(kind string) int {
	return number(c.setting(countVariables[kind], c.setting("HANGAR_ZONES", "3")))
}

// defined also counts the nodes that have yet to be decommissioned.
func (c *Cluster) defined(kind string) int { return max(c.wanted(kind), c.generated[kind]) }

// nodes returns the names of a range of services.
func nodes(kind string, first, last int) (services []string) {
	for zone := first; zone <= last; zone++ {
		services = append(services, kind+"-"+strconv.Itoa(zone))
	}
	return services
}

// splitService returns the kind and the zone of a service such as meta-2.
func splitService(service string) (kind string, zone int) {
	kind, suffix, _ := strings.Cut(service, "-")
	return kind, number(suffix)
}

// variable returns a name such as DATA_META_1.
func variable(prefix, service string) string {
	return prefix + "_" + strings.ToUpper(strings.ReplaceAll(service, "-", "_"))
}

// storage returns the configured storage nodes of this host.
func (c *Cluster) storage() []string {
	return c.here(slices.Concat(nodes(meta, 1, c.wanted(meta)), nodes(blocks, 1, c.wanted(blocks)))...)
}

// here returns the services that run on this host.
func (c *Cluster) here(services ...string) []string {
	retired := list(c.env.get("RETIRED_SERVICES"))
	return slices.DeleteFunc(slices.Clone(services), func(service string) bool { return slices.Contains(retired, service) })
}

func (c *Cluster) severalHosts() bool { return c.env.get("HANGAR_ZONE_HOSTS") != "" }

func (c *Cluster) ownZone() int { return number(c.setting("HANGAR_HOST_ZONE", "1")) }

// zoneHost returns the address of a zone's host, or "" if there is none.
func (c *Cluster) zoneHost(zone int) string {
	hosts := list(c.env.get("HANGAR_ZONE_HOSTS"))
	if zone < 1 || zone > len(hosts) {
		return ""
	}
	return hosts[zone-1]
}

// zoneBind returns the address at which this host listens for the other two.
func (c *Cluster) zoneBind() string { return c.setting("HANGAR_ZONE_BIND", c.zoneHost(c.ownZone())) }

func (c *Cluster) otherHosts() (hosts []string) {
	for zone := 1; zone <= 3; zone++ {
		if zone != c.ownZone() {
			hosts = append(hosts, c.zoneHost(zone))
		}
	}
	return hosts
}

// growing reports whether this host still runs zones that belong on other hosts.
func (c *Cluster) growing() bool { return c.severalHosts() && len(c.here("meta-2", "meta-3")) > 0 }

// handingOver holds between the stop of a zone's NATS server and the end of that zone's move to its
// host. No other NATS server or zone may stop meanwhile.
func (c *Cluster) handingOver() bool {
	return len(c.here("nats-2", "nats-3")) != len(c.here("meta-2", "meta-3"))
}

// dataDirectories returns the directories of the nodes that have left their volumes.
func (c *Cluster) dataDirectories() (dirs []string) {
	for _, name := range c.env.storedNames() {
		if dataVariable.MatchString(name) && c.env.stored(name) != "" {
			dirs = append(dirs, c.env.stored(name))
		}
	}
	return dirs
}

// settingFiles returns the paths that the settings of a kind of service name.
func (c *Cluster) settingFiles(kind string) (paths []string) {
	for _, name := range c.passed[kind] {
		if path := c.env.get(name); path != "" && fileSetting.MatchString(name) {
			paths = append(paths, path)
		}
	}
	return paths
}

// overrideText returns the content of the operator's override file.
func (c *Cluster) overrideText() (string, error) { return readOptional(c.file(c.overrideName())) }

func (c *Cluster) overrideName() string {
	if isFile(c.file("compose.override.yml")) {
		return "compose.override.yml"
	}
	return "compose.override.yaml"
}
