// Package jsonerr adds the line and column to the errors of package encoding/json.
package jsonerr

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Check returns the first syntax error in text, with its position, or nil for valid JSON.
func Check(text []byte) error {
	err := json.Unmarshal(text, new(json.RawMessage))
	syntax, ok := errors.AsType[*json.SyntaxError](err)
	if !ok {
		return err
	}

	before := text[:max(syntax.Offset-1, 0)] // the offset includes the wrong byte
	line := 1 + bytes.Count(before, []byte("\n"))
	column := 1 + utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:])
	return fmt.Errorf("line %d, column %d: %w", line, column, err)
}
