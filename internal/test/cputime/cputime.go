// Package cputime reads CPU time for tests and benchmarks. Unlike wall-clock time, CPU time does
// not depend on the load of the machine.
package cputime
