package webconf

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
)

// All names in the isolated slot begin with hiddenPrefix, which tests search for.
const (
	hiddenPrefix = "zyx"
	hiddenSlot   = "zyxquartz"
	goneSlot     = "zyxbasalt" // isolated, and then removed
)

// twoTeams is a cluster with an isolated slot, whose officers are ida and ivo, and the slot "open", whose officer is otto.
type twoTeams struct {
	nodes   []*appliance
	people  map[string]*browser
	secrets []string            // names and identifiers that only the isolated slots have
	values  map[string][]string // for the parameters of routes, of both teams
}

func newTwoTeams(t *testing.T) twoTeams {
	nodes := newCluster(t, 2)
	a := nodes[0]
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	apply := func(cmd commands.Command) {
		t.Helper()
		_, err := a.Cluster.Apply(ctx, cmd, root)
		must(err)
	}

	finish := func(job *acts.Job, err error) acts.Job {
		t.Helper()
		must(err)
		done, err := a.Jobs.Wait(ctx, job)
		must(err)
		return done
	}

	create := func(slot string, n issuing.NewKey) string {
		t.Helper()
		key, err := a.Issuing.Create(ctx, root, slot, n)
		must(err)
		eventually(t, "the key is listed", func() bool { return a.State().Keys[slot]["node1"].List().Get(key.Fingerprint).Label != "" })
		return key.Fingerprint
	}

	a.administrator(t)
	for _, label := range []string{"open", goneSlot} {
		a.slot(t, label, model.Generated)
	}

	for _, n := range nodes {
		n.slot(t, hiddenSlot, model.Manual)
	}

	officer := func(slots ...string) model.RoleGrant {
		return model.RoleGrant{Role: model.CryptoOfficer, Slots: slots}
	}

	w := twoTeams{nodes: nodes, people: map[string]*browser{testAccount: a.loggedIn(t)}}
	for name, role := range map[string]model.RoleGrant{"ida": officer(hiddenSlot), "ivo": officer(hiddenSlot), "otto": officer("open"), "carl": officer()} {
		w.people[name] = a.colleague(t, name, role)
	}

	apply(&commands.SetSlotSettings{Slot: "open", Uses: model.Uses(), Accounts: model.AllAccounts})
	apply(&commands.SetSlotSettings{Slot: hiddenSlot, Name: "zyxtitle", Uses: model.Uses(), Accounts: model.AllAccounts})
	_, err := a.Escrow.CreateMaster(ctx, root, escrow.NewMaster{Slot: "open", Label: "master"})
	must(err)
	mine := create("open", issuing.NewKey{Label: "ours"})
	key := create(hiddenSlot, issuing.NewKey{Label: "zyxkey", Kind: model.UseCA, Escrow: true})
	doomed := create(hiddenSlot, issuing.NewKey{Label: "zyxdoomed"})
	left := create(goneSlot, issuing.NewKey{Label: "zyxleft"})
	_, err = a.Issuing.Certify(ctx, root, hiddenSlot, key,
		issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "zyxsubject", Days: 2}})
	must(err)
	must(a.Keys.Destroy(ctx, root, hiddenSlot, doomed, "zyxdoomed", "zyxreason"))
	for _, name := range []string{"zyxclient", "zyxrevoked"} {
		_, err = a.Signing.Add(ctx, root, signing.NewClient{Name: name, Slot: hiddenSlot, AllKeys: true})
		must(err)
	}

	must(a.Signing.Revoke(ctx, root, "zyxrevoked"))
	for name, slots := range map[string][]string{"zyxapp": {hiddenSlot}, "both": {hiddenSlot, "open"}} {
		apply(&commands.PutApp{App: model.App{Name: name, Slots: slots, Restart: model.Restart{Kind: model.RestartNone}}})
	}

	eventually(t, "node2 can receive", func() bool { return a.State().Slots[hiddenSlot].Seats["node2"].Receiver != "" })
	built := finish(a.Sync.Build(ctx, root, hiddenSlot, []string{"node2"}, key))
	code, err := a.Backups.NewCode(root.Actor, false)
	must(err)
	must(a.Backups.ConfirmCode(ctx, root, bytes.Clone(code)))
	_, file, err := a.Backups.Download(ctx, root)
	must(err)
	defer file.Close()

	content, err := io.ReadAll(file)
	must(err)
	job, _, err := a.Restores.Drill(ctx, root, bytes.NewReader(content), int64(len(content)), code, nil)
	drill := finish(job, err)
	must(nodes[1].Slots.Deactivate(ctx, root, hiddenSlot))

	alice := w.people[testAccount]
	alice.get("/slots/"+hiddenSlot+"/isolation").wants(t, http.StatusOK, "have a role that names it: ida and ivo")
	alice.send("/slots/"+hiddenSlot+"/isolation", "isolated", "yes").wants(t, http.StatusConflict, "no longer work with it: alice and carl")
	alice.follow(alice.post("/slots/"+hiddenSlot+"/isolation", "isolated", "yes")).wants(t, http.StatusOK, "is now isolated", "End isolation")
	alice.post("/slots/open/isolation", "isolated", "yes").wants(t, http.StatusUnprocessableEntity, "master escrow key")
	alice.follow(alice.post("/policies", "slot", hiddenSlot, "act", "key.destroy", "needs", "1")).wants(t, http.StatusOK, "by the slot’s own officers")
	apply(&commands.SetIsolation{Slot: goneSlot, Isolated: true})
	_, err = nodetest.RemoveSlot(ctx, a.Slots, root, goneSlot)
	must(err)
	request := httperr.Approval(a.Keys.Destroy(ctx, callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "ida"}), hiddenSlot, key, "zyxkey", "zyxwish"))
	w.people["ivo"].get("/approvals/"+request).wants(t, http.StatusOK, "1 approval by the own officers of slot "+hiddenSlot)

	pack := packageID(t, a, built.Result)
	w.secrets = []string{hiddenSlot, goneSlot, "zyxtitle", "zyxkey", "zyxdoomed", "zyxleft", "zyxsubject", "zyxreason", "zyxwish", "zyxclient", "zyxrevoked",
		"zyxapp", key[:16], doomed[:16], left[:16], request, built.ID, built.Result, pack}
	w.values = map[string][]string{
		"label": {hiddenSlot, goneSlot, "open"}, "fingerprint": {key, mine}, "other": {key}, "file": {"certificate.pem"}, "act": {"key.destroy"},
		"name": {"zyxclient", "zyxapp", "both", "ida"}, "id": {request, built.ID, drill.ID, strings.TrimPrefix(drill.Object, "drill/")},
		"digest": {built.Result, pack}, "package": {pack}, "node": {"node2"}, "trusting": {"node1"}, "trusted": {"node2"}, "module": {"softhsm"},
	}
	w.values["slot"], w.values["key"] = w.values["label"], w.values["fingerprint"]
	last := map[string]uint64{} // one entry about each object
	for _, e := range a.State().Audit {
		last[e.Object] = e.Seq
	}

	for _, seq := range last {
		w.values["seq"] = append(w.values["seq"], strconv.FormatUint(seq, 10))
	}
	return w
}

// paths returns a route's path with all combinations of values for its parameters.
func (w twoTeams) paths(pattern string) []string {
	list := []string{""}
	for _, part := range strings.Split(pattern, "/")[1:] {
		values := []string{part}
		if name, is := strings.CutPrefix(part, ":"); is {
			if values = w.values[name]; values == nil {
				values = []string{"x"}
			}
		}
		var longer []string
		for _, path := range list {
			for _, v := range values {
				longer = append(longer, path+"/"+v)
			}
		}
		list = longer
	}

	return list
}

const reads, writes = false, true

// A probe sends requests, and collects the secrets that their answers have and they do not.
type probe struct {
	twoTeams
	b     *browser
	found map[string]string // secret -> where
}

func (p probe) ask(pattern, method, path, body string, header ...string) {
	r := p.b.do(method, path, strings.NewReader(body), header...)
	if r.status == http.StatusInternalServerError {
		p.b.t.Errorf("%s %s: an internal error", method, path)
	}

	about := func(secret string) bool { return strings.Contains(path+body, secret) }
	if own := !strings.Contains(pattern, ":") || (strings.HasPrefix(pattern, "/slots/:") && !strings.Contains(pattern, "/:key")); own &&
		r.status == http.StatusNotFound && strings.Contains(r.body, "isolated") && !slices.ContainsFunc(p.secrets, about) {
		p.b.t.Errorf("%s %s is hidden, although it names nothing isolated", method, path)
	}

	answer := r.body + r.location() + r.header.Get("Content-Disposition")
	for _, secret := range p.secrets {
		if at := strings.Index(answer, secret); at >= 0 && !about(secret) {
			p.found[secret] += "\n" + method + " " + path + ": " + strconv.Quote(answer[max(0, at-80):min(len(answer), at+80)])
		}
	}
}

// queries returns what is appended to a path without parameters: nothing, searches, and a filter for the isolated slot.
func queries(pattern string) []string {
	if strings.Contains(pattern, ":") {
		return []string{""}
	}
	return []string{"", "?" + url.Values{"q": {hiddenPrefix}, "text": {hiddenPrefix}, "all": {"1"}}.Encode(), "?slot=" + hiddenSlot + "&label=" + hiddenSlot}
}

// pages calls the routes of the console that read, or those that write, also through the other node.
func (p probe) pages(write bool) {
	form := url.Values{"slot": {hiddenSlot}, "label": {hiddenSlot}}.Encode()
	for _, r := range consoleRoutes() {
		// A stream does not end and has only counts. The others end the session, or are the backup, whose manifest the guide mentions.
		if (r.Method != get) != write || slices.Contains([]string{"/coverage/events", "/logout", "/backups/file"}, r.Path) {
			continue
		}

		for _, path := range p.paths(r.Path) {
			for _, via := range []string{"", "/on/node2"} {
				switch {
				case via != "" && !r.Forwards():
				case r.Method == post:
					p.ask(r.Path, post, via+path, form, "Content-Type", "application/x-www-form-urlencoded")
				default:
					for _, query := range queries(r.Path) {
						p.ask(r.Path, r.Method, via+path+query, "")
					}
				}
			}
		}
	}
}

// operations calls the operations of the API that read, or those that write, with a token.
func (p probe) operations(t *testing.T, token string, write bool) {
	for _, op := range api.Operations() {
		prefix := api.Prefix
		if op.IsRisky() && !write {
			prefix += api.DryRunPrefix
		} else if (op.Method != get) != write || op.Path == "/backups/file" {
			continue
		}

		var body []byte
		if op.Consumes == api.JSON {
			example, err := json.Marshal(op.Example)
			if err != nil {
				t.Fatal(err)
			}
			body = bytes.ReplaceAll(example, []byte("payments"), []byte(hiddenSlot))
		}

		for _, path := range p.paths(op.Path) {
			for _, query := range queries(op.Path) {
				if query == "" || op.Method == get {
					p.ask(op.Path, op.Method, prefix+path+query, string(body), "Authorization", "Bearer "+token, "Content-Type", api.JSON)
				}
			}
		}
	}
}

// TestIsolatedSlot calls every page and operation as officers of other slots, and finds no name from the isolated one in any answer.
func TestIsolatedSlot(t *testing.T) {
	t.Parallel()
	w := newTwoTeams(t)
	a := w.nodes[0]
	token := func(name string, roles ...model.RoleGrant) string {
		request := authn.TokenRequest{Name: "t" + strconv.Itoa(len(roles)), Roles: roles}
		if len(roles) == 0 {
			request.Roles = a.State().Accounts[name].Roles
		}

		_, secret, err := authn.CreateToken(t.Context(), a.Cluster, callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: name}), request, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return secret
	}

	run := func(name string, calls func(probe)) map[string]string {
		p := probe{w, w.people[name], map[string]string{}}
		calls(p)
		return p.found
	}

	pages := run(testAccount, func(p probe) { p.pages(reads) })
	operations := run(testAccount, func(p probe) { p.operations(t, token(testAccount), reads) })
	for _, secret := range w.secrets {
		if pages[secret] == "" || operations[secret] == "" {
			t.Errorf("a security officer does not find %s on pages or in the API, so its absence proves nothing", secret)
		}
	}

	w.people["ida"].get("/search?q="+hiddenPrefix).wants(t, http.StatusOK, "zyxkey")
	w.people["otto"].get("/keys").wants(t, http.StatusOK, "ours")
	w.people["otto"].get("/slots/open").wants(t, http.StatusOK, "both")
	w.people["otto"].get("/coverage/open/"+w.values["key"][1]).wants(t, http.StatusOK, "ours")
	w.people["otto"].get("/audit?text=ours").wants(t, http.StatusOK, "Key created")
	w.people[testAccount].get("/slots/"+goneSlot+"/forget").wants(t, http.StatusOK, "Isolated")
	w.people["otto"].get("/people/ida").wants(t, http.StatusOK, "(isolated)")

	for _, name := range []string{"otto", "carl"} {
		for _, path := range []string{"/slots/%", "/slots/%/activate", "/keys?slot=%", "/signing-clients/%"} {
			hidden := map[bool]string{true: "zyxclient", false: hiddenSlot}[strings.HasPrefix(path, "/signing")]
			guessed := w.people[name].get(strings.Replace(path, "%", hidden, 1))
			wrong := w.people[name].get(strings.Replace(path, "%", "nothing", 1))
			guessed.wants(t, http.StatusNotFound, "isolated")
			wrong.wants(t, http.StatusNotFound, "isolated")
		}
	}

	all := a.web.console.Situations.Current(a.Member)
	theirs := a.web.console.Situations.Current(a.For(model.Actor{Kind: model.ByAccount, Name: "otto"}))
	if theirs.Summary.Keys != 2 || len(theirs.Slots) != 1 {
		t.Errorf("the other team counts %d keys in %d slots, want its 2 in 1", theirs.Summary.Keys, len(theirs.Slots))
	}

	for _, p := range theirs.Problems() {
		if !slices.ContainsFunc(all.Problems(), func(other situation.Problem) bool { return other.Kind == p.Kind }) {
			t.Errorf("only the other team has the problem: %s", p.Text)
		}
	}

	w.wantsNoDecisionByWording(t)

	limited := token(testAccount, model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"open"}})
	for secret, where := range run(testAccount, func(p probe) { p.operations(t, limited, reads) }) {
		t.Errorf("a token for the other slot finds %s:%.1500s", secret, where)
	}

	tokens := map[string]string{"otto": token("otto"), "carl": token("carl")}
	w.people["otto"].do(post, api.Prefix+api.DryRunPrefix+"/slots/open/remove", strings.NewReader(`{"confirm":true}`),
		"Content-Type", api.JSON, "Authorization", "Bearer "+tokens["otto"]).has(t, `"action"`)
	var trust coverage.Severed
	body := w.people["otto"].do(get, api.Prefix+"/identity/trust/node2/node1", nil, "Authorization", "Bearer "+tokens["otto"]).body
	whole, _ := a.Trust.Severed("node2", "node1")
	if err := json.Unmarshal([]byte(body), &trust); err != nil || trust.Trusting != "node2" || trust.Lacks != 0 || whole.Lacks == 0 {
		t.Errorf("node2 lacks %d isolated keys, which the other team must not count: %s", whole.Lacks, body)
	}

	for _, mode := range []bool{reads, writes} {
		if mode == writes { // or the officers would remove their own slot, and with it their roles
			w.values["label"] = []string{hiddenSlot}
			w.values["slot"] = []string{hiddenSlot}
		}
		for _, name := range []string{"otto", "carl"} {
			for secret, where := range run(name, func(p probe) { p.pages(mode); p.operations(t, tokens[name], mode) }) {
				t.Errorf("%s finds %s:%.1500s", name, secret, where)
			}
		}
	}

	if s := a.State(); len(s.Slots[hiddenSlot].Seats) != 2 || s.Clients["zyxclient"].Name == "" ||
		len(s.Apps["zyxapp"].Slots) != 1 || len(s.Apps["both"].Slots) != 2 {
		t.Error("officers of other slots have changed the isolated one")
	}
	w.wantsNoDecisionByWording(t)                               // with the refusals of all those requests
	w.people["carl"].get("/slots/open").wants(t, http.StatusOK) // no form has ended the session

	alice := w.people[testAccount]
	alice.follow(alice.post("/slots/"+hiddenSlot+"/isolation", "isolated", "no")).wants(t, http.StatusOK, "is no longer isolated")
	w.people["otto"].get("/keys").wants(t, http.StatusOK, "zyxkey")
}

// wantsNoDecisionByWording replaces the details of all audit entries, and expects the same view, history and search results.
func (w twoTeams) wantsNoDecisionByWording(t *testing.T) {
	t.Helper()
	current := w.nodes[0].State()
	key := &coverage.KeyCoverage{Slot: hiddenSlot, Key: coverage.KeyName{Fingerprint: w.values["key"][0]}}
	shown := func(s *state.State) (numbers []uint64) {
		for _, e := range new(views.Cache).For(s, model.Actor{Kind: model.ByAccount, Name: "otto"}).Audit {
			numbers = append(numbers, e.Seq)
		}
		return numbers
	}

	history := keylist.History(current, key, 50)
	if !slices.ContainsFunc(history, func(e keylist.Event) bool { return e.What == "Key created on node1" }) {
		t.Errorf("the history lacks the creation: %+v", history)
	}

	for _, detail := range []string{"other words", "slot " + hiddenSlot + ", key (" + key.Key.Fingerprint + ")"} {
		s := *current
		s.Audit = slices.Clone(s.Audit)
		for i := range s.Audit {
			s.Audit[i].Detail = detail
		}

		if !slices.Equal(shown(&s), shown(current)) || !slices.Equal(keylist.History(&s, key, 50), history) {
			t.Errorf("with the detail %q, other entries are shown, or the key has another history", detail)
		}

		search := auditlog.Filter{Text: "zyxkey"}.In(&s)
		for _, act := range []string{"key.create", "certificate.issue", "sync.build", "package.record", "approval.request"} {
			if !slices.ContainsFunc(s.Audit, func(e model.Entry) bool { return e.Act == act && search.Matches(e, "") }) {
				t.Errorf("with the detail %q, a search for the key's label lacks %s", detail, act)
			}
		}
	}
}
