// This file says which mechanisms a token has. It keeps the descriptions of a network HSM's mechanisms, each of which costs a round
// trip. They follow from firmware and policy, as the list of mechanisms does. So callers still ask for that list, and another list
// discards the descriptions.

package tokens

import (
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// mechanismInfos holds what an open token has said about the mechanisms in list.
type mechanismInfos struct {
	mu     sync.Mutex
	list   []uint
	byType map[uint]pkcs11.MechanismInfo
}

// MechanismInfo describes the mechanism i of a list that the token in a slot has just returned.
func (w *Worker) MechanismInfo(slot uint, list []*pkcs11.Mechanism, i int) (pkcs11.MechanismInfo, error) {
	t := w.openTokenInSlot(slot)
	if t == nil || !w.Profile.Networked {
		return w.Lib.GetMechanismInfo(slot, list[i:i+1])
	}

	numbers := make([]uint, len(list))
	for n, m := range list {
		numbers[n] = m.Mechanism
	}

	known := &t.mechanisms
	known.mu.Lock()
	defer known.mu.Unlock()
	if !slices.Equal(known.list, numbers) {
		known.list = numbers
		known.byType = map[uint]pkcs11.MechanismInfo{}
	}
	if info, ok := known.byType[numbers[i]]; ok {
		return info, nil
	}

	info, err := w.Lib.GetMechanismInfo(slot, list[i:i+1])
	if err == nil {
		known.byType[numbers[i]] = info
	}
	return info, err
}

// NoMLDSA replaces the error of a token without ML-DSA, which would blame the wrapped key.
const NoMLDSA = "it has no ML-DSA (CKM_ML_DSA of PKCS#11 3.2): use another HSM for such keys"

// LacksMLDSA reports whether a token lists its mechanisms, and CKM_ML_DSA is not among them. The caller holds Worker.Lock.
func (w *Worker) LacksMLDSA(s pkcs11.SessionHandle) bool {
	info, err := w.Lib.GetSessionInfo(s)
	if err != nil {
		return false
	}
	list, err := w.Lib.GetMechanismList(info.SlotID)
	return err == nil && !slices.ContainsFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == p11.MechMLDSA })
}

// ListsMechanism reports whether the token of a session lists a mechanism.
func (w *Worker) ListsMechanism(s pkcs11.SessionHandle, mechanism uint) bool {
	info, err := w.Lib.GetSessionInfo(s)
	if err != nil {
		return false
	}
	list, err := w.Lib.GetMechanismList(info.SlotID)
	return err == nil && slices.ContainsFunc(list, func(m *pkcs11.Mechanism) bool { return m.Mechanism == mechanism })
}

// HasRSAAESWrap reports whether the token of a session lists CKM_RSA_AES_KEY_WRAP, and its profile allows that.
func (w *Worker) HasRSAAESWrap(s pkcs11.SessionHandle) bool {
	return !w.Profile.NoWhole && w.ListsMechanism(s, p11.MechRSAAESWrap)
}
