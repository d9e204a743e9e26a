package webconf

import (
	"errors"
	"io/fs"
	"net/http"

	"github.com/keyferry/keyferry/internal/console/guides"
	"github.com/labstack/echo/v4"
)

// guideOfTemplate has the guides of pages that have another one than their tab. A page can name its own in page.Guide.
var guideOfTemplate = map[string]string{
	"absentkey":    "restore-keys",
	"certconfirm":  "renew-a-certificate#import-a-certificate",
	"checklist":    "restore-a-cluster#4-finish-the-checklist",
	"closed":       "restore-a-cluster#4-finish-the-checklist",
	"conflict":     "key-states#states-of-a-key-on-a-node",
	"crl":          "revocation-lists",
	"crlimport":    "revocation-lists",
	"crlrevoke":    "revocation-lists",
	"crlsign":      "revocation-lists",
	"custodians":   "m-of-n",
	"destroy":      "keys-and-certificates#destroy-a-key",
	"divergence":   "machines#most-machines-returned-to-a-snapshot",
	"forget":       "slots-and-codes#remove-a-slot",
	"found":        "set-up-a-cluster#create-and-join-a-cluster-in-a-browser",
	"join":         "set-up-a-cluster#create-and-join-a-cluster-in-a-browser",
	"keys-replace": "identity",
	"newtoken":     "api#create-an-api-token",
	"node":         "change-nodes",
	"protection":   "trust-in-nodes#protect-the-codes-that-a-node-stores",
	"recover":      "lost-quorum",
	"renew":        "identity",
	"restore":      "restore-a-cluster",
	"restorekeys":  "restore-keys",
	"restorecode":  "machines#one-machine-returned-to-a-snapshot",
	"search":       "keys#find-a-key",
	"wrappingkey":  "wrapping-keys",
	"slotdomain":   "key-domains",
	"slotsync":     "key-coverage#change-the-synchronization-settings",
	"start":        "set-up-a-cluster#create-and-join-a-cluster-in-a-browser",
	"thefts":       "stolen-node",
	"vanished":     "restore-keys",
}

// guideRoutes returns public routes, because users need the guides most when they cannot log in or have no cluster yet.
func guideRoutes() []route {
	return []route{
		getRoute(guides.Root, public, guidesPage),
		getRoute(guides.Root+"/*", public, guidePage),
	}
}

func guidesPage(c *call) error { return c.show(indexOfGuides()) }

func indexOfGuides() page {
	return page{Name: "guides", Title: "Guides", Nav: guides.Root, Data: guides.Index()}
}

// guidePage shows a guide, or sends a file that belongs to one.
func guidePage(c *call) error {
	name := c.Param("*")
	if name == "" || name == "index" {
		return c.redirect(guides.Root)
	}
	if target, ok := guides.Moved()[name]; ok {
		return c.redirect(guides.Root + "/" + target)
	}
	if f, ok := guides.Open(name); ok {
		defer f.Content.Close()
		c.Response().Header().Set("Cache-Control", "public, max-age=3600")
		return c.Stream(http.StatusOK, f.Type, f.Content)
	}
	g, err := guides.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return echo.ErrNotFound
	} else if err != nil {
		return err
	}
	return c.show(pageOfGuide(g))
}

func pageOfGuide(g guides.Guide) page {
	return page{Name: "guide", Title: g.Title, Nav: guides.Root, Crumbs: []crumb{{"Guides", guides.Root}}, Data: g}
}
