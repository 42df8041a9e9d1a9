// Package tidy holds tests of the source itself: who may import whom, which
// packages may use which large dependency, and that every package says what it
// is for.
package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	root   = "../.."
	module = "hangar.example/hangar.git/" // what every import of Hangar's own begins with
)

// pkg is one folder of Go files.
type pkg struct {
	dir     string // relative to the root, with slashes
	path    string // import path
	doc     string
	imports map[string]string // import → file that has it
	tests   map[string]string // the same for _test.go files
}

func load(t *testing.T) []*pkg {
	t.Helper()
	byDir := map[string]*pkg{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if name := d.Name(); d.IsDir() && path != root && (strings.HasPrefix(name, ".") || name == "testdata" || name == "bin") {
			return filepath.SkipDir
		}
		if d.IsDir() || filepath.Ext(path) != ".go" {
			return nil
		}
		rel, err := filepath.Rel(root, filepath.Dir(path))
		if err != nil {
			return err
		}
		p := byDir[rel]
		if p == nil {
			p = &pkg{dir: filepath.ToSlash(rel), path: module + filepath.ToSlash(rel), imports: map[string]string{}, tests: map[string]string{}}
			byDir[rel] = p
		}
		return p.add(path)
	})
	if err != nil {
		t.Fatal(err)
	}
	var all []*pkg
	for _, p := range byDir {
		all = append(all, p)
	}
	if len(all) < 20 {
		t.Fatalf("found only %d packages", len(all))
	}
	return all
}

func (p *pkg) add(path string) error {
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly|parser.ParseComments)
	if err != nil {
		return err
	}
	into := p.imports
	if strings.HasSuffix(path, "_test.go") {
		into = p.tests
	}
	for _, i := range f.Imports {
		into[strings.Trim(i.Path.Value, `"`)] = path
	}
	if f.Doc != nil && !generated(f) {
		p.doc += f.Doc.Text()
	}
	return nil
}

func generated(f *ast.File) bool { return ast.IsGenerated(f) }

// wings are the folders of shared/, in the order in which they build upon each
// other: a package imports its own wing and those before.
var wings = []string{"domain", "wire", "disk", "blocks", "rows", "cluster", "runtime"}

// layers says what of Hangar a package of shared/ may import, beside itself
// and its own subfolders. What is not named may import nothing of Hangar.
var layers = map[string][]string{
	"shared/domain/object":     {},
	"shared/domain/fault":      {},
	"shared/domain/feature":    {},
	"shared/domain/causal":     {},
	"shared/domain/layout":     {"object", "fault"},
	"shared/domain/register":   {"object", "fault", "layout"},
	"shared/domain/policy":     {},
	"shared/domain/plan":       {"object", "fault", "layout"},
	"shared/domain/expiry":     {"setting"},
	"shared/domain/setting":    {"object", "fault", "feature", "policy", "quantity"},
	"shared/domain/quantity":   {},
	"shared/wire/rpc":          {"object", "fault", "layout", "span"},
	"shared/wire/peer":         {"object"},
	"shared/wire/span":         {"fault", "object"},
	"shared/wire/certificate":  {},
	"shared/wire/outage":       {"object", "fault"},
	"shared/wire/remote":       {"fault"},
	"shared/disk/diskprobe":    {},
	"shared/disk/kv":           {"fault", "span"},
	"shared/disk/datadir":      {"object", "fault"},
	"shared/blocks/blockapi":   {"object", "fault", "layout", "rpc", "peer"},
	"shared/blocks/segment":    {"object", "fault", "blockapi"},
	"shared/rows/metaapi":      {"object", "fault", "layout", "outage", "register", "rpc", "peer"},
	"shared/rows/record":       {"object", "fault", "causal", "metaapi", "blockapi"},
	"shared/rows/versions":     {"object", "fault", "record", "metaapi", "blockapi"},
	"shared/rows/outbox":       {"object", "fault", "register", "metaapi"},
	"shared/rows/replication":  {"object", "fault", "register", "metaapi", "record", "versions", "outbox"},
	"shared/rows/events":       {"object", "fault", "register", "metaapi", "record", "versions", "setting", "outbox"},
	"shared/rows/audit":        {"object", "fault", "metaapi", "outbox"},
	"shared/rows/usage":        {"object", "fault", "metaapi"},
	"shared/cluster/nodeapi":   {"object", "fault", "feature", "layout", "rpc"},
	"shared/cluster/catalog":   {"object", "fault", "feature", "layout", "register", "policy", "setting", "nodeapi", "allowance", "sealkey"},
	"shared/cluster/control":   {"catalog", "object", "fault", "feature", "layout", "register", "rpc", "nodeapi", "policy", "setting", "allowance", "sealkey"},
	"shared/cluster/allowance": {"object", "fault", "rpc", "quantity"},
	"shared/cluster/adminapi":  {"object", "fault", "feature", "rpc", "catalog", "control", "setting", "policy", "audit", "sealkey"},
	"shared/cluster/sealkey":   {"object", "fault"},
	"shared/cluster/adminv2":   {"object", "feature", "plan", "setting", "catalog", "nodeapi", "allowance", "audit"},
	"shared/cluster/acmecert":  {"metaapi", "sealkey"},
	"shared/cluster/forward":   {"fault", "sealkey"},
	"shared/runtime/natsd":     {"fault", "certificate"},
	"shared/runtime/lease":     {"object", "nodeapi"},
	"shared/runtime/config":    {"fault", "quantity"},
	"shared/runtime/telemetry": {"fault", "certificate", "work"},
	"shared/runtime/work":      {"fault", "nodeapi", "quantity"},
	"shared/runtime/process":   {"object", "certificate", "datadir", "fault", "feature", "layout", "rpc", "catalog", "control", "metaapi", "nodeapi", "telemetry", "config", "allowance", "sealkey", "work", "blockapi", "register", "setting", "events", "replication"},
}

// contracts are packages of types, interfaces and pure judgement. What carries
// them between processes is in their subfolders.
var contracts = []string{"shared/rows/metaapi", "shared/blocks/blockapi"}

// operatorTools matches the commands and jobs that reach a server only through its public APIs.
var operatorTools = regexp.MustCompile(`^services/standalone/internal/(cli/|adminclient|apply|backup|importer)`)

// serviceRoots matches the root packages of the services.
var serviceRoots = regexp.MustCompile(`^services/[a-z]+$`)

func TestLayers(t *testing.T) {
	for _, p := range load(t) {
		for imp, file := range p.imports {
			own, ok := strings.CutPrefix(imp, module)
			if !ok {
				continue
			}
			if why := forbidden(p.dir, own); why != "" {
				t.Errorf("%s imports %s: %s", file, imp, why)
			}
		}
	}
}

// forbidden says why the package in dir may not import own, or "".
func forbidden(dir, own string) string {
	switch {
	case strings.HasPrefix(dir, "internal/") && !strings.HasPrefix(own, "internal/"):
		return "the root internal/ is the lowest layer: code that needs shared/ belongs in services/internal"
	case strings.HasPrefix(own, "internal/") && !strings.HasPrefix(dir, "client/"):
		return ""
	case strings.HasPrefix(dir, "shared/"):
		if !strings.HasPrefix(own, "shared/") {
			return "shared code knows no service"
		}
		unit, theirs := sharedUnit(dir), sharedUnit(own)
		wing, other := path.Base(path.Dir(theirs)), path.Base(theirs)
		if slices.Contains(contracts, dir) && (other == "rpc" || own != dir && theirs == unit) {
			return "a contract knows nothing of what carries or implements it"
		}
		if theirs == unit {
			return ""
		}
		if strings.HasSuffix(dir, "test") && other == "natsd" {
			return "" // conformance suites run on the real broker
		}
		if slices.Index(wings, wing) > slices.Index(wings, path.Base(path.Dir(unit))) {
			return "the wing " + wing + " builds upon this one"
		}
		for _, ok := range layers[unit] {
			if ok == other {
				return ""
			}
		}
		return "not among the layers that " + unit + " may use"
	case strings.HasPrefix(dir, "client/"):
		if !strings.HasPrefix(own, "client/") {
			return "what others build upon knows nothing of the inside"
		}
	case strings.HasSuffix(own, "/membership/machines") && !strings.Contains(dir, "/membership"):
		return "package membership is the interface to the machines of a cluster"
	case operatorTools.MatchString(dir) && serviceRoots.MatchString(own):
		return "the operator's tools are clients of the services"
	case strings.HasPrefix(dir, "services/standalone"), strings.HasPrefix(own, "services/internal/"):
		return ""
	case strings.HasPrefix(dir, "services/"):
		service := strings.Join(strings.SplitN(dir, "/", 3)[:2], "/")
		if strings.HasPrefix(own, "services/") && !strings.HasPrefix(own+"/", service+"/") {
			return "services never import each other"
		}
	}
	return ""
}

// sharedUnit is the package of a wing, such as shared/wire/rpc, that a folder
// belongs to.
func sharedUnit(dir string) string {
	parts := strings.Split(dir, "/")
	return strings.Join(parts[:min(3, len(parts))], "/")
}

// homes names the only packages that may import a large dependency.
var homes = map[string][]string{
	"github.com/gofiber/fiber":       {"services/gateway/internal/httpd", "services/admin/internal/httpapi"},
	"github.com/valyala/fasthttp":    {"services/gateway/internal/httpd", "services/admin/internal/httpapi", "internal/httpdeadline", "bench/load", "bench/internal/bare"},
	"github.com/dgraph-io/badger":    {"shared/disk/kv/badgerkv"},
	"github.com/nats-io/nats.go":     {"shared/wire/rpc", "shared/cluster/control", "shared/cluster/nodeapi", "shared/runtime/natsd", "services/admin/internal/notify"},
	"github.com/nats-io/nats-server": {"shared/runtime/natsd"},
	"go.opentelemetry.io/otel/sdk":   {"shared/runtime/telemetry"},
	"github.com/twmb/franz-go":       {"services/admin/internal/notify/target"},
	"github.com/rabbitmq/amqp091-go": {"services/admin/internal/notify/target"},
	"github.com/eclipse/paho.golang": {"services/admin/internal/notify/target"},
	"github.com/wneessen/go-mail":    {"services/admin/internal/notify/target"},
	"github.com/gomodule/redigo":     {"services/admin/internal/notify/target"},
	"github.com/letsencrypt/pebble":  {"shared/cluster/acmecert/acmetest"},
	"github.com/miekg/dns":           {"shared/cluster/acmecert/acmetest"},
	"github.com/tinylib/msgp":        {"services/standalone/internal/importer/miniodisks"},
	"github.com/caarlos0/env":        {"shared/runtime/config"},
	"github.com/aws/aws-sdk-go-v2":   {"client/k2v", "shared/wire/remote", "services/admin/internal/console", "services/standalone/internal/importer/migrate", "tests", "bench/cmd/bench"},
}

func TestDependenciesStayAtHome(t *testing.T) {
	for _, p := range load(t) {
		for imp, file := range p.imports {
			for dep, where := range homes {
				if !strings.HasPrefix(imp, dep) {
					continue
				}
				ok := false
				for _, home := range where {
					ok = ok || p.dir == home || strings.HasPrefix(p.dir, home+"/")
				}
				if !ok {
					t.Errorf("%s imports %s, which belongs to %s", file, imp, strings.Join(where, ", "))
				}
			}
		}
	}
}

func TestEveryPackageSaysWhatItIsFor(t *testing.T) {
	for _, p := range load(t) {
		if len(p.imports) == 0 && p.doc == "" {
			continue
		}
		if len(strings.Fields(p.doc)) < 8 {
			t.Errorf("%s: package comment is %q: say what the package is for", p.dir, p.doc)
		}
	}
}

func TestNamesSaySomething(t *testing.T) {
	for _, p := range load(t) {
		switch name := filepath.Base(p.dir); name {
		case "util", "utils", "common", "helper", "helpers", "misc", "base", "lib":
			t.Errorf("%s: a package named %q attracts everything", p.dir, name)
		}
	}
}

// TestTheRulesBite makes sure that the checks above can fail.
func TestTheRulesBite(t *testing.T) {
	for _, c := range [][2]string{
		{"shared/domain/object", "shared/domain/fault"},
		{"shared/rows/metaapi/metatest", "shared/blocks/blockapi"},
		{"shared/rows/metaapi", "shared/wire/rpc"},
		{"shared/rows/metaapi", "shared/rows/metaapi/metarpc"},
		{"shared/wire/rpc", "services/meta"},
		{"services/gateway/internal/s3", "services/meta"},
		{"services/meta", "services/metadata"},
		{"client/k2v", "shared/domain/fault"},
		{"internal/ledger", "shared/domain/fault"},
		{"services/gateway", "services/standalone/internal/backup"},
		{"services/standalone/internal/backup", "services/standalone"},
		{"services/standalone/internal/cli/keycmd", "services/admin"},
		{"services/standalone", "services/standalone/internal/membership/machines"},
	} {
		if forbidden(c[0], c[1]) == "" {
			t.Errorf("%s may import %s", c[0], c[1])
		}
	}
	if why := forbidden("services/meta/internal/table", "services/meta/internal/record"); why != "" {
		t.Error(why)
	}
}

// TestMutationsAreBuiltApart: what switches a rule of the protocol off is in no
// build but that of the consistency tests.
func TestMutationsAreBuiltApart(t *testing.T) {
	found := 0
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if name := d.Name(); d.IsDir() && path != root && (strings.HasPrefix(name, ".") || name == "bin" || name == "tests") {
			return filepath.SkipDir
		}
		if d.IsDir() || filepath.Ext(path) != ".go" {
			return nil
		}
		b, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(b), `"MUTATION"`) {
			return err
		}
		if found++; !strings.HasPrefix(string(b), "//go:build mutations\n") {
			t.Errorf("%s reads MUTATION in every build", path)
		}
		return nil
	})
	if err != nil || found == 0 {
		t.Fatalf("%d files read MUTATION: %v", found, err)
	}
}
