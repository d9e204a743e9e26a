package webconf

import (
	"bufio"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/labstack/echo/v4"
)

const uploadScript = "upload.js"

// uploaded is a file that was taken in: where to see it, and what is said of it there and in a list of several.
type uploaded struct {
	path, note, line string
	staged           *coverage.Staged // nil for a receipt
}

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
	if u.staged != nil && c.QueryParam("to") == "receivers" && c.via == nil {
		return c.passOn(*u.staged)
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
	part, err := c.streamedFile()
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
			fmt.Sprintf("receipt of %s for %s of slot %s", r.Node, words.Plural(len(r.Keys), "key"), r.Slot), nil}, nil
	}
	s, err := c.m.Sync.Stage(ctx, c.actor, file)
	if err != nil {
		return uploaded{}, err
	}
	h := s.Header
	return uploaded{paths.Package(s.SHA256), "The package has been uploaded. Its signature and contents are exactly as " + h.Source + " created them.",
		fmt.Sprintf("%s of slot %s from %s for %s", words.Plural(h.Keys, "key"), h.Slot, h.Source, words.And(h.Receivers)), &s}, nil
}

// streamedFile returns the file of a form that is too large for memory.
func (c *call) streamedFile() (*multipart.Part, error) {
	for part, err := range httpserve.Parts(c) {
		if err != nil || part.FormName() == "package" && part.FileName() != "" {
			return part, err
		}
	}
	return nil, httperr.Invalid("Choose the file to upload.")
}

// parseForm reads a small form: its fields into the request's PostForm, and its files into c.files.
func (c *call) parseForm() error {
	if _, err := httpserve.BufferBody(c); err != nil {
		return err
	}
	r := c.Request()
	if r.ParseForm() != nil {
		return httpserve.ErrMalformed
	}
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != echo.MIMEMultipartForm {
		return nil
	}
	c.files = map[string][]byte{}
	for part, err := range httpserve.Parts(c) {
		if err != nil {
			return err
		}
		switch content, err := io.ReadAll(part); {
		case err != nil:
			return httpserve.ErrMalformed
		case part.FileName() == "":
			r.PostForm.Add(part.FormName(), string(content))
		case c.files[part.FormName()] == nil:
			c.files[part.FormName()] = content
		}
	}
	return nil
}

// fileOrText returns the file of a form or, if none was chosen, the text in a field. A confirmation or an approval repeats a file as text.
func (c *call) fileOrText(f *form, field string) []byte {
	if file := c.files["file"]; file != nil {
		return file
	}
	return []byte(f.text(field))
}
