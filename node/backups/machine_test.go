package backups

import "testing"

func TestElsewhere(t *testing.T) {
	data := t.TempDir()
	for c, want := range map[Target]bool{
		{Directory: t.TempDir()}:                            false,
		{Directory: t.TempDir(), OtherMachine: true}:        false, // it has the disk of the data
		{Directory: "/dev"}:                                 false, // another file system of this machine
		{Directory: "/dev", OtherMachine: true}:             true,
		{S3: "https://s3.example.com/bucket"}:               true,
		{S3: "https://127.0.0.1:9000/bucket"}:               false,
		{SFTP: "sftp://backup@[::1]/keyferry"}:              false,
		{SFTP: "sftp://backup@localhost/keyferry"}:          false,
		{SFTP: "sftp://u@localhost:22", OtherMachine: true}: true, // a tunnel
	} {
		at := &target{Target: c} // which connects to nothing
		if c.Directory != "" {
			at.Place = inDirectory{Directory{Path: c.Directory}}
		}
		if got := at.offsite(data); got != want {
			t.Errorf("%+v is on another machine: %t", c, got)
		}
	}
}
