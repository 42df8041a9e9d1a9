package applyfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"hangar.example/hangar.git/internal/charset"
)

// Limits of a file. After YAML aliases are expanded, each value counts as nodeBytes plus the length
// of its text.
const (
	maxFileBytes     = 4 << 20
	maxExpandedBytes = 32 << 20
	nodeBytes        = 64
)

// readYAML returns the file's document, with aliases and merge keys resolved.
func (f *File) readYAML(in io.Reader) (*yaml.Node, error) {
	raw, err := io.ReadAll(io.LimitReader(in, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(raw) > maxFileBytes {
		return nil, fmt.Errorf("%s: the file is larger than %d MiB: split it into files with different name fields", f.source, maxFileBytes>>20)
	}

	text, err := f.toUTF8(raw)
	if err != nil {
		return nil, err
	}
	if estimateValues(text) > maxExpandedBytes/nodeBytes {
		return nil, fmt.Errorf("%s: the file has too many values: split it into files with different name fields", f.source)
	}

	root, err := f.parseDocument(text)
	if err != nil && tabIndent.Match(text) {
		root, err = f.parseWithTabs(text)
	}
	if err != nil {
		return nil, err
	}

	r := resolver{f: f, sizes: map[*yaml.Node]int{}}
	root, _, err = r.resolve(root)
	return root, err
}

// estimateValues counts the punctuation that begins a YAML value. The parser needs hundreds of bytes
// for each value, so a file with too many is refused before it is parsed.
func estimateValues(text []byte) (n int) {
	for i, c := range text {
		switch c {
		case ',', '[', '{':
			n++
		case '-', ':', '?':
			if i+1 == len(text) || text[i+1] <= ' ' {
				n++
			}
		}
	}
	return n
}

// toUTF8 converts the file to UTF-8, normalizes line ends, and drops the DOS end-of-file mark.
func (f *File) toUTF8(raw []byte) ([]byte, error) {
	text, err := charset.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.source, err)
	}
	return []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.TrimSuffix(string(text), "\x1a"))), nil
}

var syntaxError = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)

// parseDocument parses text that has exactly one non-empty YAML document.
func (f *File) parseDocument(text []byte) (root *yaml.Node, _ error) {
	d := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		switch err := d.Decode(&document); {
		case errors.Is(err, io.EOF) && root == nil:
			// With --prune, a truncated file would otherwise remove everything.
			return nil, fmt.Errorf("%s: the file is empty: to declare nothing, write buckets: {}", f.source)
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			where := f.source
			if m := syntaxError.FindStringSubmatch(err.Error()); m != nil && m[1] != "" {
				where += ":" + m[1]
			}
			return nil, fmt.Errorf("%s: invalid YAML: %s", where, syntaxError.ReplaceAllString(err.Error(), ""))
		case isNull(document.Content[0]):
		case root != nil:
			return nil, f.nodeError(document.Content[0], nil, "a second YAML document begins here: merge it into the first")
		default:
			root = document.Content[0]
		}
	}
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

func (f *File) nodeError(n *yaml.Node, p Path, format string, args ...any) error {
	return f.errorAt(position{n.Line, n.Column}, p, format, args...)
}

// tabIndent matches indentation with a tab, and any list dashes within it.
var tabIndent = regexp.MustCompile(`(?m)^[ -]*\t[ \t-]*`)

// parseWithTabs reads a file that is indented with tabs, which YAML forbids. The editor's tab width
// is unknown, so parseWithTabs tries the usual widths. All widths that give valid YAML must give
// the same document.
func (f *File) parseWithTabs(text []byte) (root *yaml.Node, err error) {
	lines := strings.Split(string(text), "\n")
	for _, width := range []int{2, 4, 8} {
		expanded := slices.Clone(lines)
		for i := range expanded {
			expanded[i] = tabIndent.ReplaceAllStringFunc(expanded[i], func(indent string) string { return expandTabs(indent, width) })
		}

		var candidate *yaml.Node
		if candidate, err = f.parseDocument([]byte(strings.Join(expanded, "\n"))); err != nil {
			continue
		}
		if root != nil && !sameStructure(root, candidate) {
			line := slices.IndexFunc(lines, tabIndent.MatchString)
			return nil, f.errorAt(position{line + 1, strings.IndexByte(lines[line], '\t') + 1}, nil,
				"the file mixes tabs and spaces, and its meaning depends on the tab width: indent with spaces")
		}
		root = candidate
		restoreColumns(root, lines, expanded)
	}

	if root == nil {
		return nil, err
	}
	return root, nil
}

func expandTabs(indent string, width int) string {
	var out []byte
	for _, c := range []byte(indent) {
		if c == '\t' {
			out = append(out, strings.Repeat(" ", width-len(out)%width)...)
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

// sameStructure reports whether two YAML nodes are equal, ignoring white space within values, such
// as the indentation of JSON text.
func sameStructure(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && slices.Equal(strings.Fields(a.Value), strings.Fields(b.Value)) && slices.EqualFunc(a.Content, b.Content, sameStructure)
}

// restoreColumns converts the column numbers of YAML nodes back to positions in the original lines,
// where a tab is one character.
func restoreColumns(n *yaml.Node, original, expanded []string) {
	if i := n.Line - 1; i < len(original) {
		n.Column = max(1, n.Column-len(expanded[i])+len(original[i]))
	}
	for _, child := range n.Content {
		restoreColumns(child, original, expanded)
	}
}

// resolver replaces YAML aliases with their anchors' nodes. Each node is visited once, so that an
// alias bomb is refused without being expanded.
type resolver struct {
	f *File
	// sizes are the expanded sizes of anchored nodes; 0 while a node is being resolved.
	sizes map[*yaml.Node]int
}

func (r resolver) resolve(n *yaml.Node) (_ *yaml.Node, size int, err error) {
	switch {
	case n.Kind == yaml.AliasNode && r.sizes[n.Alias] == 0:
		return nil, 0, r.f.nodeError(n, nil, "the alias refers to a value that contains it")
	case n.Kind == yaml.AliasNode:
		return n.Alias, r.sizes[n.Alias], nil
	case n.Style&yaml.TaggedStyle != 0 && n.ShortTag() != "!!str":
		return nil, 0, r.f.nodeError(n, nil, "YAML tags are not supported: put a value that begins with ! in quotes")
	}

	size = nodeBytes + len(n.Value)
	for i, child := range n.Content {
		var childSize int
		if n.Content[i], childSize, err = r.resolve(child); err != nil {
			return nil, 0, err
		}
		size += childSize
		if size > maxExpandedBytes {
			return nil, 0, r.f.nodeError(child, nil, "the file has too many values, counting each use of an alias")
		}
	}

	if n.Anchor != "" {
		r.sizes[n] = size
	}
	if n.Kind == yaml.MappingNode {
		err = r.mergeFields(n)
	}
	return n, size, err
}

// mergeFields refuses duplicate keys, and replaces merge keys (<<) with the fields that they add.
func (r resolver) mergeFields(n *yaml.Node) error {
	var fields, merged []*yaml.Node
	lines := map[string]int{}
	for pair := range slices.Chunk(n.Content, 2) {
		switch key, value := pair[0], pair[1]; {
		case key.Kind != yaml.ScalarNode:
			return r.f.nodeError(key, nil, "want a name before the colon")
		case key.ShortTag() == "!!merge" && value.Kind == yaml.SequenceNode:
			merged = append(merged, value.Content...)
		case key.ShortTag() == "!!merge":
			merged = append(merged, value)
		case lines[key.Value] > 0:
			return r.f.nodeError(key, nil, "%.100q is given twice, first on line %d", key.Value, lines[key.Value])
		default:
			lines[key.Value] = key.Line
			fields = append(fields, pair...)
		}
	}

	for _, other := range merged {
		if other.Kind != yaml.MappingNode {
			return r.f.nodeError(other, nil, "<< merges mappings only")
		}
		for pair := range slices.Chunk(other.Content, 2) {
			if lines[pair[0].Value] == 0 {
				lines[pair[0].Value] = pair[0].Line
				fields = append(fields, pair...)
			}
		}
	}
	n.Content = fields
	return nil
}
