package sealcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/cluster/sealkey/keyservice"
	"hangar.example/hangar.git/shared/runtime/config"
)

// wrapFlags name the key in Vault or KES that wraps root keys.
type wrapFlags struct{ vault, kes string }

func (w *wrapFlags) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&w.vault, "vault", "", "name of the Vault transit key that wraps the root key; the address is HANGAR_SEAL_VAULT_ADDR")
	cmd.Flags().StringVar(&w.kes, "kes", "", "name of the KES key that wraps the root key; the address is HANGAR_SEAL_KES_ADDR")
	cmd.MarkFlagsMutuallyExclusive("vault", "kes")
}

// line returns the entry for k in a key file, wrapped if the flags name a key service.
func (w *wrapFlags) line(ctx context.Context, k sealkey.Key) (sealkey.Line, error) {
	service := sealkey.Vault
	switch {
	case w.kes != "":
		service = sealkey.KES
	case w.vault == "":
		return sealkey.Line{ID: k.ID(), Key: &k}, nil
	}
	c, err := keyService()
	if err != nil {
		return sealkey.Line{}, err
	}
	return c.Wrap(ctx, service, cmp.Or(w.vault, w.kes), k)
}

// keyService reads the key service settings from the environment. The root key settings are
// ignored, because the key file may not exist yet.
func keyService() (c keyservice.Config, err error) {
	environ := slices.DeleteFunc(config.Select(os.Environ(), &c), func(e string) bool { return strings.HasPrefix(e, "HANGAR_SEAL_KEY") })
	err = config.Parse(&c, environ)
	return c, err
}

var anyFile = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)

func newRootCommand() *cobra.Command {
	var by wrapFlags
	cmd := &cobra.Command{
		Use: "new [FILE]", Short: "Generate a root key", Args: cobra.MaximumNArgs(1), ValidArgsFunction: anyFile,
		Long: `Generate a root key, and append it to FILE: servers that start with
HANGAR_SEAL_KEY_FILE=FILE use it. Without FILE the key is only printed. With --vault
or --kes, FILE gets the key only in wrapped form.

Keep a copy on paper. Without the key, the data that it encrypts is lost.`,
		Example: "  hangar seal key new seal.key\n  HANGAR_SEAL_KEY_FILE=seal.key hangar server --data ./data\n  hangar seal key new seal.key --vault hangar",
		RunE: func(cmd *cobra.Command, args []string) error {
			k := sealkey.New()
			line, err := by.line(cmd.Context(), k)
			if err != nil {
				return err
			}

			if len(args) == 0 {
				_, err := fmt.Fprintln(cmd.OutOrStdout(), line.Text())
				paper := ""
				if line.Wrapped != nil {
					paper = "  " + k.Text()
				}
				return errors.Join(err, printKeyAdvice(cmd.ErrOrStderr(), k, paper))
			}

			first, err := addSealKey(args[0], line, time.Now())
			if err != nil {
				return err
			}

			path, err := filepath.Abs(args[0])
			if err != nil {
				return err
			}

			what := "To encrypt backups, give this file as their keyFile or --key-file. To encrypt the store,\nstart its servers with\n\n  HANGAR_SEAL_KEY_FILE=" + path
			if !first {
				what = "It is the last key in " + path + ". Restart all gateways and admin processes with this\nfile. Then retire the old key with hangar seal key retire ID."
			}
			return printKeyAdvice(cmd.OutOrStdout(), k, what+"\n\nThe key to write down:\n\n  "+k.Text())
		},
	}
	by.flags(cmd)
	return cmd
}

func wrapRootsCommand() *cobra.Command {
	var by wrapFlags
	cmd := &cobra.Command{
		Use: "wrap FILE", Short: "Print the root keys of a file, wrapped by a key service", Args: cobra.ExactArgs(1), ValidArgsFunction: anyFile,
		Long: `Print the root keys in FILE, wrapped by a key service. Keys that are already wrapped
are rewrapped with the newest version of the service's key. FILE is not changed.`,
		Example: "  hangar seal key wrap seal.key --vault hangar > wrapped.key",
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := smallfile.ReadText(args[0])
			if err != nil {
				return err
			}

			lines, err := sealkey.Parse(string(text))
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}

			service, err := keyService()
			if err != nil {
				return err
			}

			var out strings.Builder
			for _, l := range lines {
				k, err := service.Unwrap(cmd.Context(), l)
				if err == nil {
					l, err = by.line(cmd.Context(), k)
				}
				if err != nil {
					return err
				}
				out.WriteString(l.Text() + "\n")
			}
			_, err = io.WriteString(cmd.OutOrStdout(), out.String())
			return err
		},
	}

	by.flags(cmd)
	cmd.MarkFlagsOneRequired("vault", "kes")
	return cmd
}

// printKeyAdvice tells the user to back up a new key, followed by further instructions.
func printKeyAdvice(w io.Writer, k sealkey.Key, what string) error {
	if what != "" {
		what += "\n\n"
	}
	_, err := fmt.Fprintf(w, "This is key %s. Write it down on paper, with this id, and keep the paper away from\nthe disks: without the key nobody can read the data that it encrypts.\n\n%s", k.ID(), what)
	return err
}

// addSealKey appends a key to a key file, and reports whether the key is the first in the file.
func addSealKey(path string, l sealkey.Line, now time.Time) (first bool, err error) {
	const secret = 0o600
	have, err := smallfile.Read(path) // not converted, because UTF-8 is appended
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return false, err
	}

	keys, err := sealkey.Parse(string(have))
	if err != nil {
		return false, fmt.Errorf("%s contains more than keys, and was not changed: %w", path, err)
	}

	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, secret)
	if err != nil {
		return false, err
	}

	text := fmt.Sprintf("# key %s, made on %s\n%s\n", l.ID, now.Format(time.DateOnly), l.Text())
	if n := len(have); n > 0 && have[n-1] != '\n' {
		text = "\n" + text
	}
	_, err = f.WriteString(text)
	return len(keys) == 0, errors.Join(err, f.Sync(), f.Close())
}
