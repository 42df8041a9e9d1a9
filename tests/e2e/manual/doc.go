// Package manual runs the commands of README.md and docs/ verbatim. For each page,
// testdata/pages.sh defines the setup, and lists the commands that cannot run in a test, each with
// a reason. testdata/reader.sh executes the commands.
//
// In a code block with $ prompts, the lines below a command are its output. The command
// must print each of them. Numbers, sizes, times, ids, alignment and order may differ, and
// … matches any text. If a value matters, the page's setup checks it with prints or holds.
// A page may not show output for a command that never runs. If another suite runs the command, that
// suite calls Compare or Step.Check, and the page's setup says so with compared_by.
package manual
