package bench

import (
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/miekg/pkcs11"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

var console = callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "bench"})

const code = "benchmark code"

// BenchmarkSync makes and imports packages between two nodes, beside the bare calls on tokens of the same
// two SoftHSMs: C_WrapKey for each key on the source, C_UnwrapKey to the token for each key on the
// receiver. Import includes everything from the click to the signed receipt: verifying and opening the
// package, journal, unwrapping, two proofs and the public key object for each key.
func BenchmarkSync(b *testing.B) {
	c := newCluster(b, 2)
	for _, kind := range []string{"P-256", "RSA-2048"} {
		for _, n := range []int{100, 1000} {
			b.Run(fmt.Sprintf("%s/%d", kind, n), func(b *testing.B) {
				for i := range b.N {
					c.measure(b, kind, n, i)
				}
			})
		}
	}
}

// A benchCluster is some nodes, and their SoftHSMs as a bare program uses them.
type benchCluster struct {
	nodes  []*node.Member
	bare   []*Bare
	primes []*big.Int
}

func newCluster(b *testing.B, nodes int) *benchCluster { return newClusterWith(b, nodes, "") }

// newClusterWith gives each node a copy of the tokens in a directory, unless that is empty.
func newClusterWith(b *testing.B, nodes int, tokens string) *benchCluster {
	c := &benchCluster{}
	for i := range nodes {
		dir := b.TempDir()
		soft := hsmtest.SoftHSM(b, dir)
		if tokens != "" {
			if err := os.CopyFS(filepath.Join(dir, "tokens"), os.DirFS(tokens)); err != nil {
				b.Fatal(err)
			}
		}
		address := free(b)
		n, err := node.Open(b.Context(), node.Config{

			Name: fmt.Sprintf("node%d", i+1), Dir: filepath.Join(dir, "data"), Version: "bench", PeerListen: address, PeerAddress: address, WebURL: "https://" + free(b),
			Modules: []node.ModuleConfig{{Name: "softhsm", Path: soft.Path, Env: soft.Env}},
		})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(n.Close)
		c.join(b, n)
		if i > 0 && tokens != "" { // one program is enough, and each takes seconds to load a full token
			continue
		}
		bare, err := OpenBare(soft.Path, soft.Env["SOFTHSM2_CONF"], dir)
		if err != nil {
			b.Fatal(err)
		}
		c.bare = append(c.bare, bare)
	}
	return c
}

func (c *benchCluster) join(b *testing.B, n *node.Node) {
	if len(c.nodes) == 0 {
		if _, err := n.Found(b.Context(), console, "bench"); err != nil {
			b.Fatal(err)
		}
	} else {
		inv, err := c.nodes[0].Invite(b.Context(), console, n.Name(), time.Hour)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := n.Join(b.Context(), inv.Address, inv.Fingerprint, inv.Code); err != nil {
			b.Fatal(err)
		}
	}
	m, err := n.Member()
	if err != nil {
		b.Fatal(err)
	}
	c.nodes = append(c.nodes, m)
}

func free(b *testing.B) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	return ln.Addr().String()
}

// A filled slot has keys on node1 and none on node2.
type filled struct {
	label   string
	source  *Token
	keys    []pkcs11.ObjectHandle
	keyType uint
}

// fill creates a slot with n keys. Both nodes get a second token, for the floor.
func (c *benchCluster) fill(b *testing.B, label, kind string, n int) filled {
	for _, m := range c.nodes {
		for _, l := range []string{label, label + " bare"} {
			if err := m.Slots.Create(b.Context(), console, slots.NewSlot{Label: l, Mode: model.Manual, Code: []byte(code)}); err != nil {
				b.Fatal(err)
			}
		}
	}
	c.reopen(b)
	f := filled{label: label, source: c.token(b, 0, label)}
	f.keys, f.keyType = c.makeKeys(b, f.source, kind, n)
	return f
}

// wrap is the floor of an export.
func (f filled) wrap(b *testing.B) ([][]byte, time.Duration) {
	began := time.Now()
	blobs, err := f.source.Wrap(f.keys)
	if err != nil {
		b.Fatal(err)
	}
	return blobs, time.Since(began)
}

// export creates a package with all keys for node2, and returns its digest.
func (c *benchCluster) export(b *testing.B, f filled) (string, time.Duration) {
	c.settle(b, f.label, len(f.keys))
	began := time.Now()
	build := c.finish(b, c.nodes[0])(c.nodes[0].Sync.Build(b.Context(), console, f.label, []string{"node2"}))
	return build.Result, time.Since(began)
}

// deliver imports a package with n keys on node2, and returns the size of its file.
func (c *benchCluster) deliver(b *testing.B, digest string, n int) (int64, time.Duration) {
	s, err := c.nodes[0].Sync.Get(digest)
	if err != nil {
		b.Fatal(err)
	}
	f, err := c.nodes[0].Sync.File(s)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	began := time.Now()
	staged, err := c.nodes[1].Sync.Stage(b.Context(), console.Actor, f)
	if err != nil {
		b.Fatal(err)
	}
	imported := c.finish(b, c.nodes[1])(c.nodes[1].Sync.Import(b.Context(), console, staged.SHA256))
	took := time.Since(began)
	if r := imported.Report; r.Imported != n || !r.Receipt {
		b.Fatalf("%d of %d keys were imported, receipt %v", r.Imported, n, r.Receipt)
	}
	return s.Size, took
}

// measure runs the floor and the product on fresh tokens, one after the other, and reports both. It returns the times
// of the import.
func (c *benchCluster) measure(b *testing.B, kind string, n, round int) (product, floor time.Duration) {
	b.StopTimer()
	f := c.fill(b, fmt.Sprintf("%s %d/%d", kind, n, round), kind, n)
	blobs, floorExport := f.wrap(b)
	target := c.token(b, 1, f.label+" bare")
	began := time.Now()
	if err := target.Unwrap(blobs, f.keyType); err != nil {
		b.Fatal(err)
	}
	floorImport := time.Since(began)

	digest, export := c.export(b, f)
	size, took := c.deliver(b, digest, n)
	per := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 / float64(n) }
	b.ReportMetric(0, "ns/op") // means nothing here
	b.ReportMetric(per(floorExport), "ms/key-C_WrapKey")
	b.ReportMetric(per(export), "ms/key-export")
	b.ReportMetric(float64(export)/float64(floorExport), "ratio-export")
	b.ReportMetric(per(floorImport), "ms/key-C_UnwrapKey")
	b.ReportMetric(per(took), "ms/key-import")
	b.ReportMetric(float64(took)/float64(floorImport), "ratio-import")
	b.ReportMetric(float64(size)/float64(n), "B/key-file")
	return took, floorImport
}

// reopen makes the bare programs see tokens that were made after they loaded SoftHSM.
func (c *benchCluster) reopen(b *testing.B) {
	for _, x := range c.bare {
		if err := x.Reload(); err != nil {
			b.Fatal(err)
		}
	}
}

func (c *benchCluster) token(b *testing.B, i int, label string) *Token {
	t, err := c.bare[i].Open(label, code)
	if err != nil {
		b.Fatal(err)
	}
	return t
}

// settle waits until the source has told the cluster of all its keys, and the others can receive.
func (c *benchCluster) settle(b *testing.B, label string, n int) {
	for {
		s, changed := c.nodes[0].Cluster.Watch()
		ready := s.Keys[label]["node1"].List().Len() == n
		for _, m := range c.nodes {
			ready = ready && s.Slots[label].Seats[m.Name()].Receiver != "" && !s.Keys[label][m.Name()].Reported.IsZero()
		}
		if ready {
			return
		}
		select {
		case <-changed:
		case <-time.After(time.Minute):
			b.Fatal("the source does not list its keys")
		}
	}
}

func (c *benchCluster) finish(b *testing.B, m *node.Member) func(*acts.Job, error) acts.Job {
	return func(job *acts.Job, err error) acts.Job {
		if err != nil {
			b.Fatal(err)
		}
		done, err := m.Jobs.Wait(b.Context(), job)
		if err != nil {
			b.Fatal(err)
		}
		return done
	}
}

// makeKeys puts n different keys on a token.
func (c *benchCluster) makeKeys(b *testing.B, t *Token, kind string, n int) (keys []pkcs11.ObjectHandle, keyType uint) {
	var rsaKeys []*rsa.PrivateKey
	if keyType = pkcs11.CKK_EC; kind == "RSA-2048" {
		keyType, rsaKeys = pkcs11.CKK_RSA, c.rsaKeys(b, n)
	}
	for i := range n {
		id, label := fmt.Appendf(nil, "key %04d", i), fmt.Sprintf("key %04d", i)
		var k pkcs11.ObjectHandle
		var err error
		if rsaKeys != nil {
			k, err = t.CreateRSA(rsaKeys[i], id, label)
		} else {
			k, err = t.FillEC(id, label)
		}
		if err != nil {
			b.Fatal(err)
		}
		keys = append(keys, k)
	}
	return keys, keyType
}

// rsaKeys makes n different RSA keys in seconds instead of minutes: every pair of a few primes is one.
func (c *benchCluster) rsaKeys(b *testing.B, n int) []*rsa.PrivateKey {
	for len(c.primes)*(len(c.primes)-1)/2 < n {
		p, err := rand.Prime(rand.Reader, 1024)
		if err != nil {
			b.Fatal(err)
		}
		c.primes = append(c.primes, p)
	}
	one, e := big.NewInt(1), big.NewInt(65537)
	var keys []*rsa.PrivateKey
	for i, p := range c.primes {
		for _, q := range c.primes[:i] {
			phi := new(big.Int).Mul(new(big.Int).Sub(p, one), new(big.Int).Sub(q, one))
			d := new(big.Int).ModInverse(e, phi)
			modulus := new(big.Int).Mul(p, q)
			if d == nil || modulus.BitLen() != 2048 {
				continue
			}
			k := &rsa.PrivateKey{PublicKey: rsa.PublicKey{N: modulus, E: 65537}, D: d, Primes: []*big.Int{p, q}}
			k.Precompute()
			if keys = append(keys, k); len(keys) == n {
				return keys
			}
		}
	}
	b.Fatalf("only %d of %d RSA keys", len(keys), n)
	return nil
}
