package webconf

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/syncpkg"
)

func apiPlan(c *call) (p coverage.Plan, err error) {
	slot := c.QueryParam("slot")
	if slot == "" {
		return p, httperr.Invalid("name the slot: ?slot=LABEL")
	}
	var to []string
	if names := c.QueryParam("to"); names != "" {
		to = strings.Split(names, ",")
	}
	if err := c.m.Keys.Look(c.Request().Context(), slot); err != nil {
		return p, err
	}
	switch c.QueryParam("certificates") {
	case "":
		return c.m.Sync.Plan(slot, to)
	case "true":
		return c.m.Sync.PlanCertificates(slot, to)
	}
	return p, httperr.Invalid("certificates must be true or left out")
}

func apiPackages(c *call) ([]coverage.PackageView, error) {
	list, err := c.m.Sync.Packages(c.packageFilter())
	return whole(list), err
}

func apiBuild(c *call, q struct {
	Slot         string   `json:"slot"`
	To           []string `json:"to"`
	Keys         []string `json:"keys"`         // labels, IDs or fingerprints
	Certificates bool     `json:"certificates"` // only those, for nodes that have the keys
}) (accepted, error) {
	build := c.m.Sync.Build
	if q.Certificates {
		build = c.m.Sync.BuildCertificates
	}
	return c.begun(build(c.Request().Context(), c.actor, q.Slot, q.To, q.Keys...))
}

func apiPackage(c *call) (coverage.Staged, error) { return c.m.Sync.Get(c.Param("digest")) }

func apiPreview(c *call) (keysync.Preview, error) {
	s, err := apiPackage(c)
	if err != nil {
		return keysync.Preview{}, err
	}
	return c.m.Sync.Preview(c.Request().Context(), c.actor, s.SHA256)
}

func apiImport(c *call, s coverage.Staged, _ struct{}) (accepted, error) {
	return c.begun(c.m.Sync.Import(c.Request().Context(), c.actor, s.SHA256))
}

// apiUpload takes in a package, and keeps none of it in memory.
func apiUpload(c *call, file io.Reader) (coverage.Staged, error) {
	return c.m.Sync.Stage(c.Request().Context(), c.actor, file)
}

// apiInspect says what a package file is, without keeping it.
func apiInspect(c *call, file io.Reader) (i keysync.Inspection, err error) {
	f, err := os.CreateTemp("", "keyferry-inspect-*")
	if err != nil {
		return i, fmt.Errorf("package for preview: %w", err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if _, err := io.Copy(f, file); err != nil {
		return i, err
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return i, err
	}
	return c.m.Sync.Inspect(f)
}

// apiVerifyReceipt says whether a receipt can be believed, and does nothing with it.
func apiVerifyReceipt(c *call, file io.Reader) (syncpkg.Receipt, error) {
	return c.m.Sync.CheckReceipt(file)
}

// apiBringReceipt takes in a receipt that was carried here.
func apiBringReceipt(c *call, file io.Reader) (syncpkg.Receipt, error) {
	return c.m.Sync.BringReceipt(c.Request().Context(), c.actor, file)
}
