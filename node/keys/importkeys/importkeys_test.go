package importkeys

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// A fixture is a node with the open slot CA.
type fixture struct {
	*Keeper
	t     *testing.T
	token *hsm.Token
}

func (f *fixture) Token(string) (*hsm.Token, error) { return f.token, nil }

func newFixture(t *testing.T, h *acts.Host) *fixture {
	f := &fixture{t: t, token: hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "CA")}
	f.Keeper = New(h, f)
	f.addSeat()
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) apply(cmd commands.Command) {
	f.t.Helper()
	f.must(f.h.Apply(f.t.Context(), cmd, f.h.Self()))
}

func (f *fixture) addSeat() {
	f.apply(&commands.PutSeat{Slot: "CA", Seat: model.Seat{Module: "softhsm2", Serial: f.token.Serial, Mode: model.Generated, State: model.Active}})
}

func (f *fixture) create(period time.Duration) keywrap.ImportKey {
	f.t.Helper()
	key, err := f.Create(f.t.Context(), nodetest.Console, "CA", period, "sha1")
	f.must(err)
	return key
}

func (f *fixture) objects() hsm.Objects {
	f.t.Helper()
	o, err := f.token.Objects(f.t.Context(), 0, true)
	f.must(err)
	return o
}

// scan does what a node does after a listing.
func (f *fixture) scan() {
	f.t.Helper()
	f.Saw("CA", f.objects())
	f.must(f.settleAll(f.t.Context()))
	if left := f.unsettled(); len(left) > 0 {
		f.t.Fatalf("%v is still unsettled", left)
	}
}

func (f *fixture) want(when string, onToken, recorded int) {
	f.t.Helper()
	halves, err := f.token.Public(f.t.Context())
	f.must(err)
	if private, records := len(f.objects().Keys), f.h.State().ImportKeys; private != onToken || len(halves.Keys) != onToken || len(records) != recorded {
		f.t.Fatalf("%s: %d private and %d public keys, want %d; records: %+v, want %d", when, private, len(halves.Keys), onToken, records, recorded)
	}
}

// One import key expires while the node is down, and a person destroys another.
func TestExpiry(t *testing.T) {
	t.Parallel()
	f := newFixture(t, nodetest.Host(t))
	short := f.create(time.Hour)
	long := f.create(0)
	for _, k := range f.h.State().ImportKeys {
		if k.OpensAny || (k.Fingerprint != short.Fingerprint && k.Fingerprint != long.Fingerprint) {
			t.Errorf("the record of a new import key: %+v", k)
		}
	}

	later := *f.h
	later.Now = func() time.Time { return short.Expires }
	f.Keeper = New(&later, f)
	if left, err := f.List(t.Context(), "CA"); err != nil || len(left) != 1 || left[0].Fingerprint != long.Fingerprint {
		t.Errorf("valid: %+v, %v", left, err)
	}
	f.want("before the expiry is noticed", 2, 2)

	f.scan()
	f.want("after the expiry", 1, 1)

	f.must(f.token.Destroy(t.Context(), f.objects().Keys[0].Ref)) // as another program may leave it
	f.must(f.DestroyAll(t.Context(), nodetest.Console, "CA"))
	f.want("at the end", 0, 0)
}

func TestTokenLeaves(t *testing.T) {
	t.Parallel()
	f := newFixture(t, nodetest.Host(t))
	f.create(0)
	f.Leave(t.Context(), "CA")
	f.want("after leaving while the slot is open", 0, 0)

	f.create(0)
	f.apply(&commands.LeaveSlot{Slot: "CA", Serial: f.token.Serial})
	f.want("after leaving while the slot is closed", 1, 1)

	f.addSeat()
	if left, err := f.List(t.Context(), "CA"); err != nil || len(left) > 0 {
		t.Errorf("valid after the return: %+v, %v", left, err)
	}
	f.scan()
	f.want("after the return", 0, 0)
}

func TestImportKeyFromBeforeTheUpgradeIsReported(t *testing.T) {
	t.Parallel()
	f := newFixture(t, nodetest.HostAt(t, model.MinProtocol))
	key := f.create(0)
	f.scan()
	f.want("during the upgrade", 1, 0)

	f.Keeper = New(nodetest.Host(t), f)
	f.addSeat()
	f.scan()
	if grants := f.h.State().SlotImportGrants("CA"); len(grants) != 1 || grants[0].Name != key.Fingerprint[:16] || grants[0].Keys != nil {
		t.Errorf("it does not count as opening any key: %+v", grants)
	}
}

func TestOddExpiryIsOver(t *testing.T) {
	for _, seconds := range []string{"0", "99999999999999"} {
		if key := listedAs(hsm.Key{ID: []byte(idPrefix + seconds + "-x")}); key.Validate() != nil || key.Expires != longExpired {
			t.Errorf("%s: %+v", seconds, key)
		}
	}
}
