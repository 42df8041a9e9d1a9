package importcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/importer/miniousers"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// importRest handles MinIO's users and stray files, and prints all outcomes that belong to no bucket.
// The parameter `whole` is true if the command line names no bucket.
func (m *importer) importRest(c *command.CLI, cmd *cobra.Command, from migrate.Store, whole bool) (err error) {
	p := c.Page(cmd)
	if c.JSON() { // keep standard output for the JSON array of buckets
		p = command.Warnings(cmd)
	}
	defer func() {
		p.Done(m.rest.Report())
		p.Ledger(m.rest.Report())
		err = errors.Join(err, p.Flush())
	}()

	if whole && m.drives != nil {
		files, err := m.drives.Outside()
		if err != nil {
			return err
		}
		for _, f := range files {
			m.rest.Record(migrate.SettingUnread, ledger.Item{Name: filepath.Join(f.Drive, f.Path), Detail: diskstore.UnknownFile})
		}
	}

	if m.catalog == nil { // the pass has failed before it reached Hangar
		return nil
	}
	if !m.users && (!whole || m.back || m.garage != nil || cmd.Flags().Changed("users")) {
		return nil
	}
	ids, root, unread := m.readUsers(cmd.Context(), from)
	switch {
	case unread == nil:
		users := ids.Convert(root, time.Now())
		users.Request.Source = ids.Deployment
		return m.importUsers(c, cmd, p, users)
	case errors.Is(unread, miniousers.ErrNoMinIO) && !m.users:
	case errors.Is(unread, miniousers.ErrRefused) && !m.users:
		m.rest.Record(unseen, ledger.Item{Name: "Users were not imported", Detail: unread.Error()})
	default:
		m.rest.Record(migrate.SettingUnread, ledger.Item{Name: "Users were not imported", Detail: unread.Error()})
	}
	return nil
}

// readUsers returns MinIO's identities and the name of its root user.
func (m *importer) readUsers(ctx context.Context, from migrate.Store) (_ *miniousers.Identities, root string, _ error) {
	root = cmp.Or(os.Getenv("MINIO_ROOT_USER"), os.Getenv("MINIO_ACCESS_KEY"))
	if m.drives != nil {
		const usual = "minioadmin"
		ids, err := miniousers.FromDrives(m.drives, cmp.Or(root, usual), cmp.Or(os.Getenv("MINIO_ROOT_PASSWORD"), os.Getenv("MINIO_SECRET_KEY"), usual))
		if err == nil {
			ids.Deployment = m.drives.ID
		}
		return ids, cmp.Or(root, usual), err
	}
	if from.Endpoint == "" { // the source is Amazon S3
		return nil, "", miniousers.ErrNoMinIO
	}

	store, err := from.Open("")
	if err != nil {
		return nil, "", err
	}
	defer store.Close()

	ids, err := miniousers.FromServer(ctx, func(ctx context.Context, path string) (*http.Response, error) {
		return store.Raw(ctx, http.MethodGet, path, nil, nil)
	})
	if err == nil && !ids.Has(from.KeyID) && from.Token == "" {
		root = from.KeyID
	}
	return ids, root, err
}

var (
	userFailed      = ledger.Outcome{Status: ledger.Failed, Reason: "not imported"}
	userUnexplained = ledger.Outcome{Status: ledger.Skipped, Reason: "only in Hangar, and perhaps removed in MinIO"}
)

const withoutDeployment = "MinIO does not tell its deployment id, so later runs cannot apply changes and revocations. Give the key the right admin:ServerInfo"

func (m *importer) importUsers(c *command.CLI, cmd *cobra.Command, p *terminal.Page, users miniousers.Import) error {
	users.Request.Overwrite = m.overwrite
	done, err := users.Sync(cmd.Context(), func(_ context.Context, batch adminv2.UserImport) (adminv2.UsersImported, error) {
		return command.Fetch(c, cmd, adminclient.ImportUsers(batch))
	})
	if err != nil {
		return fmt.Errorf("users: %w", err)
	}

	if users.Request.Source == "" {
		m.rest.Record(unseen, ledger.Item{Name: "Users", Detail: withoutDeployment})
	}
	for _, name := range done.Unexplained {
		m.rest.Record(userUnexplained, ledger.Item{Name: name})
	}
	p.Line(miniousers.Summary(done))
	for _, text := range done.Failures {
		m.rest.Record(userFailed, ledger.Item{Name: text})
	}
	for _, text := range done.Newer {
		m.rest.Record(migrate.SettingChanged, ledger.Item{Name: text})
	}

	for _, text := range done.Warnings { // all of them, which is more than a ledger names
		p.Line(terminal.Warn("Differs"), ": ", text)
	}
	return nil
}
