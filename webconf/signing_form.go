package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A clientFormView is the form that adds or changes a client.
type clientFormView struct {
	Client *cluster.SigningClient // nil: a new one
	Kind   clientKind             // of a new one
	Slots  []clientSlot           // that the user manages
	Kinds  []choice
	Rights []rightChoice
	More   bool     // keys can be typed, because a slot has more than are offered
	Keeps  []string // the purposes of a client with named keys, in words, if they are not simply those of its keys
}

type rightChoice struct {
	choice
	Module bool // only for PKCS#11 clients
	Note   string
}

// The kinds of clients in the form.
const (
	byModule   = "pkcs11"
	byReplicas = "replicas"
	byHTTPS    = "https"
)

// A clientKind describes the kind that was chosen under "Connect a program".
type clientKind struct{ Value, Title, Text string }

func clientKindOf(value string) clientKind {
	switch value {
	case byModule:
		return clientKind{value, "Connect a PKCS#11 client", "For EJBCA, nginx and other programs that can use an HSM."}
	case byReplicas:
		return clientKind{value, "Connect a PKCS#11 client for replicas",
			"For Kubernetes and CI. All copies share one secret, and everyone who can read it can use the keys."}
	}
	return clientKind{byHTTPS, "Connect an HTTPS client", "For scripts, with a client secret or a client certificate."}
}

// The answers to "Which keys".
const (
	theseKeys = "keys"
	allKeys   = "all"
)

// A clientSlot is a slot with the keys that can be selected in it.
type clientSlot struct {
	Label string
	Keys  []choice
}

func clientFormOf(s *cluster.State, client *cluster.SigningClient, slots []string, keys clientKeys, f *form) page {
	v := clientFormView{Client: client, Kind: clientKindOf(f.text("kind")), More: f.text("keys") != ""}
	for _, label := range slots {
		all, named := keys.Keys(label), f.Values["keys-"+label]
		slot := clientSlot{Label: label}
		for _, name := range named {
			keys := keysNamed(all, name)
			words := clientKeyWords(keys[0])
			if len(keys) > 1 {
				words = fmt.Sprintf("%d keys called %s", len(keys), name)
			}
			slot.Keys = append(slot.Keys, choice{name, words, true})
		}
		all = slices.DeleteFunc(all, func(k signing.Key) bool {
			return k.Purpose == cluster.UseEscrow || slices.ContainsFunc(named, k.HasName)
		})
		for _, k := range all[:min(len(all), offeredKeys)] {
			slot.Keys = append(slot.Keys, choice{k.Fingerprint, clientKeyWords(k), false})
		}
		v.Slots, v.More = append(v.Slots, slot), v.More || len(all) > offeredKeys
	}
	if client != nil && hasOwnPurposes(*client, keys.Keys(client.Slot)) {
		for _, kind := range client.Uses {
			v.Keeps = append(v.Keeps, purposeWords[kind])
		}
	}
	for _, kind := range cluster.KeyKinds() {
		v.Kinds = append(v.Kinds, choice{kind, kindWords[kind], f.Has("uses", kind)})
	}
	for _, right := range cluster.ClientRights() {
		words := clientRightWords[right]
		r := rightChoice{choice: choice{right, strings.ToUpper(words[:1]) + words[1:], f.Has("rights", right)}, Module: cluster.NeedsModule(right)}
		switch {
		case right == cluster.RightDerive:
			r.Note = "ECDH, which is how EC keys decrypt and unlock disks."
		case right == cluster.RightWrap:
			r.Note = "Only its own session keys. Includes the use of AES keys."
		case right == cluster.RightSeal:
			r.Note = "If the program asks for that, once they are copied and backed up. This is final."
		case right == cluster.RightSingleCopies:
			r.Note = "Keys that stay in one HSM, because the slot does not copy them automatically."
		case right == cluster.RightDelete && s.GuardsDestruction():
			r.Note = "Refused for as long as a policy requires approval for this."
		case right == cluster.RightDelete:
			r.Note = "Permanently, on all nodes."
		}
		if !r.Module || client == nil || client.PKCS11 {
			v.Rights = append(v.Rights, r)
		}
	}
	p := page{Name: "clientform", Title: v.Kind.Title, Nav: programsPath, Guide: pkcs11Guide, Form: f, Data: v}
	if f.Has("kind", byHTTPS) || client != nil && !client.PKCS11 {
		p.Guide = httpsGuide
	}
	if client != nil {
		p.Title, p.Crumbs = "Edit "+client.Name, []crumb{{client.Name, paths.SigningClient(client.Name)}}
	}
	return p
}

// hasOwnPurposes reports whether a client names keys, and has other purposes than those. Saving it must not change them unnoticed.
func hasOwnPurposes(c cluster.SigningClient, keys []signing.Key) bool {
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
	return fmt.Sprintf("%s (%s, for %s)", cmp.Or(k.Label, "ID "+k.ID), k.Type, purposeWords[k.Purpose])
}

func showClientForm(c *call, client *cluster.SigningClient, f *form) error {
	slots := slices.DeleteFunc(slices.Sorted(maps.Keys(c.m.State().Slots)), func(label string) bool { return !c.may(cluster.MayManageKeys, label) })
	if len(slots) == 1 && f.Value("slot") == "" {
		f.Values.Set("slot", slots[0])
	}
	return c.show(clientFormOf(c.m.State(), client, slots, c.m.Signing, f))
}

func newClientPage(c *call) error {
	return showClientForm(c, nil, newForm("client", map[string]string{"slot": c.QueryParam("slot"), "kind": cmp.Or(c.QueryParam("kind"), byModule),
		"which": theseKeys, "rights": cluster.RightSign, "days": "365"}))
}

func clientValues(c cluster.SigningClient) *form {
	f := newForm("client", map[string]string{"slot": c.Slot, "per_minute": strconv.Itoa(c.PerMinute), "version": versionText(c.Version),
		"new_keys": c.NewKeys, "which": theseKeys, "keep_uses": "yes"})
	if len(c.Keys) == 0 {
		f.Values.Set("which", allKeys)
	}
	f.Values["uses"], f.Values["keys-"+c.Slot], f.Values["rights"] = c.Uses, c.Keys, c.Granted()
	return f
}

func editClientPage(c *call, client cluster.SigningClient) error {
	return showClientForm(c, &client, clientValues(client))
}

// readClient reads the fields that a new and a changed client share. Without a purpose, a client gets those of its keys.
func readClient(f *form) signing.NewClient {
	n := signing.NewClient{Slot: f.text("slot"), Uses: f.Values["uses"], UsesOfKeys: true}
	if n.Slot == "" {
		f.fail("", "Select a slot.")
	}
	n.Keys = slices.Clone(f.Values["keys-"+n.Slot])
	for line := range strings.Lines(f.Values.Get("keys")) {
		if key := strings.TrimSpace(line); key != "" {
			n.Keys = append(n.Keys, key)
		}
	}
	switch f.text("which") { // the fields of the other answer are hidden, and may still be filled in
	case allKeys:
		if n.Keys = nil; len(n.Uses) == 0 {
			f.fail("uses", "Select at least one purpose.")
		}
	case theseKeys:
		if n.Uses = nil; len(n.Keys) == 0 {
			f.fail("slot", "Select at least one key, or choose all keys for some purposes.")
		}
	default: // released forms do not ask
		if len(n.Uses)+len(n.Keys) == 0 {
			f.fail("which", "Select keys, or the purposes for which all keys of the slot may be used.")
		}
	}
	n.Replicas = f.text("kind") == byReplicas
	n.PKCS11, n.Rights = n.Replicas || f.text("kind") == byModule, slices.Clone(f.Values["rights"])
	if f.text("kind") == byHTTPS { // the form hides the others, which may still be selected
		n.Rights = slices.DeleteFunc(n.Rights, cluster.NeedsModule)
	}
	if slices.Contains(n.Rights, cluster.RightCreate) || slices.Contains(n.Rights, cluster.RightSingleCopies) {
		n.NewKeys = f.text("new_keys")
	}
	if f.text("kind") != "" && len(n.Rights) == 0 {
		f.fail("rights", "Select at least one right.")
	}
	if f.text("per_minute") != "" {
		n.PerMinute = readPositive(f, "per_minute")
	}
	if f.text("days") != "" {
		n.Days = readPositive(f, "days")
	}
	return n
}

func readPositive(f *form, field string) int {
	n, err := strconv.Atoi(f.text(field))
	if err != nil || n < 1 {
		f.fail(field, "Enter a number of at least 1.")
	}
	return n
}

func addSigningClient(c *call) error {
	f := c.readForm("client")
	n := readClient(f)
	if n.Name = f.text("name"); !n.PKCS11 {
		n.Certificate = []byte(f.text("certificate"))
	}
	show := func(c *call, f *form) error { return showClientForm(c, nil, f) }
	if !f.ok() {
		return show(c, f)
	}
	made, err := c.m.Signing.Add(c.Request().Context(), c.actor, n)
	shows := err == nil || httperr.Approval(err) != "" // a secret is shown now or never
	switch {
	case made.Token != "" && shows:
		return c.show(clientSecretPage(made, c.signURL(), c.m.Signing.Warnings(made.SigningClient), err))
	case made.EnrollmentCode != "" && shows:
		return c.show(clientCodePage(made, c.m.Signing.AllWarnings(made.SigningClient), err))
	case err != nil:
		return c.again(f, cluster.FieldOf(err), err, show)
	}
	return c.done(paths.SigningClient(made.Name), fmt.Sprintf("The client %s has been added.", made.Name))
}

func clientSecretPage(made signing.Added, url string, warnings []string, err error) page {
	v := secretView{Text: "Copy the client secret to the program now. It is not stored.",
		Facts: []secretFact{{"Client secret", made.Token, "code"}, {"Address", url, "copy"}},
		Links: []crumb{{"Back to programs", programsPath}}}
	for _, w := range warnings {
		v.Notes = append(v.Notes, words.Sentence(w)+" You can edit the client and keep this secret.")
	}
	return v.page("Client secret of "+made.Name, programsPath, err)
}

func changeSigningClient(c *call) error {
	client, err := c.m.Signing.Client(c.Param("name"))
	if err != nil {
		return err
	}
	f := c.readForm("client")
	version, err := f.version("version")
	if err != nil {
		return err
	}
	show := func(c *call, f *form) error { return showClientForm(c, &client, f) }
	n := readClient(f)
	if f.ok() && len(client.Keys) > 0 && len(n.Keys) == 0 && f.text("which")+f.text("all_keys") == "" {
		f.fail("which", "Choose whether the client may use all keys with these purposes. To end its access, revoke it.")
	}
	if f.text("which") == theseKeys && f.text("keep_uses") != "" {
		n.Uses = client.Uses
	}
	if !f.ok() {
		return show(c, f)
	}
	err = c.m.Signing.Change(c.Request().Context(), c.actor, client.Name,
		signing.ClientChange{Slot: n.Slot, Keys: &n.Keys, Uses: n.Uses, UsesOfKeys: n.UsesOfKeys, Rights: n.Rights, Days: n.Days,
			PerMinute: n.PerMinute, NewKeys: &n.NewKeys, Version: version})
	switch {
	case f.outdated(err):
		if client, err = c.m.Signing.Client(client.Name); err != nil {
			return err
		}
		f.Values = clientValues(client).Values
		return show(c, f)
	case err != nil:
		return c.again(f, cluster.FieldOf(err), err, show)
	}
	return c.done(paths.SigningClient(client.Name), fmt.Sprintf("The client %s has been saved. The program needs no change.", client.Name))
}
