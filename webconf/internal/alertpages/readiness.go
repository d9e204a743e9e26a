package alertpages

import (
	"net/http"
	"regexp"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// ReadinessPageOf returns the page that lists all items.
func ReadinessPageOf(r readiness.Report, f *base.Form) base.Page {
	return base.Page{Name: "readiness", Title: "Readiness", Nav: paths.Readiness, Live: f == nil, Form: f, Data: r}
}

// A passage is some text, and the words of the command that follows it.
type passage struct {
	Text    string
	Command []string
}

var quotedCommand = regexp.MustCompile(`"(keyferry [^"]+)"`)

// passages divides the detail of an item at the commands that it quotes.
func passages(detail string) (list []passage) {
	from := 0
	for _, at := range quotedCommand.FindAllStringSubmatchIndex(detail, -1) {
		list = append(list, passage{Text: detail[from:at[0]], Command: strings.Fields(detail[at[2]:at[3]])})
		from = at[1]
	}
	return append(list, passage{Text: detail[from:]})
}

func readinessPage(c *base.Call) error { return showReadiness(c, nil) }

func showReadiness(c *base.Call, f *base.Form) error {
	r := readiness.ReportOf(c.LoadSituation())
	hideItemLinks(c, r)
	return c.Show(ReadinessPageOf(r, f))
}

// hideItemLinks removes the buttons that the user may not use. An open item then names the roles that may.
func hideItemLinks(c *base.Call, r readiness.Report) {
	for i, item := range r.Items {
		method := http.MethodGet
		if item.Posts {
			method = http.MethodPost
		}

		needed := permissionOf(c, method, item.Path)
		if item.Path == "" || c.May(needed, model.AnySlot) {
			continue
		}

		r.Items[i].Path = ""
		if roles := model.Permissions[needed].Roles; item.State == readiness.Open && len(roles) > 0 {
			r.Items[i].Detail += " “" + item.Action + "” needs the role " + strings.Join(roles, " or ") + "."
		}
	}
}

func acceptRiskPage(c *base.Call) error { return showAcceptRisk(c, base.NewForm("accept", nil)) }

func showAcceptRisk(c *base.Call, f *base.Form) error {
	item, found := readiness.ReportOf(c.LoadSituation()).Find(c.Param("item"))
	if !found || item.State != readiness.Open {
		return httperr.NotFound("no such item is open")
	}
	return c.Show(AcceptRiskDialog(item).Page(f))
}

// AcceptRiskDialog returns the form that accepts an open item.
func AcceptRiskDialog(item readiness.Item) base.Dialog {
	d := base.Dialog{Title: "Accept a risk: " + item.Title, Nav: paths.Readiness, Action: paths.Readiness + "/" + item.ID + "/accept", Button: "Accept the risk",
		Warning: item.Risk + " " + item.Detail, Hidden: []base.Given{{Name: "version", Value: item.Version}}}

	if len(item.Slots) > 1 {
		slot := base.Input{Name: "slot", Label: "Slot", Type: "select", Optional: true, Choices: []base.Choice{{Words: "All of them"}}}
		for _, label := range item.Slots {
			slot.Choices = append(slot.Choices, base.Choice{Value: label, Words: label})
		}
		d.Fields = append(d.Fields, slot)
	}

	d.Fields = append(d.Fields, base.Input{Name: "reason", Label: "Reason",
		Hint: "It is recorded with your name. The item reopens if it applies to a further node, token or person."})
	return d
}

func acceptRisk(c *base.Call) error {
	f := c.ReadForm("accept")
	d := readiness.Decision{Item: c.Param("item"), Slot: f.Values.Get("slot"), Reason: f.Text("reason"), Version: f.Text("version")}
	if err := readiness.Accept(c.Request().Context(), c.Member, c.Caller(), c.LoadSituation(), d); err != nil {
		return c.ShowAgain(f, "", err, showAcceptRisk)
	}
	return c.Done(paths.Readiness, "The risk is accepted.")
}

func withdrawRisk(c *base.Call) error {
	if err := readiness.Withdraw(c.Request().Context(), c.Member, c.Caller(), c.Param("item"), ""); err != nil {
		return c.ShowAgain(c.ReadForm("withdraw"), "", err, showReadiness)
	}
	return c.Done(paths.Readiness, "The acceptance is withdrawn.")
}
