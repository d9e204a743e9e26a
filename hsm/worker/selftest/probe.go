// This file asks a module what it can do, without changing a token: its functions and mechanisms, and the kinds of key pairs that
// it can generate. The self-test (selftest.go) finds out what really works.

package selftest

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// Probe queries the module's capabilities. It never calls C_InitToken, which needs no session and may destroy a token.
func Probe(w *tokens.Worker, a hsm.ProbeArgs) (hsm.ProbeReply, error) {
	if w.HasOpenTokens() {
		return hsm.ProbeReply{}, &hsm.Error{Code: hsm.Internal, Detail: "a module is probed before a token is open"}
	}

	reply := hsm.ProbeReply{Mechanisms: map[uint][]uint{}}
	err := w.WithWriteLock(func() (err error) {
		if reply.Info, err = w.Describe(); err != nil {
			return err
		}

		reply.Missing = w.Direct.Missing(a.Fatal)
		if slices.Contains(reply.Missing, "C_GetMechanismList") {
			return nil
		}

		defer p11.BeginStep("C_GetMechanismList")()
		for _, t := range reply.Info.Tokens {
			list, err := w.Lib.GetMechanismList(t.SlotID)
			if err != nil {
				continue // the token is gone, or reports nothing before it is initialized
			}
			for _, m := range list {
				reply.Mechanisms[t.SlotID] = append(reply.Mechanisms[t.SlotID], m.Mechanism)
			}
		}

		return nil
	})

	return reply, p11.Failure("module", err)
}

// offeredKeys lists the kinds of key pairs that users can choose. size is compared with the range in CK_MECHANISM_INFO; it is 0
// where modules disagree on its meaning.
var offeredKeys = []struct {
	size uint
	spec hsm.KeySpec
}{
	{256, hsm.KeySpec{Type: pubkey.EC, Curve: "P-256"}}, {384, hsm.KeySpec{Type: pubkey.EC, Curve: "P-384"}}, {521, hsm.KeySpec{Type: pubkey.EC, Curve: "P-521"}},
	{2048, hsm.KeySpec{Type: pubkey.RSA, Bits: 2048}}, {3072, hsm.KeySpec{Type: pubkey.RSA, Bits: 3072}}, {4096, hsm.KeySpec{Type: pubkey.RSA, Bits: 4096}},
	{0, hsm.KeySpec{Type: pubkey.Ed25519}},
	{0, hsm.KeySpec{Type: pubkey.MLDSA44}}, {0, hsm.KeySpec{Type: pubkey.MLDSA65}}, {0, hsm.KeySpec{Type: pubkey.MLDSA87}},
	{256, hsm.KeySpec{Type: pubkey.EC, Curve: "secp256k1"}},
	{256, hsm.KeySpec{Type: pubkey.EC, Curve: "brainpoolP256r1"}}, {256, hsm.KeySpec{Type: pubkey.EC, Curve: "brainpoolP256t1"}},
	{384, hsm.KeySpec{Type: pubkey.EC, Curve: "brainpoolP384r1"}}, {384, hsm.KeySpec{Type: pubkey.EC, Curve: "brainpoolP384t1"}},
	{512, hsm.KeySpec{Type: pubkey.EC, Curve: "brainpoolP512r1"}}, {512, hsm.KeySpec{Type: pubkey.EC, Curve: "brainpoolP512t1"}},
}

// Creates asks the module which key pairs it can create on a token.
func Creates(w *tokens.Worker, a hsm.TokenArgs) (hsm.CreatesReply, error) {
	var reply hsm.CreatesReply
	err := w.WithSpareSession(a.Serial, func(t *tokens.OpenToken, _ pkcs11.SessionHandle) error {
		return w.WithReadLock(func() error {
			list, err := w.Lib.GetMechanismList(t.Slot)
			if err != nil {
				return err
			}

			token, err := w.TokenInfo(t.Slot)
			if err != nil {
				return err
			}

			var dkek []hsm.FoundKey
			if card := w.Lib.CardIn(t.Slot); card != nil {
				if dkek, err = card.WrappingKeys(); err != nil {
					return err
				}
			}

			sizes := map[uint]pkcs11.MechanismInfo{}
			for _, one := range offeredKeys {
				generator, _, _ := tokens.ShapeOf(one.spec) // this fails for none of offeredKeys
				i := slices.IndexFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == generator })
				if i < 0 || !deviceCreates(w, token, one.spec) {
					continue
				}

				info, asked := sizes[generator]
				if !asked {
					if info, err = w.MechanismInfo(t.Slot, list, i); err != nil {
						info = pkcs11.MechanismInfo{} // the sizes are unknown
					}
					sizes[generator] = info
				}

				if one.size != 0 && info.MaxKeySize != 0 && (one.size < info.MinKeySize || one.size > info.MaxKeySize) {
					continue
				}
				one.spec.Extractable = dkek != nil || (!w.Profile.KeysStay && !(one.spec.Type == pubkey.Ed25519 && w.Profile.NoEdwards))
				reply.Kinds = append(reply.Kinds, one.spec)
			}

			return nil
		})
	})

	return reply, p11.Failure("token "+a.Serial, err)
}

// deviceCreates reports whether the device really generates a kind of key. Its module may list a mechanism without supporting all
// curves and sizes.
func deviceCreates(w *tokens.Worker, token pkcs11.TokenInfo, spec hsm.KeySpec) bool {
	if spec.Type == pubkey.EC && !strings.HasPrefix(spec.Curve, "P-") && (w.Profile.NISTCurves || w.Profile.Creation == hsm.InPIVSlot) {
		return false
	}
	switch w.Profile.Creation {
	case hsm.InPIVSlot:
		return hsm.PIVCreates(tokens.VersionText(token.FirmwareVersion), spec)
	case hsm.InNetHSM:
		return !strings.HasSuffix(spec.Curve, "t1") // the twisted Brainpool curves
	case hsm.InCloudKMS:
		_, found := tokens.KMSAlgorithmFor(spec)
		return found
	}
	return !w.Profile.NoP521 || spec.Curve != "P-521"
}
