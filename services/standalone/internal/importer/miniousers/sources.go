package miniousers

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"time"
)

// FromFiles reads the documents below .minio.sys/config/iam, given by their paths.
func FromFiles(files map[string][]byte) (*Identities, error) {
	ids := newIdentities()
	for file, text := range files {
		if err := ids.addFile(file, text); err != nil {
			return nil, fmt.Errorf("MinIO's IAM file %s is corrupt: %w", file, err)
		}
	}
	return ids, nil
}

func (ids *Identities) addFile(file string, text []byte) error {
	folder, rest, _ := strings.Cut(file, "/")
	name := path.Dir(rest)
	switch folder + "/" + path.Base(rest) {
	case "users/identity.json":
		return addIdentity(ids.users, name, text)
	case "service-accounts/identity.json":
		return addIdentity(ids.accounts, name, text)
	case "groups/members.json":
		return decodeInto(ids.groups, name, text)
	case "policies/policy.json":
		var wrapped struct{ Policy json.RawMessage } // MinIO wraps the document since 2021
		err := json.Unmarshal(text, &wrapped)
		ids.policies[name] = text
		if wrapped.Policy != nil {
			ids.policies[name] = wrapped.Policy
		}
		return err
	}

	if name, ok := strings.CutPrefix(file, "policydb/users/"); ok {
		return decodeInto(ids.userPolicies, strings.TrimSuffix(name, ".json"), text)
	}
	if name, ok := strings.CutPrefix(file, "policydb/groups/"); ok {
		return decodeInto(ids.groupPolicies, strings.TrimSuffix(name, ".json"), text)
	}
	return nil
}

func decodeInto[T any](all map[string]T, name string, text []byte) error {
	var one T
	err := json.Unmarshal(text, &one)
	all[name] = one
	return err
}

func addIdentity(all map[string]credentials, name string, text []byte) error {
	var identity struct{ Credentials credentials }
	err := json.Unmarshal(text, &identity)
	all[name] = identity.Credentials
	return err
}

// Errors of FromServer.
var (
	ErrNoMinIO = errors.New("the store is not a MinIO")
	ErrRefused = errors.New("MinIO does not export its users: that takes a release from July 2022 or later, and a key with the right admin:ExportIAM")
)

// The paths of MinIO's admin API for the identities, as a zip archive, and for the deployment id.
const exportPath, infoPath = "minio/admin/v3/export-iam", "minio/admin/v3/info"

// Getter sends a signed GET request for a path to MinIO.
type Getter = func(ctx context.Context, path string) (*http.Response, error)

// FromServer exports the identities from a running MinIO. It reads the deployment id before and after,
// because a MinIO that restarts without its volume exports no users, under another id.
func FromServer(ctx context.Context, get Getter) (*Identities, error) {
	before, unread := deploymentID(ctx, get)
	ids, err := export(ctx, get)
	if err = cmp.Or(err, unread); err != nil {
		return nil, err
	}
	if ids.Deployment, err = deploymentID(ctx, get); err != nil {
		return nil, err
	}
	if ids.Deployment != before {
		return nil, errors.New("another MinIO has taken over the URL during the export")
	}
	return ids, nil
}

// deploymentID returns the id that MinIO has given its drives, or "" if the key may not read it.
func deploymentID(ctx context.Context, get Getter) (string, error) {
	const largest = 64 << 20
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	resp, err := get(ctx, infoPath)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()

	switch {
	case resp.StatusCode >= http.StatusInternalServerError:
		return "", fmt.Errorf("MinIO answers %s", resp.Status)
	case resp.StatusCode != http.StatusOK:
		return "", nil
	}
	var info struct{ DeploymentID string }
	if err := json.NewDecoder(io.LimitReader(resp.Body, largest)).Decode(&info); err != nil {
		return "", fmt.Errorf("MinIO's server information is corrupt: %w", err)
	}
	return info.DeploymentID, nil
}

func export(ctx context.Context, get Getter) (*Identities, error) {
	const largest = 256 << 20
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()

	resp, err := get(ctx, exportPath)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(io.LimitReader(resp.Body, largest))
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK && bytes.HasPrefix(body, []byte("PK")) { // a proxy may replace the Server header
		return fromArchive(body)
	}

	switch {
	case !strings.HasPrefix(resp.Header.Get("Server"), "MinIO"):
		return nil, ErrNoMinIO
	case resp.StatusCode < http.StatusInternalServerError:
		return nil, fmt.Errorf("%w (%s)", ErrRefused, resp.Status)
	}
	return nil, fmt.Errorf("MinIO answers %s", resp.Status)
}

// fromArchive reads MinIO's IAM export. Every expected file must be present, because MinIO ends the
// archive early after an error.
func fromArchive(body []byte) (*Identities, error) {
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		return nil, fmt.Errorf("MinIO's export is corrupt: %w", err)
	}

	ids := newIdentities()
	for name, into := range map[string]any{
		"policies.json": &ids.policies, "users.json": &ids.users, "groups.json": &ids.groups, "svcaccts.json": &ids.accounts,
		"user_mappings.json": &ids.userPolicies, "group_mappings.json": &ids.groupPolicies,
	} {
		text, err := fs.ReadFile(archive, "iam-assets/"+name)
		if err = cmp.Or(err, json.Unmarshal(text, into)); err != nil {
			return nil, fmt.Errorf("MinIO's export is incomplete: %s: %w", name, err)
		}
	}
	return ids, nil
}

// Has reports whether id is a user or a service account. Any other valid access key belongs to the
// root user.
func (ids *Identities) Has(id string) bool {
	_, user := ids.users[id]
	_, account := ids.accounts[id]
	return user || account
}
