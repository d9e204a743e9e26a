package httpserve

import (
	"context"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/syncpkg"
)

// FindDrill returns the verified result of a drill and its JWS. It waits briefly for the node that has them.
func FindDrill(ctx context.Context, m *node.Member, id string) (d syncpkg.Drill, jws string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	d, jws, err = m.Restores.Drilled(ctx, id)
	if err != nil && httperr.Classify(err).Code == api.Internal {
		err = httperr.New(http.StatusServiceUnavailable, api.Unavailable, "the result cannot be shown now: %w", err)
	}
	return d, jws, err
}

// DrillFileName returns the name under which the signed result of a drill is downloaded.
func DrillFileName(d syncpkg.Drill) string {
	return "keyferry-drill-" + d.Node + "-" + d.Time.UTC().Format("20060102T150405Z") + ".jws"
}
