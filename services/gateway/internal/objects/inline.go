package objects

// witnessedInlineBytes is the largest object that is kept in its row while the layout has a
// witness. That small machine holds every row, and a row takes about as much by itself.
const witnessedInlineBytes = 1 << 10

// inlineBytes is the largest object that is kept in its row at present.
func (s *Service) inlineBytes() int64 {
	if s.cfg.Witnessed != nil && s.cfg.Witnessed() {
		return min(s.cfg.InlineBytes, witnessedInlineBytes)
	}
	return s.cfg.InlineBytes
}
