// Package helm tests the Helm chart on the Kubernetes cluster in KUBECONFIG: see make
// kubernetes-test. Each test creates a namespace, and changes nothing outside it.
//
// S3 clients run in a pod, into which the test binary is copied. The machine that runs the tests
// therefore needs to reach only the API server.
package helm
