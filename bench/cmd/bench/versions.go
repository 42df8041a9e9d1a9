package main

import (
	"cmp"
	"context"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	versionArgument = map[string]string{"hangar": "--version", "garage": "--version", "minio": "--version", "weed": "version"}
	versionPattern  = regexp.MustCompile(`version [0-9a-f]{7}\b|RELEASE\S+|DEVELOPMENT\S+|git:\S+|v?\d+\.\d+(\.\d+)?`)
)

// versions returns a sentence with the version that each peer's binary reports, or "" without
// peers.
func versions(ctx context.Context, o options, all []server) string {
	var found []string
	for _, v := range all {
		if v.program == "" {
			continue
		}
		out, _ := exec.CommandContext(ctx, filepath.Join(o.peers, v.program), versionArgument[v.program]).Output() // a failure is reported as an unknown version
		if version := v.program + " " + cmp.Or(string(versionPattern.Find(out)), "of an unknown version"); !slices.Contains(found, version) {
			found = append(found, version)
		}
	}

	if len(found) == 0 {
		return ""
	}
	return " Peers: " + strings.Join(found, ", ") + "."
}

// withoutCatalogs returns the flags that disable SeaweedFS's table catalogs, which would listen on
// fixed ports. It checks the usage text, because older versions reject the flags of catalogs that
// they lack.
func withoutCatalogs(ctx context.Context, weed, prefix string) (flags []string) {
	usage, _ := exec.CommandContext(ctx, weed, "s3", "-h").CombinedOutput() // -h exits with status 2
	for _, flag := range []string{"port.iceberg", "port.lance"} {
		if strings.Contains(string(usage), "-"+flag) {
			flags = append(flags, prefix+flag+"=0")
		}
	}
	return flags
}

// versionsParagraph is versions as a paragraph below a table. An interrupted run publishes it too.
func versionsParagraph(ctx context.Context, o options, all []server) string {
	return "\n" + strings.TrimSpace(versions(context.WithoutCancel(ctx), o, all)) + "\n"
}
