package helm

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/features"
	"hangar.example/hangar.git/tests/harness"
)

// timeout ends the wait for a step that hangs.
const timeout = 10 * time.Minute

// release is a namespace with a client pod and a Helm release named hangar.
type release struct {
	t         *testing.T
	namespace string
	chart     string
	prefix    string // of all values, if the chart is a parent chart
}

// built returns the path of a file that run.sh has built.
func built(t *testing.T, name string) string {
	return filepath.Join(harness.Root(t), "bin", "helm-test", name)
}

// newRelease creates the namespace and the client pod.
func newRelease(t *testing.T, chart string) release {
	t.Helper()
	tag := os.Getenv("HANGAR_IMAGES_TAG")
	if tag == "" {
		t.Skip("needs a cluster and images: see make kubernetes-test")
	}

	r := release{t: t, namespace: "hangar-test-" + strings.ToLower(rand.Text()[:6]), chart: chart}
	r.kubectl("create", "namespace", r.namespace)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(r.try(nil, "kubectl", "get", "pods", "-o", "wide"))
			t.Log(r.try(nil, "kubectl", "logs", "-l", "app.kubernetes.io/name=hangar", "--prefix", "--tail=30", "--ignore-errors"))
		}
		r.kubectl("delete", "namespace", r.namespace)
	})

	r.kubectl("label", "namespace", r.namespace, "pod-security.kubernetes.io/enforce=restricted")
	r.wait("create", "serviceaccount/default")
	image := path.Join(os.Getenv("HANGAR_IMAGES_REGISTRY"), "hangar-minio:"+tag)
	r.run(bytes.Replace(readFile(t, "testdata/client.yaml"), []byte("IMAGE"), []byte(image), 1), "kubectl", "create", "-f", "-")
	r.wait("condition=Ready", "pod/client")

	// Package harness looks for bin/hangar beside go.work.
	r.shell(readFile(t, built(t, "client.test")), "cat >client.test && chmod +x client.test && touch go.work && mkdir bin && ln -s /hangar bin/")
	return r
}

// installAsDependency installs testdata/parent, with the settings of the feature suite in Secrets.
func installAsDependency(t *testing.T, values ...string) release {
	t.Helper()
	r := newRelease(t, t.TempDir())
	r.prefix = "hangar."
	require.NoError(t, os.CopyFS(r.chart, os.DirFS("testdata/parent")))
	require.NoError(t, os.Mkdir(filepath.Join(r.chart, "charts"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(r.chart, "charts", "hangar.tgz"), readFile(t, built(t, "chart.tgz")), 0o600))

	receiver := net.JoinHostPort(r.get("pod/client", ".status.podIP"), receiverPort)
	key := r.shell(nil, "/hangar seal key new root.key >&2 && cat root.key")
	r.kubectl("create", "secret", "generic", "settings", "--from-literal=root-key="+key, "--from-literal=targets="+features.EventTargets(receiver))
	tracing := []string{"create", "secret", "generic", "tracing"}
	for name, value := range features.TraceSettings(receiver) {
		tracing = append(tracing, "--from-literal="+name+"="+value)
	}
	r.kubectl(tracing...)
	r.install(values...)
	return r
}

// installPrevious installs the chart of the previous release.
func installPrevious(t *testing.T, values ...string) release {
	t.Helper()
	previous := built(t, "previous/hangar")
	if _, err := os.Stat(previous); err != nil {
		t.Skip("run.sh has not built the previous release")
	}

	r := newRelease(t, previous)
	r.install(append(values, "networkPolicy.admin[0].podSelector.matchLabels.app=client")...)
	return r
}

// install installs the chart, gives the client pod its credentials, and waits until it reaches Hangar.
func (r release) install(values ...string) {
	r.t.Helper()
	r.upgrade(append(values, "image.registry="+os.Getenv("HANGAR_IMAGES_REGISTRY"))...)
	secret := r.secret("hangar-credentials")
	for _, name := range []string{"credentials.json", "ca.crt"} {
		r.shell(secret[name], "cat >"+name)
	}
	r.shell(nil, "./client.test -test.run=TestInPodServices")
}

// upgrade sets values, and waits until all pods are up to date and ready.
func (r release) upgrade(values ...string) {
	r.t.Helper()
	args := []string{"upgrade", "--install", "--reset-then-reuse-values", "hangar", r.chart}
	for _, v := range values {
		args = append(args, "--set", r.prefix+v)
	}
	r.helm(args...)
}

func (r release) helm(args ...string) {
	r.t.Helper()
	r.run(nil, "helm", append(args, "--wait", "--wait-for-jobs", "--timeout", timeout.String())...)
	r.kubectl("rollout", "status", "statefulset,deployment", "--timeout", timeout.String())
	require.Until(r.t, "the old pods have stopped", func() bool { return r.get("pods", ".items[*].metadata.deletionTimestamp") == "" }, require.Within(timeout), require.Every(time.Second))
}

// step runs a subtest.
func (r release) step(name string, test func(release)) {
	r.t.Run(name, func(t *testing.T) { r.t = t; test(r) })
}

// stepUnderLoad runs a subtest during which no request of TestInPodLoad may fail.
func (r release) stepUnderLoad(name string, test func(release)) {
	r.step(name, func(r release) {
		cmd := exec.Command("kubectl", "-n", r.namespace, "exec", "-i", "client", "--", "./client.test", "-test.v", "-test.run=TestInPodLoad")
		stdin, err := cmd.StdinPipe()
		require.NoError(r.t, err)
		load := harness.RunWith(r.t, "the load", cmd, (*exec.Cmd).Start)
		require.Until(r.t, "the load starts", func() bool { return strings.Contains(load.Output(), loadStarted) }, require.Within(timeout), require.Every(time.Second))
		test(r)
		require.NoError(r.t, stdin.Close())
		if exit, err := load.Wait(timeout); exit != 0 || err != nil {
			r.t.Fatalf("the load ended with code %d, %v", exit, err)
		}
		r.t.Log(load.Output())
	})
}

// try runs kubectl or helm in the namespace, and returns its standard output.
func (r release) try(stdin []byte, command string, args ...string) (string, error) {
	cmd := exec.Command(command, append([]string{"-n", r.namespace}, args...)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = bytes.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%v: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), err
}

func (r release) run(stdin []byte, command string, args ...string) string {
	r.t.Helper()
	out, err := r.try(stdin, command, args...)
	require.NoError(r.t, err)
	return out
}

func (r release) kubectl(args ...string) string {
	r.t.Helper()
	return r.run(nil, "kubectl", args...)
}

func (r release) get(object, jsonPath string) string {
	r.t.Helper()
	return r.kubectl("get", object, "-o", "jsonpath={"+jsonPath+"}")
}

func (r release) wait(condition, object string) {
	r.t.Helper()
	r.kubectl("wait", "--for", condition, object, "--timeout", timeout.String())
}

func (r release) secret(name string) (data map[string][]byte) {
	r.t.Helper()
	require.NoError(r.t, json.Unmarshal([]byte(r.get("secret/"+name, ".data")), &data))
	return data
}

// shell runs a script in the client pod.
func (r release) shell(stdin []byte, script string) string {
	r.t.Helper()
	return r.run(stdin, "kubectl", "exec", "-i", "client", "--", "sh", "-c", script)
}

func (r release) hangar(args string) string {
	r.t.Helper()
	return r.shell(nil, "/hangar --data /tmp "+args)
}

// awaitHealth waits until health --strict passes. Each admin process warns of a restarted NATS server
// until it next lists the processes, which can be after the pod is ready.
func (r release) awaitHealth() {
	r.t.Helper()
	require.Eventually(r.t, "the cluster reports no problem", func() error {
		_, err := r.try(nil, "kubectl", "exec", "client", "--", "/hangar", "--data", "/tmp", "health", "--strict")
		return err
	}, require.Within(15*time.Second), require.Every(time.Second))
}

func (r release) status() (s adminv2.ClusterStatus) {
	r.t.Helper()
	require.NoError(r.t, json.Unmarshal([]byte(r.hangar("status --json")), &s))
	return s
}

// node waits until a pod runs a node with the given duty, and returns that node.
func (r release) node(pod string, duty adminv2.Duty) (n adminv2.NodeStatus) {
	r.t.Helper()
	require.Until(r.t, fmt.Sprintf("%s has the duty %s", pod, duty), func() bool {
		for _, n = range r.status().Nodes {
			if n.IsUp && *n.Hostname == pod && n.Duty == duty {
				return true
			}
		}
		return false
	}, require.Within(timeout), require.Every(time.Second))
	return n
}

// evict asks for the eviction of a pod as kubectl drain does, and reports whether the disruption
// budget has allowed it.
func (r release) evict(pod string) bool {
	r.t.Helper()
	eviction := fmt.Appendf(nil, `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`, pod)
	_, err := r.try(eviction, "kubectl", "create", "--raw", "/api/v1/namespaces/"+r.namespace+"/pods/"+pod+"/eviction", "-f", "-")
	if err != nil && !strings.Contains(err.Error(), "disruption budget") {
		r.t.Fatal(err)
	}
	return err == nil
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	return content
}
