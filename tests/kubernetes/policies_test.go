package kubernetes

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

const (
	stranger = "" // a pod that does not belong to Hangar

	chosenBySystem = 40000 // an ephemeral port, which no container declares
)

var components = []string{"nats", "meta", "blocks", "admin", "gateway"}

// mayConnect encodes the table of ports in docs/reference/platforms.md.
func mayConnect(from, to string, port int32) bool {
	switch {
	case port == 3905: // health and metrics
		return true
	case to == "gateway":
		return port == 3900 || port == 3902 || port == 3904
	case from == stranger:
		return false
	case to == "nats":
		return port == 4222 || port == 6222 && from == "nats"
	case to == "admin":
		return port == 3903
	}
	return true // storage nodes accept direct connections on an ephemeral port
}

func TestNetworkPolicies(t *testing.T) {
	all := objects(t, `{}`)
	for _, to := range components {
		pod := pods(all)["hangar-"+to]
		ports := []int32{chosenBySystem}
		for _, p := range pod.Spec.Containers[0].Ports {
			ports = append(ports, p.ContainerPort)
		}
		for _, port := range ports {
			for _, from := range append(components, stranger) {
				if got, want := admitted(t, all, pods(all)["hangar-"+from].Labels, pod, port), mayConnect(from, to, port); got != want {
					t.Errorf("%q may connect to port %d of %s: %t, want %t", from, port, to, got, want)
				}
			}
		}
	}
}

// admitted reports whether the network policies let one pod connect to a port of another. As in
// Kubernetes, a pod that no policy selects accepts all connections.
func admitted(t *testing.T, all []runtime.Object, from labels.Set, to corev1.PodTemplateSpec, port int32) bool {
	t.Helper()
	selects := func(s *metav1.LabelSelector, of labels.Set) bool {
		selector, err := metav1.LabelSelectorAsSelector(s)
		if err != nil {
			t.Fatal(err)
		}
		return selector.Matches(of)
	}

	open := true
	for _, o := range all {
		p, ok := o.(*networkingv1.NetworkPolicy)
		if !ok || !selects(&p.Spec.PodSelector, to.Labels) {
			continue
		}

		open = false
		for _, rule := range p.Spec.Ingress {
			onPort := len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, func(p networkingv1.NetworkPolicyPort) bool { return number(to, *p.Port) == port })
			fromPod := len(rule.From) == 0 || slices.ContainsFunc(rule.From, func(p networkingv1.NetworkPolicyPeer) bool {
				return p.NamespaceSelector == nil && p.IPBlock == nil && selects(p.PodSelector, from)
			})
			if onPort && fromPod {
				return true
			}
		}
	}
	return open
}

// number resolves a port name or number to the number.
func number(pod corev1.PodTemplateSpec, port intstr.IntOrString) int32 {
	for _, p := range pod.Spec.Containers[0].Ports {
		if p.Name == port.String() {
			return p.ContainerPort
		}
	}
	return port.IntVal
}
