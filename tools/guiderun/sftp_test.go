package guiderun

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"net"
	"os"
	"strings"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

// serveSFTP runs an SFTP server on a machine, for the keys in its /home/backup/.ssh/authorized_keys. It returns the public host key.
func serveSFTP(w *World, m *Machine) string {
	m.Must("mkdir -p /home/backup/.ssh /home/backup/keyferry")
	home := m.Path("/home/backup")
	config := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		authorized, err := os.ReadFile(home + "/.ssh/authorized_keys")
		if err == nil && !bytes.Contains(authorized, bytes.TrimSpace(ssh.MarshalAuthorizedKey(key))) {
			err = errors.New("unknown key")
		}
		return nil, err
	}}

	_, key, err := ed25519.GenerateKey(nil)
	w.check(err)
	host, err := ssh.NewSignerFromKey(key)
	w.check(err)
	config.AddHostKey(host)

	l := m.Listen(22)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serveFiles(conn, config, home)
		}
	}()
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(host.PublicKey())))
}

// serveFiles ignores errors: the node at the other end reports them.
func serveFiles(conn net.Conn, config *ssh.ServerConfig, home string) {
	defer conn.Close()
	_, sessions, requests, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}

	go ssh.DiscardRequests(requests)
	for session := range sessions {
		channel, requests, err := session.Accept()
		if err != nil {
			return
		}
		go func() {
			for r := range requests {
				r.Reply(r.Type == "subsystem", nil)
			}
		}()
		if server, err := sftp.NewServer(channel, sftp.WithServerWorkingDirectory(home)); err == nil {
			server.Serve()
		}
		channel.Close()
	}
}
