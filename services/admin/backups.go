package admin

// BackupRequests returns the channel that signals a requested backup to the runner in this process.
func (s *Service) BackupRequests() chan struct{} { return s.ops.Backups.Requested }
