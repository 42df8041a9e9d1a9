package minioapi

import (
	"hangar.example/hangar.git/shared/domain/fault"
)

// plainText is a result that is sent as it is, not as JSON.
type plainText string

// setConfig accepts the settings that are harmless to ignore or in effect already, and stores nothing.
func setConfig(c *call) (any, error) {
	if err := c.Settings.CheckChange(string(c.in.Body)); err != nil {
		return nil, fault.New(fault.Invalid, "%s", err)
	}
	return nil, nil
}

func resetConfig(c *call) (any, error) {
	if err := c.Settings.CheckReset(string(c.in.Body)); err != nil {
		return nil, fault.New(fault.Invalid, "%s", err)
	}
	return nil, nil
}

func getConfig(c *call) (any, error) {
	text := c.Settings.Describe(c.arg("key"))
	if text == "" {
		return nil, fault.New(fault.Invalid, "MinIO has no subsystem %.100q", c.arg("key"))
	}
	return plainText(text), nil
}
