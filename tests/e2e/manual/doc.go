// Package manual runs the commands of README.md and docs/ as they stand.
//
// testdata/pages.sh says for each page what a reader has before its commands, and which
// commands cannot run in a test, and why. testdata/reader.sh types the commands.
package manual
