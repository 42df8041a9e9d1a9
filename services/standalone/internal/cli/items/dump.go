package items

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

func (a *app) dump() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use: "dump BUCKET [PARTITION]", Short: "Save all items of a bucket or a partition", Args: cobra.RangeArgs(1, 2),
		Long: `Save the items of a bucket or a partition as JSON lines: partition key "pk", sort
key "sk", causality token "ct", and the values "v" in base64, with null for a
concurrent deletion. Deleted items are skipped.

The file of --output appears only when it is complete. Items that are written during
the dump may be missing. So may the items of partitions that were created in the
last few seconds, because the list of partitions lags behind writes.`,
		Example: "  hangar k2v dump mail --output mail.jsonl\n  hangar k2v dump mail mailboxes",
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withClient(cmd, args[0], func(c *k2v.Client) (err error) {
				d := dumping{c: c, progress: newProgress(cmd, output != "")}
				if output == "" {
					err = d.write(cmd.Context(), cmd.OutOrStdout(), args[1:])
				} else {
					err = d.save(cmd.Context(), output, args[1:])
				}
				if err != nil {
					return err
				}
				return d.progress.end("Saved", d.saved())
			})
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "write to a `FILE` instead of standard output")
	return cmd
}

// dumping is a dump under way.
type dumping struct {
	c        *k2v.Client
	out      *bufio.Writer
	progress *progress
	items    int64
	bytes    int64
}

func (d *dumping) saved() string {
	return terminal.Plural(d.items, "item") + ", " + terminal.Bytes(d.bytes)
}

// save writes the dump to a file, which appears only when it is complete and durable.
func (d *dumping) save(ctx context.Context, path string, partition []string) error {
	f, err := atomicfile.Create(path)
	if err != nil {
		return command.UsageError(err)
	}
	defer f.Discard()
	if err := d.write(ctx, f, partition); err != nil {
		return err
	}
	return f.Commit()
}

// write dumps the given partition, or the whole bucket if none is given.
func (d *dumping) write(ctx context.Context, w io.Writer, partition []string) (err error) {
	d.out = bufio.NewWriter(w)
	if len(partition) > 0 {
		err = d.partition(ctx, partition[0])
	} else {
		err = forEach(d.c.Partitions(ctx, k2v.IndexQuery{}), func(p k2v.Partition) error { return d.partition(ctx, p.Key) })
	}
	if err != nil {
		return err
	}
	return d.out.Flush()
}

func (d *dumping) partition(ctx context.Context, key string) error {
	return forEach(d.c.Items(ctx, k2v.Query{PartitionKey: key}), func(item k2v.Item) error {
		if err := writeJSON(d.out, lineOf(item)); err != nil {
			return err
		}
		d.items++
		d.bytes += size(item)
		return d.progress.show(func() string { return d.saved() + " in partitions up to " + terminal.Clean(key) })
	})
}

// progress tells on standard error how far something is: now and then on a
// terminal, elsewhere only at the end, and not even then where the result is on
// standard output.
type progress struct {
	on   *terminal.Progress
	tell bool
	next time.Time
}

func newProgress(cmd *cobra.Command, tell bool) *progress {
	on := terminal.NewProgress(cmd.ErrOrStderr())
	return &progress{on: on, tell: tell || on.Live()}
}

func (p *progress) show(text func() string) error {
	now := time.Now()
	if !p.on.Live() || now.Before(p.next) {
		return nil
	}
	p.next = now.Add(200 * time.Millisecond)
	return p.on.Show(text() + "\n")
}

// end says what was done.
func (p *progress) end(did, what string) error {
	if !p.tell {
		return nil
	}
	return p.on.Show(fmt.Sprintf("%s %s\n", did, what))
}
