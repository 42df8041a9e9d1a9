// Package alerts causes real faults, and checks that each one is listed as a problem, is delivered
// exactly once by mail, ntfy and webhook, and clears.
package alerts
