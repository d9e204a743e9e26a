package hsm_test

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

const roundKeys = 12

// A stepper looks at a token with a limit so short that each look compares one or two known objects.
type stepper struct {
	*testing.T
	token  *hsm.Token
	other  *hsmtest.Foreign
	faulty *hsmtest.Faulty
}

func oldID(n int) []byte { return hsmtest.MadeID([]byte("old"), n) }

func newStepper(t *testing.T) stepper {
	soft := hsmtest.SoftHSM(t, t.TempDir())
	config, faulty := hsmtest.NewFaulty(t, t.TempDir(), soft)
	s := stepper{T: t, token: hsmtest.NewToken(t, hsmtest.Start(t, config), "round"), faulty: faulty}
	s.other = hsmtest.NewForeign(t, soft, "round", hsmtest.Code)
	s.other.Make([]byte("old"), "old", roundKeys)
	objects(t, s.token)
	return s
}

func (s stepper) look(depth hsm.Depth) hsm.Objects {
	s.Helper()
	o, err := s.token.ScanWithin(s.Context(), 0, depth, time.Nanosecond)
	if err != nil {
		s.Fatal(err)
	}
	return o
}

func hasLabel(o hsm.Objects, label string) bool {
	return slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return k.Label == label })
}

func TestNewKeyDoesNotWaitForRound(t *testing.T) {
	s := newStepper(t)
	s.look(hsm.ScanAll)
	s.other.Make([]byte("new"), "new", 1)
	if o := s.look(hsm.ScanFound); !hasLabel(o, "new") || !o.More {
		t.Errorf("%d keys, more: %v", len(o.Keys), o.More)
	}
	s.other.Relabel([]byte("new"), "named late")
	if !hasLabel(s.look(hsm.ScanFound), "named late") {
		t.Error("the name of a new key waits for the round")
	}
}

// A round reaches every key, even if each look starts another one, and never shows a key apart from its public key.
func TestRoundReachesEveryKey(t *testing.T) {
	for _, depth := range []hsm.Depth{hsm.ScanMore, hsm.ScanFound, hsm.ScanAll} {
		s := newStepper(t)
		for n := range roundKeys {
			s.other.SetID(oldID(n), []byte{byte(n)})
		}

		o := s.look(hsm.ScanAll)
		for range 2 * roundKeys {
			if slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return !k.PublicObject }) {
				t.Fatalf("depth %d: a key is listed without its public key object", depth)
			}
			o = s.look(depth)
		}

		if len(o.Keys) != roundKeys || slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return len(k.ID) > 1 }) || o.More != (depth == hsm.ScanAll) {
			t.Errorf("depth %d: more: %v, keys %+v", depth, o.More, o.Keys)
		}
	}
}

// When a device is removed during a round, its handles become invalid. Its keys are not deleted by that.
func TestRoundOnLostDevice(t *testing.T) {
	s := newStepper(t)
	s.look(hsm.ScanAll)
	s.faulty.Set(t, hsmtest.Fault{Call: "C_GetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_OBJECT_HANDLE_INVALID},
		hsmtest.Fault{Call: "C_FindObjectsInit", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_REMOVED})
	if o, err := s.token.ScanWithin(t.Context(), 0, hsm.ScanMore, time.Second); err != nil || len(o.Keys) != roundKeys {
		t.Errorf("%d of %d keys, %v", len(o.Keys), roundKeys, err)
	}
	if _, err := s.token.Scan(t.Context(), 0, hsm.ScanFound); err == nil {
		t.Error("the next search reports no error")
	}
}

// A program renames a key and gives the label to its successor. No listing shows the label on both.
func TestLabelIsTakenOver(t *testing.T) {
	s := newStepper(t)
	s.other.Relabel(oldID(5), "signing")
	for range 2 { // the second time, the change is no longer recent
		if _, err := s.token.Objects(t.Context(), 0, true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(1100 * time.Millisecond)
	}
	s.other.Relabel(oldID(5), "retired")
	s.other.Make([]byte("new"), "signing", 1)
	if o := s.look(hsm.ScanFound); !hasLabel(o, "retired") || len(o.Keys) != roundKeys+1 {
		t.Errorf("keys: %+v", o.Keys)
	}
}

// On a small token, the look after a write also finds a change that leaves all names as they were.
func TestUsageIsNoticedAfterWrite(t *testing.T) {
	s := newStepper(t)
	s.other.AllowDerive(oldID(3))
	o, err := s.token.ScanWithin(t.Context(), 0, hsm.ScanAll, time.Minute)
	if err != nil || !slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return k.Usage&hsm.UseDerive != 0 }) {
		t.Errorf("no key may derive: %v", err)
	}
}
