// Package simulation tests whole clusters in simulated time, with scripted stories and with faults
// that are drawn from a seed. See docs/internals/simulation.md.
package simulation
