package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

func importUsers(c call, in adminv2.UserImport) (adminv2.UsersImported, error) {
	return c.s.ops.IAM.ImportUsers(c.ctx, in)
}
