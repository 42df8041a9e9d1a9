package startapply

import (
	"fmt"

	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
)

// Config names the file of buckets and keys that a server applies at each start.
type Config struct {
	File  string `env:"HANGAR_APPLY_FILE" desc:"YAML file of buckets, keys and policies that is applied at each start, before the server reports ready: see hangar apply"`
	Prune bool   `env:"HANGAR_APPLY_PRUNE" envDefault:"false" desc:"Also remove the resources that this file created and no longer declares, as hangar apply --prune does"`

	loaded *applyfile.File `env:"-"` // set by Validate; nil if File is empty
}

// Validate reads the file and its secrets.
func (c *Config) Validate() (err error) {
	if c.File == "" {
		return nil
	}
	if c.loaded, err = applyfile.Load(c.File); err != nil {
		return fmt.Errorf("HANGAR_APPLY_FILE: %w", err)
	}
	return nil
}
