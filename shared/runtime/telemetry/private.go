package telemetry

import (
	"slices"
	"strings"
)

// privateTopics are the categories of health warnings that mention buckets or addresses of other
// systems. /health needs no token, so it shows only that a category has warnings, and hides their
// text.
var privateTopics = []string{"alerts", "audit", "events", "logs", "quotas", "replication"}

// topicSuffix returns the suffix that marks a warning as belonging to one of privateTopics.
// Warnings travel between processes as plain strings, so the text itself has to carry the topic.
func topicSuffix(topic string) string { return " [" + topic + "]" }

// withTopic appends topicSuffix to the warnings if the topic is in privateTopics, and otherwise
// leaves the warnings unchanged.
func withTopic(topic string, warnings func() []string) func() []string {
	if !slices.Contains(privateTopics, topic) {
		return warnings
	}
	return func() (marked []string) {
		for _, w := range warnings() {
			marked = append(marked, w+topicSuffix(topic))
		}
		return marked
	}
}

// CutTopic splits a health warning into its text and its topic suffix, such as "audit". Only
// warnings that are hidden from unauthenticated clients have a topic.
func CutTopic(warning string) (text, topic string) {
	for _, topic := range privateTopics {
		if text, ok := strings.CutSuffix(warning, topicSuffix(topic)); ok {
			return text, topic
		}
	}
	return warning, ""
}

// PublicWarnings returns the health warnings that unauthenticated clients may see. Warnings that
// mention buckets or addresses of other systems are replaced by one summary line for each topic.
func PublicWarnings(warnings []string) (public []string) {
	for _, w := range warnings {
		if _, topic := CutTopic(w); topic != "" {
			w = "there are warnings about " + topic + ": hangar status shows them"
		}
		if !slices.Contains(public, w) {
			public = append(public, w)
		}
	}
	return public
}
