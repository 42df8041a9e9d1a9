// Package differential sends the same steps to the real MinIO and to `hangar minio server`, and
// compares statuses, listings, events, policy decisions and the output of mc. MinIO's responses are
// the expected values. Deliberate differences are listed in package minioconfig, and demonstrated in
// differences_test.go.
//
//	HANGAR_TEST_SEEDS=1-50              the seeds of the random steps and policies
//	HANGAR_LONG=1                       more seeds, and all commands of mc
package differential
