package issuing_test

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf16"
)

// A generator creates the certificates of a hierarchy that some other CA program might have issued. OpenSSL signs them.
type generator struct {
	scratch
	*rand.Rand
	exotic bool   // it also uses what some verifiers reject
	base   []byte // the first part of all subjects, which name constraints refer to

	rollover    bool // the first intermediate CA is a new key of the root, so only key identifiers tell them apart
	constrained bool // a CA above has name constraints
}

func (g generator) oneIn(n int) bool  { return g.IntN(n) == 0 }
func (g generator) rarely(n int) bool { return g.exotic && g.oneIn(n) }

func pick[T any](g generator, list ...T) T { return list[g.IntN(len(list))] }

// subset returns at least one of the values, in random order.
func (g generator) subset(list ...[]byte) [][]byte {
	g.Shuffle(len(list), func(a, b int) { list[a], list[b] = list[b], list[a] })
	return list[:1+g.IntN(len(list))]
}

func (g generator) bytes(n int) []byte {
	b := make([]byte, n)
	for at := range b {
		b[at] = byte(g.Uint32())
	}
	return b
}

// A member is one key of a hierarchy.
type member struct {
	key      keyPair
	name     distinguished
	imported certificate
	valid    certificate // the imported one or, if that has expired, its equal that has not
}

// hierarchy returns a root, up to two intermediate CAs and a leaf.
func (g generator) hierarchy() []member {
	g.base = tlv(tagSet, pick(g, attribute{"2.5.4.6", "DE", tagPrintable}, attribute{idDC, "com", tagIA5}, g.attribute("2.5.4.10", "Example")).der())
	list := make([]member, 2+g.IntN(3))
	g.rollover = len(list) > 2 && g.rarely(3)
	for level := range list {
		m := &list[level]
		issuer := &list[max(level-1, 0)]
		below := len(list) - 1 - level
		m.key = g.keyPair(level)
		m.name = g.name(level, below == 0)
		if g.rollover && level == 1 {
			m.name = issuer.name
		}

		c := certificate{serial: g.serial(level), subject: m.name.der(), issuer: issuer.name.der(), key: m.key.info}
		if g.rarely(6) {
			c.issuer = g.respell(issuer.name).der()
		}

		m.valid = c // a root refers to it
		if version1 := (level == 0 || (below == 0 && len(m.name.parts) > 0)) && g.oneIn(7); !version1 || g.rollover {
			c.version, c.extensions = tlv(tagExplicit, number(2)), g.extensions(c, issuer.valid, level, below)
			if g.rarely(10) {
				c.uniqueIDs = tlv(tagImplicit|2, []byte{0}, g.bytes(8))
			}
		}

		how := g.scheme(issuer.key)
		now := time.Now().UTC().Truncate(time.Second)
		c.from = now.Add(-time.Duration(48+g.IntN(25*365*24)) * time.Hour)
		c.until = pick(g, now.AddDate(0, 0, 2+g.IntN(30)), now.AddDate(1+g.IntN(20), 0, 0), time.Date(2049, 12, 31, 23, 59, 59, 0, time.UTC),
			time.Date(2050+g.IntN(400), 1, 1, 0, 0, 0, 0, time.UTC), noEnd)
		m.valid = g.sign(c, issuer.key, how)
		g.constrained = g.constrained || c.value("2.5.29.30") != nil
		m.imported = m.valid
		if g.oneIn(3) {
			c.until = now.Add(-time.Hour)
			m.imported = g.sign(c, issuer.key, how)
		}
	}

	return list
}

var noEnd = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

func (g generator) serial(level int) []byte {
	if g.rarely(8) { // negative
		return tlv(tagInteger, []byte{0x90}, g.bytes(7))
	}
	return pick(g, number(level), number(4096+level), tlv(tagInteger, []byte{0, 0x80}, g.bytes(7)), tlv(tagInteger, []byte{0x7f}, g.bytes(19)))
}

// Keys and signatures.

const idPSS, idDC, idEmail = "1.2.840.113549.1.1.10", "0.9.2342.19200300.100.1.25", "1.2.840.113549.1.9.1"

type keyPair struct {
	kind            string
	private, public []byte  // PKCS #8 and SubjectPublicKeyInfo, as a token takes them
	file, info      []byte  // the same as OpenSSL and certificates have them, which differs for RSA-PSS
	only            *scheme // the limits of an RSA-PSS key
}

// keyPairs are shared between hierarchies, because RSA keys take long to create.
var keyPairs = struct {
	sync.Mutex
	made map[string]keyPair
}{made: map[string]keyPair{}}

func (g generator) keyPair(level int) keyPair {
	kind := pick(g, "RSA", "RSA", "RSA", "P-256", "P-256", "P-384", "P-521")
	if g.rarely(8) {
		kind = pick(g, "brainpoolP256r1", "brainpoolP384r1", "brainpoolP512r1")
	}

	k := g.sharedKey(kind, level)
	if kind == "RSA" && g.rarely(2) {
		algorithm := seq(oid(idPSS))
		if g.oneIn(2) {
			k.only = new(g.pss())
			k.only.salt = min(k.only.salt, k.only.size) // see TestLimitedPSSKeys
			algorithm = k.only.der()
		}
		return k.limited(algorithm)
	}

	return k
}

func (g generator) sharedKey(kind string, level int) keyPair {
	keyPairs.Lock()
	defer keyPairs.Unlock()
	k, ok := keyPairs.made[fmt.Sprint(kind, level)]
	if !ok {
		args := []string{"genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:" + kind}
		if kind == "RSA" {
			args = []string{"genpkey", "-algorithm", "RSA", "-pkeyopt", "rsa_keygen_bits:2048"}
		}
		file := g.openssl(args...)
		k = keyPair{kind: kind, private: fromPEM(file), public: fromPEM(g.openssl("pkey", "-pubout", "-in", g.file("key", file)))}
		k.file, k.info = k.private, k.public
		keyPairs.made[fmt.Sprint(kind, level)] = k
	}

	return k
}

// limited turns an RSA key into an RSA-PSS key.
func (k keyPair) limited(algorithm []byte) keyPair {
	k.kind, k.file, k.info = "RSA-PSS", seq(number(0), algorithm, children(k.private)[2]), seq(algorithm, children(k.public)[1])
	return k
}

type digest struct {
	name, id, withRSA, withECDSA string
	size                         int
}

var (
	sha1Digest = digest{"sha1", "1.3.14.3.2.26", "1.2.840.113549.1.1.5", "1.2.840.10045.4.1", 20}
	digests    = []digest{
		{"sha256", "2.16.840.1.101.3.4.2.1", "1.2.840.113549.1.1.11", "1.2.840.10045.4.3.2", 32},
		{"sha384", "2.16.840.1.101.3.4.2.2", "1.2.840.113549.1.1.12", "1.2.840.10045.4.3.3", 48},
		{"sha512", "2.16.840.1.101.3.4.2.3", "1.2.840.113549.1.1.13", "1.2.840.10045.4.3.4", 64},
	}
)

// A scheme is a signature algorithm.
type scheme struct {
	digest
	ecdsa bool
	salt  int    // of RSA-PSS, otherwise 0
	mask  digest // of RSA-PSS, if it is another one
}

func (s scheme) der() []byte {
	hash := seq(oid(s.id), tlv(tagNull))
	switch {
	case s.ecdsa:
		return seq(oid(s.withECDSA))
	case s.salt > 0:
		mask := seq(oid(cmp.Or(s.mask, s.digest).id), tlv(tagNull))
		return seq(oid(idPSS), seq(tlv(tagExplicit, hash), tlv(tagExplicit|1, seq(oid("1.2.840.113549.1.1.8"), mask)), tlv(tagExplicit|2, number(s.salt))))
	}
	return seq(oid(s.withRSA), tlv(tagNull))
}

func (g generator) pss() scheme {
	d := pick(g, digests...)
	if g.rarely(2) {
		return scheme{digest: d, salt: pick(g, 24, 80)}
	}
	return scheme{digest: d, salt: d.size}
}

func (g generator) scheme(k keyPair) scheme {
	switch {
	case k.only != nil:
		return *k.only
	case k.kind == "RSA-PSS" || (k.kind == "RSA" && g.oneIn(3)):
		return g.pss()
	case g.rarely(8):
		return scheme{digest: sha1Digest, ecdsa: k.kind != "RSA"}
	}
	return scheme{digest: pick(g, digests...), ecdsa: k.kind != "RSA"}
}

func (g generator) sign(c certificate, k keyPair, s scheme) certificate {
	c.algorithm = s.der()
	args := []string{"dgst", "-" + s.name, "-sign", g.file("key", pemOf("PRIVATE KEY", k.private))}
	if s.salt > 0 {
		args = append(args, "-sigopt", "rsa_padding_mode:pss", "-sigopt", fmt.Sprint("rsa_pss_saltlen:", s.salt),
			"-sigopt", "rsa_mgf1_md:"+cmp.Or(s.mask, s.digest).name)
	}
	c.raw = seq(c.tbs(), c.algorithm, tlv(tagBits, []byte{0}, g.openssl(append(args, g.file("tbs", c.tbs()))...)))
	return c
}

// Names.

type attribute struct {
	id, text string
	tag      byte
}

func (a attribute) der() []byte {
	var b []byte
	for _, r := range a.text {
		switch a.tag {
		case tagT61:
			b = append(b, byte(r))
		case tagBMP:
			b = binary.BigEndian.AppendUint16(b, utf16.Encode([]rune{r})[0])
		case tagUniversal:
			b = binary.BigEndian.AppendUint32(b, uint32(r))
		default:
			b = append(b, string(r)...)
		}
	}

	return seq(oid(a.id), tlv(a.tag, b))
}

// attribute chooses one of the string types that can hold the text.
func (g generator) attribute(id, s string) attribute {
	tags := []byte{tagUTF8, tagUTF8, tagBMP}
	if slices.Max([]rune(s)) < 0x100 {
		tags = append(tags, tagT61)
	}
	if strings.Trim(strings.ToLower(s), "abcdefghijklmnopqrstuvwxyz0123456789 '()+,-./:=?") == "" {
		tags = append(tags, tagPrintable, tagPrintable, tagIA5)
	}
	if g.rarely(10) {
		tags = []byte{tagUniversal}
	}
	return attribute{id, s, pick(g, tags...)}
}

type distinguished struct {
	base  []byte
	parts [][]attribute
}

func (n distinguished) der() []byte {
	sets := [][]byte{n.base}
	for _, part := range n.parts {
		var pairs [][]byte
		for _, a := range part {
			pairs = append(pairs, a.der())
		}
		slices.SortFunc(pairs, bytes.Compare)
		sets = append(sets, tlv(tagSet, pairs...))
	}
	return seq(sets...)
}

func (g generator) name(level int, leaf bool) distinguished {
	if leaf && g.oneIn(10) {
		return distinguished{}
	}

	words := func() string {
		return pick(g, "Example", "Example Trust Services", "Müller & Söhne", "Пример", "例え", `A, "B" + C=D; <E>\`,
			" padded  twice ", "#1", "line\nbreak\t", "no\u00a0break\u00a0",
			"*.under_score@", strings.Repeat("Very long ", 14))
	}

	// One part tells the levels apart. It is not always a common name.
	all := []attribute{g.attribute(pick(g, "2.5.4.3", "2.5.4.3", "2.5.4.3", "2.5.4.11"), fmt.Sprint(level, " ", words()))}
	if leaf && g.oneIn(2) {
		all[0] = g.attribute("2.5.4.3", "www.example.com")
	}

	for range g.IntN(6) {
		all = slices.Insert(all, g.IntN(len(all)+1), pick(g,
			g.attribute(pick(g, "2.5.4.7", "2.5.4.8", "2.5.4.10", "2.5.4.11", "2.5.4.11"), words()),
			g.attribute(pick(g, "2.5.4.3", "2.5.4.9", "2.5.4.97", "1.3.6.1.4.1.32473.7"), words()),
			pick(g, attribute{idDC, "example", tagIA5}, attribute{idEmail, "pki@example.com", tagIA5},
				attribute{"2.5.4.5", "0042", tagPrintable}, attribute{"2.5.4.6", "us", tagPrintable})))
	}

	n := distinguished{base: g.base}
	for at, a := range all {
		if last := len(n.parts) - 1; at > 0 && a.id != all[at-1].id && len(n.parts[last]) == 1 && g.oneIn(5) {
			n.parts[last] = append(n.parts[last], a)
		} else {
			n.parts = append(n.parts, []attribute{a})
		}
	}
	return n
}

// respell returns the same name with other string types.
func (g generator) respell(n distinguished) distinguished {
	other := distinguished{base: n.base}
	for _, part := range n.parts {
		part = slices.Clone(part)
		for at, a := range part {
			if !slices.Contains([]string{idDC, idEmail, "2.5.4.5", "2.5.4.6"}, a.id) {
				part[at] = g.attribute(a.id, a.text)
			}
		}
		other.parts = append(other.parts, part)
	}
	return other
}

// Extensions.

func email(s string) []byte     { return text(tagImplicit|1, s) }
func host(s string) []byte      { return text(tagImplicit|2, s) }
func directory(n []byte) []byte { return tlv(tagExplicit|4, n) }
func uri(s string) []byte       { return text(tagImplicit|6, s) }
func address(b ...byte) []byte  { return tlv(tagImplicit|7, b) }
func principal(s string) []byte {
	return tlv(tagExplicit, oid("1.3.6.1.4.1.311.20.2.3"), tlv(tagExplicit, text(tagUTF8, s)))
}
func purpose(n int) []byte { return oid(fmt.Sprint("1.3.6.1.5.5.7.3.", n)) }

// extensions returns those of c, which has a number of levels below it. All names are within all name constraints.
func (g generator) extensions(c, issuer certificate, level, below int) (list []extension) {
	add := func(id string, critical bool, value []byte) {
		list = append(list, extension{id, critical, string(value)})
	}

	yes := tlv(tagBoolean, []byte{0xff})
	ca := below > 0
	if ca {
		add("2.5.29.19", !g.oneIn(4), pick(g, seq(yes), seq(yes, number(below-1)), seq(yes, number(below+g.IntN(20)))))
	} else if g.oneIn(2) {
		add("2.5.29.19", g.oneIn(2), seq())
	}

	usage := pick(g, []byte{7, 0x80}, []byte{6, 0xc0}, []byte{3, 0xa8})
	if !g.oneIn(4) {
		if ca {
			usage = pick(g, []byte{1, 0x06}, []byte{1, 0x86}, []byte{2, 0x04}, []byte{0, 0xc6})
		}
		add("2.5.29.15", g.oneIn(2), tlv(tagBits, usage))
	}

	if !ca || g.oneIn(5) { // NSS is asked about a TLS client
		add("2.5.29.37", !ca && g.oneIn(4), seq(append(g.subset(purpose(1), purpose(3), purpose(4), oid("1.3.6.1.4.1.32473.3")), purpose(2))...))
	}
	if g.rollover || !g.oneIn(5) {
		add(idKeyID, false, tlv(tagOctets, []byte{byte(level)}, g.bytes(pick(g, 0, 7, 19, 19, 31, 63))))
	}
	if level == 0 {
		issuer.extensions = list
	}

	var authority [][]byte
	if id := issuer.value(idKeyID); id != nil && (g.rollover || !g.oneIn(5)) {
		authority = append(authority, tlv(tagImplicit, inside(id)))
	} else if id == nil && g.rarely(2) { // computed from the key
		sum := sha1.Sum(inside(children(issuer.key)[1])[1:])
		authority = append(authority, tlv(tagImplicit, sum[:]))
	}

	if g.oneIn(3) {
		authority = append(authority, tlv(tagExplicit|1, directory(issuer.issuer)), tlv(tagImplicit|2, inside(issuer.serial)))
	}
	if len(authority) > 0 && (level > 0 || g.oneIn(2)) {
		add(idAuthority, false, seq(authority...))
	}

	// Without alternative names, GnuTLS compares the common name with the constraints, also that of a CA.
	if empty := len(inside(c.subject)) == 0; empty || (g.constrained && !g.rarely(2)) || (!ca && !g.oneIn(5)) || g.oneIn(6) {
		names := g.subset(host("*.Web.Example.COM"), host("www.example.com"), address(10, 1, 2, 3),
			address(append([]byte{0xfd}, make([]byte, 15)...)...), email("Admin@example.com"))
		if g.oneIn(4) { // GnuTLS rejects them under name constraints
			names = append(names, uri("https://id.example.com/a?b=c,d"), directory(seq(g.base, tlv(tagSet, g.attribute("2.5.4.3", "Alias").der()))))
		}
		if g.rarely(3) {
			names = append(names, principal("admin@example.com"), tlv(tagImplicit|8, inside(oid("1.3.6.1.4.1.32473.8"))))
		}
		add("2.5.29.17", empty || g.oneIn(8), seq(append(names, host("www.example.com"))...))
	}

	if ca && g.oneIn(3) {
		add("2.5.29.30", !g.oneIn(3), g.nameConstraints())
	}

	if g.oneIn(2) {
		statement := seq(oid("1.3.6.1.5.5.7.2.1"), text(tagIA5, "http://pki.invalid/cps"))
		notice := seq(oid("1.3.6.1.5.5.7.2.2"), seq(seq(text(tagUTF8, "Example"), seq(number(1))), text(tagUTF8, "Nur für Tests")))
		add("2.5.29.32", g.rarely(4), seq(g.subset(seq(oid("2.5.29.32.0")), seq(oid("2.23.140.1.2.1")),
			seq(oid("1.3.6.1.4.1.32473.1"), seq(g.subset(statement, notice)...)))...))
	}

	point := func(names ...[]byte) []byte { return tlv(tagExplicit, tlv(tagExplicit, names...)) }
	if g.oneIn(2) {
		add("2.5.29.31", false, seq(g.subset(seq(point(uri("http://pki.invalid/ca.crl"))),
			seq(point(uri("ldap:///CN=Example CA,DC=invalid?certificateRevocationList"))),
			seq(point(uri("http://pki.invalid/a.crl"), directory(c.issuer))), seq(point(uri("http://pki.invalid/b.crl")), tlv(tagImplicit|1, []byte{6, 0x40})))...))
	}

	ocsp := oid("1.3.6.1.5.5.7.48.1")
	issuers := oid("1.3.6.1.5.5.7.48.2")
	if g.oneIn(2) {
		add("1.3.6.1.5.5.7.1.1", false, seq(g.subset(seq(ocsp, uri("http://ocsp.invalid")),
			seq(issuers, uri("http://pki.invalid/ca.cer")), seq(issuers, uri(`file://\\pki\CA Files\ca.crt`)), seq(issuers, directory(c.issuer)))...))
	}
	if g.oneIn(3) {
		add(idTimestamps, false, tlv(tagOctets, []byte{0, 53, 0, 51, 0}, g.bytes(40), []byte{0, 0, 4, 3, 0, 4}, g.bytes(4)))
	}

	for _, e := range []extension{
		{"2.5.29.18", false, string(seq(uri("http://pki.invalid/")))},
		{"2.16.840.1.113730.1.13", false, string(text(tagIA5, "Generated Certificate"))},
		{"1.3.6.1.4.1.311.21.1", false, string(number(0))},
		{"1.3.6.1.4.1.32473.9", g.rarely(4), string(g.bytes(1 + g.IntN(300)))},
	} {
		if g.oneIn(4) {
			list = append(list, e)
		}
	}

	if g.rarely(8) {
		add("2.25.329800735698586629295641978511506172918", false, tlv(tagNull))
	}
	if ca && g.rarely(6) {
		add("2.5.29.36", g.oneIn(2), seq(tlv(tagImplicit|1, []byte{0})))
		add("2.5.29.54", true, number(5))
	}
	g.Shuffle(len(list), func(a, b int) { list[a], list[b] = list[b], list[a] })
	return list
}

func (g generator) nameConstraints() []byte {
	subtrees := func(tag byte, names [][]byte) []byte {
		for at, name := range names {
			names[at] = seq(name)
		}
		return tlv(tag, names...)
	}

	permitted := g.subset(host(pick(g, "example.com", "EXAMPLE.com", "com")), email("example.com"), uri(".example.com"), directory(seq(g.base)))
	if g.oneIn(2) {
		permitted = append(permitted, address(10, 0, 0, 0, 255, 0, 0, 0), address(slices.Concat([]byte{0xfc}, make([]byte, 15), []byte{0xfe}, make([]byte, 15))...))
	}

	excluded := g.subset(host("bad.example.com"), host(".example.org"), email("nobody@example.com"), email(".example.org"),
		uri("bad.example.com"), address(192, 0, 2, 0, 255, 255, 255, 0))
	if g.rarely(2) { // GnuTLS then rejects all certificates below
		excluded = append(excluded, directory(seq(g.base, tlv(tagSet, g.attribute("2.5.4.11", "Excluded").der()))))
	}
	if g.rarely(3) {
		excluded = append(excluded, principal("@example.org"))
	}
	both := [][]byte{subtrees(tagExplicit, permitted), subtrees(tagExplicit|1, excluded)}
	return seq(pick(g, both, both[:1], both[1:])...)
}
