// This file finds out whether a destination is on this machine, because backups there are lost together with the node.

package backups

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/node/keys/keysync"
	"golang.org/x/sys/unix"
)

// builtIn is the name of the destination in the data directory, which a node uses while its configuration names no other.
const builtIn = "local"

func (b *Backups) builtInPath() string { return filepath.Join(b.deps.Dir, "backups") }

// checkRoom keeps backups in the data directory from filling its disk, which also holds the Raft log.
func (b *Backups) checkRoom(t *target, size int64) error {
	if d, _ := t.directory(); d.Path == b.builtInPath() && keysync.CheckRoom(b.deps.Dir, keysync.DiskReserve+uint64(size)) != nil {
		return fmt.Errorf("the disk of %s is nearly full: free space there, or add a destination on another machine", d.Path)
	}
	return nil
}

// directory returns the target's directory, and false if the target is a server.
func (t *target) directory() (Directory, bool) {
	d, is := t.Destination.(inDirectory)
	return d.Directory, is
}

// networkFileSystems are the types in statfs(2) whose files are on another machine.
var networkFileSystems = []uint32{unix.NFS_SUPER_MAGIC, unix.SMB_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC,
	unix.CEPH_SUPER_MAGIC, unix.AFS_SUPER_MAGIC}

// onLoopback reports whether a server is addressed as the machine itself.
func (t DestinationConfig) onLoopback() bool {
	u, err := url.Parse(t.S3 + t.SFTP)
	if err != nil {
		return false
	}
	ip := net.ParseIP(u.Hostname())
	return ip.IsLoopback() || ip.IsUnspecified() || strings.EqualFold(u.Hostname(), "localhost")
}

// A resolver returns the addresses of a host, as net.Resolver.LookupIP does.
type resolver func(ctx context.Context, network, host string) ([]net.IP, error)

// onThisMachine reports whether a server has an address of this machine, under any name. A name that only a proxy can resolve has none.
func (t DestinationConfig) onThisMachine(ctx context.Context, resolve resolver) bool {
	u, err := url.Parse(t.S3 + t.SFTP)
	if err != nil || t.onLoopback() {
		return err == nil
	}

	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	ips, _ := resolve(ctx, "ip", u.Hostname())
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(ips, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
			network, ok := a.(*net.IPNet)
			return ok && network.IP.Equal(ip)
		})
	})
}

// offsite reports whether the backups at a target survive the loss of the machine with the data directory. A second disk does not.
func (t *target) offsite(ctx context.Context, dataDir string, resolve resolver) bool {
	d, is := t.directory()
	if !is {
		return t.OtherMachine || !t.onThisMachine(ctx, resolve)
	}
	var fs unix.Statfs_t
	return unix.Statfs(d.Path, &fs) == nil && (t.OtherMachine || slices.Contains(networkFileSystems, uint32(fs.Type))) && !d.SameDisk(dataDir)
}

// SameDisk reports whether the directory is on the same disk as other, so that both would be lost together.
func (d Directory) SameDisk(other string) bool {
	device := func(path string) (uint64, bool) {
		info, err := os.Stat(path)
		if err != nil {
			return 0, false
		}
		s, ok := info.Sys().(*syscall.Stat_t)
		if !ok {
			return 0, false
		}
		return s.Dev, true
	}

	a, one := device(d.Path)
	b, two := device(other)
	return one && two && a == b
}
