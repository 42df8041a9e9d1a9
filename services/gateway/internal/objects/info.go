package objects

import "hangar.example/hangar.git/shared/rows/record"

// describer converts stored versions into the Info that clients get.
type describer struct {
	*settings
	sealer *sealer
}

// headInfo is what a listing says of an object.
func (s *describer) headInfo(at Location, h record.ObjectHead) Info {
	at.Guard = nil
	tag, _ := s.sealer.etag(&h) // without its key there is none to tell
	info := Info{
		Location:  at,
		Version:   h.Version,
		Size:      h.Size,
		Modified:  h.Modified,
		ETag:      tag,
		Sealed:    h.Seal != record.SealID{},
		Checksum:  Checksum{Algorithm: algorithms[h.Checksum], Composite: h.Composite},
		Replica:   h.Replica,
		Serial:    h.Serial,
		Arrived:   h.Arrived,
		PartCount: h.Parts,
		Length:    h.Size,
	}

	if h.Composite {
		info.Checksum.Parts = h.Parts
	}
	info.Metadata.StorageClass = h.StorageClass
	attributes, err := s.sealer.attributesOf(at.Bucket, h.Attributes)
	info.Attributes, info.TagsUnreadable = attributes, err != nil // findBy returns the error to a caller that needs the tags
	return info
}

// fullInfo is all that is known of an object.
func (s *describer) fullInfo(at Location, h record.ObjectHead, b record.ObjectBody) Info {
	info := s.headInfo(at, h)
	info.Metadata = Metadata(b.Metadata)
	if b.Metadata.Seal != "" {
		info.Metadata.KeyName = s.sealer.keyNameOf(at, h.Version, b.Metadata.Seal)
	}
	info.Checksum.Value = b.Checksum
	return info
}

// info is what clients are told of what was found.
func (s *describer) info(at Location, f found) Info {
	if f.head.Version.IsZero() {
		return Info{}
	}

	at.VersionID = ""
	if s.versioning(at.Bucket).Visible() {
		at.VersionID = f.head.Name().String()
	}

	info := s.fullInfo(at, f.head, f.body)
	info.Sealed = info.Sealed || f.managed
	if f.Key == nil && (info.Metadata.Encrypted() || info.Sealed) {
		info.Checksum.Value = nil
	}
	info.Latest, info.DeleteMarker = f.latest, f.head.Marker
	return info
}

// made is where a version is that was just made. Clients are told of its id, unless it is
// the null version.
func (s *describer) made(at Location, h *record.ObjectHead) Location {
	at.VersionID = ""
	if h.Named {
		at.VersionID = h.Name().String()
	}
	return at
}
