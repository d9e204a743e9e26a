package keypages

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The import of a private key from a file. The file stays in the browser: the page's script (assets/static/importkey.js) reads it, and wraps
// the key for the transport key of the chosen slot. That is a public key whose private half is in the slot's token on this node, so the daemon
// never sees the plaintext. A key's "kind" is its purpose: CA, OCSP or other.

// An importKeyView is the data of the page that imports a private key.
type importKeyView struct {
	KeyForm
	Transports      map[string]string // the transport key of each slot, in base64
	Fields          []string          // keyFileFields, for the hidden inputs
	MaxCertificates int               // the limit for the certificates of the file, in bytes of PEM
}

// keyFileFields are the hidden fields that the script fills in from the file. The first three are the wrapped key (see hsm.Carried), "public"
// is its public key, "certificates" has the file's certificates in PEM, and "others" counts the objects that are neither key nor certificate.
// They are read as secrets, so that a form that is shown again after an error does not contain them.
var keyFileFields = []string{"ephemeral", "package_key", "blob", "public", "certificates", "others"}

func importKeyPage(c *base.Call) error {
	return showImportKey(c, base.NewForm("key", map[string]string{"slot": c.QueryParam("slot"), "original": c.QueryParam("original")}))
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
func NewImportKeyPage(s *state.State, k KeyForm, transports map[string]string, f *base.Form) base.Page {
	k.Kinds = k.kinds(s, func(slot model.Slot) []base.Choice { return importKinds(slot, f.Value("use")) })
	p := k.page("importkey", "Import key", f, importKeyView{k, transports, keyFileFields, MaxKeyCertificates})
	p.Guide = "import-a-key#1-import-the-file"
	if f.Value("original") != "" {
		p.Title = "Import the original key file"
		p.Guide = "existing-ca#import-the-original-key-file"
	}
	if len(k.Slots) > 0 {
		p.Script = base.ImportKeyScript
	}
	return p
}

// importKinds returns the possible purposes of an imported key. The first choice leaves that to its certificate.
func importKinds(slot model.Slot, chosen string) []base.Choice {
	kinds := keyKinds(slot, func(kind string) string { return kind }, chosen)
	if len(kinds) == 0 {
		return nil
	}
	// If nothing is chosen, keyKinds selects the first purpose. Undo that, because the choice that is inserted before it is the default here.
	kinds[0].Chosen = kinds[0].Value == chosen
	return slices.Insert(kinds, 0, base.Choice{Value: "", Words: "As in its certificate, or else " + base.PurposeWords[kinds[0].Value], Chosen: chosen == ""})
}

func importKey(c *base.Call) error {
	f := c.ReadForm("key", keyFileFields...)
	slot := slotOfKey(c, f)
	if !f.OK() {
		return showImportKey(c, f)
	}

	u := issuing.UploadedKey{NewKey: issuing.NewKey{Label: f.Text("label"), Kind: f.Text("use"), Escrow: f.Text("escrow") != ""}}
	// Decode the binary fields. Only "ephemeral" may be empty, because wrapping for an RSA transport key needs no ephemeral key.
	for name, to := range map[string]*[]byte{"ephemeral": &u.Ephemeral, "package_key": &u.PackageKey, "blob": &u.Blob, "public": &u.Public} {
		var err error
		if *to, err = base64.StdEncoding.DecodeString(f.Secret(name)); err != nil || (len(*to) == 0 && name != "ephemeral") || len(*to) > hsm.MaxWrapped {
			return httperr.Invalid("the form has no encrypted key: allow JavaScript for this page, or use \"keyferry keys import\" on the node")
		}
	}

	fingerprint := syncpkg.Key{Public: u.Public}.Fingerprint()
	if wanted := f.Text("original"); wanted != "" && wanted != fingerprint {
		f.Fail("", "Nothing was imported, because the file has another key. Choose the original file of this key.")
		return showImportKey(c, f)
	}

	store := func(n issuing.NewKey) (issuing.Created, error) {
		u.NewKey = n
		return c.Member.Issuing.Upload(c.Request().Context(), c.Caller(), slot, u)
	}
	certificates := ReadKeyCertificates(f.Secret("certificates"), u.Public)
	i := keyImport{slot: slot, public: u.Public, certificates: certificates, others: f.Secret("others"), store: store, show: showImportKey}
	if r := c.Member.Issuing.RemediesFor(slot, fingerprint, c.Member.Peers.Answers); r != nil && r.ImportOn != "" {
		return i.runOriginal(c, f, u.NewKey, fingerprint, r)
	}
	return i.run(c, f, u.NewKey)
}

// A keyImport is what the imports of a key file and of a wrapped key have in common.
type keyImport struct {
	slot         string
	public       []byte // nil for an AES key
	certificates keyCertificates
	others       string // see finishKeyImport
	store        func(issuing.NewKey) (issuing.Created, error)
	show         func(*base.Call, *base.Form) error // the form, after an error
	skip         func() error                       // called instead of store if the token has the key; may be nil
}

// run stores the key, unless an earlier import has done that, and then its certificates.
func (i keyImport) run(c *base.Call, f *base.Form, n issuing.NewKey) error {
	if own := i.certificates.Own; own != nil {
		kind := issuing.KindFor(own, n.Kind)
		if n.Kind != "" && n.Kind != kind {
			f.Fail("use", "The certificate in the file is for another purpose: %s. Import the key for the purpose in its certificate.", base.PurposeWords[kind])
			return i.show(c, f)
		}
		n.Kind = kind

		if key, ok := uncertifiedKey(c, i.slot, issuing.UploadedKey{NewKey: n, Public: i.public}); ok {
			if i.skip != nil {
				if err := i.skip(); err != nil {
					return c.ShowAgain(f, issuing.Field(err), err, i.show)
				}
			}
			if _, kept := c.Member.State().Escrow.Keys[key.Fingerprint]; n.Escrow && !kept {
				if err := c.Member.Escrow.Take(c.Request().Context(), c.Caller(), i.slot, key.Fingerprint); err != nil {
					return c.ShowAgain(f, "escrow", err, i.show)
				}
			}
			return finishKeyImport(c, key, fmt.Sprintf("The key %s is already on %s.", key.Label, key.Node), i.certificates, i.others)
		}
	}

	made, err := i.store(n)
	if err != nil {
		return c.ShowAgain(f, issuing.Field(err), err, i.show)
	}
	for _, warning := range made.Warnings() {
		c.Warn(warning)
	}

	note := fmt.Sprintf("The key %s was imported on %s.", made.Label, made.Node)
	if made.ImportKeyEnded {
		note += " " + keywrap.EndedWords
	}
	if i.public == nil { // it has no page for certificates
		awaitCopies(c, made.Slot, made.Fingerprint)
		WarnOfEscrow(c, made.Fingerprint)
		return c.Done(paths.Key(made.Slot, made.Fingerprint), note)
	}
	return finishKeyImport(c, made, note, i.certificates, i.others)
}

// uncertifiedKey reports whether an earlier import has stored this key but not its certificate, and returns the key. Importing the same file
// again then adds the certificates, and the copy in escrow. The token must have the same public key under the same label, without a certificate.
func uncertifiedKey(c *base.Call, slot string, u issuing.UploadedKey) (issuing.Created, bool) {
	s, err := c.Member.Issuing.Status(c.Request().Context(), slot, syncpkg.Key{Public: u.Public}.Fingerprint())
	return issuing.Created{Slot: slot, Node: s.Node, Label: s.Label, Fingerprint: s.Fingerprint},
		err == nil && s.Label == hsm.Shown(u.Label) && len(s.Chain) == 0
}

// finishKeyImport stores the certificates of a key, and tells the user what in the file was not imported. others is the form field of that
// name. If it is empty, as when a program sends the form, the rest of the file is unknown, and the user is not advised to delete the file.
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
		note += " Delete the file and its copies once the key is backed up."
	}
	if len(left) > 0 {
		c.Warn(strings.Join(left, " ") + " Keep the file until you have what you need from it.")
	}
	return c.Done(paths.Certificate(key.Slot, key.Fingerprint), note)
}
