package keypages

import (
	"bufio"
	"fmt"
	"mime/multipart"
	"net/http"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// uploaded is a file that was taken in: where to see it, and what is said of it there and in a list of several.
type uploaded struct {
	path, note, line string
	staged           *coverage.Staged // nil for a receipt
}

// uploadFile takes in a package from a form, or a receipt that was carried here. A package goes from the network to
// disk and is checked on the way; nothing of it is held here.
func uploadFile(c *base.Call) error {
	c.ExtendDeadline(base.UploadTime)
	u, err := receiveUpload(c)
	if err != nil {
		httpserve.DrainBody(c)
	}
	if c.Request().Header.Get("Accept") == "application/json" {
		return tellScript(c, u, err)
	}
	if u.staged != nil && c.QueryParam("to") == "receivers" && c.Via == nil {
		return passOn(c, *u.staged)
	}
	if err == nil {
		return c.Done(u.path, u.note)
	}
	f := &base.Form{Name: "upload", Status: http.StatusUnprocessableEntity}
	return c.ShowAgain(f, "package", err, showSync)
}

// tellScript answers the script of the form, which sends several files and shows what became of each.
func tellScript(c *base.Call, u uploaded, err error) error {
	if err != nil {
		v := c.Explain(err)
		return c.JSON(v.Status, map[string]string{"error": words.Sentence(v.Message)})
	}
	return c.JSON(http.StatusOK, map[string]string{"path": u.path, "text": u.line})
}

func receiveUpload(c *base.Call) (uploaded, error) {
	part, err := streamedFile(c)
	if err != nil {
		return uploaded{}, err
	}
	defer part.Close()
	file := bufio.NewReader(part)
	ctx := c.Request().Context()
	if keysync.IsReceipt(file) {
		r, err := c.Member.Sync.BringReceipt(ctx, c.Caller(), file)
		if err != nil {
			return uploaded{}, err
		}
		return uploaded{paths.Receipt(r.Package, r.Node), "The receipt has been uploaded. It is signed by " + r.Node + ", and the cluster has recorded it.",
			fmt.Sprintf("receipt of %s for %s of slot %s", r.Node, words.Plural(len(r.Keys), "key"), r.Slot), nil}, nil
	}
	s, err := c.Member.Sync.Stage(ctx, c.Actor, file)
	if err != nil {
		return uploaded{}, err
	}
	h := s.Header
	return uploaded{paths.Package(s.SHA256), "The package has been uploaded. Its signature and contents are exactly as " + h.Source + " created them.",
		fmt.Sprintf("%s of slot %s from %s for %s", words.Plural(h.Keys, "key"), h.Slot, h.Source, words.And(h.Receivers)), &s}, nil
}

// streamedFile returns the file of a form that is too large for memory.
func streamedFile(c *base.Call) (*multipart.Part, error) {
	for part, err := range httpserve.Parts(c) {
		if err != nil || part.FormName() == "package" && part.FileName() != "" {
			return part, err
		}
	}
	return nil, httperr.Invalid("Choose the file to upload.")
}
