package webconf

import (
	"encoding/hex"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

func TestFindSignature(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)

	signature := []byte(strings.Repeat("\x01", 256))
	use := &model.KeyUse{Time: time.Now(), Client: "build", Slot: "code", Key: "01", Label: "release", Operation: model.Signatures, Mechanism: "rsa-pss",
		Result: acts.DigestHex(signature)}
	report := &commands.ReportUses{Items: []commands.UseItem{{ID: model.NewID(), Use: use}}}
	if _, err := a.Cluster.Apply(t.Context(), report, callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: a.Name()})); err != nil {
		t.Fatal(err)
	}

	const path = "/audit/signature"
	b.upload(path, "file", "release.sig", string(signature)).wants(t, http.StatusOK, "the audit log has its record", "with key release by rsa-pss")
	b.post(path, "text", hex.EncodeToString(signature[1:])).wants(t, http.StatusOK, "255 bytes, of which no record was found", "Only clients with a record")
	b.post(path, "text", "What is this?").wants(t, http.StatusUnprocessableEntity, "extract-signature")
	b.get("/audit?client=build").wants(t, http.StatusOK, "with key release by rsa-pss")
	b.get("/audit?client=buil").wants(t, http.StatusOK, "No entry matches")
}
