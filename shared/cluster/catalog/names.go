package catalog

import (
	"errors"
	"net/netip"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/fault"
)

// What an error is about, where its kind alone does not say. They are wrapped
// in a *fault.Error; test with errors.Is.
var (
	ErrNoSuchBucket      = errors.New("no such bucket")
	ErrNoSuchKey         = errors.New("no such access key")
	ErrNoSuchToken       = errors.New("no such admin token")
	ErrNameTaken         = errors.New("bucket name is taken")
	ErrKeyExists         = errors.New("access key exists")
	ErrInvalidBucketName = errors.New("invalid bucket name")
)

var (
	bucketName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$`)
	regionName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)
)

// ValidBucketName reports why name may not name a bucket, nil when it may: the
// rules of S3 for general purpose buckets, an address excluded.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html
func ValidBucketName(name string) error {
	if why := badBucketName(name); why != "" {
		return fault.Wrap(fault.Invalid, ErrInvalidBucketName, "%s", why)
	}
	return nil
}

func badBucketName(name string) string {
	if len(name) < 3 || len(name) > 63 {
		return "a bucket name has 3 to 63 characters"
	}
	if !bucketName.MatchString(name) {
		return "a bucket name has lower case letters, digits, dots and hyphens, begins and ends each label with a letter or digit, and no two dots in a row"
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return "a bucket name may not look like an IP address"
	}
	for _, p := range []string{"xn--", "sthree-", "amzn-s3-demo-"} {
		if strings.HasPrefix(name, p) {
			return "a bucket name may not begin with " + p
		}
	}
	for _, s := range []string{"-s3alias", "--ol-s3", ".mrap", "--x-s3", "--table-s3"} {
		if strings.HasSuffix(name, s) {
			return "a bucket name may not end with " + s
		}
	}
	return ""
}

// ValidRegion reports why name may not name a region, nil when it may. Clients
// sign it between slashes and send it in headers and documents.
func ValidRegion(name string) error {
	if !regionName.MatchString(name) {
		return fault.New(fault.Invalid, "a region has 1 to 63 letters, digits, dots, hyphens and underscores, and begins with a letter or digit")
	}
	return nil
}

// maxNameBytes bounds access key ids and the names of groups and policies.
const maxNameBytes = 128

// ValidKeyID reports why id may not be an access key id, nil when it may.
func ValidKeyID(id string) error {
	if len(id) < 8 || len(id) > maxNameBytes || !PlainName(id) {
		return fault.New(fault.Invalid, "an access key id has 8 to %d letters, digits, dots, hyphens and underscores; no dot first, last or after a dot", maxNameBytes)
	}
	return nil
}

// ValidOwnerID is ValidKeyID for the owner's key and for MinIO's users, which have names such as
// "admin" and "anna@example.org". A comma or an equals sign would break the Authorization header.
func ValidOwnerID(id string) error {
	if len(id) < 3 || !printableName(id) || strings.ContainsAny(id, ",=") {
		return fault.New(fault.Invalid, "a user name has 3 to %d bytes of printable characters, no comma or equals sign, and no space first or last", maxNameBytes)
	}
	return nil
}

// PlainName reports whether name consists of letters, digits, hyphens and underscores, with single
// dots between them. Other names need the feature level MinIO.
func PlainName(name string) bool {
	afterDot := true
	for _, c := range []byte(name) {
		word := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_'
		if !word && (c != '.' || afterDot) {
			return false
		}
		afterDot = !word
	}
	return !afterDot
}

func printableName(name string) bool {
	return name != "" && len(name) <= maxNameBytes && printable(name) && strings.TrimSpace(name) == name
}

func printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// SealedPrefix begins a stored secret that is encrypted, and therefore no secret in plaintext.
const SealedPrefix = "sealed "

// ValidSecret reports why secret may not be a secret key, nil when it may.
func ValidSecret(secret string) error {
	switch {
	case len(secret) < 8 || len(secret) > 256:
		return fault.New(fault.Invalid, "a secret key has 8 to 256 characters")
	case !printable(secret):
		return fault.New(fault.Invalid, "a secret key has printable characters only")
	case strings.HasPrefix(secret, SealedPrefix):
		return fault.New(fault.Invalid, "a secret key may not begin with %q", SealedPrefix)
	}
	return nil
}

// NoSuchKey is the error for an access key that does not exist.
func NoSuchKey(id string) error { return fault.Wrap(fault.NotFound, ErrNoSuchKey, "%q", id) }

// NoSuchBucket is the error for a bucket, by id or name, that does not exist.
func NoSuchBucket(name string) error { return fault.Wrap(fault.NotFound, ErrNoSuchBucket, "%s", name) }

// NoSuchToken is the error for an admin token that does not exist.
func NoSuchToken(id string) error { return fault.Wrap(fault.NotFound, ErrNoSuchToken, "%q", id) }
