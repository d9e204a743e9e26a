package webconf

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/status/paths"
)

// TestFormsForSeveralNodesInABrowser disturbs each form for several nodes while its second node is at work.
func TestFormsForSeveralNodesInABrowser(t *testing.T) {
	t.Parallel()
	for name, twice := range map[string]bool{"click twice": true, "abort": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDisturbance(t, twice)
			d.codeForms()
			d.keyForms()
			d.custodyForms()
			d.send("/protection", "/protection/tpm")
			d.send("/identity/renew", "/identity/renew")

			for _, r := range consoleRoutes() {
				if r.Selects() && !slices.Contains(d.sent, r.Key()) {
					t.Errorf("the form %s was not tried", r.Key())
				}
			}
		})
	}
}

// A disturbance is a person who clicks each button twice, or else stops loading the answer.
type disturbance struct {
	*chromium
	twice bool
	nodes []*appliance
	alice *browser
	gate  *turnGate
	sent  []string // the keys of the routes
}

func newDisturbance(t *testing.T, twice bool) *disturbance {
	c := newChromium(t)
	nas := t.TempDir()
	nodes := newCluster(t, 3, func(c *node.Config) {
		c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: nas}}
		c.Seal.TPM = nodetest.StartTPM(t)
	})
	one := nodes[0]
	one.administrator(t)
	one.firstBackup(t)

	c.do(chromedp.Navigate(one.site.URL+"/login"), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")))
	d := &disturbance{chromium: c, twice: twice, nodes: nodes, alice: one.loggedIn(t), gate: newTurnGate(t, nodes)}
	eventually(t, "the login", func() bool { return d.peek(`!document.getElementById("login-name")`) })
	return d
}

func (d *disturbance) codeForms() {
	const slot = "/slots/ca"
	const other = "another horse 2"

	d.send("/new-slot", "/new-slot", "label", "ca", "mode", model.Manual, "protection", "none", "code", testCode, "again", testCode)
	d.tokensAre("ca", model.Manual, model.Active)
	d.send(slot+"/deactivate", slot+"/deactivate")
	d.tokensAre("ca", model.Manual, model.Down)
	d.send(slot+"/activate", slot+"/activate", "code", testCode)
	d.tokensAre("ca", model.Manual, model.Active)

	// The change of mode succeeds only where the token has the new code.
	d.send(slot+"/code", slot+"/code", "old", testCode, "new", other, "again", other)
	d.send(slot+"/mode", slot+"/mode", "mode", model.Generated, "old", other)
	d.tokensAre("ca", model.Generated, model.Active)

	d.send(slot+"/rotate", slot+"/try")
	d.send(slot+"/rotate", slot+"/rotate")
	d.send(slot+"/mode", slot+"/mode", "mode", model.Manual, "new", testCode, "again", testCode, "domain", "false")
	d.tokensAre("ca", model.Manual, model.Active)
	for _, a := range d.nodes {
		a.application(d.t, "ca") // it logs in with the code
	}
}

func (d *disturbance) keyForms() {
	t := d.t
	one, two := d.nodes[0], d.nodes[1]
	if _, err := one.Cluster.Apply(t.Context(), &commands.SetSync{Slot: "ca", Sync: model.SyncPolicy{Mode: model.ByHand}}, root); err != nil {
		t.Fatal(err)
	}

	generate(t, two.application(t, "ca"), ecKey("one"))
	eventually(t, "a key can travel", func() bool {
		p, err := two.Sync.Plan("ca", []string{"node1", "node3"})
		return err == nil && len(p.Keys) == 1 && p.Receivers[0].Problem == "" && p.Receivers[1].Problem == ""
	})
	built, err := two.Jobs.Await(t.Context(), path.Base(d.alice.post("/on/node2/sync/packages", "slot", "ca", "to", "node1", "to", "node3").location()))
	if err != nil || built.State != acts.JobDone {
		t.Fatalf("the package: %+v, %v", built, err)
	}

	file := d.alice.get(paths.On("node2", paths.Package(built.Result)+"/file"))
	d.abortUpload(file.body, built.Result)
	d.sendTo([]string{"node1", "node3"}, paths.Package(built.Result)+"/receivers", paths.Package(built.Result)+"/import")
	eventually(t, "all nodes have the key", func() bool {
		return !slices.ContainsFunc(d.nodes, func(a *appliance) bool { return one.State().Keys["ca"][a.Name()].List().Len() != 1 })
	})

	d.send("/backups", "/backups")
	d.send(paths.Destinations, paths.Destinations+"/nas/test")
	d.send("/slots/ca/remove?on=node1&on=node2&on=node3", "/slots/ca/remove")
	eventually(t, "no node has the slot", func() bool { return len(one.State().Slots["ca"].Seats) == 0 })
}

// abortUpload sends a package for its receivers, and gives up the request before node3 has read it.
func (d *disturbance) abortUpload(file, digest string) {
	t := d.t
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("package", "a")
	succeeds(t, err)
	_, err = io.WriteString(part, file)
	succeeds(t, errors.Join(err, form.Close()))

	ctx, abort := context.WithCancel(t.Context())
	defer abort()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, d.nodes[0].site.URL+"/sync/uploads?to=receivers", &body)
	succeeds(t, err)
	request.Header.Set("Content-Type", form.FormDataContentType())

	reached, release := d.gate.hold("node3")
	var sending sync.WaitGroup
	sending.Go(func() {
		if response, err := d.alice.client.Do(request); err == nil {
			t.Errorf("the upload has not waited for node3: %s", response.Status)
			response.Body.Close()
		}
	})
	eventually(t, "the upload reaches node3", reached)
	abort()
	sending.Wait()
	release()

	eventually(t, "the job of the upload ends", func() bool { return d.nodes[0].jobsOnNodes(t)[0].State != acts.JobRunning })
	job := d.nodes[0].jobsOnNodes(t)[0]
	if _, err := d.nodes[2].Sync.Get(digest); err != nil || job.Act != acts.Upload || job.State != acts.JobDone {
		t.Fatalf("the package on node3: %v. The job: %+v", err, job)
	}
}

func (d *disturbance) custodyForms() {
	const slot = "/slots/shared"
	t := d.t
	one := d.nodes[0]
	for i, a := range d.nodes {
		eventually(t, a.Name()+" knows the earlier tokens", func() bool { return len(a.State().Slots["shared"].Seats) == i })
		a.slot(t, "shared", model.Manual)
	}
	for _, name := range []string{"anna", "bert"} {
		custodian := one.colleague(t, name, model.RoleGrant{Role: model.CryptoOfficer})
		custodian.follow(custodian.post("/account/custodian", "new", testPassphrase, "again", testPassphrase))
	}

	d.alice.follow(d.alice.post(slot+"/custody", "threshold", "2", "holder", "anna", "holder", "bert"))
	d.send(slot+"/custody", slot+"/prepare", "code", testCode)
	one.giveShares(t) // it ends only if each node has got the code
	d.send(slot+"/custody", slot+"/custody/leave", "mode", model.Generated)
	d.send(slot+"/test", slot+"/test")
}

// tokensAre waits until the tokens of all nodes are in one mode and state.
func (d *disturbance) tokensAre(label, mode string, state model.SeatState) {
	d.t.Helper()
	eventually(d.t, fmt.Sprintf("all tokens are in %s mode, and %s", mode, state), func() bool {
		seats := slices.Collect(maps.Values(d.nodes[0].State().Slots[label].Seats))
		return len(seats) == len(d.nodes) && !slices.ContainsFunc(seats, func(s model.Seat) bool { return s.Mode != mode || s.State != state })
	})
}

func (d *disturbance) send(page, action string, fields ...string) {
	d.t.Helper()
	d.sendTo([]string{"node1", "node2", "node3"}, page, action, fields...)
}

// sendTo sends the form of a page, disturbs it, and expects one job that is done on all nodes, and a page that says so.
func (d *disturbance) sendTo(nodes []string, page, action string, fields ...string) {
	t := d.t
	t.Helper()
	one := d.nodes[0]
	d.sent = append(d.sent, one.web.console.RouteOf(post, action).Key())
	earlier := len(one.jobsOnNodes(t))

	reached, release := d.gate.hold(nodes[1])
	eventually(t, page+" offers all nodes", func() bool {
		d.do(chromedp.Navigate(one.site.URL + page))
		return d.press(action, len(nodes), fields...)
	})

	confirmed := false
	eventually(t, action+" reaches "+nodes[1], func() bool {
		if !confirmed && !reached() && d.peek(`!!document.getElementById("review")`) {
			confirmed = d.press(action, 0, "accept_loss", "")
		}
		return reached()
	})

	if d.twice {
		d.pageSays(fmt.Sprintf("Done on 1 of %d nodes so far", len(nodes)))
	} else {
		d.do(chromedp.Stop(), chromedp.Navigate(one.site.URL+"/jobs"))
		d.do(chromedp.Navigate(one.site.URL + paths.Job(one.jobsOnNodes(t)[0].ID)))
	}

	release()
	d.pageSays(fmt.Sprintf("Done on %d of %d nodes,", len(nodes), len(nodes)))

	jobs := one.jobsOnNodes(t)
	job, err := one.Jobs.Await(t.Context(), jobs[0].ID)
	if err != nil || job.State != acts.JobDone || len(jobs) != earlier+1 {
		t.Fatalf("%s has started %d jobs, the last: %+v, %v", action, len(jobs)-earlier, job, err)
	}
}

// pressScript fills in the form with an action, selects all its nodes, and clicks its button. A box without a value is ticked. The
// clicks come from timers, because a browser answers no question while it waits for a page.
const pressScript = `((action, nodes, fields, twice) => {
  const leadsTo = (b) => new URL(b.getAttribute("formaction") ?? b.form.getAttribute("action") ?? "", location).pathname;
  const buttons = [...document.querySelectorAll("button:enabled:not([hidden], [aria-hidden])")];
  const button = buttons.find((b) => b.type === "submit" && b.form?.method === "post" && leadsTo(b) === action);
  if (!button) return false;

  for (const input of button.form.elements) {
    const value = input.name === "on" ? "" : fields[input.name];
    if (value === undefined || input.type === "hidden" || input.disabled) continue;
    if (input.type === "radio" || input.type === "checkbox") input.checked = value === "" || input.value === value;
    else input.value = value;
  }
  if (new FormData(button.form).getAll("on").length !== nodes) return false;

  setTimeout(() => button.click(), 50);
  if (twice) setTimeout(() => button.click(), 250);
  return true;
})(%q, %d, %s, %t)`

// press reports whether the page has the form with so many nodes, and so has sent it.
func (d *disturbance) press(action string, nodes int, fields ...string) bool {
	d.t.Helper()
	values := map[string]string{}
	for pair := range slices.Chunk(fields, 2) {
		values[pair[0]] = pair[1]
	}

	object, err := json.Marshal(values)
	if err != nil {
		d.t.Fatal(err)
	}
	return evaluate[bool](d.chromium, fmt.Sprintf(pressScript, action, nodes, object, d.twice))
}

// peek evaluates a condition. It is false while the browser waits for a page.
func (d *disturbance) peek(condition string) bool {
	ctx, cancel := context.WithTimeout(d.ctx, 2*time.Second)
	defer cancel()
	holds, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`document.readyState === "complete" && `+condition))
	return err == nil && holds
}

func (d *disturbance) pageSays(text string) {
	d.t.Helper()
	eventually(d.t, "the page of the job says: "+strings.TrimSuffix(text, ","), func() bool {
		return d.peek(fmt.Sprintf(`location.pathname.startsWith("/results/") && document.body.innerText.includes(%q)`, text))
	})
}
