package backups

import (
	"context"
	"net"
	"testing"
)

func TestElsewhere(t *testing.T) {
	data := t.TempDir()
	own, err := net.InterfaceAddrs()
	if err != nil || len(own) == 0 {
		t.Fatal("this machine has no address:", err)
	}

	names := map[string][]net.IP{"s3.example.com": {net.IPv4(203, 0, 113, 77)}, "alias.example.com": {net.IPv4(127, 0, 1, 1)},
		"self.example.com": {own[len(own)-1].(*net.IPNet).IP}}
	resolve := func(_ context.Context, _, host string) ([]net.IP, error) { return names[host], nil } // a stand-in for DNS
	for c, want := range map[DestinationConfig]bool{
		{Directory: t.TempDir()}:                            false,
		{Directory: t.TempDir(), OtherMachine: true}:        false, // it has the disk of the data
		{Directory: "/dev"}:                                 false, // another file system of this machine
		{Directory: "/dev", OtherMachine: true}:             true,
		{S3: "https://s3.example.com/bucket"}:               true,
		{S3: "https://alias.example.com/bucket"}:            false,
		{S3: "https://self.example.com/bucket"}:             false,
		{S3: "https://127.0.0.1:9000/bucket"}:               false,
		{SFTP: "sftp://backup@[::1]/keyferry"}:              false,
		{SFTP: "sftp://backup@localhost/keyferry"}:          false,
		{SFTP: "sftp://u@localhost:22", OtherMachine: true}: true, // a tunnel
	} {
		at := &target{DestinationConfig: c} // which connects to nothing
		if c.Directory != "" {
			at.Destination = inDirectory{Directory{Path: c.Directory}}
		}
		if got := at.offsite(t.Context(), data, resolve); got != want {
			t.Errorf("%+v is on another machine: %t", c, got)
		}
	}
}
