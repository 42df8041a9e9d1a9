package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
)

const exitCodes = `Exit codes: 0 success; 1 failure; 2 usage error, or not confirmed; 3 the API is
unreachable or temporarily unavailable; 4 the token or key is missing or lacks
permission; 5 not found; 6 partial failure, such as on some nodes.`

// printable is an error whose text is safe to print.
type printable struct{ error }

func (p printable) Error() string { return terminal.Clean(p.error.Error()) }
func (p printable) Unwrap() error { return p.error }

// classify gives any error its exit code.
func classify(err error) error {
	if err == nil {
		return nil
	}
	code := command.ExitFailed
	explicit, hasCode := errors.AsType[*command.Error](err)
	api, fromAPI := errors.AsType[*adminclient.Error](err)
	switch {
	case hasCode:
		code = explicit.Code
	case errors.Is(err, membership.ErrRemoved):
		code = command.ExitMissing // after which the unit of the package does not start the server again
	case fromAPI && api.Refused():
		code = command.ExitRefused
	case fromAPI && api.Unreachable():
		code = command.ExitUnreachable
	case fromAPI && api.Missing():
		code = command.ExitMissing
	case fromAPI:
	case errors.Is(err, k2v.ErrDenied):
		code = command.ExitRefused
	case errors.Is(err, k2v.ErrUnavailable), errors.Is(err, k2v.ErrIndeterminate):
		code = command.ExitUnreachable
	case errors.Is(err, k2v.ErrNotFound), errors.Is(err, k2v.ErrNoBucket):
		code = command.ExitMissing
	case errors.Is(err, context.Canceled):
		err = errors.New("interrupted")
	}
	return &command.Error{Code: code, Err: printable{err}}
}

// hintError is a usage error that already names the right command.
type hintError struct{ error }

const s3Client = "use an S3 client such as aws s3, rclone or mc; hangar key env KEY prints its settings"

// hints map commands of mc, aws s3 and Garage to Hangar's equivalent. Longer commands come first.
var hints = []struct {
	typed []string
	hint  string
}{
	{[]string{"mb", "bucket add", "bucket new", "bucket make", "create"}, "to create a bucket, run hangar bucket create NAME"},
	{[]string{"rb", "bucket rm", "bucket remove"}, "to delete an empty bucket, run hangar bucket delete BUCKET"},
	{[]string{"ls", "list", "bucket ls", "object ls", "object list"}, "to list buckets, run hangar bucket list; to list objects, " + s3Client},
	{[]string{"cp", "mv", "rm", "cat", "put", "get", "sync", "mirror", "upload", "download"}, "to copy, read or delete objects, " + s3Client},
	{[]string{"user list", "user ls", "key ls"}, "users are access keys here: run hangar key list"},
	{[]string{"user rm", "user remove", "user delete", "key rm", "key remove"}, "users are access keys here: run hangar key delete KEY"},
	{[]string{"user", "users", "key add", "key new"}, "users are access keys here: run hangar key create NAME, then hangar bucket allow BUCKET NAME --read --write"},
	{[]string{"bucket quota", "bucket quotas", "bucket set-quota", "quota"}, "to limit a bucket, run hangar bucket set-quotas BUCKET --max-size 10GiB"},
	{[]string{"policy", "bucket policy"}, "to set a key's policy, run hangar key policy KEY FILE; a bucket's policy goes in a file for hangar apply"},
}

// hintFor returns the hint for arguments that are not a subcommand of cmd, or "" if there is no
// hint.
func hintFor(cmd *cobra.Command, words []string) string {
	if len(words) == 0 || !cmd.HasSubCommands() {
		return ""
	}
	words = slices.Concat(strings.Fields(cmd.CommandPath())[1:], words)
	if words[0] == "admin" || words[0] == "s3" { // as in mc admin user add, and aws s3 ls
		words = words[1:]
	}
	line := strings.Join(words, " ") + " "
	for _, h := range hints {
		if slices.ContainsFunc(h.typed, func(typed string) bool { return strings.HasPrefix(line, typed+" ") }) {
			return h.hint
		}
	}
	return ""
}
