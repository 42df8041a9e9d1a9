package helm

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/feature"
)

var storageServices = []string{"meta", "blocks"}

func TestSingle(t *testing.T) {
	r := installAsDependency(t, "mode=single")
	r.step("features", testFeatures)
	r.step("values", testValues)
}

func TestCluster(t *testing.T) {
	r := installAsDependency(t)
	r.step("features", testFeatures)
	r.step("values", testValues)
	r.stepUnderLoad("renewal", testRenewal)
	r.stepUnderLoad("reconfiguration", func(r release) {
		r.kubectl("patch", "secret/tracing", "-p", `{"data": null}`) // the receiver has stopped
		r.upgrade("env.TZ=UTC", "sharedHosts=true")                  // a fourth pod must fit on three nodes
	})
	r.stepUnderLoad("lost volumes", testLostVolumes)
	r.stepUnderLoad("scaling", testScaling)
}

// TestRollback upgrades the previous release with the feature level held, rolls it back, and then
// upgrades it permanently.
func TestRollback(t *testing.T) {
	r := installPrevious(t, "meta.storage.size=5Gi", "blocks.storage.size=5Gi")
	level := r.status().FeatureLevel
	r.chart = built(t, "chart.tgz")
	r.stepUnderLoad("held upgrade", func(r release) {
		r.upgrade(fmt.Sprint("maxFeatureLevel=", level))
		require.Until(r.t, "no old process is left", func() bool { return len(r.status().Outdated) == 0 }, require.Within(timeout), require.Every(time.Second))
		if s := r.status(); s.FeatureLevel != level || s.MaxFeatureLevel != level {
			r.t.Errorf("the feature level is %d with the limit %d, want %d", s.FeatureLevel, s.MaxFeatureLevel, level)
		}
	})

	r.stepUnderLoad("rollback", func(r release) {
		r.helm("rollback", "hangar")
		r.awaitHealth()
	})
	r.stepUnderLoad("final upgrade", func(r release) {
		r.upgrade("maxFeatureLevel=0", "checkBeforeUpgrade=true")
		r.run(nil, "helm", "test", "hangar", "--timeout", timeout.String())
		require.Until(r.t, "the feature level rises", func() bool { return r.status().FeatureLevel == feature.Newest }, require.Within(timeout), require.Every(time.Second))
	})
}

func testFeatures(r release) {
	r.t.Log(r.shell(nil, "./client.test -test.v -test.run=TestInPodFeatures"))
}

func testValues(r release) {
	if info := r.hangar("bucket info declared --json"); !strings.Contains(info, "10000000000") {
		r.t.Errorf("the declared bucket lacks its quota: %s", info)
	}
	pods := r.kubectl("get", "pods", "-l", "app.kubernetes.io/name=hangar", "--no-headers", "-o",
		"custom-columns=:.metadata.name,:.metadata.annotations.team,:.spec.tolerations[*].key")
	for _, pod := range strings.Split(strings.TrimSpace(pods), "\n") {
		if !strings.Contains(pod, " storage ") || !strings.Contains(pod, "hangar-test") {
			r.t.Errorf("a pod lacks its annotation or toleration: %s", pod)
		}
	}
}

// testRenewal lets the certificates expire in 100 days, and runs the CronJob.
func testRenewal(r release) {
	load := func(secret, file string) tls.Certificate {
		data := r.secret(secret)
		pair, err := tls.X509KeyPair(data[file+".crt"], data[file+".key"])
		require.NoError(r.t, err)
		return pair
	}

	ca := load("hangar-credentials", "ca")
	secrets := []string{"hangar-nats", "hangar-admin", "hangar-gateway"}
	for _, secret := range secrets {
		leaf := load(secret, "tls").Leaf
		leaf.NotAfter = time.Now().AddDate(0, 0, 100)
		der, err := x509.CreateCertificate(rand.Reader, leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey)
		require.NoError(r.t, err)
		patch, err := json.Marshal(map[string]map[string][]byte{"data": {"tls.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}})
		require.NoError(r.t, err)
		r.kubectl("patch", "secret", secret, "-p", string(patch))
	}

	r.kubectl("create", "job", "renew-now", "--from=cronjob/hangar-renew")
	r.wait("condition=Complete", "job/renew-now")
	for _, secret := range secrets {
		if days := time.Until(load(secret, "tls").Leaf.NotAfter).Hours() / 24; days < 365 || days > 825 {
			r.t.Errorf("the certificate in %s expires in %.0f days", secret, days)
		}
	}
	r.shell(load("hangar-gateway", "tls").Leaf.Raw, "./client.test -test.run=TestInPodCertificate")
}

// testLostVolumes checks that a pod on an empty volume blocks evictions until hangar
// recover has refilled it.
func testLostVolumes(r release) {
	loseVolume := func(pod string) {
		r.kubectl("delete", "pvc", "data-"+pod, "--wait=false")
		r.kubectl("delete", "pod", pod)
	}
	loseVolume("hangar-nats-1") // NATS refills a server by itself

	for _, service := range storageServices {
		pod := "hangar-" + service + "-1"
		r.node(pod, "serving")
		loseVolume(pod)
		r.node(pod, "none")
		require.Until(r.t, pod+" fails its probe", func() bool { return strings.Contains(r.kubectl("logs", pod), "holds no data yet") }, require.Within(timeout), require.Every(time.Second))
		if r.evict("hangar-" + service + "-0") {
			r.t.Fatalf("a second pod was evicted while %s was empty", pod)
		}
	}

	r.t.Log(r.hangar("recover --yes"))
	for _, pod := range []string{"hangar-meta-0", "hangar-blocks-0", "hangar-nats-0"} {
		uid := r.get("pod/"+pod, ".metadata.uid")
		require.Until(r.t, pod+" may be evicted", func() bool { return r.evict(pod) }, require.Within(timeout), require.Every(time.Second))
		require.Until(r.t, pod+" is gone", func() bool { return !strings.Contains(r.get("pods", ".items[*].metadata.uid"), uid) }, require.Within(timeout), require.Every(time.Second))
	}
	r.upgrade()
}

// testScaling adds a pod to each service, moves a zone's data to it and back, and removes it.
func testScaling(r release) {
	move := func(from, to int) {
		for _, service := range storageServices {
			source := r.node(fmt.Sprintf("hangar-%s-%d", service, from), "serving")
			target := r.node(fmt.Sprintf("hangar-%s-%d", service, to), "none")
			r.hangar(fmt.Sprintf("layout assign %s --zone %s --capacity %dB", target.ID, source.Role.Zone, *source.Role.Capacity))
			r.hangar("layout remove " + source.ID)
		}
		r.hangar("layout apply --yes --wait")
	}

	r.upgrade("gateway.replicas=3", "meta.replicas=4", "blocks.replicas=4") // the new pods become ready without a role
	move(2, 3)
	move(3, 2)
	for _, service := range storageServices {
		r.node("hangar-"+service+"-3", "none")
	}
	r.upgrade("gateway.replicas=2", "meta.replicas=3", "blocks.replicas=3")
}
