// This file leads from a key that cannot be copied to the forms that bring it to other nodes; see issuing.Remedies.

package keypages

import (
	"fmt"
	"net/url"

	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TokensPath returns the address of the page with the tokens of a node.
func (v KeyView) TokensPath(node string) string { return base.PathOn(v.Node, node, "/hsm") }

// ImportOriginalPath returns the address of the form for the key's original file.
func (v KeyView) ImportOriginalPath() string {
	return base.PathOn(v.Node, v.Remedies.ImportOn, importOriginalPath(v.Key.Slot, v.Key.Key.Fingerprint))
}

func importOriginalPath(slot, fingerprint string) string {
	return paths.Slot(slot) + "/import-key?original=" + fingerprint
}

// RolloverPath returns the address of the form for the key's successor, on a node that can read the key's certificate.
func (v KeyView) RolloverPath() string {
	query := url.Values{"label": {v.Remedies.NewLabel}, "type": {v.Remedies.NewType}, "use": {v.Remedies.Purpose}}
	if v.Remedies.Certified {
		query.Set("like", v.Key.Key.Fingerprint)
	}
	return base.PathOn(v.Node, v.Holder, paths.Slot(v.Key.Slot)+"/new-key?"+query.Encode())
}

// NewPurpose names the purpose that is proposed for the key's successor.
func (v KeyView) NewPurpose() string { return base.KindWords[v.Remedies.Purpose] }

// A LinkButton leads to the preview of a link certificate.
type LinkButton struct {
	Text, Path string
	For        string // the fingerprint of the key that is certified
}

// Links returns the buttons for the two link certificates between the key and its successor.
func (v KeyView) Links() []LinkButton {
	old := v.Key.Key.Fingerprint
	next := v.Remedies.Successor.Fingerprint
	signedBy := func(fingerprint string) string {
		return base.PathOn(v.Node, v.Holder, paths.Certificate(v.Key.Slot, fingerprint)+"/sign/preview")
	}
	return []LinkButton{
		{Text: "Sign new key with old key", Path: signedBy(old), For: next},
		{Text: "Sign old key with new key", Path: signedBy(next), For: old},
	}
}

// runOriginal is run for the original file of a key. The certificates in the file count only if the key has none, because the token may
// have later ones.
func (i keyImport) runOriginal(c *base.Call, f *base.Form, n issuing.NewKey, fingerprint string, r *issuing.Remedies) error {
	if r.ImportOn != c.Member.Name() { // the browser has wrapped the key for this node's token, and must do that again
		c.Warn(fmt.Sprintf("Nothing was imported yet. Choose the file once more, to import it on %s, which lacks the key.", r.ImportOn))
		return c.Done(paths.On(r.ImportOn, importOriginalPath(i.slot, fingerprint)), "The file has a key of this slot that cannot be copied so far.")
	}

	before, err := detailsOf(c, i.slot, fingerprint)
	if err != nil {
		return err
	}

	made, err := i.store(n)
	if err != nil {
		return c.ShowAgain(f, issuing.Field(err), err, i.show)
	}

	note := fmt.Sprintf("The key %s was imported on %s with the same label and ID. It can now be copied from there. %s",
		made.Label, made.Node, r.BackupAdvice(before.KeyCoverage))
	if made.Protection != "" {
		note += " " + made.Protection
	}
	if !r.Certified && i.certificates.Own != nil {
		return finishKeyImport(c, made, note, i.certificates, i.others)
	}

	awaitCopies(c, made.Slot, made.Fingerprint)
	WarnOfEscrow(c, made.Fingerprint)
	return c.Done(paths.Key(made.Slot, made.Fingerprint), note)
}
