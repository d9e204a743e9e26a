package escrow

import (
	"context"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// oneToken is a node with one token, in each slot.
type oneToken struct{ token *hsm.Token }

func (s oneToken) Token(string) (*hsm.Token, error) { return s.token, nil }
func (oneToken) Intend(string, string)              {}
func (oneToken) Look(context.Context, string) error { return nil }

// TestSecretWithoutMAC: a new secret key that has no check value is refused with the cause, before anything is wrapped.
func TestSecretWithoutMAC(t *testing.T) {
	t.Parallel()
	key := hsm.Key{Class: hsm.SecretKey, Type: hsm.AES, Label: "data", Extractable: true}
	err := new(Escrow).Keep(t.Context(), acts.Act{}, "web", nil, key, model.UseOther)
	if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "no MAC") {
		t.Errorf("a key without a check value: %v", err)
	}
}

// TestMasterOnWeakDevice: an HSM that does not derive keys gets no master escrow key, since nothing could be opened with it.
func TestMasterOnWeakDevice(t *testing.T) {
	t.Parallel()
	weak := hsmtest.Device{Name: "weak", Code: hsmtest.Code, Limits: "manufacturer Weak\nmodel One\nlacks 1050\n"}
	cfg, info := weak.Start(t, t.TempDir(), "vault")
	module := hsmtest.Start(t, cfg)
	token := module.Token(info.Serial)
	if err := token.Login(t.Context(), []byte(hsmtest.Code), true); err != nil {
		t.Fatal(err)
	}

	h := nodetest.Host(t)
	for _, cmd := range []commands.Command{
		&commands.PutSeat{Slot: "vault", Seat: model.Seat{Module: "weak", Serial: info.Serial, Mode: model.Manual, State: model.Active, MinCode: 4, MaxCode: 64}},
		&commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts},
	} {
		if _, err := h.Cluster.Apply(t.Context(), cmd, nodetest.Console); err != nil {
			t.Fatal(err)
		}
	}

	slots := oneToken{token}
	e := New(h, Deps{Slots: slots, Issuing: issuing.New(h, slots)})
	_, err := e.CreateMaster(t.Context(), nodetest.Console, NewMaster{Slot: "vault", Label: "escrow-2026"})
	if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "choose a slot on another HSM") {
		t.Errorf("a master escrow key on such a device: %v", err)
	}

	o, err := token.Objects(t.Context(), 0, true)
	if err != nil || len(o.Keys) > 0 || len(h.State().Escrow.Masters) > 0 {
		t.Errorf("it left %+v, %+v, %v", o.Keys, h.State().Escrow.Masters, err)
	}
}
