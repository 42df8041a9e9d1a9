package remote

import (
	"bytes"
	"errors"
	"html"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Listings are parsed by hand, because encoding/xml would take ten times as long for a page as all
// other work that the source and the target do for that page.

var errListing = errors.New("the listing cannot be read")

// page is a page of objects or versions, in the order of the response.
type page struct {
	versions []Version
	more     bool
	// token, nextKey and nextVersion are where the next page begins.
	token, nextKey, nextVersion string
	root                        string
	// The flag `encoded` is set if keys are URL-encoded. The flag `ends` is set if the response has
	// an IsTruncated element.
	encoded, ends bool
}

// parsePage reads the response to ListObjectsV2 or ListObjectVersions.
func parsePage(text []byte) (p page, err error) {
	var one Version
	const root, entry, property, metadata = 1, 2, 3, 4
	err = elements(text, func(depth int, name, content string) (err error) {
		switch {
		case depth == root && strings.HasPrefix(name, "List"):
			p.root = name
			return p.decode()
		case depth == entry && (name == "Contents" || name == "Version" || name == "DeleteMarker"):
			one.Marker, one.Latest = name == "DeleteMarker", one.Latest || name == "Contents"
			p.versions = append(p.versions, one)
			one = Version{}
		case depth == entry:
			err = p.set(name, content)
		case depth == property:
			err = one.set(name, content)
		case depth == metadata:
			err = one.setMetadata(name, content)
		}
		return err
	})
	if err == nil && (p.root == "" || !p.ends) { // such as an error page
		err = errListing
	}
	return p, err
}

func (p *page) set(name, content string) (err error) {
	switch name {
	case "IsTruncated":
		p.more, err = strconv.ParseBool(content)
		p.ends = true
	case "EncodingType":
		p.encoded = content == "url"
	case "NextContinuationToken":
		p.token = content
	case "NextKeyMarker":
		p.nextKey = content
	case "NextVersionIdMarker":
		p.nextVersion = content
	}
	return err
}

func (v *Version) set(name, content string) (err error) {
	switch name {
	case "Key":
		v.Key = content
	case "VersionId":
		v.ID = content
	case "IsLatest":
		v.Latest = content == "true"
	case "ETag":
		v.ETag = bare(content)
	case "Size":
		v.Size, err = strconv.ParseInt(content, 10, 64)
	case "LastModified":
		v.Modified, err = time.Parse(time.RFC3339, content)
	case "UserMetadata":
		v.listed()
	case "UserTags":
		v.listed().Tags = content
	case "HasLock", "Internal": // MinIO has added the latter after it began to list tags
		v.listed().HasLock = true
	}
	return err
}

// setMetadata reads a child of the element UserMetadata.
func (v *Version) setMetadata(name, content string) (err error) {
	switch {
	case content == "": // MinIO keeps the entries of a removed retention
	case strings.EqualFold(name, headerLockMode):
		v.listed().Lock.Mode = content
	case strings.EqualFold(name, headerLockUntil):
		v.listed().Lock.Until, err = time.Parse(time.RFC3339, content)
	case strings.EqualFold(name, headerLockHold):
		v.listed().Lock.Hold = content
	}
	return err
}

func (v *Version) listed() *Listed {
	if v.Listed == nil {
		v.Listed = &Listed{}
	}
	return v.Listed
}

// decode undoes the URL encoding of keys.
func (p *page) decode() (err error) {
	if !p.encoded {
		return nil
	}
	for i := range p.versions {
		if p.versions[i].Key, err = url.QueryUnescape(p.versions[i].Key); err != nil {
			return err
		}
	}
	p.nextKey, err = url.QueryUnescape(p.nextKey)
	return err
}

// elements calls the callback at the end of each element of an XML text. The callback gets the
// element's depth (1 for the root), name without a namespace prefix, and text.
func elements(text []byte, ended func(depth int, name, content string) error) error {
	depth, content := 0, ""
	for {
		before, rest, ok := bytes.Cut(text, []byte("<"))
		if !ok {
			break
		}
		if depth > 0 && len(before) > 0 {
			content += html.UnescapeString(string(before))
		}

		if data, ok := bytes.CutPrefix(rest, []byte("![CDATA[")); ok {
			var as []byte
			if as, text, ok = bytes.Cut(data, []byte("]]>")); !ok {
				return errListing
			}
			content += string(as)
			continue
		}

		end := ">"
		if bytes.HasPrefix(rest, []byte("!--")) {
			end = "-->"
		}

		tag, after, ok := bytes.Cut(rest, []byte(end))
		text = after
		if !ok || len(tag) == 0 {
			return errListing
		}
		if tag[0] == '?' || tag[0] == '!' {
			continue
		}

		opens, closes := tag[0] != '/', tag[0] == '/' || tag[len(tag)-1] == '/'
		if opens {
			depth, content = depth+1, ""
		}
		if closes {
			if err := ended(depth, local(tag), content); err != nil {
				return errors.Join(errListing, err)
			}
			depth, content = depth-1, ""
		}
	}

	if depth != 0 {
		return errListing
	}
	return nil
}

// local returns the element name in an XML tag, without namespace prefix and attributes.
func local(tag []byte) string {
	tag = bytes.Trim(tag, "/")
	if i := bytes.IndexAny(tag, " \t\r\n/"); i >= 0 {
		tag = tag[:i]
	}
	return string(tag[bytes.IndexByte(tag, ':')+1:])
}
