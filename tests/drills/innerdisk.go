package drills

import "path/filepath"

// NewInnerDisk mounts an empty disk whose image is stored on d. While d hangs, so does the inner disk's
// device: its first write blocks, and reads queue behind that.
func (d *Disk) NewInnerDisk() *Disk {
	inner := &Disk{Path: filepath.Join(d.Path, "disk"), t: d.t, size: d.size}
	d.t.Cleanup(func() { inner.run("! mountpoint -q disk || umount --lazy disk") })
	inner.run("mkdir disk")
	inner.MountNew()
	return inner
}
