package bench

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/miekg/pkcs11"
)

// sizes are numbers of objects on a token, each with the pause before a new key.
var sizes = []struct {
	objects int
	rest    time.Duration
}{{100, time.Second}, {1000, 2 * time.Second}, {5000, 4 * time.Second}}

const besideTurns = 7

// BenchmarkBeside measures commits, new keys and export on real daemons of this program and of an older one, which take turns.
// KEYFERRY_OLD is the path of that program, in a directory with the name of its commit.
func BenchmarkBeside(b *testing.B) {
	program := os.Getenv("KEYFERRY_OLD")
	if program == "" {
		b.Fatal("KEYFERRY_OLD names no older program: run make bench-beside OLD=COMMIT")
	}

	name := "keyferry-" + filepath.Base(filepath.Dir(program))
	t := newTable("New keys and export", fmt.Sprintf("`make bench-beside`: real daemons of this commit and of an older one, `%s`, with SoftHSM2 and "+
		"P-256 key pairs of two objects each. They take turns. "+
		"A program creates a key on one node, and another tries every 5 ms to find it on a second node and to sign "+
		"with it. An export includes reading all keys again. The ratios are to the older program, and to the floor.", name))
	sides := [2]*side{newSide(b, newFleet(b)), newSide(b, fleetOf(b, program))}

	add := func(what string, took [2][]time.Duration, calls string, floor time.Duration) {
		now := medianOf(took[0])
		then := medianOf(took[1])
		t.add(what, fmt.Sprintf("median %s, worst %s of %d", ms(now), ms(slices.Max(took[0])), besideTurns),
			fmt.Sprintf("%s: median %s, worst %s; %s: %s", name, ms(then), ms(slices.Max(took[1])), calls, ms(floor)),
			fmt.Sprintf("%.2f; %.1f", now.Seconds()/then.Seconds(), now.Seconds()/floor.Seconds()))
	}

	for _, clients := range []int{1, 8} {
		l := commitsInTurns(b, sides, clients)
		t.add(fmt.Sprintf("commits through the leader's API, %d at a time", clients), l[0].String(), name+": "+l[1].String(),
			fmt.Sprintf("%.2f", l[0].median().Seconds()/l[1].median().Seconds()))
	}

	for _, size := range sizes {
		took, floor := newKeys(b, sides, size.objects, size.rest)
		add(fmt.Sprintf("%d objects: from a new key to its first signature on another node", size.objects), took, "find a key and sign", floor)
	}

	took, floor := exports(b, sides)
	add("export of 1,000 keys, from the request to the recorded package", took, "`C_WrapKey` for each key", floor)
	t.save(b)
}

// commitsInTurns measures audited changes. The turns are short, so that both sides see the same noise.
func commitsInTurns(b *testing.B, sides [2]*side, clients int) (l [2]load) {
	for range 40 {
		for i, s := range sides {
			leader, _ := s.settled(b)
			l[i].run(b, clients, 250*time.Millisecond, func(client int) error { return leader.put(b.Context(), fmt.Sprint("bench-", client)) })
		}
	}
	return l
}

// newKeys measures how soon single keys can be used on the second node.
func newKeys(b *testing.B, sides [2]*side, objects int, rest time.Duration) (took [2][]time.Duration, floor time.Duration) {
	full := newStock(b, fmt.Sprint("size-", objects), objects/2)
	var makers, users [2]*Token
	for i, s := range sides {
		makers[i] = s.take(b, 0, full)
		users[i] = s.take(b, 1, full)
		s.ask(b, 0, http.MethodPut, "/slots/"+full.label+"/sync", api.SetSyncPolicyRequest{Mode: new(model.Automatic)}, nil)
		travel(b, makers[i], users[i], []byte("first")) // it arrives once both nodes have read their tokens
	}

	floor = fastest(b, func() error {
		_, err := users[0].Sign([]byte("key 0000"), make([]byte, 32))
		return err
	})

	for turn := range besideTurns {
		for i := range sides {
			time.Sleep(rest)
			took[i] = append(took[i], travel(b, makers[i], users[i], fmt.Appendf(nil, "new %d", turn)))
		}
	}
	return took, floor
}

// exports creates the same package several times, in turn with the bare calls.
func exports(b *testing.B, sides [2]*side) (took [2][]time.Duration, floor time.Duration) {
	const label, keys = "export", 1000
	full := newStock(b, label, keys)
	empty := newStock(b, label, 0)
	var source *Token
	for _, s := range sides {
		source = s.take(b, 0, full)
		s.take(b, 1, empty)
		for late := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) { // until the second node can receive
			if err := s.export(b, label, keys); err == nil {
				break
			} else if time.Now().After(late) {
				b.Fatal(err)
			}
		}
	}

	handles := privateKeys(b, source, keys)
	time.Sleep(3 * time.Second) // the nodes read new objects once more
	var floors []time.Duration
	for range besideTurns {
		_, floor := filled{source: source, keys: handles}.wrap(b)
		floors = append(floors, floor)
		for i, s := range sides {
			began := time.Now()
			if err := s.export(b, label, keys); err != nil {
				b.Fatal(err)
			}
			took[i] = append(took[i], time.Since(began))
		}
	}

	return took, medianOf(floors)
}

// privateKeys returns the n keys that a token was filled with.
func privateKeys(b *testing.B, t *Token, n int) []pkcs11.ObjectHandle {
	ctx := t.bare.ctx
	if err := ctx.FindObjectsInit(t.s, []*pkcs11.Attribute{attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), attr(pkcs11.CKA_EXTRACTABLE, true)}); err != nil {
		b.Fatal(err)
	}
	defer ctx.FindObjectsFinal(t.s)
	keys, _, err := ctx.FindObjects(t.s, n+1)
	if err != nil || len(keys) != n {
		b.Fatalf("%d of %d keys: %v", len(keys), n, err)
	}
	return keys
}

// A side is the daemons of one program, and the SoftHSMs of the first two as a bare program uses them.
type side struct {
	*fleet
	programs benchCluster
}

func newSide(b *testing.B, f *fleet) *side {
	s := &side{fleet: f}
	s.startAll(b)
	for i := range 2 {
		bare, err := OpenBare(hsmtest.SoftHSMLibrary(b), filepath.Join(s.folder(i), "softhsm2.conf"), b.TempDir())
		if err != nil {
			b.Fatal(err)
		}
		s.programs.bare = append(s.programs.bare, bare)
	}
	return s
}

func (s *side) folder(i int) string { return filepath.Dir(s.daemons[i].conf) }

func (s *side) ask(b *testing.B, i int, method, path string, in, out any) {
	b.Helper()
	if err := s.daemons[i].ask(b.Context(), method, path, in, out); err != nil {
		b.Fatal(err)
	}
}

// take gives a node a slot with a copy of a token, and opens that for a bare program.
func (s *side) take(b *testing.B, i int, from stock) *Token {
	from.copyTo(b, filepath.Join(s.folder(i), "tokens"))
	check(b, s.daemons[i].createSlot(b.Context(), from.slot()))
	if err := s.programs.bare[i].Reload(); err != nil {
		b.Fatal(err)
	}
	return s.programs.token(b, i, from.label)
}

// export creates a package with all keys for the second node.
func (s *side) export(b *testing.B, slot string, keys int) error {
	var job acts.Job
	order := struct {
		Slot string   `json:"slot"`
		To   []string `json:"to"`
	}{slot, []string{s.daemons[1].name}}
	if err := s.daemons[0].ask(b.Context(), http.MethodPost, "/sync/packages", order, &job); err != nil {
		return err
	}
	s.ask(b, 0, http.MethodGet, "/jobs/"+job.ID+"?wait=60", nil, &job)
	if job.State != acts.JobDone || job.Done != keys {
		return fmt.Errorf("the export is %s after %d of %d keys: %s", job.State, job.Done, keys, job.Error)
	}
	return nil
}
