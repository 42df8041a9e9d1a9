// Package backup copies a whole store to a repository while the store is online. A backup can be
// restored completely into a new cluster of any size, or selected objects can be restored into a
// cluster that is in use.
//
// The package reads rows and blocks in their stored form through the Admin API, so a restore is
// exact to the byte. docs/format/backup.md describes the files of a backup, and docs/adr/0026
// explains the design.
//
// Consistency: a listing contains every write that was acknowledged before the listing began. Each
// listed row is then read from a quorum, followed by its manifests and blocks. If a manifest or
// block is gone, the object was overwritten or deleted in the meantime, and the row is read again.
// A backup therefore holds each object as it was at some moment during the backup.
//
// Crash safety: a file appears under its final name only when it is complete and durable. The index
// file that defines a backup is written last. Data that was copied before an interruption is not
// copied again.
//
// Failures: every run records its items in a ledger (see outcomes.go), and goes on after an error that
// concerns a single item. The summary, the exit code and the recorded status derive from the ledger.
package backup
