package keypages

import (
	"bytes"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The import of a key that another system has wrapped. The file is encrypted already, so this page needs no script. An import key is in one
// token, so the page is about one slot on one node.

// An importWrappedView is the data of the page that imports a wrapped key.
type importWrappedView struct {
	KeyForm
	ImportKeys []keywrap.ImportKey
	Hashes     string // those of the HSM, if there is an import key
	Periods    []base.Choice
}

var importKeyPeriods = []base.Choice{
	{Value: "1h", Words: "1 hour"},
	{Value: "24h", Words: "24 hours", Chosen: true},
	{Value: "168h", Words: "7 days"},
	{Value: "720h", Words: "30 days"},
}

func importWrappedPath(slot string) string { return paths.Slot(slot) + "/import-wrapped" }

func importWrappedPage(c *base.Call) error { return showImportWrapped(c, base.NewForm("key", nil)) }

func showImportWrapped(c *base.Call, f *base.Form) error {
	var keys []keywrap.ImportKey
	list := func(slot string) (err error) {
		if c.Param("label") != "" { // the page for all slots only links to them
			keys, err = c.Member.ImportKeys.List(c.Request().Context(), slot)
		}
		return err
	}
	return showKeyForm(c, "import-wrapped", f, list, func(k KeyForm) base.Page { return NewImportWrappedPage(c.Member.State(), k, keys, f) })
}

// NewImportWrappedPage returns the page that hands out import keys, and imports a wrapped key.
func NewImportWrappedPage(s *state.State, k KeyForm, keys []keywrap.ImportKey, f *base.Form) base.Page {
	k.Kinds = k.kinds(s, func(slot model.Slot) []base.Choice { return importKinds(slot, f.Value("use")) })
	view := importWrappedView{KeyForm: k, ImportKeys: keys, Periods: importKeyPeriods}
	if len(keys) > 0 {
		view.Hashes = keywrap.Spell(keys[0].Hashes...)
	}

	p := k.page("importwrapped", "Import wrapped key", f, view)
	p.Guide = "move-to-another-hsm#move-a-key-from-another-system"
	return p
}

func createImportKey(c *base.Call) error {
	f := c.ReadForm("prepare")
	period, err := text.ParsePeriod(f.Text("period"))
	if err != nil {
		f.Fail("period", "Choose how long the import key is valid.")
		return showImportWrapped(c, f)
	}

	c.ExtendDeadline(httpserve.CreateKeyTimeout)
	key, err := c.Member.ImportKeys.Create(c.Request().Context(), c.Caller(), c.Param("label"), period, "")
	if err != nil {
		return c.ShowAgain(f, "", err, showImportWrapped)
	}
	return c.Done(importWrappedPath(key.Slot), fmt.Sprintf("The import key %.16s was created on %s. Download it for the other system.", key.Fingerprint, key.Node))
}

func destroyImportKeys(c *base.Call) error {
	slot := c.Param("label")
	if err := c.Member.ImportKeys.DestroyAll(c.Request().Context(), c.Caller(), slot); err != nil {
		return err
	}
	return c.Done(importWrappedPath(slot), "The import keys were destroyed.")
}

func downloadImportKey(c *base.Call) error {
	keys, err := c.Member.ImportKeys.List(c.Request().Context(), c.Param("label"))
	if err != nil {
		return err
	}

	for _, k := range keys {
		if k.Fingerprint == c.Param("fingerprint") {
			httpserve.Attach(c, fmt.Sprintf("import-key-%.8s.pem", k.Fingerprint))
			return c.Blob(http.StatusOK, "application/x-pem-file", []byte(k.PublicKey))
		}
	}
	return httperr.NotFound("this import key has expired, or was destroyed: create a new one")
}

func importWrapped(c *base.Call) error {
	f := c.ReadForm("key")
	slot := c.Param("label")
	wrapped, public := readWrappedFiles(c, f)
	if !f.OK() {
		return showImportWrapped(c, f)
	}

	n := issuing.NewKey{Label: f.Text("label"), Kind: f.Text("use"), Escrow: f.Text("escrow") != "", Decrypt: f.Text("decrypt") != ""}
	var certificates keyCertificates
	if bytes.HasPrefix(wrapped.Public, []byte("-----BEGIN CERTIFICATE")) {
		certificates = ReadKeyCertificates(string(wrapped.Public), public)
	}

	store := func(n issuing.NewKey) (issuing.Created, error) {
		c.ExtendDeadline(httpserve.CreateKeyTimeout)
		return c.Member.Issuing.UploadWrapped(c.Request().Context(), c.Caller(), slot, n, wrapped)
	}
	skip := func() error {
		checked, err := c.Member.Issuing.CheckWrapped(c.Request().Context(), c.Caller(), slot, wrapped)
		if err == nil && checked.ImportKeyEnded {
			c.Warn(keywrap.EndedWords)
		}
		return err
	}
	return keyImport{slot: slot, public: public, certificates: certificates, store: store, skip: skip, show: showImportWrapped}.run(c, f, n)
}

// readWrappedFiles reads the files of the form, and returns the public key too. It keeps what is valid as text in the form, so that an
// error or an approval does not lose the files. A key file is never valid.
func readWrappedFiles(c *base.Call, f *base.Form) (wrapped keywrap.WrappedKey, public []byte) {
	chosen := func(field string) []byte {
		kept := f.Text("kept_" + field)
		f.Values.Del("kept_" + field)
		if file := c.Files[field]; file != nil {
			return file
		}
		return []byte(kept)
	}
	fail := func(field string, err error) { f.Fail(field, "%s", words.Stopped(words.Sentence(err.Error()))) }

	file := chosen("wrapped")
	decoded, err := keywrap.Decode(file)
	switch {
	case len(file) == 0:
		f.Fail("wrapped", "Choose the file with the wrapped key.")
	case err != nil:
		fail("wrapped", err)
	default:
		wrapped.Wrapped = decoded
		f.Values.Set("kept_wrapped", base64.StdEncoding.EncodeToString(decoded))
	}

	wrapped.CheckValue = f.Text("check_value")
	file = chosen("public")
	if len(file) == 0 || (wrapped.CheckValue != "" && c.Files["public"] == nil) { // a check value replaces a kept public key
		return wrapped, nil
	}

	parsed, err := keywrap.ParsePublic(file)
	if err != nil {
		fail("public", err)
		return wrapped, nil
	}

	for _, certificate := range parsed.Certificates {
		wrapped.Public = append(wrapped.Public, certificate.PEM()...)
	}
	if wrapped.Public == nil {
		wrapped.Public = pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: parsed.DER})
	}
	f.Values.Set("kept_public", string(wrapped.Public))

	if key, err := pubkey.Parse(parsed.DER); err == nil { // the node refuses other kinds
		public = key.DER()
	}
	return wrapped, public
}
