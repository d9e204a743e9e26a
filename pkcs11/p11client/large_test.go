package p11client

import (
	"context"
	"crypto/sha256"
	"net"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestLargeRequests(t *testing.T) {
	var m Mux
	OpSign.Handle(&m, func(_ context.Context, _ Caller, r Sign) (Data, error) {
		sum := sha256.Sum256(r.Data)
		return Data{sum[:]}, nil
	})
	OpDecrypt.Handle(&m, func(context.Context, Caller, Decrypt) (Data, error) { return Data{}, nil })
	m.AdmitLarge(func(c Caller) error {
		if string(c.Certificate) != "enrolled" {
			return Errorf(UnknownClient, "no such client")
		}
		if string(c.Proof) != "proof" {
			return Errorf(WrongPIN, "not the PIN")
		}
		return nil
	})

	connect := func(certificate string) *Conn {
		near, far := net.Pipe()
		t.Cleanup(func() { near.Close() })
		go m.Serve(t.Context(), far, []byte(certificate))
		return &Conn{Conn: near}
	}

	message := make([]byte, MaxMessage)
	sum := sha256.Sum256(message)

	// Callers without the PIN begin large requests, and never finish them.
	frame, err := OpSign.Encode(Proof("wrong"), Sign{Data: message})
	if err != nil {
		t.Fatal(err)
	}
	for range largeAtOnce {
		if _, err := connect("enrolled").Write(frame[:2*maxHead]); err != nil {
			t.Fatal(err)
		}
	}

	client := connect("enrolled")
	client.SetDeadline(time.Now().Add(largeTimeout - time.Second))
	if _, err := OpSign.Call(client, nil, Sign{Data: message}); CodeOf(err) != WrongPIN {
		t.Errorf("a large request without the PIN: %v", err)
	}
	for range largeAtOnce + 1 { // each request gives its place back
		if reply, err := OpSign.Call(client, Proof("proof"), Sign{Data: message}); err != nil || !slices.Equal(reply.Bytes, sum[:]) {
			t.Fatalf("the largest message: %x, %v", reply.Bytes, err)
		}
	}

	stranger := connect("other")
	if _, err := OpSign.Call(stranger, nil, Sign{Data: message}); CodeOf(err) != UnknownClient {
		t.Errorf("a large request of a stranger: %v", err)
	}
	if _, err := OpSign.Call(stranger, nil, Sign{}); err != nil {
		t.Errorf("the next request on that connection: %v", err)
	}

	if _, err := OpDecrypt.Call(client, nil, Decrypt{Data: message}); CodeOf(err) != Invalid || !strings.Contains(err.Error(), "the limit is 131072") {
		t.Errorf("a large request for another operation: %v", err)
	}
}
