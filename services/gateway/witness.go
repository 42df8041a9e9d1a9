package gateway

// witnessed reports whether the layout has a witness, or is getting one.
func (g *Gateway) witnessed() bool {
	l := g.deps.View().Layout
	return l != nil && l.Blocks.Witnessed()
}
