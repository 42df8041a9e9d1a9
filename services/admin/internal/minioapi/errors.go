package minioapi

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// errNoSuchTarget is the end of the error message for a new service account whose parent user does
// not exist.
var errNoSuchTarget = errors.New("does not exist")

// MinIO has two error messages for a missing service account.
var (
	errNoSuchAccount   = errors.New("no such service account")
	errNothingToDelete = errors.New("no such service account to delete")
)

// problem is the JSON error body that MinIO's clients expect.
type problem struct {
	Code, Message string
}

type code struct {
	status int
	name   string
}

// The table `specific` maps individual errors to MinIO's error codes. The table `general` maps all
// other errors by their fault kind.
var (
	specific = []struct {
		about error
		code
		// message, if set, is the exact error message that MinIO sends. Clients such as
		// terraform-provider-minio match on the message.
		message string
	}{
		{catalog.ErrNoSuchKey, code{http.StatusNotFound, "XMinioAdminNoSuchUser"}, "The specified user does not exist. (Specified user does not exist)"},
		{errNoSuchTarget, code{http.StatusNotFound, "XMinioAdminNoSuchUser"}, ""},
		{catalog.ErrNoSuchGroup, code{http.StatusNotFound, "XMinioAdminNoSuchGroup"}, "The specified group does not exist. (Specified group does not exist)"},
		{catalog.ErrNoSuchPolicy, code{http.StatusNotFound, "XMinioAdminNoSuchPolicy"}, "The canned policy does not exist. (Specified canned policy does not exist)"},
		{catalog.ErrNoSuchBucket, code{http.StatusNotFound, "NoSuchBucket"}, "The specified bucket does not exist"},
		{errNoSuchAccount, code{http.StatusNotFound, "XMinioInvalidIAMCredentials"}, "The specified service account is not found (Specified service account does not exist)"},
		{catalog.ErrKeyExists, code{http.StatusBadRequest, "XMinioIAMServiceAccountNotAllowed"}, "Specified service account action is not allowed: the service account access key is taken by another user"},
		{iam.ErrPolicyInUse, code{http.StatusBadRequest, "XMinioIAMPolicyInUse"}, "The policy cannot be removed, as it is in use"},
		{iam.ErrGroupNotEmpty, code{http.StatusBadRequest, "XMinioAdminGroupNotEmpty"}, "The specified group is not empty - cannot remove it. (Specified group is not empty - cannot remove it)"},
		{errNothingToDelete, code{http.StatusNotFound, "XMinioInvalidIAMCredentials"}, "The specified service account is not found"},
		{iam.ErrOwner, code{http.StatusForbidden, "XMinioInvalidIAMCredentials"}, ""},
	}
	general = map[fault.Kind]code{
		fault.NotFound:       {http.StatusNotFound, "XMinioAdminNoSuchAccessKey"},
		fault.AlreadyExists:  {http.StatusConflict, "XMinioAdminAlreadyExists"},
		fault.Invalid:        {http.StatusBadRequest, "XMinioAdminInvalidArgument"},
		fault.Conflict:       {http.StatusConflict, "XMinioAdminConflict"},
		fault.Denied:         {http.StatusForbidden, "AccessDenied"},
		fault.NotImplemented: {http.StatusNotImplemented, "NotImplemented"},
		fault.Unavailable:    {http.StatusServiceUnavailable, "XMinioServerNotInitialized"},
		fault.Indeterminate:  {http.StatusServiceUnavailable, "XMinioServerNotInitialized"},
	}
)

// describe converts an error to an HTTP status and a MinIO error body.
func describe(err error) (status int, p problem) {
	if wrong, ok := errors.AsType[*policy.Error](err); ok {
		return http.StatusBadRequest, problem{"XMinioMalformedIAMPolicy", wrong.Error()}
	}
	for _, s := range specific {
		if errors.Is(err, s.about) {
			return s.status, problem{s.name, cmp.Or(s.message, errorText(err))}
		}
	}
	if c, known := general[fault.KindOf(err)]; known {
		return c.status, problem{c.name, errorText(err)}
	}
	return http.StatusInternalServerError, problem{"InternalError", "Internal error: see the server's log."}
}

// errorText returns an error's message, capitalized and without the prefix that names its kind.
func errorText(err error) string {
	text := err.Error()
	if f, ok := errors.AsType[*fault.Error](err); ok {
		text = cmp.Or(f.Msg, text)
		if f.Err != nil && f.Msg != "" {
			text = f.Err.Error() + ": " + f.Msg
		}
	}
	return strings.ToUpper(text[:1]) + text[1:]
}
