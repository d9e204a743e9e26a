package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/keyfile"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

// An importedKey is the JSON of "keyferry keys import".
type importedKey struct {
	Slot        string `json:"slot"`
	Label       string `json:"label"`
	Fingerprint string `json:"fingerprint"`
}

// A keySender imports a key under the names in n.
type keySender func(ctx context.Context, slot string, n issuing.NewKey) (issuing.Created, error)

// An importFile is a key file or a wrapped key that was read.
type importFile struct {
	key     *keyfile.Key       // of a wrapped key, it has no private key, and of an AES key nothing at all
	wrapped keywrap.WrappedKey // zero for a key file
	send    keySender

	imported *bool // whether send has imported the wrapped key; nil for a key file
}

// existing returns the key that has the label in n, compared with the one in the file.
func (f importFile) existing(ctx context.Context, a *base.App, slot string, n issuing.NewKey) (*base.Existing, error) {
	if f.wrapped.CheckValue != "" {
		return existingAES(ctx, a, slot, n, f.wrapped)
	}
	return existingImport(ctx, a, slot, n, f.key)
}

// purpose returns the purpose of the key, which its certificate decides. It refuses another wanted one, unless the user has added --confirm.
// An unknown purpose is left for the node to refuse.
func (f importFile) purpose(wanted string, consent issuing.Consent) (string, error) {
	if len(f.key.Own) == 0 {
		return wanted, nil
	}

	certified := issuing.KindFor(f.key.Own[0], wanted)
	wanted = cmp.Or(wanted, certified)
	if wanted != certified && slices.Contains(model.KeyKinds(), wanted) && !consent.Confirm {
		return "", fmt.Errorf("nothing was imported: the certificate in the file is for the purpose %q, and the certificate decides. "+
			"Leave out --purpose %s", certified, wanted)
	}
	return wanted, nil
}

func keysImport(a *base.App) *cobra.Command {
	var n issuing.NewKey
	var choice string
	var wrapped wrappedFlags
	var consent issuing.Consent
	c := &cobra.Command{
		Use:   "import SLOT FILE [LABEL]",
		Short: "Import a private key from a file, or a wrapped key",
		Long: `Import an RSA, EC, Ed25519 or ML-DSA key with its certificates from PKCS #12 (.p12, .pfx), PEM, DER,
OpenSSH or JWK.
Create a new key instead if you can: nobody knows who has copies of the file.

This command encrypts the key for the HSM, so the daemon never has it in plaintext. Once other nodes or
a backup have the key, delete the file and its copies. If the file needs a password, that is read from the
terminal or from standard input.

If the slot already has this key but cannot copy it, leave out the label. The file then goes into the token
of a node that lacks the key, under the key's label and ID, and from there to other nodes and into their
backups. The backups of a node that already had the key never contain it.

With --public-key or --check-value, the file is an RSA, EC or AES key that another system has wrapped for
the key from "keyferry keys prepare-import". It may be raw, base64, hexadecimal or .byok.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			file, err := readImport(a, c, args[1], choice, wrapped)
			if err != nil {
				return err
			}
			defer clear(file.key.Private)

			if n.Escrow {
				a.ReviewInScripts()
			}

			// After an error, either the slot lacks the key, or the import reports the cause.
			known, lookup := findInSlot(c.Context(), a, args[0], file)
			unnamed := n.Label == ""
			if unnamed && lookup != nil {
				return needsLabel(args[0], lookup)
			}
			n.Label = cmp.Or(n.Label, known.Key.Label)

			if n.Kind, err = file.purpose(n.Kind, consent); err != nil {
				return err
			}

			err = a.Ensure(c, func() (*base.Existing, error) { return file.existing(c.Context(), a, args[0], n) }, func() error {
				if unnamed && addsNothing(known, file) {
					return fmt.Errorf("nothing was imported: slot %q already has this key, with the label %q, on %s", args[0], n.Label, text.And(known.Holders))
				}
				if known.Remedies != nil && known.Remedies.ImportOn != "" {
					return importOriginal(c.Context(), a, known, n, file, consent)
				}
				return importWithCertificates(c.Context(), a, args[0], n, file, wrapped.given(), consent)
			})
			return file.finish(c.Context(), a, args[0], err)
		},
	}

	wrapped.add(c)
	c.Flags().BoolVar(&n.Escrow, "escrow", false, "also keep the key in escrow")
	c.Flags().StringVar(&n.Label, "label", "", "`name` of the key (CKA_LABEL)")
	c.Flags().StringVar(&choice, "key", "", "`name` or number of the key, if the file contains several")
	c.Flags().StringVar(&n.Kind, "purpose", "", "its `purpose`: ca, ocsp or other; by default as its certificate says")
	c.Flags().StringVar(&n.ID, "id", "", "`ID` of the key (CKA_ID), hexadecimal; by default made from the label")
	c.Flags().BoolVar(&n.Decrypt, "decrypt", false, "let an RSA key also decrypt, or an EC key also agree on secrets (ECDH)")
	c.Flags().BoolVar(&n.Uncertified, "no-certificate", false, "the key needs no certificate")
	base.ConfirmFlag(c, &consent)
	return base.AddIfNotExistsFlag(c)
}

// importWithCertificates imports the key of a file as a new one, and then its certificates.
func importWithCertificates(ctx context.Context, a *base.App, slot string, n issuing.NewKey, file importFile, wrapped bool, consent issuing.Consent) error {
	fingerprint, err := importKey(ctx, a, slot, n, file.key, file.send)
	if err != nil {
		return err
	}

	a.Result = importedKey{slot, n.Label, fingerprint}
	if wrapped && len(file.key.Own) == 0 {
		return nil
	}
	return importCertificatesOf(ctx, a, api.KeyRef{Slot: slot, Key: fingerprint}, file.key, consent)
}

// readImport reads a key file or a wrapped key.
func readImport(a *base.App, c *cobra.Command, path, choice string, flags wrappedFlags) (importFile, error) {
	if flags.given() {
		if err := flags.check(c); err != nil {
			return importFile{}, err
		}
		wrapped, key, err := flags.read(path)
		imported := new(bool)
		return importFile{key: key, wrapped: wrapped, send: sendWrapped(a, wrapped, imported), imported: imported}, err
	}

	asked := false
	key, err := keyfile.Read(path, choice, func(prompt string) ([]byte, error) {
		asked = true
		list, err := a.Secrets(prompt)
		if errors.Is(err, io.EOF) {
			return nil, errors.New("the file needs a password: enter it on a terminal, or pass it on standard input")
		}
		if err != nil {
			return nil, err
		}
		return list[0], nil
	})
	if err != nil && !asked {
		err = suggestWrapped(path, err)
	}
	return importFile{key: key, send: sendKeyFile(a, key)}, err
}

// sendKeyFile returns the sender that wraps a key from a file for the HSM.
func sendKeyFile(a *base.App, key *keyfile.Key) keySender {
	return func(ctx context.Context, slot string, n issuing.NewKey) (issuing.Created, error) {
		u := issuing.UploadedKey{NewKey: n, Public: key.Public.DER()}
		if !a.Review.DryRun { // the token may have to create its transport key
			to, err := api.GetTransportKey.Call(ctx, a.Client(), api.SlotRef{Slot: slot})
			if err != nil {
				return issuing.Created{}, err
			}
			if u.Carried, err = hsm.Carry(to.Transport, key.Private, u.Public); err != nil {
				return issuing.Created{}, err
			}
		}
		return api.ImportKey.Call(ctx, a.Client(), api.ImportKeyRequest{SlotRef: api.SlotRef{Slot: slot}, UploadedKey: u})
	}
}

// importKey stores a key. If an earlier import has stored the key but not its certificate, it only adds any copy
// in escrow that is missing, and returns the fingerprint, so that the caller adds the certificate.
func importKey(ctx context.Context, a *base.App, slot string, n issuing.NewKey, key *keyfile.Key, send keySender) (fingerprint string, err error) {
	if len(key.Own) > 0 {
		// An error is ignored: either the token does not have the key, or the import below reports the cause.
		s, err := api.GetCertificate.Call(ctx, a.Client(), api.KeyRef{Slot: slot, Key: syncpkg.Key{Public: key.Public.DER()}.Fingerprint()})
		if err == nil && s.Label == hsm.Shown(n.Label) && len(s.Chain) == 0 {
			fmt.Fprintf(a.Out, "The %s key %s is already on %s, without a certificate. Its fingerprint is %s.\n", s.Type, s.Label, s.Node, s.Fingerprint)
			if n.Decrypt || n.ID != "" {
				fmt.Fprintln(a.Out, "The key stays as it was first imported: --id and --decrypt have no effect now.")
			}
			if n.Escrow {
				return s.Fingerprint, ensureEscrow(ctx, a, api.KeyRef{Slot: slot, Key: s.Fingerprint})
			}
			return s.Fingerprint, nil
		}
	}

	made, err := send(ctx, slot, n)
	if err != nil {
		return "", err
	}

	fmt.Fprintf(a.Out, "The %s key %s was imported on %s. Its fingerprint is %s.\n", made.Type, made.Label, made.Node, made.Fingerprint)
	if made.ImportKeyEnded {
		fmt.Fprintln(a.Out, keywrap.EndedWords)
	}
	for _, warning := range made.Warnings() {
		fmt.Fprintln(a.Err, "Warning: "+base.Printable(warning))
	}
	if n.Escrow {
		a.WarnOfEscrow(ctx, slot, made.Fingerprint)
	}
	if key.PSS {
		fmt.Fprintln(a.Out, "The file limits the key to RSA-PSS. In the HSM, it is an ordinary RSA key without that limit.")
	}
	return made.Fingerprint, nil
}

// ensureEscrow puts a key into escrow, unless it is there.
func ensureEscrow(ctx context.Context, a *base.App, key api.KeyRef) error {
	d, err := api.GetKey.Call(ctx, a.Client(), key)
	if err == nil && d.EscrowCopy.State == "" {
		_, err = api.EscrowKey.Call(ctx, a.Client(), key)
	}
	if err != nil {
		return fmt.Errorf("putting the key into escrow: %w", err)
	}

	fmt.Fprintln(a.Out, "The key is in escrow.")
	a.WarnOfEscrow(ctx, key.Slot, key.Key)
	return nil
}

// importCertificatesOf stores the chain of a key, and reports which certificates in its file were imported.
func importCertificatesOf(ctx context.Context, a *base.App, ref api.KeyRef, key *keyfile.Key, consent issuing.Consent) error {
	defer reportLeftOut(a, key)
	if len(key.Own) == 0 {
		fmt.Fprintln(a.Out, "The file contains no certificate for this key.")
		return nil
	}

	sent := slices.Concat(key.Own, key.Issuers)
	q := api.ImportCertificateRequest{KeyRef: ref, Consent: consent}
	for _, c := range sent {
		q.File = append(q.File, c.PEM()...)
	}

	s, err := api.ImportCertificate.Call(ctx, a.Client(), q)
	if err == nil && len(s.Chain) == 0 {
		err = errors.New("the token does not show it")
	}
	if err != nil {
		return fmt.Errorf("the key was imported, but not its certificate: %w\n"+
			"To finish, run this command again when that is resolved, or use \"keyferry keys import-certificate\"", err)
	}

	fmt.Fprintf(a.Out, "Its certificate was imported, too.\n  Subject: %s, valid until %s\n", s.Chain[0].Subject, s.Chain[0].Until.Format("2006-01-02"))
	for _, issuer := range s.Chain[1:] {
		fmt.Fprintf(a.Out, "  Issuer: %s\n", issuer.Subject)
	}

	if s.Chain[0].Expired {
		fmt.Fprintln(a.Out, `The certificate has expired: renew it with "keyferry keys certify --replace" or "keyferry keys request".`)
	}
	if s.Problem != "" {
		fmt.Fprintf(a.Out, "Check the chain: %s\n", s.Problem)
	}
	if s.Missing != "" {
		fmt.Fprintf(a.Out, "The certificate of the issuer %s is missing: add it with \"keyferry keys import-certificate\".\n", s.Missing)
	}

	listCertificates(a, "are not part of the key's current chain", slices.DeleteFunc(sent, func(c *certs.Certificate) bool {
		return slices.ContainsFunc(s.Chain, func(stored issuing.Certificate) bool { return stored.SHA256 == c.SHA256() })
	}))
	return nil
}

func reportLeftOut(a *base.App, key *keyfile.Key) {
	listCertificates(a, "do not belong to this key, and were not imported", key.Others)
	if len(key.LeftOut) > 0 {
		fmt.Fprintf(a.Err, "Not imported: %s. Keep the file until you have what you need from it.\n", strings.Join(key.LeftOut, ", "))
	}
	if key.Unreadable > 0 {
		fmt.Fprintf(a.Out, "%s in the file could not be read or imported.\n", acts.Plural(key.Unreadable, "certificate"))
	}
}

func listCertificates(a *base.App, which string, list []*certs.Certificate) {
	const most = 10
	if len(list) == 0 {
		return
	}
	fmt.Fprintf(a.Out, "These certificates in the file %s:\n", which)
	for _, c := range list[:min(len(list), most)] {
		fmt.Fprintf(a.Out, "  %s, valid until %s\n", c.Subject, c.NotAfter.Format("2006-01-02"))
	}
	if len(list) > most {
		fmt.Fprintf(a.Out, "  and %d more\n", len(list)-most)
	}
}
