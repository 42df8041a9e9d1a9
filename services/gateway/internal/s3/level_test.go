package s3

import (
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// TestRowsStayReadableDuringAnUpgrade checks that no request writes a checksum or an ARN into a row
// before every process can decode such a row.
func TestRowsStayReadableDuringAnUpgrade(t *testing.T) {
	const arn = "arn:aws:kms:us-east-1:000000000000:key/payroll"
	for level, keyID := range map[feature.Level]string{feature.Checksums - 1: "payroll", feature.Checksums: arn} {
		view, a := new(control.View), new(API)
		view.Cluster.Level, a.View = level, func() access.Directory { return view }
		for name, value := range map[string]string{"X-Amz-Checksum-Md5": "x", "X-Amz-Checksum-Algorithm": "sha512", "X-Amz-Trailer": "x-amz-checksum-xxhash3"} {
			err := a.refuseUnbuilt(nil, sigv4.Headers{{Name: name, Value: value}})
			if fault.Is(err, fault.NotImplemented) != (level < feature.Checksums) {
				t.Errorf("level %d, %s: %v", level, name, err)
			}
		}
		if err := a.refuseUnbuilt(nil, sigv4.Headers{{Name: "X-Amz-Checksum-Sha256", Value: "x"}}); err != nil || a.keyID(arn) != keyID {
			t.Errorf("level %d: %v, key %s", level, err, a.keyID(arn))
		}
	}
}
