package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/supportbundle"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

func supportBundleCommand(c *command.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "support-bundle [FILE]", GroupID: "care", Short: "Write the store's state, without secrets, for a bug report", Args: cobra.MaximumNArgs(1),
		Long: `Write a zip archive with the status, layout, workers, bucket settings, metrics,
recent changes, and the latest failed and slow requests. It holds no secret keys,
tokens, passwords or object content, but it does name hosts, buckets, objects and
access keys. A read-only token suffices. The FILE - is standard output.`,
		Example: "  hangar support-bundle\n  hangar support-bundle - > support.zip",
		RunE: func(cmd *cobra.Command, args []string) error {
			name := append(args, time.Now().Format("hangar-support-20060102-150405.zip"))[0]
			if name == "-" && terminal.Is(cmd.OutOrStdout()) {
				return command.UsageError(errors.New("the archive is binary: redirect the output to a file"))
			}
			return writeSupportBundle(c, cmd, name)
		},
	}
}

func writeSupportBundle(c *command.CLI, cmd *cobra.Command, name string) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	// Without a connection or a valid token, every part would be missing.
	if _, err := command.Fetch(c, cmd, adminclient.GetClusterHealth); err != nil {
		return err
	}

	notes := command.Warnings(cmd)
	notes.Line("Collecting the store's state…")
	if err := notes.Flush(); err != nil {
		return err
	}
	var archive bytes.Buffer
	missing, err := supportbundle.Write(cmd.Context(), &archive, supportbundle.Options{API: api, Version: cmd.Root().Version, Environ: os.Environ()})
	if err != nil {
		return err
	}

	if name == "-" {
		_, err = archive.WriteTo(cmd.OutOrStdout())
	} else {
		err = saveSupportBundle(c, cmd, name, archive.Bytes())
	}
	if err == nil && len(missing) > 0 {
		return command.PartialError(fmt.Errorf("the bundle lacks %s: its missing.txt has the reasons", strings.Join(missing, ", ")))
	}
	return err
}

func saveSupportBundle(c *command.CLI, cmd *cobra.Command, name string, archive []byte) error {
	err := atomicfile.WriteNew(name, archive)
	if errors.Is(err, fs.ErrExist) {
		return command.UsageError(fmt.Errorf("%s exists: specify another name", name))
	}
	if err != nil {
		return err
	}

	return c.Print(cmd, map[string]string{"file": name}, func(p *terminal.Page) {
		p.Line("Wrote ", name, " (", terminal.Bytes(int64(len(archive))), "). It has no secrets, but names hosts, buckets, objects and access keys.")
	})
}
