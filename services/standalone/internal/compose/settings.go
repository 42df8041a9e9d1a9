package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/glob"
)

// imageUID owns the data in published images.
const imageUID = "65532"

const bundledCollector = "http://otel-collector:"

var (
	interpolated  = regexp.MustCompile(`\$\{((?:HANGAR|BACKUP)_[A-Z0-9_]+)`)
	zoneDirectory = regexp.MustCompile(`^HANGAR_ZONE_[1-9][0-9]*_DIR$`)
	// unrecorded are valid variables that configure does not copy from the shell to .env.
	unrecorded = regexp.MustCompile(`^HANGAR_(LAYOUT_NODES|BALANCER_FILES|APPLY_PRUNE|START_EMPTY)$`)
	// forOtherCommands are variables that a shell often has for the command line or for tests.
	forOtherCommands = regexp.MustCompile(`^HANGAR_(ADMIN_ENDPOINT|ADMIN_TOKEN(_FILE)?|K2V_ENDPOINT|TEST_.*|LONG|IMAGES(_TAG)?)$`)

	// ownSettings are read by this package instead of a Compose file.
	ownSettings = []string{
		"HANGAR_S3_HOST", "HANGAR_ZONES", "HANGAR_META_NODES", "HANGAR_BLOCK_NODES", "HANGAR_APPLY_FILE", "HANGAR_VOLUME_PREFIX",
		"HANGAR_HOST_ZONE", "HANGAR_ZONE_BIND", "HANGAR_ZONE_PORTS", "RETIRED_SERVICES", "AWAIT_HANDOVER", "DERIVED_S3_URL",
		"COMPOSE_PROJECT_NAME", "COMPOSE_PROFILES",
	}
)

// configuration checks the options of make up and the settings. Its steps put their results over .env,
// like variables of the shell, so that a refusal leaves the file unchanged.
type configuration struct {
	*Cluster
	known    []string // the variables to record
	existing volumes
	join     joinFile
}

// configure records the settings in .env, so that later runs and docker compose use the same ones.
func (c *Cluster) configure(ctx context.Context) error {
	exported := slices.Collect(maps.Keys(c.env.shell))
	s := &configuration{Cluster: c}
	err := inOrder(ctx,
		s.findKnownNames, s.checkNames, s.warnOfIgnoredSettings, s.checkPlacement, s.identifyProject, s.chooseOwner,
		s.readJoinFile, s.checkHosts, s.translateOptions, s.translateObserve, s.checkValues, s.checkRemovedZones, s.checkPorts,
	)
	if err != nil {
		return fmt.Errorf("%w. Nothing was changed", err)
	}
	s.warnOfLateAddresses()

	// An explicit number also applies if the layout was changed by hand since the last run.
	if c.option("META")+c.option("BLOCKS")+c.option("ZONES") != "" {
		c.env.set("HANGAR_LAYOUT_NODES", "pending")
	}
	s.record(exported)
	if err := c.env.save(); err != nil {
		return err
	}
	return s.unpackSecrets()
}

// propose gives a setting the value that configure records if all checks pass.
func (s *configuration) propose(name, value string) { s.env.shell[name] = value }

func (s *configuration) findKnownNames(context.Context) error {
	s.known = slices.Concat(s.allPassed, ownSettings)
	files, err := glob.In(s.dir, "compose*.y*ml")
	if err != nil {
		return err
	}
	for _, path := range files {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for _, match := range interpolated.FindAllSubmatch(content, -1) {
			s.known = append(s.known, string(match[1]))
		}
	}
	for _, name := range slices.AppendSeq(s.env.storedNames(), maps.Keys(s.env.shell)) {
		if zoneDirectory.MatchString(name) {
			s.known = append(s.known, name)
		}
	}

	slices.Sort(s.known)
	s.known = slices.Compact(s.known)
	return nil
}

// checkNames finds ignored settings, which are dangerous: with a misspelt root key, objects are stored in
// plaintext. But the variable may also be meant for another command, so only STRICT=yes refuses it.
func (s *configuration) checkNames(context.Context) error {
	override, err := s.overrideText()
	if err != nil {
		return err
	}
	overridden := regexp.MustCompile(`\w+`).FindAllString(override, -1)

	exported := slices.DeleteFunc(slices.Sorted(maps.Keys(s.env.shell)), forOtherCommands.MatchString)
	for _, name := range slices.Concat(s.env.storedNames(), exported) {
		if !strings.HasPrefix(name, "HANGAR_") || unrecorded.MatchString(name) || slices.Contains(s.known, name) || slices.Contains(overridden, name) {
			continue
		}
		problem := fmt.Errorf(`no container takes %s from .env or the environment. Check its spelling, or see "Settings" in %s`, name, referencePage)
		if s.option("STRICT") == "yes" {
			return problem
		}
		s.warn("%v.", problem)
	}
	return nil
}

func (s *configuration) warnOfIgnoredSettings(context.Context) error {
	if s.env.stored("HANGAR_APPLY_PRUNE") != "" {
		s.warn("HANGAR_APPLY_PRUNE in .env is ignored, because release 1.1 stored it there unasked. To prune, pass PRUNE=yes to each run.")
	}

	token := s.option("HANGAR_ADMIN_TOKEN")
	if token == "" {
		return nil
	}
	credentials, err := readOptional(s.secret("credentials.json"))
	if err == nil && !strings.Contains(credentials, token) {
		s.warn("HANGAR_ADMIN_TOKEN does not set the token of this cluster. To replace that, run: docker compose exec cli hangar admin-token rotate")
	}
	return err
}

// checkPlacement refuses an .env that has lost the lines of savePlacement.
func (s *configuration) checkPlacement(context.Context) error {
	if copied := s.secret("placement.env"); isFile(copied) && s.env.stored("PLACEMENT_SAVED") == "" {
		return fmt.Errorf(".env no longer says on which disks or hosts the data is. To restore that, run `cat %s >>.env` in %s",
			strings.TrimPrefix(copied, s.dir+string(filepath.Separator)), s.dir)
	}
	return nil
}

// identifyProject chooses the project name, which selects the volumes.
func (s *configuration) identifyProject(ctx context.Context) (err error) {
	s.existing, err = s.listVolumes(ctx)
	if err != nil {
		return err
	}
	previous, err := s.previousProject(ctx, s.existing)
	if err != nil {
		return err
	}
	s.project = cmp.Or(s.env.get("COMPOSE_PROJECT_NAME"), previous, defaultProject)
	s.propose("COMPOSE_PROJECT_NAME", s.project)

	prefix := s.volumePrefix()
	previous = cmp.Or(s.env.stored("HANGAR_VOLUME_PREFIX"), previous)
	// Volumes that exist may still be empty: a refused docker compose up creates them.
	empty := !s.existing.hasCluster(prefix) || prefix == defaultProject && s.env.stored("HANGAR_UID") == ""
	if previous != "" && previous != prefix && empty && s.option("HANGAR_START_EMPTY") != "yes" {
		return fmt.Errorf(`this cluster's data is in the volumes %s_*, not %s_*. See "The project name" in %s`, previous, prefix, referencePage)
	}
	if s.hasSecrets() && !s.existing.hasCluster(prefix) {
		s.warn("There are secrets, but no volumes %s_*. The nodes start empty.", prefix)
	}

	if prefix == s.project {
		return nil
	}
	former, err := s.inProject(ctx, prefix)
	if slices.ContainsFunc(former, s.owns) {
		return fmt.Errorf("the cluster still has containers in the project %q. Run make down first", prefix)
	}
	return err
}

// chooseOwner chooses the user id that owns the volumes. A cluster that docker compose started by itself
// keeps the default that it was created with, and new volumes take their owner from the image.
func (s *configuration) chooseOwner(context.Context) error {
	published := s.env.get("HANGAR_IMAGE") != ""
	owner := strconv.Itoa(os.Geteuid())
	if os.Geteuid() <= 0 || published || s.hasSecrets() && s.existing.hasCluster(s.volumePrefix()) {
		owner = imageUID
	}
	s.propose("HANGAR_UID", s.setting("HANGAR_UID", owner))

	if published && s.uid() != imageUID {
		return fmt.Errorf("HANGAR_IMAGE needs HANGAR_UID=%s, but this cluster belongs to user %s. Unset HANGAR_IMAGE to build an image for that user", imageUID, s.uid())
	}
	return nil
}

func (s *configuration) translateOptions(context.Context) error {
	hosts := list(s.option("HOSTS"))
	for name, value := range map[string]string{
		"HANGAR_GATEWAYS":    s.option("SCALE"),
		"HANGAR_META_NODES":  cmp.Or(s.option("META"), s.option("ZONES")),
		"HANGAR_BLOCK_NODES": cmp.Or(s.option("BLOCKS"), s.option("ZONES")),
		"HANGAR_HOSTS":       strings.Join(hosts, ","),
	} {
		if value != "" {
			s.propose(name, value)
		}
	}

	switch {
	case len(hosts) == 0 || strings.HasPrefix(hosts[0], "*"):
	case strings.Contains(hosts[0], ":"):
		s.propose("HANGAR_S3_HOST", "["+hosts[0]+"]")
	default:
		s.propose("HANGAR_S3_HOST", hosts[0])
	}

	// The console's URL follows the host and the port, unless the operator has set another one.
	if url := s.env.get("HANGAR_CONSOLE_S3_URL"); url == "" || url == s.env.stored("DERIVED_S3_URL") {
		url = "https://" + s.s3Host() + ":" + s.setting("HANGAR_S3_PORT", "3900")
		s.propose("DERIVED_S3_URL", url)
		s.propose("HANGAR_CONSOLE_S3_URL", url)
	}

	s.propose("BACKUP_MOUNT", "")
	if target := s.env.get("HANGAR_BACKUP_TO"); strings.HasPrefix(target, "/") {
		s.propose("BACKUP_MOUNT", target)
	}
	return nil
}

// s3Host returns the host name for share links. The console replaces a wildcard with its own host.
func (s *configuration) s3Host() string {
	bind := s.setting("HANGAR_S3_BIND", "127.0.0.1")
	if (bind == "0.0.0.0" || bind == "[::]") && s.severalHosts() {
		bind = s.zoneHost(s.ownZone())
	}
	host, _, _ := strings.Cut(cmp.Or(s.env.get("HANGAR_TLS_DOMAIN"), s.env.get("HANGAR_S3_HOST"), bind), ",")
	return host
}

func (s *configuration) translateObserve(context.Context) error {
	const endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT"
	profiles := slices.DeleteFunc(list(s.env.get("COMPOSE_PROFILES")), func(p string) bool { return p == "observability" })
	ownCollector := s.env.get(endpoint) != "" && !strings.HasPrefix(s.env.get(endpoint), bundledCollector)

	switch observe := s.option("OBSERVE"); observe {
	case "":
		return nil
	case "yes":
		profiles = append(profiles, "observability")
		if ownCollector {
			s.print("Traces still go to your collector, so Jaeger stays empty. To use Jaeger instead, run: make up %s= OBSERVE=yes", endpoint)
		} else if s.ownZone() == 1 {
			s.propose(endpoint, bundledCollector+"4318")
		}
	case "no":
		if !ownCollector {
			s.propose(endpoint, "")
		}
	default:
		return fmt.Errorf("OBSERVE=%s: use yes or no", observe)
	}
	s.propose("COMPOSE_PROFILES", strings.Join(profiles, ","))
	return nil
}

func (s *configuration) checkValues(context.Context) error {
	if n := s.gatewayCount(); n < 1 || n > 16 {
		return errors.New("SCALE (HANGAR_GATEWAYS) must be between 1 and 16")
	}
	if min(s.wanted(meta), s.wanted(blocks)) < 3 || max(s.wanted(meta), s.wanted(blocks)) > 99 {
		return errors.New("META, BLOCKS and ZONES must be between 3 and 99, because all data has three replicas")
	}

	for _, name := range s.known {
		if zoneDirectory.MatchString(name) {
			if err := s.checkZoneDirectory(name); err != nil {
				return err
			}
		}
		// Compose would resolve a relative path against its own directory.
		if path := absolute(s.caller, s.option(name)); fileSetting.MatchString(name) && isFile(path) {
			s.propose(name, path)
		}
	}
	return nil
}

func (s *configuration) checkZoneDirectory(name string) error {
	dir := s.env.get(name)
	if dir == "" {
		return nil
	}
	if !filepath.IsAbs(dir) || dir == "/" || strings.Contains(dir, ":") || !storable(dir) || !isDir(dir) {
		return fmt.Errorf("%s=%s must be the absolute path of an existing directory, without a colon, a quote or a backslash", name, dir)
	}

	// Moving the outer node would delete this zone's data.
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	for parent := resolved; parent != filepath.Dir(parent); parent = filepath.Dir(parent) {
		for _, data := range s.dataDirectories() {
			if sameFile(parent, data) {
				return fmt.Errorf("%s=%s is inside the data of a node, %s", name, dir, data)
			}
		}
	}
	return nil
}

// checkRemovedZones refuses to decommission nodes for a lower ZONES without DECOMMISSION=yes. META and
// BLOCKS ask for it explicitly.
func (s *configuration) checkRemovedZones(context.Context) error {
	for _, kind := range []string{meta, blocks} {
		count, name := s.wanted(kind), countVariables[kind]
		explicit := s.option(strings.ToUpper(kind)) != "" || s.option("ZONES") == "" && s.env.get(name) != ""
		resumed := s.env.stored(name) == strconv.Itoa(count)
		if count < s.defined(kind) && !explicit && !resumed && s.option("DECOMMISSION") != "yes" {
			return fmt.Errorf("there are %d zones. To move their data to the first %d and remove the others, run `make up ZONES=%[2]d DECOMMISSION=yes`", s.defined(kind), count)
		}
	}
	return nil
}

// record moves the settings to .env, and prints the names that come from the operator's shell.
func (s *configuration) record(exported []string) {
	var saved []string
	for _, name := range s.known {
		value, ok := s.env.shell[name]
		switch {
		case !ok:
			continue
		case value != s.env.stored(name) && !storable(value):
			s.warn("%s contains a quote, a backslash, ${ or a line break, and applies to this run only. Set it in .env, or use a file.", name)
			continue
		case value != s.env.stored(name) && slices.Contains(exported, name):
			saved = append(saved, name)
		}
		s.env.set(name, value)
	}
	if len(saved) > 0 {
		s.print("Saved in .env for later runs: %s", strings.Join(saved, " "))
	}

	// Nor may the shell override the other lines, such as the places of the data.
	for _, name := range s.env.storedNames() {
		if storable(s.env.shell[name]) {
			delete(s.env.shell, name)
		}
	}
}
