package deviations

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// referenceArg makes the test binary run the reference path. A module reads its settings from the environment, so it needs a process.
const referenceArg = "reference-path"

type referenceOrder struct {
	Module, Code string
	Keys         []subject
	Receiver     []byte // an RSA key in PKCS #8
}

// An outcome says why the reference path could not send or receive a key. It is empty if it could.
type outcome struct{ Send, Receive string }

func runReference() {
	var order referenceOrder
	check(json.NewDecoder(os.Stdin).Decode(&order))
	r := must(openReference(order.Module, order.Code))
	receiver := subject{Key: order.Receiver}.private().(*rsa.PrivateKey)

	byAnyScheme := func(steps func(scheme)) string {
		var errs []error
		for _, way := range referenceSchemes {
			err := r.attempt(func() { steps(way) })
			if err == nil {
				return ""
			}
			errs = append(errs, err)
		}
		return strings.ReplaceAll(errors.Join(errs...).Error(), "\n", "; ")
	}

	var outcomes []outcome
	for _, k := range order.Keys {
		outcomes = append(outcomes, outcome{
			Send:    byAnyScheme(func(way scheme) { r.send(k, way, receiver) }),
			Receive: byAnyScheme(func(way scheme) { r.receive(k, way) }),
		})
	}
	check(json.NewEncoder(os.Stdout).Encode(outcomes))
}

// referenceKeys are the keys of specs in PKCS #8, and the receiver's.
var referenceKeys = sync.OnceValue(func() [3][]byte {
	return [3][]byte{
		must(x509.MarshalPKCS8PrivateKey(must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)))),
		must(x509.MarshalPKCS8PrivateKey(must(rsa.GenerateKey(rand.Reader, 2048)))),
		must(x509.MarshalPKCS8PrivateKey(must(rsa.GenerateKey(rand.Reader, 2048)))),
	}
})

// reference runs the reference path for each of specs, and leaves the device as it was.
func (d *device) reference() (outcomes []outcome) {
	defer d.save()()
	d.write("limits", []byte(d.limits))
	d.fill(selfTestPool())

	order := referenceOrder{Module: d.cfg.Path, Code: hsmtest.Code, Receiver: referenceKeys()[2]}
	for i, spec := range specs("device") {
		order.Keys = append(order.Keys, subject{ID: string(spec.ID), Label: spec.Label, Key: referenceKeys()[i]})
	}

	hsmtest.Tool(d.t, "openssl")
	cmd := exec.Command(os.Args[0], referenceArg)
	cmd.Stdin = bytes.NewReader(must(json.Marshal(order)))
	cmd.Stderr = os.Stderr
	cmd.Env = os.Environ()
	for name, value := range d.cfg.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}

	check(json.Unmarshal(must(cmd.Output()), &outcomes))
	return outcomes
}

// demand fails the job where the reference path copies a key and Keyferry does not, unless Keyferry names a protection that the device
// really lacks. The job itself checks that the self-test tells what Keyferry does.
func (j *job) demand(outcomes []outcome) {
	for i, spec := range specs("device") {
		for way, failure := range map[string]string{hsm.OnlySend: outcomes[i].Send, hsm.OnlyReceive: outcomes[i].Receive} {
			if j.says(spec, way) {
				continue
			}
			if failure != "" {
				j.refusals = append(j.refusals, fmt.Sprintf("the reference path cannot %s %s either: %s", way, spec.Type, failure))
				continue
			}

			why := j.whyNot(spec, way)
			if j.lacksNamedProtection(why) {
				j.protected = true
				j.refusals = append(j.refusals, fmt.Sprintf("a protection forbids to %s %s: %s", way, spec.Type, why))
			} else {
				j.fail("gives up", "the reference path can %s %s, but: %s", way, spec.Type, why)
			}
		}
	}
}

// whyNot returns what the self-test tells a user about a kind of key that does not go one way.
func (j *job) whyNot(spec hsm.KeySpec, way string) string {
	why := hsm.Travels(j.tested, way)
	for _, a := range j.tested {
		if a.Name == "export and import "+spec.Kind() {
			why += " " + a.Note
		}
	}
	return why
}

// protections are the attributes for which Keyferry may refuse a copy of the keys in specs.
var protections = map[string]uint64{
	"CKA_PRIVATE": pkcs11.CKA_PRIVATE, "CKA_SENSITIVE": pkcs11.CKA_SENSITIVE, "CKA_EXTRACTABLE": pkcs11.CKA_EXTRACTABLE,
	"CKA_SIGN": pkcs11.CKA_SIGN, "CKA_VERIFY": pkcs11.CKA_VERIFY, "CKA_ENCRYPT": pkcs11.CKA_ENCRYPT, "CKA_DECRYPT": pkcs11.CKA_DECRYPT,
	"CKA_WRAP": pkcs11.CKA_WRAP, "CKA_UNWRAP": pkcs11.CKA_UNWRAP, "CKA_DERIVE": pkcs11.CKA_DERIVE,
	"CKA_MODULUS": pkcs11.CKA_MODULUS, "CKA_ID": pkcs11.CKA_ID,
}

var namedProtection = regexp.MustCompile(`(CKA_\w+) protects the key`)

// lacksNamedProtection reports whether a text names a protection that one of the device's switches is about.
func (j *job) lacksNamedProtection(text string) bool {
	var concerned []uint64
	for _, s := range j.switches {
		words := strings.Fields(s)
		if len(words) > 0 && words[0] == "invents-id" {
			concerned = append(concerned, pkcs11.CKA_ID)
		}
		if len(words) < 3 || !slices.Contains([]string{"refuses", "ignores", "forces", "swaps", "hides", "truncates"}, words[0]) {
			continue
		}

		attributes := words[2:3]
		if words[0] == "swaps" {
			attributes = words[2:]
		}
		for _, a := range attributes {
			number, _, _ := strings.Cut(a, "=")
			concerned = append(concerned, must(strconv.ParseUint(number, 16, 64)))
		}
	}

	return slices.ContainsFunc(namedProtection.FindAllStringSubmatch(text, -1), func(match []string) bool {
		attribute, known := protections[match[1]]
		return known && slices.Contains(concerned, attribute)
	})
}

// A reference path that fails would demand nothing, so each scheme must work, and none where the device forbids copies.
func TestReferencePath(t *testing.T) {
	t.Parallel()
	for switches, want := range map[string]struct{ send, receive bool }{
		"lacks 9; lacks 1054":         {true, true},
		"lacks 1050; lacks 1054":      {true, true},
		"lacks 1050; lacks 9":         {true, true},
		"calls 210B 210A; lacks 210A": {true, true},
		"keeps-private 69":            {false, true},
		"missing C_UnwrapKey":         {true, false},
	} {
		t.Run(switches, func(t *testing.T) {
			t.Parallel()
			for _, got := range newDevice(t, parse(switches), &result{}).reference() {
				if (got.Send == "") != want.send || (got.Receive == "") != want.receive {
					t.Errorf("%+v, want %+v", got, want)
				}
			}
		})
	}
}
