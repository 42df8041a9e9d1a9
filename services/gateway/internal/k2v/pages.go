package k2v

import (
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// cors is what lets pages of other origins see the answer, if the bucket has a rule
// for them: those are the rules that S3 follows.
func (c *call) cors() []httpd.Field {
	b := c.at
	if b == nil { // not admitted: the one that the name stands for
		var k *catalog.Key
		if c.id != nil {
			k = c.view.Key(c.id.KeyID)
		}
		b = c.view.Resolve(k, c.bucket)
	}
	return webapi.CORS(b, c.req)
}

// preflight answers as Garage does where there is no bucket of that name: it may be one
// that only a key knows, and browsers do not sign this question.
func (a *API) preflight(c *call) (*httpd.Response, error) {
	known, err := access.Decide(c.ctx, a.Source(), &c.view, func(v access.Directory) (bool, error) {
		b := v.Resolve(nil, c.bucket)
		if b == nil {
			return false, nil
		}
		return true, webapi.Preflight(b, c.req)
	})
	if err != nil {
		return nil, err
	}
	out := response(c.req, http.StatusOK)
	if !known {
		for _, name := range []string{"Origin", "Methods", "Headers"} {
			out.Header = append(out.Header, httpd.Field{Name: "Access-Control-Allow-" + name, Value: "*"})
		}
	}
	return out, nil
}
