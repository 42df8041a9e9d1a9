package analyzer

import (
	"cmp"
	"context"
	"fmt"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// CheckPerson is Check for the record of an OpenID Connect user, who may act as any of the given
// keys. It returns the first decision that allows the request, or else the last refusal.
func (a *Analyzer) CheckPerson(ctx context.Context, rows metaapi.Rows, in adminv2.AccessCheck, record *catalog.Key, keys []*catalog.Key) (out adminv2.AccessDecision, err error) {
	if len(keys) == 0 {
		keys = append(keys, record)
	}

	for _, k := range keys {
		in.AccessKeyID = k.ID
		out, err = a.Check(ctx, rows, in)
		if err != nil {
			return out, err
		}

		who := fmt.Sprintf("user %s (%s)", record.Person().Name, record.Person().Subject)
		if k.ID != record.ID {
			who += " as " + cmp.Or(k.Name, k.ID)
		}
		out.Reason = who + ": " + out.Reason
		if out.Allowed {
			break
		}
	}

	out.Notes = append(out.Notes, "The decision uses the claims of the person's last sign-in.")
	return out, nil
}
