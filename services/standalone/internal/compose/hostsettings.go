package compose

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
)

var (
	hostName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]*$`)
	// withoutHostNetwork matches the engines whose containers cannot listen on the host's addresses.
	withoutHostNetwork = regexp.MustCompile(`rootless|userns|Desktop`)
)

// checkHosts checks the options ZONE_HOSTS and ZONE.
func (s *configuration) checkHosts(ctx context.Context) error {
	if hosts := list(s.option("ZONE_HOSTS")); len(hosts) > 0 {
		s.propose("HANGAR_ZONE_HOSTS", strings.Join(hosts, ","))
	}
	switch {
	case s.hasSecrets() && s.ownZone() != max(number(s.env.stored("HANGAR_HOST_ZONE")), 1):
		return errors.New("a host's zone cannot change")
	case !s.hasSecrets() && s.option("JOIN") == "" && s.env.get("HANGAR_HOST_ZONE") != "":
		return errors.New("this host lacks the cluster's secrets. Run `make up JOIN=" + joinFileName + "`")
	case !s.severalHosts() && s.env.stored("RETIRED_SERVICES") != "":
		return errors.New("this cluster has zones on other hosts, so it needs HANGAR_ZONE_HOSTS")
	case !s.severalHosts():
		return nil
	}

	if err := s.checkAddresses(); err != nil {
		return err
	}
	otherCount := func(option string) bool { return s.option(option) != "" && s.option(option) != "3" }
	if s.defined(meta) != 3 || s.defined(blocks) != 3 || slices.ContainsFunc([]string{"META", "BLOCKS", "ZONES"}, otherCount) {
		return errors.New("a cluster on three hosts has three zones. To shrink a cluster before it moves, run `make up META=3 BLOCKS=3`")
	}

	// A host runs only its own zone if it is new, or already uses zone.yaml without a move in progress.
	moved := strings.Contains(s.env.stored("COMPOSE_FILE"), ":zone.yaml") && s.env.stored("MOVING_ALIAS") == ""
	isNew := !s.existing.hasCluster(s.volumePrefix()) && s.env.stored("DATA_META_2")+s.env.stored("DATA_META_3") == ""
	if moved || isNew {
		s.propose("RETIRED_SERVICES", "admin-2,blocks-2,blocks-3,meta-2,meta-3,nats-2,nats-3")
	}
	return s.chooseZonePorts(ctx)
}

func (s *configuration) checkAddresses() error {
	hosts := strings.Split(s.env.get("HANGAR_ZONE_HOSTS"), ",")
	for i, host := range hosts {
		if len(hosts) != 3 || !hostName.MatchString(host) || slices.Contains(hosts[:i], host) {
			return errors.New("ZONE_HOSTS must be three different IPv4 addresses or names, with the first host first")
		}
		if ip := net.ParseIP(host); host == "localhost" || ip.IsLoopback() || ip.IsUnspecified() {
			return errors.New("ZONE_HOSTS needs the addresses at which the hosts reach each other")
		}
	}

	bind := net.ParseIP(s.zoneBind()).To4()
	if bind == nil {
		return errors.New("with names in ZONE_HOSTS, set HANGAR_ZONE_BIND to the IPv4 address to listen on")
	}
	if s.env.get("HANGAR_ZONE_BIND") != "" {
		return nil
	}

	// A wrong zone would start a second NATS server of the same name.
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return err
	}
	for _, address := range addresses {
		if subnet, ok := address.(*net.IPNet); ok && subnet.IP.Equal(bind) {
			return nil
		}
	}
	return fmt.Errorf("zone %d is at %s, which is not an address of this host. Behind NAT, set HANGAR_ZONE_BIND", s.ownZone(), bind)
}

// chooseZonePorts chooses once. Forwarders are subject to other firewall rules than published ports, so a
// host of release 1.2, which has generated-host.yaml, changes only on request.
func (s *configuration) chooseZonePorts(ctx context.Context) error {
	const name = "HANGAR_ZONE_PORTS"
	switch s.env.get(name) {
	case "forwarded", "published":
		return nil
	case "":
	default:
		return errors.New(name + " must be forwarded or published")
	}

	engine, err := s.output(ctx, s.docker("info", "--format", "{{.SecurityOptions}} {{.OperatingSystem}}"))
	if err != nil {
		return err
	}
	s.propose(name, "forwarded")
	if isFile(s.file("generated-host.yaml")) || s.zoneBind() == "0.0.0.0" || withoutHostNetwork.MatchString(engine) {
		s.propose(name, "published")
	}
	return nil
}
