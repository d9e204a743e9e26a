package apiserver

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/syncpkg"
)

func packageRoutes() []route {
	return []route{
		handle(api.PlanPackage, planPackage),
		handle(api.ListPackages, listPackages),
		handle(api.CreatePackage, createPackage),
		handle(api.GetPackage, getPackage),
		handleFile(api.DownloadPackage, downloadPackage),
		handleFile(api.HeadPackage, downloadPackage),
		handle(api.UploadPackage, uploadPackage),
		handle(api.InspectPackage, inspectPackage),
		handleObject(api.PreviewImport, getPackage, previewImport),
		handleObject(api.ImportPackage, getPackage, importPackage),
		handleFile(api.DownloadReceipt, downloadReceipt),
		handle(api.UploadReceipt, uploadReceipt),
		handle(api.VerifyReceipt, verifyReceipt),
	}
}

func planPackage(c *call, q api.PlanPackageRequest) (coverage.Plan, error) {
	if q.Slot == "" {
		return coverage.Plan{}, httperr.Invalid("name the slot: ?slot=LABEL")
	}

	var to []string
	if q.To != "" {
		to = strings.Split(q.To, ",")
	}
	if err := c.m.Keys.Look(c.ctx, q.Slot); err != nil {
		return coverage.Plan{}, err
	}
	if q.Certificates {
		return c.m.Sync.PlanCertificates(q.Slot, to)
	}
	return c.m.Sync.Plan(q.Slot, to)
}

func listPackages(c *call, q api.ListPackagesRequest) ([]coverage.PackageView, error) {
	list, err := c.m.Sync.Packages(coverage.PackageFilter{Slot: q.Slot, State: coverage.PackageState(q.State)})
	if err != nil {
		return nil, err
	}
	return paginate(c, q.Page, list, func(p coverage.PackageView) string { return p.ID })
}

// createPackage leaves the check of the slot to the job, so that the audit log records a refusal.
func createPackage(c *call, q api.CreatePackageRequest) (api.StartedJob, error) {
	build := c.m.Sync.Build
	if q.Certificates {
		build = c.m.Sync.BuildCertificates
	}
	return c.started(build(c.ctx, c.caller(), q.Slot, q.To, q.Keys...))
}

func getPackage(c *call, q api.PackageRef) (coverage.Staged, error) { return c.m.Sync.Get(q.Package) }

func downloadPackage(c *call, q api.PackageRef) error {
	staged, err := getPackage(c, q)
	if err != nil {
		return err
	}
	if err := c.authorize(model.MaySynchronize, staged.Header.Slot); err != nil {
		return err
	}

	f, err := c.m.Sync.File(staged)
	if err != nil {
		return fmt.Errorf("the file of package %s: %w", staged.Header.ID, err)
	}
	defer f.Close()

	c.extendDeadline(httpserve.TransferTimeout)
	httpserve.Attach(c.http, staged.Name())
	h := c.http.Response().Header()
	h.Set("Content-Type", api.DownloadPackage.Produces)
	h.Set("ETag", `"`+staged.SHA256+`"`)
	if sum, err := hex.DecodeString(staged.SHA256); err == nil {
		h.Set("Repr-Digest", "sha-256=:"+base64.StdEncoding.EncodeToString(sum)+":") // RFC 9530
	}
	http.ServeContent(c.http.Response(), c.http.Request(), "", staged.Kept.Truncate(time.Second), f)
	return nil
}

func uploadPackage(c *call, q api.PackageFile) (coverage.Staged, error) {
	return c.m.Sync.Stage(c.ctx, c.actor, q.File)
}

// inspections limits the temporary files of inspectPackage, so that callers who may only view cannot fill the disk.
var inspections = make(chan struct{}, 4)

func inspectPackage(c *call, q api.PackageFile) (i keysync.Inspection, err error) {
	if c.actor.Kind != model.ByConsole { // the socket must not be blocked by stalled uploads
		select {
		case inspections <- struct{}{}:
			defer func() { <-inspections }()
		default:
			return i, httperr.New(http.StatusServiceUnavailable, api.Unavailable, "this node is inspecting too many packages: try again in a moment")
		}
	}

	f, err := os.CreateTemp("", "keyferry-inspect-*")
	if err != nil {
		return i, fmt.Errorf("package for preview: %w", err)
	}
	defer os.Remove(f.Name())
	defer f.Close()

	if _, err := io.Copy(f, q.File); err != nil {
		return i, err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return i, err
	}
	return c.m.Sync.Inspect(f)
}

func previewImport(c *call, s coverage.Staged, _ api.PackageRef) (keysync.Preview, error) {
	return c.m.Sync.Preview(c.ctx, c.actor, s.SHA256)
}

func importPackage(c *call, s coverage.Staged, _ api.PackageRef) (api.StartedJob, error) {
	return c.started(c.m.Sync.Import(c.ctx, c.caller(), s.SHA256))
}

func downloadReceipt(c *call, q api.DownloadReceiptRequest) error {
	receipt, jws, err := httpserve.Receipt(c.ctx, c.m, q.Package, q.Node)
	if err != nil {
		return err
	}
	httpserve.Attach(c.http, httpserve.ReceiptFileName(receipt))
	return c.http.Blob(http.StatusOK, api.DownloadReceipt.Produces, []byte(jws))
}

func uploadReceipt(c *call, q api.ReceiptFile) (syncpkg.Receipt, error) {
	return c.m.Sync.BringReceipt(c.ctx, c.caller(), q.File)
}

func verifyReceipt(c *call, q api.ReceiptFile) (syncpkg.Receipt, error) {
	return c.m.Sync.CheckReceipt(q.File)
}
