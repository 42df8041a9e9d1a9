// Package upgrade checks that the data and the jobs of earlier releases keep working, and that old
// and new processes can run side by side.
//
// testdata holds the data directories of killed servers of releases 0.1, 1.1 and 1.2, with
// their API responses. All other tests run binaries that tests/released.sh builds from the Git history.
//
// testdata/jobs holds operators' scripts. Each line is one of:
//
//	COMMAND                      run by bash; hangar prints JSON, and plain is hangar without --json
//	s3 KEY METHOD TARGET [BODY]  an S3 request for bucket/key?query; root is the store's first key
//	new-store                    continue on an empty store; the AWS_ variables name the former one
//	upgrade                      the lines above always run with the earlier release
//	(empty, or the end)          compare keys, buckets, settings and object versions
//
// A line must succeed, or fail if it begins with "! ". If it begins with "~ ", its values vary between
// runs, and only the fields and types of its JSON are compared.
package upgrade
