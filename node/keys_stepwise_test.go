package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/miekg/pkcs11"
)

// A program needs several calls for one change, and a node may copy the state between any two of them.

// A package that is recorded after a change, but was exported before it, does not count as bringing that change.
func TestChangeDuringExport(t *testing.T) {
	t.Parallel()
	var armed atomic.Bool
	exported := make(chan struct{})
	changed := make(chan struct{})
	p := newPrograms(t, 1, newCluster(t, 2, func(c *Config) {
		c.Fault = func(step string) {
			if step == "build: exported" && armed.CompareAndSwap(true, false) {
				close(exported)
				select {
				case <-changed:
				case <-t.Context().Done():
				}
			}
		}
	}))

	e := p.newEntry("key")
	p.expect(e)
	armed.Store(true)
	p.relabel(0, e, "first")

	select {
	case <-exported:
	case <-time.After(promptly):
		t.Fatal("the new label is not exported")
	}

	p.relabel(0, e, "second")
	p.report(0)
	close(changed)
	await.Within(promptly, func() bool {
		s := p.members[0].State()
		for _, w := range coverage.Ways(s, "demo", s.Slots["demo"].Sync, time.Now()) {
			if w.Tries > 0 {
				t.Fatalf("the earlier package counts as a failure: %+v", w)
			}
		}
		return p.quiet()
	})

	p.expect(e)
}

// Package reconcile tests the rule itself. These scenes check it with real tokens.
func TestNamesAndCertificatesFollow(t *testing.T) {
	t.Parallel()
	p := newPrograms(t, 1, newCluster(t, 3))
	p.scene("the ID changes object by object", p.idChangedObjectByObject)
	p.scene("a certificate keeps later names", p.certificateKeepsLaterNames)
	p.scene("a renewal and a rename", p.renewalAndRename)
	p.scene("a replaced certificate stays gone", p.replacedCertificateStaysGone)
	p.scene("an authority keeps names", p.authorityKeepsNames)
	p.scene("an authority is removed on one node", p.authorityRemovedOnOneNode)
}

// pkcs11-tool changes the ID of one object at a time, in any order.
func (p *programs) idChangedObjectByObject() {
	e := p.newEntry("idChangedObjectByObject")
	p.expect(e)
	for _, classes := range [][]int{
		{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_CERTIFICATE},
		{pkcs11.CKO_CERTIFICATE, pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_PUBLIC_KEY},
	} {
		for _, class := range classes {
			p.others[0].SetClassID([]byte(e.id), []byte(e.id+"+"), class)
			p.report(0)
			await.Until(p.t, promptly, "the step is copied", p.quiet)
		}
		e.id += "+"
		p.expect(e)
	}
}

// A package that brings a certificate does not undo a later change of the names.
func (p *programs) certificateKeepsLaterNames() {
	e := p.newEntry("certificateKeepsLaterNames")
	p.expect(e)
	p.synchronize(model.ByHand)
	added := p.issue(e.key)
	p.others[1].Create(p.certificate(e.id, "added", added))
	p.report(1)
	p.relabel(0, e, "later")
	p.report(0)
	p.carry(1, 0, p.members[1].Sync.BuildCertificates)
	p.synchronize(model.Automatic)
	want := slices.Sorted(slices.Values(append(e.lines(), objectLine(hsmtest.Number(pkcs11.CKO_CERTIFICATE), e.id, "added", string(added)))))
	p.awaitTokens(func(int) []string { return want })
}

// A renewal on one node and a later rename on another both count, whichever package arrives first.
func (p *programs) renewalAndRename() {
	e := p.newEntry("renewalAndRename")
	p.expect(e)
	for first := range 2 {
		p.synchronize(model.ByHand)
		e.label += "+"
		p.removeCertificates(0, e)
		p.addCertificate(0, e)
		p.report(0)
		p.relabel(1, e, e.label)
		p.report(1)
		p.carry(first, 1-first, p.members[first].Sync.BuildCertificates)
		p.synchronize(model.Automatic)
		p.expect(e)
	}
}

// An authority's certificate that was removed on one node still reaches the others.
func (p *programs) authorityRemovedOnOneNode() {
	p.authority("second authority")
	e := p.newEntry("authorityRemovedOnOneNode")
	p.report(0)
	p.relabel(0, e, "renamed")
	p.expect(e)
	p.synchronize(model.ByHand)
	authority := p.certificate("second authority", "authority", p.ca.Raw)
	p.others[0].Create(authority)
	p.report(0)
	p.others[0].Remove(hsmtest.Object{pkcs11.CKA_ID: "second authority"})
	p.report(0)
	p.others[1].Create(authority)
	p.synchronize(model.Automatic)
	await.Until(p.t, promptly, "node3 has the authority", func() bool { return len(p.objects(2)) > len(p.objects(2, "second authority")) })
}

// An authority's certificate that arrives with one key is no later change of the other keys that it has certified.
func (p *programs) authorityKeepsNames() {
	e := p.newEntry("authorityKeepsNames")
	p.expect(e)
	p.synchronize(model.ByHand)
	p.relabel(0, e, "renamed")
	p.others[0].Create(p.certificate("authority", "authority", p.ca.Raw))
	second := p.newEntry("second")
	p.carry(0, 1, p.members[0].Sync.Build)
	p.synchronize(model.Automatic)
	p.expect(e, second)
}

// A node that missed a renewal gets it from one that never had the old certificate, and does not spread the old one.
func (p *programs) replacedCertificateStaysGone() {
	p.synchronize(model.Automatic, "node1", "node2")
	e := p.newEntry("replacedCertificateStaysGone")
	p.awaitLike(1, 0)
	p.synchronize(model.ByHand)
	p.removeCertificates(0, e)
	p.addCertificate(0, e)
	p.report(0)
	p.synchronize(model.Automatic, "node1", "node3")
	p.awaitLike(2, 0)
	p.synchronize(model.Automatic, "node2", "node3")
	p.expect(e)
}

// One receiver's import does not make the package outdated for a slower one.
func TestSlowReceiverGetsOnePackage(t *testing.T) {
	t.Parallel()
	var exports atomic.Int32
	var stall sync.Mutex
	p := newPrograms(t, 1, newCluster(t, 3, func(c *Config) {
		slow := c.Name == "node3"
		c.Fault = func(step string) {
			if step == "build: exported" {
				exports.Add(1)
			}
			if slow && step == "import: journal open" {
				stall.Lock()
				defer stall.Unlock()
			}
		}
	}))

	e := p.newEntry("key")
	p.expect(e)
	stall.Lock()
	resume := sync.OnceFunc(stall.Unlock)
	defer resume()

	p.addCertificate(0, e)
	p.awaitLike(1, 0)
	before := exports.Load()
	p.report(1)
	s := p.members[0].State()
	if ways := coverage.Ways(s, "demo", s.Slots["demo"].Sync, time.Now()); len(ways) != 1 || ways[0].State != coverage.WayGoing {
		t.Errorf("the package does not count as on its way to node3: %+v", ways)
	}

	resume()
	p.expect(e)
	if exports.Load() != before {
		t.Errorf("%d more packages were created", exports.Load()-before)
	}
}

// On a large token, a look compares only names. A copy still gets the current usage flags.
func TestCopyHasCurrentUsage(t *testing.T) {
	t.Parallel()
	p := newPrograms(t, 1, newCluster(t, 2))
	p.synchronize(model.ByHand)
	p.others[0].GenerateKey(pkcs11.CKM_AES_KEY_GEN, hsmtest.Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_VALUE_LEN: 32, pkcs11.CKA_ID: "key",
		pkcs11.CKA_SENSITIVE: true, pkcs11.CKA_EXTRACTABLE: true, pkcs11.CKA_ENCRYPT: true, pkcs11.CKA_DERIVE: false})
	p.report(0)
	for n := range 260 {
		p.others[0].CreateFrom(hsmtest.Template{
			pkcs11.CKA_TOKEN:   true,
			pkcs11.CKA_CLASS:   pkcs11.CKO_DATA,
			pkcs11.CKA_PRIVATE: false,
			pkcs11.CKA_LABEL:   fmt.Sprint(n),
		})
	}

	time.Sleep(time.Second) // a new object is read again after that time
	p.report(0)
	p.others[0].AllowDerive([]byte("key"))
	p.carry(0, 1, p.members[0].Sync.Build)
	o, err := p.members[1].Sync.Here(t.Context(), "demo")
	if err != nil || !slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return string(k.ID) == "key" && k.Usage&hsm.UseDerive != 0 }) {
		t.Errorf("node2 has no copy that may derive keys (error: %v)", err)
	}
}

// Programs rename a key and replace its certificate with random pauses between their calls, while the nodes stall at random.
// KEYFERRY_SOAK says how many routines are tried, KEYFERRY_SEED repeats their order.
//
//make:soak
func TestSlowPrograms(t *testing.T) {
	t.Parallel()
	seed, steps := soakSteps(t, 8)
	p := newPrograms(t, seed, newCluster(t, 3, func(c *Config) {
		c.Fault = func(step string) {
			if strings.HasPrefix(step, "build: ") || strings.HasPrefix(step, "import: ") {
				time.Sleep(rand.N(40 * time.Millisecond))
			}
		}
	}))

	p.others[0].Create(p.certificate("authority", "authority", p.ca.Raw))
	e := p.newEntry("key")
	p.expect(e)
	for n := range steps {
		on := p.r.IntN(len(p.members))
		began := time.Now()
		for i := range 1 + p.r.IntN(3) {
			p.slowly(on, e, fmt.Sprintf("name %d.%d", n, i))
		}
		p.expect(e)
		t.Logf("routine %d on node%d took %v", n, on+1, time.Since(began).Round(time.Millisecond))
	}
}

// slowly makes one random change to an entry.
func (p *programs) slowly(on int, e *entry, name string) {
	pause := func() { time.Sleep(time.Duration(p.r.IntN(1<<p.r.IntN(9))) * time.Millisecond) }
	switch p.r.IntN(3) {
	case 0:
		p.relabel(on, e, name)
	case 1: // keytool -importcert
		p.removeCertificates(on, e)
		pause()
		p.addCertificate(on, e)
	case 2: // keytool -changealias
		for _, class := range []int{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_PUBLIC_KEY} {
			p.others[on].SetClassID([]byte(e.id), []byte(name), class)
			pause()
		}
		e.id = name
		p.others[on].Remove(hsmtest.Object{pkcs11.CKA_VALUE: string(e.certs[0])})
		pause()
		p.others[on].Create(p.certificate(e.id, e.label, e.certs[0]))
	}

	pause()
}
