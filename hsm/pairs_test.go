package hsm_test

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

var update = flag.Bool("update", false, "write the table of TestPairs into the guide")

// A place is an HSM that gives its keys to others and takes theirs.
type place struct {
	device   hsmtest.Device
	tok      *hsm.Token
	tested   []hsm.Ability
	keys     []hsm.Key
	receives map[string]receiver // by scheme
}

// What the places are called in the guide. Those with the same column differ only in what leaves them.
var titles = map[string]struct{ row, column string }{
	"softhsm":                        {"SoftHSM 2", "SoftHSM 2"},
	"luna":                           {"Luna", "Luna"},
	"luna, private keys may go":      {"Luna in Key Export mode", ""},
	"nshield":                        {"nShield", "nShield"},
	"securosys":                      {"Primus", "Primus"},
	"securosys, private keys may go": {"Primus with key export", ""},
	"cloudhsm":                       {"CloudHSM", "CloudHSM"},
	"yubihsm2":                       {"YubiHSM 2", "YubiHSM 2"},
	"sc-hsm":                         {"SmartCard-HSM", "SmartCard-HSM"},
}

// TestPairs has each stand-in, and SoftHSM itself, find out what it can do, and then sends keys from each to each. The guide has the
// table of what travelled and the reasons why the rest did not.
//
//make:docs
func TestPairs(t *testing.T) { testPairs(t, nil) }

// TestPairsWithYubiHSM must get the same table with Yubico's module in place of its stand-in.
func TestPairsWithYubiHSM(t *testing.T) {
	testPairs(t, hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{}))
}

func testPairs(t *testing.T, y *hsmtest.YubiHSM) {
	testenv.Extended(t)
	places := []*place{{device: hsmtest.Device{Name: "softhsm"}, tok: hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "payroll")}}
	for _, d := range allDevices() {
		if d.Name == "yubihsm2" && y != nil {
			places = append(places, &place{device: hsmtest.Device{Name: d.Name}, tok: y.Open(t, hsmtest.YubiHSMCode)})
			continue
		}
		places = append(places, &place{device: d, tok: openDevice(t, d)})
	}

	var ready sync.WaitGroup
	for _, p := range places {
		ready.Go(func() { p.prepare(t) })
	}

	ready.Wait()
	if t.Failed() {
		return
	}

	for _, p := range places {
		if got := answers(p.tested); got != abilities[p.device.Name] && p.device.Limits != "" {
			t.Errorf("%s: %s\n%+v", p.device.Name, got, p.tested)
		}
	}

	var table strings.Builder
	var reasons []string
	head := "| from | to"
	line := "|---|"
	for _, to := range places {
		if c := titles[to.device.Name].column; c != "" {
			head = head + " " + c + " |"
			line += "---|"
		}
	}

	fmt.Fprintln(&table, head)
	fmt.Fprintln(&table, line)
	for _, from := range places {
		fmt.Fprintf(&table, "| %s |", titles[from.device.Name].row)
		for _, to := range places {
			if titles[to.device.Name].column == "" {
				continue
			}

			arrived, why := from.send(t, to)
			var notes []string
			for _, w := range why {
				if !slices.Contains(reasons, w) {
					reasons = append(reasons, w)
				}
				notes = append(notes, strconv.Itoa(slices.Index(reasons, w)+1))
			}

			slices.Sort(notes)
			yes := "expected"
			if from.tok.Profile().Measured && to.tok.Profile().Measured {
				yes = "yes"
			}

			cell := map[string]string{"private secret": yes, "secret": "secret keys " + yes, "private": yes, "": "no"}[arrived]
			if len(notes) > 0 {
				cell += " (" + strings.Join(notes, ", ") + ")"
			}
			fmt.Fprintf(&table, " %s |", cell)
		}

		fmt.Fprintln(&table)
	}

	fmt.Fprintln(&table)
	for i, why := range reasons {
		fmt.Fprintf(&table, "%d. %s\n", i+1, why)
	}
	hsmtest.Passage{Path: "../docs/reference/which-hsms.md", By: "go test ./hsm -run TestPairs -update"}.Check(t, table.String(), *update)
}

// answers are the results of a self-test in short.
func answers(tested []hsm.Ability) string {
	var got []string
	for _, a := range tested {
		switch {
		case a.Name == hsm.KeepDomain: // a stand-in does not know which attributes its device enforces
		case a.Name == hsm.HoldCertificates, strings.HasPrefix(a.Kind(), hsm.Generic): // see selftest_kinds_test.go
		case a.Name == hsm.WithoutOptional: // see optional_test.go
		case a.OK:
			got = append(got, "yes")
		case a.Only != "":
			got = append(got, a.Only)
		default:
			got = append(got, "no")
		}
	}

	return strings.Join(got, " ")
}

// prepare tests a place, and creates keys to send there and those that receive.
func (p *place) prepare(t *testing.T) {
	var err error
	if p.tested, err = p.tok.SelfTest(t.Context()); err != nil {
		t.Error(err)
		return
	}

	aes := hsm.KeySpec{Type: "AES", Bits: 256, ID: []byte{2}, Label: "secret", Usage: hsm.UseSign, Extractable: true}
	if p.device.Name == "yubihsm2" { // which has no CMAC
		aes.Usage = hsm.UseEncrypt
	}

	secret, err := p.tok.Generate(t.Context(), aes)
	if err != nil {
		t.Error(err)
	}

	p.keys = []hsm.Key{generate(t, p.tok, hsm.KeySpec{Type: "EC", Curve: "P-256"}, 1), secret}
	p.receives = map[string]receiver{}
	for _, scheme := range hsm.SchemesOf(p.tested, hsm.OnlyReceive) {
		if titles[p.device.Name].column == "" {
			continue
		}
		switch scheme {
		case hsm.Scheme:
			p.receives[scheme] = newReceiver(t, p.tok)
		case hsm.SchemeRSA:
			p.receives[scheme] = newRSAReceiver(t, p.tok)
		default:
			p.receives[scheme] = p.receives[hsm.TransportScheme(scheme)]
		}
	}
}

const unproved = "Secret keys are not copied to or from a YubiHSM 2, because Keyferry cannot test there that a copy is the same key as its original."

// send tries all keys, and says which classes arrived and why others did not.
func (p *place) send(t *testing.T, to *place) (arrived string, why []string) {
	sends := hsm.SchemesOf(p.tested, hsm.OnlySend)
	receives := hsm.SchemesOf(to.tested, hsm.OnlyReceive)
	scheme := hsm.CommonScheme(sends, receives)
	switch {
	case len(sends) == 0:
		return "", []string{"The sending HSM cannot wrap keys by any method that Keyferry uses between HSMs."}
	case len(receives) == 0:
		return "", []string{"The receiving HSM cannot unwrap keys by any method that Keyferry uses between HSMs."}
	case scheme == "":
		return "", []string{"The two HSMs have no method of wrapping keys in common."}
	}

	r := to.receives[scheme]
	exp, err := p.tok.ExportBy(t.Context(), scheme)
	if err != nil {
		t.Fatal(err)
	}
	defer exp.Close()

	packageKey, err := exp.Address(t.Context(), hsm.Receiver{Transport: r.point, Context: r.context})
	if err != nil {
		t.Fatal(err)
	}

	var refs []hsm.Ref
	for _, k := range p.keys {
		refs = append(refs, k.Ref)
	}

	wrapped, err := exp.Wrap(t.Context(), refs)
	if err != nil {
		t.Fatal(err)
	}

	var incoming []hsm.Incoming
	for i, w := range wrapped {
		if w.Err != nil {
			why = append(why, "The sending HSM refuses to wrap private keys, with the error `"+pkcs11Name(w.Err.Detail)+"`.")
			continue
		}
		k := p.keys[i]
		if k.Class == hsm.SecretKey && k.Check == nil {
			why = append(why, unproved)
			continue
		}
		k.ID = append([]byte(p.device.Name), k.ID...)
		incoming = append(incoming, hsm.Incoming{Key: k, Head: w.Head, Blob: w.Blob})
	}

	var classes []string
	for i, a := range receive(t, r, hsm.Envelope{
		Transport:  r.transport.Ref,
		Ephemeral:  exp.Ephemeral,
		Context:    r.context,
		PackageKey: packageKey,
		Scheme:     scheme,
	}, incoming) {
		if a.Err != nil && a.Err.Code == hsm.Unsupported && incoming[i].Class == hsm.SecretKey {
			why = append(why, unproved)
			continue
		}
		if a.Err != nil {
			t.Errorf("%s to %s: %s: %v", p.device.Name, to.device.Name, incoming[i].Kind(), a.Err)
		}
		classes = append(classes, string(incoming[i].Class))
	}

	return strings.Join(slices.Compact(classes), " "), why
}

// pkcs11Name is the return value in a message.
func pkcs11Name(detail string) string {
	for _, word := range strings.Fields(detail) {
		if strings.HasPrefix(word, "CKR_") {
			return strings.Trim(word, ":.")
		}
	}
	return detail
}
