package webconf

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/labstack/echo/v4"
)

const uploadScript = "upload.js"

// uploaded is a file that was taken in: where to see it, and what is said of it there and in a list of several.
type uploaded struct{ path, note, line string }

// uploadFile takes in a package from a form, or a receipt that was carried here. A package goes from the network to
// disk and is checked on the way; nothing of it is held here.
func uploadFile(c *call) error {
	c.patience(uploadTime)
	u, err := c.upload()
	if err != nil {
		httpserve.DrainBody(c)
	}
	if c.Request().Header.Get("Accept") == "application/json" {
		return c.tellScript(u, err)
	}
	if err == nil {
		return c.done(u.path, u.note)
	}
	f := &form{Name: "upload", status: http.StatusUnprocessableEntity}
	return c.again(f, "package", err, showSync)
}

// tellScript answers the script of the form, which sends several files and shows what became of each.
func (c *call) tellScript(u uploaded, err error) error {
	if err != nil {
		v := c.settle(err)
		return c.JSON(v.Status, map[string]string{"error": words.Sentence(v.Message)})
	}
	return c.JSON(http.StatusOK, map[string]string{"path": u.path, "text": u.line})
}

func (c *call) upload() (uploaded, error) {
	part, err := filePart(c.Request())
	if err != nil {
		return uploaded{}, err
	}
	defer part.Close()
	file := bufio.NewReader(part)
	ctx := c.Request().Context()
	if keysync.IsReceipt(file) {
		r, err := c.m.Sync.BringReceipt(ctx, c.actor, file)
		if err != nil {
			return uploaded{}, err
		}
		return uploaded{paths.Receipt(r.Package, r.Node), "The receipt has been uploaded. It is signed by " + r.Node + ", and the cluster has recorded it.",
			fmt.Sprintf("receipt of %s for %s of slot %s", r.Node, words.Plural(len(r.Keys), "key"), r.Slot)}, nil
	}
	s, err := c.m.Sync.Stage(ctx, c.actor, file)
	if err != nil {
		return uploaded{}, err
	}
	h := s.Header
	return uploaded{paths.Package(s.SHA256), "The package has been uploaded. Its signature and contents are exactly as " + h.Source + " created them.",
		fmt.Sprintf("%s of slot %s from %s for %s", words.Plural(h.Keys, "key"), h.Slot, h.Source, words.And(h.Receivers))}, nil
}

// filePart finds the file in a multipart form.
func filePart(r *http.Request) (*multipart.Part, error) {
	parts, err := r.MultipartReader()
	if err != nil {
		return nil, echo.NewHTTPError(http.StatusBadRequest, "the form does not contain a file")
	}
	for {
		part, err := parts.NextPart()
		switch {
		case errors.Is(err, io.EOF):
			return nil, httperr.Invalid("Choose the file to upload.")
		case err != nil:
			return nil, echo.NewHTTPError(http.StatusBadRequest, "the form data is malformed")
		case part.FormName() == "package" && part.FileName() == "":
			return nil, httperr.Invalid("Choose the file to upload.")
		case part.FormName() == "package":
			return part, nil
		}
		part.Close()
	}
}
