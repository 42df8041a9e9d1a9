package s3

import (
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
)

// The two types of a checksum of an object uploaded in parts.
const (
	composite  = "COMPOSITE"
	fullObject = "FULL_OBJECT"
)

func sumType(s objects.Checksum) string {
	if s.Composite {
		return composite
	}
	return fullObject
}

// sumText is the text form of a checksum.
func sumText(s objects.Checksum) string {
	if s.Composite {
		return checksum.FormatComposite(s.Value, s.Parts)
	}
	return checksum.Encode(s.Value)
}

// present reports whether there is a value to tell.
func present(s objects.Checksum) bool { return s.Algorithm != "" && len(s.Value) > 0 }

// setSum tells a checksum in the headers of an answer. withType is false for
// the checksum of a single part, which has no type.
func setSum(resp *httpd.Response, s objects.Checksum, withType bool) {
	if !present(s) {
		return
	}
	resp.Set(checksum.Algorithm(s.Algorithm).Header(), sumText(s))
	if withType {
		resp.Set(hdrSumType, sumType(s))
	}
}

// writeBareChecksum writes a checksum as an element, a composite one without the number of
// its parts.
func writeBareChecksum(x *s3xml.Writer, s objects.Checksum) {
	x.Element("Checksum"+string(s.Algorithm), checksum.Encode(s.Value))
}

// writeChecksum writes a checksum as an element.
func writeChecksum(x *s3xml.Writer, s objects.Checksum, withType bool) {
	if !present(s) {
		return
	}
	x.Element("Checksum"+string(s.Algorithm), sumText(s))
	if withType {
		x.Element("ChecksumType", sumType(s))
	}
}

// algorithm reads the name of a checksum algorithm; "" means none.
func algorithm(name string) (objects.ChecksumAlgorithm, error) {
	if name == "" {
		return "", nil
	}
	a, ok := checksum.Parse(name)
	if !ok {
		return "", fail(invalidRequest, "Checksum algorithm provided is unsupported. Please try again with any of the valid types: [%s]", checksum.Names)
	}
	return objects.ChecksumAlgorithm(a), nil
}

// uploadChecksum reads which checksum an upload in parts shall have.
func (r *request) uploadChecksum() (a objects.ChecksumAlgorithm, full bool, err error) {
	if a, err = algorithm(r.header(hdrAlgorithm)); err != nil {
		return "", false, err
	}
	sums := checksum.Algorithm(a)
	switch kind := r.header(hdrSumType); {
	case a == "" && kind != "":
		return "", false, fail(invalidRequest, "The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.")
	case kind == "":
		return a, a == objects.CRC64NVME, nil
	case strings.EqualFold(kind, fullObject):
		if !sums.Combines() {
			return "", false, fail(invalidRequest, "The FULL_OBJECT checksum type cannot be used with the %s checksum algorithm.", strings.ToLower(string(a)))
		}
		return a, true, nil
	case strings.EqualFold(kind, composite):
		if a == objects.CRC64NVME {
			return "", false, fail(invalidRequest, "The COMPOSITE checksum type cannot be used with the crc64nvme checksum algorithm.")
		}
		return a, false, nil
	}
	return "", false, fail(invalidRequest, "Value for x-amz-checksum-type header is invalid.")
}

// statedSum reads what a CompleteMultipartUpload states in its headers about the
// checksum of the whole. Its body is not what they are about.
func (r *request) statedSum(in *objects.CompleteInput) error {
	sum := &in.Checksum
	kind := strings.ToUpper(r.header(hdrSumType))
	if full := kind == fullObject; full || kind == composite {
		in.FullObject = &full
	} else if kind != "" {
		return fail(invalidRequest, "Value for x-amz-checksum-type header is invalid.")
	}
	for _, a := range checksum.Algorithms {
		text := r.header(a.Header())
		if text == "" {
			continue
		}
		if sum.Algorithm != "" {
			return fail(invalidRequest, "Expecting a single x-amz-checksum- header.")
		}
		value, parts, err := checksum.ParseComposite(a, text)
		if err != nil {
			return fail(invalidRequest, "Value for %s header is invalid.", a.Header())
		}
		*sum = objects.Checksum{
			Algorithm: objects.ChecksumAlgorithm(a), Value: value, Parts: parts,
			Composite: parts > 0 || kind == composite || kind == "" && !a.Combines(),
		}
	}
	return nil
}
