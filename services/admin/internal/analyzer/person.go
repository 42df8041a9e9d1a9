package analyzer

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Role is an access key or an admin token as which a person may act.
type Role struct{ Name, AccessKeyID, AdminTokenID string }

// CheckPerson is Check for the record of an OpenID Connect user. It returns the first decision that
// allows the request in one of the roles, or else the last refusal.
func (a *Analyzer) CheckPerson(ctx context.Context, rows metaapi.Rows, in adminv2.AccessCheck, record *catalog.Key, roles []Role) (out adminv2.AccessDecision, err error) {
	if len(roles) == 0 {
		roles = []Role{{AccessKeyID: record.ID}}
	}

	for _, role := range roles {
		in.AccessKeyID, in.AdminTokenID = role.AccessKeyID, role.AdminTokenID
		out, err = a.check(ctx, rows, in, true)
		if err != nil {
			return out, err
		}

		who := fmt.Sprintf("user %s (%s)", record.Person().Name, record.Person().Subject)
		if role.AccessKeyID != record.ID {
			who += " as " + role.Name
		}
		out.Reason = who + ": " + out.Reason
		if out.Allowed {
			break
		}
	}

	out.Notes = append(out.Notes, "The decision uses the claims of the person's last sign-in.")
	return out, nil
}
