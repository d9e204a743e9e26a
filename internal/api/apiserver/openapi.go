package apiserver

import (
	"net/http"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
)

func openAPIRoutes() []route {
	return []route{handleFile(api.GetOpenAPI, getOpenAPI)}
}

func getOpenAPI(c *call, _ api.None) error {
	c.http.Response().Header().Set("Content-Type", api.JSON)
	http.ServeContent(c.http.Response(), c.http.Request(), "", time.Time{}, strings.NewReader(api.OpenAPI))
	return nil
}
