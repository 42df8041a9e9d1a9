package takeover

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/minioconfig"
	"hangar.example/hangar.git/services/standalone/internal/importer/diskstore"
	"hangar.example/hangar.git/services/standalone/internal/minio"
)

// IgnoreVariable is the environment variable that accepts the loss of unsupported settings.
const IgnoreVariable = "HANGAR_MINIO_IGNORE"

// configFile is the name under which IgnoreVariable accepts an unreadable configuration.
const configFile = "config.json"

// Configure adds MinIO's stored settings to start, and returns the problems to report while the
// server runs. It fails if a new takeover would lose a restriction. Call Prepare first; job is its
// result.
//
// The settings are saved in the state file, so that they outlive MinIO's files.
func (v *Volume) Configure(start *minio.Start, job *Job) (_ *minio.Start, problems []string, err error) {
	s, err := readState(v.Store)
	if err != nil {
		return nil, nil, err
	}
	isNew := s.Phase == phaseCopying
	upgraded := s.Phase != "" && !isNew && s.Config == nil

	var unsupported []minio.Unsupported
	if s.Config, err = openConfig(s.Config, v.MasterKey); err != nil {
		unsupported = append(unsupported, minio.Unsupported{Name: "MINIO_KMS_SECRET_KEY", Message: "MINIO_KMS_SECRET_KEY does not decrypt MinIO's stored settings " +
			"for events, the audit log and single sign-on. Restore the key of the takeover, or set those as variables"})
	}

	if job != nil || upgraded {
		values, err := v.readConfig()
		switch {
		case err == nil:
			s.Config = refreshed(s.Config, values, isNew)
			if err := v.saveConfig(s, job); err != nil {
				return nil, nil, err
			}
		case isNew && !v.allows(optionPartial):
			return nil, nil, fmt.Errorf("MinIO's settings and users cannot be read: %w. To serve without them, set %s=%s", err, Variable, optionPartial)
		case !slices.Contains(v.Ignore, configFile):
			problems = append(problems, fmt.Sprintf("%s: MinIO's stored settings cannot be read, and may have disabled the root user: %v", configFile, err))
		}
	}

	if s.Config != nil {
		if start, err = start.With(*s.Config); err != nil {
			return nil, nil, err
		}
	}
	if upgraded && s.Config != nil && start.RootDisabled {
		unsupported = append(unsupported, minio.Unsupported{Name: minioconfig.RootAccess, Message: "Earlier releases ignored " + minioconfig.RootAccess +
			", so the root user had access from the takeover until this start. Look for unknown keys in hangar key list. A restart clears this problem"})
	}

	var names []string
	for _, u := range append(unsupported, start.Unsupported...) {
		if !slices.Contains(v.Ignore, u.Name) {
			names = append(names, u.Name)
			problems = append(problems, u.Message)
		}
	}
	if isNew && len(names) > 0 {
		return nil, nil, fmt.Errorf("the takeover would lose settings of MinIO. %s. MinIO's files are unchanged. To do without these settings, set %s=%s",
			strings.Join(problems, ". "), IgnoreVariable, strings.Join(slices.Concat(v.Ignore, names), ","))
	}
	return start, problems, nil
}

// refreshed adds MinIO's current settings to the saved ones. None is dropped, because MinIO may have
// run on an emptied volume, and that must not enable the root user.
func refreshed(saved *minio.Stored, current minioconfig.Values, isNew bool) *minio.Stored {
	if saved == nil {
		return &minio.Stored{Values: current, Applied: isNew}
	}
	merged := minioconfig.Values{}
	maps.Copy(merged, saved.Values)
	maps.Copy(merged, current)
	return &minio.Stored{Values: merged, Sealed: saved.Sealed, Applied: saved.Applied}
}

// saveConfig saves the settings in s. A job does so itself, before clients are served. Otherwise a
// failure must not stop a store with a full disk: the next start reads the settings again.
func (v *Volume) saveConfig(s state, job *Job) (err error) {
	if s.Config, err = sealConfig(s.Config, v.MasterKey); err != nil {
		return err
	}

	if job != nil {
		job.state.Config = s.Config
	} else if err := s.write(v.Store); err != nil {
		slog.Warn("cannot save MinIO's stored settings", "error", err)
	}
	return nil
}

// readConfig reads the stored settings from MinIO's drives. There are none after a cleanup.
func (v *Volume) readConfig() (_ minioconfig.Values, err error) {
	if !hasMinIO(v.Drives) {
		return nil, nil
	}
	drives, err := diskstore.Open(v.Drives, v.MasterKey)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, drives.Close()) }()

	text, err := drives.Config(v.RootUser + ":" + v.RootPassword)
	if err != nil || text == nil {
		return nil, err
	}
	return minioconfig.ParseStored(text)
}
