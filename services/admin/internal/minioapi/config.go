package minioapi

import (
	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/shared/domain/fault"
)

// plainText is a result that is sent as it is, not as JSON.
type plainText string

// setConfig accepts the settings that are harmless to ignore, and stores nothing.
func setConfig(c *call) (any, error) {
	if err := minioconfig.CheckChange(string(c.in.Body)); err != nil {
		return nil, fault.New(fault.Invalid, "%s", err)
	}
	return nil, nil
}

func getConfig(c *call) (any, error) {
	text := minioconfig.Describe(c.arg("key"))
	if text == "" {
		return nil, fault.New(fault.Invalid, "MinIO has no subsystem %.100q", c.arg("key"))
	}
	return plainText(text), nil
}
