package custody

import (
	"bytes"
	"cmp"
	"crypto/hpke"
	"encoding/json"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/replay"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestHandover takes handovers that are not what they should be.
func TestHandover(t *testing.T) {
	t.Parallel()
	host := nodetest.Host(t)
	keys := map[string]hpke.PrivateKey{}
	node := func(name string) *handovers {
		h := *host
		h.Node = name
		key, err := hpke.MLKEM1024P384().GenerateKey()
		if err != nil {
			t.Fatal(err)
		}
		keys[name] = key
		return &handovers{
			h:         &h,
			sealing:   func() (hpke.PrivateKey, error) { return key, nil },
			sealingOf: func(node string) (hpke.PublicKey, error) { return keys[node].PublicKey(), nil },
		}
	}

	a := node("node1")
	b := node("node2")
	c := node("node3")
	h, err := a.seal(handover{Kind: handCode, To: "node2", Slot: "hand", Actor: nodetest.Console.Actor, Age: time.Minute}, []byte("a secret"))
	if err != nil {
		t.Fatal(err)
	}

	try := func(n *handovers, from, kind string, edit func(*handover)) error {
		changed := h
		edit(&changed)
		body, err := json.Marshal(changed)
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = n.read(from, kind, bytes.NewReader(body))
		return err
	}

	same := func(*handover) {}
	for name, err := range map[string]error{
		"from another node":  try(b, "node3", handCode, same),
		"from nobody":        try(b, "", handCode, same),
		"to another node":    try(c, "node1", handCode, same),
		"readdressed":        try(c, "node1", handCode, func(h *handover) { h.To = "node3" }),
		"for another thing":  try(b, "node1", handShares, same),
		"another slot":       try(b, "node1", handCode, func(h *handover) { h.Slot = "vault" }),
		"another person":     try(b, "node1", handCode, func(h *handover) { h.Actor = person("anna") }),
		"by a node":          try(b, "node1", handCode, func(h *handover) { h.Actor = a.h.Self().Actor }),
		"another cluster":    try(b, "node1", handCode, func(h *handover) { h.Cluster = "c9" }),
		"another nonce":      try(b, "node1", handCode, func(h *handover) { h.Nonce = make([]byte, 16) }),
		"younger":            try(b, "node1", handCode, func(h *handover) { h.Age = time.Second }),
		"from the future":    try(b, "node1", handCode, func(h *handover) { h.Age = -1 }),
		"very old":           try(b, "node1", handCode, func(h *handover) { h.Age = handoverLife + 1 }),
		"a short nonce":      try(b, "node1", handCode, func(h *handover) { h.Nonce = h.Nonce[:4] }),
		"later":              try(b, "node1", handCode, func(h *handover) { h.Expires = h.Expires.Add(time.Minute) }),
		"good for too long":  try(b, "node1", handCode, func(h *handover) { h.Expires = h.Expires.Add(time.Hour) }),
		"expired":            try(b, "node1", handCode, func(h *handover) { h.Expires = h.Expires.Add(-time.Hour) }),
		"nothing in it":      try(b, "node1", handCode, func(h *handover) { h.Sealed = nil }),
		"changed on the way": try(b, "node1", handCode, func(h *handover) { h.Sealed = append([]byte{1}, h.Sealed...) }),
	} {
		if !acts.IsRefusal(err) {
			t.Errorf("%s: %v", name, err)
		}
	}

	if err := try(b, "node1", handCode, same); err != nil {
		t.Errorf("the right one: %v", err)
	}
	if err := try(b, "node1", handCode, same); !acts.IsRefusal(err) {
		t.Errorf("the right one again: %v", err)
	}
}

func FuzzHandover(f *testing.F) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	good := []byte(`{"kind":"code","cluster":"c1","from":"node1","to":"node2","slot":"a","actor":{"kind":"account","name":"anna"},"nonce":"AAAAAAAAAAAAAAAAAAAAAA==","expires":"2026-03-01T12:01:00Z","sealed":"AA=="}`)
	var seed handover
	if err := cmp.Or(json.Unmarshal(good, &seed), seed.check("c1", "node1", "node2", handCode, now)); err != nil {
		f.Fatalf("the seed is refused: %v", err)
	}

	f.Add(good)
	f.Add([]byte(`{"kind":"shares"}`))
	f.Add([]byte(`null`))
	f.Fuzz(func(t *testing.T, b []byte) {
		var h handover
		if json.Unmarshal(b, &h) != nil || h.check("c1", "node1", "node2", handCode, now) != nil {
			return
		}
		if len(h.Nonce) != 16 || h.Actor.Kind == model.ByNode || h.Age < 0 || h.Age > handoverLife || h.Expires.Sub(now) > replay.Lifetime+replay.Skew {
			t.Errorf("taken: %+v", h)
		}

		one, err := h.info()
		if err != nil {
			t.Fatal(err)
		}

		h.Sealed = append(h.Sealed, 1)
		if two, err := h.info(); err != nil || !bytes.Equal(one, two) {
			t.Errorf("what it is bound to has two forms: %q, %q", one, two)
		}
	})
}
