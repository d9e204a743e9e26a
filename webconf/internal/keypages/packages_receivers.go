package keypages

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/forwardpages"
)

// A user can upload a package once, and import it on all the nodes that it is for, its receivers. This node then sends each receiver the
// requests that the user would make there: upload, preview and import. So each receiver verifies the file and authorizes the user itself.

// previewParam asks another node to add a receiverPreview to the page of a package.
const previewParam = "preview"

// passOn uploads a package to its other receivers, and leads to their previews.
func passOn(c *base.Call, s coverage.Staged) error {
	if err := c.Authorize(model.MaySynchronize, s.Header.Slot); err != nil {
		return err
	}

	others := slices.DeleteFunc(slices.Clone(s.Header.Receivers), func(node string) bool { return node == c.Member.Name() })
	results := c.AskInJob(acts.Upload, "slot/"+s.Header.Slot, others, func(job *base.Call, node string) (forward.Answer, error) {
		return uploadTo(job, node, s)
	})

	for _, r := range results {
		if r.Outcome != forward.Done {
			c.Warn("The upload to " + r.Node + " has not succeeded. " + failureReason(c, r))
		}
	}

	return c.Done(paths.Package(s.SHA256)+"/receivers", "The package has been uploaded. Check the preview before you import it.")
}

func uploadTo(c *base.Call, node string, s coverage.Staged) (forward.Answer, error) {
	file, err := c.Member.Sync.File(s)
	if err != nil {
		return forward.Answer{}, acts.Refuse("%s cannot read the stored file: upload it again", c.Member.Name())
	}
	defer file.Close()
	// The file is streamed between the opening and the closing part of the multipart body, which frame holds. Writing to frame cannot fail.
	var frame bytes.Buffer
	form := multipart.NewWriter(&frame)
	_, _ = form.CreateFormFile("package", s.Name())
	head := int64(frame.Len())
	_ = form.Close()
	return c.AskNode(node, forward.Request{Method: http.MethodPost, URI: "/sync/uploads", ContentType: form.FormDataContentType()},
		io.MultiReader(io.LimitReader(&frame, head), file, &frame))
}

// failureReason says why a node has not done what it was asked.
func failureReason(c *base.Call, r forward.Result) string {
	return words.Sentence(strings.Join(forwardpages.NewResultRow(c.Glance(), r, "/").Lines, " "))
}

// A ReceiversView is the data of the page that previews the import of a package on its receivers.
type ReceiversView struct {
	Row       coverage.PackageView
	Receivers []receiverPreview
	Nodes     base.NodeChoice
	CanImport bool
}

// A receiverPreview is what an import would do on a node. Only that node can open the package and tell.
type receiverPreview struct {
	Node    string           `json:"-"`
	Missing bool             `json:"missing"` // it is not known to have the file
	Preview *keysync.Preview `json:"preview"`
	Problem string           `json:"problem"` // why there is no preview
}

// OfReceiver returns the part of the view that says what an import would do on its node.
func (v PackageView) OfReceiver() receiverPreview {
	return receiverPreview{v.Node, !v.Row.Here, v.Preview, v.Problem}
}

func previewOn(c *base.Call, node, digest string) receiverPreview {
	c.ExtendDeadline(base.UploadTime)
	p := receiverPreview{Node: node}
	answer, err := c.AskNode(node, forward.Request{Method: http.MethodGet, URI: paths.Package(digest) + "?" + previewParam}, nil)
	if answer.Page == nil {
		p.Missing = true
		p.Problem = failureReason(c, forward.ResultOf(node, answer, err))
	} else if json.Unmarshal(answer.JSON, &p) != nil {
		p.Problem = "The answer of this node cannot be read. Import the package on its own page."
	}
	return p
}

func receiversPage(c *base.Call) error {
	own, err := newPackageView(c)
	if err != nil {
		return err
	}

	v := ReceiversView{Row: own.Row}
	offers := map[string]base.NodeOffer{}
	for _, node := range own.Row.Receivers {
		p := own.OfReceiver()
		if node != own.Node {
			p = previewOn(c, node, own.Row.SHA256)
		}
		v.Receivers = append(v.Receivers, p)
		if (PackageView{Preview: p.Preview}).CanImport() {
			v.CanImport = true
			offers[node] = base.NodeOffer{Selected: true}
		}
	}

	v.Nodes = c.ChooseNodes("import", func(node string) base.NodeOffer { return cmp.Or(offers[node], base.NodeOffer{Omit: true}) })
	return c.Show(base.Page{Name: "receivers", Title: "Import preview for slot " + own.Row.Slot, Nav: "/sync", Data: v})
}

// awaitImport answers when an import has ended, because a form for several nodes must not call a job done that has only begun.
func awaitImport(c *base.Call, started *acts.Job) error {
	c.ExtendDeadline(base.UploadTime)
	job, err := c.Member.Jobs.Wait(c.Request().Context(), started)
	switch {
	case job.State == acts.JobRunning:
		return fmt.Errorf("waiting for the import: %w", context.DeadlineExceeded)
	case err != nil && job.Report != nil: // not a refusal: some keys may have arrived
		return errs.Mark(errs.ErrUnavailable, "%s", job.Error)
	case err != nil:
		return err
	}

	if job.Report.Unkept != "" {
		c.Warn(c.Member.Name() + " " + words.Stopped(job.Report.Unkept))
	}

	for _, r := range job.Report.Restarts {
		if !r.OK {
			c.Warn(fmt.Sprintf("The restart of %s has not succeeded: %s", r.App, words.Stopped(r.Detail)))
		}
	}
	return c.Done(paths.Slot(job.Report.Slot), "The package has been imported on "+c.Member.Name()+".")
}
