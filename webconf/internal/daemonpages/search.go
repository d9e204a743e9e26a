package daemonpages

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/search"
)

// tasks lists the actions and the parts of pages that users search for, and that the menu does not name.
var tasks = []struct {
	text, path, words string
	needs             model.Permission
}{
	{"Activate slots", paths.Activation, "activation open unlock closed enter PIN code login restart reboot", model.MayView},
	{"Change the authentication mode of a slot", "/slots", "auto-activation generated manual stored kept shared", model.MayManageCodes},
	{"Download a key synchronization package", "/sync", "create export copy keys file", model.MaySynchronize},
	{"Upload a key synchronization package", "/sync", "import copy keys file", model.MaySynchronize},
	{"Download a protected backup", paths.Backups, "create export file", model.MayView},
	{"Create a key", "/new-key", "new generate root CA certificate CSR", model.MayManageKeys},
	{"Import a key", "/import-key", "upload private file p12 pfx pem pkcs12 PKCS#12 pkcs8 PKCS#8 keystore migrate existing", model.MayManageKeys},
	{"Import a wrapped key", "/import-wrapped", "unwrap wrapping BYOK KMS migrate existing", model.MayManageKeys},
	{"Export a wrapped key", paths.Keys, "wrapping BYOK KMS recipient AWS Azure Google", model.MayView},
	{"Renew a certificate", "/certificates", "expired expiry expiring", model.MayManageKeys},
	{"Create a slot", "/new-slot", "new add token partition", model.MayManageSlots},
	{"Add a node", "/cluster", "new invite invitation join", model.MayManageNodes},
	{"Add a person", "/new-person", "new create user account", model.MayManageAccounts},
	{"Change the PIN of a smart card", base.PINPath, "smartcard YubiKey PIV", model.MayView},
	{"Replace the recovery code", base.ChangeCodePath, "change new lost backup", model.MayView},
	{"Destroy or rename a key", "/keys", "delete remove label", model.MayManageKeys},
	{"Remove a node", "/cluster", "delete replace stolen", model.MayManageNodes},
	{"Connect a program", base.ConnectPath, "add new create application client PKCS#11 pkcs11 EJBCA nginx", model.MayView},
	{"Download the inventory", "/keys#inventory", "auditor register export keys certificates HSMs CSV CycloneDX CBOM", model.MayView},
	{"Show HSM events", "/audit?alerts=1&text=hsm.", "SIEM syslog tampering alarm erased wiped zeroized locked crashed", model.MayView},
	{"Key coverage", paths.KeysByNode, "which node has keys by node copies missing gaps", model.MayView},
	{"Destroyed keys", paths.DestroyedKeys, "deleted", model.MayView},
	{"Code holders", paths.CodeHolders, "custody custodians quorum m-of-n shares", model.MayView},
	{"Restart forecast", paths.RestartForecast, "reboot power cut", model.MayView},
	{"Roles", paths.Roles, "permissions rights", model.MayView},
	{"Company login", "/provider", "identity provider OIDC OpenID Connect SSO single sign-on", model.MayManageAccounts},
	{"Change your password", "/account", "passkey one-time authenticator API token", base.LoggedIn},
}

// synonyms has, by path, what readers call the pages of the menu.
var synonyms = map[string]string{
	"/certificates":      "CA CRL revoke revocation list X.509",
	"/identity":          "identity owner certificate nodes",
	"/jobs":              "tasks progress",
	paths.Keys:           "all",
	paths.Escrow:         "set up recover master key",
	base.CardsPath:       "smartcard YubiKey PIV register",
	"/hsm":               "module library driver",
	"/people":            "users accounts reset password",
	"/policies":          "four eyes dual control approval two-person rule require two people",
	base.ProgramsPath:    "applications revoke clients",
	base.RestoreKeysPath: "recover keys backup",
	paths.Destinations:   "backup S3 SFTP NAS",
	paths.Drills:         "test verify backup",
	paths.Readiness:      "production checklist hardening first steps risks",
	paths.Notifications:  "email SMTP webhook Slack Teams Alertmanager",
}

// objectTasks returns the tasks that have a page for each slot or CA.
func objectTasks(s *situation.Situation, may func(model.Permission, string) bool) (pages []search.Page) {
	add := func(needs model.Permission, slot, title, of, path, terms string) {
		if may(needs, slot) {
			pages = append(pages, search.Page{Hit: search.Hit{Title: title, Path: path}, Of: of, Words: terms})
		}
	}

	for _, label := range s.SlotLabels() {
		const title, terms = "Change the authentication code of slot", "PIN password token partition new rotate replace"
		for _, mode := range s.Tokens(label).Modes() {
			switch mode.Value {
			case model.Manual:
				add(model.MayManageSlots, label, title, label, paths.Slot(label)+"/code", terms)
			case model.Generated:
				add(model.MayTendCodes, label, title, label, paths.Slot(label)+"/rotate", terms)
			case model.Shared:
				add(model.MayManageCodes, label, title, label, paths.Custody(label), terms+" custodians")
			}
		}
	}

	for _, label := range slices.Sorted(maps.Keys(s.State.Slots)) {
		add(model.MayManageCodes, label, "Isolation of slot", label, paths.Slot(label)+"/isolation", "isolate hide restrict")
		add(model.MayManageCodes, label, "Accounts and purposes of slot", label, paths.Slot(label)+"/uses", "limit restrict allowed")
		add(model.MayManagePolicies, model.AnySlot, "Policies of slot", label, "/policies?slot="+url.QueryEscape(label), "add own policy require approvals restrict")
	}

	const signTerms = "CSR PKCS#10 signing issue"
	if len(s.CAs) == 0 {
		add(model.MayManageKeys, model.AnySlot, "Sign a certificate request", "", "/certificates", signTerms)
	}
	for _, ca := range s.CAs {
		of := ca.Label + " (slot " + ca.Slot + ")"
		add(model.MayManageKeys, ca.Slot, "Sign a certificate request with", of, paths.Certificate(ca.Slot, ca.Fingerprint)+"?do=sign", signTerms)
		add(model.MayView, ca.Slot, "Revocation list (CRL) of", of, paths.CRL(ca.Slot, ca.Fingerprint), "revoke certificate sign create publish download")
	}
	return pages
}

type searchView struct {
	Text   string
	Groups []search.Group
}

func searchPage(c *base.Call) error {
	return showSearch(c, "/search", func(q query.Query) base.Page { return NewSearchPage(c.LoadSituation(), q, c.May) })
}

// showSearch shows the results for the parameter q of the page at path.
func showSearch(c *base.Call, path string, results func(query.Query) base.Page) error {
	text := strings.TrimSpace(c.QueryParam("q"))
	q := query.Parse(text)
	if q.Text != text { // a URI may have contained a PIN, which must not stay in the address
		return c.SeeOther(path + "?q=" + url.QueryEscape(q.Text))
	}
	return c.Show(results(q))
}

// refuseSearch empties the form, and says why.
func refuseSearch(f *base.Form, err error) {
	f.Values = nil
	f.Status = http.StatusBadRequest
	f.Fail("q", "%s", words.Stopped(words.Sentence(err.Error())))
}

// NewSearchPage returns the results of a search, without the tasks that the user may not do.
func NewSearchPage(s *situation.Situation, q query.Query, may func(model.Permission, string) bool) base.Page {
	var pages []search.Page
	for _, t := range tasks {
		if may(t.needs, model.AnySlot) {
			pages = append(pages, search.Page{Hit: search.Hit{Title: t.text, Path: t.path}, Words: t.words})
		}
	}

	for _, t := range base.AllTabs() {
		if may(t.Needs, model.AnySlot) {
			pages = append(pages, search.Page{Hit: search.Hit{Title: t.Text, Path: t.Path}, Words: synonyms[t.Path]})
		}
	}

	f := base.NewForm("search", map[string]string{"q": q.Text})
	groups, err := search.Find(s, q, append(pages, objectTasks(s, may)...))
	if err != nil {
		refuseSearch(f, err)
	}
	return base.Page{Name: "search", Title: "Search", Form: f, Data: searchView{f.Value("q"), groups}}
}
