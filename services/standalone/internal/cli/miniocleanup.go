package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/cli/importcmd"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// cleanupFlags are the flags of hangar minio cleanup.
type cleanupFlags struct{ dryRun, acceptMissing, acceptNoRedundancy, force bool }

// minioCleanupCommand returns hangar minio cleanup.
func minioCleanupCommand(c *command.CLI) *cobra.Command {
	var f cleanupFlags
	cmd := &cobra.Command{
		Use: "cleanup", Args: cobra.NoArgs, Short: "Verify a takeover, then delete MinIO's files from the volume",
		Long: `Read every object version from MinIO's files and from the running Hangar, and
compare their contents. Then delete MinIO's files. After that you cannot roll back
to MinIO.

Nothing is deleted if a version differs, cannot be read or is missing in Hangar, or
if MinIO has changed the volume since the takeover. --accept-missing tolerates
versions that clients have deleted, and users and settings that the takeover
skipped, but no version that was never copied. Files that MinIO did not write are
kept. Encrypted objects need MINIO_KMS_SECRET_KEY.`,
		Example: "  hangar minio cleanup --data /data --dry-run\n  docker compose exec minio hangar minio cleanup",
		RunE:    func(cmd *cobra.Command, _ []string) error { return minioCleanup(c, cmd, f) },
	}

	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "only verify")
	cmd.Flags().BoolVar(&f.acceptMissing, "accept-missing", false, "continue even if clients have deleted versions, or users or settings are missing in Hangar")
	cmd.Flags().BoolVar(&f.acceptNoRedundancy, "accept-no-redundancy", false, "continue even if a failed drive would then lose objects")
	cmd.Flags().BoolVar(&f.force, "force", false, "delete MinIO's files even if the verification fails")
	return c.Dangerous(cmd)
}

func minioCleanup(c *command.CLI, cmd *cobra.Command, f cleanupFlags) (err error) {
	dir := adminclient.DataDir(c.Dir(), os.Environ())
	master, err := minio.MasterKey(os.Environ())
	if err != nil {
		return err
	}

	cleanup, err := takeover.OpenCleanup(dir, master)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cleanup.Close()) }()

	out := cmd.OutOrStdout()
	if !cleanup.Begun() {
		if err := verifyTakeover(c, cmd, cleanup, dir, f); err != nil {
			return err
		}
	}

	if len(cleanup.Drives()) > 1 && !cleanup.Begun() && !f.acceptNoRedundancy {
		switch err := checkRedundancy(c, cmd); {
		case err != nil && f.dryRun:
			fmt.Fprintln(cmd.ErrOrStderr(), "Warning:", terminal.Clean(err.Error()))
		case err != nil:
			return err
		}
	}

	if f.dryRun {
		return nil
	}
	if err := c.Confirm(cmd, "Delete MinIO's files from "+strings.Join(cleanup.Drives(), ", ")+"? You cannot roll back to MinIO afterwards."); err != nil {
		return err
	}

	kept, err := cleanup.Remove(cmd.Context())
	if err != nil || c.JSON() {
		return err
	}

	for _, path := range kept {
		fmt.Fprintln(out, "Kept, since MinIO did not write it:", path)
	}
	_, err = fmt.Fprintln(out, "MinIO's files are deleted.")
	return err
}

// checkRedundancy returns an error unless Hangar has each object on two working drives.
func checkRedundancy(c *command.CLI, cmd *cobra.Command) error {
	h, err := command.Fetch(c, cmd, adminclient.GetClusterHealth)
	reason := "Hangar has one copy on this machine. For two, start the server with HANGAR_DISK_COPIES=2"
	switch {
	case err != nil:
		return err
	case h.Disks == nil:
	case h.Disks.Copies < 2:
		reason = "Hangar has one copy. Once there is space for two, run: hangar disk copies 2"
	case slices.ContainsFunc(h.Disks.Disks, func(d adminv2.DiskStatus) bool { return d.State != "ok" && d.State != "syncing" }):
		reason = "A drive has failed, or data is still being copied: see hangar status"
	default:
		return nil
	}
	return command.PartialError(fmt.Errorf("nothing was deleted: without MinIO's files, a failed drive would lose objects. %s. To delete them anyway, add --accept-no-redundancy", reason))
}

// verifyTakeover compares MinIO's objects with their copies in Hangar and prints the result. It
// returns an error unless MinIO's files may be deleted.
func verifyTakeover(c *command.CLI, cmd *cobra.Command, cleanup *takeover.Cleanup, dir string, f cleanupFlags) error {
	hangar, err := rootStore(c, dir)
	if err != nil {
		return err
	}

	progress := terminal.NewProgress(cmd.ErrOrStderr())
	report, err := cleanup.Verify(cmd.Context(), hangar, importcmd.ShowProgress(progress))
	if err = errors.Join(err, progress.Clear()); err != nil {
		return err
	}

	switch err := c.Print(cmd, report, func(p *terminal.Page) { printVerification(p, report) }); {
	case err != nil || f.force:
		return err
	case report.Failed > 0:
		return command.PartialError(errors.New("the verification has failed, and nothing was deleted: see above. " + cmp.Or(cleanup.Advice(report), "--force deletes MinIO's files anyway")))
	case (report.Missing > 0 || len(report.Warnings) > 0) && !f.acceptMissing:
		return command.PartialError(errors.New("the versions, users or settings above exist only in MinIO's files, and nothing was deleted. If you do not need them, pass --accept-missing"))
	}
	return nil
}

// rootStore returns the S3 endpoint and the root credentials of the server in dir.
func rootStore(c *command.CLI, dir string) (s migrate.Store, err error) {
	api, err := c.API()
	if err != nil {
		return s, err
	}
	kept, err := datadir.ReadAccess(dir)
	s = migrate.Store{Endpoint: kept.S3Endpoint, Region: kept.Region, KeyID: kept.AccessKey, Secret: kept.SecretKey}
	s.Transport, _ = cmp.Or(api.HTTP.Transport, http.DefaultTransport).(*http.Transport)
	return s, err
}

func printVerification(p *terminal.Page, r takeover.Verification) {
	p.Line(terminal.Plural(r.Identical, "version"), " identical in Hangar (", terminal.Bytes(r.Bytes), ")")
	if r.Replaced > 0 {
		p.Line(terminal.Plural(r.Replaced, "version"), " overwritten since the takeover")
	}
	if r.Missing > 0 {
		p.Line(terminal.Warn(terminal.Plural(r.Missing, "version")+" copied, and deleted in Hangar since"), ":", importcmd.FirstKeys(r.MissingKeys))
	}

	for _, text := range r.Warnings {
		p.Line(terminal.Warn("At the takeover"), ": ", text)
	}
	for _, text := range r.Failures {
		p.Line(terminal.Bad("Failed"), ": ", text)
	}

	if more := r.Failed - int64(len(r.Failures)); more > 0 {
		p.Line("and ", terminal.Plural(more, "other failure"))
	}
}
