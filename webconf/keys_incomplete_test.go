package webconf

import (
	"net/http"
	"path"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/status/paths"
)

// renameByPages renames a key that both nodes have, in manual mode, and does what the pages then advise.
func renameByPages(t *testing.T, first *appliance, one, two *browser) {
	t.Helper()
	if err := first.Keys.Rename(t.Context(), root, "CA", fingerprintOf(t, first, "sub-ca"), inventory.NewNames{Label: "issuing-ca"}); err != nil {
		t.Fatal(err)
	}

	one.get("/alerts").wants(t, http.StatusOK, "The key issuing-ca is incomplete on node2.", "Create a certificate package on node1, and import it on node2.")
	one.get(paths.KeysByNode+"&show=incomplete").wants(t, http.StatusOK, "2 keys: 1 complete, 1 incomplete on node2.", "issuing-ca")
	if page := one.get(paths.KeysByNode).text(); strings.Contains(page, "are on every node") {
		t.Errorf("the page is green: %s", page)
	}

	one.get("/sync").wants(t, http.StatusOK, "Names and certificates of 1 key from node1 for node2", "Download certificate package")

	job, err := first.Jobs.Await(t.Context(), path.Base(one.post("/sync/certificates", "slot", "CA").location()))
	if err != nil || job.State != acts.JobDone {
		t.Fatalf("%+v, %v", job, err)
	}

	uploaded := two.upload("/sync/uploads", "package", "x.keyferry", one.get("/sync/packages/"+job.Result+"/file").body)
	two.follow(uploaded).wants(t, http.StatusOK, "1 key to update", "Update 1 key")
	imported := two.post(uploaded.location() + "/import")
	eventually(t, "the result counts the updated key", func() bool {
		return strings.Contains(two.follow(imported).text(), "Names or certificates updated")
	})
	eventually(t, "the key is present again", func() bool {
		return strings.Contains(one.get(paths.KeysByNode).text(), "All 2 keys are on every node.")
	})
}
