package s3

import "strings"

// refuseZIPAccess refuses to list or read the files inside an archive, as `mc ls --zip` asks. Without
// the refusal, the archive would appear empty. MinIO ignores the header for other keys too.
func (r *request) refuseZIPAccess() error {
	const header, separator = "x-minio-extract", ".zip/"
	if r.req.Method != get && r.req.Method != head || r.header(header) != "true" {
		return nil
	}
	if strings.Contains(r.at.key, separator) || strings.Contains(r.query.get("prefix"), separator) {
		return fail(notImplemented, "Access to the files in a ZIP archive (%s) is not implemented. Download the archive instead.", header)
	}
	return nil
}
