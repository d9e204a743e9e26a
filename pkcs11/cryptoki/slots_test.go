package cryptoki

import (
	"slices"

	"github.com/miekg/pkcs11"
)

// testSlots adds a second agent, which is slot 7.
func testSlots(p program) {
	slots := func(withToken bool, want ...uint) {
		p.Helper()
		if got, err := p.GetSlotList(withToken); err != nil || !slices.Equal(got, want) {
			p.Fatalf("the slots are %v, %v; want %v", got, err, want)
		}
	}

	slots(false, 0)
	p.want(pkcs11.CKR_SLOT_ID_INVALID, second(p.OpenSession(7, pkcs11.CKF_SERIAL_SESSION)))
	p.want(pkcs11.CKR_SLOT_ID_INVALID, p.CloseAllSessions(1<<40))
	q := p
	q.agent = newAgent(p.T)
	q.agent.socket = p.agent.socket + ".7"
	q.agent.refuse.Store(true)
	q.agent.start()
	slots(false, 0, 7)
	slots(true, 0)
	q.agent.refuse.Store(false)
	slots(true, 0, 7)

	var err error
	q.session, err = p.OpenSession(7, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
	p.ok(err)
	if info, err := p.GetSessionInfo(q.session); err != nil || info.SlotID != 7 || info.State != pkcs11.CKS_RW_PUBLIC_SESSION {
		p.Errorf("beside a login in slot 0, the session is %+v, %v", info, err)
	}
	p.ok(p.Login(q.session, pkcs11.CKU_USER, pin))

	// Neither objects nor remembered replies cross over.
	key := p.ec(onToken)
	brief := p.ec()
	own := q.ec()
	for _, k := range []pair{key, brief} {
		p.ok(p.sign(k.private))
		p.want(pkcs11.CKR_KEY_HANDLE_INVALID, p.SignInit(q.session, mech(pkcs11.CKM_ECDSA_SHA256), k.private))
	}
	if found := q.find(); len(found) != 2 || !slices.Contains(found, own.private) {
		p.Errorf("slot 7 has %v", found)
	}

	p.ok(p.Logout(q.session))
	p.ok(p.sign(brief.private))
	p.ok(p.Login(q.session, pkcs11.CKU_USER, pin))
	own = q.ec()
	p.ok(p.CloseAllSessions(0))
	p.ok(q.sign(own.private))
	p.session = p.open(0)
	p.want(pkcs11.CKR_USER_NOT_LOGGED_IN, p.sign(key.private))
	p.ok(p.Finalize())
	if n := q.agent.slot.keyCount(); n != 0 {
		p.Errorf("%d session keys are left in slot 7", n)
	}
}
