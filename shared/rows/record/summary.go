package record

import (
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// summaryKind replaces the Kind of a summarized object body. It is wire format, and never stored.
// DecodeObjectBody refuses it, so a summary cannot be mistaken for content.
const summaryKind Kind = 0xff

// Summarize returns the body of an object row or content row without inline content, block hashes
// and parts. DecodeObjectSummary decodes the remainder, and the version history is unchanged.
// ok is false for all other rows, and for rows that cannot be decoded: their reader gets the whole
// body, and reports the error.
func Summarize(key metaapi.RowKey, v *metaapi.Value) (summary []byte, ok bool) {
	var o Object
	var body ObjectBody
	var err error
	switch {
	case key.Table == metaapi.Objects:
		if o, err = DecodeLatest(v); err == nil {
			body, err = o.Summary()
		}
	case key.Table == metaapi.Versions && IsContentSub(key.Sub):
		o.Content = v.Body
		o.ObjectHead, body, err = DecodeContent(v)
	default:
		return nil, false
	}
	if err != nil {
		return nil, false
	}

	history := v.Body[:len(v.Body)-len(o.Content)]
	summary = make([]byte, 0, len(history)+body.Metadata.bytes()+len(body.Checksum))
	summary = append(summary, history...)
	summary = append(summary, format, byte(summaryKind))
	summary = body.Metadata.append(summary)
	summary = append(summary, byte(body.Kind))
	return appendChecksum(summary, o.Checksum, body.Checksum), true
}

// DecodeObjectSummary decodes the metadata, kind and checksum of an object body, or of its summary.
// The cost does not depend on the number of parts.
func DecodeObjectSummary(head ObjectHead, b []byte) (ObjectBody, error) {
	d := decode("object body", b)
	o := ObjectBody{Kind: Kind(d.byte())}
	if o.Kind != InParts && o.Kind != summaryKind {
		return DecodeObjectBody(head, b)
	}

	o.Metadata = d.metadata()
	o.Metadata.StorageClass = head.StorageClass
	if o.Kind == summaryKind {
		o.Kind = Kind(d.byte())
	} else {
		d.take(max(0, len(d.rest)-1-head.Checksum.Bytes()))
	}

	var a Algorithm
	a, o.Checksum = d.checksum()
	if a != head.Checksum {
		d.fail("checksum %d does not match the head's %d", a, head.Checksum)
	}
	return o, d.finish()
}
