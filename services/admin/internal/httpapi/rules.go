//go:build !mutations

package httpapi

// confirmsCredentials means that a revocable credential is never accepted from the cache alone.
const confirmsCredentials = true
