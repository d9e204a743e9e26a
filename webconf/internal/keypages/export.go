package keypages

import (
	"cmp"
	"encoding/base64"
	"encoding/pem"
	"html/template"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/export"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// An ExportCard is the part of a key's page about exports.
type ExportCard struct {
	Open     []model.Export
	Exported []string // a sentence for each recipient
	Obstacle string   // why the key cannot be exported
	Path     string   // of the page that exports it, on a node that can; empty if there is none

	Refusals map[string]string // by recipient: why the user cannot export the key to it
}

// exportRefusals says, by recipient, why the user cannot use the open exports of a key.
func exportRefusals(s *situation.Situation, user model.Actor, slot, fp string) map[string]string {
	refusals := map[string]string{}
	for _, e := range export.OpenFor(s.State, slot, fp, s.Now) {
		if err := export.CheckExporter(s.State, user, s.Node, e, fp, s.Now); err != nil {
			refusals[e.Recipient] = words.Stopped(words.Sentence(err.Error()))
		}
	}
	return refusals
}

func newExportCard(s *situation.Situation, slot, fp, holder string) ExportCard {
	card := ExportCard{Open: export.OpenFor(s.State, slot, fp, s.Now), Exported: recipientsOf(s.State, fp)}
	if err := export.Check(s.State, slot, fp); err != nil {
		card.Obstacle = words.Sentence(err.Error())
	} else if holder != "" {
		card.Path = base.PathOn(s.Node, holder, paths.Key(slot, fp)+"/export")
	}
	return card
}

func recipientsOf(s *state.State, fp string) (sentences []string) {
	for _, e := range state.ExportedKeys(s, fp) {
		sentences = append(sentences, words.Exported(e)+", "+e.Time.UTC().Format("2006-01-02 15:04 UTC")+".")
	}
	return sentences
}

// exportDialog returns a dialog about the key in the path. action is the last part of its address.
func exportDialog(c *base.Call, title, action string) (base.Dialog, error) {
	slot, fp := c.KeyInPath()
	key, err := coverage.HeldIn(c.Member.State(), slot, fp)
	name := cmp.Or(key.Label, "ID "+key.ID)
	path := paths.Key(slot, fp)
	return base.Dialog{Title: title + " " + name, Nav: "/keys", Crumbs: []base.Crumb{{Text: "Key " + name, Path: path}}, Back: path,
		Action: path + "/" + action, Guide: "move-to-another-hsm"}, err
}

var exportPeriods = []base.Choice{
	{Value: "3600", Words: "1 hour"}, {Value: "28800", Words: "8 hours"}, {Value: "86400", Words: "1 day", Chosen: true},
	{Value: "259200", Words: "3 days"}, {Value: "604800", Words: "7 days"},
}

func openExportPage(c *base.Call) error { return showOpenExport(c, base.NewForm("open", nil)) }

func showOpenExport(c *base.Call, f *base.Form) error {
	d, err := exportDialog(c, "Open export of", "open-export")
	if err != nil {
		return err
	}

	d.Button = "Open export"
	d.Text = []string{"This lets the crypto officers of the slot export the key to one other system, wrapped for that system's RSA public key."}
	d.Fields = []base.Input{
		{Name: "recipient", Label: "Recipient", Hint: "A name for the other system, such as AWS KMS production."},
		{Name: "file", Label: "File with its public key", Type: "file", Optional: true, Hint: "PEM, DER, a certificate, a JWK, or the JSON of a cloud KMS."},
		{Name: "public_key", Label: "Or paste the public key", Rows: 6, Optional: true},
		{Name: "keys", Label: "Further keys of this slot", Rows: 2, Optional: true, Hint: "A label, ID or fingerprint on each line."},
		{Name: "seconds", Label: "Open for", Type: "select", Choices: exportPeriods, Hint: "The time begins with the last approval."},
		{Name: "reason", Label: "Reason", Optional: true, Hint: "For the approvers and the audit log."},
	}
	return c.Show(d.Page(f))
}

func openExport(c *base.Call) error {
	f := c.ReadForm("open")
	slot, fp := c.KeyInPath()
	o := export.Opening{Slot: slot, Keys: []string{fp}, Recipient: f.Text("recipient"), PublicKey: readRecipient(c, f), Reason: f.Text("reason")}
	if !f.OK() {
		return showOpenExport(c, f)
	}

	o.Seconds, _ = strconv.Atoi(f.Text("seconds")) // the cluster refuses 0
	for line := range strings.Lines(f.Text("keys")) {
		if name := strings.TrimSpace(line); name != "" {
			o.Keys = append(o.Keys, name)
		}
	}

	if _, err := c.Member.Exports.Open(c.Request().Context(), c.Caller(), o); err != nil {
		return c.ShowAgain(f, model.FieldOf(err), err, showOpenExport)
	}
	return c.Done(paths.Key(slot, fp)+"#export", "The export is open. A crypto officer can now export the key.")
}

// readRecipient returns the public key of a form, and leaves it there in PEM, so that a file need not be chosen again. Text that may be a
// private key is not shown again.
func readRecipient(c *base.Call, f *base.Form) []byte {
	content := c.FileOrText(f, "public_key")
	recipient, err := keywrap.ParseRecipient(content)
	switch {
	case len(content) == 0:
		f.Fail("file", "Choose the file with the public key, or paste its text.")
	case err == nil:
		f.Values.Set("public_key", string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: recipient.DER})))
	case c.Files["file"] != nil:
		f.Fail("file", "%s", words.Sentence(err.Error()))
	default:
		f.Fail("public_key", "%s", words.Sentence(err.Error()))
	}

	if err != nil && len(f.Text("public_key")) >= shortestKey {
		f.Values.Del("public_key")
	}
	return recipient.DER
}

// shortestKey is the length of a private key on P-256 in base64.
const shortestKey = 43

func closeExport(c *base.Call) error {
	slot, fp := c.KeyInPath()
	f := c.ReadForm("close")
	if err := c.Member.Exports.Close(c.Request().Context(), c.Caller(), slot, f.Text("recipient")); err != nil {
		return c.ShowAgain(f, "", err, ShowKey)
	}
	return c.Done(paths.Key(slot, fp), "The export is closed for all its keys.")
}

// hashInput offers the hashes that the HSM of a node has. It proposes only SHA-256, so that nobody gets another one without choosing it.
func hashInput(node string, hashes []string) base.Input {
	const usual = "sha256"
	in := base.Input{Name: "hash", Label: "Hash of RSA-OAEP", Type: "select", Hint: "The one that the other system expects. Azure needs SHA-1."}
	if !slices.Contains(hashes, usual) {
		in.Choices = []base.Choice{{Words: "Choose a hash"}}
		in.Hint = "The HSM of " + node + " has no RSA-OAEP with SHA-256. Choose " + keywrap.Spell(hashes...) + " here and in the other system, " +
			"or use a node that has this slot on another HSM."
	}

	for _, name := range hashes {
		in.Choices = append(in.Choices, base.Choice{Value: name, Words: keywrap.Spell(name), Chosen: name == usual})
	}
	return in
}

func exportKeyPage(c *base.Call) error {
	return showExportKey(c, base.NewForm("export", map[string]string{"recipient": c.QueryParam("recipient")}))
}

func showExportKey(c *base.Call, f *base.Form) error {
	d, err := exportDialog(c, "Export", "export")
	if err != nil {
		return err
	}

	slot, fp := c.KeyInPath()
	open := export.OpenFor(c.Member.State(), slot, fp, c.Glance().Now)
	if len(open) == 0 {
		return c.Done(paths.Key(slot, fp), "No export of this key is open. A security officer can open one.")
	}

	refusals := exportRefusals(c.Glance(), c.Actor, slot, fp)
	var recipients []string
	for _, e := range open {
		if refusals[e.Recipient] == "" {
			recipients = append(recipients, e.Recipient)
		}
	}
	if len(recipients) == 0 {
		c.Warn(refusals[open[0].Recipient])
		return c.SeeOther(paths.Key(slot, fp) + "#export")
	}

	hashes, err := c.Member.Exports.Hashes(c.Request().Context(), slot)
	if err != nil {
		return err
	}

	d.Button = "Export key"
	d.Text = []string{"The HSM of " + c.Member.Name() + " wraps the key into a file that only the recipient can open."}
	d.Fields = []base.Input{
		{Name: "recipient", Label: "Recipient", Type: "select", Choices: base.Choices(recipients)},
		hashInput(c.Member.Name(), hashes),
		{Name: "azure", Label: "Azure key ID", Optional: true, Hint: "For a .byok file: the address of the vault's key exchange key."},
	}
	return c.Show(d.Page(f))
}

func exportKey(c *base.Call) error {
	f := c.ReadForm("export")
	switch {
	case f.Text("hash") == "":
		f.Fail("hash", "Choose the hash that the other system expects.")
	case f.Text("azure") != "" && !export.SuitsAzure(f.Text("hash")):
		f.Fail("hash", "Choose SHA-1. Azure Key Vault cannot open a file with another hash.")
	}
	if err := keywrap.CheckAzureKeyID(f.Text("azure")); err != nil && f.Text("azure") != "" {
		f.Fail("azure", "%s", words.Sentence(err.Error()))
	}
	if !f.OK() {
		return showExportKey(c, f)
	}

	slot, fp := c.KeyInPath()
	c.ExtendDeadline(httpserve.CreateKeyTimeout)
	w, err := c.Member.Exports.Export(c.Request().Context(), c.Caller(),
		export.Request{Slot: slot, Key: fp, Recipient: f.Text("recipient"), Hash: f.Text("hash")})
	if err != nil {
		return c.ShowAgain(f, model.FieldOf(err), err, showExportKey)
	}
	return c.Show(ExportedPage(w, f.Text("azure")))
}

// An exportedView is the data of the page that hands out a wrapped key. The node keeps no copy, so the page's link contains the file.
type exportedView struct {
	export.Wrapped
	Base64   string
	File     template.URL
	FileName string
}

// ExportedPage returns the page with a wrapped key. With azureKey, its file is one for Azure Key Vault.
func ExportedPage(w export.Wrapped, azureKey string) base.Page {
	name := cmp.Or(w.Label, w.Key)
	file := w.Data
	v := exportedView{Wrapped: w, Base64: base64.StdEncoding.EncodeToString(w.Data), FileName: name + ".wrapped"}
	if azureKey != "" {
		file = keywrap.BYOK(w.Data, azureKey)
		v.FileName = name + ".byok"
	}
	v.File = template.URL("data:application/octet-stream;base64," + base64.StdEncoding.EncodeToString(file))

	return base.Page{Name: "exported", Title: "Exported key " + name, Nav: "/keys", Guide: "move-to-another-hsm", Data: v,
		Crumbs: []base.Crumb{{Text: "Key " + name, Path: paths.Key(w.Slot, w.Key)}}}
}
