package harness

import "regexp"

var crashStart = regexp.MustCompile(`(?m)^(unexpected fault address|fatal error:|panic:|SIG[A-Z]+:)`)

// CrashReport returns the part of a process's output that explains its exit. The cause of a crash
// precedes a dump of all goroutines, which can take megabytes.
func CrashReport(output string) string {
	const before, length = 1024, 8192
	start := len(output) - length
	if found := crashStart.FindStringIndex(output); found != nil {
		start = found[0] - before
	}

	start = max(0, start)
	return output[start:min(len(output), start+length)]
}
