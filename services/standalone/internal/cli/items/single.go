package items

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

func (a *app) get() *cobra.Command {
	var raw bool
	cmd := &cobra.Command{
		Use: "get BUCKET PARTITION SORT", Short: "Show an item", Args: cobra.ExactArgs(3),
		Long: `Show the values of an item and their causality token. --raw prints only the value,
unformatted, and fails if the item has conflicting values.`,
		Example: "  hangar k2v get mail mailboxes INBOX\n  hangar k2v get mail mailboxes INBOX --raw",
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withClient(cmd, args[0], func(c *k2v.Client) error {
				item, err := c.ReadItem(cmd.Context(), args[1], args[2])
				switch {
				case errors.Is(err, k2v.ErrNotFound):
					return hint{fmt.Sprintf("there is no item %q in the partition %q", args[2], args[1]), err}
				case err != nil:
					return err
				case a.JSON():
					return writeJSON(cmd.OutOrStdout(), lineOf(item))
				case raw:
					return writeRaw(cmd.OutOrStdout(), item)
				}
				return a.printItem(cmd, item)
			})
		},
	}
	cmd.Flags().BoolVar(&raw, "raw", false, "print only the value, unformatted")
	return cmd
}

func writeRaw(w io.Writer, item k2v.Item) error {
	v, err := item.Value()
	switch {
	case errors.Is(err, k2v.ErrNotFound):
		return hint{fmt.Sprintf("the item %q is deleted", item.SortKey), err}
	case err != nil:
		return hint{fmt.Sprintf("the item %q has %d concurrent values: look at them without --raw, and write one with hangar k2v insert --replace", item.SortKey, len(item.Values)), err}
	}
	_, err = w.Write(v)
	return err
}

func (a *app) printItem(cmd *cobra.Command, item k2v.Item) error {
	p := a.Page(cmd)
	t := terminal.NewTable()
	t.Row("Partition", terminal.Strong(item.PartitionKey))
	t.Row("Sort key", terminal.Strong(item.SortKey))
	t.Row("Holds", state(item))
	t.Row("Token", item.Token)
	p.Table(t)
	for _, v := range item.Values {
		p.Line()
		p.Line(terminal.Faint(terminal.Bytes(int64(len(v)))))
		if s, ok := preview(v, longPreview).(string); ok {
			p.Text(s)
		} else {
			p.Line(preview(v, longPreview))
		}
	}
	return p.Flush()
}

// maxValue is far more than a server takes; it keeps a wrong file from filling
// the memory.
const maxValue = 64 << 20

func (a *app) insert() *cobra.Command {
	var file, token string
	var replace bool
	cmd := &cobra.Command{
		Use: "insert BUCKET PARTITION SORT [VALUE]", Short: "Write an item", Args: cobra.RangeArgs(3, 4),
		Long: `Write VALUE, or the content of --file (- for standard input). Without a causality
token nothing is replaced: an item that already has a value then has two.
--causality replaces the values of the read that returned the token; --replace
replaces the current values.`,
		Example: `  hangar k2v insert mail mailboxes INBOX 'hello'
  hangar k2v insert mail mailboxes INBOX 'hello again' --replace
  hangar k2v insert mail mailboxes INBOX --file ./value`,
		RunE: func(cmd *cobra.Command, args []string) error {
			value, err := valueOf(cmd, args[3:], file)
			if err != nil {
				return err
			}
			return a.withClient(cmd, args[0], func(c *k2v.Client) (err error) {
				seen := k2v.Token(token)
				if replace {
					if seen, err = present(cmd, c, args[1], args[2]); err != nil {
						return err
					}
				}
				if err := c.InsertItem(cmd.Context(), args[1], args[2], seen, value); err != nil {
					return err
				}
				return a.done(cmd, map[string]any{"pk": args[1], "sk": args[2], "bytes": len(value)},
					fmt.Sprintf("Wrote %s to %s / %s", terminal.Bytes(int64(len(value))), args[1], args[2]))
			})
		},
	}
	cmd.Flags().StringVar(&file, "file", "", "read the value from a `FILE`; - is standard input")
	cmd.Flags().StringVar(&token, "causality", "", "replace the values of the read that returned this `TOKEN`")
	cmd.Flags().BoolVar(&replace, "replace", false, "replace the current values")
	cmd.MarkFlagsMutuallyExclusive("causality", "replace")
	return cmd
}

// done says that something is done.
func (a *app) done(cmd *cobra.Command, v any, text string) error {
	if a.JSON() {
		return writeJSON(cmd.OutOrStdout(), v)
	}
	p := a.Page(cmd)
	p.Line(text)
	return p.Flush()
}

func valueOf(cmd *cobra.Command, arg []string, file string) ([]byte, error) {
	if (len(arg) == 1) == (file != "") {
		return nil, wrong("give either a value or --file; --file - reads standard input")
	}
	if len(arg) == 1 {
		return []byte(arg[0]), nil
	}
	in, _, err := open(cmd.InOrStdin(), file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	b, err := io.ReadAll(io.LimitReader(in, maxValue+1))
	if err != nil {
		return nil, err
	}
	if len(b) > maxValue {
		return nil, wrong("the value is larger than %s: store large data as an S3 object", terminal.Bytes(maxValue))
	}
	return b, nil
}

// present is the token of what an item is now; empty if there is none.
func present(cmd *cobra.Command, c *k2v.Client, partition, sort string) (k2v.Token, error) {
	item, err := c.ReadItem(cmd.Context(), partition, sort)
	if errors.Is(err, k2v.ErrNotFound) {
		return "", nil
	}
	return item.Token, err
}

func (a *app) delete() *cobra.Command {
	var token string
	var q k2v.Query
	cmd := &cobra.Command{
		Use: "delete BUCKET PARTITION [SORT]", Short: "Delete an item, a range of items, or a partition", Args: cobra.RangeArgs(2, 3),
		Long: `Delete the current values of an item, or with --causality the values of the read
that returned the token. Without a sort key, delete all items of the partition, or
the items that --prefix, --start and --end select.`,
		Example: `  hangar k2v delete mail mailboxes INBOX
  hangar k2v delete mail mailboxes --prefix old/
  hangar k2v delete mail mailboxes --yes`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ranged := q != (k2v.Query{})
			if len(args) == 3 && ranged || len(args) == 2 && token != "" {
				return wrong("a sort key and --causality are for one item, --prefix, --start and --end for several")
			}
			// What is to spare something must not delete everything.
			for _, bound := range []string{"causality", "prefix", "start", "end"} {
				if f := cmd.Flags().Lookup(bound); f.Changed && f.Value.String() == "" {
					return wrong("--%s is empty, perhaps from an unset variable: omit it to delete without that limit", bound)
				}
			}
			return a.withClient(cmd, args[0], func(c *k2v.Client) error {
				if len(args) == 3 {
					return a.deleteOne(cmd, c, args[1], args[2], k2v.Token(token))
				}
				q.PartitionKey = args[1]
				return a.deleteRange(cmd, c, q)
			})
		},
	}
	cmd.Flags().StringVar(&token, "causality", "", "delete the values of the read that returned this `TOKEN`")
	bounds(cmd, &q)
	return a.Dangerous(cmd)
}

// bounds gives a command the flags that select sort keys.
func bounds(cmd *cobra.Command, q *k2v.Query) {
	cmd.Flags().StringVar(&q.Prefix, "prefix", "", "only keys with this prefix")
	cmd.Flags().StringVar(&q.Start, "start", "", "start at this `KEY`")
	cmd.Flags().StringVar(&q.End, "end", "", "stop before this `KEY`")
}

func (a *app) deleteOne(cmd *cobra.Command, c *k2v.Client, partition, sort string, token k2v.Token) error {
	if token == "" {
		item, err := c.ReadItem(cmd.Context(), partition, sort)
		if errors.Is(err, k2v.ErrNotFound) || err == nil && len(item.Values) == 0 {
			return hint{fmt.Sprintf("there is no item %q in the partition %q", sort, partition), k2v.ErrNotFound}
		}
		if err != nil {
			return err
		}
		token = item.Token
	}
	if err := c.DeleteItem(cmd.Context(), partition, sort, token); err != nil {
		return err
	}
	return a.done(cmd, map[string]any{"deleted": 1}, fmt.Sprintf("Deleted %s / %s", partition, sort))
}

func (a *app) deleteRange(cmd *cobra.Command, c *k2v.Client, q k2v.Query) error {
	what := "all items of the partition " + q.PartitionKey
	if q.Prefix != "" || q.Start != "" || q.End != "" {
		what = "the selected items of the partition " + q.PartitionKey
	}
	if err := a.Confirm(cmd, "Delete "+what+"?"); err != nil {
		return err
	}
	counts, err := c.DeleteBatch(cmd.Context(), q)
	if err != nil {
		return err
	}
	return a.done(cmd, map[string]any{"deleted": counts[0]}, "Deleted "+terminal.Plural(counts[0], "item"))
}
