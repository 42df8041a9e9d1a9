package sigv4

import (
	"errors"
	"net/http"
)

// ErrHeadAsGet accompanies ErrSignatureDoesNotMatch. Its text is for the operator, since the client
// of a HEAD gets no body.
var ErrHeadAsGet = errors.New("the request was signed as HEAD and arrived as GET: a caching proxy changed it. Bypass the cache, or in nginx set proxy_cache_convert_head off")

// signedAsHead reports whether a GET has the signature of a HEAD. Such a request is still refused,
// because that signature must not release the content.
func (s *scratch) signedAsHead(r *Request, c *claim, key *signingKey) bool {
	head := *r
	head.Method = http.MethodHead
	return r.Method == http.MethodGet && s.matchesAny(&head, c, key)
}
