// Package miniodisks reads the drives of a stopped MinIO: buckets with their settings, and objects
// with all their versions. The package reconstructs content from the remaining drives and verifies
// each block. The package never writes, uses no network, and treats all files as untrusted input.
// docs/format/minio-disks.md describes the format.
package miniodisks
