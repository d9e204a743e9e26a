package main

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// house is the picture of the packages: who may import whom, and which of the large libraries belongs to
// whom. A package that is not here has no place yet.
//
//	        cmd/keyferry
//	             |
//	          webconf --- its parts: webconf/..., assets
//	             |
//	            node --- its parts: node/...
//	   +---------+---------+
//	   |      identity     |
//	   v         v         v
//	cluster     hsm     syncpkg
//	             |         |
//	             +--pubkey-+
//
// hsm/worker is the other end of hsm's pipe: only the program itself starts it.
var house = map[string][]string{
	"cmd/keyferry":                     {"backup", "card", "card/reader", "internal/api", "cluster", "hsm", "hsm/worker", "identity", "internal/web/authn", "internal/backups/catalog", "internal/keys/certs", "internal/backups/checklist", "internal/daemon/config", "internal/daemon/configure", "internal/daemon", "internal/daemon/demo", "internal/keys/keyfile", "internal/status/notify", "internal/daemon/preflight", "internal/sys/unixsock", "internal/web/webcert", "internal/daemon/support", "internal/access/explain", "node", "node/acts", "node/approvals", "node/apps", "node/audit", "node/backups", "node/coverage", "node/custody", "node/escrow", "node/hsms", "node/inventory", "node/issuing", "node/keysync", "node/libraries", "node/modules", "node/nodekey", "node/people", "node/recovery", "node/restore", "node/settings", "node/signing", "node/slots", "pubkey", "syncpkg", "webconf", "internal/status/situation", "internal/status/words", "internal/cards/cardworker"},
	"internal/console/listing":         {},
	"internal/console/overview":        {"cluster", "internal/backups/catalog", "node/acts", "node/coverage", "node/keysync", "node/slots", "webconf/paths", "internal/status/situation", "internal/status/words"},
	"webconf":                          {"assets", "internal/console/keylist", "internal/keys/p11uri", "internal/console/search", "internal/console/overview", "internal/peer/forward", "internal/console/listing", "internal/console/guides", "internal/api", "internal/api/apiserver", "internal/web/httperr", "internal/web/httpserve", "cluster", "hsm", "identity", "internal/web/authn", "internal/web/auditlog", "internal/backups/catalog", "internal/keys/certs", "internal/backups/checklist", "internal/status/notify", "internal/status/notify/source", "internal/web/proxies", "internal/web/webcert", "internal/access/explain", "node", "node/acts", "node/approvals", "node/apps", "node/audit", "node/backups", "node/coverage", "node/custody", "node/escrow", "node/hsms", "node/inventory", "node/issuing", "node/keysync", "node/libraries", "node/modules", "node/nodekey", "node/people", "node/recovery", "node/restore", "node/settings", "node/signing", "node/slots", "pubkey", "syncpkg", "webconf/paths", "internal/status/situation", "internal/status/words", "card", "internal/cards", "card/reader", "internal/p11client"},
	"node":                             {"cluster", "hsm", "identity", "internal/peer/forward", "internal/peer/memberfile", "internal/status/notify", "internal/peer/sealedprobe", "node/acts", "node/approvals", "node/apps", "node/audit", "node/backups", "node/coverage", "node/custody", "node/escrow", "node/hsms", "node/inventory", "node/issuing", "node/keysync", "node/libraries", "node/modules", "node/nodekey", "node/people", "node/recovery", "node/restore", "node/settings", "node/signing", "node/slots", "node/store", "node/tokens", "syncpkg", "internal/cards", "internal/cards/cardworker", "internal/p11client", "internal/p11client/objects"},
	"internal/api":                     {"backup", "cluster", "hsm", "identity", "internal/web/authn", "internal/backups/catalog", "internal/keys/certs", "internal/backups/checklist", "internal/status/notify", "internal/web/webcert", "internal/access/explain", "node", "node/acts", "node/approvals", "node/apps", "node/audit", "node/backups", "node/coverage", "node/custody", "node/escrow", "node/hsms", "node/inventory", "node/issuing", "node/keysync", "node/libraries", "node/modules", "node/nodekey", "node/people", "node/recovery", "node/restore", "node/settings", "node/signing", "node/slots", "syncpkg", "internal/status/situation", "internal/sys/unixsock"},
	"internal/api/apiserver":           {"backup", "cluster", "hsm", "identity", "internal/web/auditlog", "internal/backups/catalog", "internal/keys/certs", "internal/backups/checklist", "internal/status/notify", "internal/web/webcert", "internal/access/explain", "node", "node/acts", "node/approvals", "node/apps", "node/audit", "node/backups", "node/coverage", "node/custody", "node/escrow", "node/hsms", "node/inventory", "node/issuing", "node/keysync", "node/libraries", "node/modules", "node/nodekey", "node/people", "node/recovery", "node/restore", "node/settings", "node/signing", "node/slots", "syncpkg", "internal/status/situation", "internal/api", "internal/web/authn", "internal/web/httperr", "internal/web/httpserve", "internal/status/words", "card"},
	"internal/api/openapi":             {"cluster", "internal/api", "internal/keys/reconcile"},
	"internal/web/httperr":             {"cluster", "hsm", "internal/api", "node", "node/acts", "node/backups", "node/nodekey", "node/people", "node/signing", "syncpkg"},
	"internal/web/httpserve":           {"cluster", "internal/api", "internal/web/authn", "internal/web/httperr", "node", "node/acts", "node/restore", "syncpkg", "internal/status/words"},
	"internal/web/auditlog":            {"cluster", "internal/api", "internal/web/httperr", "internal/web/httpserve", "node", "node/audit", "internal/status/words"},
	"node/apps":                        {"cluster", "hsm", "identity", "internal/sys/proc", "internal/sys/httpclient", "node/acts", "node/codefiles", "node/store", "syncpkg"},
	"node/approvals":                   {"cluster", "internal/backups/catalog", "internal/access/explain", "node/acts", "node/coverage", "node/people"},
	"node/audit":                       {"cluster", "identity", "node/acts", "node/store", "syncpkg"},
	"node/signing/signclient":          {"pubkey"},
	"node/libraries":                   {},
	"node/recovery":                    {"cluster", "node/acts", "node/coverage"},
	"node/escrow":                      {"cluster", "internal/sys/retry", "hsm", "node/acts", "node/coverage", "node/issuing", "node/keyforms", "node/keysync", "node/tokens", "syncpkg", "internal/keys/rewrap", "pubkey"},
	"node/modules":                     {"cluster", "internal/sys/retry", "hsm", "node/acts", "node/coverage", "node/libraries", "node/slots", "node/store", "node/tokens"},
	"node/hsms":                        {"cluster", "node/acts", "node/store"},
	"node/signing":                     {"cluster", "hsm", "node/acts", "node/coverage", "node/issuing", "node/keyforms", "node/people", "pubkey", "identity", "internal/p11client"},
	"node/settings":                    {"cluster", "node/acts"},
	"node/restore":                     {"backup", "card", "cluster", "hsm", "identity", "internal/backups/catalog", "internal/backups/checklist", "internal/peer/sealedprobe", "node/acts", "node/backups", "node/coverage", "node/drills", "node/keyforms", "node/keysync", "node/people", "node/store", "node/tokens", "syncpkg", "internal/keys/rewrap", "pubkey"},
	"node/keysync":                     {"cluster", "internal/sys/retry", "hsm", "identity", "internal/backups/catalog", "internal/keys/entries", "internal/keys/reconcile", "node/acts", "node/coverage", "node/inventory", "node/journal", "node/keyforms", "node/store", "node/tokens", "syncpkg", "pubkey", "internal/keys/rewrap"},
	"node/custody":                     {"cluster", "internal/peer/replay", "node/acts", "node/coverage", "node/nodekey", "node/people", "node/slots", "node/tokens", "card"},
	"node/slots":                       {"cluster", "hsm", "identity", "internal/backups/catalog", "node/acts", "node/apps", "node/coverage", "node/keyforms", "node/store", "node/tokens", "syncpkg"},
	"node/inventory":                   {"cluster", "internal/sys/retry", "hsm", "identity", "internal/backups/catalog", "internal/keys/entries", "internal/keys/reconcile", "node/acts", "node/coverage", "node/issuing", "node/journal", "node/keyforms", "node/store", "node/tokens"},
	"node/drills":                      {"backup", "cluster", "internal/backups/catalog", "node/acts", "node/coverage", "syncpkg"},
	"node/issuing":                     {"cluster", "hsm", "identity", "internal/keys/certs", "internal/keys/entries", "node/acts", "node/keyforms", "node/store", "node/tokens", "pubkey"},
	"node/journal":                     {"cluster", "node/store"},
	"node/keyforms":                    {"cluster", "hsm", "identity", "internal/keys/certs", "internal/keys/entries", "internal/keys/reconcile", "node/acts", "node/coverage", "pubkey", "syncpkg"},
	"node/tokens":                      {"hsm", "identity", "node/acts"},
	"node/coverage":                    {"cluster", "hsm", "identity", "internal/keys/certs", "internal/keys/entries", "internal/keys/keycache", "internal/keys/reconcile", "node/acts", "pubkey", "syncpkg"},
	"node/nodekey":                     {"cluster", "node/acts", "node/store"},
	"node/people":                      {"cluster", "identity", "node/acts", "node/store"},
	"node/codefiles":                   {"cluster", "internal/sys/acl", "internal/keys/p11uri"},
	"node/backups":                     {"backup", "card", "cluster", "hsm", "identity", "internal/sys/acl", "internal/backups/catalog", "internal/backups/checklist", "node/acts", "node/coverage", "node/keyforms", "node/keysync", "node/slots", "node/store", "syncpkg", "internal/keys/rewrap"},
	"node/acts":                        {"cluster", "node/store", "syncpkg"},
	"internal/web/authn":               {"cluster", "node", "node/people"},
	"internal/backups/catalog":         {"backup", "cluster", "internal/keys/keycache", "node/coverage"},
	"internal/keys/entries":            {"cluster", "hsm", "internal/keys/certs", "internal/keys/reconcile", "pubkey"},
	"internal/keys/p11uri":             {},
	"internal/console/keylist":         {"cluster", "internal/web/auditlog", "internal/backups/catalog", "internal/console/listing", "internal/keys/p11uri", "node/acts", "node/coverage", "node/issuing", "node/keysync", "webconf/paths", "internal/status/situation", "internal/status/words"},
	"internal/console/search":          {"cluster", "internal/web/auditlog", "internal/console/guides", "internal/console/keylist", "webconf/paths", "internal/status/situation", "internal/status/words"},
	"internal/keys/keycache":           {"cluster"},
	"internal/sys/proc":                {},
	"internal/status":                  {},
	"internal/web":                     {},
	"internal/peer":                    {},
	"internal/keys":                    {},
	"internal/console":                 {},
	"internal/backups":                 {},
	"internal/dev":                     {},
	"internal/sys":                     {},
	"internal/dev/statetest":           {"cluster", "internal/backups/catalog", "internal/keys/reconcile"},
	"internal/keys/reconcile":          {},
	"internal/keys/reconcile/model":    {"internal/keys/reconcile"},
	"internal/dev/browsertest":         {},
	"internal/peer/sealedprobe":        {},
	"internal/keys/certs":              {"pubkey"},
	"internal/backups/checklist":       {"cluster", "internal/backups/catalog", "node/acts"},
	"internal/daemon/config":           {"cluster", "identity", "internal/peer/memberfile", "internal/status/notify", "internal/status/notify/send", "internal/web/proxies", "internal/web/webcert", "node", "node/apps", "node/audit", "node/backups", "node/libraries", "node/nodekey", "node/people", "syncpkg", "internal/cards/cardworker"},
	"internal/status/notify":           {"cluster"},
	"internal/daemon/configure":        {"internal/daemon/config", "internal/peer/memberfile", "internal/daemon/systemd", "node/libraries", "node/store"},
	"internal/peer/memberfile":         {"node/store"},
	"internal/daemon/systemd":          {"internal/daemon/config"},
	"internal/daemon/preflight":        {"hsm", "identity", "internal/daemon/config", "internal/peer/memberfile", "internal/daemon/systemd", "internal/web/webcert", "node/apps", "node/backups", "node/codefiles", "node/libraries", "syncpkg", "card/reader", "internal/cards/cardworker"},
	"internal/status/notify/source":    {"cluster", "internal/status/notify", "node", "node/acts", "node/nodekey", "webconf/paths", "internal/status/situation", "internal/status/words"},
	"internal/access":                  {},
	"internal/status/notify/send":      {"identity", "internal/status/notify", "internal/sys/httpclient"},
	"internal/sys/httpclient":          {"identity"},
	"internal/dev/testenv":             {},
	"internal/keys/keyfile":            {"identity", "internal/keys/certs", "pubkey"},
	"internal/web/webcert":             {"identity", "internal/keys/certs"},
	"internal/peer/forward":            {"cluster", "internal/peer/replay", "node/acts"},
	"internal/peer/replay":             {"node/acts"},
	"internal/web/proxies":             {},
	"internal/access/explain":          {"cluster", "internal/access"},
	"internal/sys/acl":                 {},
	"internal/cards":                   {"card", "card/reader", "cluster", "node/acts", "node/custody"},
	"internal/cards/cardworker":        {"card", "card/reader", "hsm", "internal/sys/proc"},
	"internal/dev/pivcard":             {"hsm/hsmtest", "hsm/hsmtest/await", "internal/cards/cardworker"},
	"internal/keys/rewrap":             {"hsm", "node/tokens", "syncpkg", "cluster"},
	"cmd/keyferry-client":              {"internal/p11client", "internal/p11client/agent", "internal/p11client/cryptoki"},
	"internal/p11client":               {},
	"internal/p11client/agent":         {"internal/p11client", "internal/p11client/failover", "internal/sys/unixsock"},
	"internal/p11client/cryptoki":      {"internal/p11client", "pubkey"},
	"internal/p11client/failover":      {"internal/p11client"},
	"internal/p11client/objects":       {"cluster", "hsm", "identity", "internal/keys/entries", "internal/keys/reconcile", "internal/p11client", "node/acts", "node/coverage", "node/inventory", "node/keyforms", "node/signing", "pubkey"},
	"internal/p11client/p11clienttest": {"cluster", "internal/p11client"},
	"internal/daemon/support":          {"internal/daemon/config"},
	"internal/sys/unixsock":            {},
	"internal/daemon":                  {"cluster", "hsm", "internal/sys/proc", "internal/daemon/config", "internal/peer/memberfile", "internal/daemon/support", "internal/sys/unixsock", "internal/web/webcert", "node", "node/acts", "node/backups", "node/nodekey", "webconf"},
	"internal/daemon/demo":             {"cluster", "internal/api", "internal/daemon/config", "node", "node/acts", "node/backups", "node/coverage", "node/issuing", "node/signing", "node/slots", "hsm", "internal/p11client", "internal/p11client/agent", "internal/p11client/cryptoki"},
	"internal/console/guides":          {"docs"},
	"docs":                             {},
	"internal/dev/doclinks":            {},
	"internal/dev/packaging":           {},
	"internal/dev/testreport":          {},
	"node/store":                       {},
	"node/nodetest":                    {"cluster", "hsm", "hsm/hsmtest/await", "node/acts", "node/store"},
	"backup":                           {"identity", "syncpkg"},
	"identity":                         {"hsm", "internal/keys/certs"},
	"cluster":                          {"cluster/link", "internal/access", "internal/keys/reconcile"},
	"hsm":                              {"internal/sys/retry", "internal/sys/proc", "pubkey"},
	"hsm/worker":                       {"hsm", "internal/sys/proc", "pubkey", "internal/sys/proc"},
	"hsm/hsmtest":                      {"hsm", "hsm/hsmtest/await", "hsm/worker", "pubkey"},
	"hsm/hsmtest/await":                {},
	"internal/sys/retry":               {},
	"syncpkg":                          {"pubkey"},
	"pubkey":                           {},
	"assets":                           {},
	"bench":                            {},
	"card":                             {"hsm"},
	"card/reader":                      {"hsm"},
	"internal/status/words":            {"backup", "cluster", "internal/backups/catalog", "node", "node/acts", "node/coverage", "node/hsms", "node/keysync", "node/modules", "syncpkg"},
	"cluster/link":                     {"internal/sys/retry"},
	"cluster/link/linktest":            {},
	"webconf/paths":                    {},
	"internal/status/situation":        {"cluster", "hsm", "internal/backups/catalog", "internal/backups/checklist", "internal/keys/keycache", "internal/status/notify", "internal/web/webcert", "internal/access/explain", "node", "node/acts", "node/apps", "node/audit", "node/backups", "node/coverage", "node/escrow", "node/issuing", "node/keysync", "node/modules", "node/slots", "webconf/paths", "internal/status/words"},
}

// owners of large libraries. What belongs to a package belongs to its parts, too.
var owners = map[string][]string{
	"github.com/labstack/echo":     {"webconf", "internal/api/apiserver", "internal/web/auditlog", "internal/web/httperr", "internal/web/httpserve"},
	"github.com/gorilla/":          {"internal/web/authn"},
	"github.com/hashicorp/raft":    {"cluster", "node/nodetest"},
	"github.com/ProtonMail/":       {"pubkey"},
	"github.com/minio/minio-go":    {"node/backups"},
	"github.com/klauspost/":        {"backup"},
	"github.com/pkg/sftp":          {"node/backups", "internal/daemon/demo"},
	"github.com/miekg/pkcs11":      {"hsm/worker", "card/reader", "bench", "hsm/hsmtest", "internal/p11client/cryptoki"}, // the last stands for other programs
	"github.com/wneessen/go-mail":  {"internal/status/notify/send"},
	"github.com/getkin/":           {"internal/api/openapi"},
	"github.com/spf13/cobra":       {"cmd/keyferry", "cmd/keyferry-client"},
	"github.com/pelletier/go-toml": {"cmd/keyferry", "internal/daemon/config", "internal/daemon/demo"},
	"github.com/prometheus/":       {"webconf"},
	"github.com/yuin/goldmark":     {"internal/console/guides"},
	"go.etcd.io/bbolt":             {"cluster", "node"},
	"golang.org/x/crypto":          {"internal/keys/certs", "internal/daemon/demo", "internal/keys/keyfile", "node", "pubkey"},
	"net/http":                     {"internal/api/openapi", "internal/api", "internal/api/apiserver", "internal/web/httperr", "internal/web/httpserve", "cmd/keyferry", "webconf", "node", "cluster", "internal/web/authn", "internal/daemon", "internal/daemon/demo", "internal/status/notify/send", "internal/sys/httpclient", "internal/peer/forward"},
}

// TestHouse compares the imports with the picture.
func TestHouse(t *testing.T) {
	const module = "github.com/keyferry/keyferry/"
	out, err := exec.CommandContext(t.Context(), hsmtest.Tool(t, "go"), "list", "-json=ImportPath,Imports", module+"...").Output()
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p struct {
			ImportPath string
			Imports    []string
		}
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		name := strings.TrimPrefix(p.ImportPath, module)
		may, ok := house[name]
		if !ok {
			t.Errorf("package %s is not in the picture", name)
			continue
		}
		seen++
		for _, i := range p.Imports {
			if other, ours := strings.CutPrefix(i, module); ours && !slices.Contains(may, other) {
				t.Errorf("%s imports %s, which the picture does not allow", name, other)
			}
			for library, who := range owners {
				if strings.HasPrefix(i, library) && !slices.ContainsFunc(who, func(owner string) bool { return strings.HasPrefix(name+"/", owner+"/") }) {
					t.Errorf("%s imports %s, which belongs to %v", name, i, who)
				}
			}
		}
	}
	if seen != len(house) {
		t.Errorf("%d packages of the picture's %d are there", seen, len(house))
	}
}
