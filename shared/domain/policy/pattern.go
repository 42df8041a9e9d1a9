package policy

import (
	"math/bits"
	"slices"
	"strings"
)

// A pattern is a wildcard pattern, stored as the pieces between its stars. Matching never
// backtracks, so its cost depends only on the lengths of pattern and text. A bounded cost matters
// because clients write the patterns.
type pattern []piece

// piece is the part of a pattern between two stars.
type piece struct {
	text string
	// runes holds the piece's characters if the pattern contains a '?' wildcard anywhere. The
	// wildcard is stored as the rune anyOne.
	runes []rune
}

// anyOne is an invalid rune that stands for the wildcard '?'.
const anyOne rune = -1

// literal returns the pattern that matches only the given text.
func literal(text string) pattern { return pattern{{text: text}} }

// glob parses a pattern in which '*' matches any sequence of characters and '?' matches any single
// character.
func glob(text string) (p pattern) {
	for part := range strings.SplitSeq(text, "*") {
		p = append(p, piece{text: part})
	}

	if !strings.Contains(text, "?") {
		return p
	}
	p = p.inRunes()
	for i := range p {
		for j, r := range p[i].runes {
			if r == '?' {
				p[i].runes[j] = anyOne
			}
		}
	}
	return p
}

func (p pattern) inRunes() pattern {
	if p[0].runes != nil {
		return p
	}
	q := make(pattern, len(p))
	for i := range p {
		q[i].runes = append(make([]rune, 0, len(p[i].text)+1), []rune(p[i].text)...)
	}
	return q
}

// concat returns the concatenation of p and the given pattern.
func (p pattern) concat(next pattern) pattern {
	if p[0].runes != nil || next[0].runes != nil {
		p, next = p.inRunes(), next.inRunes()
	}
	last := len(p) - 1
	joined := piece{text: p[last].text + next[0].text}
	if p[last].runes != nil {
		room := make([]rune, 0, len(p[last].runes)+len(next[0].runes)+1) // must not be nil
		joined = piece{runes: append(append(room, p[last].runes...), next[0].runes...)}
	}
	return slices.Concat(p[:last], pattern{joined}, next[1:])
}

// minLength returns a lower bound for the length in bytes of a matching text.
func (p pattern) minLength() (n int) {
	for i := range p {
		n += max(len(p[i].text), len(p[i].runes))
	}
	return n
}

// matchText is a text that patterns are matched against.
type matchText struct {
	text string
	// byID is set for a resource that names its bucket by id: see Request.BucketID.
	byID bool
	// The field `runes` is the decoded text, and `positions` maps each character to a bit set of its
	// positions. Both fields are built when a pattern with '?' first needs them.
	runes     []rune
	positions map[rune][]uint64
}

const wordBits = 64

func (s *matchText) index() {
	if s.positions != nil {
		return
	}
	s.runes = []rune(s.text)
	s.positions = map[rune][]uint64{}
	words := (len(s.runes) + wordBits - 1) / wordBits
	for i, r := range s.runes {
		if s.positions[r] == nil {
			s.positions[r] = make([]uint64, words)
		}
		s.positions[r][i/wordBits] |= 1 << (i % wordBits)
	}
}

// matches reports whether p matches all of s.
func (p pattern) matches(s *matchText) bool {
	if p[0].runes != nil {
		s.index()
		return p.matchesRunes(s)
	}

	last := len(p) - 1
	rest, ok := strings.CutPrefix(s.text, p[0].text)
	if last == 0 {
		return ok && rest == ""
	}
	if !ok || !strings.HasSuffix(rest, p[last].text) {
		return false
	}

	rest = rest[:len(rest)-len(p[last].text)]
	for _, piece := range p[1:last] {
		if _, rest, ok = strings.Cut(rest, piece.text); !ok {
			return false
		}
	}
	return true
}

// matchesRunes implements pattern.matches for patterns that contain '?'.
func (p pattern) matchesRunes(s *matchText) bool {
	first, last, n := p[0].runes, p[len(p)-1].runes, len(s.runes)
	if len(p) == 1 {
		return n == len(first) && s.find(first, 0, n) == 0
	}

	end := n - len(last)
	if end < len(first) || s.find(first, 0, len(first)) != 0 || s.find(last, end, n) != end {
		return false
	}

	from := len(first)
	for _, piece := range p[1 : len(p)-1] {
		i := s.find(piece.runes, from, end)
		if i < 0 {
			return false
		}
		from = i + len(piece.runes)
	}
	return true
}

// find returns the first position in the given half-open range at which a piece of a pattern
// occurs, or -1. The search keeps all candidate positions in a bit set, and filters them by each
// character of the piece in turn.
func (s *matchText) find(piece []rune, from, to int) int {
	if to-from < len(piece) {
		return -1
	}
	if len(piece) == 0 {
		return from
	}

	low, high := from/wordBits, (to-len(piece))/wordBits
	left := make([]uint64, high-low+1)
	for i := range left {
		left[i] = ^uint64(0)
	}
	left[0] &= ^uint64(0) << (from % wordBits)
	left[len(left)-1] &= ^uint64(0) >> (wordBits - 1 - (to-len(piece))%wordBits)
	for at, r := range piece {
		if r == anyOne {
			continue
		}

		places, some := s.positions[r], uint64(0)
		if places == nil {
			return -1
		}

		for i := range left {
			left[i] &= shifted(places, low+i, at)
			some |= left[i]
		}

		if some == 0 {
			return -1
		}
	}

	for i, word := range left {
		if word != 0 {
			return (low+i)*wordBits + bits.TrailingZeros64(word)
		}
	}
	return -1
}

// shifted returns word i of a bit set that has been shifted down by the given number of bits.
func shifted(places []uint64, i, by int) uint64 {
	i, by = i+by/wordBits, by%wordBits
	if i >= len(places) {
		return 0
	}
	word := places[i] >> by
	if by > 0 && i+1 < len(places) {
		word |= places[i+1] << (wordBits - by)
	}
	return word
}
