package issuing_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/asn1"
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestHierarchies imports random hierarchies and renews each level. Whatever verified before must verify afterwards, and a renewed
// certificate may differ from the old one only as the manual says. "make soak" makes it longer. Each subtest is named by its seed:
// KEYFERRY_SEED=n with -run TestHierarchies/n repeats it, with other keys.
//
//make:soak
func TestHierarchies(t *testing.T) {
	t.Parallel()
	const usual = 12
	first := testenv.Seed(t)
	rounds := usual
	if s := os.Getenv("KEYFERRY_SOAK"); s != "" {
		rounds = must(strconv.Atoi(s))
	}

	limit, _ := time.ParseDuration(os.Getenv("KEYFERRY_TIME"))
	verifiers := startVerifiers(t)
	counts := &tally{of: map[string]int{}}
	began := time.Now()
	host := nodetest.Host(t)

	const workers = 3 // most of the time is spent waiting for other programs
	var running sync.WaitGroup
	for worker := range workers {
		running.Go(func() {
			for round := worker; round < rounds && (limit == 0 || time.Since(began) < limit); round += workers {
				n := first + uint64(round)
				t.Run(fmt.Sprint(n), func(t *testing.T) {
					g := generator{scratch: scratch{t, t.TempDir()}, Rand: rand.New(rand.NewPCG(n, 0)), exotic: n%3 == 0}
					r := &renewals{generator: g, members: g.hierarchy(), counts: counts, host: host, slot: fmt.Sprint("CA", n)}
					r.run(verifiers)
				})
			}
		})
	}

	running.Wait()
	t.Log(counts.of)
	if all := counts.of["hierarchies"]; all >= usual {
		for _, v := range verifiers {
			if n := counts.of["accepted by "+v.name]; n <= all/2 {
				t.Errorf("%s accepted only %d of %d original chains, so it proves little", v.name, n, all)
			}
		}
		for _, what := range []string{"empty orders", "forms", "requests", "expired issuers", "kept serial numbers", "forced serial numbers"} {
			if counts.of[what] == 0 {
				t.Errorf("there were no %s", what)
			}
		}
	}
}

// TestLimitedPSSKeys has roots whose keys allow only RSA-PSS parameters that Keyferry does not sign with. Programs would reject any
// other signature, so there must be none.
func TestLimitedPSSKeys(t *testing.T) {
	t.Parallel()
	hsmtest.Tool(t, "openssl")
	host := nodetest.Host(t)
	for says, only := range map[string]scheme{
		"a salt of at least 80 bytes": {digest: digests[0], salt: 80},
		"MGF1 with SHA-1":             {digest: digests[0], salt: 32, mask: sha1Digest},
		"RSA-PSS with SHA-1":          {digest: sha1Digest, salt: 20},
	} {
		g := generator{scratch: scratch{t, t.TempDir()}, Rand: rand.New(rand.NewPCG(1, 0))}
		key := g.sharedKey("RSA", 0).limited(only.der())
		name := seq(tlv(tagSet, g.attribute("2.5.4.3", "Root").der()))
		now := time.Now().UTC()
		root := g.sign(certificate{serial: number(1), subject: name, issuer: name, key: key.info, from: now, until: now.AddDate(1, 0, 0)}, key, only)
		r := &renewals{
			generator: g,
			members:   []member{{key: key, imported: root}},
			counts:    &tally{of: map[string]int{}},
			host:      host,
			slot:      fmt.Sprint("CA", only.salt),
		}
		r.bring()

		_, renewal := r.node.Certify(t.Context(), nodetest.Console, r.slot, r.keys[0], r.order(0))
		_, request := r.node.Request(t.Context(), nodetest.Console, r.slot, r.keys[0], issuing.CertificateSpec{})
		for _, err := range []error{renewal, request} {
			if !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
				t.Errorf("%s: %v", says, err)
			}
		}
	}
}

// A tally counts what was tried.
type tally struct {
	mu sync.Mutex
	of map[string]int
}

func (t *tally) add(what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.of[what]++
}

type openSlot struct{ token *hsm.Token }

func (s openSlot) Token(string) (*hsm.Token, error) { return s.token, nil }
func (openSlot) Look(context.Context, string) error { return nil }
func (openSlot) Intend(_, _ string)                 {}

// renewals are those of one hierarchy. All slices are indexed by level, the root first.
type renewals struct {
	generator
	members   []member
	counts    *tally
	verifiers []verifier // those that accept the original chain

	host    *acts.Host
	slot    string
	node    *issuing.Issuing
	keys    []string      // fingerprints
	current []certificate // on the token
}

func (r *renewals) run(verifiers []verifier) {
	r.counts.add("hierarchies")
	for _, v := range verifiers {
		if err := v.verify(r.scratch, r.chain(-1)); err != nil {
			r.Logf("%s rejects the original chain: %s", v.name, strings.Join(strings.Fields(err.Error()), " "))
			continue
		}
		r.counts.add("accepted by " + v.name)
		r.verifiers = append(r.verifiers, v)
	}

	r.bring()
	leaf := len(r.members) - 1
	for queue := r.Perm(len(r.members)); len(queue) > 0; queue = queue[1:] {
		switch level := queue[0]; {
		case level > 0 && r.oneIn(3):
			r.renewByRequest(level)
		case level > 0 && r.current[level-1].expired():
			r.counts.add("expired issuers")
			if _, err := r.node.Certify(r.Context(), nodetest.Console, r.slot, r.keys[level], r.order(level)); !acts.IsRefusal(err) ||
				!strings.Contains(err.Error(), "renew it first") {
				r.Fatalf("level %d under an expired issuer: %v", level, err)
			}
			queue = append(queue, level)
			continue
		default:
			r.renew(level, r.serialChoice(level))
		}

		r.verify(fmt.Sprint("after the renewal of level ", queue[0]), r.chain(queue[0]))
	}

	r.verify("after all renewals", r.chain(leaf))
	r.breakSerial()
	r.breakSubject()
}

// chain returns the current certificates down to a level, and the original ones below it. Expired ones are replaced by their equals.
func (r *renewals) chain(level int) (chain []certificate) {
	for at, m := range r.members {
		if at <= level && !r.current[at].expired() {
			chain = append(chain, r.current[at])
		} else {
			chain = append(chain, m.valid)
		}
	}
	return chain
}

func (r *renewals) verify(when string, chain []certificate) {
	for _, v := range r.verifiers {
		if err := v.verify(r.scratch, chain); err != nil {
			r.Fatalf("%s, %s rejects the chain: %v\n%s\nIt accepted:\n%s", when, v.name, err, chainPEM(chain...), chainPEM(r.chain(-1)...))
		}
	}
}

func (r *renewals) check(what string, level int, err error) {
	r.Helper()
	if err != nil {
		r.Fatalf("%s, level %d: %v\n%s", what, level, err, chainPEM(r.current...))
	}
}

// bring imports the keys in random order, each with its certificate and some of the issuers.
func (r *renewals) bring() {
	token := hsmtest.NewToken(r.T, hsmtest.Start(r.T, hsmtest.SoftHSM(r.T, r.TempDir())), r.slot)
	r.node = issuing.New(r.host, openSlot{token})
	r.keys = make([]string, len(r.members))
	must(tokens.EnsureTransport(r.Context(), token, "node1"))
	transport := must(r.node.Receiver(r.Context(), r.slot))
	for _, m := range r.members {
		r.current = append(r.current, m.imported)
	}

	for _, level := range r.Perm(len(r.members)) {
		k := r.members[level].key
		r.counts.add(k.kind + " keys")
		made, err := r.node.Upload(r.Context(), nodetest.Console, r.slot, issuing.UploadedKey{
			NewKey:  issuing.NewKey{Label: fmt.Sprint("level", level)},
			Public:  k.public,
			Carried: must(hsm.Carry(transport, k.private, k.public)),
		})
		r.check("importing the key", level, err)
		r.keys[level] = made.Fingerprint
		top := r.IntN(level + 1)
		if level == 1 && bytes.Equal(r.current[0].subject, r.current[1].subject) { // alone, it is refused as a root with a wrong signature
			top = 0
			r.counts.add("key rollovers")
		}
		r.check("importing the certificate", level, r.node.Import(r.Context(), nodetest.Console, r.slot, made.Fingerprint, chainPEM(r.current[top:level+1]...)))
	}
}

func (r *renewals) status(level int) issuing.Status {
	s, err := r.node.Status(r.Context(), r.slot, r.keys[level])
	r.check("status", level, err)
	return s
}

// order returns an order that changes nothing: an empty one, or what the form sends back.
func (r *renewals) order(level int) issuing.CertifyRequest {
	s := r.status(level)
	o := issuing.CertifyRequest{Replaces: s.Chain[0].SHA256}
	if r.oneIn(2) {
		r.counts.add("empty orders")
		return o
	}

	r.counts.add("forms")
	must(0, json.Unmarshal(must(json.Marshal(s.Next)), &o.CertificateSpec))
	o.SelfSigned = level == 0
	if level > 0 {
		o.IssuerSlot = r.slot
		o.IssuerKey = r.keys[level-1]
	}
	return o
}

// named reports whether the original and the current certificate below a level name its serial number.
func (r *renewals) named(level int) (original, current bool) {
	if level+1 == len(r.members) {
		return false, false
	}
	return r.members[level+1].valid.namesSerialOf(r.current[level]), r.current[level+1].namesSerialOf(r.current[level])
}

// serialChoice follows the manual: a person has to act only where no certificate in the slot shows that the number is needed.
func (r *renewals) serialChoice(level int) string {
	switch original, current := r.named(level); {
	case original && !current:
		return issuing.KeepSerial
	case !current && r.oneIn(4):
		return issuing.NewSerial
	}
	return ""
}

func (r *renewals) certify(level int, o issuing.CertifyRequest) issuing.Plan {
	plan, err := r.node.Certify(r.Context(), nodetest.Console, r.slot, r.keys[level], o)
	r.check("renewing", level, err)
	r.current[level] = readCertificate(fromPEM([]byte(r.status(level).Chain[0].PEM)))
	return plan
}

// renew renews a certificate with the issuer's key on the token, and compares all of its bytes with what the manual promises.
func (r *renewals) renew(level int, serial string) issuing.Plan {
	o := r.order(level)
	old := r.current[level]
	began := time.Now()
	o.Serial = serial
	o.Confirm = slices.ContainsFunc(r.current[:level], certificate.expired)
	_, named := r.named(level)
	plan := r.certify(level, o)
	got := r.current[level]
	issuer := r.current[max(level-1, 0)]
	want := old
	fail := func(format string, args ...any) {
		r.Fatalf("level %d: %s. The old and the new certificate:\n%s", level, fmt.Sprintf(format, args...), chainPEM(old, got))
	}

	ca := level+1 < len(r.members)
	switch kept := bytes.Equal(got.serial, old.serial); {
	case serial == issuing.KeepSerial || (serial == "" && ca && (named || old.authoritySerial() != nil)):
		r.counts.add("kept serial numbers")
	case kept && serial == "" && ca && r.members[level+1].valid.namesSerialOf(old): // a copy may still be on the token
	case kept || len(inside(got.serial)) < 8 || len(inside(got.serial)) > 20 || inside(got.serial)[0] >= 0x80:
		fail("the serial number %x is not a good new one", got.serial)
	default:
		want.serial = got.serial
	}

	const day = 24 * 60 * 60
	end := min(began.Unix()+old.until.Unix()-old.from.Unix(), noEnd.Unix())
	if level > 0 {
		end = min(end, issuer.until.Unix())
	}
	if off := got.until.Unix() - end; got.from.Before(began.Add(-10*time.Minute)) || got.from.After(time.Now()) ||
		max(off, -off) > day || got.until.After(issuer.until) {
		fail("it is valid from %v to %v, instead of from now to %v", got.from, got.until, time.Unix(end, 0).UTC())
	}
	want.from = got.from
	want.until = got.until

	if slices.ContainsFunc(renewedAlgorithms(old.algorithm, r.members[max(level-1, 0)].key), func(s scheme) bool { return bytes.Equal(s.der(), got.algorithm) }) {
		want.algorithm = got.algorithm
	} else {
		fail("the signature algorithm is %x", got.algorithm)
	}

	want.extensions = without(old.extensions, idTimestamps)
	if named := old.authoritySerial(); named != nil && !bytes.Equal(named, issuer.serial) {
		parts := children(old.value(idAuthority))
		parts = append(parts[:len(parts)-2], tlv(tagExplicit|1, directory(issuer.issuer)), tlv(tagImplicit|2, inside(issuer.serial)))
		want.extensions[slices.IndexFunc(want.extensions, func(e extension) bool { return e.id == idAuthority })].value = string(seq(parts...))
	}
	if signed := children(got.raw); !bytes.Equal(signed[0], want.tbs()) || !bytes.Equal(signed[1], want.algorithm) {
		fail("it has\n%x\ninstead of\n%x", signed[0], want.tbs())
	}
	return plan
}

// renewedAlgorithms returns the algorithms that may follow one with which a key has signed.
func renewedAlgorithms(old []byte, k keyPair) (allowed []scheme) {
	for _, d := range digests {
		plain := scheme{digest: d, ecdsa: !strings.HasPrefix(k.kind, "RSA")}
		pss := (scheme{digest: d, salt: d.size})
		switch {
		case bytes.Equal(old, plain.der()), bytes.Equal(old, scheme{digest: sha1Digest, ecdsa: plain.ecdsa}.der()):
			allowed = append(allowed, plain)
		case bytes.Contains(old, oid(idPSS)) && bytes.Contains(old, oid(d.id)):
			allowed = append(allowed, pss)
		}
	}
	return allowed
}

// renewByRequest has OpenSSL act as the issuer, which copies the extensions of the request.
func (r *renewals) renewByRequest(level int) {
	r.counts.add("requests")
	old := r.current[level]
	request, err := r.node.Request(r.Context(), nodetest.Console, r.slot, r.keys[level], pick(r.generator, issuing.CertificateSpec{}, r.status(level).Next))
	r.check("requesting", level, err)
	info := children(children(request)[0])
	var asked []extension
	for _, attribute := range children(info[3]) {
		asked = append(asked, extensionsIn(inside(children(attribute)[1]))...)
	}

	if !bytes.Equal(info[1], old.subject) || !bytes.Equal(info[2], old.key) || !slices.Equal(asked, without(old.extensions, idAuthority, idTimestamps)) {
		r.Fatalf("level %d: the request differs from the certificate:\n%s%s", level, pemOf("CERTIFICATE REQUEST", request), chainPEM(old))
	}

	args := []string{"x509", "-req", "-copy_extensions", "copy", "-days", "900", "-in", r.file("request", pemOf("CERTIFICATE REQUEST", request)),
		"-CA", r.file("issuer", chainPEM(r.current[level-1])), "-CAkey", r.file("key", pemOf("PRIVATE KEY", r.members[level-1].key.file))}
	if k := r.members[level-1].key; k.kind == "RSA-PSS" {
		s := cmp.Or(k.only, &scheme{digest: digests[0], salt: digests[0].size})
		args = append(args, "-"+s.name, "-sigopt", fmt.Sprint("rsa_pss_saltlen:", s.salt))
	}

	if original, current := r.named(level); original || current || r.status(level).SerialNamed { // as Keyferry advises
		var serial *big.Int
		must(asn1.Unmarshal(old.serial, &serial))
		args = append(args, "-set_serial", serial.String())
	}

	file := r.openssl(args...)
	r.current[level] = readCertificate(fromPEM(file))
	r.check("importing the answer", level, r.node.Import(r.Context(), nodetest.Console, r.slot, r.keys[level], file))
	if got := fromPEM([]byte(r.status(level).Chain[0].PEM)); !bytes.Equal(got, r.current[level].raw) {
		r.Fatalf("level %d: the token does not have the imported certificate", level)
	}
}

// breakSerial is a negative control: it forces a new serial number on a CA although the certificate below names it. Renewing that
// certificate repairs the chain.
func (r *renewals) breakSerial() {
	for level := range r.members {
		if _, named := r.named(level); !named {
			continue
		}
		r.counts.add("forced serial numbers")
		r.warned(r.renew(level, issuing.NewSerial), "The serial number changes")
		if verifyOpenSSL(r.scratch, r.current) == nil { // not all verifiers compare it
			r.Fatalf("OpenSSL accepts a chain with the wrong serial number at level %d:\n%s", level, chainPEM(r.current...))
		}
		r.renew(level+1, "")
		r.verify("after a new serial number and the renewal below it", r.current)
		return
	}
}

// breakSubject is a negative control for all verifiers: it renames the root.
func (r *renewals) breakSubject() {
	o := r.order(0)
	o.Name = "Another root"
	o.Confirm = true
	r.warned(r.certify(0, o), "The subject changes")
	for _, v := range r.verifiers {
		if v.verify(r.scratch, r.current) == nil {
			r.Fatalf("%s accepts a chain whose root has another subject:\n%s", v.name, chainPEM(r.current...))
		}
	}
}

func (r *renewals) warned(p issuing.Plan, warning string) {
	if !strings.Contains(strings.Join(p.Warnings, "\n"), warning) {
		r.Fatalf("the warning %q is not among %q", warning, p.Warnings)
	}
}
