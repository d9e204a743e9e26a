package custody

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestWhoIsMeantByAHolder(t *testing.T) {
	t.Parallel()
	zoe := model.BackupCard{Point: []byte{1}, Holder: "Zoë Weiß"}
	bob := model.BackupCard{Point: []byte{2}, Holder: "Bob"}
	twin := model.BackupCard{Point: []byte{3}, Holder: "bob"}
	cards := model.BackupCards{Known: []model.BackupCard{zoe, bob, twin}}

	for _, c := range []struct {
		entered string
		point   []byte
		want    Holder
	}{
		{" zoë \u00a0weiß ", nil, Holder{zoe.Holder, []string{zoe.Check()}}},
		{"Zoe\u0308 Weiß", nil, Holder{zoe.Holder, []string{zoe.Check()}}},
		{"ZOË WEISS", nil, Holder{zoe.Holder, []string{zoe.Check()}}},
		{"Zoë\u200b Weiß", nil, Holder{zoe.Holder, []string{zoe.Check()}}},
		{"Zoë", nil, Holder{Name: "Zoë"}},
		{"Zoë  Weiß (Oslo)", nil, Holder{Name: "Zoë Weiß (Oslo)"}},
		{"Zoë Weiss", zoe.Point, Holder{Name: "Zoë Weiss"}},
		{"Bob", nil, Holder{"Bob", []string{bob.Check(), twin.Check()}}},
		{"bob", nil, Holder{"bob", []string{bob.Check(), twin.Check()}}},
	} {
		got, err := FindHolder(cards, c.entered, c.point)
		if err != nil || got.Name != c.want.Name || !slices.Equal(got.Cards, c.want.Cards) {
			t.Errorf("%q: got %q, %v; want %q", c.entered, got, err, c.want)
		}
	}

	for _, entered := range []string{"", " \u200b", bob.Check()} {
		_, err := FindHolder(cards, entered, nil)
		wantError(t, entered, err, "name the person who has the card")
	}
}
