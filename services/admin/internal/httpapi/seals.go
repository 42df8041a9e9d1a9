package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

const tagSeal = "Encryption"

// sealOperations returns the operations for encryption at rest with Hangar's keyring.
func sealOperations() []operation {
	return []operation{
		newest(read("GetSealStatus", tagSeal, "What is sealed, and by which keys. An extension.", getSealStatus)),
		write("ChangeSealKey", tagSeal, "Makes, rotates or retires a key that objects are encrypted with. No object is touched. An extension.", changeSealKey),
		write("SteerSealing", tagSeal, "Pauses the sealing of what was stored in plain, or starts it. An extension.", steerSealing),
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
