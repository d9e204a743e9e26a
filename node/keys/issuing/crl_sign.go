package issuing

import (
	"cmp"
	"context"
	"crypto"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// A CRLPlan shows a revocation list before it is signed.
type CRLPlan struct {
	Digest string `json:"digest"` // of the signing key and all content except the number and the times
	Number string `json:"number"` // decimal; another node may take it first
	Review
}

// A crlDraft is a list that is not signed yet. Previews, approvals and the signature all come from it.
type crlDraft struct {
	record    model.CRL
	key       tokenKey
	signer    crypto.Signer
	algorithm []byte
	revokes   model.ActRevocation // the revocation that the signing act will add, if any; record already includes it
}

// signPermission returns the permission with which an actor signs a list. Nodes may not manage keys.
func signPermission(actor model.Actor) model.Permission {
	if actor.Kind == model.ByNode {
		return model.MaySynchronize
	}
	return model.MayManageKeys
}

// draft prepares the next list of a key from the state s.
func (c CRLs) draft(ctx context.Context, s *state.State, actor model.Actor, slot, fingerprint string) (d crlDraft, err error) {
	if d.record, err = s.SignableCRL(slot, fingerprint, actor); err != nil {
		return d, err
	}
	if err := checkFirstList(s, d.record); err != nil {
		return d, err
	}
	if d.key, err = c.signingKey(ctx, actor, slot, fingerprint); err != nil {
		return d, err
	}
	if s.CAName(d.record) != d.key.chain[0].Subject.Digest() { // the list would be due again at once
		return d, acts.Refuse("the CA has a newer certificate with another name on another node: sign the CRL there, or import that certificate here")
	}
	if latest := s.CACertificate(d.record).KeyID; actor.Kind == model.ByNode && latest != "" && latest != certs.ShortDigest(d.key.chain[0].Extensions.KeyID()) {
		return d, acts.Refuse("the CA has a newer certificate with another key identifier on another node, which signs the CRL")
	}

	if d.signer, err = keyforms.CertificateSigner(d.key.token, d.key.key); err != nil {
		return d, err
	}

	var like []byte // as for certificates
	if ca := d.key.chain[0]; ca.SelfIssued() {
		like = ca.Algorithm
	}
	if d.algorithm, err = d.key.algorithm(d.key.chain[0].PublicKey, like); err != nil {
		return d, acts.Refuse("the key %s cannot sign CRLs: %v", d.key.key.Name(), err)
	}
	return d, nil
}

// plan describes the draft. Nothing in its parts depends on the time or the number, so that an approval holds the next day.
func (d crlDraft) plan(now time.Time) (p CRLPlan) {
	const named = 20
	l := d.record
	ca := d.key.chain[0]
	digest := sha256.New()
	fmt.Fprintf(digest, "%q %q %x %x %x %d\n", l.Slot, l.Key, ca.Subject, ca.Extensions.KeyID(), d.algorithm, l.Settings.Days)

	renamed := 0
	name := ca.Subject.Digest()
	for _, r := range l.Revocations {
		if r.Serial == d.revokes.Entry.Serial { // it gets its time when the act begins
			r.Time = time.Time{}
		}
		fmt.Fprintln(digest, r.Serial, r.Reason, r.Time.Unix(), r.InvalidSince.Unix())
		if r.Issuer != name {
			renamed++
		}
	}

	p.Digest = fmt.Sprintf("%x", digest.Sum(nil))
	p.Number = l.NextNumber().String()
	p.NextUpdate = d.nextUpdate(now)
	if r := d.revokes.Entry; r.Serial != "" {
		p.add("Revokes", describeEntry(r))
	}
	if d.revokes.Automatic {
		p.add("Settings", "CRLs are switched on for this key, and are renewed automatically, without approval")
	} else if d.revokes.Days != 0 {
		p.add("Settings", "CRLs are switched on for this key")
	}

	p.add("Issuer", ca.Subject.String())
	p.add("Validity", acts.Plural(l.Settings.Days, "day")+" from signing")
	p.add("Entries", strconv.Itoa(len(l.Revocations)))
	unlisted := l.Unlisted()
	for _, r := range unlisted[:min(len(unlisted), named)] {
		p.add("New entry", describeEntry(r))
	}

	if len(unlisted) > named {
		p.add("More new entries", strconv.Itoa(len(unlisted)-named))
	}

	p.add("Signature algorithm", certs.AlgorithmName(d.algorithm))
	p.add("Signed with", keyInSlot(d.key.actKey().Label, l.Slot))
	p.Warnings = d.warnings(renamed, now)
	return p
}

// warnings returns what a person should know before signing. renamed is the number of entries that have an earlier name of the CA.
func (d crlDraft) warnings(renamed int, now time.Time) (list []string) {
	if renamed > 0 {
		list = append(list, fmt.Sprintf("The name of the CA has changed. Programs do not apply this CRL to the %s that it issued under another name.",
			acts.Plural(renamed, "revoked certificate")))
	}
	if d.record.MayLackParts() {
		list = append(list, "An imported CRL may be one of several parts. Sign only if you have imported all, or the certificates in the others become valid again.")
	}
	if ca := d.key.chain[0]; ca.Expired(now) {
		list = append(list, "The certificate of the CA expired on "+day(ca.NotAfter)+", so most programs reject its CRLs.")
	}
	return list
}

func describeEntry(r model.Revocation) string {
	return fmt.Sprintf("%s, serial number %s, %s", cmp.Or(r.Subject, "subject not known"), r.Serial, model.RevocationReasons[r.Reason])
}

func keyInSlot(label, slot string) string { return fmt.Sprintf("key %q in slot %q", label, slot) }

// thisUpdate returns the start of the list. It is backdated as a certificate is, but not to before the last list or a revocation.
func (d crlDraft) thisUpdate(now time.Time) time.Time {
	now = now.UTC().Truncate(time.Second)
	starts := []time.Time{now.Add(-backdate), d.record.Current.ThisUpdate.Add(time.Second)}
	for _, r := range d.record.Revocations {
		starts = append(starts, r.Time)
	}

	if start := slices.MaxFunc(starts, time.Time.Compare); !start.After(now) {
		return start
	}
	return now
}

func (d crlDraft) nextUpdate(now time.Time) time.Time {
	return d.thisUpdate(now).AddDate(0, 0, d.record.Settings.Days)
}

// list returns the content.
func (d crlDraft) list(number *big.Int, now time.Time) *certs.CRL {
	list := &certs.CRL{Issuer: d.key.chain[0].Subject, Number: number, ThisUpdate: d.thisUpdate(now), NextUpdate: d.nextUpdate(now)}
	for _, r := range d.record.Revocations {
		serial, _ := new(big.Int).SetString(r.Serial, 16) // the cluster has validated it
		list.Entries = append(list.Entries, certs.CRLEntry{Serial: serial, Time: r.Time, Reason: r.Reason, InvalidSince: r.InvalidSince})
	}
	return list
}

// Preview returns what Sign would sign.
func (c CRLs) Preview(ctx context.Context, actor model.Actor, slot, fingerprint string) (CRLPlan, error) {
	d, err := c.draft(ctx, c.h.State(), actor, slot, fingerprint)
	if err != nil {
		return CRLPlan{}, err
	}
	return d.plan(c.h.Now()), nil
}

// Sign signs a list with all revocations of a key, and makes it the current one. planned is the digest of a preview, or "".
func (c CRLs) Sign(ctx context.Context, caller callers.Caller, slot, fingerprint, planned string) (CRLPlan, error) {
	if err := c.checkRollback(ctx); err != nil {
		return CRLPlan{}, err
	}
	d, err := c.draft(ctx, c.h.State(), caller.Actor, slot, fingerprint)
	if err != nil {
		return CRLPlan{}, err
	}

	if err := checkAllParts(d.record, planned); err != nil {
		return CRLPlan{}, err
	}
	return c.signDraft(ctx, caller, d, planned)
}

// checkAllParts refuses the first list after an import that may be incomplete, unless a person has seen its preview. Only people know how
// many parts there are.
func checkAllParts(l model.CRL, planned string) error {
	if !l.MayLackParts() || planned != "" {
		return nil
	}
	return acts.Refuse("an imported CRL may be one of several parts, and a new CRL would make the certificates in the others valid again: " +
		`import them. If there are none, sign from a preview ("keyferry keys crl sign" with --dry-run, then with --planned)`)
}

func (c CRLs) checkRollback(ctx context.Context) error {
	if c.CheckRollback == nil {
		return nil
	}
	if err := c.CheckRollback(ctx); err != nil {
		return fmt.Errorf("nothing was signed, because a stored backup has changes that this node lacks: %w", err)
	}
	return nil
}

// signDraft runs the act that signs a draft.
func (c CRLs) signDraft(ctx context.Context, caller callers.Caller, d crlDraft, planned string) (CRLPlan, error) {
	p := d.plan(c.h.Now())
	slot := d.record.Slot
	fingerprint := d.record.Key
	if planned != "" && planned != p.Digest {
		return CRLPlan{}, acts.Refusing(&model.Error{Code: model.Changed, Message: "nothing was signed: the CRL would differ from its preview, " +
			"because its entries, its settings or the CA's certificate have changed. Preview it again"})
	}

	begin := acts.Act{Permission: signPermission(caller.Actor), Name: model.ActSignCRL, Object: "slot/" + slot, Kinds: []string{model.UseCA},
		Key: d.key.actKey(), Unabridged: true,
		Detail: detail("with key "+acts.Short(fingerprint), append(slices.Clip(p.Parts), Part{Name: "Digest", Values: []string{p.Digest}}))}.Begin("")
	begin.Revokes = d.revokes
	var signed model.SignedCRL
	outcome := func() string {
		return fmt.Sprintf("number %s of key %s, valid until %s, SHA-256 %s",
			signed.Number, acts.Short(fingerprint), signed.NextUpdate.Format(time.RFC3339), keyforms.SHA256(signed.DER))
	}

	err := c.h.Acts.DoWithOutcome(ctx, caller, begin, outcome, func() (err error) {
		if d.revokes.Entry.Serial == "" {
			signed, err = c.sign(ctx, d, begin.ID, caller.Kind != model.ByNode)
		} else if signed, err = c.signRevoked(ctx, d, begin.ID, p.Digest); err != nil {
			err = &Unpublished{err}
		}
		return err
	})

	p.Number = signed.Number
	p.NextUpdate = signed.NextUpdate
	return p, err
}

// signRevoked is sign for an act that has revoked a certificate. The record then has the time and the version of that entry.
func (c CRLs) signRevoked(ctx context.Context, d crlDraft, act, digest string) (model.SignedCRL, error) {
	d.record = c.h.State().Whole().CRLs[d.record.Key]
	if d.plan(c.h.Now()).Digest != digest {
		return model.SignedCRL{}, acts.Refuse("its entries or settings were changed at the same moment")
	}
	return c.sign(ctx, d, act, true)
}

// sign reserves a number, signs, and stores the list. If another node takes the number first and insist is set, it tries the next one. A
// person's act insists, since it may have used up an approval.
func (c CRLs) sign(ctx context.Context, d crlDraft, act string, insist bool) (signed model.SignedCRL, err error) {
	const attempts = 10
	number := d.record.NextNumber()
	of := model.CRLRef{Slot: d.record.Slot, Key: d.record.Key}
	for n := 1; ; n++ {
		if err = c.report(ctx, &commands.ReserveCRL{Of: of, Act: act, Number: number.String(), Version: d.record.Version}); err == nil {
			break
		}
		now := c.h.State().CRLs[of.Key]
		if !errors.Is(err, model.Changed) || !insist || n == attempts || now.Version != d.record.Version {
			return signed, acts.Refusing(fmt.Errorf("nothing was signed: %w", err))
		}
		number = now.NextNumber()
		d.record.Current = now.Current
	}

	c.h.Fault("crl: numbered")
	list := d.list(number, c.h.Now())
	der, err := list.Sign(d.key.chain[0], d.algorithm, d.signer)
	if err != nil {
		return signed, fmt.Errorf("the CRL was not signed: %w", err)
	}

	c.h.Fault("crl: signed")
	signed = signedCRL(list, der)
	signed.Covers = d.record.Version
	if err := c.report(ctx, commands.StoreCRL{Of: of, Act: act, List: signed}.StoreInParts()...); err != nil {
		return signed, fmt.Errorf("the CRL with the number %s was signed, but may not have become the current one: %w", number, err)
	}
	return signed, nil
}

// Pauses of automatic renewal.
const (
	renewEvery = time.Minute      // between checks while nothing changes
	renewTurn  = 5 * time.Second  // that a node leaves to each one before it
	renewRetry = 10 * time.Minute // after a failure, which the audit log records
)

// Renew signs the lists that are renewed automatically, until ctx ends. Nodes take turns in the order of their names.
func (c CRLs) Renew(ctx context.Context) {
	type dueList struct {
		key, number string
		version     uint64
	}

	turns := map[dueList]time.Time{}
	for ctx.Err() == nil {
		s, changed := c.h.Cluster.Watch()
		wait := renewEvery
		next := map[dueList]time.Time{}
		for _, l := range s.ActiveCRLs() {
			place, due := c.placeToRenew(s, l)
			if !due {
				continue
			}

			id := dueList{l.Key, l.Current.Number, l.Version}
			turn := cmp.Or(turns[id], time.Now().Add(time.Duration(place)*renewTurn))
			if !time.Now().Before(turn) {
				_, err := c.Sign(ctx, c.h.Self(), l.Slot, l.Key, "")
				turn = time.Now().Add(renewTurn)
				if err != nil && !errors.Is(err, model.Changed) && !errors.Is(err, model.NoLeader) {
					turn = time.Now().Add(renewRetry)
					c.h.Log.Warn("a revocation list was not renewed", "slot", l.Slot, "key", l.Key, "error", err)
				}
			}

			next[id] = turn
			wait = min(wait, time.Until(turn))
		}

		turns = next
		retry.SleepOr(ctx, wait, changed)
	}
}

// placeToRenew reports whether this node should renew a list, and how many others may do it first.
func (c CRLs) placeToRenew(s *state.State, l model.CRL) (place int, due bool) {
	if _, err := s.SignableCRL(l.Slot, l.Key, c.h.Self().Actor); err != nil {
		return 0, false
	}
	if personSigns(s, l, c.h.Now()) {
		return 0, false
	}

	half := l.Current.ThisUpdate.Add(l.Current.NextUpdate.Sub(l.Current.ThisUpdate) / 2)
	// A list is not due in the first half of its validity, unless it lacks revocations, does not fit the CA's certificate, or is valid for
	// too long.
	if !l.Current.NextUpdate.IsZero() && c.h.Now().Before(half) && len(l.Unlisted()) == 0 && !s.Renamed(l) && !namesOtherKeyID(s, l) && !l.TooLong() {
		return 0, false
	}
	place = slices.Index(signers(s, l), c.h.Name())
	return place, place >= 0
}

// personSigns reports whether a person is signing the next list, as after each revocation. An act that a failed node has left does not count
// for long.
func personSigns(s *state.State, l model.CRL, now time.Time) bool {
	for _, act := range s.Acts {
		if act.Act == model.ActSignCRL && act.Changes.Key == l.Key && act.Actor.Kind != model.ByNode && now.Sub(act.Started) < renewEvery {
			return true
		}
	}
	return false
}

// signers returns the nodes that have the key of a list in an active slot, by name.
func signers(s *state.State, l model.CRL) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.Keys[l.Slot])), func(node string) bool {
		has := s.Keys[l.Slot][node].List().Has(l.Key)
		return !has || s.Slots[l.Slot].Seats[node].State != model.Active
	})
}
