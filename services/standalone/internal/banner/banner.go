// Package banner tells the operator that a server is ready, and how to use it.
package banner

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// Banner describes a server that has started.
type Banner struct {
	// Access has the endpoints that clients should use.
	Access datadir.Access
	// Dir is the data directory.
	Dir string
	// First is set if this start has created the store or its key, and ChosenSecret if the operator
	// has configured the secret key.
	First, ChosenSecret bool
	// Lacking is set if the server's folders hold none of the stored data.
	Lacking bool
	// Refusal, unless nil, says why the server refuses writes.
	Refusal error
	// ConsolePath, unless nil, makes a link that signs in at the console.
	ConsolePath func() string
}

// Print says that the server is ready and how to use it, with notices of a line
// each.
func (b Banner) Print(w io.Writer, notices ...string) {
	a := b.Access
	bucket := cmp.Or(a.Bucket, "first-bucket")
	secret := a.SecretKey
	if (!b.First || b.ChosenSecret) && !IsTerminal(w) {
		// Later starts write into somebody's log, and who chose a secret knows it.
		secret = "in " + filepath.Join(b.Dir, datadir.AccessFile)
	}
	key := a.AccessKey
	if key == "" {
		key, secret = "not stored here", "not stored here: see hangar key info KEY --show-secret, or hangar key create"
	}
	ready := "Hangar is ready."
	if b.Lacking {
		ready = "Hangar has started."
	}
	if b.Refusal != nil {
		ready = fmt.Sprintf("Hangar is ready for reads, but refuses writes: %s.", b.Refusal)
	}
	fmt.Fprintf(w, "\n%s\n\n  S3 endpoint   %s\n  K2V endpoint  %s\n  Region        %s\n  Access key    %s\n  Secret key    %s\n  Admin API     %s (token in %s)\n  Console       %s\n\n",
		ready, cmp.Or(a.S3Endpoint, "none"), cmp.Or(a.K2VEndpoint, "none"), a.Region, key, secret, a.AdminEndpoint, filepath.Join(b.Dir, datadir.AccessFile), b.consoleLink(a.AdminEndpoint, w))
	for _, notice := range notices {
		if notice != "" {
			fmt.Fprintf(w, "%s\n\n", notice)
		}
	}
	if a.S3Endpoint == "" {
		fmt.Fprint(w, "Ctrl-C stops it.\n")
		return
	}
	fmt.Fprint(w, "Try:\n\n")
	if secret == a.SecretKey {
		fmt.Fprintf(w, "  export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s AWS_DEFAULT_REGION=%s\n", shell.Quote(a.AccessKey), shell.Quote(a.SecretKey), shell.Quote(a.Region))
	}
	if a.CA != "" {
		fmt.Fprintf(w, "  export AWS_CA_BUNDLE=%s\n", shell.Path(filepath.Join(b.Dir, a.CA)))
	}
	if a.Bucket == "" {
		fmt.Fprintf(w, "  aws --endpoint-url %s s3 mb s3://%s\n", shell.Quote(a.S3Endpoint), bucket)
	}
	fmt.Fprintf(w, "  aws --endpoint-url %s s3 cp README.md s3://%s/\n\nCtrl-C stops it.\n", shell.Quote(a.S3Endpoint), bucket)
}

// consoleLink is where people manage the server. On a terminal it signs in, once; a log
// may be read by others.
func (b Banner) consoleLink(endpoint string, w io.Writer) string {
	if b.ConsolePath == nil || !IsTerminal(w) {
		return endpoint + "/console/"
	}
	return endpoint + b.ConsolePath() + "  (one-time sign-in link)"
}

// IsTerminal reports whether a person reads w, as opposed to a log.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
