package controlmerge

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// compareKeyrings lists the differences between the store's keyring and the united one.
func (c *comparison) compareKeyrings(ours, united *sealkey.Ring) {
	note := func(action, record, text string) {
		c.Changes = append(c.Changes, adminv2.ControlChange{Action: action, Record: record, Text: text})
	}

	known := map[sealkey.ID]sealkey.Entry{}
	for _, e := range ours.Stored().Keys {
		known[e.ID] = e
	}
	for _, e := range united.Stored().Keys {
		was, had := known[e.ID]
		label := "encryption key " + e.ID.String()
		if e.Name != "" {
			label = "encryption key " + e.Name + " (" + e.ID.String() + ")"
		}

		if !had {
			note(adminv2.ControlRecover, label, "add it to the keyring")
		} else if e.Retired && !was.Retired {
			note(adminv2.ControlRevoke, label, "retire it")
		}
	}

	for _, former := range c.copies {
		for _, id := range united.RetiredIn(former.Keyring()) {
			if !slices.Contains(c.retired, id) {
				c.retired = append(c.retired, id)
				note(adminv2.ControlRevoke, rootLabel(id), "retire it")
			}
		}
	}
}

func rootLabel(id sealkey.ID) string { return "root key " + id.String() }

// uniteKeyrings stores the united keyring. It returns the reason for each root key that cannot be retired,
// by its label.
func (o *Ops) uniteKeyrings(ctx context.Context, c comparison) (kept map[string]string, err error) {
	for _, former := range c.copies {
		if _, err := o.Store.ChangeKeyring(ctx, func(d *sealkey.Draft) error { return d.Unite(former.Keyring()) }); err != nil {
			return nil, err
		}
		if err := o.Store.AddSeals(ctx, former.Seals()); err != nil {
			return nil, err
		}
	}

	kept = map[string]string{}
	for _, id := range c.retired {
		err := o.RetireRoot(ctx, id)
		if fault.Is(err, fault.Conflict) || fault.Is(err, fault.Invalid) {
			kept[rootLabel(id)] = control.Reason(err)
		} else if err != nil {
			return nil, err
		}
	}
	return kept, nil
}
