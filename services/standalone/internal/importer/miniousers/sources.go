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

// ExportPath is where MinIO's admin API exports the identities, as a zip archive.
const ExportPath = "minio/admin/v3/export-iam"

// FromServer exports the identities from a running MinIO. The callback must send a signed GET
// request for ExportPath.
func FromServer(ctx context.Context, get func(context.Context) (*http.Response, error)) (*Identities, error) {
	const largest = 256 << 20
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()

	resp, err := get(ctx)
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
