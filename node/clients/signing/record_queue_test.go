package signing

import (
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"go.etcd.io/bbolt"
)

// signTogether requests n signatures, whose records all wait for the same write. It returns how many were refused, by status.
func (s *fragileSite) signTogether(t *testing.T, c Credential, n int) map[int]int {
	s.records.writing <- struct{}{}
	refusals := make([]*Error, n)
	var requests sync.WaitGroup
	for i := range n {
		requests.Go(func() { refusals[i] = s.sign(t, c) })
	}

	await.Until(t, time.Minute, "all records wait", func() bool {
		s.records.mu.Lock()
		defer s.records.mu.Unlock()
		return len(s.records.queue) == n
	})
	<-s.records.writing
	requests.Wait()

	refused := map[int]int{}
	for _, refusal := range refusals {
		if refusal != nil {
			refused[refusal.Status]++
		}
	}
	return refused
}

func TestRecordsShareOneWrite(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	c := s.client(t, NewClient{Name: "build", Record: true})
	if refused := s.signTogether(t, c, 6); len(refused) > 0 || s.writes.Load() != 1 || s.Undelivered() != 6 {
		t.Errorf("%d records in %d writes, and the refusals %v", s.Undelivered(), s.writes.Load(), refused)
	}

	s.fault = func(func() error) error { return errors.New("no space left") }
	if refused := s.signTogether(t, c, 6); refused[http.StatusServiceUnavailable] != 6 {
		t.Errorf("with a full disk, the refusals are %v", refused)
	}
	s.fault = nil
	s.retryRecords()

	used := allowance{}.on(s.now)
	used.Clients = map[string]int{"build": model.MaxClientRecords - 2}
	if err := s.h.Store.UpdateUses(func(b *bbolt.Bucket) error { return putJSON(b, allowanceKey, used) }); err != nil {
		t.Fatal(err)
	}
	if refused := s.signTogether(t, c, 6); len(refused) != 1 || refused[http.StatusTooManyRequests] != 4 {
		t.Errorf("two uses before the limit, the refusals are %v", refused)
	}

	s.report(t.Context(), true)
	if uses, limits := s.entriesOf(model.ActUse), s.entriesOf(model.ActUseLimit); len(uses) != 8 || len(limits) != 1 {
		t.Errorf("the audit log has %d uses and %d limits", len(uses), len(limits))
	}
}

// TestPanicReleasesNoResult has the store panic, as it does on a damaged page. The server recovers from that.
func TestPanicReleasesNoResult(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	s.client(t, NewClient{Name: "build", Record: true})
	use := operation{}.record(s.h.State().Clients["build"], model.Held{Fingerprint: "ab"}, s.now)
	other := s.records.join(use)

	s.fault = func(write func() error) error { panic(write()) }
	defer func() {
		if recover() == nil || other.refusal == nil {
			t.Errorf("the other use of that write is refused with %v", other.refusal)
		}
	}()
	s.record(use)
}

func TestRecordsGatherDuringADelivery(t *testing.T) {
	t.Parallel()
	s := newFragileSite(t)
	c := s.client(t, NewClient{Name: "build", Record: true})
	s.signTogether(t, c, model.MaxUseItems+1)

	before := s.h.State().Index
	s.fault = func(write func() error) error { // a further use after each command
		fault := s.fault
		s.fault = nil
		s.sign(t, c)
		s.fault = fault
		return write()
	}
	s.deliver(t.Context())

	if commands := s.h.State().Index - before; commands != 2 || s.Undelivered() != 1 {
		t.Errorf("%d commands, and %d records wait", commands, s.Undelivered())
	}
}
