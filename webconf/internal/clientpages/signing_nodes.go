// A client on the nodes is the standard way to connect a program, so its form is on the page "Connect a program" itself.

package clientpages

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const onNodesGuide = "connect-a-program"

// managedSlots returns the labels of the slots whose keys the user manages.
func managedSlots(c *base.Call) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Member.State().Slots)), func(label string) bool { return !c.May(model.MayManageKeys, label) })
}

func connectPage(c *base.Call) error {
	return showConnect(c, base.NewForm("client", map[string]string{"slot": c.QueryParam("slot")}))
}

func showConnect(c *base.Call, f *base.Form) error {
	slots := managedSlots(c)
	if len(slots) == 1 && f.Value("slot") == "" {
		f.Values.Set("slot", slots[0])
	}
	return c.Show(ConnectPageOf(slots, f))
}

// addOnNodes handles the form of that page. The node decides everything that the form does not ask for.
func addOnNodes(c *base.Call, f *base.Form) error {
	n := signing.NewClient{Name: f.Text("name"), Slot: f.Text("slot"), Owner: f.Text("owner"), OnNodes: true, AllKeys: f.Has("which", AllKeys)}
	if n.Slot == "" {
		f.Fail("slot", "Select a slot.")
		return showConnect(c, f)
	}

	made, err := c.Member.Signing.Add(c.Request().Context(), c.Caller(), n)
	if err != nil && httperr.Approval(err) == "" {
		return c.ShowAgain(f, model.FieldOf(err), err, showConnect)
	}
	return showPIN(c, made, err)
}

func showPIN(c *base.Call, made signing.Added, err error) error {
	setup := c.Member.OnNodes.Setup(made.Client)
	return c.Show(ClientPINPage(made, setup, c.Member.Signing.AllWarnings(made.Client), err))
}

// ClientPINPage shows the PIN of a client on the nodes. err is nil, or names the approval that is pending.
func ClientPINPage(made signing.Added, setup onnodes.Setup, warnings []string, err error) base.Page {
	v := base.SecretView{Text: "Give the program this module, token and PIN, on each node of the slot. It can also read the PIN from the file.",
		Links: []base.Crumb{{Text: "Show client", Path: paths.SigningClient(made.Name)}},
		Facts: []base.SecretFact{
			{Name: "Module", Value: cmp.Or(setup.Module, words.NoNodeModule), Class: "copy"},
			{Name: "PIN", Value: made.PIN, Class: "code"},
			{Name: "PIN file, for " + model.PINReaders(made.Owner), Value: setup.PINFile, Class: "copy"},
		}}

	if setup.Token != "" {
		v.Facts = append(v.Facts, base.SecretFact{Name: "Token", Value: setup.Token, Class: "copy"},
			base.SecretFact{Name: "Slot ID", Value: strconv.Itoa(setup.SlotID), Class: "copy"})
	} else {
		v.Facts = append(v.Facts, base.SecretFact{Name: "Token", Value: "assigned with the approval: see the client’s page then"})
		v.Links = []base.Crumb{{Text: "Back to programs", Path: base.ProgramsPath}}
	}
	if setup.Socket != "" {
		v.Facts = append(v.Facts, base.SecretFact{Name: "Environment", Value: "KEYFERRY_CLIENT_SOCKET=" + setup.Socket, Class: "copy"})
	}
	for _, w := range warnings {
		v.Notes = append(v.Notes, words.Sentence(w))
	}

	p := v.Page("PIN of "+made.Name, base.ProgramsPath, err)
	p.Guide = onNodesGuide
	return p
}
