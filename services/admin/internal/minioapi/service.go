package minioapi

import "hangar.example/hangar.git/shared/domain/fault"

// restartService answers `mc admin service restart`, with which setup jobs make their settings take
// effect. It restarts nothing, and succeeds only if the running server has its current configuration.
func restartService(c *call) (any, error) {
	if c.arg("action") != "restart" || c.CheckConfig == nil {
		return nil, unsupportedCommand(c.in.Method, c.in.Command)
	}
	if err := c.CheckConfig(); err != nil {
		return nil, fault.New(fault.NotImplemented, "Hangar cannot restart itself, and %s", err)
	}
	return map[string]any{"action": "restart", "dryRun": c.arg("dry-run") == "true"}, nil
}
