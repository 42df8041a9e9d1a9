//go:build mutations

package httpapi

import "os"

// confirmsCredentials can be switched off, to show that the simulation notices a revoked token in use.
var confirmsCredentials = os.Getenv("MUTATION") != "stale-credentials"
