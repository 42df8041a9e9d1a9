//go:build unix

package alerts

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// prometheus is a real Prometheus with the shipped scrape jobs and alert rules. Only the addresses
// of the targets and the durations are replaced.
type prometheus struct {
	t   *testing.T
	url string
	// alerts are the names of the alerts under test.
	alerts []string
}

func shipped(t *testing.T, name string) []byte {
	text, err := os.ReadFile(filepath.Join(harness.Root(t), "deploy", "observability", name))
	require.NoError(t, err)
	return text
}

type targetGroup struct {
	Targets []string
	Labels  map[string]string
}

// scrapeConfig returns prometheus.yml with the given addresses, by service, in place of the containers.
func scrapeConfig(t *testing.T, addrs map[string][]string) []byte {
	var config struct {
		Global map[string]any
		Rules  []string `yaml:"rule_files"`
		Jobs   []struct {
			DNS    []struct{ Names []string } `yaml:"dns_sd_configs,omitempty"`
			Static []targetGroup              `yaml:"static_configs"`
			Rest   map[string]any             `yaml:",inline"`
		} `yaml:"scrape_configs"`
	}

	require.NoError(t, yaml.Unmarshal(shipped(t, "prometheus.yml"), &config))
	// The interval is also the timeout of a scrape, which runs health checks of up to two seconds.
	config.Global["scrape_interval"], config.Global["evaluation_interval"] = "3s", "1s"
	services := regexp.MustCompile("gateway|admin|meta|blocks|nats")
	for i := range config.Jobs {
		job := &config.Jobs[i]
		for _, dns := range job.DNS {
			for _, name := range dns.Names {
				job.Static = append(job.Static, targetGroup{[]string{name}, map[string]string{"__meta_dns_name": name}})
			}
		}
		job.DNS = nil
		for j, group := range job.Static {
			service := services.FindString(group.Targets[0])
			job.Static[j].Targets = addrs[service]
			delete(addrs, service)
		}
	}

	if len(addrs) > 0 {
		t.Fatalf("prometheus.yml has no job for %v", addrs)
	}
	text, err := yaml.Marshal(config)
	require.NoError(t, err)
	return text
}

// scrape starts Prometheus, and waits until it has scraped all targets and the alerts are inactive.
func (p *prometheus) scrape(addrs map[string][]string) {
	t := p.t
	rules := shipped(t, "alerts.yml")
	for pattern, short := range map[string]string{`for: \w+`: "for: 2s", `\[\d+[mh]\]`: "[40s]", `:1h\]`: ":2s]", `\[15d:`: "[1m:"} {
		rules = regexp.MustCompile(pattern).ReplaceAll(rules, []byte(short))
	}
	dir, listen := t.TempDir(), harness.FreeAddr(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), rules, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), scrapeConfig(t, addrs), 0o600))
	cmd := exec.Command(harness.Program(t, "prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address="+listen)
	cmd.Dir = dir // the path of the rules is a glob pattern, and dir contains brackets
	p.url = "http://" + listen
	harness.RunWith(t, "prometheus", cmd, (*exec.Cmd).Start).AwaitHealthy(p.url + "/-/ready")
	p.clears()
}

// server starts a single server that Prometheus scrapes.
func (p *prometheus) server(env ...string) *harness.Server {
	ops := harness.FreeAddr(p.t)
	s := harness.Start(p.t, append(env, "HANGAR_OPS_ADDR="+ops)...)
	p.scrape(map[string][]string{"admin": {ops}})
	return s
}

// cluster starts a cluster of separate processes that Prometheus scrapes.
func (p *prometheus) cluster(args ...string) *harness.Cluster {
	c := harness.StartCluster(p.t, append(args, "--gateways", "1")...)
	addrs := map[string][]string{}
	for _, process := range c.Processes {
		addrs[process.Service] = append(addrs[process.Service], strings.TrimPrefix(process.Ops, "http://"))
	}
	p.scrape(addrs)
	return c
}

// await waits until a query has a result.
func (p *prometheus) await(format string, args ...any) {
	p.t.Helper()
	query := fmt.Sprintf(format, args...)
	require.Eventually(p.t, "the query has a result", func() error {
		var answer struct{ Data struct{ Result []any } }
		_, body := get(p.t, p.url+"/api/v1/query?query="+url.QueryEscape(query))
		if err := json.Unmarshal([]byte(body), &answer); err != nil || len(answer.Data.Result) == 0 {
			return fmt.Errorf("%s: %s", query, body)
		}
		return nil
	}, require.Within(3*time.Minute))
}

func (p *prometheus) fires() {
	p.t.Helper()
	for _, name := range p.alerts {
		p.await(`ALERTS{alertname="Hangar%s",alertstate="firing"}`, name)
	}
}

// clears also requires successful scrapes, because an alert ends when its series disappear.
func (p *prometheus) clears() {
	p.t.Helper()
	p.await(`absent(ALERTS{alertname=~"Hangar(%s)"}) and on () min(up) == 1 and on () min(sum_over_time(up[10s])) >= 3`, strings.Join(p.alerts, "|"))
}
