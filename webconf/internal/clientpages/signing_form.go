package clientpages

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// offeredKeys bounds the keys of a slot that are offered for a signing client.
const offeredKeys = 30

// A clientFormView is the form that adds or changes a client.
type clientFormView struct {
	Client *model.Client // nil for a new client
	Kind   clientKind    // of a new client
	Slots  []clientSlot  // that the user manages
	Kinds  []base.Choice
	Rights []rightChoice
	More   bool     // keys can be typed, because a slot has more than are offered
	Keeps  []string // the client's purposes in words, if hasOwnPurposes is true for it
}

type rightChoice struct {
	base.Choice
	Module bool // only for PKCS#11 clients
	Note   string
}

// The kinds of clients in the form.
const (
	OnNodes    = "nodes"
	ByModule   = "pkcs11"
	ByReplicas = "replicas"
	ByHTTPS    = "https"
)

// A clientKind describes the kind that was chosen under "Connect a program".
type clientKind struct{ Value, Title, Text string }

func clientKindOf(value string) clientKind {
	switch value {
	case ByModule:
		return clientKind{value, "Connect a PKCS#11 client", "For EJBCA, nginx and other programs that can use an HSM."}
	case ByReplicas:
		return clientKind{value, "Connect a PKCS#11 client for replicas",
			"For Kubernetes and CI. All copies share one secret, and everyone who can read it can use the keys."}
	}
	return clientKind{ByHTTPS, "Connect an HTTPS client", "For scripts, with a client secret or a client certificate."}
}

// The answers to "Which keys".
const (
	TheseKeys = "keys"
	AllKeys   = "all"
	OwnKeys   = "own"
)

// A clientSlot is a slot with the keys that can be selected in it.
type clientSlot struct {
	Label string
	Keys  []base.Choice
}

// ClientFormOf returns the form that changes a signing client, or adds one if client is nil.
func ClientFormOf(s *state.State, client *model.Client, slots []string, keys clientKeys, f *base.Form) base.Page {
	v := clientFormView{Client: client, Kind: clientKindOf(f.Text("kind")), More: f.Text("keys") != ""}
	for _, label := range slots {
		all := keys.Keys(label)
		named := f.Values["keys-"+label]
		slot := clientSlot{Label: label}
		for _, name := range named {
			keys := keysNamed(all, name)
			words := clientKeyWords(keys[0])
			if len(keys) > 1 {
				words = fmt.Sprintf("%d keys called %s", len(keys), name)
			}
			slot.Keys = append(slot.Keys, base.Choice{Value: name, Words: words, Chosen: true})
		}

		all = slices.DeleteFunc(all, func(k signing.Key) bool {
			return k.Purpose == model.UseEscrow || slices.ContainsFunc(named, k.HasName)
		})

		for _, k := range all[:min(len(all), offeredKeys)] {
			slot.Keys = append(slot.Keys, base.Choice{Value: k.Fingerprint, Words: clientKeyWords(k)})
		}
		v.Slots, v.More = append(v.Slots, slot), v.More || len(all) > offeredKeys
	}

	if client != nil && hasOwnPurposes(*client, keys.Keys(client.Slot)) {
		for _, kind := range client.Uses {
			v.Keeps = append(v.Keeps, base.PurposeWords[kind])
		}
	}

	for _, kind := range model.KeyKinds() {
		v.Kinds = append(v.Kinds, base.Choice{Value: kind, Words: base.KindWords[kind], Chosen: f.Has("uses", kind)})
	}

	for _, right := range model.ClientRights() {
		words := clientRightWords[right]
		r := rightChoice{Choice: base.Choice{Value: right, Words: strings.ToUpper(words[:1]) + words[1:], Chosen: f.Has("rights", right)},
			Module: model.NeedsModule(right)}
		switch {
		case right == model.RightDerive:
			r.Note = "ECDH, which is how EC keys decrypt and unlock disks."
		case right == model.RightWrap:
			r.Note = "Only its own session keys. Includes the use of AES keys."
		case right == model.RightSingleCopies:
			r.Note = "Keys that stay in one HSM, because the slot does not copy them automatically."
		case right == model.RightDelete && s.GuardsDestruction():
			r.Note = "Refused for as long as a policy requires approval for this."
		case right == model.RightDelete:
			r.Note = "Permanently, on all nodes."
		}

		if !r.Module || client == nil || client.PKCS11 {
			v.Rights = append(v.Rights, r)
		}
	}

	p := base.Page{Name: "clientform", Title: v.Kind.Title, Nav: base.ProgramsPath, Guide: pkcs11Guide, Form: f, Data: v}
	if f.Has("kind", ByHTTPS) || (client != nil && !client.PKCS11) {
		p.Guide = httpsGuide
	}
	if client != nil {
		p.Crumbs = []base.Crumb{{Text: client.Name, Path: paths.SigningClient(client.Name)}}
		p.Title = "Edit " + client.Name
	}
	return p
}

// hasOwnPurposes reports whether a client names keys, and its allowed purposes differ from the purposes of those keys. Saving the form must
// not change such purposes unnoticed.
func hasOwnPurposes(c model.Client, keys []signing.Key) bool {
	var purposes []string
	for _, k := range keys {
		if slices.ContainsFunc(c.Keys, k.HasName) {
			purposes = append(purposes, k.Purpose)
		}
	}
	return len(c.Keys) > 0 && !slices.Equal(union(purposes, nil), union(c.Uses, nil))
}

func clientKeyWords(k signing.Key) string {
	if k.Fingerprint == "" {
		return k.Label + " (not in this slot)"
	}
	return fmt.Sprintf("%s (%s, for %s)", cmp.Or(k.Label, "ID "+k.ID), k.Type, base.PurposeWords[k.Purpose])
}

func showClientForm(c *base.Call, client *model.Client, f *base.Form) error {
	f = c.CancelledOr("client", f)
	slots := managedSlots(c)
	if len(slots) == 1 && f.Value("slot") == "" {
		f.Values.Set("slot", slots[0])
	}
	return c.Show(ClientFormOf(c.Member.State(), client, slots, c.Member.Signing, f))
}

func newClientPage(c *base.Call) error {
	return showClientForm(c, nil, base.NewForm("client", map[string]string{"slot": c.QueryParam("slot"), "kind": cmp.Or(c.QueryParam("kind"), ByModule),
		"which": TheseKeys, "rights": model.RightSign, "days": "365"}))
}

// ClientValues returns the form of a signing client, filled in.
func ClientValues(c model.Client) *base.Form {
	f := base.NewForm("client", map[string]string{"slot": c.Slot, "per_minute": strconv.Itoa(c.PerMinute), "version": base.VersionText(c.Version),
		"new_keys": c.NewKeys, "which": TheseKeys, "keep_uses": "yes", "owner": c.Owner})
	if c.AllKeys() {
		f.Values.Set("which", AllKeys)
	}
	if c.OwnKeys {
		f.Values.Set("which", OwnKeys)
	}
	if c.Record {
		f.Values.Set("record", "yes")
	}
	f.Values["rights"] = c.Granted()
	f.Values["uses"] = c.Uses
	f.Values["keys-"+c.Slot] = c.Keys
	return f
}

func editClientPage(c *base.Call, client model.Client) error {
	return showClientForm(c, &client, ClientValues(client))
}

// readClient reads the fields that a new and a changed client share. Without a purpose, a client gets those of its keys.
func readClient(f *base.Form) signing.NewClient {
	n := signing.NewClient{Slot: f.Text("slot"), Uses: f.Values["uses"], UsesOfKeys: true, Record: f.Has("record", "yes")}
	if n.Slot == "" {
		f.Fail("", "Select a slot.")
	}

	n.Keys = slices.Clone(f.Values["keys-"+n.Slot])
	for line := range strings.Lines(f.Values.Get("keys")) {
		if key := strings.TrimSpace(line); key != "" {
			n.Keys = append(n.Keys, key)
		}
	}

	switch f.Text("which") { // the fields of the other answer are hidden, and may still be filled in
	case AllKeys, OwnKeys:
		n.Keys = nil
		n.AllKeys = f.Text("which") == AllKeys
		if len(n.Uses) == 0 {
			f.Fail("uses", "Select at least one purpose.")
		}
	case TheseKeys:
		n.Uses = nil
		if len(n.Keys) == 0 {
			f.Fail("slot", "Select at least one key, or choose all keys for some purposes.")
		}
	default: // no answer is selected
		if len(n.Keys) == 0 {
			f.Fail("which", "Choose which keys it may use.")
		}
	}

	n.Replicas = f.Text("kind") == ByReplicas
	n.PKCS11 = n.Replicas || f.Text("kind") == ByModule
	n.Rights = slices.Clone(f.Values["rights"])
	if f.Text("kind") == ByHTTPS { // the form hides the rights that need the module, but they may still be selected
		n.Rights = slices.DeleteFunc(n.Rights, model.NeedsModule)
	}
	if slices.Contains(n.Rights, model.RightCreate) || slices.Contains(n.Rights, model.RightSingleCopies) {
		n.NewKeys = f.Text("new_keys")
	}
	if f.Text("kind") != "" && len(n.Rights) == 0 {
		f.Fail("rights", "Select at least one right.")
	}

	if f.Text("per_minute") != "" {
		n.PerMinute = readPositive(f, "per_minute")
	}
	if f.Text("days") != "" {
		n.Days = readPositive(f, "days")
	}
	return n
}

func readPositive(f *base.Form, field string) int {
	n, err := strconv.Atoi(f.Text(field))
	if err != nil || n < 1 {
		f.Fail(field, "Enter a number of at least 1.")
	}
	return n
}

func addSigningClient(c *base.Call) error {
	f := c.ReadForm("client")
	if f.Text("kind") == OnNodes {
		return addOnNodes(c, f)
	}

	n := readClient(f)
	n.Name = f.Text("name")
	n.Closed = f.Text("closed") != ""
	if !n.PKCS11 {
		n.Certificate = []byte(f.Text("certificate"))
	}

	show := func(c *base.Call, f *base.Form) error { return showClientForm(c, nil, f) }
	if !f.OK() {
		return show(c, f)
	}

	made, err := c.Member.Signing.Add(c.Request().Context(), c.Caller(), n)
	shows := err == nil || httperr.Approval(err) != "" // a secret can be shown only once
	switch {
	case made.Token != "" && shows:
		return c.Show(ClientSecretPage(made, signURL(c), c.Member.Signing.Warnings(made.Client), err))
	case made.EnrollmentCode != "" && shows:
		return c.Show(ClientCodePage(made, c.Member.Signing.AllWarnings(made.Client), err))
	case err != nil:
		return c.ShowAgain(f, model.FieldOf(err), err, show)
	}

	return c.Done(paths.SigningClient(made.Name), fmt.Sprintf("The client %s has been added.", made.Name))
}

// ClientSecretPage returns the page that follows the creation of a signing client, with its secret if it has one.
func ClientSecretPage(made signing.Added, url string, warnings []string, err error) base.Page {
	v := base.SecretView{Text: "Copy the client secret to the program now. It is not stored.",
		Facts: []base.SecretFact{{Name: "Client secret", Value: made.Token, Class: "code"}, {Name: "Address", Value: url, Class: "copy"}},
		Links: []base.Crumb{{Text: "Back to programs", Path: base.ProgramsPath}}}
	for _, w := range warnings {
		v.Notes = append(v.Notes, words.Sentence(w)+" You can edit the client and keep this secret.")
	}
	return v.Page("Client secret of "+made.Name, base.ProgramsPath, err)
}

func changeSigningClient(c *base.Call) error {
	client, err := c.Member.Signing.Client(c.Param("name"))
	if err != nil {
		return err
	}

	f := c.ReadForm("client")
	version, err := f.Version("version")
	if err != nil {
		return err
	}

	show := func(c *base.Call, f *base.Form) error { return showClientForm(c, &client, f) }
	n := readClient(f)
	if f.Text("which") == TheseKeys && f.Text("keep_uses") != "" {
		n.Uses = client.Uses
	}
	if !f.OK() {
		return show(c, f)
	}

	unconfirmed, err := c.Member.ChangeClient(c.Request().Context(), c.Caller(), client.Name,
		signing.ClientChange{Slot: n.Slot, Keys: &n.Keys, Uses: n.Uses, UsesOfKeys: n.UsesOfKeys, Rights: n.Rights, Days: n.Days,
			AllKeys: n.AllKeys, OwnKeys: f.Text("which") == OwnKeys,
			PerMinute: n.PerMinute, NewKeys: &n.NewKeys, Record: readRecord(f), Owner: new(f.Text("owner")), Version: version})
	switch {
	case f.Outdated(err):
		if client, err = c.Member.Signing.Client(client.Name); err != nil {
			return err
		}
		f.Values = ClientValues(client).Values
		return show(c, f)
	case err != nil:
		return c.ShowAgain(f, model.FieldOf(err), err, show)
	}

	if len(unconfirmed) > 0 {
		c.Warn(fmt.Sprintf("The client %s has been saved, but %s.", client.Name, words.Unconfirmed(unconfirmed)))
		return c.SeeOther(paths.SigningClient(client.Name))
	}

	saved := fmt.Sprintf("The client %s has been saved. ", client.Name)
	return c.Done(paths.SigningClient(client.Name), saved+cmp.Or(words.RecordNote(client.Record, readRecord(f)), "The program needs no change."))
}
