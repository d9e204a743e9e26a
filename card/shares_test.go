package card_test

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/card"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func anyRequest(card.Asked) bool { return true }

// giving returns a request for one share that a card has.
func giving(key *ecdh.PrivateKey, share []byte) card.Request {
	place := card.Place{Cluster: "c1", Slot: "root-ca", Split: "s1", Index: 2}
	point := key.PublicKey().Bytes()
	return card.Request{By: "anna", Until: time.Now().Add(time.Minute), Cards: [][]byte{point},
		Wanted: []card.Wanted{{Place: place, Copies: []card.Copy{must(place.Seal(point, share))}}}}
}

// atDesk answers a request as it arrives by mail.
func atDesk(a card.Asked, key ecdh.KeyExchanger) (card.Answer, error) {
	return must(card.ParseRequest([]byte(strings.ReplaceAll(a.Text(), "\n", " \r\n")))).Answer(key)
}

func TestGive(t *testing.T) {
	share := []byte("a share of the code")
	for _, curve := range []ecdh.Curve{ecdh.P256(), ecdh.P384(), ecdh.P521()} {
		var desk card.Desk
		key := must(curve.GenerateKey(rand.Reader))
		asked := must(desk.Give(giving(key, share), time.Now()))
		other := must(desk.Give(giving(key, share), time.Now()))
		answer := must(atDesk(asked, key))
		take := func(a card.Answer, by string, at time.Time) (card.Taken, error) {
			return desk.Take([]byte(must(a.Text())), by, at, anyRequest)
		}

		moved := answer
		unproved := answer
		cut := answer
		moved.Request = other.Digest()
		unproved.Proof = nil
		cut.Shares = nil

		spliced := must(atDesk(other, key))
		spliced.Shares = answer.Shares
		for name, a := range map[string]card.Answer{
			"for another request":               moved,
			"without proof":                     unproved,
			"without shares":                    cut,
			"with the shares of another answer": spliced,
		} {
			if _, err := take(a, "anna", time.Now()); err == nil {
				t.Errorf("%v: an answer %s is taken", curve, name)
			}
		}

		if _, err := take(answer, "bert", time.Now()); err == nil {
			t.Error("somebody else brings the answer")
		}
		if _, err := take(answer, "anna", time.Now().Add(time.Hour)); err == nil {
			t.Error("the answer is taken late")
		}
		if taken, err := take(answer, "anna", time.Now()); err != nil || !bytes.Equal(taken.Shares[0], share) {
			t.Errorf("%v: %q, %v", curve, taken.Shares, err)
		}
		if _, err := take(answer, "anna", time.Now()); err == nil {
			t.Error("the answer is taken twice")
		}

		if _, err := desk.Find(asked.ID(), "anna", time.Now()); !errors.Is(err, card.ErrNoRequest) {
			t.Errorf("the request is still open: %v", err)
		}
	}
}

// A request gets only the share of the slot that it names.
func TestRequestThatLies(t *testing.T) {
	key := must(ecdh.P256().GenerateKey(rand.Reader))
	for name, lie := range map[string]func(*card.Place){
		"slot": func(p *card.Place) { p.Slot = "test" }, "cluster": func(p *card.Place) { p.Cluster = "c2" }, "split": func(p *card.Place) { p.Split = "s2" },
	} {
		r := giving(key, []byte("share"))
		lie(&r.Wanted[0].Place)
		if a, err := atDesk(must(new(card.Desk).Give(r, time.Now())), key); err == nil || len(a.Shares) > 0 {
			t.Errorf("with another %s: %v", name, err)
		}
	}
	if _, err := atDesk(must(new(card.Desk).Give(giving(key, []byte("share")), time.Now())), must(ecdh.P256().GenerateKey(rand.Reader))); err == nil {
		t.Error("another card answers")
	}
}

// pulled is a card that is removed after some operations.
type pulled struct {
	*ecdh.PrivateKey
	left int
}

var errPulled = errors.New("removed")

func (p *pulled) ECDH(with *ecdh.PublicKey) ([]byte, error) {
	p.left--
	if p.left < 0 {
		return nil, errPulled
	}
	return p.PrivateKey.ECDH(with)
}

func TestPulledCardIsNoDamage(t *testing.T) {
	key := must(ecdh.P256().GenerateKey(rand.Reader))
	for left := range 2 {
		if _, err := atDesk(must(new(card.Desk).Give(giving(key, []byte("share")), time.Now())), &pulled{key, left}); !errors.Is(err, errPulled) {
			t.Errorf("after %d operations: %v", left, err)
		}
	}
}

func TestDeskIsBounded(t *testing.T) {
	var desk card.Desk
	ask := func(by string) card.Asked {
		return must(desk.Register(card.Request{By: by, Until: time.Now().Add(time.Minute)}, time.Now()))
	}

	berts := ask("bert")
	first := ask("anna")
	for range 16 {
		ask("anna")
	}

	if _, err := desk.Find(first.ID(), "anna", time.Now()); err == nil {
		t.Error("one person keeps 17 requests")
	}
	if _, err := desk.Find(berts.ID(), "bert", time.Now()); err != nil {
		t.Errorf("another person's request is gone: %v", err)
	}
}

func TestTextsThroughMail(t *testing.T) {
	var desk card.Desk
	key := must(ecdh.P256().GenerateKey(rand.Reader))
	asked := must(desk.Give(giving(key, []byte("share")), time.Now()))
	answer := must(must(asked.Answer(key)).Text())
	for name, change := range map[string]func(string) string{
		"quoted":   func(s string) string { return "Anna wrote:\n> " + strings.ReplaceAll(s, "\n", "\r\n> ") + "\nRegards" },
		"BOM":      func(s string) string { return "\ufeff" + s },
		"UTF-16":   func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" },
		"one line": func(s string) string { return strings.ReplaceAll(s, "\n", " ") },
		"reply":    func(s string) string { return asked.Text() + answer + s },
	} {
		if a, err := card.ParseRequest([]byte(change(asked.Text()))); err != nil || a.Number() != asked.Number() {
			t.Errorf("request, %s: %v", name, err)
		}
		if a, err := card.ParseAnswer([]byte(change(answer))); err != nil || !a.Answers(asked) {
			t.Errorf("answer, %s: %v", name, err)
		}
	}
}
