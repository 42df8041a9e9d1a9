//go:build mutations

package fleet

import "os"

// surveys can be switched off, to show that the simulation notices a stale list of processes.
var surveys = os.Getenv("MUTATION") != "stale-survey"
