//go:build !linux

package badgerkv

import (
	"errors"
	"os"
)

func allocate(_ *os.File, _, _ int64) error { return errors.ErrUnsupported }
