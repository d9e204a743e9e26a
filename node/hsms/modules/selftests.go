package modules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

// A testResult is the stored result of a self-test: one per module, and one per token if administrators can configure tokens.
type testResult struct {
	Version   string
	Abilities []hsm.Ability
	Time      time.Time
	Maker     string // hsm.Maker.Name
	Revision  int    // of the self-test
	Failure   string // why the first test did not end; then there are no abilities
	Routine   routine
}

// testRevision grows when the self-test changes. A result of an earlier revision is due again, but counts until then, so that copies
// continue after an upgrade. Results without a revision created no final objects, and do not count.
const testRevision = 2

// stored returns a result that counts.
func (m *Modules) stored(name string) (testResult, error) {
	t, err := store.Get[testResult](m.h.Store, store.Modules, name)
	if err == nil && (t.Revision == 0 || t.Revision > testRevision) {
		return testResult{}, store.ErrAbsent
	}
	return t, err
}

// limited reports whether private keys can be copied in one direction only, or not at all.
func (t testResult) limited() bool {
	return hsm.Travels(t.Abilities, hsm.OnlySend) != "" || hsm.Travels(t.Abilities, hsm.OnlyReceive) != ""
}

// crashed reports whether the test has crashed the module. That interrupts all its tokens, so only a person repeats such a test.
func (t testResult) crashed() bool {
	return slices.ContainsFunc(t.Abilities, func(a hsm.Ability) bool { return a.Crashed })
}

// retestInterval is the validity of a result that an administrator's policy may change.
const retestInterval = 24 * time.Hour

// Test tests each module once per library version, on an open token. On HSMs with policies it tests each token daily, and a limited
// one also after each start of the module and opening of the slot. Where it can, stillHolds does that without the self-test.
func (m *Modules) Test(ctx context.Context) {
	for _, mod := range m.deps.All() {
		m.testModule(ctx, mod)
	}
}

// testModule tests the open tokens of a module, or only the first if all behave alike.
func (m *Modules) testModule(ctx context.Context, mod *hsm.Module) {
	health := m.deps.Health()
	here := m.deps.Slots.Here()
	info, err := mod.RecentInfo(ctx)
	if err == nil {
		_, err = mod.Lacks(ctx, "C_SetPIN") // cached now, so that pages need not wait
	}
	if err != nil {
		return
	}

	rec, uniform := m.newResult(info)
	for _, t := range info.Tokens {
		if !t.LoggedIn {
			continue
		}
		if uniform {
			m.testToken(ctx, mod, t.Serial, rec, time.Time{}, mod.Name())
			return
		}

		rec.Maker = mod.Token(t.Serial).Profile().Name
		opened := health[mod.Name()].Since
		for _, s := range here {
			if s.Module == mod.Name() && s.Serial == t.Serial {
				opened = coverage.Latest(opened, s.Since)
			}
		}
		m.testToken(ctx, mod, t.Serial, rec, opened, tokenResultKey(mod.Name(), t.Serial), mod.Name())
	}
}

// newResult returns an empty result for a module, and whether all its tokens behave alike.
func (m *Modules) newResult(info hsm.Info) (rec testResult, uniform bool) {
	rec.Version = fmt.Sprintf("%s %s %s", info.Manufacturer, info.Version, m.deps.Version)
	profile := hsm.ProfileOf(info)
	rec.Maker = profile.Name
	rec.Revision = testRevision
	return rec, profile.Complete
}

// tokenResultKey returns the store key for the result of a token.
func tokenResultKey(module, serial string) string { return module + "/" + serial }

// due reports whether a token needs another test. opened is when its module was started or its slot was opened, whichever is later. It is zero
// for a module whose abilities no policy can change.
func (t testResult) due(opened time.Time) bool {
	if t.crashed() {
		return false
	}
	if opened.IsZero() { // such a module can copy keys by ECDH, so a failure had another cause, such as a full disk
		return time.Since(t.Time) > time.Minute &&
			(t.limited() || !slices.ContainsFunc(t.Abilities, func(a hsm.Ability) bool { return a.Name == hsm.AgreeInside && a.OK }))
	}
	return time.Since(t.Time) > retestInterval || (t.limited() && opened.After(t.Time))
}

// mayHaveNewSettings reports whether a module without policies has failed the test for key domains before the daemon started. The
// remedy is a line in its configuration and a restart, so the test is then repeated.
func (m *Modules) mayHaveNewSettings(t testResult) bool {
	failed := slices.ContainsFunc(t.Abilities, func(a hsm.Ability) bool { return a.Name == hsm.KeepDomain && !a.OK })
	return failed && t.Time.Before(m.started) && !t.crashed()
}

// testToken tests a token unless that was done, and stores the result under each name.
func (m *Modules) testToken(ctx context.Context, mod *hsm.Module, serial string, rec testResult, opened time.Time, names ...string) {
	old, err := m.stored(names[0])
	sameTest := err == nil && old.Version == rec.Version && old.Revision == testRevision
	if opened.IsZero() && m.mayHaveNewSettings(old) {
		sameTest = false
	}
	if (sameTest && !old.due(opened)) || (err != nil && !errors.Is(err, store.ErrAbsent)) {
		return
	}
	if sameTest && m.stillHolds(ctx, mod.Token(serial), old, opened, names[0]) {
		return
	}

	// A test that does not end is repeated each minute, which would push all other jobs out of the list.
	_, repeated := m.unfinished.Load(names[0])
	slot := m.slotOf(mod.Name(), serial)
	m.h.Jobs.Run(ctx, "test", "slot/"+slot, m.h.Self().Actor, func(ctx context.Context) error {
		if slot != "" && !repeated {
			ctx = m.asJob(ctx, mod, "Preparing the test")
		}
		err := m.runAndStore(ctx, mod, serial, rec, old, names...)
		if err == nil {
			m.unfinished.Delete(names[0])
		} else {
			m.unfinished.Store(names[0], true)
		}
		return err
	})
}

// asJob lets a test show its progress as a job, beginning with a stage. A software token is fast enough without.
func (m *Modules) asJob(ctx context.Context, mod *hsm.Module, stage string) context.Context {
	if mod.Profile().Software {
		return ctx
	}
	return m.h.Jobs.Become(ctx, stage)
}

// slotOf returns the label of the slot that has a token, or "".
func (m *Modules) slotOf(module, serial string) string {
	for _, s := range m.deps.Slots.Here() {
		if s.Module == module && s.Serial == serial {
			return s.Label
		}
	}
	return ""
}

// runAndStore runs the self-test of a token, and stores the result under each name. If the test does not end, old stays valid.
func (m *Modules) runAndStore(ctx context.Context, mod *hsm.Module, serial string, rec, old testResult, names ...string) (err error) {
	rec.Time = time.Now().UTC()
	defer m.deps.Slots.Reattest(mod.Name())
	if rec.Abilities, err = m.selfTest(ctx, mod, serial); err != nil {
		m.h.Log.Warn("the self-test of a module did not end", "module", mod.Name(), "error", err)
		if len(old.Abilities) > 0 {
			return err
		}
		// it stays due
		rec.Abilities = nil
		rec.Time = time.Time{}
		rec.Failure = acts.Line(err.Error())
	}

	rec.Routine = m.beginRoutine(ctx, mod.Token(serial), rec.Abilities, old)
	m.storeTest(mod.Name(), rec, names...)
	return err
}

func (m *Modules) selfTest(ctx context.Context, mod *hsm.Module, serial string) ([]hsm.Ability, error) {
	test := func() ([]hsm.Ability, error) { return mod.Token(serial).SelfTest(ctx) }
	if m.deps.SelfTest != nil {
		return m.deps.SelfTest(mod.Path(), test)
	}
	return test()
}

// storeTest keeps the result of a self-test under each name.
func (m *Modules) storeTest(module string, rec testResult, names ...string) {
	for _, a := range rec.Abilities {
		m.h.Log.Info("self-test", "module", module, "test", a.Name, "ok", a.OK, "note", a.Why())
	}
	for _, name := range names {
		if err := m.h.Store.Put(store.Modules, name, rec); err != nil {
			m.h.Log.Error("the result of a self-test cannot be stored", "error", err)
		}
	}
}

// A KeyLimit says that the token of a slot here does not send or receive private keys.
type KeyLimit struct {
	Slot   string `json:"slot"`
	Module string `json:"module"`
	Way    string `json:"way"` // what does not work: hsm.OnlySend or hsm.OnlyReceive
	Why    string `json:"why"`
	Remedy string `json:"remedy,omitempty"` // the vendor's documented remedy
	Fixed  bool   `json:"fixed,omitempty"`  // no setting of the device changes it
}

// KeyLimits returns the limits that self-tests have found on the tokens of this node's slots.
func (m *Modules) KeyLimits() []KeyLimit {
	var limits []KeyLimit
	for _, s := range m.deps.Slots.Here() {
		if t, err := m.testOf(s.Module, s.Serial); err == nil { // otherwise not tested yet
			limits = append(limits, m.keyLimits(t, s)...)
		}
	}
	return limits
}

// Unfinished returns, by slot, why no self-test of an open token has ended.
func (m *Modules) Unfinished() map[string]string {
	causes := map[string]string{}
	for _, s := range m.deps.Slots.Here() {
		if t, _ := m.testOf(s.Module, s.Serial); t.Failure != "" && s.State == model.Active {
			causes[s.Label] = t.Failure
		}
	}
	return causes
}

// testOf returns the result for a token, or else for its module, unless that has tokens of several makers.
func (m *Modules) testOf(module, serial string) (testResult, error) {
	t, err := m.stored(tokenResultKey(module, serial))
	if err == nil {
		return t, nil
	}
	if mod, err := m.deps.Module(module); err == nil && mod.Mixed() {
		return testResult{}, store.ErrAbsent
	}
	return m.stored(module)
}

// lacksOwnTest reports whether a token needs a test of its own, and has had none. testOf then returns that of another token.
func (m *Modules) lacksOwnTest(module, serial string) bool {
	mod, err := m.deps.Module(module)
	if err != nil || mod.Profile().Complete {
		return false
	}
	_, err = m.stored(tokenResultKey(module, serial))
	return errors.Is(err, store.ErrAbsent)
}

func (m *Modules) keyLimits(t testResult, s slots.View) (limits []KeyLimit) {
	slot := m.h.State().Slots[s.Label]
	node := m.h.Name()
	if slot.HasWrappingKey(node) {
		return nil
	}

	maker := hsm.ProfileNamed(t.Maker)
	if mod, err := m.deps.Module(s.Module); err == nil && mod.Profile().Name == t.Maker {
		maker.Maker = mod.Profile().Maker // with the advice for a proxy before the device
	}

	for _, way := range []struct{ way, remedy string }{{hsm.OnlySend, maker.Send}, {hsm.OnlyReceive, maker.Receive}} {
		if why := hsm.Travels(t.Abilities, way.way); why != "" {
			if failed := slot.Seats[node].NoWrappingKey; failed != "" && maker.Family != "" {
				why = "The test of the slot's wrapping key has failed: " + failed + "."
				maker.Own = ""
			}
			limits = append(limits, KeyLimit{s.Label, s.Module, way.way, why, cmp.Or(way.remedy, maker.Own), maker.KeysStay && maker.Family == ""})
		}
	}
	return limits
}

// A SlotTest is the result of the self-test of a slot's token on this node.
type SlotTest struct {
	Slot      string        `json:"slot"`
	Node      string        `json:"node"`
	Module    string        `json:"module"`
	Tested    time.Time     `json:"tested,omitzero"` // zero: not yet
	Abilities []hsm.Ability `json:"abilities"`
	Limits    []KeyLimit    `json:"limits"`
}

// SlotTest returns the last result for the token of a slot on this node.
func (m *Modules) SlotTest(label string) (SlotTest, error) {
	here, err := m.deps.Slots.One(label)
	if err != nil {
		return SlotTest{}, err
	}

	v := SlotTest{Slot: label, Node: m.h.Name(), Module: here.Module, Abilities: []hsm.Ability{}, Limits: []KeyLimit{}}
	if t, err := m.testOf(here.Module, here.Serial); err == nil {
		v.Limits = append(v.Limits, m.keyLimits(t, here)...)
		v.Tested = t.Time
		v.Abilities = append(v.Abilities, t.Abilities...)
	}

	if slot := m.h.State().Slots[label]; slot.WrappingKey().ID != "" {
		v.Abilities = slices.DeleteFunc(v.Abilities, func(a hsm.Ability) bool { return a == hsm.Untried()[0] }) // it says that no key can leave
		v.Abilities = slices.Insert(v.Abilities, 0, hsm.Ability{Name: "copy under the wrapping key " + slot.WrappingKey().Name,
			OK: slot.HasWrappingKey(v.Node), Note: slot.Seats[v.Node].NoWrappingKey})
	}

	if m.h.State().Keys[label][v.Node].Incomplete {
		v.Abilities = append(v.Abilities, hsm.Ability{Name: "list all objects",
			Note: "searches by C_FindObjects leave some out, so keys of other programs may be neither copied nor backed up. " +
				"Raise the module's limit for the results of a search, or keep fewer keys in the slot"})
	}
	return v, nil
}

// Tested returns the lines of the last self-test of a slot's token on this node; none before that has ended.
func (m *Modules) Tested(label string) []hsm.Ability {
	here, err := m.deps.Slots.One(label)
	if err != nil {
		return nil
	}
	t, _ := m.testOf(here.Module, here.Serial) // empty after an error
	return t.Abilities
}

// TestSlot tests the token of a slot now, for example after a policy of the HSM has changed. It restarts the module first: some
// notice a new policy only then, and keys that the old one blocked are tried again.
func (m *Modules) TestSlot(ctx context.Context, caller callers.Caller, label string) (SlotTest, error) {
	here, err := m.deps.Slots.One(label)
	if err != nil {
		return SlotTest{}, err
	}
	if here.State != model.Active {
		return SlotTest{}, acts.Refuse("slot %q is closed, and only an active token can be tested: activate the slot first", label)
	}

	mod, err := m.deps.Module(here.Module)
	if err != nil {
		return SlotTest{}, err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "slot.test", Object: "slot/" + label, Detail: "node " + m.h.Name()}
	err = m.h.Jobs.Run(ctx, "test", act.Object, caller.Actor, func(ctx context.Context) error {
		return m.h.Acts.DoLocally(ctx, act, func() error {
			if err := m.awaitEarlierTest(ctx, act.Object); err != nil {
				return err
			}
			return m.restartAndTest(m.asJob(ctx, mod, "Restarting the module"), mod, here.Serial)
		})
	})
	if err != nil {
		return SlotTest{}, err
	}

	if k := m.h.State().Slots[label].WrappingKey(); k.ID != "" { // the result comes from the seat, which must not be from before the test
		_, err := mod.Token(here.Serial).TestWrappingKey(ctx, coverage.TestKey(k))
		acts.AwaitState(ctx, m.h.Cluster, 30*time.Second, func(s *state.State) bool { return s.Slots[label].HasWrappingKey(m.h.Name()) == (err == nil) })
	}
	return m.SlotTest(label)
}

// awaitEarlierTest waits for the test that runs as a job on a slot, if there is one, and shows its steps. A restart of the module would
// make that test begin again, beside the new one.
func (m *Modules) awaitEarlierTest(ctx context.Context, object string) error {
	earlier, running := m.h.Jobs.Running("test", object)
	if !running {
		return nil
	}

	const stage = "Waiting for an earlier test"
	ctx = m.h.Jobs.Become(ctx, stage)
	for earlier.State == acts.JobRunning {
		progress.Send(ctx, progress.Report{Stage: stage, Done: earlier.Done, Total: earlier.Total})
		wait, cancel := context.WithTimeout(ctx, time.Second)
		earlier, _ = m.h.Jobs.Await(wait, earlier.ID) // only a job that has ended can be missing
		cancel()
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// restartAndTest restarts a module, runs the self-test of a token, and stores the result.
func (m *Modules) restartAndTest(ctx context.Context, mod *hsm.Module, serial string) error {
	if err := mod.Restart(ctx); err != nil {
		return err
	}

	info, err := mod.Info(ctx)
	if err != nil {
		return err
	}

	rec, uniform := m.newResult(info)
	if rec.Abilities, err = mod.Token(serial).SelfTest(ctx); err != nil {
		return err
	}

	rec.Time = time.Now().UTC()
	rec.Routine = m.beginRoutine(ctx, mod.Token(serial), rec.Abilities, testResult{})
	names := []string{mod.Name()}
	if !uniform {
		rec.Maker = mod.Token(serial).Profile().Name
		names = append(names, tokenResultKey(mod.Name(), serial))
	}

	m.storeTest(mod.Name(), rec, names...)
	m.deps.Slots.Reattest(mod.Name())
	return nil
}
