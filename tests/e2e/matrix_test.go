package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness"
)

// rights are a key's permissions on a bucket.
type rights struct{ Read, Write, Owner bool }

// TestAuthorizationMatrix sends each operation with each combination of permissions. An allowed request
// may fail because its resource does not exist, but not with 403.
func TestAuthorizationMatrix(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	request(t, s, "PUT", "/"+bucket+"/kept", "x").want(t, "an object", http.StatusOK, "")

	anyRight := func(r rights) bool { return r.Read || r.Write || r.Owner }
	see := func(r rights) bool { return r.Read || r.Owner }
	read := func(r rights) bool { return r.Read }
	write := func(r rights) bool { return r.Write }
	own := func(r rights) bool { return r.Owner }
	readAndWrite := func(r rights) bool { return r.Read && r.Write }
	const upload = "uploadId=00000000000000000000000000000000"
	operations := map[string]func(rights) bool{
		"HEAD": anyRight, "GET ?location": anyRight,
		"GET": read, "GET ?list-type=2": read, "GET ?versions": read, "GET ?uploads": read,
		"GET ?cors": see, "GET ?lifecycle": see, "GET ?encryption": see, "GET ?website": see, "GET ?versioning": see, "GET ?acl": see,
		"GET ?policy": see, "GET ?tagging": see, "GET ?notification": see, "GET ?logging": see, "GET ?object-lock": see,
		"PUT ?cors": own, "PUT ?lifecycle": own, "PUT ?acl": own, "PUT ?encryption": own, "PUT ?notification": own,
		"DELETE ?cors": own, "DELETE ?lifecycle": own, "DELETE ?encryption": own, "DELETE": own,
		"POST ?delete": write,
		"GET /kept":    read, "HEAD /kept": read, "GET /kept?acl": read, "GET /kept?tagging": read, "GET /kept?attributes": read,
		"PUT /new": write, "DELETE /new": write, "PUT /kept?acl": write, "PUT /copy": readAndWrite,
		"POST /new?uploads": write, "PUT /new?partNumber=1&" + upload: write, "POST /new?" + upload: write,
		"DELETE /new?" + upload: write, "GET /new?" + upload: read,
	}
	for name, r := range map[string]rights{
		"none": {}, "read": {Read: true}, "write": {Write: true}, "owner": {Owner: true}, "read and write": {Read: true, Write: true},
	} {
		id, secret := keyWith(t, s, bucket, r)
		for operation, may := range operations {
			method, target, _ := strings.Cut(operation, " ")
			w := &wireRequest{method: method, target: "/" + bucket + target, keyID: id, secret: secret}
			if target == "/copy" {
				w.headers = [][2]string{{"x-amz-copy-source", bucket + "/kept"}}
			}
			a := w.send(t, s.S3)
			if refused := a.StatusCode == http.StatusForbidden; refused == may(r) || refused && method != "HEAD" && a.code != "AccessDenied" {
				t.Errorf("%s with %s: %v", operation, name, a)
			}
		}

		(&wireRequest{method: "PUT", target: "/of-" + bucket, keyID: id, secret: secret}).send(t, s.S3).
			want(t, "a new bucket with "+name, http.StatusForbidden, "AccessDenied")
		// An expired key is refused for every operation, regardless of its permissions.
		s.AdminCall("POST", "/v2/UpdateKey?id="+id, map[string]any{"expiration": time.Now().Add(-time.Second)}, nil)
		for operation := range operations {
			method, target, _ := strings.Cut(operation, " ")
			a := (&wireRequest{method: method, target: "/" + bucket + target, keyID: id, secret: secret}).send(t, s.S3)
			if a.StatusCode != http.StatusForbidden || method != "HEAD" && a.code != "InvalidAccessKeyId" {
				t.Errorf("%s with an expired key: %v", operation, a)
			}
		}
	}
	request(t, s, "GET", "/"+bucket+"/kept", "").want(t, "in the end", http.StatusOK, "")
}

// TestDenyCoversEquivalentRequests gives an access key all permissions and a policy that denies one
// action. The denial must hold for every alias of the bucket and every request that performs the
// action.
func TestDenyCoversEquivalentRequests(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	id, secret := keyWith(t, s, bucket, rights{true, true, true})
	var info struct{ ID string }
	s.AdminCall("GET", "/v2/GetBucketInfo?globalAlias="+bucket, nil, &info)
	s.AdminCall("POST", "/v2/AddBucketAlias", map[string]any{"bucketId": info.ID, "accessKeyId": id, "localAlias": "mine"}, nil)
	names := []string{"mine", bucket, info.ID}
	request(t, s, "PUT", "/"+bucket+"?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").want(t, "versions", http.StatusOK, "")
	kept := request(t, s, "PUT", "/"+bucket+"/kept", "x")
	kept.want(t, "an object", http.StatusOK, "")
	version := kept.Header.Get("X-Amz-Version-Id")
	request(t, s, "PUT", "/"+bucket+"/kept?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>").want(t, "tags", http.StatusOK, "")
	type way struct{ method, target, body, header, value string }

	for action, ways := range map[string][]way{
		"s3:GetObject":        {{method: "GET", target: "/kept"}, {method: "GET", target: "/kept?attributes", header: "x-amz-object-attributes", value: "ETag"}, {method: "PUT", target: "/copy", header: "x-amz-copy-source", value: "%s/kept"}},
		"s3:GetObjectVersion": {{method: "GET", target: "/kept?versionId=" + version}, {method: "PUT", target: "/copy", header: "x-amz-copy-source", value: "%s/kept?versionId=" + version}},
		"s3:GetObjectTagging": {{method: "GET", target: "/kept?tagging"}, {method: "PUT", target: "/copy", header: "x-amz-copy-source", value: "%s/kept"}},
		"s3:PutObjectTagging": {{method: "PUT", target: "/new", header: "x-amz-tagging", value: "a=b"}, {method: "POST", target: "/new?uploads", header: "x-amz-tagging", value: "a=b"}},
		"s3:DeleteObjectVersion": {{method: "DELETE", target: "/kept?versionId=" + version},
			{method: "POST", target: "?delete", body: "<Delete><Object><Key>kept</Key><VersionId>" + version + "</VersionId></Object></Delete>"}},
	} {
		for _, written := range names {
			s.AdminCall("POST", "/v2/UpdateKey?id="+id, map[string]any{"policy": map[string]any{"Version": "2012-10-17", "Statement": []any{
				map[string]any{"Effect": "Deny", "Action": action, "Resource": "arn:aws:s3:::" + written + "/*"},
			}}}, nil)
			for _, asked := range names {
				for _, w := range ways {
					r := &wireRequest{method: w.method, target: "/" + asked + w.target, keyID: id, secret: secret, body: []byte(w.body)}
					if w.header != "" {
						r.headers = [][2]string{{w.header, strings.Replace(w.value, "%s", asked, 1)}}
					}
					if a := r.send(t, s.S3); a.StatusCode != http.StatusForbidden && !strings.Contains(a.text, "<Code>AccessDenied</Code>") {
						t.Errorf("%s denied in %q, asked for by %s /%s%s %s: %v", action, written, w.method, asked, w.target, w.value, a)
					}
				}
			}
		}
	}
	request(t, s, "GET", "/"+bucket+"/kept?versionId="+version, "").want(t, "in the end", http.StatusOK, "")
}

// keyWith creates an access key with the given permissions on a bucket.
func keyWith(t *testing.T, s *harness.Server, bucket string, r rights) (id, secret string) {
	t.Helper()
	var key struct{ AccessKeyID, SecretAccessKey string }
	s.AdminCall("POST", "/v2/CreateKey", map[string]any{}, &key)
	var info struct{ ID string }
	s.AdminCall("GET", "/v2/GetBucketInfo?globalAlias="+bucket, nil, &info)
	s.AdminCall("POST", "/v2/AllowBucketKey", map[string]any{"bucketId": info.ID, "accessKeyId": key.AccessKeyID,
		"permissions": map[string]bool{"read": r.Read, "write": r.Write, "owner": r.Owner}}, nil)
	return key.AccessKeyID, key.SecretAccessKey
}
