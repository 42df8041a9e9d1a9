package gateway

// witnessed reports whether the layout has a dedicated witness, or is changing to have one.
func (g *Gateway) witnessed() bool {
	l := g.deps.View().Layout
	return l != nil && (!l.Blocks.Witness.IsZero() || !l.Blocks.NextWitness.IsZero())
}
