package minioapi

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// problem is an error as MinIO's clients read it.
type problem struct {
	Code, Message string
}

type code struct {
	status int
	name   string
}

// specific says what errors are about, general of which kind they are.
var (
	specific = []struct {
		about error
		code
	}{
		{catalog.ErrNoSuchKey, code{http.StatusNotFound, "XMinioAdminNoSuchUser"}},
		{catalog.ErrNoSuchGroup, code{http.StatusNotFound, "XMinioAdminNoSuchGroup"}},
		{catalog.ErrNoSuchPolicy, code{http.StatusNotFound, "XMinioAdminNoSuchPolicy"}},
		{catalog.ErrNoSuchBucket, code{http.StatusNotFound, "NoSuchBucket"}},
	}
	general = map[fault.Kind]code{
		fault.NotFound:       {http.StatusNotFound, "XMinioAdminNoSuchAccessKey"},
		fault.AlreadyExists:  {http.StatusConflict, "XMinioAdminAlreadyExists"},
		fault.Invalid:        {http.StatusBadRequest, "XMinioAdminInvalidArgument"},
		fault.Conflict:       {http.StatusConflict, "XMinioAdminConflict"},
		fault.NotEmpty:       {http.StatusBadRequest, "XMinioAdminGroupNotEmpty"},
		fault.Denied:         {http.StatusForbidden, "AccessDenied"},
		fault.NotImplemented: {http.StatusNotImplemented, "NotImplemented"},
		fault.Unavailable:    {http.StatusServiceUnavailable, "XMinioServerNotInitialized"},
		fault.Indeterminate:  {http.StatusServiceUnavailable, "XMinioServerNotInitialized"},
	}
)

// describe words an error for the client.
func describe(err error) (status int, p problem) {
	if wrong, ok := errors.AsType[*policy.Error](err); ok {
		return http.StatusBadRequest, problem{"MalformedPolicy", wrong.Error()}
	}
	c, known := general[fault.KindOf(err)]
	if !known {
		c = code{http.StatusInternalServerError, "InternalError"}
	}
	for _, s := range specific {
		if errors.Is(err, s.about) {
			c = s.code
			break
		}
	}
	if c.status == http.StatusInternalServerError {
		return c.status, problem{c.name, "Something went wrong here: see the log of the server."}
	}
	return c.status, problem{c.name, sentence(err)}
}

// sentence is what an error says, without the kind that begins it.
func sentence(err error) string {
	text := err.Error()
	if f, ok := errors.AsType[*fault.Error](err); ok {
		text = cmp.Or(f.Msg, text)
		if f.Err != nil && f.Msg != "" {
			text = f.Err.Error() + ": " + f.Msg
		}
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
