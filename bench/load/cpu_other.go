//go:build !linux

package load

import (
	"errors"
	"time"
)

func cpu(int) (time.Duration, error) { return 0, errors.New("measuring CPU time needs Linux") }
