package preflight

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// A listener is a TCP socket that listens on this machine.
type listener struct {
	Address netip.AddrPort
	UID     uint32
	PID     int // 0 if the process cannot be inspected
	Program string
}

func (l listener) holder() string {
	if l.PID == 0 {
		return fmt.Sprintf("a program of user %d", l.UID)
	}
	return fmt.Sprintf("%s (process %d)", l.Program, l.PID)
}

// listeners returns the listeners that proc(5) shows, which may be none.
func listeners() (list []listener) {
	byLink := map[string]int{} // as in /proc/PID/fd -> index in list
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, _ := os.ReadFile(table)
		for line := range strings.Lines(string(text)) {
			if l, inode, ok := parseListener(line); ok {
				byLink["socket:["+inode+"]"] = len(list)
				list = append(list, l)
			}
		}
	}
	fds, _ := filepath.Glob("/proc/[0-9]*/fd/*")
	for _, fd := range fds {
		link, _ := os.Readlink(fd)
		if i, ok := byLink[link]; ok && list[i].PID == 0 {
			process := filepath.Dir(filepath.Dir(fd))
			name, _ := os.ReadFile(filepath.Join(process, "comm"))
			list[i].PID, _ = strconv.Atoi(filepath.Base(process))
			list[i].Program = strings.TrimSpace(string(name))
		}
	}
	return list
}

func parseListener(line string) (l listener, inode string, ok bool) {
	const listening = "0A"
	f := strings.Fields(line)
	if len(f) < 10 || f[3] != listening {
		return l, "", false
	}
	hexIP, hexPort, _ := strings.Cut(f[1], ":")
	raw, err1 := hex.DecodeString(hexIP)
	port, err2 := strconv.ParseUint(hexPort, 16, 16)
	uid, err3 := strconv.ParseUint(f[7], 10, 32)
	for i := 0; i+4 <= len(raw); i += 4 { // the kernel prints words of 32 bits
		binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
	}
	ip, ok := netip.AddrFromSlice(raw)
	return listener{Address: netip.AddrPortFrom(ip, uint16(port)), UID: uint32(uid)}, f[9], ok && err1 == nil && err2 == nil && err3 == nil
}
