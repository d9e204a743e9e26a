package hsmtest

import (
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"unsafe"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// Foreign is another program that uses a token: a process of its own, with the module loaded, that knows nothing of
// Keyferry and does what a test asks of it.
type Foreign struct {
	t   testing.TB
	enc *gob.Encoder
	dec *gob.Decoder
	end func()
}

// foreignArg makes a test binary that program.
const foreignArg = "foreign-program"

// An order is what a Foreign is to do.
type order struct {
	Do                string
	ID, NewID         []byte
	Label             string
	DER               []byte
	N                 int
	Path, Token, Code string
	InitArgs          string

	// See objects.go.
	Mechanism  uint
	Attributes []*pkcs11.Attribute
	Private    []*pkcs11.Attribute
}

// An answer is what came of it.
type answer struct {
	Err     string
	Objects map[uint]Object
}

// NewForeign starts a program that logs in to a token, by its label.
func NewForeign(t testing.TB, cfg hsm.Config, token, code string) *Foreign {
	t.Helper()
	cmd := exec.Command(os.Args[0], foreignArg)
	cmd.Stderr = os.Stderr
	cmd.Env = os.Environ()
	for k, v := range cfg.Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	end := sync.OnceFunc(func() {
		in.Close() // at which it ends
		cmd.Wait()
	})
	t.Cleanup(end)
	f := &Foreign{t, gob.NewEncoder(in), gob.NewDecoder(out), end}
	f.do(order{Do: "open", Path: cfg.Path, InitArgs: cfg.InitArgs, Token: token, Code: code})
	return f
}

// Close ends the program before the test ends.
func (f *Foreign) Close() { f.end() }

func (f *Foreign) do(o order) {
	f.t.Helper()
	if err := f.try(o); err != nil {
		f.t.Fatal(err)
	}
}

func (f *Foreign) try(o order) error {
	_, err := f.ask(o)
	return err
}

func (f *Foreign) ask(o order) (map[uint]Object, error) {
	var a answer
	if err := errors.Join(f.enc.Encode(o), f.dec.Decode(&a)); err != nil {
		return nil, fmt.Errorf("another program: %s: %w", o.Do, err)
	}
	if a.Err != "" {
		return nil, fmt.Errorf("another program: %s: %s", o.Do, a.Err)
	}
	return a.Objects, nil
}

// TryMake makes one key pair, or takes back what it has made of it: SoftHSM fails now and then where several processes
// write to one token.
func (f *Foreign) TryMake(id []byte, label string) error {
	err := f.try(order{Do: "make", ID: id, Label: label, N: 1})
	if err != nil {
		f.try(order{Do: "delete", ID: id})
	}
	return err
}

// Make makes n extractable EC key pairs, with the IDs that follow from id.
func (f *Foreign) Make(id []byte, label string, n int) {
	f.t.Helper()
	f.do(order{Do: "make", ID: id, Label: label, N: n})
}

// MadeID is the ID of the nth key that Make made.
func MadeID(id []byte, n int) []byte {
	if n == 0 {
		return id
	}
	return fmt.Appendf(nil, "%s %d", id, n)
}

// Relabel gives the objects with an ID another label.
func (f *Foreign) Relabel(id []byte, label string) {
	f.t.Helper()
	f.do(order{Do: "relabel", ID: id, Label: label})
}

// SetID gives the objects with an ID another one.
func (f *Foreign) SetID(id, to []byte) { f.t.Helper(); f.do(order{Do: "set ID", ID: id, NewID: to}) }

// SetClassID is SetID for the objects of one class, as pkcs11-tool --set-id does it.
func (f *Foreign) SetClassID(id, to []byte, class int) {
	f.t.Helper()
	f.do(order{Do: "set ID of class", ID: id, NewID: to, N: class})
}

// AllowDerive lets the objects with an ID be used for deriving, too.
func (f *Foreign) AllowDerive(id []byte) { f.t.Helper(); f.do(order{Do: "allow derive", ID: id}) }

// Certify puts a certificate beside a key.
func (f *Foreign) Certify(id, der []byte) { f.t.Helper(); f.do(order{Do: "certify", ID: id, DER: der}) }

// Delete deletes the objects with an ID.
func (f *Foreign) Delete(id []byte) { f.t.Helper(); f.do(order{Do: "delete", ID: id}) }

// DeleteClass deletes only those of one class (CKO_...).
func (f *Foreign) DeleteClass(id []byte, class int) {
	f.t.Helper()
	f.do(order{Do: "delete class", ID: id, N: class})
}

// A program is the other side.
type program struct {
	args    runtime.Pinner
	ctx     *pkcs11.Ctx
	session pkcs11.SessionHandle
}

// RunForeign makes this process such a program, if it was started as one. Each TestMain calls it, or Main.
func RunForeign() bool {
	if len(os.Args) != 2 || os.Args[1] != foreignArg {
		return false
	}
	if err := foreignMain(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return true
}

func foreignMain(in io.Reader, out io.Writer) error {
	dec, enc := gob.NewDecoder(in), gob.NewEncoder(out)
	var p program
	for {
		var o order
		if err := dec.Decode(&o); err != nil {
			return nil // the test is over
		}
		var a answer
		var err error
		if o.Do == "list" {
			a.Objects, err = p.list()
		} else {
			err = p.do(o)
		}
		if err != nil {
			a.Err = err.Error()
		}
		if err := enc.Encode(a); err != nil {
			return err
		}
	}
}

func (p *program) do(o order) error {
	set := func(a *pkcs11.Attribute) error {
		return p.each(o.ID, func(h pkcs11.ObjectHandle) error {
			return p.ctx.SetAttributeValue(p.session, h, []*pkcs11.Attribute{a})
		})
	}
	switch o.Do {
	case "open":
		return p.open(o)
	case "make":
		for i := range o.N {
			if err := p.make(MadeID(o.ID, i), o.Label); err != nil {
				return err
			}
		}
		return nil
	case "relabel":
		return set(pkcs11.NewAttribute(pkcs11.CKA_LABEL, o.Label))
	case "set ID":
		return set(pkcs11.NewAttribute(pkcs11.CKA_ID, o.NewID))
	case "allow derive":
		return set(pkcs11.NewAttribute(pkcs11.CKA_DERIVE, true))
	case "delete":
		return p.each(o.ID, func(h pkcs11.ObjectHandle) error { return p.ctx.DestroyObject(p.session, h) })
	case "delete class":
		return p.eachOfClass(o.ID, o.N, func(h pkcs11.ObjectHandle) error { return p.ctx.DestroyObject(p.session, h) })
	case "set ID of class":
		return p.eachOfClass(o.ID, o.N, func(h pkcs11.ObjectHandle) error {
			return p.ctx.SetAttributeValue(p.session, h, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_ID, o.NewID)})
		})
	case "certify":
		_, err := p.ctx.CreateObject(p.session, []*pkcs11.Attribute{
			pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), pkcs11.NewAttribute(pkcs11.CKA_CERTIFICATE_TYPE, pkcs11.CKC_X_509),
			pkcs11.NewAttribute(pkcs11.CKA_TOKEN, true), pkcs11.NewAttribute(pkcs11.CKA_ID, o.ID), pkcs11.NewAttribute(pkcs11.CKA_SUBJECT, []byte{0x30, 0}),
			pkcs11.NewAttribute(pkcs11.CKA_VALUE, o.DER)})
		return err
	}
	return p.fromTemplate(o)
}

func (p *program) open(o order) error {
	p.ctx = pkcs11.New(o.Path)
	if p.ctx == nil {
		return errors.New("the module cannot be loaded")
	}
	var opts []pkcs11.InitializeOption
	if o.InitArgs != "" {
		args := append([]byte(o.InitArgs), 0)
		p.args.Pin(&args[0]) // for good: a module may read it later
		opts = append(opts, pkcs11.InitializeWithReserved(unsafe.Pointer(&args[0])))
	}
	if err := p.ctx.Initialize(opts...); err != nil {
		return err
	}
	slots, err := p.ctx.GetSlotList(true)
	if err != nil {
		return err
	}
	for _, slot := range slots {
		info, err := p.ctx.GetTokenInfo(slot)
		if err != nil || strings.TrimRight(info.Label, " \x00") != o.Token {
			continue
		}
		if p.session, err = p.ctx.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION); err != nil {
			return err
		}
		return p.ctx.Login(p.session, pkcs11.CKU_USER, o.Code)
	}
	return errors.New("there is no such token")
}

// make makes a key pair in the session and copies it to the token, which is quicker in SoftHSM.
func (p *program) make(id []byte, label string) error {
	a := func(t uint, v any) *pkcs11.Attribute { return pkcs11.NewAttribute(t, v) }
	public := []*pkcs11.Attribute{a(pkcs11.CKA_EC_PARAMS, []byte{0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07}),
		a(pkcs11.CKA_TOKEN, false), a(pkcs11.CKA_ID, id), a(pkcs11.CKA_LABEL, label), a(pkcs11.CKA_VERIFY, true)}
	private := []*pkcs11.Attribute{a(pkcs11.CKA_TOKEN, false), a(pkcs11.CKA_PRIVATE, true), a(pkcs11.CKA_SENSITIVE, true), a(pkcs11.CKA_EXTRACTABLE, true),
		a(pkcs11.CKA_ID, id), a(pkcs11.CKA_LABEL, label), a(pkcs11.CKA_SIGN, true)}
	pub, priv, err := p.ctx.GenerateKeyPair(p.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_EC_KEY_PAIR_GEN, nil)}, public, private)
	if err != nil {
		return err
	}
	for _, h := range []pkcs11.ObjectHandle{pub, priv} {
		if _, err := p.ctx.CopyObject(p.session, h, []*pkcs11.Attribute{a(pkcs11.CKA_TOKEN, true)}); err != nil {
			return err
		}
		if err := p.ctx.DestroyObject(p.session, h); err != nil {
			return err
		}
	}
	return nil
}

func (p *program) each(id []byte, f func(pkcs11.ObjectHandle) error) error {
	if err := p.ctx.FindObjectsInit(p.session, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_ID, id)}); err != nil {
		return err
	}
	found, _, err := p.ctx.FindObjects(p.session, 100)
	if err := errors.Join(err, p.ctx.FindObjectsFinal(p.session)); err != nil {
		return err
	}
	if len(found) == 0 {
		return errors.New("there is no such object")
	}
	for _, h := range found {
		if err := f(h); err != nil {
			return err
		}
	}
	return nil
}

func (p *program) eachOfClass(id []byte, class int, f func(pkcs11.ObjectHandle) error) error {
	return p.each(id, func(h pkcs11.ObjectHandle) error {
		a, err := p.ctx.GetAttributeValue(p.session, h, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_CLASS, nil)})
		if err != nil || int(a[0].Value[0]) != class {
			return err
		}
		return f(h)
	})
}
