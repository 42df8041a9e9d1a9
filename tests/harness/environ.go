package harness

import (
	"os"
	"slices"
	"strings"
)

// ownSettings are the prefixes of variables that configure the user's own servers and clients.
var ownSettings = []string{"HANGAR", "AWS", "MC", "RCLONE", "RESTIC"}

// Environ returns the environment for a process that a test starts. It has none of the user's
// settings for Hangar or S3 clients, and keeps AWS's SDKs from asking a metadata service.
func Environ() []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		prefix, _, _ := strings.Cut(v, "_")
		return slices.Contains(ownSettings, prefix)
	})
	return append(env, "AWS_EC2_METADATA_DISABLED=true")
}
