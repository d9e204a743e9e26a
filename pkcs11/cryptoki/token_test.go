package cryptoki

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestOneLargePlaceForEachUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		token := New(nil, slog.New(slog.DiscardHandler))
		take := func(user uint32, want bool) func() {
			t.Helper()
			ctx, cancel := context.WithTimeout(p11client.WithUser(t.Context(), user), time.Second)
			defer cancel()

			leave, err := token.awaitLargePlace(ctx)
			if (err == nil) != want {
				t.Fatalf("user %d asks for a place: %v", user, err)
			}
			return leave
		}

		leaveFirst := take(1000, true)
		take(1000, false)
		leaveSecond := take(1001, true)
		take(1002, false)

		leaveFirst()
		take(1002, true)
		leaveSecond()
		take(1000, true)
	})
}

func TestSeedIsNoFailure(t *testing.T) {
	var log lockedBuffer
	slot := newMemorySlot()
	c := &call{Token: New(slot, slog.New(slog.NewTextHandler(&log, nil))), ctx: t.Context(), function: "C_SeedRandom"}
	c.fail(functions[c.function].run(c))

	if c.rv != pkcs11.CKR_RANDOM_SEED_NOT_SUPPORTED {
		t.Errorf("the answer is %s", nameOf(c.rv))
	}
	if recorded := slot.refusals.String() + log.String(); recorded != "" {
		t.Errorf("the answer is recorded as a failure: %s", recorded)
	}
}
