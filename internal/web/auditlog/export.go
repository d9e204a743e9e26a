package auditlog

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/labstack/echo/v4"
)

// Export responds with the signed entries between two times, as a file. A zero time is no bound.
func Export(c echo.Context, log *slog.Logger, m *node.Member, actor cluster.Actor, since, until time.Time) error {
	name := fmt.Sprintf("audit_%s_%s.jsonl", m.Name(), time.Now().UTC().Format("20060102T150405Z"))
	return httpserve.Stream(c, log, name, api.ExportAudit.Produces, func(w io.Writer) error {
		return m.Trail.Export(c.Request().Context(), actor, w, since, until)
	})
}
