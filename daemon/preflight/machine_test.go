package preflight

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"golang.org/x/sys/unix"
)

// TestSwap has stand-ins for /proc and /sys, because a test cannot switch swap on.
func TestSwap(t *testing.T) {
	const head = "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n"
	for table, want := range map[string]Result{
		"":                                    OK,
		"/dev/zram0   partition\t8\t0\t100\n": OK,
		"/dev/zram1   partition\t8\t0\t100\n": Warning,
		"/dev/dm-0    partition\t8\t0\t-2\n":  Unchecked,
		"/dev/dm-1    partition\t8\t0\t-2\n":  Warning,
		"/dev/zram0   partition\t8\t0\t100\n/swap\\040file file\t8\t0\t-2\n": Warning,
	} {
		root := fstest.MapFS{"proc/swaps": {Data: []byte(head + table)},
			"sys/block/zram0/backing_dev": {Data: []byte("none\n")}, "sys/block/zram1/backing_dev": {Data: []byte("/dev/sda3\n")},
			"sys/block/dm-0/dm/uuid": {Data: []byte("CRYPT-PLAIN-swap\n")}, "sys/block/dm-1/dm/uuid": {Data: []byte("LVM-abc\n")}}
		for _, locked := range []bool{false, true} {
			if f := evaluateSwap(root, locked); f.Result != want || (f.Remedy == "") != (want == OK) {
				t.Errorf("%q: %+v, want %s", table, f, want)
			}
		}
	}

	if f := evaluateSwap(fstest.MapFS{}, true); f.Result != Unchecked {
		t.Errorf("without /proc/swaps: %+v", f)
	}
}

func TestClock(t *testing.T) {
	now := time.Now()
	for i, c := range []struct {
		got  Finding
		want Result
	}{
		{evaluateClock(now, time.Time{}, time.Millisecond, nil), OK},
		{evaluateClock(now, now.Add(time.Second), time.Millisecond, nil), OK},
		{evaluateClock(now, now.Add(time.Hour), time.Millisecond, nil), Warning},
		{evaluateClock(now, now, 16*time.Second, nil), Warning},
		{evaluateClock(now, now, 0, unix.EPERM), Unchecked},
	} {
		if c.got.Result != c.want {
			t.Errorf("%d: %+v, want %s", i, c.got, c.want)
		}
	}
}

// TestAddresses has a stand-in for DNS.
func TestAddresses(t *testing.T) {
	dns := map[string]string{"debian": "127.0.1.1", "nat": "192.0.2.77", "own": "192.0.2.1"}
	names := network{own: []netip.Addr{netip.MustParseAddr("127.0.1.1"), netip.MustParseAddr("192.0.2.1")},
		lookup: func(_ context.Context, host string) ([]netip.Addr, error) {
			ip, err := netip.ParseAddr(dns[host])
			return []netip.Addr{ip}, err
		}}

	for address, want := range map[string]string{
		"own:7443": "ok", "own:7444": "unchecked...unless a proxy", "debian:7443": "unchecked...getent hosts debian", "nat:7443": "warning...is 192.0.2.77",
		"unknown:7443": "warning...cannot resolve", "localhost:7443": "warning...only from this machine", "0.0.0.0:7443": "warning...only from this machine",
	} {
		c := &checker{}
		c.cfg.Peer.Listen = ":7443"
		c.cfg.Peer.Address = address
		c.cfg.WebConf = config.WebConf{Listen: ":443", URL: "https://own"}
		c.addresses(t.Context(), names)
		n := &testNode{T: t, dir: "/none"}
		n.expect(c.findings[:1], want)
		n.expect(c.findings[1:], "ok webconf.url:")
	}
}

func TestListeners(t *testing.T) {
	for _, address := range []string{"127.0.0.2:0", "[::1]:0"} {
		ln, err := net.Listen("tcp", address)
		if strings.HasPrefix(address, "[") && (errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.EAFNOSUPPORT)) {
			t.Skip("IPv4 has passed, and this machine has no IPv6")
		} else if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		if all := listeners(); !slices.ContainsFunc(all, func(l listener) bool {
			return l.Address.String() == ln.Addr().String() && l.PID == os.Getpid() && int(l.UID) == os.Getuid()
		}) {
			t.Errorf("%s is not in %+v", ln.Addr(), all)
		}
	}
}

// TestPortBesideTheDaemon: that the daemon runs does not make each port its own.
func TestPortBesideTheDaemon(t *testing.T) {
	at := netip.MustParseAddrPort("127.0.0.1:443")
	for want, holders := range map[string][]listener{
		"ok":                         {{Address: netip.MustParseAddrPort("[::]:443"), PID: 7, UID: 100}},
		"ok p":                       {{Address: at, UID: 100}, {Address: netip.MustParseAddrPort("192.0.2.1:443"), PID: 8}},
		"failed...nginx (process 8)": {{Address: at, PID: 8, UID: 100, Program: "nginx"}},
		"failed...user 33":           {{Address: at, UID: 33}},
		"unchecked":                  nil,
	} {
		c := &checker{request: request{Daemon: Daemon{PID: 7, UID: 100}, Listeners: holders}, ownDaemon: true}
		c.portInUse("p", at.String(), at)
		(&testNode{T: t, dir: "/none"}).expect(c.findings, want)
	}
}

// TestCardBesideTheDaemon: the module of a smart card is not loaded a second time.
func TestCardBesideTheDaemon(t *testing.T) {
	soft := hsmtest.SoftHSM(t, t.TempDir())
	for _, d := range []Daemon{{PID: 7, Cards: []string{"card"}}, {PID: 7, Silent: true}} {
		c := &checker{request: request{Daemon: d}}
		c.module(t.Context(), config.Module{Name: "card", Path: soft.Path, Env: soft.Env})
		if got := fmt.Sprint(c.findings); len(c.findings) != 1 || !strings.Contains(got, "unchecked not loaded") {
			t.Errorf("%+v: %s", d, got)
		}
	}
}
