package miniodisks

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"
)

// Bucket holds the settings of a bucket. Each field holds the document that the client sent, or is
// empty if the setting is not set.
type Bucket struct {
	Created time.Time
	Policy  []byte // JSON
	// The following settings are XML documents.
	Versioning, Lock, Lifecycle, Tags, Notifications, Replication, Encryption []byte
	// Quota is the size limit in bytes, or 0 for none.
	Quota int64
}

// Buckets lists the buckets. A bucket counts as deleted if it is missing on a majority of the
// drives in an erasure set.
func (d *Disks) Buckets() (names []string, err error) {
	for _, s := range d.sets {
		count, unread := map[string]int{}, 0
		var why error
		for _, drive := range s.drives {
			if drive == nil {
				unread++
				continue
			}

			here, err := drive.names(".")
			if err != nil || drive.healing {
				unread++
			}
			if err != nil {
				why = errors.Join(why, fmt.Errorf("%s: %w", drive.Name, err))
			}

			for _, name := range here {
				count[name]++
			}
		}

		if why != nil && unread > len(s.drives)/2 {
			return nil, why
		}
		for name, n := range count {
			if name[0] != '.' && name != hasMetadata && name != "lost+found" && len(s.drives)-unread-n <= len(s.drives)/2 {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// Bucket reads the settings of a bucket.
func (d *Disks) Bucket(name string) (b Bucket, err error) {
	text, err := d.file("buckets/" + name + "/.metadata.bin")
	if errors.Is(err, fs.ErrNotExist) {
		return d.legacyBucket(name)
	}
	if err != nil {
		return b, fmt.Errorf("its settings cannot be read: %w", err)
	}

	const header = "\x01\x00\x01\x00"
	rest, ok := strings.CutPrefix(string(text), header)
	if !ok {
		return b, errors.New("its settings were written by an unsupported MinIO release")
	}

	locked := false
	quota := []byte(nil)
	p := decoder{rest: []byte(rest)}
	p.fields(func(name string) {
		switch name {
		case "Created":
			b.Created = p.time()
		case "LockEnabled":
			locked = p.bool()
		case "QuotaConfigJSON":
			quota = p.bytes()
		default:
			if into := b.text(name); into != nil {
				*into = p.bytes()
			}
		}
	})
	if p.err != nil {
		return b, fmt.Errorf("its settings are corrupt: %w", p.err)
	}

	if b.Quota, err = readQuota(quota); err != nil {
		return b, err
	}
	if locked && len(b.Lock) == 0 {
		b.Lock = []byte("<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
	}
	b.enableVersioningIfLocked()
	return b, nil
}

// legacyBucket reads the bucket settings that MinIO releases before May 2020 kept in separate
// files.
func (d *Disks) legacyBucket(name string) (b Bucket, err error) {
	for file, into := range map[string]*[]byte{
		"policy.json": &b.Policy, "lifecycle.xml": &b.Lifecycle, "notification.xml": &b.Notifications,
		"object-lock.xml": &b.Lock, "bucket-encryption.xml": &b.Encryption,
	} {
		if *into, err = d.file("buckets/" + name + "/" + file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return b, fmt.Errorf("its %s cannot be read: %w", file, err)
		}
	}
	b.enableVersioningIfLocked()
	return b, nil
}

// enableVersioningIfLocked enables versioning in a bucket with Object Lock, because Object Lock
// requires versioning.
func (b *Bucket) enableVersioningIfLocked() {
	if len(b.Lock) > 0 && len(b.Versioning) == 0 {
		b.Versioning = []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	}
}

// text returns the field of b for the named document of MinIO's bucket metadata, or nil if the
// document is not needed.
func (b *Bucket) text(name string) *[]byte {
	return map[string]*[]byte{
		"PolicyConfigJSON": &b.Policy, "VersioningConfigXML": &b.Versioning, "ObjectLockConfigXML": &b.Lock,
		"LifecycleConfigXML": &b.Lifecycle, "TaggingConfigXML": &b.Tags, "NotificationConfigXML": &b.Notifications,
		"ReplicationConfigXML": &b.Replication, "EncryptionConfigXML": &b.Encryption,
	}[name]
}

func readQuota(text []byte) (int64, error) {
	if len(text) == 0 {
		return 0, nil
	}
	var q struct{ Quota, Size int64 } // MinIO writes Size since 2023
	if err := json.Unmarshal(text, &q); err != nil {
		return 0, fmt.Errorf("its quota is corrupt: %w", err)
	}
	return max(q.Quota, q.Size), nil
}

// Used returns the size of all versions in a bucket according to MinIO's last usage scan, or 0 if
// the size is unknown.
func (d *Disks) Used(bucket string) int64 {
	text, err := d.file("buckets/.usage.json")
	var usage struct {
		BucketsUsageInfo map[string]struct{ Size int64 }
	}
	if err != nil || json.Unmarshal(text, &usage) != nil {
		return 0
	}
	return usage.BucketsUsageInfo[bucket].Size
}

// file reads one of MinIO's internal files, which MinIO stores as objects of the system bucket.
func (d *Disks) file(name string) ([]byte, error) {
	const largest = 64 << 20
	all := d.Object(system, name)
	if len(all) == 0 {
		return nil, fs.ErrNotExist
	}
	r, err := d.Content(&all[0], -1, 0)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, largest))
}
