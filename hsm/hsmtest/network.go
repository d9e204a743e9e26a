package hsmtest

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/keyferry/keyferry/hsm"
	"golang.org/x/sys/unix"
)

// A Network stands before a SoftHSM, which then looks like an nShield without files. It delays and counts the calls of all processes.
type Network struct { // shared with testdata/device_network.h
	delay, limit, told, waited, own, refused, sessions, atOnce, _ atomic.Int64
	calls                                                         [68]atomic.Int64
}

// NewNetwork puts a network without delay before a SoftHSM, in dir. Further limits are lines as in testdata/device.c. What uses soft
// itself is another program, whose calls are not counted.
func NewNetwork(t testing.TB, dir string, soft hsm.Config, limits ...string) (hsm.Config, *Network) {
	t.Helper()
	lines := append(limits[:len(limits):len(limits)], "network", "manufacturer nCipher Corp. Ltd", "model nShield", "oaep", "calls 210B 210A", "lacks 2109", "")
	cfg := Device{Name: soft.Name, Limits: strings.Join(lines, "\n")}.wrap(t, dir, soft)
	f, err := os.Create(filepath.Join(dir, "network"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	const size = unsafe.Sizeof(Network{})
	shared, err := unix.Mmap(int(f.Fd()), 0, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err = cmp.Or(err, f.Truncate(int64(size))); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Munmap(shared) })
	return cfg, (*Network)(unsafe.Pointer(&shared[0]))
}

// Delay sets the time that each call waits from now on.
func (n *Network) Delay(d time.Duration) { n.delay.Store(int64(d)) }

// Limit limits the sessions of each process; 0 is no limit. C_GetTokenInfo shows that only if told is set.
func (n *Network) Limit(sessions int, told bool) {
	n.limit.Store(int64(sessions))
	n.told.Store(0)
	if told {
		n.told.Store(1)
	}
}

// Traffic is what has crossed a Network.
type Traffic struct {
	Calls    int
	By       map[string]int // the same by function, such as "C_Sign"; rare ones are "other"
	Waited   time.Duration  // the sum of their delays
	Own      time.Duration  // the sum of their times in SoftHSM
	AtOnce   int            // the most calls that one process had in progress
	Sessions int            // the most that one process had after it opened one
	Refused  int            // sessions over the limit
}

var functionNames = [68]string{2: "C_GetInfo", 4: "C_GetSlotList", 6: "C_GetTokenInfo", 7: "C_GetMechanismList", 8: "C_GetMechanismInfo",
	12: "C_OpenSession", 13: "C_CloseSession", 15: "C_GetSessionInfo", 18: "C_Login", 20: "C_CreateObject", 21: "C_CopyObject", 22: "C_DestroyObject",
	24: "C_GetAttributeValue", 25: "C_SetAttributeValue", 26: "C_FindObjectsInit", 27: "C_FindObjects", 28: "C_FindObjectsFinal", 42: "C_SignInit",
	43: "C_Sign", 58: "C_GenerateKey", 59: "C_GenerateKeyPair", 60: "C_WrapKey", 61: "C_UnwrapKey", 62: "C_DeriveKey"}

// Take returns the traffic since it was last called.
func (n *Network) Take() Traffic {
	t := Traffic{By: map[string]int{}, Waited: time.Duration(n.waited.Swap(0)), Own: time.Duration(n.own.Swap(0)),
		AtOnce: int(n.atOnce.Swap(0)), Sessions: int(n.sessions.Swap(0)), Refused: int(n.refused.Swap(0))}
	for i, name := range functionNames {
		if calls := int(n.calls[i].Swap(0)); calls > 0 {
			t.Calls += calls
			t.By[cmp.Or(name, "other")] += calls
		}
	}
	return t
}
