package issuing

import (
	"context"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestTasks follows certificates of other lengths until long after their end.
func TestTasks(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	look := func() {
		t.Helper()
		o, err := token.Objects(context.Background(), 0, true)
		if err != nil {
			t.Fatal(err)
		}
		i.Saw("CA", o)
	}

	day := 24 * time.Hour
	for _, c := range []struct {
		label   string
		use     string
		days    int
		in, out time.Duration // no task yet, and one
	}{{"root", ForCA, 3650, 3460 * day, 3480 * day}, {"server", ForTLS, 397, 360 * day, 370 * day}, {"short", ForTLS, 47, 30 * day, 33 * day}} {
		key := i.made(t, NewKey{Label: c.label})
		look()
		if tasks := i.Tasks("CA"); len(tasks) != 1 || !tasks[0].Ends.IsZero() || tasks[0].Label != c.label {
			t.Fatalf("%s has no certificate, and the tasks are %+v", c.label, tasks)
		}
		if err := i.Issue(t.Context(), nodetest.Console,
			"CA", key, CertifyRequest{CertificateSpec: CertificateSpec{Use: c.use, Name: c.label, Hosts: []string{"a.example"}, Days: c.days}}); err != nil {
			t.Fatal(err)
		}

		look()
		now := i.h.Now
		for after, want := range map[time.Duration]int{0: 0, c.in: 0, c.out: 1, time.Duration(c.days+5) * day: 1, time.Duration(c.days+40) * day: 0} {
			i.h.Now = func() time.Time { return now().Add(after) }
			if tasks := i.Tasks("CA"); len(tasks) != want {
				t.Errorf("%s after %s: %+v", c.label, after, tasks)
			}
		}

		i.h.Now = now
		o, err := token.Objects(t.Context(), 0, true)
		if err != nil {
			t.Fatal(err)
		}
		if cas := i.CAs("CA"); (len(cas) == 1) != (c.use == ForCA) {
			t.Errorf("%s: CAs %+v", c.label, cas)
		}
		if _, err := token.DestroyKeys(t.Context(), []hsm.Key{o.Keys[0]}); err != nil {
			t.Fatal(err)
		}
	}
}
