// Package stores is the conformance suite of Hangar's S3 client, and of import, replication and
// backup, which use that client. The same tests run against Hangar and against emulations
// (stand-ins) that enforce the rules of Amazon S3, Backblaze B2, Cloudflare R2 and Google Cloud
// Storage.
//
// With HANGAR_LONG=1 the tests also run against the real MinIO, Garage and SeaweedFS. The binaries
// minio, garage and weed are taken from the directory $PEERS, or from the directory that `make
// peers` installs them in. The tests expect the store versions that `make peers` builds.
package stores
