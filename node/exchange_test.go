package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
)

// bytesOf reads a kept package.
func bytesOf(t testing.TB, m *Member, s coverage.Staged) []byte {
	t.Helper()
	f, err := m.Sync.File(s)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// made builds a package on a node and returns its file.
func made(t testing.TB, m *Member, slot string, to ...string) ([]byte, coverage.Staged) {
	t.Helper()
	job, err := m.Sync.Build(t.Context(), console, slot, to)
	done, err := finish(t, m, job, err)
	if err != nil {
		t.Fatal(err)
	}
	s, err := m.Sync.Get(done.Result)
	if err != nil {
		t.Fatal(err)
	}
	return bytesOf(t, m, s), s
}

// resealed makes a package that says what the test wants, signed by a real node.
func resealed(t testing.TB, from *Member, to *Member, change func(*syncpkg.Header), inside ...func(*syncpkg.Content)) []byte {
	t.Helper()
	s := from.State()
	keys, err := syncpkg.VerifyReceiverKeys(s.Slots["demo"].Seats[to.Name()].Receiver, from.Trust.memberKeys(time.Now()), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	recipient, err := keys.Recipient()
	if err != nil {
		t.Fatal(err)
	}
	h := syncpkg.Header{ID: syncpkg.NewID(), Cluster: s.Cluster.ID, Source: from.Name(), Slot: "demo", Created: time.Now(), Expires: time.Now().Add(time.Hour)}
	change(&h)
	content := exported(t, from, h, coverage.Receiver{Node: to.Name(), Keys: keys})
	for _, f := range inside {
		f(&content)
	}
	pik, err := from.Identity.Signer()
	if err != nil {
		t.Fatal(err)
	}
	b, err := syncpkg.Seal(h, content, []syncpkg.Recipient{recipient}, pik)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// exported is what a package has of all keys of a slot that can leave it.
func exported(t testing.TB, from *Member, h syncpkg.Header, to coverage.Receiver) (content syncpkg.Content) {
	t.Helper()
	objects, err := from.Sync.Here(t.Context(), "demo")
	if err != nil {
		t.Fatal(err)
	}
	token, err := from.slots.Token("demo")
	if err != nil {
		t.Fatal(err)
	}
	exp, err := from.Sync.BindReceivers(t.Context(), token, h, []coverage.Receiver{to}, &content)
	if err != nil {
		t.Fatal(err)
	}
	defer exp.Close()
	index := keyforms.NewCertificateIndex(objects)
	for _, k := range objects.Keys {
		if identity.IsOwn(k.ID) || !k.Extractable {
			continue
		}
		wrapped, err := exp.Wrap(t.Context(), []hsm.Ref{k.Ref})
		if err != nil {
			t.Fatal(err)
		}
		key, err := keyforms.Wrapped(k, wrapped[0], index)
		if err != nil {
			t.Fatal(err)
		}
		content.Keys = append(content.Keys, key)
	}
	return content
}

// TestRefusedPackages brings bad files to a node. Each is refused with its reason, and nothing is kept.
func TestRefusedPackages(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "demo", model.Generated)
	newKey(t, members[0], "demo", ecKey("one"))
	waitFor(t, members[0], "one", "node2", coverage.Missing)
	good, _ := made(t, members[0], "demo", "node2")
	other, _ := made(t, members[0], "demo", "node2")
	forThird, _ := made(t, members[0], "demo", "node3")
	head := bytes.Index(good, []byte("\n\n")) + 2
	otherHead := bytes.Index(other, []byte("\n\n")) + 2
	flipped := func(at int) []byte {
		b := bytes.Clone(good)
		b[at] ^= 1
		return b
	}
	for _, c := range []struct {
		name string
		file io.Reader
		want error
		says string
	}{
		{"empty", strings.NewReader(""), syncpkg.ErrMalformed, "empty"},
		{"a text file", strings.NewReader("Dear administrator,\n"), syncpkg.ErrMalformed, ""},
		{"cut in the head", bytes.NewReader(good[:head/2]), syncpkg.ErrTruncated, ""},
		{"cut in the body", bytes.NewReader(good[:len(good)-1]), syncpkg.ErrTruncated, ""},
		{"bytes behind it", bytes.NewReader(append(bytes.Clone(good), 0)), syncpkg.ErrMalformed, ""},
		{"a flipped bit in the body", bytes.NewReader(flipped(len(good) - 5)), syncpkg.ErrDigest, ""},
		{"a swapped body", bytes.NewReader(append(bytes.Clone(good[:head]), other[otherHead:]...)), syncpkg.ErrDigest, ""},
		{"expired", bytes.NewReader(resealed(t, members[0], members[1], func(h *syncpkg.Header) {
			h.Created, h.Expires = h.Created.Add(-48*time.Hour), h.Created.Add(-24*time.Hour)
		})), syncpkg.ErrExpired, "expired"},
		{"from tomorrow", bytes.NewReader(resealed(t, members[0], members[1], func(h *syncpkg.Header) {
			h.Created, h.Expires = h.Created.Add(24*time.Hour), h.Created.Add(48*time.Hour)
		})), syncpkg.ErrNotYetValid, "clock"},
		{"from an unknown node", bytes.NewReader(resealed(t, members[0], members[1], func(h *syncpkg.Header) { h.Source = "stranger" })),
			syncpkg.ErrUntrusted, "stranger"},
		{"in another node's name", bytes.NewReader(resealed(t, members[0], members[1], func(h *syncpkg.Header) { h.Source = "node3" })),
			syncpkg.ErrUntrusted, "node3"},
		{"from another cluster", bytes.NewReader(resealed(t, members[0], members[1], func(h *syncpkg.Header) { h.Cluster = "elsewhere" })),
			syncpkg.ErrUntrusted, "another cluster"},
		{"1 GiB", io.LimitReader(zeros{}, 1<<30), syncpkg.ErrMalformed, ""},
		{"a good head and 1 GiB", io.MultiReader(bytes.NewReader(good), io.LimitReader(zeros{}, 1<<30)), syncpkg.ErrMalformed, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := members[1].Sync.Stage(t.Context(), console.Actor, c.file)
			if !errors.Is(err, c.want) || !acts.IsRefusal(err) || !strings.Contains(fmt.Sprint(err), c.says) {
				t.Errorf("got %v", err)
			}
		})
	}
	t.Run("are in the trail", func(t *testing.T) {
		if _, err := members[1].Sync.Stage(t.Context(), console.Actor, strings.NewReader("Dear administrator,\n")); err == nil { // again
			t.Error("a text file was taken")
		}
		told := refusedEntries(members[1])
		if len(told) != 12 { // a body that is damaged and one that is swapped are the same package, refused for the same reason; so are two with bytes behind it
			t.Errorf("%d entries:\n%s", len(told), strings.Join(told, "\n"))
		}
		all := strings.Join(told, "\n")
		for _, want := range []string{"console/root node2 package refused brought: the head cannot be read (malformed)", "cut short: its body has", "expired",
			"stranger", "another cluster", "SHA-256 of the header"} {
			if !strings.Contains(all, want) {
				t.Errorf("no entry says %q:\n%s", want, all)
			}
		}
		if strings.Contains(all, "Dear") {
			t.Errorf("the trail says what is in a file that is no package:\n%s", all)
		}
	})
	t.Run("for other receivers", func(t *testing.T) {
		s, err := members[1].Sync.Stage(t.Context(), console.Actor, bytes.NewReader(forThird)) // it can be kept, and carried on
		if err != nil {
			t.Fatal(err)
		}
		if _, err := members[1].Sync.Preview(t.Context(), console.Actor, s.SHA256); !errors.Is(err, syncpkg.ErrNotReceiver) {
			t.Errorf("preview: %v", err)
		}
		if _, err := members[1].Sync.Import(t.Context(), console, s.SHA256); !errors.Is(err, syncpkg.ErrNotReceiver) {
			t.Errorf("import: %v", err)
		}
		if told := refusedEntries(members[1]); len(told) != 13 || !strings.Contains(told[12], "looked at, ") || !strings.Contains(told[12], "package/"+s.Header.ID) {
			t.Errorf("the last of %d entries is %q", len(told), told[len(told)-1])
		}
	})
	t.Run("by the node that made it", func(t *testing.T) {
		s, err := members[0].Sync.Stage(t.Context(), console.Actor, bytes.NewReader(good))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := members[0].Sync.Import(t.Context(), console, s.SHA256); !acts.IsRefusal(err) {
			t.Errorf("import: %v", err)
		}
	})
	t.Run("from a node that is not trusted any more", func(t *testing.T) {
		s, err := members[1].Sync.Stage(t.Context(), console.Actor, bytes.NewReader(good))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := members[1].Cluster.Apply(t.Context(), &commands.SetTrust{Trusting: "node2", Trusted: "node1"}, console); err != nil {
			t.Fatal(err)
		}
		if _, err := members[1].Sync.Import(t.Context(), console, s.SHA256); !errors.Is(err, syncpkg.ErrUntrusted) {
			t.Errorf("import: %v", err)
		}
		if told := refusedEntries(members[1]); len(told) != 15 || !strings.Contains(told[14], "to be imported, ") ||
			!strings.Contains(told[14], "no longer trusts node node1") {
			t.Errorf("the last of %d entries is %q", len(told), told[len(told)-1])
		}
		if _, err := members[0].Sync.Build(t.Context(), console, "demo", []string{"node2"}); !acts.IsRefusal(err) || !strings.Contains(fmt.Sprint(err), "trust") {
			t.Errorf("build: %v", err)
		}
	})
	left, err := filepath.Glob(filepath.Join(members[1].node.cfg.Dir, "packages", ".*"))
	if err != nil || len(left) != 0 {
		t.Errorf("left behind: %v %v", left, err)
	}
	if o, err := members[1].Sync.Here(t.Context(), "demo"); err != nil || len(o.Keys) != 1 {
		t.Errorf("node2 holds %d keys, want its transport key only (%v)", len(o.Keys), err)
	}
}

// zeros is an endless file.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }

// TestImport is what happens to keys that are there already, or whose names are taken.
func TestImport(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "demo", model.Generated)
	a, b := members[0], members[1]
	importOn := func(file []byte) (acts.Job, error) {
		t.Helper()
		s, err := b.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		job, err := b.Sync.Import(t.Context(), console, s.SHA256)
		return finish(t, b, job, err)
	}
	first := newKey(t, a, "demo", ecKey("first"))
	waitFor(t, a, "first", "node2", coverage.Missing)
	file, _ := made(t, a, "demo")
	t.Run("twice", func(t *testing.T) {
		for i, want := range []acts.ImportReport{{Imported: 1}, {There: 1}} {
			done, err := importOn(file)
			if err != nil {
				t.Fatal(err)
			}
			if r := done.Report; r.Imported != want.Imported || r.There != want.There {
				t.Errorf("time %d: %+v", i+1, r)
			}
		}
		checkReceipts(t, members)
		s, err := b.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		if p, err := b.Sync.Preview(t.Context(), console.Actor, s.SHA256); err != nil || p.Imported.IsZero() || p.There != 1 {
			t.Errorf("preview of an imported package: %+v, %v", p, err)
		}
	})
	t.Run("the same file brought at once", func(t *testing.T) {
		errs := make(chan error)
		for range 4 {
			go func() {
				s, err := b.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(file))
				if err == nil && s.SHA256 != acts.DigestHex(file) {
					err = fmt.Errorf("kept as %s", s.SHA256)
				}
				errs <- err
			}()
		}
		for range 4 {
			if err := <-errs; err != nil {
				t.Error(err)
			}
		}
		list, err := b.Sync.List()
		if err != nil || len(list) != 1 {
			t.Errorf("%d are kept, %v", len(list), err)
		}
	})
	t.Run("cut off", func(t *testing.T) {
		cut := errors.New("the browser went away")
		for _, n := range []int{0, 10, len(file) / 2, len(file) - 1, len(file)} {
			if _, err := b.Sync.Stage(t.Context(), console.Actor, io.MultiReader(bytes.NewReader(file[:n]), iotest.ErrReader(cut))); !errors.Is(err,
				cut) || acts.IsRefusal(err) {
				t.Errorf("after %d bytes: %v", n, err)
			}
		}
		left, err := filepath.Glob(filepath.Join(b.node.cfg.Dir, "packages", ".*"))
		if err != nil || len(left) != 0 || len(refusedEntries(b)) != 0 {
			t.Errorf("left behind: %v %v; told: %v", left, err, refusedEntries(b))
		}
	})
	t.Run("nothing to send", func(t *testing.T) {
		waitFor(t, a, "first", "node2", coverage.Present)
		if _, err := a.Sync.Build(t.Context(), console, "demo", nil); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "nothing to send") {
			t.Errorf("got %v", err)
		}
	})
	t.Run("a certificate came later", func(t *testing.T) { testLaterCertificate(t, a, b, "first") })
	t.Run("certificates alone", func(t *testing.T) { testCertificatesAlone(t, a, b, first) })
	t.Run("a package with certificates", func(t *testing.T) { testCertificatePackage(t, a, b, "first") })
	t.Run("other attributes", func(t *testing.T) { testOtherAttributes(t, a, b) })
	t.Run("conflicts", func(t *testing.T) {
		newKey(t, a, "demo", ecKey("same-id"))
		newKey(t, b, "demo", hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("same-id"), Label: "another label", Extractable: true})
		newKey(t, a, "demo", hsm.KeySpec{Type: "EC", Curve: "P-384", ID: []byte("x1"), Label: "same label", Extractable: true})
		newKey(t, b, "demo", hsm.KeySpec{Type: "EC", Curve: "P-384", ID: []byte("x2"), Label: "same label", Extractable: true})
		newKey(t, a, "demo", ecKey("fine"))
		waitFor(t, a, "same-id", "node2", coverage.Differs)
		waitFor(t, a, "fine", "node2", coverage.Missing)
		before, _ := b.Sync.Here(t.Context(), "demo")
		file, _ := made(t, a, "demo")
		done, err := importOn(file)
		if err == nil || done.Report == nil {
			t.Fatalf("an import with conflicts: %v, %+v", err, done)
		}
		if r := done.Report; r.Imported != 2 || r.Conflicts != 1 || r.Failed != 0 {
			t.Errorf("report: %+v", r)
		}
		after, _ := b.Sync.Here(t.Context(), "demo")
		if len(after.Keys) != len(before.Keys)+2 {
			t.Errorf("%d keys before, %d after", len(before.Keys), len(after.Keys))
		}
	})
	t.Run("not extractable", func(t *testing.T) {
		newKey(t, a, "demo", hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("stays"), Label: "stays"})
		waitFor(t, b, "stays", "node2", coverage.NotExtractable)
	})
	t.Run("chosen", func(t *testing.T) {
		for _, c := range []struct{ key, says string }{{"stays", "cannot be copied"}, {"fine", "nothing to send"}, {"no such key", "no key"}} {
			if _, err := a.Sync.Build(t.Context(), console, "demo", nil, c.key); !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v", c.key, err)
			}
		}
		job, err := a.Sync.Build(t.Context(), console, "demo", []string{"node2"}, "same-id")
		done, err := finish(t, a, job, err)
		if err != nil {
			t.Fatal(err)
		}
		if s, err := a.Sync.Get(done.Result); err != nil || s.Header.Keys != 1 {
			t.Errorf("%+v, %v", s, err)
		}
	})
}

// TestSlots is about codes and modes.
func TestSlots(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	ctx := t.Context()
	s := m.Slots
	refused := func(what string, err error, says string) {
		t.Helper()
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for _, bad := range []struct {
		what string
		slot slots.NewSlot
		says string
	}{
		{"no label", slots.NewSlot{Mode: model.Generated}, "label"},
		{"a long label", slots.NewSlot{Label: strings.Repeat("x", 33), Mode: model.Generated}, "label"},
		{"the admin token's label", slots.NewSlot{Label: identity.AdminLabel, Mode: model.Generated}, identity.AdminLabel},
		{"no mode", slots.NewSlot{Label: "a"}, "mode"},
		{"an unknown module", slots.NewSlot{Label: "a", Mode: model.Generated, Module: "luna"}, "luna"},
		{"7 characters", slots.NewSlot{Label: "a", Mode: model.Manual, Code: []byte("1234567")}, "at least 8"},
		{"7 characters of 2 bytes", slots.NewSlot{Label: "a", Mode: model.Manual, Code: []byte("äöüäöüä")}, "at least 8"},
		{"256 bytes", slots.NewSlot{Label: "a", Mode: model.Manual, Code: bytes.Repeat([]byte("x"), 256)}, "accepts"},
		{"not UTF-8", slots.NewSlot{Label: "a", Mode: model.Manual, Code: []byte("12345678\xff")}, "UTF-8"},
		{"a control character", slots.NewSlot{Label: "a", Mode: model.Manual, Code: []byte("1234\n5678")}, "control"},
		{"an unknown serial", slots.NewSlot{Label: "a", Mode: model.Manual, Serial: "ffff", Code: []byte("12345678")}, "ffff"},
	} {
		refused(bad.what, s.Create(ctx, console, bad.slot), bad.says)
	}
	if err := s.Create(ctx, console, slots.NewSlot{Label: "manual", Mode: model.Manual, Code: []byte(manualCode)}); err != nil {
		t.Fatal(err)
	}
	refused("the same again", s.Create(ctx, console, slots.NewSlot{Label: "manual", Mode: model.Manual, Code: []byte(manualCode)}), "already")
	refused("activating an active slot", s.Activate(ctx, console, "manual", []byte(manualCode)), "already")
	refused("an unknown slot", s.Activate(ctx, console, "nowhere", []byte(manualCode)), "nowhere")
	if err := s.Deactivate(ctx, console, "manual"); err != nil {
		t.Fatal(err)
	}
	refused("no code", s.Activate(ctx, console, "manual", nil), "enter")
	refused("a wrong code", s.Activate(ctx, console, "manual", []byte("wrong horse!")), "tried once")
	if v, _ := s.One("manual"); v.State == model.Active || !strings.Contains(v.Reason, "wrong") {
		t.Errorf("after a wrong code: %+v", v)
	}
	if err := s.Activate(ctx, console, "manual", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}
	refused("changing with a wrong code", s.ChangeCode(ctx, console, "manual", []byte("wrong horse!"), []byte("battery staple")), "wrong")
	refused("changing to a short code", s.ChangeCode(ctx, console, "manual", []byte(manualCode), []byte("short")), "at least 8")
	if err := s.ChangeCode(ctx, console, "manual", []byte(manualCode), []byte("battery staple")); err != nil {
		t.Fatal(err)
	}
	refused("to generated mode with the old code", s.SetMode(ctx, console, "manual", model.Generated, []byte(manualCode), nil), "wrong")
	if err := s.SetMode(ctx, console, "manual", model.Generated, []byte("battery staple"), nil); err != nil {
		t.Fatal(err)
	}
	refused("entering a generated code", s.Activate(ctx, console, "manual", []byte("battery staple")), "already active")
	refused("closing a generated slot", s.Deactivate(ctx, console, "manual"), "generated")
	if err := s.SetMode(ctx, console, "manual", model.Manual, nil, []byte("third code 3")); err != nil {
		t.Fatal(err)
	}
	if err := s.Deactivate(ctx, console, "manual"); err != nil {
		t.Fatal(err)
	}
	if err := s.Activate(ctx, console, "manual", []byte("third code 3")); err != nil {
		t.Fatal(err)
	}
	checkNoCodes(t, m, manualCode, "battery staple", "third code 3", "wrong horse!")
}

// checkNoCodes looks for codes in everything that the node has written.
func checkNoCodes(t testing.TB, m *Member, codes ...string) {
	t.Helper()
	err := filepath.WalkDir(m.node.cfg.Dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		for _, c := range codes {
			if bytes.Contains(b, []byte(c)) {
				t.Errorf("%s contains a code", path)
			}
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	for _, e := range m.State().Audit {
		for _, c := range codes {
			if strings.Contains(e.Detail, c) {
				t.Errorf("the audit log contains a code: %+v", e)
			}
		}
	}
}

// TestRestart stops a node and starts it again: generated slots open by themselves, manual ones wait.
//
//make:race
func TestRestart(t *testing.T) {
	t.Parallel()
	testenv.Smoke(t)
	cfg := testConfig(t, t.TempDir(), "node1")
	n, err := Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.Found(t.Context(), console, "test"); err != nil {
		t.Fatal(err)
	}
	m, _ := n.Member()
	newSlot(t, []*Member{m}, "auto", model.Generated)
	newSlot(t, []*Member{m}, "hand", model.Manual)
	newKey(t, m, "auto", ecKey("k"))
	waitFor(t, m, "k", "node1", coverage.Present)
	n.Close()
	n = open(t, cfg)
	m, err = n.Member()
	if err != nil {
		t.Fatal(err)
	}
	waitFor(t, m, "k", "node1", coverage.Present)
	if v, err := m.Slots.One("hand"); err != nil || v.State != model.Down {
		t.Errorf("the manual slot: %+v, %v", v, err)
	}
	if err := m.Slots.Activate(t.Context(), console, "hand", []byte(manualCode)); err != nil {
		t.Error(err)
	}
}

// TestJoinRefused tries to join with what is wrong or used up.
func TestJoinRefused(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	inv, err := m.Invite(t.Context(), console, "", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	stranger := open(t, testConfig(t, t.TempDir(), "stranger"))
	wrong := strings.Repeat("00:", 31) + "00"
	if _, err := stranger.Join(t.Context(), inv.Address, wrong, inv.Code); !isFingerprint(err) {
		t.Errorf("a wrong fingerprint: %v", err)
	}
	if _, err := stranger.Join(t.Context(), inv.Address, inv.Fingerprint, "AAAA-BBBB-CCCC-DDDD-EEEE"); err == nil {
		t.Error("a wrong code was taken")
	}
	if _, err := stranger.Member(); !errors.Is(err, ErrNotMember) {
		t.Errorf("the stranger is a member: %v", err)
	}
	second := open(t, testConfig(t, t.TempDir(), "second"))
	if _, err := second.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code); err != nil {
		t.Fatal(err)
	}
	if _, err := stranger.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code); err == nil || !strings.Contains(err.Error(), "used") {
		t.Errorf("a used code: %v", err)
	}
	if _, err := second.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code); err == nil {
		t.Error("a member joined again")
	}
	if len(m.State().Nodes) != 2 {
		t.Errorf("%d nodes", len(m.State().Nodes))
	}
}

func isFingerprint(err error) bool {
	_, ok := errors.AsType[*cluster.FingerprintError](err)
	return ok
}
