package picture

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	fine    = words.Mark{Tone: words.OK, Icon: "ok", Word: "Active"}
	stored  = words.Mark{Tone: words.Mute, Icon: "check", Word: "Stored"}
	unknown = words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Unknown"}
	failed  = words.Mark{Tone: words.Bad, Icon: "bad", Word: "Failed"}
	wordy   = words.Mark{Tone: words.Warn, Icon: "warn", Word: "Slot closed on node1, node2 and node3"}
)

func randomThing(r *rand.Rand, kind string, i int) Thing {
	names := []string{"", "ca", "Issuing-CA-for-machines-", strings.Repeat("W", 64), "根证书颁发机构的密钥", "a\u202e\nb"}
	marks := []words.Mark{fine, fine, unknown, failed, wordy}
	return Thing{
		Name:   fmt.Sprint(names[r.IntN(len(names))], i),
		Detail: names[r.IntN(len(names))],
		Path:   fmt.Sprintf("/%s/%d", kind, i),
		Mark:   marks[r.IntN(len(marks))],
	}
}

func randomCluster(r *rand.Rand) (c Cluster) {
	for i := range r.IntN(MaxSlots + 1) {
		slot := randomThing(r, "slot", i)
		c.Slots = append(c.Slots, Thing{Name: slot.Name, Path: slot.Path})
	}

	for i := range 1 + r.IntN(MaxNodes) {
		n := Node{Thing: randomThing(r, "node", i), Here: i == 0}
		hsms := []Thing{randomThing(r, "hsm", 0), randomThing(r, "hsm", 1), randomThing(r, "hsm", 2)}[:1+r.IntN(3)]
		for j, slot := range c.Slots {
			if r.IntN(5) > 0 {
				t := Token{Thing: randomThing(r, fmt.Sprint("token", i), j), HSM: hsms[r.IntN(len(hsms))]}
				t.Name = slot.Name
				n.Tokens = append(n.Tokens, t)
			}
		}
		c.Nodes = append(c.Nodes, n)
	}

	for i := range r.IntN(2 * maxPrograms) {
		p := Program{Thing: randomThing(r, "program", i)}
		for _, j := range r.Perm(len(c.Slots))[:min(len(c.Slots), r.IntN(4))] {
			p.Slots = append(p.Slots, c.Slots[j].Name)
		}
		c.Programs = append(c.Programs, p)
	}

	for i := range r.IntN(2 * maxDestinations) {
		c.Destinations = append(c.Destinations, Destination{randomThing(r, "destination", i), []string{c.Nodes[0].Name}})
	}
	return c
}

func overlap(a, b Rect) bool {
	return a.X < b.right() && b.X < a.right() && a.Y < b.bottom() && b.Y < a.bottom()
}

func inside(inner, outer Rect) bool {
	return inner.X >= outer.X && inner.Y >= outer.Y && inner.right() <= outer.right() && inner.bottom() <= outer.bottom()
}

func placeOf(t Text) Rect {
	size := smallSize
	if t.Class == "name" {
		size = nameSize
	}

	r := Rect{t.X, t.Y - size, textWidth(t.Value, size), size + 2}
	if t.Class == "detail" {
		r.X -= r.W
	}
	return r
}

// checkApart fails unless places are within an outer one, and none covers another.
func checkApart(t *testing.T, what string, places []Rect, outer Rect) {
	t.Helper()
	for i, a := range places {
		if !inside(a, outer) {
			t.Fatalf("%s: %v is outside of %v", what, a, outer)
		}
		if j := slices.IndexFunc(places[:i], func(b Rect) bool { return overlap(a, b) }); j >= 0 {
			t.Fatalf("%s: %v overlaps %v", what, a, places[j])
		}
	}
}

func checkDrawing(t *testing.T, d Drawing) {
	t.Helper()
	var places []Rect
	for _, b := range d.Boxes {
		places = append(places, b.Rect)
		var contents []Rect
		for _, i := range b.Icons {
			contents = append(contents, Rect{i.X, i.Y, iconSize, iconSize})
		}
		for _, text := range b.Texts {
			contents = append(contents, placeOf(text))
		}
		checkApart(t, d.Class+", "+b.Title, contents, b.Rect)
	}

	for _, caption := range d.Captions {
		places = append(places, placeOf(caption))
	}
	whole := Rect{0, 0, d.Width, d.Height}
	checkApart(t, d.Class, places, whole)

	for i, f := range d.Frames {
		for _, later := range d.Frames[i+1:] {
			if overlap(f.Rect, later.Rect) && !inside(later.Rect, f.Rect) {
				t.Fatalf("%s: the frame %v covers %v", d.Class, later, f)
			}
		}
		for _, p := range places {
			if !inside(f.Rect, whole) || (overlap(f.Rect, p) && !inside(p, f.Rect)) {
				t.Fatalf("%s: the frame %v is cut off, or cuts %v", d.Class, f, p)
			}
		}
	}
}

// checkTokens fails unless each token has a box, below that of its own HSM and in the same frame.
func checkTokens(t *testing.T, c Cluster, d Drawing) {
	t.Helper()
	for _, n := range c.Nodes {
		for _, token := range n.Tokens {
			i := slices.IndexFunc(d.Boxes, func(b Box) bool { return b.Path == token.Path })
			if i < 0 {
				t.Fatalf("%s: %s has no box", d.Class, token.Path)
			}

			framed := slices.ContainsFunc(d.Frames, func(f Frame) bool {
				return strings.HasPrefix(f.Class, "hsm") && inside(d.Boxes[i].Rect, f.Rect) &&
					slices.ContainsFunc(d.Boxes, func(b Box) bool { return b.Path == token.HSM.Path && inside(b.Rect, f.Rect) })
			})
			if !framed {
				t.Fatalf("%s: %s is not in the frame of %s", d.Class, token.Path, token.HSM.Path)
			}
		}
	}
}

func TestNothingOverlaps(t *testing.T) {
	r := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for range 300 {
		c := randomCluster(r)
		p := Draw(c)
		for _, d := range []Drawing{p.Wide, p.Narrow} {
			checkDrawing(t, d)
			checkTokens(t, c, d)
		}
	}
}

func titles(d Drawing) string {
	var list []string
	for _, b := range d.Boxes {
		list = append(list, b.Title)
	}
	return strings.Join(list, "\n")
}

func TestWhatIsDownIsNotLeftOut(t *testing.T) {
	c := Cluster{Nodes: []Node{{}}}
	for i := range 30 {
		c.Programs = append(c.Programs, Program{Thing: Thing{Name: fmt.Sprint("p", i), Mark: fine}})
	}

	c.Programs[29].Mark = failed
	if got := titles(Draw(c).Wide); !strings.Contains(got, "p29: Failed") || !strings.HasSuffix(got, "21 more programs") {
		t.Errorf("with one that has failed:\n%s", got)
	}

	for i := range maxPrograms {
		c.Programs[i].Mark = failed
	}
	if got := titles(Draw(c).Wide); !strings.HasSuffix(got, "21 more programs: Some need attention") {
		t.Errorf("with more that have failed than fit:\n%s", got)
	}
}

func TestHiddenSlotOfAProgram(t *testing.T) {
	p := Draw(Cluster{Nodes: []Node{{}}, Slots: []Thing{{Name: "tls"}}, Programs: []Program{{Thing{Name: "ejbca"}, []string{"isolated", "tls"}}}})
	if all := fmt.Sprint(p); strings.Contains(all, "isolated") || !strings.Contains(all, "Uses tls") {
		t.Errorf("the picture has %s", all)
	}
}

func TestWorst(t *testing.T) {
	for want, states := range map[string][]NodeState{
		"Unknown":           nil,
		"Stored":            {{"a", stored}, {"b", stored}},
		"Unknown on b":      {{"a", stored}, {"b", unknown}, {"c", fine}},
		"Failed on 2 nodes": {{"a", failed}, {"b", wordy}, {"c", failed}},
	} {
		if got := Worst(states, unknown).Word; got != want {
			t.Errorf("%v: got %q, want %q", states, got, want)
		}
	}
}

func TestShorten(t *testing.T) {
	got := shortenMiddle("Issuing-CA-for-machines-G2", nameSize, 100)
	if !strings.HasPrefix(got, "Issu") || !strings.HasSuffix(got, "-G2") || !strings.Contains(got, "…") {
		t.Errorf("a long name became %q", got)
	}
	if got := shortenMiddle("a\u202eb\xff", nameSize, 100); got != "a\ufffdb\ufffd" || !utf8.ValidString(got) {
		t.Errorf("an odd name became %q", got)
	}
}

func TestSpread(t *testing.T) {
	if got := spread([]int{0, 100, 100, 100, 200}, 10, 5); !slices.Equal(got, []int{5, 90, 100, 110, 200}) {
		t.Errorf("got %v", got)
	}
}
