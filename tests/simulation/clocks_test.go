package simulation

import (
	"time"

	"hangar.example/hangar.git/tests/internal/simcluster"
)

// skewClocks gives each host's clock its own error.
func (g *game) skewClocks() {
	random := g.random(4)
	for _, n := range g.c.Nodes() {
		n.SetClock(time.Duration(random.Int64N(int64(2*g.skew)+1)) - g.skew)
	}
}

// jumpClock makes a clock wrong by offset. The correction is a second jump.
func (g *game) jumpClock(n *simcluster.Node, offset time.Duration) (correct func()) {
	n.SetClock(offset)
	if n.Service == simcluster.Meta { // expiry must not follow one clock
		g.c.Logf("lifecycle run: error %v", g.operator.repair("lifecycle"))
	}
	return func() { n.SetClock(0) }
}

// setClocks makes all clocks agree, at an offset from the true time.
func (g *game) setClocks(offset time.Duration) {
	for _, n := range g.c.Nodes() {
		n.SetClock(offset)
	}
}
