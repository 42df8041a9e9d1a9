package kubernetes

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

const operatorValues = `
enabled: true
apply: {secrets: [app], buckets: {uploads: {}}}
env: {FLAG: true, KEY: common}
jobs: {tolerations: [{key: storage, operator: Exists}], podAnnotations: {team: storage}}
gateway: &service
  env: {FLAG: false, LARGE: 10000000000, KEY: {valueFrom: {secretKeyRef: {name: root-key, key: key}}}}
  envFrom: [{secretRef: {name: settings}}]
  extraVolumes: [{name: vault, secret: {secretName: vault}}]
  extraVolumeMounts: [{name: vault, mountPath: /vault}]
  tolerations: [{key: storage, operator: Exists}]
  podAnnotations: {team: storage}
admin: *service
nats: *service
meta: *service
blocks: *service
server: *service
`

func TestOperatorValuesReachEveryPod(t *testing.T) {
	for mode, count := range map[string]int{"cluster": 11, "single": 3} {
		all := pods(objects(t, "mode: "+mode+operatorValues+map[string]string{"cluster": "backup: *service"}[mode]))
		if len(all) != count {
			t.Errorf("%s has %d workloads, want %d", mode, len(all), count)
		}

		for name, pod := range all {
			if pod.Annotations["team"] != "storage" || len(pod.Spec.Tolerations) != 1 {
				t.Errorf("%s: annotations %v, tolerations %v", name, pod.Annotations, pod.Spec.Tolerations)
			}
			if pod.Spec.RestartPolicy == corev1.RestartPolicyNever {
				continue // Jobs take no settings
			}

			c, env := pod.Spec.Containers[0], map[string]corev1.EnvVar{}
			for _, e := range c.Env {
				env[e.Name] = e
			}
			if env["FLAG"].Value != "false" || env["LARGE"].Value != "10000000000" || env["KEY"].ValueFrom.SecretKeyRef.Name != "root-key" || c.EnvFrom[0].SecretRef.Name != "settings" {
				t.Errorf("%s: env %v, envFrom %v", name, c.Env, c.EnvFrom)
			}
			if pod.Spec.Volumes[0].Name != "vault" || !slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.MountPath == "/vault" }) {
				t.Errorf("%s: volumes %v, mounts %v", name, pod.Spec.Volumes, c.VolumeMounts)
			}
		}
	}
}

// A plain kubectl drain refuses to evict a pod that has an emptyDir.
func TestGatewayHasEmptyDirOnlyOnRequest(t *testing.T) {
	for values, want := range map[string]bool{"{}": false, "gateway: {spool: {emptyDir: {}}}": true} {
		files, err := render(values)
		if err != nil {
			t.Fatal(err)
		}

		gateway := files["hangar/templates/gateway.yaml"]
		if strings.Contains(gateway, "emptyDir") != want || strings.Contains(gateway, "/dev/shm") == want {
			t.Errorf("%s: want emptyDir=%v, and otherwise a spool in /dev/shm, got:\n%s", values, want, gateway)
		}
	}
}
