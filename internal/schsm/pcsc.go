package schsm

/*
#cgo LDFLAGS: -ldl
#include <dlfcn.h>

// PC/SC as pcsc-lite defines it on Linux.
typedef unsigned long dword;
typedef struct { long context, card; dword protocol; } link_t;
enum { SCOPE_USER = 0, SHARED = 2, T0_OR_T1 = 3, LEAVE_CARD = 0 };

static void *library;
#define CALL(name, ...) ((long (*)(__VA_ARGS__))dlsym(library, #name))

static int find_library(void) { return (library = dlopen("libpcsclite.so.1", RTLD_LAZY | RTLD_NOLOAD)) != 0; }
static long establish(link_t *l) { return CALL(SCardEstablishContext, dword, void *, void *, long *)(SCOPE_USER, 0, 0, &l->context); }
static long list_readers(link_t *l, void *names, dword *n) { return CALL(SCardListReaders, long, char *, char *, dword *)(l->context, 0, names, n); }
static long attach(link_t *l, void *reader) {
	return CALL(SCardConnect, long, char *, dword, dword, long *, dword *)(l->context, reader, SHARED, T0_OR_T1, &l->card, &l->protocol);
}
static long begin(link_t *l) { return CALL(SCardBeginTransaction, long)(l->card); }
static long transmit(link_t *l, void *in, dword size, void *out, dword *n) {
	dword header[2] = {l->protocol, sizeof header};
	return CALL(SCardTransmit, long, void *, void *, dword, void *, void *, dword *)(l->card, header, in, size, 0, out, n);
}
static void finish(link_t *l) { CALL(SCardEndTransaction, long, dword)(l->card, LEAVE_CARD); }
static void release(link_t *l) {
	CALL(SCardDisconnect, long, dword)(l->card, LEAVE_CARD);
	CALL(SCardReleaseContext, long)(l->context);
}
*/
import "C"

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"unsafe"
)

// ErrGone means that the card was removed or reset, or that its reader has failed.
var ErrGone = errors.New("the card does not answer")

// hasLibrary reports whether a PKCS#11 module has loaded pcsc-lite. Otherwise it has no login to share.
var hasLibrary = sync.OnceValue(func() bool { return C.find_library() != 0 })

// A Card is a connection to one card, which ends when that is removed. Its commands must be sent within Do.
type Card struct {
	mu   sync.Mutex
	link C.link_t
}

func check(result C.long) error {
	if result != 0 {
		return fmt.Errorf("%w (PC/SC error %#x)", ErrGone, uint32(result))
	}
	return nil
}

// Open connects to the only card with a serial number in the readers whose names begin with a prefix. Other readers are not touched.
func Open(prefix, serial string) (*Card, error) {
	if !hasLibrary() {
		return nil, errors.ErrUnsupported
	}

	var list Card
	defer list.Close()
	names := make([]byte, 8192)
	n := C.dword(len(names))
	if err := check(cmp.Or(C.establish(&list.link), C.list_readers(&list.link, unsafe.Pointer(&names[0]), &n))); err != nil {
		return nil, err
	}

	var found []*Card
	var failed error
	for reader := range strings.SplitAfterSeq(string(names[:n]), "\x00") {
		if prefix == "" || !strings.HasPrefix(reader, prefix) {
			continue
		}
		c := new(Card)
		err := check(cmp.Or(C.establish(&c.link), C.attach(&c.link, unsafe.Pointer(unsafe.StringData(reader)))))
		if failed = cmp.Or(err, c.Do(func() error { return c.checkSerial(serial) })); failed == nil {
			found = append(found, c)
		} else {
			c.Close()
		}
	}

	if len(found) == 1 {
		return found[0], nil
	}

	for _, c := range found {
		c.Close()
	}
	return nil, cmp.Or(failed, fmt.Errorf("%d readers fit the name %q", len(found), prefix))
}

// Close leaves the card as it is.
func (c *Card) Close() { C.release(&c.link) }

// Do waits for the card, and keeps all other programs waiting while f runs.
func (c *Card) Do(f func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := check(C.begin(&c.link)); err != nil {
		return err
	}
	defer C.finish(&c.link)
	return f()
}

func (c *Card) transmit(command []byte) ([]byte, error) {
	response := make([]byte, 1<<16+2)
	n := C.dword(len(response))
	if err := check(C.transmit(&c.link, unsafe.Pointer(&command[0]), C.dword(len(command)), unsafe.Pointer(&response[0]), &n)); err != nil || n < 2 {
		return nil, cmp.Or(err, ErrGone)
	}
	return response[:n], nil
}
