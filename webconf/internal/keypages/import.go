package keypages

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/paths"
)

// An importKeyView is the page that imports a private key. Its script wraps the key for the HSM, so the server never sees the plaintext.
type importKeyView struct {
	KeyForm
	Transports      map[string]string // by slot: the key for which it is wrapped, base64
	Fields          []string          // that the script fills in
	MaxCertificates int               // bytes of PEM
}

// keyFileFields are filled in by the script. The page is never shown with them again.
var keyFileFields = []string{"ephemeral", "package_key", "blob", "public", "certificates", "others"}

func importKeyPage(c *base.Call) error {
	return showImportKey(c, base.NewForm("key", map[string]string{"slot": c.QueryParam("slot")}))
}

func showImportKey(c *base.Call, f *base.Form) error {
	transports := map[string]string{}
	return showKeyForm(c, "import-key", f, func(slot string) error {
		key, err := c.Member.Issuing.Receiver(c.Request().Context(), slot)
		transports[slot] = base64.StdEncoding.EncodeToString(key)
		return err
	}, func(k KeyForm) base.Page { return NewImportKeyPage(c.Member.State(), k, transports, f) })
}

// NewImportKeyPage returns the form that imports a private key.
func NewImportKeyPage(s *fsm.State, k KeyForm, transports map[string]string, f *base.Form) base.Page {
	k.Kinds = k.kinds(s, func(slot fsm.Slot) []base.Choice { return importKinds(slot, f.Value("use")) })
	p := k.page("importkey", "Import key", f, importKeyView{k, transports, keyFileFields, MaxKeyCertificates})
	p.Guide = "import-a-key#1-import-the-file"
	if len(k.Slots) > 0 {
		p.Script = base.ImportKeyScript
	}
	return p
}

// importKinds returns the possible purposes of an imported key. The first choice leaves that to its certificate.
func importKinds(slot fsm.Slot, chosen string) []base.Choice {
	kinds := keyKinds(slot, func(kind string) string { return kind }, chosen)
	if len(kinds) == 0 {
		return nil
	}
	kinds[0].Chosen = kinds[0].Value == chosen
	return slices.Insert(kinds, 0, base.Choice{Value: "", Words: "As in its certificate, or else " + base.PurposeWords[kinds[0].Value], Chosen: chosen == ""})
}

func importKey(c *base.Call) error {
	f := c.ReadForm("key", keyFileFields...)
	slot := slotOfKey(c, f)
	if !f.OK() {
		return showImportKey(c, f)
	}

	b := issuing.BroughtKey{NewKey: issuing.NewKey{Label: f.Text("label"), Kind: f.Text("use"), Escrow: f.Text("escrow") != ""}}
	for name, to := range map[string]*[]byte{"ephemeral": &b.Ephemeral, "package_key": &b.PackageKey, "blob": &b.Blob, "public": &b.Public} {
		var err error
		if *to, err = base64.StdEncoding.DecodeString(f.Secret(name)); err != nil || (len(*to) == 0 && name != "ephemeral") || len(*to) > hsm.MaxWrapped {
			return httperr.Invalid("the form has no encrypted key: allow JavaScript for this page, or use \"keyferry keys import\" on the node")
		}
	}

	certificates := ReadKeyCertificates(f.Secret("certificates"), b.Public)
	if certificates.Own != nil {
		kind := issuing.KindFor(certificates.Own, b.Kind)
		if b.Kind != "" && b.Kind != kind {
			f.Fail("use", "The certificate in the file is for another purpose: %s. Import the key for the purpose in its certificate.", base.PurposeWords[kind])
			return showImportKey(c, f)
		}
		b.Kind = kind
	}

	if key, ok := uncertifiedKey(c, slot, b); ok && certificates.Own != nil {
		return finishKeyImport(c, key, fmt.Sprintf("The key %s is already on %s.", key.Label, key.Node), certificates, f.Secret("others"))
	}

	made, err := c.Member.Issuing.Bring(c.Request().Context(), c.Actor, slot, b)
	if err != nil {
		return c.ShowAgain(f, issuing.Field(err), err, showImportKey)
	}
	return finishKeyImport(c, made, fmt.Sprintf("The key %s was imported on %s.", made.Label, made.Node), certificates, f.Secret("others"))
}

// uncertifiedKey finds the key if an earlier import stored it without its certificate, so that the same file can complete it.
func uncertifiedKey(c *base.Call, slot string, b issuing.BroughtKey) (issuing.Created, bool) {
	s, err := c.Member.Issuing.Status(c.Request().Context(), slot, syncpkg.Key{Public: b.Public}.Fingerprint())
	return issuing.Created{Slot: slot, Node: s.Node, Label: s.Label, Fingerprint: s.Fingerprint},
		err == nil && s.Label == b.Label && len(s.Chain) == 0 && !b.Escrow
}

// finishKeyImport stores the certificates of a key, and says what is left in the file. others is the number of objects that are neither key
// nor certificate; a program that sends the form without it may have left anything behind.
func finishKeyImport(c *base.Call, key issuing.Created, note string, certificates keyCertificates, others string) error {
	stored, left := certificates.store(c, key)
	awaitCopies(c, key.Slot, key.Fingerprint)
	WarnOfEscrow(c, key.Fingerprint)
	switch {
	case stored == 1:
		note += " Its certificate was imported."
	case stored > 1:
		note += fmt.Sprintf(" The %d certificates of its chain were imported.", stored)
	}

	if others != "0" && others != "" {
		left = append(left, "The file also contains other data, such as a secret key, a request or a CRL, which was not imported.")
	}
	if len(left) == 0 && others == "0" {
		note += " Delete the file and its backups."
	}
	if len(left) > 0 {
		c.Warn(strings.Join(left, " ") + " Keep the file until you have what you need from it.")
	}
	return c.Done(paths.Certificate(key.Slot, key.Fingerprint), note)
}
