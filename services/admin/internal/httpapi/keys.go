package httpapi

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/keys"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/policy"
)

func listKeys(c call) ([]adminv2.KeyItem, error) {
	now, items := c.s.ops.Now(), []adminv2.KeyItem{}
	keys, err := page(c, c.s.ops.View().Keys(), keyID)
	for _, k := range keys {
		items = append(items, adminv2.KeyItem{ID: k.ID, Name: k.Name, Created: k.Created, Expiration: k.Expires(now), Expired: k.Expired(now), Disabled: k.Disabled(), PersonID: personOfKey(k)})
	}
	return items, err
}

func getKeyInfo(c call) (info adminv2.KeyInfo, err error) {
	by, value, err := one(c, "id", "search")
	if err != nil {
		return info, err
	}
	secret := c.Query("showSecretKey") == "true"
	if !secret && c.Query("showSecretKey", "false") != "false" {
		return info, invalid("showSecretKey has to be true or false")
	}
	if secret && !mayRevealSecrets(c) {
		return info, noSecretScope
	}
	v := c.s.ops.View()
	k := v.Key(value)
	if by == "search" {
		if k, err = findKey(v, value); err != nil {
			return info, err
		}
	}
	if k == nil {
		return info, catalog.NoSuchKey(value)
	}
	return wire.DescribeKey(v, k, c.s.ops.Now(), secret), nil
}

// findKey finds the key with an id, else the one key whose id begins with pattern or
// whose name is it.
func findKey(v *control.View, pattern string) (found *catalog.Key, err error) {
	if k := v.Key(pattern); k != nil {
		return k, nil
	}
	for _, k := range v.Keys() {
		if !strings.HasPrefix(strings.ToLower(k.ID), strings.ToLower(pattern)) && !strings.EqualFold(k.Name, pattern) {
			continue
		}
		if found != nil {
			return nil, invalid(fmt.Sprintf("several keys match %s, among them %s and %s: specify the id", pattern, found.ID, k.ID))
		}
		found = k
	}
	return found, nil
}

// folderPolicy is the policy by which a key may use a folder.
func folderPolicy(v *control.View, f adminv2.KeyFolder) (*policy.Document, error) {
	b, err := folderBucket(v, f)
	switch {
	case err != nil:
		return nil, err
	case !f.Read && !f.Write:
		return nil, invalid("folder: specify read, write or both")
	case strings.ContainsAny(f.Prefix, "*?$"):
		return nil, invalid("folder: a prefix is not a pattern, and cannot contain * ? $")
	}
	if err := policy.CheckFolderPrefix(f.Prefix); err != nil {
		return nil, invalid("folder: " + err.Error())
	}

	d, err := policy.Folder{Part: policy.Part{Bucket: b.ID.String(), Prefix: f.Prefix}, Read: f.Read, Write: f.Write}.Document()
	if err != nil {
		return nil, invalid("folder: " + err.Error())
	}
	return d, nil
}

func folderBucket(v *control.View, f adminv2.KeyFolder) (*catalog.Bucket, error) {
	b := v.Alias(f.GlobalAlias)
	if f.BucketID != "" || f.GlobalAlias == "" {
		id, err := parseBucket(f.BucketID)
		if err != nil {
			return nil, err
		}
		if f.GlobalAlias != "" {
			return nil, invalid("folder: specify either bucketId or globalAlias")
		}
		b = v.Bucket(id)
	}

	if b == nil {
		return nil, catalog.NoSuchBucket(f.BucketID + f.GlobalAlias)
	}
	return b, nil
}

func parseKeyChange(v *control.View, k adminv2.KeyChange) (keys.KeyChange, error) {
	c := keys.KeyChange{Name: k.Name, Disabled: k.Disabled, Expiration: k.Expiration, NeverExpires: k.NeverExpires}
	allow, deny := k.Allow != nil && k.Allow.CreateBucket, k.Deny != nil && k.Deny.CreateBucket
	if allow && deny {
		return c, invalid("createBucket cannot be both allowed and denied")
	}
	if allow || deny {
		c.AllowCreateBucket = &allow
	}
	if k.Folder != nil {
		if len(k.Policy) > 0 {
			return c, invalid("specify either a folder or a policy")
		}
		doc, err := folderPolicy(v, *k.Folder)
		if err != nil {
			return c, err
		}
		c.Policy = &doc
	}
	if len(k.Policy) > 0 {
		c.Policy = new(*policy.Document)
		if string(k.Policy) != "null" {
			doc, err := policy.ForKey(k.Policy)
			if err != nil {
				return c, invalid("policy: " + err.Error())
			}
			*c.Policy = doc
		}
	}
	return c, nil
}

func createKey(c call, in adminv2.KeyChange) (none adminv2.KeyInfo, _ error) {
	change, err := parseKeyChange(c.s.ops.View(), in)
	if err != nil {
		return none, err
	}
	change.Name = cmp.Or(change.Name, new("Unnamed key"))
	k, receipt, err := c.s.ops.Keys.CreateKey(c.ctx, change)
	return changedKey(c, k, true, receipt, err)
}

// minSecret is how long the secret of an imported key is at least. Keys from before that
// rule stay.
const minSecret = 16

func importKey(c call, in adminv2.KeyImport) (none adminv2.KeyInfo, _ error) {
	if len(in.SecretAccessKey) < minSecret {
		return none, invalid(fmt.Sprintf("a secret key has at least %d characters", minSecret))
	}
	in.Name = cmp.Or(in.Name, new("Imported key"))
	k, receipt, err := c.s.ops.Keys.ImportKey(c.ctx, in.AccessKeyID, in.SecretAccessKey, *in.Name, in.UnlessDeleted)
	return changedKey(c, k, false, receipt, err)
}

func updateKey(c call, in adminv2.KeyChange) (none adminv2.KeyInfo, _ error) {
	change, err := parseKeyChange(c.s.ops.View(), in)
	if err != nil {
		return none, err
	}
	id := c.Query("id")
	if err := c.applied(c.s.ops.Keys.UpdateKey(c.ctx, id, change)); err != nil {
		return none, err
	}
	v := c.s.ops.View()
	k := v.Key(id)
	if k == nil {
		return none, catalog.NoSuchKey(id) // it was deleted meanwhile
	}
	return wire.DescribeKey(v, k, c.s.ops.Now(), false), nil
}

func deleteKey(c call, _ nothing) (nothing, error) {
	remove := c.s.ops.Keys.DeleteKey
	if c.Query(prunedParam.Name) == "true" {
		remove = c.s.ops.Keys.PruneKey
	}
	return nothing{}, c.applied(remove(c.ctx, c.Query("id")))
}

// changedKey answers a change of an access key with the key's new state.
func changedKey(c call, k *catalog.Key, withSecret bool, r ops.Receipt, err error) (none adminv2.KeyInfo, _ error) {
	if err := c.applied(r, err); err != nil {
		return none, err
	}
	return wire.DescribeKey(c.s.ops.View(), k, c.s.ops.Now(), withSecret), nil
}

// The default and the maximum time for which the old secret of a rotated access key stays valid.
const (
	defaultGracePeriod = 7 * 24 * time.Hour
	maxGracePeriod     = 366 * 24 * time.Hour
)

func renewKey(c call, in adminv2.KeyRenewal) (none adminv2.KeyInfo, _ error) {
	keep := defaultGracePeriod
	if s := in.KeepSeconds; s != nil {
		if *s < 0 || *s > int64(maxGracePeriod/time.Second) {
			return none, invalid("the old secret can stay valid for between 0 seconds and one year")
		}
		keep = time.Duration(*s) * time.Second
	}
	k, receipt, err := c.s.ops.Keys.RenewKey(c.ctx, c.Query("id"), keep)
	return changedKey(c, k, true, receipt, err)
}

func endOldSecret(c call, _ nothing) (none adminv2.KeyInfo, _ error) {
	k, receipt, err := c.s.ops.Keys.EndOldSecret(c.ctx, c.Query("id"))
	return changedKey(c, k, false, receipt, err)
}

func importUsers(c call, in adminv2.UserImport) (adminv2.UsersImported, error) {
	return c.s.ops.IAM.ImportUsers(c.ctx, in)
}
