package apply

import (
	"cmp"
	"slices"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

func targetPart(name string) string { return "replication " + name }

func (b *bucketPlan) storedTarget(name string) *adminv2.ApplyTarget {
	if i := slices.IndexFunc(b.stored.Targets, func(t adminv2.ApplyTarget) bool { return t.Info.Name == name }); i >= 0 {
		return &b.stored.Targets[i]
	}
	return nil
}

func (b *bucketPlan) planReplication() error {
	path := b.path.With(applyfile.ReplicationSetting)
	remaining := map[string]*applyfile.Target{} // the undeclared targets that stay
	for name, have := range applyfile.Sorted(b.have.Replication) {
		if b.want.Replication[name] != nil {
			continue
		}
		if c, differs := b.diff(targetPart(name), have.URL, "", false); differs {
			b.add(phaseDelete, b.call(adminclient.RemoveReplicationTarget(adminv2.ReplicationTargetName{Name: name}).With("bucketId", b.id).Request), c)
		} else {
			remaining[name] = have
		}
	}

	if len(remaining)+len(b.want.Replication) > catalog.MaxRemotes {
		return b.file.Errorf(path, "with its other targets, the bucket would have more than %d", catalog.MaxRemotes)
	}
	for name, want := range applyfile.Sorted(b.want.Replication) {
		for other, t := range applyfile.Sorted(remaining) {
			if t.URL == want.URL {
				return b.file.Errorf(path.With(name), "the bucket has this target under the name %s: use that name", other)
			}
		}
		if err := b.planTarget(name, want, path.With(name)); err != nil {
			return err
		}
	}
	return b.planRules(remaining, path)
}

// connectionText returns the canonical text of a replication target, without its secret and rules.
func connectionText(t *applyfile.Target) string {
	if t == nil {
		return ""
	}
	plain := *t
	plain.Secret, plain.Rules = nil, nil
	if plain.Limit == "off" && len(plain.Hours) == 0 {
		plain.Limit, plain.TimeZone = "", ""
	}
	if plain.AcceptPlaintext != nil && !*plain.AcceptPlaintext {
		plain.AcceptPlaintext = nil
	}
	return applyfile.Inline("", plain)
}

// planTarget plans a replication target's address, credentials and bandwidth limit. Optional fields
// that the file lacks stay unchanged.
func (b *bucketPlan) planTarget(name string, want *applyfile.Target, path applyfile.Path) error {
	have, stored, merged := b.have.Replication[name], b.storedTarget(name), *want
	request := adminv2.ReplicationTargetChange{URL: want.URL, Name: name, Region: want.Region, Authority: want.CA, Limit: want.Line(), AcceptPlaintext: want.AcceptPlaintext}
	newCredentials := have == nil || have.AccessKeyID != want.AccessKeyID || stored.Secret == adminv2.SecretDifferent
	switch {
	case have != nil && have.URL != want.URL:
		return b.file.Errorf(path.With("url"), "the target %s is at %s: give the new target another name", name, have.URL)
	case newCredentials && want.Secret.Value() == "":
		return b.file.Errorf(path.With("secret"), "a new target or access key needs its secret: name a variable that is set, or a file that exists")
	case newCredentials:
		request.AccessKeyID, request.SecretAccessKey = want.AccessKeyID, want.Secret.Value()
	case stored.Secret == adminv2.SecretUnreadable:
		b.failUnreadable("the secret of " + targetPart(name))
	}

	if have != nil {
		merged.Region = cmp.Or(want.Region, have.Region)
		merged.CA = cmp.Or(want.CA, have.CA)
		merged.AcceptPlaintext = cmp.Or(want.AcceptPlaintext, have.AcceptPlaintext)
		if want.Line() == nil {
			merged.Limit, merged.Hours, merged.TimeZone = have.Limit, have.Hours, have.TimeZone
		}
	} else if len(want.Rules) > 0 && want.Rules[0].Prefix != "" && !want.Rules[0].Disabled && !want.Rules[0].SkipKMS {
		// The server tests a new replication target under the prefix of the first rule, because the
		// target's access key may be limited to that prefix.
		r := want.Rules[0]
		request.Rule = &adminv2.ReplicationChoice{Prefix: r.Prefix, Tags: r.Tags, OnlyNew: r.OnlyNew, Markers: r.Markers, Deletes: r.Deletes, StorageClass: r.StorageClass}
	}

	var changes []Change
	if c, differs := b.diff(targetPart(name), connectionText(have), connectionText(&merged), true); differs {
		changes = append(changes, c)
	}
	if have != nil && newCredentials {
		changes = append(changes, Change{Action: Update, Resource: b.label, Field: targetPart(name) + " secret"})
	}
	if len(changes) > 0 {
		b.add(phaseTargets, b.call(adminclient.SetReplicationTarget(request).With("bucketId", b.id).Request), changes...)
	}
	return nil
}

func rulesText(rules setting.Replication) string {
	if len(rules) == 0 {
		return ""
	}
	return applyfile.Inline("", rules)
}

// planRules plans one update for the rules of all declared replication targets. The rules of the
// given undeclared targets are kept.
func (b *bucketPlan) planRules(remaining map[string]*applyfile.Target, path applyfile.Path) error {
	var rules, pending setting.Replication
	var changes []Change
	for _, t := range applyfile.Sorted(remaining) {
		rules = append(rules, t.Rules...)
	}

	for name, want := range applyfile.Sorted(b.want.Replication) {
		c := Change{Action: Add, Resource: b.label, Field: targetPart(name) + " rules", To: rulesText(want.Rules)}
		stored := b.storedTarget(name)
		if stored == nil {
			pending = append(pending, want.Rules...)
		} else {
			for _, rule := range want.Rules {
				rule.Destination = stored.Info.ARN
				rules = append(rules, rule)
			}
			c.From = rulesText(stored.Info.Rules)
			if c.To == "" {
				c.Action = Remove
			} else if c.From != "" {
				c.Action = Update
			}
		}

		// Except in a dry run, a replication target that is still missing in this phase could not be
		// created.
		if c.From != c.To && (stored != nil || b.options.DryRun) {
			changes = append(changes, c)
		}
	}

	if err := applyfile.Set(new(setting.Settings), applyfile.ReplicationSetting, slices.Concat(rules, pending)); err != nil {
		return b.file.Errorf(path, "together with the rules of the bucket's other targets: %v", err)
	}
	if len(changes) > 0 {
		b.add(phaseRules, b.updateSettings(map[string]any{applyfile.ReplicationSetting: rules}), changes...)
	}
	return nil
}
