package standalone

import (
	"slices"

	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/runtime/config"
)

// localRoot is the access key with which the server and its command line work while the root user
// is disabled. Its secret changes at each start, and is kept beside the admin token.
const localRoot = "hangar-local-root"

func parseMinIO(start *minio.Start) (c Config, err error) {
	err = config.Parse(&c, start.Environ, takeover.Variable, takeover.IgnoreVariable)
	return c, start.Explain(err)
}

// applyStoredSettings completes the configuration with the settings on MinIO's volume, which can be
// found only after the variables have located the store.
func (c *Config) applyStoredSettings(start *minio.Start, v *takeover.Volume, job *takeover.Job) error {
	start, problems, err := v.Configure(start, job)
	if err != nil {
		return err
	}
	complete, err := parseMinIO(start)
	if err != nil {
		return err
	}

	c.Gateway = complete.Gateway
	c.Admin = complete.Admin
	c.Region = complete.Region
	c.minioSettings = start.InEffect
	c.minioProblems = problems
	c.Notices = slices.Concat(start.Notices, c.Notices)
	for _, problem := range problems {
		c.Notices = append(c.Notices, "Warning: "+problem+".")
	}

	if start.DefaultPassword {
		return c.checkDefaultPassword()
	}
	if start.RootDisabled {
		c.disabledRoot = c.AccessKey
		c.AccessKey = localRoot
		c.SecretKey = catalog.NewSecret()
		c.Notices = append(c.Notices, "As in MinIO, the root user and its service accounts are disabled. To enable them, set "+minioconfig.RootAccess+
			"=on. The key above is for commands on this machine, and changes at each start.")
	}
	return nil
}
