package httpserve

import (
	"bufio"
	"io"
	"log/slog"
	"mime"
	"net/http"

	"github.com/labstack/echo/v4"
)

// Attach marks the response as a file to save under a name.
func Attach(c echo.Context, name string) {
	c.Response().Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
}

// Stream sends a file while write produces it. An error before the first 64 KiB is returned. A later
// one is logged and cuts the file short, so the format must show whether a file is complete.
func Stream(c echo.Context, log *slog.Logger, name, mediaType string, write func(io.Writer) error) error {
	ExtendDeadline(c, TransferTimeout)
	w := bufio.NewWriterSize(attachment{c, name, mediaType}, 64<<10)
	err := write(w)
	if err == nil {
		err = w.Flush()
	}
	if err != nil && c.Response().Committed {
		log.Warn("a download was cut off", "file", name, "error", err)
		return nil
	}
	return err
}

// An attachment sends the header of the response with its first bytes.
type attachment struct {
	c               echo.Context
	name, mediaType string
}

func (a attachment) Write(b []byte) (int, error) {
	r := a.c.Response()
	if !r.Committed {
		Attach(a.c, a.name)
		r.Header().Set("Content-Type", a.mediaType)
		r.WriteHeader(http.StatusOK)
	}
	return r.Write(b)
}
