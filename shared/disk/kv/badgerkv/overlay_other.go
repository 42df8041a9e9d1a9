//go:build !linux

package badgerkv

import "errors"

func overlay([]byte) error { return errors.ErrUnsupported }
