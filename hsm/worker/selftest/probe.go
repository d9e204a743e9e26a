// This file asks a module what it can do, without changing a token: its functions and mechanisms, and the kinds of key pairs that
// it can generate. The self-test (selftest.go) finds out what really works.

package worker

import (
	"slices"
	"strings"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// probe queries the module's capabilities. It never calls C_InitToken, which needs no session and may destroy a token.
func (w *worker) probe(hsm.Empty) (hsm.ProbeReply, error) {
	w.mu.Lock()
	busy := len(w.open) > 0
	w.mu.Unlock()

	if busy {
		return hsm.ProbeReply{}, &hsm.Error{Code: hsm.Internal, Detail: "a module is probed before a token is open"}
	}

	reply := hsm.ProbeReply{Mechanisms: map[uint][]uint{}}
	err := w.withWriteLock(func() (err error) {
		if reply.Info, err = w.describe(); err != nil {
			return err
		}

		reply.Missing = w.direct.missing()
		for _, t := range reply.Info.Tokens {
			list, err := w.lib.GetMechanismList(t.SlotID)
			if err != nil {
				continue // the token is gone, or reports nothing before it is initialized
			}
			for _, m := range list {
				reply.Mechanisms[t.SlotID] = append(reply.Mechanisms[t.SlotID], m.Mechanism)
			}
		}

		return nil
	})

	return reply, failure("module", err)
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

// creates asks the module which key pairs it can create on a token.
func (w *worker) creates(a hsm.TokenArgs) (hsm.CreatesReply, error) {
	var reply hsm.CreatesReply
	err := w.withSpareSession(a.Serial, func(t *openToken, _ pkcs11.SessionHandle) error {
		return w.withReadLock(func() error {
			list, err := w.lib.GetMechanismList(t.slot)
			if err != nil {
				return err
			}

			token, err := w.tokenInfo(t.slot)
			if err != nil {
				return err
			}

			var dkek []hsm.FoundKey
			if card := w.lib.cardIn(t.slot); card != nil {
				if dkek, err = card.wrappingKeys(); err != nil {
					return err
				}
			}

			sizes := map[uint]pkcs11.MechanismInfo{}
			for _, one := range offeredKeys {
				generator, _, _ := shapeOf(one.spec) // this fails for none of offeredKeys
				i := slices.IndexFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == generator })
				if i < 0 || !w.deviceCreates(token, one.spec) {
					continue
				}

				info, asked := sizes[generator]
				if !asked {
					if info, err = w.mechanismInfo(t.slot, list, i); err != nil {
						info = pkcs11.MechanismInfo{} // the sizes are unknown
					}
					sizes[generator] = info
				}

				if one.size != 0 && info.MaxKeySize != 0 && (one.size < info.MinKeySize || one.size > info.MaxKeySize) {
					continue
				}
				one.spec.Extractable = dkek != nil || (!w.profile.KeysStay && !(one.spec.Type == pubkey.Ed25519 && w.profile.NoEdwards))
				reply.Kinds = append(reply.Kinds, one.spec)
			}

			return nil
		})
	})

	return reply, failure("token "+a.Serial, err)
}

// deviceCreates reports whether the device really generates a kind of key. Its module may list a mechanism without supporting all
// curves and sizes.
func (w *worker) deviceCreates(token pkcs11.TokenInfo, spec hsm.KeySpec) bool {
	if spec.Type == pubkey.EC && !strings.HasPrefix(spec.Curve, "P-") && (w.profile.NISTCurves || w.profile.Creation == hsm.InPIVSlot) {
		return false
	}
	switch w.profile.Creation {
	case hsm.InPIVSlot:
		return hsm.PIVCreates(version(token.FirmwareVersion), spec)
	case hsm.InNetHSM:
		return !strings.HasSuffix(spec.Curve, "t1") // the twisted Brainpool curves
	case hsm.InCloudKMS:
		_, found := kmsAlgorithmFor(spec)
		return found
	}
	return !w.profile.NoP521 || spec.Curve != "P-521"
}

// listsMechanism reports whether the token of a session lists a mechanism.
func (w *worker) listsMechanism(s pkcs11.SessionHandle, mechanism uint) bool {
	info, err := w.lib.GetSessionInfo(s)
	if err != nil {
		return false
	}
	list, err := w.lib.GetMechanismList(info.SlotID)
	return err == nil && slices.ContainsFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == mechanism })
}
