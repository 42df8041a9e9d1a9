package kubesecrets

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// serviceAccountDir holds the credentials of a pod's service account.
const serviceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// callTimeout bounds the duration of one API call, and maxResponseBytes bounds the size of the
// response. A Secret holds at most 1 MiB.
const (
	callTimeout      = 20 * time.Second
	maxResponseBytes = 4 << 20
)

// API is a client for the Secrets in one Kubernetes namespace.
type API struct {
	HTTP *http.Client
	// URL of the namespace's Secrets.
	URL   string
	Token string
}

// InPod returns a client that uses the namespace and the service account of the current pod.
func InPod() (*API, error) {
	host := os.Getenv("KUBERNETES_SERVICE_HOST")
	port := os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("not running in a Kubernetes pod: KUBERNETES_SERVICE_HOST is not set")
	}

	var files [3]string
	for i, name := range []string{"token", "namespace", "ca.crt"} {
		b, err := os.ReadFile(filepath.Join(serviceAccountDir, name))
		if err != nil {
			return nil, fmt.Errorf("the pod has no service account: %w", err)
		}
		files[i] = strings.TrimSpace(string(b))
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(files[2])) {
		return nil, fmt.Errorf("%s/ca.crt holds no certificate", serviceAccountDir)
	}

	return &API{
		HTTP:  &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}, Timeout: callTimeout},
		URL:   "https://" + net.JoinHostPort(host, port) + "/api/v1/namespaces/" + files[1] + "/secrets",
		Token: files[0],
	}, nil
}

// Secret is a Kubernetes Secret, reduced to the fields in use. The metadata of an existing Secret
// is sent back unchanged.
type Secret struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   map[string]any    `json:"metadata"`
	Type       string            `json:"type,omitempty"`
	Data       map[string][]byte `json:"data"`
}

// get fetches a Secret, and returns an empty Secret if the Secret does not exist.
func (a *API) get(ctx context.Context, name string) (*Secret, error) {
	s := &Secret{APIVersion: "v1", Kind: "Secret", Metadata: map[string]any{"name": name}}
	status, err := a.call(ctx, http.MethodGet, "/"+name, nil, s)
	if status == http.StatusNotFound {
		return s, nil
	}
	return s, err
}

// putIfChanged creates or replaces a Secret, unless it already holds the data. A replacement fails
// if the Secret has changed since it was fetched.
func (a *API) putIfChanged(ctx context.Context, s *Secret, data map[string][]byte) error {
	if maps.EqualFunc(s.Data, data, bytes.Equal) {
		return nil
	}
	s.Data = data
	method, path := http.MethodPost, ""
	if s.Metadata["resourceVersion"] != nil {
		method = http.MethodPut
		path = fmt.Sprint("/", s.Metadata["name"])
	}
	_, err := a.call(ctx, method, path, s, nil)
	return err
}

func (a *API) call(ctx context.Context, method, path string, in, out any) (status int, err error) {
	var body []byte
	if in != nil {
		if body, err = json.Marshal(in); err != nil {
			return 0, err
		}
	}

	req, err := http.NewRequestWithContext(ctx, method, a.URL+path, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}

	req.Header.Set("Authorization", "Bearer "+a.Token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := a.HTTP.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()

	answer, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err != nil {
		return resp.StatusCode, err
	}

	if resp.StatusCode/100 != 2 {
		var why struct{ Message string }
		if json.Unmarshal(answer, &why) != nil || why.Message == "" {
			why.Message = resp.Status
		}
		return resp.StatusCode, errors.New(why.Message)
	}

	if out == nil {
		return resp.StatusCode, nil
	}
	return resp.StatusCode, json.Unmarshal(answer, out)
}
