package compose

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

const dialTimeout = 3 * time.Second

func dial(ctx context.Context, host string, port int) (net.Conn, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	return dialer.DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
}

// connect returns nil if a port accepts a connection.
func connect(ctx context.Context, host string, port int) error {
	conn, err := dial(ctx, host, port)
	if err != nil {
		return err
	}
	return conn.Close()
}

// greetNATS reads the server's greeting, because a forwarder also accepts connections without a server.
func greetNATS(ctx context.Context, host string) error {
	conn, err := dial(ctx, host, natsPort)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(dialTimeout)); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	return err
}

// publishedPort is the default of HANGAR_<name>_PORT.
type publishedPort struct{ name, fallback string }

func (s *configuration) publishedPorts() []publishedPort {
	ports := []publishedPort{{"S3", "3900"}, {"JOIN", "3901"}, {"ADMIN", "3903"}, {"K2V", "3904"}, {"ADMIN2", "3913"}}
	if s.observed() {
		ports = append(ports, publishedPort{"JAEGER", "16686"}, publishedPort{"PROMETHEUS", "9090"}, publishedPort{"GRAFANA", "3000"})
	}
	if s.env.get("HANGAR_WEB_PORT") != "" {
		ports = append(ports, publishedPort{name: "WEB"})
	}
	if s.env.get("HANGAR_TLS_DOMAIN") != "" {
		ports = append(ports, publishedPort{"ACME_HTTP", "80"})
	}
	return ports
}

// checkPorts refuses ports on which another application listens.
func (s *configuration) checkPorts(ctx context.Context) error {
	members, err := s.members(ctx)
	if err != nil {
		return err
	}
	var ours, chosen []int
	for _, k := range members.where(container.running) {
		for _, bindings := range k.NetworkSettings.Ports {
			for _, b := range bindings {
				ours = append(ours, number(b.HostPort))
			}
		}
	}
	taken := func(port int) bool { return !slices.Contains(ours, port) && connect(ctx, "127.0.0.1", port) == nil }

	for _, p := range s.publishedPorts() {
		name := "HANGAR_" + p.name + "_PORT"
		port := number(s.setting(name, p.fallback))
		if taken(port) {
			return fmt.Errorf("port %d is in use. Choose another one with %s", port, name)
		}
		chosen = append(chosen, port)
	}

	// Websites are optional, so a conflict of their default port must not stop the cluster.
	if s.env.get("HANGAR_WEB_PORT") != "" {
		return nil
	}
	const webPort = 3902
	port := webPort
	for slices.Contains(chosen, port) || taken(port) {
		port += 10
	}
	if port != webPort {
		s.warn("Port %d is in use, so websites are served on port %d (HANGAR_WEB_PORT).", webPort, port)
		s.propose("HANGAR_WEB_PORT", strconv.Itoa(port))
	}
	return nil
}

// warnOfLateAddresses exists because Docker tries only once to publish a port, and the restart policy
// does not cover that failure.
func (s *configuration) warnOfLateAddresses() {
	nonlocalBind, err := os.ReadFile("/proc/sys/net/ipv4/ip_nonlocal_bind")
	if err != nil || strings.TrimSpace(string(nonlocalBind)) != "0" {
		return
	}

	if s.severalHosts() && s.env.get("HANGAR_ZONE_PORTS") == "published" && s.zoneBind() != "0.0.0.0" {
		s.warn(`If %s appears after Docker at a boot, this zone stays down. make up HANGAR_ZONE_PORTS=forwarded fixes that: first read "Late addresses" in %s.`,
			s.zoneBind(), referencePage)
	}
	for _, name := range []string{"HANGAR_S3_BIND", "HANGAR_WEB_BIND", "HANGAR_JOIN_BIND", "HANGAR_ADMIN_BIND"} {
		bind := s.setting(name, "0.0.0.0")
		if ip := net.ParseIP(strings.Trim(bind, "[]")); !ip.IsLoopback() && !ip.IsUnspecified() {
			s.warn(`If %s (%s) appears after Docker at a boot, its container stays down. See "Late addresses" in %s.`, bind, name, referencePage)
		}
	}
}
