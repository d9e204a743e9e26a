package webconf

import (
	"encoding/base64"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

const importKeyScript = "importkey.js"

// The page that imports a private key. Its script wraps the key for the HSM, so the server never has it in plaintext.
type importKeyView struct {
	Slot, Node string
	Transport  string   // the key for which it is wrapped, base64
	Fields     []string // that the script fills in
	Kinds      []choice // what the key can be for
	Escrow     bool     // it can be kept in escrow, too
}

func importKeyPage(c *call) error { return showImportKey(c, newForm("key", nil)) }

func showImportKey(c *call, f *form) error {
	slot := c.Param("label")
	transport, err := c.m.Issuing.Receiver(c.Request().Context(), slot)
	if err != nil {
		return err
	}
	return c.show(newImportKeyPage(c.m.State(), slot, c.m.Name(), transport, f))
}

func newImportKeyPage(s *cluster.State, slot, node string, transport []byte, f *form) page {
	return page{Name: "importkey", Title: "Import private key into " + slot, Nav: "/slots", Crumbs: []crumb{{"PKCS#11 slots", "/slots"}, {"Slot " + slot, paths.Slot(slot)}}, Form: f, Script: importKeyScript,
		Data: importKeyView{slot, node, base64.StdEncoding.EncodeToString(transport), []string{"ephemeral", "package_key", "blob", "public"}, keyKinds(s.Slots[slot], func(kind string) string { return kind }, f.Value("use")), s.Escrow.ActiveMaster() != ""}}
}

func importKey(c *call) error {
	slot := c.Param("label")
	f := c.readForm("key", "ephemeral", "package_key", "blob", "public") // the page is never shown with them again
	b := issuing.BroughtKey{NewKey: issuing.NewKey{Label: f.text("label"), Kind: f.text("use"), Escrow: f.text("escrow") != ""}}
	for name, to := range map[string]*[]byte{"ephemeral": &b.Ephemeral, "package_key": &b.PackageKey, "blob": &b.Blob, "public": &b.Public} {
		var err error
		if *to, err = base64.StdEncoding.DecodeString(f.secret(name)); err != nil || len(*to) == 0 || len(*to) > hsm.MaxWrapped {
			return invalid("the form has no encrypted key: allow JavaScript for this page, or use \"keyferry keys import\" on the node")
		}
	}
	made, err := c.m.Issuing.Bring(c.Request().Context(), c.actor, slot, b)
	if err != nil {
		return c.again(f, "label", err, showImportKey)
	}
	awaitCopies(c, slot, made.Fingerprint)
	return c.done(paths.Certificate(slot, made.Fingerprint), fmt.Sprintf("The key %s was imported on %s. Delete the file and its backups.", made.Label, made.Node))
}
