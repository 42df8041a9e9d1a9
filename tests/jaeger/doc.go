// Package jaeger pins the trace backend, Jaeger 2, that `make trace-test` builds
// and runs: 1.75.0 is the tag that its module has, 2.12.0 that of its image. It
// is a module of its own, so that nothing else needs what Jaeger needs.
package jaeger
