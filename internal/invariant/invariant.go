// Package invariant switches on checks that are too costly for production. They run in test binaries,
// and in every process that a test starts with HANGAR_TEST_INVARIANTS.
package invariant

import (
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"testing"
)

// Variable names the file to which a process appends broken invariants. A panic alone could go
// unnoticed: request handlers recover, and fault tests expect processes to die.
const Variable = "HANGAR_TEST_INVARIANTS"

// Prefix begins the message of a broken invariant.
const Prefix = "broken invariant: "

// Enabled reports whether this process checks invariants.
func Enabled() bool { return testing.Testing() || os.Getenv(Variable) != "" }

// Broken reports a broken invariant, and panics.
func Broken(format string, args ...any) {
	message := Prefix + fmt.Sprintf(format, args...)
	if err := appendReport(message); err != nil {
		message += fmt.Sprintf(" (%s: %v)", Variable, err)
	}
	panic(message)
}

func appendReport(message string) error {
	path := os.Getenv(Variable)
	if path == "" {
		return nil
	}

	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}

	_, err = fmt.Fprintf(f, "%s\n%s\n", message, debug.Stack())
	return errors.Join(err, f.Close())
}
