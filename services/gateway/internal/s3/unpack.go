package s3

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"io"
	"log/slog"
	"maps"
	"mime"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/gateway/internal/archive"
	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/object"
)

// The headers with which MinIO's clients upload many objects as one tar archive.
const (
	hdrUnpack       = "x-amz-meta-snowball-auto-extract"
	unpackOptions   = "x-amz-meta-minio-snowball-"
	hdrUnpackPrefix = unpackOptions + "prefix"
	hdrNoFolders    = unpackOptions + "ignore-dirs"
	hdrIgnoreErrors = unpackOptions + "ignore-errors"
)

const (
	// maxBufferedArchive is the size of the largest archive that is read completely before any of its
	// files is stored.
	maxBufferedArchive = 32 << 20
	// Files of up to smallFile bytes are stored concurrently, with at most smallFileCount files in
	// flight.
	smallFile      = 64 << 10
	smallFileCount = 16
	// maxPendingFiles is the number of files after which the extraction of an archive waits for the
	// writes in flight.
	maxPendingFiles = 1000
	// maxLoggedFiles is the maximum number of skipped files that are logged for one archive.
	maxLoggedFiles = 10
	// maxNameBytes bounds the total length of the object keys in an archive, which stay in memory for
	// the audit log.
	maxNameBytes = 16 << 20
)

// unpacks reports whether the body is an archive of many objects.
func (r *request) unpacks() bool { return strings.EqualFold(r.header(hdrUnpack), "true") }

// extraction stores the files of one archive as objects.
type extraction struct {
	*call
	headers      sigv4.Headers // applied to every object
	prefix       string
	ignoreErrors bool
	work         errgroup.Group
	writing      map[string]bool // keys that are being written
	skipped      atomic.Int64    // files that failed while errors are ignored
}

// unpack stores the files of a tar archive as objects. Each file is authorized like a separate PUT.
func (a *API) unpack(c *call) (*httpd.Response, error) {
	if cond, err := c.writeConditions(); err != nil || cond != (objects.WriteConditions{}) {
		return nil, errors.Join(err, fail(notImplemented, "Conditions on an archive that is to be unpacked are not implemented."))
	}

	leave, ok := archive.Enter(c.ctx)
	if !ok {
		return nil, fail(slowDown, "")
	}
	defer leave()

	body, err := c.body(maxPutBytes)
	if err != nil {
		return nil, err
	}

	from, err := c.bufferArchive(body)
	if err != nil {
		return nil, err
	}

	u := &extraction{call: c, ignoreErrors: strings.EqualFold(c.header(hdrIgnoreErrors), "true"), writing: map[string]bool{}}
	u.prefix = strings.Trim(c.header(hdrUnpackPrefix), "/")
	if u.prefix != "" {
		u.prefix += "/"
	}

	u.headers = slices.DeleteFunc(slices.Clone(c.headers), func(h sigv4.Header) bool { return isArchiveHeader(h.Name) })
	u.work.SetLimit(smallFileCount)
	err = u.storeFiles(from)
	err = cmp.Or(err, u.work.Wait())
	if n := u.skipped.Load(); n > maxLoggedFiles {
		a.Log.WarnContext(c.ctx, "more files of an archive were not stored", "request", c.req.ID, "files", n-maxLoggedFiles)
	}
	if err == nil { // the body may continue after the archive, and is verified only at its end
		_, err = io.Copy(io.Discard, body)
	}
	if err != nil {
		return nil, err
	}

	resp := c.response(http.StatusOK, 1)
	sum := body.MD5()
	resp.Set(hdrETag, quote(hex.EncodeToString(sum[:])))
	return resp, nil
}

// bufferArchive reads a small archive completely, so that nothing is stored if its verification
// fails. A larger archive is streamed, unless its payload is signed. A large archive with a signed
// payload is rejected, because its files would be stored before the signature could reveal
// tampering.
func (c *caller) bufferArchive(body *content.Body) (io.Reader, error) {
	size := body.Size()
	if size >= 0 && size <= maxBufferedArchive {
		var held net.Buffers // in pieces, so that memory grows only with the bytes received
		for {
			piece, err := io.ReadAll(io.LimitReader(body, 1<<20))
			if err != nil || len(piece) == 0 {
				return &held, err
			}
			held = append(held, piece)
		}
	}

	if c.identity.Payload.Proven() {
		return nil, failWith(entityTooLarge, "An archive to be unpacked is limited to 32 MiB when its payload is signed, as it is without TLS. Send several smaller archives, or use HTTPS.")
	}
	return body, nil
}

// isArchiveHeader reports whether a header describes the archive itself and not the objects in it.
func isArchiveHeader(name string) bool {
	name = strings.ToLower(name)
	return name == hdrUnpack || strings.HasPrefix(name, unpackOptions) || strings.HasPrefix(name, sumPrefix) ||
		slices.Contains([]string{"content-type", "content-encoding", "content-md5", "content-length", "x-amz-sdk-checksum-algorithm", "x-amz-trailer"}, name)
}

func (u *extraction) storeFiles(from io.Reader) error {
	files, err := archive.Open(u.ctx, from)
	if err != nil {
		return err
	}
	defer files.Close()

	folders := !strings.EqualFold(u.header(hdrNoFolders), "true")
	nameBytes := 0
	for {
		f, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		nameBytes += min(len(u.prefix)+len(f.Name), object.MaxKeyBytes)
		if nameBytes > maxNameBytes {
			return fail(invalidArgument, "The names in an archive may have %d MiB together: send several.", maxNameBytes>>20)
		}
		if strings.HasSuffix(f.Name, "/") && !folders {
			continue
		}
		if err := u.storeFile(f); err != nil {
			return err
		}
	}
}

// storeFile stores one file. A small file is stored in the background while the next ones are read.
func (u *extraction) storeFile(f *archive.File) error {
	key := u.prefix + f.Name
	if len(key) > object.MaxKeyBytes {
		return u.recordResult(strings.Clone(key[:object.MaxKeyBytes]), longKey(key))
	}
	if u.writing[key] || len(u.writing) >= maxPendingFiles { // of two files with the same name, the later one wins
		if err := u.work.Wait(); err != nil {
			return err
		}
		clear(u.writing)
	}

	u.writing[key] = true
	if f.Size > smallFile {
		return u.recordResult(key, u.put(key, f, f))
	}

	data := make([]byte, f.Size)
	if _, err := io.ReadFull(f, data); err != nil {
		return err
	}
	u.work.Go(func() error { return u.recordResult(key, u.put(key, f, bytes.NewReader(data))) })
	return nil
}

// recordResult records a file's result for the audit log. It returns err, unless the client asked
// to ignore errors.
func (u *extraction) recordResult(key string, err error) error {
	u.batch.add(key, "", err)
	if err == nil || !u.ignoreErrors {
		return err
	}
	if u.skipped.Add(1) <= maxLoggedFiles {
		u.api.Log.LogAttrs(u.ctx, slog.LevelWarn, "skipped a file of an archive, as the client asked to ignore errors",
			slog.String("request", u.req.ID), slog.String("key", key), slog.Any("error", err))
	}
	return nil
}

// fileCall returns the PUT request that is equivalent to one file of an archive. The request has
// the headers of the archive's upload, followed by the file's own headers.
func (u *extraction) fileCall(key string, f *archive.File) (*call, error) {
	if !utf8.ValidString(key) {
		return nil, fail(invalidArgument, "The key must be UTF-8.")
	}

	file := &request{ctx: u.ctx, req: u.req, view: u.view, route: u.route, at: target{u.at.bucket, key}, headers: slices.Clone(u.headers)}
	one := &call{caller: &caller{request: file, api: u.api, identity: u.identity, key: u.key, facts: u.facts}, bucket: u.bucket}
	for _, name := range slices.Sorted(maps.Keys(f.Headers)) {
		h := sigv4.Header{Name: name, Value: f.Headers[name]}
		if !h.HasPrefix(metaPrefix) && !noControl(h.Value) { // user metadata is encoded in responses
			return nil, badArgument(name, "", "The value holds control characters.")
		}
		one.headers = append(one.headers, h)
	}

	if kind := mime.TypeByExtension(path.Ext(key)); kind != "" && one.header("Content-Type") == "" { // as MinIO does
		one.headers = append(one.headers, sigv4.Header{Name: "Content-Type", Value: kind})
	}
	if one.replicates() {
		return nil, fail(invalidRequest, "A file of an archive cannot be a replica.")
	}

	one.resource = one.newResource(u.admission.Part())
	if err := one.parseClientKeys(); err != nil {
		return nil, err
	}
	return one, u.api.refuseUnbuilt(u.bucket, one.headers)
}

// put authorizes and stores one file.
func (u *extraction) put(key string, f *archive.File, from io.Reader) error {
	one, err := u.fileCall(key, f)
	if err != nil {
		return err
	}

	right := one.resource.admission
	acts := append([]access.Act{one.resource.act(putAction, access.Write)}, one.impliedActs()...)
	if err := right.Object(u.ctx, acts...); err != nil {
		return err
	}

	in, err := one.putInput()
	if err != nil {
		return err
	}
	if !u.identity.Payload.Proven() {
		if err := u.checkLockChecksum(&in.Attributes); err != nil {
			return err
		}
	}

	in.Body, err = content.New(content.Source{Reader: from, Length: f.Size, Limit: maxPutBytes})
	if err != nil {
		return err
	}

	info, err := u.storeUnder(right).Put(u.ctx, in)
	u.recordEncryption(info.Sealed, info.Metadata.KeyName)
	return err
}
