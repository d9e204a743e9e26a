package webconf

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/sys/errs"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A package for all its receivers makes the requests that a person would make on each: upload, preview and import. So each receiver
// verifies the file and authorizes the person itself.

// previewParam asks another node to add a receiverPreview to the page of a package.
const previewParam = "preview"

// passOn uploads a package to its other receivers, and leads to their previews.
func (c *call) passOn(s coverage.Staged) error {
	if err := c.authorize(cluster.MaySynchronize, s.Header.Slot); err != nil {
		return err
	}
	for _, node := range s.Header.Receivers {
		if node == c.m.Name() {
			continue
		}
		c.patience(uploadTime)
		answer, err := c.uploadTo(node, s)
		if r := forward.ResultOf(node, answer, err); r.Outcome != forward.Done {
			c.warn("The upload to " + node + " has not succeeded. " + c.reason(r))
		}
	}
	return c.done(paths.Package(s.SHA256)+"/receivers", "The package has been uploaded. Check the preview before you import it.")
}

func (c *call) uploadTo(node string, s coverage.Staged) (forward.Answer, error) {
	file, err := c.m.Sync.File(s)
	if err != nil {
		return forward.Answer{}, acts.Refuse("%s cannot read the stored file: upload it again", c.m.Name())
	}
	defer file.Close()
	var frame bytes.Buffer // writing to it cannot fail
	form := multipart.NewWriter(&frame)
	_, _ = form.CreateFormFile("package", s.Name())
	head := int64(frame.Len())
	_ = form.Close()
	return c.askNode(node, forward.Request{Method: http.MethodPost, URI: "/sync/uploads", ContentType: form.FormDataContentType()},
		io.MultiReader(io.LimitReader(&frame, head), file, &frame))
}

// reason says why a node has not done what it was asked.
func (c *call) reason(r forward.Result) string {
	return words.Sentence(strings.Join(newResultRow(c.glance(), r, "/").Lines, " "))
}

type receiversView struct {
	Row       coverage.PackageView
	Receivers []receiverPreview
	Nodes     nodeChoice
	CanImport bool
}

// A receiverPreview is what an import would do on a node. Only that node can open the package and tell.
type receiverPreview struct {
	Node    string           `json:"-"`
	Missing bool             `json:"missing"` // it is not known to have the file
	Preview *keysync.Preview `json:"preview"`
	Problem string           `json:"problem"` // why there is no preview
}

func (v packageView) ofReceiver() receiverPreview {
	return receiverPreview{v.Node, !v.Row.Here, v.Preview, v.Problem}
}

func (c *call) previewOn(node, digest string) receiverPreview {
	c.patience(uploadTime)
	p := receiverPreview{Node: node}
	answer, err := c.askNode(node, forward.Request{Method: http.MethodGet, URI: paths.Package(digest) + "?" + previewParam}, nil)
	if answer.Page == nil {
		p.Missing, p.Problem = true, c.reason(forward.ResultOf(node, answer, err))
	} else if json.Unmarshal(answer.JSON, &p) != nil {
		p.Problem = "This node runs an older version. Import the package on its own page."
	}
	return p
}

func receiversPage(c *call) error {
	own, err := newPackageView(c)
	if err != nil {
		return err
	}
	v, offers := receiversView{Row: own.Row}, map[string]nodeOffer{}
	for _, node := range own.Row.Receivers {
		p := own.ofReceiver()
		if node != own.Node {
			p = c.previewOn(node, own.Row.SHA256)
		}
		if v.Receivers = append(v.Receivers, p); (packageView{Preview: p.Preview}).CanImport() {
			v.CanImport, offers[node] = true, nodeOffer{Selected: true}
		}
	}
	v.Nodes = c.chooseNodes("import", func(node string) nodeOffer { return cmp.Or(offers[node], nodeOffer{Omit: true}) })
	return c.show(page{Name: "receivers", Title: "Import preview for slot " + own.Row.Slot, Nav: "/sync", Data: v})
}

// awaitImport answers when an import has ended, because a form for several nodes must not call a job done that has only begun.
func (c *call) awaitImport(started *acts.Job) error {
	c.patience(uploadTime)
	job, err := c.m.Jobs.Wait(c.Request().Context(), started)
	switch {
	case job.State == acts.JobRunning:
		return fmt.Errorf("waiting for the import: %w", context.DeadlineExceeded)
	case err != nil && job.Report != nil: // not a refusal: some keys may have arrived
		return errs.Mark(errs.ErrUnavailable, "%s", job.Error)
	case err != nil:
		return err
	}
	if job.Report.Unkept != "" {
		c.warn(c.m.Name() + " " + words.Stopped(job.Report.Unkept))
	}
	for _, r := range job.Report.Restarts {
		if !r.OK {
			c.warn(fmt.Sprintf("The restart of %s has not succeeded: %s", r.App, words.Stopped(r.Detail)))
		}
	}
	return c.done(paths.Slot(job.Report.Slot), "The package has been imported on "+c.m.Name()+".")
}
