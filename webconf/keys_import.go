package webconf

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/paths"
)

const importKeyScript = "importkey.js"

// An importKeyView is the page that imports a private key. Its script wraps the key for the HSM, so the server never sees the plaintext.
type importKeyView struct {
	keyForm
	Transports      map[string]string // by slot: the key for which it is wrapped, base64
	Fields          []string          // that the script fills in
	MaxCertificates int               // bytes of PEM
}

// keyFileFields are filled in by the script. The page is never shown with them again.
var keyFileFields = []string{"ephemeral", "package_key", "blob", "public", "certificates", "others"}

func importKeyPage(c *call) error {
	return showImportKey(c, newForm("key", map[string]string{"slot": c.QueryParam("slot")}))
}

func showImportKey(c *call, f *form) error {
	transports := map[string]string{}
	return c.showKeyForm("import-key", f, func(slot string) error {
		key, err := c.m.Issuing.Receiver(c.Request().Context(), slot)
		transports[slot] = base64.StdEncoding.EncodeToString(key)
		return err
	}, func(k keyForm) page { return newImportKeyPage(c.m.State(), k, transports, f) })
}

func newImportKeyPage(s *cluster.State, k keyForm, transports map[string]string, f *form) page {
	k.Kinds = k.kinds(s, func(slot cluster.Slot) []choice { return importKinds(slot, f.Value("use")) })
	p := k.page("importkey", "Import key", f, importKeyView{k, transports, keyFileFields, maxKeyCertificates})
	if p.Guide = "import-a-key#1-import-the-file"; len(k.Slots) > 0 {
		p.Script = importKeyScript
	}
	return p
}

// importKinds returns the possible purposes of an imported key. The first choice leaves that to its certificate.
func importKinds(slot cluster.Slot, chosen string) []choice {
	kinds := keyKinds(slot, func(kind string) string { return kind }, chosen)
	if len(kinds) == 0 {
		return nil
	}
	kinds[0].Chosen = kinds[0].Value == chosen
	return slices.Insert(kinds, 0, choice{"", "As in its certificate, or else " + purposeWords[kinds[0].Value], chosen == ""})
}

func importKey(c *call) error {
	f := c.readForm("key", keyFileFields...)
	slot := c.slotOfKey(f)
	if !f.ok() {
		return showImportKey(c, f)
	}
	b := issuing.BroughtKey{NewKey: issuing.NewKey{Label: f.text("label"), Kind: f.text("use"), Escrow: f.text("escrow") != ""}}
	for name, to := range map[string]*[]byte{"ephemeral": &b.Ephemeral, "package_key": &b.PackageKey, "blob": &b.Blob, "public": &b.Public} {
		var err error
		if *to, err = base64.StdEncoding.DecodeString(f.secret(name)); err != nil || len(*to) == 0 && name != "ephemeral" || len(*to) > hsm.MaxWrapped {
			return httperr.Invalid("the form has no encrypted key: allow JavaScript for this page, or use \"keyferry keys import\" on the node")
		}
	}
	certificates := readKeyCertificates(f.secret("certificates"), b.Public)
	if certificates.own != nil {
		kind := issuing.KindFor(certificates.own, b.Kind)
		if b.Kind != "" && b.Kind != kind {
			f.fail("use", "The certificate in the file is for another purpose: %s. Import the key for the purpose in its certificate.", purposeWords[kind])
			return showImportKey(c, f)
		}
		b.Kind = kind
	}
	if key, ok := uncertifiedKey(c, slot, b); ok && certificates.own != nil {
		return finishKeyImport(c, key, fmt.Sprintf("The key %s is already on %s.", key.Label, key.Node), certificates, f.secret("others"))
	}
	made, err := c.m.Issuing.Bring(c.Request().Context(), c.actor, slot, b)
	if err != nil {
		return c.again(f, issuing.Field(err), err, showImportKey)
	}
	return finishKeyImport(c, made, fmt.Sprintf("The key %s was imported on %s.", made.Label, made.Node), certificates, f.secret("others"))
}

// uncertifiedKey finds the key if an earlier import stored it without its certificate, so that the same file can complete it.
func uncertifiedKey(c *call, slot string, b issuing.BroughtKey) (issuing.Created, bool) {
	s, err := c.m.Issuing.Status(c.Request().Context(), slot, syncpkg.Key{Public: b.Public}.Fingerprint())
	return issuing.Created{Slot: slot, Node: s.Node, Label: s.Label, Fingerprint: s.Fingerprint},
		err == nil && s.Label == b.Label && len(s.Chain) == 0 && !b.Escrow
}

// finishKeyImport stores the certificates of a key, and says what is left in the file. others is the number of objects that are neither key
// nor certificate; a program that sends the form without it may have left anything behind.
func finishKeyImport(c *call, key issuing.Created, note string, certificates keyCertificates, others string) error {
	stored, left := certificates.store(c, key)
	awaitCopies(c, key.Slot, key.Fingerprint)
	c.warnOfEscrow(key.Fingerprint)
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
		c.warn(strings.Join(left, " ") + " Keep the file until you have what you need from it.")
	}
	return c.done(paths.Certificate(key.Slot, key.Fingerprint), note)
}
