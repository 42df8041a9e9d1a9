package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
)

// keyPart is the key in resource.applied that records that the file created the access key itself.
const keyPart = "key"

// successorPart records that a file has had the secret of a key that reuses the id of a deleted one.
const successorPart = "successor"

func (p *planner) keyResource(k *adminv2.ApplyKey) *resource {
	id := k.Info.AccessKeyID
	r := p.resource("key "+id, applyfile.Path{"keys", id}, k.Applied, adminv2.AppliedChange{AccessKeyID: id})
	r.live[keyPart] = true
	return r
}

// isRevoked reports whether creating a key would undo its deletion by hand. A random secret undoes nothing.
func (p *planner) isRevoked(id string) bool {
	want := p.file.Keys[id]
	return want != nil && want.Secret.Value() != "" && p.store.keys[id] == nil &&
		slices.Contains(p.store.RevokedKeys, id) && !slices.Contains(p.options.Recreate, id)
}

func (p *planner) planKey(id string, want *applyfile.Key) error {
	if p.isRevoked(id) {
		p.failures = append(p.failures, fmt.Sprintf("key %s was not created again, because it was deleted by hand or its secret was revoked: "+
			"remove it from the file, or give it a new secret and run hangar apply with --recreate-key %s", id, shell.Quote(id)))
		if want.Folder != nil && p.store.buckets[want.Folder.Bucket] != nil { // the file still refers to it
			p.usedBuckets[p.store.buckets[want.Folder.Bucket].Info.ID] = true
		}
		return nil
	}

	k, exists := p.store.keys[id]
	if !exists {
		k = &adminv2.ApplyKey{Info: adminv2.KeyInfo{AccessKeyID: id, Name: id}}
	}

	r := p.keyResource(k)
	if err := r.checkKey(k, want, exists); err != nil {
		return err
	}
	if exists {
		r.adopt(keyPart)
		r.planSecret(k, want.Secret.Value())
	} else {
		r.createKey(id, want.Secret.Value())
	}
	return r.planAttributes(k, want)
}

// checkKey returns an error for an access key declaration that the store would refuse.
func (r *resource) checkKey(k *adminv2.ApplyKey, want *applyfile.Key, exists bool) error {
	id := k.Info.AccessKeyID
	switch {
	case !exists && r.store.keysByName[id] != nil:
		return r.file.Errorf(r.path, "%s is the name of an existing key: %s, or choose another id", id, r.store.idAdvice(id))
	case k.Owner:
		return r.file.Errorf(r.path, "this is the root user, which MINIO_ROOT_USER and MINIO_ROOT_PASSWORD define: remove it from the file")
	case k.Info.Parent != "":
		return r.file.Errorf(r.path, "this is a service account of %s, which mc admin manages: remove it from the file", k.Info.Parent)
	case k.Attached && (want.Policy != nil || want.Folder != nil):
		return r.file.Errorf(r.path, "the key has policies that were attached with mc admin: detach them, or remove its policy from the file")
	case want.Name != nil && *want.Name != id && (r.store.keys[*want.Name] != nil || r.file.Keys[*want.Name] != nil):
		return r.file.Errorf(r.path.With("name"), "this is the id of another access key: choose another name")
	}
	return nil
}

func (r *resource) createKey(id, secret string) {
	c := Change{Action: Add, Resource: r.label}
	if secret == "" {
		secret = catalog.NewSecret()
		c.To = "with a random secret; see hangar key info " + shell.Quote(id) + " --show-secret"
	}

	mark := adminv2.AppliedChange{AccessKeyID: id, File: r.owner, Add: []string{keyPart}}
	r.add(phaseCreate, func(ctx context.Context) error {
		_, err := r.post(ctx, adminclient.SetKeySecret(adminv2.KeySecret{AccessKeyID: id, SecretAccessKey: secret, Create: true}).Request)
		if hasCode(err, "KeyAlreadyExists") {
			return errSkipped
		}
		if err == nil {
			_, err = r.post(ctx, adminclient.MarkApplied(mark).Request)
		}
		return err
	}, c)
}

// planSecret replaces a key's secret with the secret in the file. A manual rotation is never
// undone, because the file's secret may have leaked. Once the file has the rotated secret, the
// rotation is recorded, and later changes in the file apply again. The same holds for a key that
// was deleted by hand and then created with another secret.
func (r *resource) planSecret(k *adminv2.ApplyKey, secret string) {
	id, rotation := k.Info.AccessKeyID, ""
	if k.Info.Renewed != nil {
		rotation = "rotation " + k.Info.Renewed.UTC().Format(time.RFC3339Nano)
		r.live[rotation] = true
	}

	r.live[successorPart] = true
	unseenDeletion := slices.Contains(r.store.RevokedKeys, id) && k.Applied[successorPart] == ""
	if unseenDeletion && k.Secret == adminv2.SecretSame {
		r.record(successorPart)
	}

	unseenRotation := rotation != "" && k.Applied[rotation] == ""
	differs := k.Secret == adminv2.SecretDifferent || k.Secret == adminv2.SecretRevoked
	onPurpose := slices.Contains(r.options.Recreate, id)
	switch {
	case k.Secret == adminv2.SecretSame && unseenRotation:
		r.record(rotation)
	case k.Secret == adminv2.SecretUnreadable:
		r.failUnreadable("secret")
	case differs && unseenRotation:
		r.failures = append(r.failures, fmt.Sprintf("%s: the file's secret was not applied, because the key was rotated by hand at %s: "+
			"give the file the current secret (hangar key info %s --show-secret)", r.label, k.Info.Renewed.UTC().Format(time.RFC3339), shell.Quote(id)))
	case differs && unseenDeletion && !onPurpose:
		r.failures = append(r.failures, fmt.Sprintf("%s: the file's secret was not applied, because an earlier key with this id was deleted by hand: "+
			"give the file the current secret (hangar key info %[2]s --show-secret), or a new one and run hangar apply with --recreate-key %[2]s", r.label, shell.Quote(id)))
	case k.Secret == adminv2.SecretRevoked && !onPurpose:
		r.failures = append(r.failures, fmt.Sprintf("%s: the file's secret was not applied, because it was revoked by hand: "+
			"give the file the current secret (hangar key info %s --show-secret), or a new one", r.label, shell.Quote(id)))
	case differs:
		r.add(phaseRevoke, r.call(adminclient.SetKeySecret(adminv2.KeySecret{AccessKeyID: id, SecretAccessKey: secret}).Request),
			Change{Action: Update, Resource: r.label, Field: "secret"})
	}
}

func (r *resource) failUnreadable(field string) {
	r.failures = append(r.failures, fmt.Sprintf("%s: %s cannot be compared with the file's, because this server lacks the root key: see hangar seal status", r.label, field))
}

// flagText returns the canonical text of a boolean option. False and unset have the same text.
func flagText(flag *bool) string {
	if flag == nil || !*flag {
		return ""
	}
	return "true"
}

// policyText returns the canonical text of a key's policy, whether declared as a policy document or
// as a folder.
func policyText(k *applyfile.Key) string {
	if k.Folder != nil {
		return "folder " + applyfile.Inline("", k.Folder)
	}
	return applyfile.Inline("", k.Policy)
}

// planAttributes plans one update for all attributes of a key except its secret.
func (r *resource) planAttributes(k *adminv2.ApplyKey, want *applyfile.Key) error {
	folder := cmp.Or(want.Folder, &applyfile.Folder{})
	have, err := r.store.describeKey(k, folder.Bucket)
	if err != nil {
		return fmt.Errorf("%s: %w", r.label, err)
	}
	var changes []Change
	var update adminv2.KeyChange
	differs := func(part, have, want string, declared bool) bool {
		c, differs := r.diff(part, have, want, declared)
		if differs {
			changes = append(changes, c)
		}
		return differs
	}
	if want.Name != nil && *want.Name != k.Info.Name {
		update.Name, changes = want.Name, append(changes, Change{Update, r.label, "name", k.Info.Name, *want.Name})
	}
	if differs("createBuckets", flagText(have.CreateBuckets), flagText(want.CreateBuckets), want.CreateBuckets != nil) {
		update.Allow = (&adminv2.KeyPermChange{CreateBucket: true})
		if flagText(want.CreateBuckets) == "" {
			update.Allow, update.Deny = nil, update.Allow
		}
	}
	if differs("expires", applyfile.Inline("", have.Expires), applyfile.Inline("", want.Expires), want.Expires != nil) {
		update.Expiration, update.NeverExpires = want.Expires, want.Expires == nil
	}

	declaresPolicy := want.Policy != nil || want.Folder != nil
	if !declaresPolicy {
		rest, err := r.prunedPolicy(have.Policy)
		if err != nil {
			return fmt.Errorf("%s: %w", r.label, err)
		}
		want = &applyfile.Key{Policy: rest}
	}

	var bucket adminv2.BucketID
	if want.Folder != nil {
		if bucket, err = r.useBucket(folder.Bucket, r.path.With("folder", "bucket")); err != nil && !errors.Is(err, errSkipped) {
			return err
		}
	}
	switch {
	case errors.Is(err, errSkipped): // the folder's bucket is gone
		r.live[policyPart] = true
	case !differs(policyPart, policyText(have), policyText(want), declaresPolicy):
	case want.Folder != nil:
		if err := policy.CheckFolderPrefix(folder.Prefix); err != nil {
			return r.file.Errorf(r.path.With("folder", "prefix"), "%v", err)
		}
		update.Folder = &adminv2.KeyFolder{BucketID: string(bucket), Prefix: folder.Prefix, Read: folder.Read, Write: folder.Write}
	case want.Policy != nil:
		update.Policy = json.RawMessage(want.Policy.String())
	default:
		update.Policy = json.RawMessage("null")
	}
	if len(changes) > 0 {
		r.add(phaseConfigure, r.call(adminclient.UpdateKey(update).With("id", k.Info.AccessKeyID).Request), changes...)
	}
	r.finish()
	return nil
}

// pruneKeys plans the pruning of the access keys that the file does not declare.
func (p *planner) pruneKeys() error {
	for id, k := range applyfile.Sorted(p.store.keys) {
		if p.file.Keys[id] != nil || len(k.Applied) == 0 || k.Owner {
			continue
		}
		switch r := p.keyResource(k); {
		case !r.owns(keyPart):
			if !p.usedKeys[id] {
				r.reportKept(keyPart)
			}
			if r.owns(adoptedPrefix+keyPart) && !p.usedKeys[id] {
				p.notice("%s is no longer in the file, and still works, because the file did not create it: revoke it with hangar key delete %s", r.label, shell.Quote(id))
			}
			if err := r.planAttributes(k, &applyfile.Key{}); err != nil {
				return err
			}
		case p.usedKeys[id]:
			p.notice("%s is no longer under keys, and is kept because the file still refers to it", r.label)
		case !p.options.Prune:
			p.notice("%s is no longer in the file: --prune deletes it", r.label)
		case slices.ContainsFunc(p.store.Keys, func(other adminv2.ApplyKey) bool { return other.Info.Parent == id }):
			// Deleting the key would also delete its service accounts, which the file did not create.
			p.failures = append(p.failures, fmt.Sprintf("%s was not pruned, because it has service accounts: to delete them with it, run hangar key delete %s", r.label, shell.Quote(id)))
		default:
			p.inheritedKeys = p.inheritedKeys || slices.Contains(p.replaced, k.Applied[keyPart])
			r.add(phaseRevoke, r.call(adminclient.DeleteKey.With("id", id).With("pruned", "true").Request), Change{Action: Remove, Resource: r.label})
		}
	}
	return nil
}
