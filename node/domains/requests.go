package domains

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/keys/domainkey"
)

// The steps that a person can ask for.
const (
	Create  = "create"  // give a slot its first domain
	Join    = "join"    // give this node's token the key of the domain
	Replace = "replace" // give the slot a new domain, which the other tokens must join
	Relock  = "relock"  // let the current recovery code or smart cards open the domain, or else the SO PINs

	AddSpare    = "spare" // let the code from NewSpare open the domain, instead of any earlier spare code
	RemoveSpare = "remove-spare"
)

// A Request asks for a ceremony on this node.
type Request struct {
	Step string `json:"step"` // "create", "join", "replace", "relock", "spare" or "remove-spare"

	Officer  []byte `json:"officer_code,omitempty"`  // the SO PIN, unless Keyferry has it
	Code     []byte `json:"recovery_code,omitempty"` // the current recovery code
	Previous []byte `json:"previous_code,omitempty"` // an earlier recovery code, or its spare code: for "relock", and for "create" or "join" on an older token
	Spare    []byte `json:"spare_code,omitempty"`    // for "spare": the new spare code; for "relock": instead of the previous code and cards
	Confirm  bool   `json:"confirm,omitempty"`       // confirms "create", "replace" or "remove-spare"

	// Mark stores the domain key without the SO PIN. The token stays outside the domain until its security officer has marked that
	// key as trusted with the HSM's tool, and a further "join" has verified that. "create" then needs the recovery code.
	Mark bool `json:"mark,omitempty"`

	// Shared is used instead of a request to smart cards, unless it is nil.
	Shared *restore.SharedKey `json:"-"`
}

// Run holds a ceremony for the open token of a slot, and clears the secrets of the request. If it needs smart cards, it returns with
// Cards set, and continues with the last answer.
func (d *Domains) Run(ctx context.Context, caller callers.Caller, label string, q Request) (View, error) {
	defer func() { clear(q.Officer); clear(q.Code); clear(q.Previous); clear(q.Spare) }()
	s := d.h.State()
	q = withRecoverySpare(q, s.Labeled(label).Domain)
	c := ceremony{Domains: d, caller: caller, slot: s.Labeled(label), backup: s.Backup, officer: bytes.Clone(q.Officer), spare: bytes.Clone(q.Spare), mark: q.Mark}
	c.invited = slices.Collect(maps.Keys(c.slot.Seats))
	var waits *restore.Opened
	defer func() {
		if waits == nil { // otherwise the last card needs them
			c.clear()
		}
	}()

	step, begin, err := c.authorize(ctx, s, label, q)
	if err != nil {
		return View{}, err
	}
	if waits, err = c.run(ctx, s, q, begin, step); err != nil {
		return View{}, err
	}

	v, err := d.View(d.h.State(), label)
	v.Cards = waits
	return v, err
}

// authorize returns the step of a request and its act, if the cluster would allow that. It is asked before anyone fetches a card.
func (c ceremony) authorize(ctx context.Context, s *state.State, label string, q Request) (step, *commands.BeginAct, error) {
	if err := state.Authorize(s, c.caller.Actor, c.h.Name(), model.MayManageSlots, label); err != nil {
		return step{}, nil, err
	}

	token, err := c.deps.Slots.Token(label)
	if err != nil && (ChangesToken(q.Step) || c.slot.Label == "") {
		return step{}, nil, err
	}
	if q.Step == Create && c.slot.WrappingKey().ID != "" {
		return step{}, nil, acts.Refuse("slot %q has a wrapping key, which a key domain rules out: stop using it first, or use another slot", label)
	}

	chosen, err := c.choose(ctx, s, token, q)
	if err != nil {
		return step{}, nil, err
	}

	if chosen.officer || chosen.opened {
		root := approvals.CeremonyAccess(c.h.Name(), label)
		local.Show(c.caller, local.Consequence{Kind: local.Access, Subject: root.Who, Text: root.How})
	}

	act := actOf(q.Step)
	act.Detail = c.detail(q.Step, token)
	act.Caller = c.caller
	act.Permission = model.MayManageSlots
	act.Object = "slot/" + label
	begin := act.Begin("")
	begin.Domain = true
	return chosen, begin, c.h.Acts.AskFor(ctx, c.caller, begin)
}

// ChangesToken reports whether a step stores a domain key on this node's token.
func ChangesToken(step string) bool { return step == Create || step == Join || step == Replace }

// actOf names the act of a step.
func actOf(step string) acts.Act {
	switch step {
	case Create:
		return acts.Act{Name: "domain.create"}
	case Join:
		return acts.Act{Name: "domain.join"}
	case Replace:
		return acts.Act{Name: "domain.replace"}
	case AddSpare:
		return acts.Act{Name: "domain.spare"}
	case RemoveSpare:
		return acts.Act{Name: "domain.remove-spare"}
	}
	return acts.Act{Name: "domain.relock"}
}

func (c ceremony) detail(step string, token *hsm.Token) string {
	risk := "; root on this node can take all keys of the slot during the ceremony"
	if c.mark {
		risk = ", to be marked with the HSM's tool" + risk
	}

	switch spare := model.CheckValue(c.slot.Domain.Sealed.Spare.Code); {
	case step == Relock && relocksOfficers(c.slot, c.backup):
		return "the SO PINs of its tokens" + risk
	case step == AddSpare:
		risk = "; a new spare code opens it without the recovery code or smart cards" + risk
	case step == Relock && len(c.spare) > 0:
		risk = ", opened with the spare code " + spare + risk
	case spare != "" && (step == Replace || step == RemoveSpare):
		risk = ", spare code " + spare + risk
	}

	switch step {
	case Create:
		return "token " + token.Serial + risk
	case Relock, AddSpare, RemoveSpare:
		return "domain " + c.slot.Domain.Check() + risk
	}
	return "token " + token.Serial + ", domain " + c.slot.Domain.Check() + risk
}

// A step is what a ceremony does on the token, with what it needs.
type step struct {
	do              func(ceremony, context.Context) error
	officer, opened bool // whether it needs the SO PIN, and whether it needs the backup key to be opened
	vouches         bool // it needs the recovery code
}

// choose returns the step of a request, or why it is not possible.
func (c ceremony) choose(ctx context.Context, s *state.State, token *hsm.Token, q Request) (step, error) {
	label := c.slot.Label
	d := c.slot.Domain
	switch {
	case !slices.Contains([]string{Create, Join, Replace, Relock, AddSpare, RemoveSpare}, q.Step):
		return step{}, acts.Refuse("the step is %q, %q, %q, %q, %q or %q, not %q", Create, Join, Replace, Relock, AddSpare, RemoveSpare, acts.Clipped(q.Step))
	case q.Mark && !ChangesToken(q.Step):
		return step{}, acts.Refuse("this step changes no token, so there is no key to mark")
	case q.Mark && len(q.Officer) > 0:
		return step{}, acts.Refuse("either give the SO PIN, or mark the key with the HSM's tool")
	case q.Step == Create && d.ID != "":
		return step{}, acts.Refuse("slot %q already has a key domain: let this node join it, or replace it", label)
	case q.Step == Create:
		joining := "Each token needs its SO PIN to join"
		if _, kept := c.officerSeal(c.slot, s.Backup); kept {
			joining += ", which the recovery code opens if Keyferry has created the token"
		}
		if nodes := EarlierOfficers(c.slot, s.Backup); len(nodes) > 0 {
			joining += ". The SO PINs on " + text.And(nodes) + " open only with the recovery code or smart cards from when their tokens were created"
		}
		if q.Mark {
			joining = "The token would neither get, restore nor create private keys until its domain key is marked, so try the HSM's tool on another slot first. " +
				"If Keyferry has created the token, nobody can log in as its security officer to mark the key"
		}
		if !backups.OpensWithSpare(sealedFor(s.Backup)) {
			local.Show(c.caller, local.Consequence{Kind: local.Next, Subject: "Create a spare code",
				Text: "Until then, a lost recovery code would keep the private keys out of new backups and tokens"})
		}
		return step{do: ceremony.create, officer: true, vouches: q.Mark}, c.confirm(q, local.Final,
			"The private keys of slot "+label+" could then go only to tokens in its domain, and that cannot be undone. "+joining)
	case q.Step == Relock && relocksOfficers(c.slot, s.Backup):
		return step{opened: true}, nil // see relockOfficers
	case d.ID == "":
		return step{}, acts.Refuse("slot %q has no key domain: create one first", label)
	case q.Step == AddSpare || q.Step == RemoveSpare:
		return c.chooseSpare(ctx, s, token, q)
	case len(q.Spare) > 0 && (q.Step != Relock || len(q.Previous) > 0):
		return step{}, acts.Refuse("the spare code only relocks a domain, instead of the previous recovery code: enter one of the two")
	case len(q.Spare) > 0 && !d.HasSpare() && backups.OpensWithSpare(d.Sealed):
		return step{}, WrongSpare{c.deps.Restores.WrongCode(c.caller.Actor, label,
			"this is not the spare code of the recovery code with the check value "+model.CheckValue(d.Sealed.Code))}
	case len(q.Spare) > 0 && !d.HasSpare():
		return step{}, acts.Refuse("the key domain of slot %q has no spare code: relock it with the previous recovery code or smart cards", label)
	case q.Step == Replace:
		spare := ""
		switch {
		case d.HasSpare() && d.Sealed.Code != s.Backup.Code.Digest():
			spare = ". The spare code " + model.CheckValue(d.Sealed.Spare.Code) + " would be removed: to keep it, relock the domain first"
		case d.HasSpare():
			spare = ". The spare code " + model.CheckValue(d.Sealed.Spare.Code) + " opens it too if the recovery code confirms that, and is removed otherwise"
		}
		return step{do: ceremony.create, officer: true, vouches: true}, c.confirm(q, local.Final,
			"The other tokens of slot "+label+" would get no keys until each has joined the new domain, with the recovery code"+spare)
	case len(q.Spare) > 0 && d.Opens(s.Backup):
		return step{}, acts.Refuse("the key domain of slot %q needs no relocking yet: first replace the recovery code or the smart card that is lost", label)
	case q.Step == Relock && d.Opens(s.Backup):
		return step{}, acts.Refuse("the current recovery code already opens the key domain of slot %q", label)
	case q.Step == Relock:
		return step{do: ceremony.relock, opened: true, vouches: true}, nil
	}

	proof := token.ProveDomain(ctx)
	if outside := c.meantInstead(q); proof == nil && len(outside) > 0 {
		return step{}, acts.Refuse("the token of %s is already in the key domain of slot %q: a token joins on its own node, so do this on %s",
			c.h.Name(), label, text.And(outside))
	}
	if !errors.Is(proof, hsm.NoDomainKey) { // it has the key: what is left is to verify it, and remove earlier ones
		return step{do: func(c ceremony, ctx context.Context) error { return explain(c.finish(ctx, token, d.ID)) }}, nil
	}
	if !d.Opens(s.Backup) {
		return step{}, mustRelock(label)
	}
	if err := c.checkNext(token.Serial, d); err != nil {
		return step{}, err
	}
	needsCode := len(q.Code) > 0 || !c.mayTake(d)
	return step{do: ceremony.join, officer: true, opened: needsCode, vouches: needsCode}, nil
}

// meantInstead returns the nodes that have yet to join, if this one is recorded as having joined. A request with secrets has none:
// it repeats a ceremony that was interrupted, and that may have left earlier keys to remove.
func (c ceremony) meantInstead(q Request) []string {
	if c.slot.OutsideDomain(c.h.Name()) || len(q.Officer)+len(q.Code) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.slot.Seats)), func(node string) bool { return !c.slot.OutsideDomain(node) })
}

// confirm adds a consequence of a step to its review. A request without one must have set Confirm.
func (c ceremony) confirm(q Request, kind local.Kind, text string) error {
	return local.Confirm(c.caller, local.Consequence{Kind: kind, Subject: "Key domain", Text: text, Field: "confirm", Confirmed: q.Confirm})
}

func mustRelock(label string) error {
	return acts.Refuse("the key domain of slot %q opens only with the previous recovery code or smart cards: relock it first", label)
}

// run gathers the secrets for a step, and runs it as an act.
func (c ceremony) run(ctx context.Context, s *state.State, q Request, begin *commands.BeginAct, step step) (*restore.Opened, error) {
	if q.Step == Relock && relocksOfficers(c.slot, s.Backup) {
		return c.relockOfficers(ctx, s, q, begin)
	}

	// by is the seal whose lock has to be opened: that of the current backup key, except when relocking, or for the SO PIN of an older token.
	by := sealedFor(s.Backup)
	switch q.Step {
	case Relock:
		c.slot = c.slot.SealedFor(digestOf(q.Previous))
		by, _ = c.opened()
	case Create:
		by, _ = c.officerSeal(c.slot, s.Backup)
	}

	_, kept := c.slot.OfficerOf(c.h.Name(), by.Lock)
	opensOfficer := step.officer && !c.mark && len(c.officer) == 0
	if opensOfficer && !kept {
		if earlier, known := c.officerSeal(c.slot, s.Backup); known && q.Step == Join {
			return c.joinOlderToken(ctx, s, q, begin, earlier)
		}
		return nil, c.noOfficer()
	}

	var lock hsm.Lock
	act := func(ctx context.Context, opening *hsm.Opening) error {
		c.running.Lock()
		defer c.running.Unlock()
		return c.h.Acts.DoAs(ctx, c.caller, begin, func() (err error) {
			c.opening = opening
			if opensOfficer {
				c.officer, err = c.keptOfficer(ctx, lock)
			}
			if err == nil && opensOfficer && q.Step == Create {
				c.officers, err = c.currentOfficers(ctx, by)
			}
			defer c.clear()
			if err != nil {
				return err
			}
			return step.do(c, ctx)
		})
	}

	if !step.vouches && !opensOfficer {
		return nil, act(ctx, nil)
	}

	code, err := c.codeOf(s, q)
	if err != nil {
		return nil, err
	}
	defer code.Clear()

	if q.Step == AddSpare || len(c.spare) > 0 {
		spare, err := c.typedSpare(q.Step)
		if err != nil {
			return nil, err
		}
		defer spare.Clear()
		if q.Step == Relock {
			code = spare
		}
	}

	if !step.opened && !opensOfficer {
		return nil, act(ctx, nil)
	}

	if q.Step == Create && NeedsEarlierCode(by, s.Backup) {
		if code, err = c.earlierCode(q.Previous, by); err != nil {
			return nil, err
		}
		defer code.Clear()
	}
	if lock, err = backups.ReadLock(by.Lock); err != nil {
		return nil, err
	}

	unlocking := restore.Unlocking{Caller: c.caller, Slot: c.slot.Label, Lock: lock, Code: code, Cards: by.Cards, Shared: q.Shared, Use: act}
	if by.Cards && q.Shared == nil { // the act runs in a later request, with the last card
		c.caller = callers.Unreviewed(c.caller.Actor)
	}
	return c.deps.Restores.Unlock(ctx, unlocking)
}

func (c ceremony) noOfficer() error {
	if _, earlier := c.slot.OfficerOf(c.h.Name(), c.slot.Domain.Sealed.Lock); earlier {
		return acts.Refuse("the SO PIN of this token opens only with the previous recovery code or smart cards: relock the domain first")
	}
	return acts.Refusing(WrongOfficer{errors.New("enter the SO PIN of the token, which Keyferry does not have. " +
		"If nobody has it, replace the token, as the reference on key domains describes")})
}

// codeOf verifies the recovery codes of a request, and sets the vouchers. It returns the code that opens the domain.
func (c *ceremony) codeOf(s *state.State, q Request) (*backup.Code, error) {
	code, digest, err := c.parse(q.Code, "recovery code")
	if err != nil {
		return nil, err
	}
	if c.voucher, err = domainkey.NewVoucher(code, c.slot.Label); err == nil && digest != s.Backup.Code.Digest() {
		err = c.notCurrentCode()
	}

	confirms := c.voucher
	sealed := c.slot.Domain.Sealed
	if err == nil && q.Step == Relock && len(q.Previous) > 0 {
		code.Clear()
		if code, digest, err = c.parse(q.Previous, "previous recovery code"); err != nil {
			return nil, WrongPrevious{err}
		}
		confirms, err = domainkey.NewVoucher(code, c.slot.Label)
	}

	c.spareVoucher = confirmedSpare(c.slot.Domain, c.voucher, confirms)
	confirmed := err == nil && confirms.Check(c.slot.Domain.ID, sealed.Lock, sealed.Key, sealed.Vouch) == nil
	// The empty cases need no further check. Create has no earlier seal, and Replace discards it. A relocking with the spare code is verified
	// by typedSpare.
	switch {
	case err != nil || q.Step == Create:
	// These steps wrap the domain key for the current backup key, which root on another node may have forged. So this node must know that
	// backup key, or the recovery code must confirm a seal for it.
	case (q.Step == Relock || q.Step == Replace) && !backups.KnowsLock(c.h.Store, s.Backup) && !(confirmed && bytes.Equal(sealed.Lock, s.Backup.KeyLock())):
		err = c.unknownLock(s)
	case q.Step == Replace, q.Step == Relock && len(c.spare) > 0:
	case q.Step == Relock && isRecoverySpare(q.Previous, sealed):
		err = c.checkOwnDomain()
	case digest != sealed.Code:
		why := "the previous recovery code is needed too: the one with the check value " + model.CheckValue(sealed.Code)
		if len(q.Previous) > 0 {
			why = "this is not the previous recovery code, which has the check value " + model.CheckValue(sealed.Code)
		}
		if backups.HasAnySpare(c.slot.Domain) {
			why += ". If it is lost, relock the domain with its spare code"
		}
		err = WrongPrevious{c.deps.Restores.WrongCode(c.caller.Actor, c.slot.Label, why)}
	case len(sealed.Vouch) > 0 && !confirmed:
		err = acts.Refusing(domainkey.ErrNotVouched)
	}
	if err != nil {
		code.Clear()
		return nil, err
	}
	return code, nil
}

func (c ceremony) notCurrentCode() error {
	return c.deps.Restores.WrongCode(c.caller.Actor, c.slot.Label, "this is not the current recovery code of the cluster")
}

// unknownLock returns the refusal for a backup key that this node cannot verify, with the remedy.
func (c ceremony) unknownLock(s *state.State) error {
	remedy := "Do this on the node on which the recovery code was created or the smart cards were chosen, or first do that again here"
	if s.Backup.Cards.Need == 0 && backups.LacksLock(c.h.Store, s) {
		remedy = `First confirm the recovery code here ("keyferry backup code --again"), which creates a new backup key`
	}
	return acts.Refuse("this node cannot verify the current backup key. %s", remedy)
}

func (c ceremony) parse(typed []byte, what string) (code *backup.Code, digest string, err error) {
	if len(typed) == 0 {
		return nil, "", restore.RefuseCode("enter the " + what)
	}
	if code, err = backup.ParseCodeAs(typed, what); err != nil {
		return nil, "", c.deps.Restores.WrongCode(c.caller.Actor, c.slot.Label, err.Error())
	}
	public, err := code.Public()
	if err != nil {
		code.Clear()
		return nil, "", err
	}
	return code, backup.Digest(public), nil
}

// SameCode reports whether a typed code is the one that was shown, in any spelling.
func SameCode(typed, shown []byte) bool { return digestOf(typed) == digestOf(shown) }

// digestOf returns the digest of a typed recovery code, or "". codeOf reports what is wrong with it.
func digestOf(typed []byte) string {
	code, err := backup.ParseCodeAs(typed, "recovery code")
	if err != nil {
		return ""
	}
	defer code.Clear()
	public, err := code.Public()
	if err != nil {
		return ""
	}
	return backup.Digest(public)
}
