package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

const tagSeal = "Encryption"

// sealOperations returns the operations for encryption at rest with Hangar's keyring.
func sealOperations() []operation {
	return []operation{
		newest(read("GetSealStatus", tagSeal, "The status of encryption at rest, and its keys. An extension.", getSealStatus)),
		write("ChangeSealKey", tagSeal, "Creates, rotates or retires an encryption key. No object is rewritten. An extension.", changeSealKey),
		write("SteerSealing", tagSeal, "Starts or pauses the encryption of existing plaintext data. An extension.", steerSealing),
	}
}

func getSealStatus(c call) (adminv2.SealStatus, error) { return c.s.ops.Seals.Status(c.ctx) }

func changeSealKey(c call, in adminv2.SealKeyChange) (adminv2.Done, error) {
	rev, err := c.s.ops.Seals.ChangeKey(c.ctx, in)
	return adminv2.Done{}, c.applied(c.s.ops.Done(c.ctx, rev, err))
}

func steerSealing(c call, in adminv2.SealingChange) (adminv2.Done, error) {
	rev, err := c.s.ops.Seals.Steer(c.ctx, in)
	return adminv2.Done{}, c.applied(c.s.ops.Done(c.ctx, rev, err))
}
