package requesttrace

import "strings"

// xrayHeader carries the trace context of AWS X-Ray, such as
// Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1.
const xrayHeader = "X-Amzn-Trace-Id"

// parseXRay returns the trace id of an X-Ray header, and the equivalent traceparent. Both are empty
// for a malformed header. The traceparent is empty without a parent span, as from a load balancer.
func parseXRay(header string) (root, traceparent string) {
	var parent string
	flags := "00"
	for field := range strings.SplitSeq(header, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		switch {
		case name == "Root":
			root = value
		case name == "Parent":
			parent = value
		case name == "Sampled" && value == "1":
			flags = "01"
		}
	}

	parts := strings.Split(root, "-")
	if len(parts) != 3 || parts[0] != "1" || len(parts[1]) != 8 || len(parts[2]) != 24 {
		return "", ""
	}
	if parent == "" {
		return root, ""
	}
	return root, strings.ToLower("00-" + parts[1] + parts[2] + "-" + parent + "-" + flags)
}
