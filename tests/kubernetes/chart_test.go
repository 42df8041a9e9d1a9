// Package kubernetes validates the Helm chart in deploy/helm with Kubernetes' own code: strict
// decoding into its types, and its Pod Security Standards. It is a separate module, so that no
// other module depends on Kubernetes.
package kubernetes

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
	gateway "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"
)

const chartDir = "../../deploy/helm/hangar"

// installations holds the Helm values of typical installations.
var installations = map[string]string{
	"cluster": `{}`,
	"single":  `{mode: single}`,
	"everything": `
failureDomain: zone
checkBeforeUpgrade: true
copies: 5
region: eu-1
maxFeatureLevel: 20
tls: true
image: {registry: registry.example.org/hangar/, pullSecrets: [pull]}
hosts: {s3: [s3.example.org, "*.s3.example.org"], k2v: [k2v.example.org], sites: ["*.web.example.org"], console: [hangar.example.org]}
ingress: {enabled: true, className: nginx}
httpRoute: {parentRefs: [{name: public, namespace: infra}]}
networkPolicy: {admin: [{namespaceSelector: {matchLabels: {name: infra}}}], metrics: [{namespaceSelector: {matchLabels: {name: monitoring}}}]}
podMonitor: {enabled: true, labels: {release: prometheus}}
gateway: {autoscaling: {enabled: true}, env: {HANGAR_S3_MAX_REQUESTS: 1024}, service: {type: LoadBalancer, externalTrafficPolicy: Local, annotations: {a: b}}}
meta: {replicas: 5, nodeSelector: {disk: ssd}, tolerations: [{key: storage, operator: Exists}], priorityClassName: high, storage: {className: fast}}
blocks: {replicas: 6}
nats: {replicas: 5}`,
	"single, everything": `
mode: single
maxFeatureLevel: 20
tls: true
hosts: {s3: [s3.example.org], console: [hangar.example.org]}
ingress: {enabled: true}
podMonitor: {enabled: true}`,
	"apply":         `{apply: {secrets: [app], keys: {app: {secret: {env: APP_SECRET}}}, buckets: {uploads: {permissions: {app: [read]}}}}}`,
	"single, apply": `{mode: single, tls: true, apply: {prune: true, secrets: [app], buckets: {uploads: {maxObjects: 1000000}}}}`,
	"own secrets":   `{secrets: {create: false}, networkPolicy: {enabled: false}}`,
}

func render(values string) (map[string]string, error) {
	chart, err := loader.Load(chartDir)
	if err != nil {
		return nil, err
	}

	chart.Metadata.AppVersion = "1.2.3" // set by make images in a packaged chart
	var given map[string]any
	if err := yaml.Unmarshal([]byte(values), &given); err != nil {
		return nil, err
	}

	kubernetes := chartutil.DefaultCapabilities.Copy()
	kubernetes.KubeVersion = chartutil.KubeVersion{Version: "v1.37.0", Major: "1", Minor: "37"}
	all, err := chartutil.ToRenderValues(chart, given, chartutil.ReleaseOptions{Name: "hangar", Namespace: "storage", IsInstall: true, Revision: 1}, kubernetes)
	if err != nil {
		return nil, err
	}
	return engine.Engine{Strict: true}.Render(chart, all)
}

// objects renders the chart, and decodes the result as the API server does with strict validation.
func objects(t *testing.T, values string) []runtime.Object {
	t.Helper()
	files, err := render(values)
	if err != nil {
		t.Fatal(err)
	}

	types := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{scheme.AddToScheme, gateway.Install, monitoring.AddToScheme} {
		if err := add(types); err != nil {
			t.Fatal(err)
		}
	}

	decoder := serializer.NewCodecFactory(types, serializer.EnableStrict).UniversalDeserializer()
	var all []runtime.Object
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if strings.HasSuffix(name, "NOTES.txt") {
			continue
		}
		for _, document := range regexp.MustCompile(`(?m)^---$`).Split(files[name], -1) {
			if strings.TrimSpace(regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(document, "")) == "" {
				continue
			}
			o, _, err := decoder.Decode([]byte(document), nil, nil)
			if err != nil {
				t.Errorf("%s: %v\n%s", name, err, document)
				continue
			}
			all = append(all, o)
		}
	}
	return all
}

// pods returns the pod template of each Deployment, StatefulSet, Job, CronJob and Pod, by name.
func pods(all []runtime.Object) map[string]corev1.PodTemplateSpec {
	found := map[string]corev1.PodTemplateSpec{}
	for _, o := range all {
		switch o := o.(type) {
		case *appsv1.Deployment:
			found[o.Name] = o.Spec.Template
		case *appsv1.StatefulSet:
			found[o.Name] = o.Spec.Template
		case *batchv1.CronJob:
			found[o.Name] = o.Spec.JobTemplate.Spec.Template
		case *batchv1.Job:
			found[o.Name] = o.Spec.Template
		case *corev1.Pod:
			found["pod/"+o.Name] = corev1.PodTemplateSpec{ObjectMeta: o.ObjectMeta, Spec: o.Spec}
		}
	}
	return found
}

func TestChart(t *testing.T) {
	settings := documented(t)
	judge, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		t.Fatal(err)
	}

	for name, values := range installations {
		t.Run(name, func(t *testing.T) {
			all := objects(t, values)
			selected(t, all)
			for name, pod := range pods(all) {
				if verdict := policy.AggregateCheckResults(judge.EvaluatePod(api.LevelVersion{Level: api.LevelRestricted, Version: api.LatestVersion()}, &pod.ObjectMeta, &pod.Spec)); !verdict.Allowed {
					t.Errorf("%s may do too much: %s", name, verdict.ForbiddenDetail())
				}
				for _, c := range pod.Spec.Containers {
					known := settings[strings.TrimPrefix(c.Image[strings.LastIndex(c.Image, "/")+1:strings.LastIndex(c.Image, ":")], "hangar-")]
					for i, e := range c.Env {
						if strings.HasPrefix(e.Name, "HANGAR_") && !known[e.Name] {
							t.Errorf("%s refuses to start: it knows no %s", name, e.Name)
						}
						if slices.ContainsFunc(c.Env[:i], func(other corev1.EnvVar) bool { return other.Name == e.Name }) {
							t.Errorf("%s has %s twice", name, e.Name)
						}
					}
				}
			}
		})
	}
}

// selected checks that each selector matches the pods of exactly one workload.
func selected(t *testing.T, all []runtime.Object) {
	t.Helper()
	selects := func(what string, want int, s labels.Selector) {
		var found []string
		for name, pod := range pods(all) {
			if s.Matches(labels.Set(pod.Labels)) {
				found = append(found, name)
			}
		}
		if len(found) != want {
			t.Errorf("%s selects the pods of %v, want those of %d", what, found, want)
		}
	}

	by := func(s *metav1.LabelSelector) labels.Selector {
		selector, err := metav1.LabelSelectorAsSelector(s)
		if err != nil {
			t.Fatal(err)
		}
		return selector
	}

	for _, o := range all {
		switch o := o.(type) {
		case *corev1.Service:
			selects("Service "+o.Name, 1, labels.SelectorFromSet(o.Spec.Selector))
		case *policyv1.PodDisruptionBudget:
			selects("PodDisruptionBudget "+o.Name, 1, by(o.Spec.Selector))
		case *networkingv1.NetworkPolicy:
			selects("NetworkPolicy "+o.Name, 1, by(&o.Spec.PodSelector))
		case *appsv1.StatefulSet:
			selects("StatefulSet "+o.Name, 1, by(o.Spec.Selector))
		case *appsv1.Deployment:
			selects("Deployment "+o.Name, 1, by(o.Spec.Selector))
		}
	}
}

// documented returns the settings that docs/reference/config.md lists for each image.
func documented(t *testing.T) map[string]map[string]bool {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/config.md")
	if err != nil {
		t.Fatal(err)
	}

	sections := map[string]map[string]bool{}
	for _, section := range strings.Split(string(page), "\n## `")[1:] {
		program, rows, _ := strings.Cut(section, "`")
		names := map[string]bool{}
		for _, name := range regexp.MustCompile("`(HANGAR_[A-Z0-9_]+)`").FindAllStringSubmatch(rows, -1) {
			names[name[1]] = true
		}
		sections[program] = names
	}

	command := sections["hangar"] // every binary accepts these settings
	images := map[string]map[string]bool{"hangar": sections["hangar server"], "nats": sections["hangar nats"]}
	for _, service := range []string{"gateway", "meta", "blocks", "admin"} {
		images[service] = sections[service]
	}

	for image, names := range images {
		if len(names) < 10 {
			t.Fatalf("docs/reference/config.md has only %d settings of %s", len(names), image)
		}
		maps.Copy(names, command)
	}
	return images
}

// TestOneReplicaStopsAtATime checks that an update or a node drain stops only one replica at a time, and that
// no disruption budget blocks a drain.
func TestOneReplicaStopsAtATime(t *testing.T) {
	all := objects(t, `{}`)
	replicas := map[string]int{}
	for _, o := range all {
		switch o := o.(type) {
		case *appsv1.Deployment:
			replicas[o.Name] = int(*o.Spec.Replicas)
		case *appsv1.StatefulSet:
			replicas[o.Name] = int(*o.Spec.Replicas)
			apart := o.Spec.Template.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
			if o.Spec.UpdateStrategy.RollingUpdate != nil || len(apart) != 1 || apart[0].TopologyKey != corev1.LabelHostname || o.Spec.Template.Spec.Containers[0].ReadinessProbe == nil {
				t.Errorf("%s may lose two nodes at once", o.Name)
			}
		}
	}

	found := 0
	for _, o := range all {
		if o, ok := o.(*policyv1.PodDisruptionBudget); ok {
			found++
			// Kubernetes rounds up too.
			if away, err := intstr.GetScaledValueFromIntOrPercent(o.Spec.MaxUnavailable, replicas[o.Name], true); err != nil || away != 1 {
				t.Errorf("%s: %d of %d pods may be away (%v), want 1", o.Name, away, replicas[o.Name], err)
			}
		}
	}
	if found != len(components) {
		t.Errorf("%d services of %d have a budget", found, len(components))
	}
}

// TestFailureDomain checks that storage pods are spread over failure domains, and report theirs as
// their Hangar zone.
func TestFailureDomain(t *testing.T) {
	for domain, want := range map[string]struct {
		zone   string
		unless corev1.UnsatisfiableConstraintAction
	}{
		"host": {"spec.nodeName", corev1.ScheduleAnyway},
		"zone": {"metadata.labels['" + corev1.LabelTopologyZone + "']", corev1.DoNotSchedule},
	} {
		for _, service := range []string{"meta", "blocks"} {
			pod := pods(objects(t, "{failureDomain: "+domain+"}"))["hangar-"+service]
			env := pod.Spec.Containers[0].Env
			if i := slices.IndexFunc(env, func(e corev1.EnvVar) bool { return e.Name == "HANGAR_ZONE" }); i < 0 || env[i].ValueFrom.FieldRef.FieldPath != want.zone {
				t.Errorf("%s: the zone of %s is not %s", domain, service, want.zone)
			}
			spread := pod.Spec.TopologySpreadConstraints
			if len(spread) != 1 || spread[0].TopologyKey != corev1.LabelTopologyZone || spread[0].MaxSkew != 1 || spread[0].WhenUnsatisfiable != want.unless {
				t.Errorf("%s: %s is spread by %+v", domain, service, spread)
			}
		}
	}
}

func TestMistakesAreRefused(t *testing.T) {
	for values, want := range map[string]string{
		`{mode: clustre}`:                   "mode",
		`{gatway: {}}`:                      "gatway",
		`{blocks: {replica: 3}}`:            "replica",
		`{blocks: {replicas: 2}}`:           "blocks.replicas",
		`{meta: {replicas: 3}, copies: 5}`:  "meta.replicas",
		`{nats: {replicas: 2}}`:             "nats",
		`{blocks: {storage: {size: 1 TB}}}`: "size",
	} {
		if _, err := render(values); err == nil || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", values, err)
		}
	}
}

// helm test --logs reads the log of a Pod with the hook's name, after the hook has ended. Argo CD runs
// pre-upgrade hooks before the first installation too.
func TestZoneChecks(t *testing.T) {
	all := pods(objects(t, `{checkBeforeUpgrade: true}`))
	test, upgrade := all["pod/hangar-zones"], all["hangar-zones"]
	if hook, policy := test.Annotations["helm.sh/hook"], test.Annotations["helm.sh/hook-delete-policy"]; hook != "test" || policy != "before-hook-creation" {
		t.Fatalf("the test pod: got hook %q and delete policy %q, want test and before-hook-creation", hook, policy)
	}

	want := append(slices.Clone(test.Spec.Containers[0].Args), "--if-resolves=hangar-admin.storage.svc")
	if got := upgrade.Spec.Containers[0].Args; !slices.Equal(got, want) {
		t.Errorf("arguments of the check before an upgrade: got %q, want %q", got, want)
	}
}
