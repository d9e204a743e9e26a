package hsm_test

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

// The device allows two sessions. One keeps the login, and an import has the other.
func TestWorkWaitsForASession(t *testing.T) {
	t.Parallel()
	source := newRemote(t, 1)
	r := newRemote(t, 0)
	to := newReceiver(t, r.Token)
	key := generate(t, r.Token, hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign}, 1)
	envelope, _ := send(t, source.Token, to, objects(t, source.Token).Keys...)
	r.Limit(2, false)

	for name, work := range map[string]func() error{
		"signing": func() error {
			_, err := r.Prove(key, challenge)
			return err
		},
		"listing": func() error {
			_, err := r.Objects(t.Context(), 0, true)
			return err
		},
	} {
		imp, err := r.Import(t.Context(), envelope)
		if err != nil {
			t.Fatal(err)
		}

		r.Take()
		ended := make(chan error, 1)
		go func() { ended <- work() }()
		for refused := 0; refused < 3; refused += r.Take().Refused {
			select {
			case err := <-ended:
				t.Fatalf("%s has not waited: %v", name, err)
			case <-time.After(10 * time.Millisecond):
			}
		}

		imp.Close()
		if err := <-ended; err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
