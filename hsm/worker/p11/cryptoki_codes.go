package p11

/*
#include "cryptoki.h"

static ulong_t login(list_t *l, ulong_t s, ulong_t user, void *pin, ulong_t n) {
	return ((ulong_t (*)(ulong_t, ulong_t, void *, ulong_t))l->call[LOGIN])(s, user, pin, n);
}
static ulong_t init_pin(list_t *l, ulong_t s, void *pin, ulong_t n) {
	return ((ulong_t (*)(ulong_t, void *, ulong_t))l->call[INIT_PIN])(s, pin, n);
}
static ulong_t set_pin(list_t *l, ulong_t s, void *old, ulong_t on, void *pin, ulong_t n) {
	return ((ulong_t (*)(ulong_t, void *, ulong_t, void *, ulong_t))l->call[SET_PIN])(s, old, on, pin, n);
}
*/
import "C"

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

func (c *Cryptoki) Login(s pkcs11.SessionHandle, user uint, code []byte) error {
	if err := hsm.CheckRoom(c.Folder); err != nil {
		return err
	}
	return rv(C.login(c.list, C.ulong_t(s), C.ulong_t(user), ptr(code), C.ulong_t(len(code))))
}

func (c *Cryptoki) InitPIN(s pkcs11.SessionHandle, code []byte) error {
	if err := hsm.CheckRoom(c.Folder); err != nil {
		return err
	}
	return rv(C.init_pin(c.list, C.ulong_t(s), ptr(code), C.ulong_t(len(code))))
}

func (c *Cryptoki) SetPIN(s pkcs11.SessionHandle, old, code []byte) error {
	if err := hsm.CheckRoom(c.Folder); err != nil {
		return err
	}
	return rv(C.set_pin(c.list, C.ulong_t(s), ptr(old), C.ulong_t(len(old)), ptr(code), C.ulong_t(len(code))))
}
