// Package compatibility fails when a command, flag, setting, metric, Admin API operation or public
// Go name of the previous release is removed or changes its type.
//
// testdata lists these interfaces for that release. A deliberate break needs an upgrade step in the
// changelog, and a line in testdata/breaks.txt. After a release, record the new lists, and empty
// that file:
//
//	go test ./tests/compatibility -run TestNothingIsRemoved -record COMMIT
//
// The lists are read from the Go source and from the generated reference pages, which other
// tests keep equal to the code. So neither release has to be built. Go's test cache does not
// notice changes to these files, which lie in another module: run the tests with -count=1.
package compatibility
