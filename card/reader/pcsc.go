package reader

/*
#cgo LDFLAGS: -ldl
#include <dlfcn.h>
#include <stdlib.h>

// The declarations of pcsc-lite are repeated here, so that Keyferry builds and runs without it.
enum { scope_system = 2, share_shared = 2, protocol_any = 3, leave_card = 0, reset_card = 1 };

static long pcsc_establish(void *lib, long *context) {
	long (*establish)(unsigned long, const void *, const void *, long *) = dlsym(lib, "SCardEstablishContext");
	return establish(scope_system, NULL, NULL, context);
}

static void pcsc_release(void *lib, long context) {
	long (*release)(long) = dlsym(lib, "SCardReleaseContext");
	release(context);
}

static long pcsc_list(void *lib, long context, char *names, unsigned long *size) {
	long (*list)(long, const char *, char *, unsigned long *) = dlsym(lib, "SCardListReaders");
	return list(context, NULL, names, size);
}

static void pcsc_reset(void *lib, long context, const char *reader) {
	long (*connect)(long, const char *, unsigned long, unsigned long, long *, unsigned long *) = dlsym(lib, "SCardConnect");
	long (*disconnect)(long, unsigned long) = dlsym(lib, "SCardDisconnect");
	long card;
	unsigned long protocol;
	if (connect(context, reader, share_shared, protocol_any, &card, &protocol) == 0)
		disconnect(card, reset_card);
}

// pcsc_transmit sends one command, and returns the length of the response, or 0.
static unsigned long pcsc_transmit(void *lib, long context, const char *reader, const unsigned char *command, unsigned long n,
		unsigned char *response, unsigned long size) {
	long (*connect)(long, const char *, unsigned long, unsigned long, long *, unsigned long *) = dlsym(lib, "SCardConnect");
	long (*transmit)(long, const void *, const unsigned char *, unsigned long, void *, unsigned char *, unsigned long *) = dlsym(lib, "SCardTransmit");
	long (*disconnect)(long, unsigned long) = dlsym(lib, "SCardDisconnect");
	struct { unsigned long protocol, size; } header = {0, sizeof header};
	long card;
	if (connect(context, reader, share_shared, protocol_any, &card, &header.protocol) != 0)
		return 0;
	long result = transmit(card, &header, command, n, NULL, response, &size);
	disconnect(card, leave_card);
	return result == 0 ? size : 0;
}

static void *pcsc_open(int load) { return dlopen("libpcsclite.so.1", RTLD_NOW | (load ? 0 : RTLD_NOLOAD)); }
*/
import "C"

import (
	"strings"
	"unsafe"
)

// Results of pcsc-lite.
const (
	pcscNoReaders = 0x8010002e
	pcscForbidden = 0x8010006a
)

// A pcsc is a connection to pcscd, for what PKCS#11 cannot do: say why there are no readers, ask a card directly, and reset it.
type pcsc struct {
	lib     unsafe.Pointer
	context C.long
	readers []string
}

// withPCSC calls f with a connection to pcscd. If load is 0, it does so only if pcsc-lite is already in the process, which is not so with a
// library for software cards. Otherwise it loads pcsc-lite. Without pcsc-lite, it does nothing and returns nil.
func withPCSC(load C.int, f func(pcsc)) error {
	p := pcsc{lib: C.pcsc_open(load)}
	if p.lib == nil {
		return nil
	}
	defer C.dlclose(p.lib)

	if result := C.pcsc_establish(p.lib, &p.context); result != 0 {
		return noService(result)
	}
	defer C.pcsc_release(p.lib, p.context)

	names := make([]byte, 16<<10)
	size := C.ulong(len(names))
	switch result := C.pcsc_list(p.lib, p.context, (*C.char)(unsafe.Pointer(&names[0])), &size); result {
	case 0:
		p.readers = strings.FieldsFunc(string(names[:size]), func(r rune) bool { return r == 0 })
	case pcscNoReaders: // not an error: a USB token is its own reader
	default:
		return noService(result)
	}

	f(p)
	return nil
}

// serviceError returns why a library that uses pcscd cannot have found any reader.
func serviceError() error { return withPCSC(0, func(pcsc) {}) }

func noService(result C.long) error {
	if result == pcscForbidden {
		return Errorf(NoService, "the smart card service pcscd refuses this user: allow org.debian.pcsc-lite.access_pcsc and access_card in a polkit rule")
	}
	return Errorf(NoService, `the smart card service pcscd does not answer: install the package pcscd or pcsc-lite, and run "systemctl start pcscd.socket"`)
}

// reset makes the card forget that its PIN was entered. C_Logout of OpenSC before 0.24 leaves a PIV card open to every program, and
// to the next person at a PIN pad. A card that cannot be reset is usually gone, which has the same effect.
func (c Card) reset() {
	c.inReader(func(p pcsc, reader *C.char) { C.pcsc_reset(p.lib, p.context, reader) })
}

// A sender sends one command to a card. The status is 0 if there is no response.
type sender func(command ...byte) (data []byte, status int)

// talk calls f if the card is in a reader of pcscd.
func (c Card) talk(f func(sender)) {
	c.inReader(func(p pcsc, reader *C.char) {
		f(func(command ...byte) ([]byte, int) {
			response := make([]byte, 256+2)
			n := C.pcsc_transmit(p.lib, p.context, reader, (*C.uchar)(&command[0]), C.ulong(len(command)), (*C.uchar)(&response[0]), C.ulong(len(response)))
			if n < 2 {
				return nil, 0
			}
			return response[:n-2], int(response[n-2])<<8 | int(response[n-1])
		})
	})
}

func (c Card) inReader(f func(p pcsc, reader *C.char)) {
	_ = withPCSC(0, func(p pcsc) { // without pcscd, the card is in none of its readers
		for _, name := range p.readers {
			if describes(c.Reader, name) {
				text := C.CString(name)
				f(p, text)
				C.free(unsafe.Pointer(text))
			}
		}
	})
}

// describes reports whether the description of a PKCS#11 slot is that of this reader. Libraries cut long names.
func describes(slot, reader string) bool {
	const room = 64
	return slot == reader || (len(reader) > room && len(slot) > room/2 && strings.HasPrefix(reader, strings.TrimSuffix(slot, "...")))
}
