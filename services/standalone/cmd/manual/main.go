// Command manual generates the man pages and shell completions for the installation packages, from
// the command definitions.
package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"hangar.example/hangar.git/services/standalone"
	"hangar.example/hangar.git/services/standalone/internal/cli"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: manual DIR")
		os.Exit(2)
	}
	if err := write(os.Args[1], cli.New("", standalone.Commands(""))); err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		os.Exit(1)
	}
}

func write(dir string, root *cobra.Command) error {
	pages := filepath.Join(dir, "man1")
	completion := filepath.Join(dir, "completion")
	for _, d := range []string{pages, completion} {
		if err := os.MkdirAll(d, 0o755); err != nil {
			return err
		}
	}

	root.DisableAutoGenTag = true
	keepColumns(root)
	// A fixed date makes the output reproducible.
	date := time.Unix(0, 0).UTC()
	if err := doc.GenManTree(root, &doc.GenManHeader{Section: "1", Manual: "Hangar", Source: "Hangar", Date: &date}, pages); err != nil {
		return fmt.Errorf("manual pages: %w", err)
	}

	for name, generate := range map[string]func(string) error{
		"hangar":      func(f string) error { return root.GenBashCompletionFileV2(f, true) },
		"_hangar":     root.GenZshCompletionFile,
		"hangar.fish": func(f string) error { return root.GenFishCompletionFile(f, true) },
	} {
		if err := generate(filepath.Join(completion, name)); err != nil {
			return fmt.Errorf("completion: %w", err)
		}
	}
	return nil
}

// keepColumns preserves the layout of help paragraphs that have columns. Such paragraphs are
// indented, so that man pages render them as code blocks.
func keepColumns(cmd *cobra.Command) {
	paragraphs := strings.Split(cmd.Long, "\n\n")
	for i, p := range paragraphs {
		if strings.Contains(strings.TrimLeft(p, " "), "  ") {
			paragraphs[i] = "    " + strings.ReplaceAll(p, "\n", "\n    ")
		}
	}
	cmd.Long = strings.Join(paragraphs, "\n\n")
	for _, sub := range cmd.Commands() {
		keepColumns(sub)
	}
}
