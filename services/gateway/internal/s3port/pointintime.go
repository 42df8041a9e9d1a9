package s3port

import (
	"context"
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/forward"
	"hangar.example/hangar.git/shared/rows/events"
)

// pointInTimeEdge rewinds and clones buckets for admin processes, and passes other requests on.
type pointInTimeEdge struct {
	forwardedEdge
	g *Port
}

// Serve implements httpd.Handler.
func (e pointInTimeEdge) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	if r.Host != forward.Host || !e.Secret.IsCall(r.Header(forward.Header), r.RawQuery) {
		return e.forwardedEdge.Serve(ctx, r)
	}
	body, err := forward.ServeCall(ctx, r.RawQuery, e.g.pointInTime)
	if err != nil {
		return &httpd.Response{Status: http.StatusInternalServerError, Body: []byte(err.Error())}
	}
	return e.addReceipt(r, &httpd.Response{Status: http.StatusOK, Body: body})
}

func (g *Port) pointInTime(ctx context.Context, r pointintime.Request) (pointintime.Page, error) {
	if err := g.Fresh(ctx); err != nil { // a clone has only just been created
		return pointintime.Page{}, err
	}
	b := g.View().Bucket(r.Bucket)
	if b == nil {
		return pointintime.Page{}, catalog.NoSuchBucket(r.Bucket.String())
	}

	by := objects.Internal()
	by.Occasion = &events.Occasion{Event: events.Copy}
	return g.Store.Session(by).PointInTime(ctx, r, b.HistoryStart)
}
