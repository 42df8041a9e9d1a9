//go:build !mutations

package fleet

// surveys means that Confirm asks the processes, and never trusts the cached view.
const surveys = true
