// Package stories holds scripted tests of a whole cluster that depend on timeouts, schedules or
// network partitions. They run in simulated time, so a busy machine cannot make them time out. See
// docs/internals/simulation.md.
package stories
