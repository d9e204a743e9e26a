package bench

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	requests "github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf"
	"github.com/miekg/pkcs11"
)

// BenchmarkSigning has programs request signatures from a node over HTTPS, and sign directly with the same key by C_SignInit and C_Sign,
// each in a session of its own. They take turns of two seconds, so that whatever else the machine does slows both.
func BenchmarkSigning(b *testing.B) {
	c := newCluster(b, 1)
	m := c.nodes[0]
	if err := m.Slots.Create(b.Context(), console, slots.NewSlot{Label: "code", Mode: model.Manual, Code: []byte(code)}); err != nil {
		b.Fatal(err)
	}

	c.reopen(b)
	t := c.token(b, 0, "code")
	if _, err := t.GenerateEC([]byte("ec"), "ec"); err != nil {
		b.Fatal(err)
	}

	key, err := rsa.GenerateKey(rand.Reader, 3072)
	if err != nil {
		b.Fatal(err)
	}
	if _, err := t.CreateRSA(key, []byte("rsa"), "rsa"); err != nil {
		b.Fatal(err)
	}

	for began := time.Now(); m.State().Keys["code"]["node1"].List().Len() < 2; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			b.Fatal("the node does not see the keys")
		}
	}

	program, err := m.Signing.Add(b.Context(), console, requests.NewClient{Name: "bench", Slot: "code", AllKeys: true, PerMinute: 1_000_000})
	if err != nil {
		b.Fatal(err)
	}

	url := serve(b, m)
	digest := sha256.Sum256([]byte("a release"))
	for _, kind := range []struct{ name, id, mechanism string }{{"P-256", "ec", requests.ECDSA}, {"RSA-3072", "rsa", requests.RSAPKCS1}} {
		for _, programs := range []int{1, 8} {
			b.Run(fmt.Sprintf("%s/%d", kind.name, programs), func(b *testing.B) {
				body, err := json.Marshal(requests.Request{Key: kind.id, Mechanism: kind.mechanism, Hash: "sha256", Digest: base64.StdEncoding.EncodeToString(digest[:])})
				if err != nil {
					b.Fatal(err)
				}
				var direct, https float64
				for range 3 {
					direct += rate(b, 2*time.Second, programs, func() func() error { return t.signer(b, kind.id, digest[:]) })
					https += rate(b, 2*time.Second, programs, func() func() error { return requester(url, program.Token, body) })
				}
				b.ReportMetric(direct/3, "direct/s")
				b.ReportMetric(https/3, "https/s")
				b.ReportMetric(https/direct, "ratio")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// rate is how often so many programs do something in a second.
func rate(b *testing.B, turn time.Duration, programs int, program func() func() error) float64 {
	var work sync.WaitGroup
	var done atomic.Int64
	var ready []func() error
	for range programs {
		ready = append(ready, program())
	}

	ctx, stop := context.WithTimeout(b.Context(), turn)
	defer stop()
	began := time.Now()
	for _, sign := range ready {
		work.Go(func() {
			for ctx.Err() == nil {
				if err := sign(); err != nil {
					b.Error(err)
					return
				}
				done.Add(1)
			}
		})
	}

	work.Wait()
	return float64(done.Load()) / time.Since(began).Seconds()
}

// signer signs in a session of its own, as a program does that has found its key.
func (t *Token) signer(b *testing.B, id string, digest []byte) func() error {
	key, err := t.find(pkcs11.CKO_PRIVATE_KEY, []byte(id))
	if err != nil {
		b.Fatal(err)
	}

	info, err := t.bare.ctx.GetSessionInfo(t.s)
	if err != nil {
		b.Fatal(err)
	}

	s, err := t.bare.ctx.OpenSession(info.SlotID, pkcs11.CKF_SERIAL_SESSION)
	if err != nil {
		b.Fatal(err)
	}

	mechanism := uint(pkcs11.CKM_ECDSA)
	data := digest
	if id == "rsa" {
		mechanism = pkcs11.CKM_RSA_PKCS
		// DigestInfo of SHA-256
		data = append([]byte{0x30, 0x31, 0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x02, 0x01, 0x05, 0x00, 0x04, 0x20}, digest...)
	}

	return func() error {
		if err := t.bare.ctx.SignInit(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(mechanism, nil)}, key); err != nil {
			return err
		}
		_, err := t.bare.ctx.Sign(s, data)
		return err
	}
}

// requester asks over a connection of its own.
func requester(url, token string, body []byte) func() error {
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	return func() error {
		q, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
		if err != nil {
			return err
		}

		q.Header.Set("Authorization", "Bearer "+token)
		q.Header.Set("Content-Type", "application/json")
		a, err := client.Do(q)
		if err != nil {
			return err
		}
		defer a.Body.Close()

		text, err := io.ReadAll(a.Body)
		if err == nil && a.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", a.Status, text)
		}
		return err
	}
}

// serve has the node answer programs, as the daemon does.
func serve(b *testing.B, m *node.Member) string {
	web, err := webconf.New(webconf.Config{Node: m.Node()})
	if err != nil {
		b.Fatal(err)
	}
	ln, err := net.Listen("tcp", strings.TrimPrefix(m.State().Nodes[m.Name()].WebURL, "https://"))
	if err != nil {
		b.Fatal(err)
	}
	server := web.HTTPServer()
	go server.ServeTLS(webconf.Crowd(ln), "", "")
	b.Cleanup(func() { server.Close() })
	return "https://" + ln.Addr().String() + "/api/v1/sign"
}
