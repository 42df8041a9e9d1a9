// Package upgrade checks that the stored data of every release opens, and that this build runs beside
// the previous release and keeps its jobs working.
//
// testdata holds data directories and backups of all releases, most with their API responses: see
// TestMakeStored. The only old binaries that the tests run are those of the previous release, which
// tests/released.sh builds from the Git history.
//
// testdata/jobs holds operators' scripts. Each line is one of:
//
//	COMMAND                      run by bash; hangar prints JSON, and plain is hangar without --json
//	s3 KEY METHOD TARGET [BODY]  an S3 request for bucket/key?query; root is the store's first key
//	new-store [VARIABLE=VALUE]   continue on an empty store; the AWS_ variables name the former one
//	new-minio [VARIABLE=VALUE]   the same with hangar minio server
//	join                         continue on a second machine of a store from new-store
//	swap                         continue on the former store or machine
//	stop                         stop the server
//	start [VARIABLE=VALUE]       restart the server with further settings, which may contain $PWD
//	dev FLAGS                    also run hangar dev, on the directory dev
//	tmpfs DIRECTORY SIZE         mount a small file system, which needs root
//	upgrade                      the lines above always run with the previous release
//	(empty, or the end)          compare keys, buckets, settings and object versions
//
// A line must succeed, or fail if it begins with "! ". If it begins with "~ ", its values vary between
// runs, and only the fields and types of its JSON are compared.
//
// Commands can use the endpoints $S3 and $ADMIN, http (curl), and await, which repeats a command until
// it succeeds. Settings can use $WEBSITE and $MAIL, the addresses of a web server and a mail server.
// The addresses $WEBHOOK and $SYSTEMD record their messages in the files alerts and notifications.
//
// A job must end as with the previous release, or else mark exactly the lines that differ, with the
// suffix "# differs from 1.3". On a line of its own, that mark applies to the state. A job with the
// line "# long form" runs only with HANGAR_LONG.
package upgrade
