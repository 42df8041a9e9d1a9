package simcluster

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// Encryption is the encryption at rest of a cluster that has two root keys.
type Encryption struct {
	c         *Cluster
	old, next sealkey.Key
	changes   atomic.Int64
	retired   atomic.Bool // the retirement of the old key was acknowledged
}

// Encrypt turns on encryption. The existing objects are encrypted slowly, so that faults can hit that work.
func (c *Cluster) Encrypt() *Encryption {
	e := &Encryption{c: c, old: sealkey.New(), next: sealkey.New()}
	e.restartWith(e.old.Text(), e.next.Text())
	e.Throttle(99)
	return e
}

func (e *Encryption) restartWith(rootKeys ...string) {
	nodes := slices.Concat(e.c.Admins, e.c.Gateways)
	for _, n := range nodes {
		n.Stop()
		n.Env = append(n.Env, "HANGAR_SEAL_KEY="+strings.Join(rootKeys, ","))
		n.Start()
	}
	e.c.AwaitListed(nodes...)
}

// Throttle sets the tranquility of the re-encryption.
func (e *Encryption) Throttle(tranquility int) {
	require.NoError(e.c.t, e.c.Admin("SteerSealing", adminv2.SealingChange{Tranquility: &tranquility}, nil))
}

// ChangeKeys retires the old root key or rotates a named key, in turn. It may fail during faults.
func (e *Encryption) ChangeKeys() {
	change := adminv2.SealKeyChange{Action: adminv2.RotateSealKey, Key: sealkey.DefaultName}
	if e.changes.Add(1)%2 == 1 {
		change = adminv2.SealKeyChange{Action: adminv2.RetireSealKey, Key: e.old.ID().String()}
	}

	err := e.c.Admin("ChangeSealKey", change, nil)
	e.c.Logf("%s key %s: error %v", change.Action, change.Key, err)
	if err == nil && change.Action == adminv2.RetireSealKey {
		e.retired.Store(true)
	}
}

// LogProgress adds the progress of the re-encryption to the story.
func (e *Encryption) LogProgress() {
	var s adminv2.SealStatus
	require.NoError(e.c.t, e.c.Admin("GetSealStatus", nil, &s))
	e.c.Logf("re-encryption: %d versions encrypted, finished: %t", s.OldData.Sealed, s.OldData.Finished)
}

// CheckFinished returns nil once the secrets and all objects are encrypted.
func (e *Encryption) CheckFinished() error {
	var s adminv2.SealStatus
	err := e.c.Admin("GetSealStatus", nil, &s)
	done := s.SecretsSealed && s.Authenticated && len(s.Refused) == 0 && s.OldData.Finished
	return errors.Join(err, require.That(done, "the status is %+v", s))
}

// DropRetiredKey restarts the gateways and admin processes without the old root key, if it was retired.
func (e *Encryption) DropRetiredKey() {
	if e.retired.Load() {
		e.restartWith(e.next.Text())
	}
}
