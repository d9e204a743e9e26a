package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"iter"
	"maps"
	"math/big"
	mathrand "math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// Programs on all nodes make keys, name them later, certify them and replace certificates, each in whatever way it does that.
// In the end all tokens have the same objects. KEYFERRY_SOAK says how many steps are tried, KEYFERRY_SEED repeats a run.
//
//make:soak
func TestSameObjects(t *testing.T) {
	t.Parallel()
	seed, steps := soakSteps(t, 12)
	p := newPrograms(t, seed, newCluster(t, 2))
	p.others[0].Create(p.certificate("authority", "authority", p.ca.Raw))
	for range steps {
		p.step()
	}
	nodetest.Eventually(t, "all tokens have the same objects", func() bool { return slices.Equal(p.objects(0), p.objects(1)) })
}

// soakSteps returns the seed and the steps of a random test. KEYFERRY_TIME ends them early.
func soakSteps(t *testing.T, steps int) (uint64, iter.Seq[int]) {
	if n, err := strconv.Atoi(os.Getenv("KEYFERRY_SOAK")); err == nil {
		steps = n
	}
	limit, _ := time.ParseDuration(os.Getenv("KEYFERRY_TIME"))
	return testenv.Seed(t), func(yield func(int) bool) {
		began := time.Now()
		for n := range steps {
			if !yield(n) || (limit > 0 && time.Since(began) > limit) {
				return
			}
		}
	}
}

// newPrograms creates the synchronized slot "demo", and starts another program on each of its tokens.
func newPrograms(t *testing.T, seed uint64, members []*Member) *programs {
	newSlot(t, members, "demo", model.Manual)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	p := &programs{t: t, r: mathrand.New(mathrand.NewPCG(seed, 0)), members: members, ids: map[int]string{}, certs: map[int][]byte{}}
	for _, m := range members {
		soft := m.node.cfg.Modules[0]
		p.others = append(p.others, hsmtest.NewForeign(t, hsm.Config{Path: soft.Path, Env: soft.Env}, "demo", manualCode))
	}
	p.authority("authority")
	return p
}

type programs struct {
	t       *testing.T
	r       *mathrand.Rand
	members []*Member
	others  []*hsmtest.Foreign // by node
	ca      *x509.Certificate
	key     *ecdsa.PrivateKey
	ids     map[int]string // of the keys, by number
	certs   map[int][]byte
	earlier map[string]bool // IDs that comparisons leave out
}

func (p *programs) authority(name string) {
	var err error
	if p.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		p.t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: name},
		NotAfter:              time.Now().Add(time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, p.key.Public(), p.key)
	if err != nil {
		p.t.Fatal(err)
	}
	p.ca, _ = x509.ParseCertificate(der)
}

func (p *programs) certificate(id, label string, der []byte) hsmtest.Object {
	return hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_CERTIFICATE), pkcs11.CKA_CERTIFICATE_TYPE: hsmtest.Number(pkcs11.CKC_X_509),
		pkcs11.CKA_PRIVATE: hsmtest.Flag(false), pkcs11.CKA_ID: id, pkcs11.CKA_LABEL: label, pkcs11.CKA_SUBJECT: "0\x00", pkcs11.CKA_VALUE: string(der)}
}

// step lets a program on some node do something to some key. A key is known on all nodes before another one changes it.
func (p *programs) step() {
	on := p.r.IntN(len(p.members))
	n := p.r.IntN(len(p.ids) + 1)
	id, made := p.ids[n]
	if !made {
		p.ids[n] = fmt.Sprintf("key-%d", n)
		p.others[on].Make([]byte(p.ids[n]), fmt.Sprintf("label %d\x00", n), 1)
		p.t.Logf("node%d makes %s", on+1, p.ids[n])
		return
	}

	var key hsm.Key
	nodetest.Eventually(p.t, "the key "+id+" is on "+p.members[on].Name(), func() bool {
		o, err := p.members[on].Sync.Here(p.t.Context(), "demo")
		i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return string(k.ID) == id })
		if err != nil || i < 0 || len(o.Keys[i].Public) == 0 {
			return false
		}
		key = o.Keys[i]
		return p.sees(on, id) && slices.Equal(p.objects(0, "authority"), p.objects(1, "authority")) && p.quiet() // the next step needs the current ID
	})

	switch p.r.IntN(3) {
	case 0:
		p.ids[n] = fmt.Sprintf("%s/%d", strings.Split(id, "/")[0], p.r.IntN(1000))
		p.others[on].SetID([]byte(id), []byte(p.ids[n]))
	case 1:
		p.others[on].Relabel([]byte(id), fmt.Sprintf("label %d of %d", p.r.IntN(1000), n))
	case 2:
		p.certify(on, n, key)
	}

	p.t.Logf("node%d changes %s to %s", on+1, id, p.ids[n])
}

// sees reports whether the program on a node sees a key with its public key: SoftHSM shows a process that has just written
// itself late what others wrote.
func (p *programs) sees(on int, id string) bool {
	n := 0
	for _, o := range p.others[on].Objects() {
		if o[pkcs11.CKA_ID] == id && o[pkcs11.CKA_CLASS] != hsmtest.Number(pkcs11.CKO_CERTIFICATE) {
			n++
		}
	}
	return n == 2
}

// issue returns a new certificate for a key.
func (p *programs) issue(key hsm.Key) []byte {
	public, err := key.PublicKey()
	if err != nil {
		p.t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(p.r.Int64()), Subject: pkix.Name{CommonName: string(key.ID)}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, p.ca, public, p.key)
	if err != nil {
		p.t.Fatal(err)
	}
	return der
}

// certify replaces the certificate of a key as keytool does: the new one has the names of the old one.
func (p *programs) certify(on, n int, key hsm.Key) {
	der := p.issue(key)
	if old := p.certs[n]; old != nil {
		nodetest.Eventually(p.t, "the old certificate is there", func() bool {
			o, err := p.members[on].Sync.Here(p.t.Context(), "demo")
			return err == nil && slices.ContainsFunc(o.Certificates, func(c hsm.Certificate) bool { return string(c.DER) == string(old) })
		})
		p.others[on].Remove(hsmtest.Object{pkcs11.CKA_VALUE: string(old)})
	}
	p.certs[n] = der
	p.others[on].Create(p.certificate(string(key.ID), fmt.Sprintf("certificate %d", n), der))
}

// objects lists the objects that another program sees on the token of a node, in order, without what only says how it came there, and without
// those with some IDs.
func (p *programs) objects(on int, without ...string) []string {
	var list []string
	for _, o := range p.others[on].Objects() {
		if slices.Contains(without, o[pkcs11.CKA_ID]) {
			continue
		}
		if strings.HasPrefix(o[pkcs11.CKA_ID], "keyferry") || strings.HasPrefix(o[pkcs11.CKA_LABEL], "keyferry") {
			continue
		}
		var text []string
		for _, a := range slices.Sorted(maps.Keys(o)) {
			if !slices.Contains([]uint{
				pkcs11.CKA_LOCAL, pkcs11.CKA_NEVER_EXTRACTABLE, pkcs11.CKA_ALWAYS_SENSITIVE, pkcs11.CKA_ISSUER, pkcs11.CKA_SERIAL_NUMBER, pkcs11.CKA_SUBJECT,
			}, a) {
				text = append(text, fmt.Sprintf("%x=%q", a, o[a]))
			}
		}
		list = append(list, strings.Join(text, " "))
	}

	slices.Sort(list)
	return list
}
