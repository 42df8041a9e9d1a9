package helm

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/e2e/manual"
	"hangar.example/hangar.git/tests/harness"
)

// publishedChart is the address of the chart in the guide.
const publishedChart = "oci://REGISTRY/charts/hangar --version VERSION"

// exampleNode matches the names of Kubernetes nodes in the guide's output.
var exampleNode = regexp.MustCompile(`\bnode-\d\b`)

// setsVariables matches the commands that the following ones depend on.
var setsVariables = regexp.MustCompile(`^(eval|export) `)

// TestGuide runs the commands of the guide's pages on Kubernetes, and compares their output.
func TestGuide(t *testing.T) {
	t.Run("kubernetes", func(t *testing.T) {
		g := newReader(newRelease(t, built(t, "chart.tgz")), "kubernetes")
		g.before("make images")
		g.next() // run.sh has built them
		g.forwardPort("svc/hangar", "3900")
		g.forwardPort("svc/hangar-admin", "3903")
		g.finish()
	})

	t.Run("kubernetes-changes", func(t *testing.T) {
		r := installPrevious(t, "sharedHosts=true") // a fourth pod must fit on three nodes
		g := newReader(r, "kubernetes-changes")
		g.fill("exec -it", "exec")
		g.fill("layout apply", "layout apply --yes")

		g.before("layout assign")
		g.fill("0a16794dd8f78bd8", r.node("hangar-blocks-3", "none").ID)
		g.before("layout remove")
		r.node("hangar-blocks-3", "serving")

		g.before("patch pvc")
		g.next() // local volumes cannot be enlarged
		g.finish()
		r.hangar("health --strict")
	})
}

// reader types the commands of a page in the namespace of a release.
type reader struct {
	release
	steps    []manual.Step // that have not run yet
	fillings []string      // pairs of a text in the page and its replacement
	prelude  string        // shell code that precedes each command
	home     string
}

func newReader(r release, page string) *reader {
	g := &reader{release: r, steps: manual.Steps(manual.Page(r.t, "guide/"+page)), home: r.t.TempDir()}
	g.prelude = "kubectl() { command kubectl -n \"$HELM_NAMESPACE\" \"$@\"; }\n"
	g.fill(publishedChart, `"$CHART" --set image.registry="$HANGAR_IMAGES_REGISTRY"`)
	return g
}

// fill replaces a text in all further commands.
func (g *reader) fill(text, replacement string) {
	g.fillings = append(g.fillings, text, replacement)
}

// before runs the commands before the next one that contains the text.
func (g *reader) before(text string) {
	g.t.Helper()
	for len(g.steps) > 0 {
		if strings.Contains(g.steps[0].Command, text) {
			return
		}
		g.runNext()
	}
	g.t.Fatalf("no further command of the page contains %q", text)
}

// finish runs the remaining commands.
func (g *reader) finish() {
	g.t.Helper()
	for len(g.steps) > 0 {
		g.runNext()
	}
}

// next takes the next command from the page.
func (g *reader) next() manual.Step {
	s := g.steps[0]
	g.steps = g.steps[1:]
	s.Command = strings.NewReplacer(g.fillings...).Replace(s.Command)
	return s
}

func (g *reader) runNext() {
	g.t.Helper()
	s := g.next()
	out, err := g.bash(s.Command).CombinedOutput()
	g.t.Logf("$ %s\n%s", s.Command, out)
	require.NoError(g.t, err)
	s.Output = exampleNode.ReplaceAllString(s.Output, "…")
	if err := s.Check(string(out)); err != nil {
		g.t.Error(err)
	}

	if setsVariables.MatchString(s.Command) {
		g.prelude += s.Command + "\n"
	}
}

// forwardPort runs the commands up to the one that forwards a port of a Service, and starts that one
// with a free local port.
func (g *reader) forwardPort(service, port string) {
	g.t.Helper()
	g.before("port-forward " + service + " " + port)

	address := harness.FreeAddr(g.t)
	_, local, err := net.SplitHostPort(address)
	require.NoError(g.t, err)
	g.fill(service+" "+port, service+" "+local+":"+port)
	g.fill("127.0.0.1:"+port, address)

	s := g.next()
	args := append([]string{"-n", g.namespace}, strings.Fields(s.Command)[1:]...)
	forwarder := harness.RunWith(g.t, "port-forward", exec.Command("kubectl", args...), (*exec.Cmd).Start)
	forwarder.Await("the port is forwarded", func() error { return s.Check(forwarder.Output()) })
}

func (g *reader) bash(command string) *exec.Cmd {
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", g.prelude+command)
	cmd.Dir = g.home
	cmd.Env = append(harness.Environ(), "HELM_NAMESPACE="+g.namespace, "CHART="+built(g.t, "chart.tgz"),
		"PATH="+filepath.Dir(harness.Bin(g.t, "hangar"))+string(filepath.ListSeparator)+os.Getenv("PATH"),
		"HANGAR_IMAGES_REGISTRY="+os.Getenv("HANGAR_IMAGES_REGISTRY"),
		"AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull)
	return cmd
}
