package differential

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"
)

// testLeniency sends requests that AWS refuses or answers differently, and that applications
// written for MinIO rely on.
func (p pair) testLeniency(t *testing.T) {
	const (
		bucket, object = "/lenient", "/lenient/a"
		expire         = `<Status>Enabled</Status><Expiration><Days>9</Days></Expiration></Rule>`
		lowerCase      = `{"version":"2012-10-17","ID":"x","statement":[{"sid":null,"effect":"Allow",%s"action":"s3:GetObject","resource":"arn:aws:s3:::lenient/*"}]}`
	)

	p.prepare(t, call("PUT", bucket, "", ""), call("PUT", object, "", "content"))
	read := call("GET", object, "", "", "Connection", "close") // MinIO drops the connection after it refuses this request
	for _, r := range []request{
		call("GET", object, `response-content-disposition=attachment%3B filename="отчёт.txt"`, ""),
		call("GET", object, "versionId=&partNumber=", ""),
		call("GET", bucket, "list-type=1&encoding-type=", ""),
		call("GET", bucket, "encoding-type=URL", ""),
		call("PUT", bucket+"/b", "", "x", "X-Amz-Sdk-Checksum-Algorithm", "CRC32", "X-Amz-Checksum-Crc32", ""),
		call("PUT", bucket+"/b", "", "x", "X-Amz-Decoded-Content-Length", "1"),
		call("PUT", bucket+"/b", "", "", "X-Amz-Copy-Source", object+"?versionId="),
		call("POST", bucket, "delete=", "<Delete><Object><Key>b</Key></Object></Delete>", "X-Amz-Sdk-Checksum-Algorithm", "MD5"),
		call("PUT", bucket, "tagging=", someTags),
		call("PUT", bucket, "lifecycle=", "<LifecycleConfiguration><Rule>"+expire+"</LifecycleConfiguration>"),
		call("PUT", bucket, "lifecycle=", "<BucketLifecycleConfiguration><Rule><Prefix>x</Prefix>"+expire+"</BucketLifecycleConfiguration>"),
		call("PUT", bucket, "versioning=", strings.Replace(enableVersioning, "</Status>", "</Status><MFADelete>Disabled</MFADelete>", 1)),
		call("PUT", bucket, "policy=", fmt.Sprintf(lowerCase, `"principal":{"aws":"*"},`)),
		call("PUT", bucket, "policy=", `{"Version":"2012-10-17","Statement":[]}`),
		call("PUT", adminAPI+"add-canned-policy", "name=syntax", fmt.Sprintf(lowerCase, "")),
	} {
		p.same(t, r.String(), func(s *store) string {
			a := s.send(root, r)
			if a.code/100 != 2 {
				return noAnswer + a.body
			}
			return fmt.Sprint(a.code, a.header["Content-Disposition"], ", anonymous read: ", s.send(user{}, read).code)
		})
	}

	p.same(t, "a wrong checksum", func(s *store) string {
		return fmt.Sprint(s.send(root, call("PUT", object, "", "x", "X-Amz-Sdk-Checksum-Algorithm", "CRC32", "X-Amz-Checksum-Crc32", "AAAAAA==")).code)
	})
	p.same(t, "an empty PUT without Content-Length", func(s *store) string {
		status, err := s.putWithoutLength(bucket + "/empty")
		if err != nil {
			return noAnswer + err.Error()
		}
		return status + s.send(root, call("HEAD", bucket+"/empty", "", "")).header.Get("ETag")
	})
}

// putWithoutLength writes the request itself, because net/http would add the header.
func (s *store) putWithoutLength(path string) (status string, err error) {
	req, err := http.NewRequest(http.MethodPut, s.url+path, nil)
	if err != nil {
		return "", err
	}
	conn, err := net.Dial("tcp", req.Host)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	link := signer.PreSignV4(*req, root.name, root.secret, "", region, 600).URL
	fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: %s\r\n\r\n", link.RequestURI(), req.Host)
	return bufio.NewReader(conn).ReadString('\n')
}
