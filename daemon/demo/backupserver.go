package demo

import (
	"bytes"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

const backupDir = "backups"

// A backupServer is an SFTP server in the demo's process. Like each daemon, it simulates a separate machine.
type backupServer struct {
	listener    net.Listener
	config      *ssh.ServerConfig
	destination config.Backup
}

// startBackupServer stores backups below dir. Its port and keys are new at each start, and only the nodes get the key.
func startBackupServer(dir string) (*backupServer, error) {
	files := filepath.Join(dir, backupDir)
	keyFile := filepath.Join(dir, "backup-server.key")
	if err := os.MkdirAll(files, 0o700); err != nil {
		return nil, err
	}

	host, _, err := newSSHKey()
	if err != nil {
		return nil, err
	}

	client, clientPEM, err := newSSHKey()
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(keyFile, clientPEM, 0o600); err != nil {
		return nil, err
	}

	s := &backupServer{config: &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if !bytes.Equal(key.Marshal(), client.PublicKey().Marshal()) {
			return nil, errors.New("unknown key")
		}
		return nil, nil
	}}}

	s.config.AddHostKey(host)
	if s.listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return nil, err
	}

	address := url.URL{Scheme: "sftp", User: url.User("backup"), Host: s.listener.Addr().String(), Path: files}
	s.destination = config.Backup{Name: "backup-server", SFTP: address.String(), KeyFile: keyFile, OtherMachine: true,
		HostKey: string(bytes.TrimSpace(ssh.MarshalAuthorizedKey(host.PublicKey())))}
	go s.accept()
	return s, nil
}

func newSSHKey() (signer ssh.Signer, file []byte, err error) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, nil, err
	}
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		return nil, nil, err
	}
	signer, err = ssh.NewSignerFromKey(key)
	return signer, pem.EncodeToMemory(block), err
}

func (s *backupServer) accept() {
	for {
		conn, err := s.listener.Accept()
		if err != nil {
			return
		}
		go s.serve(conn)
	}
}

// serve ignores errors: the node at the other end reports them.
func (s *backupServer) serve(conn net.Conn) {
	defer conn.Close()
	_, sessions, requests, err := ssh.NewServerConn(conn, s.config)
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
		if server, err := sftp.NewServer(channel); err == nil {
			server.Serve()
		}
		channel.Close()
	}
}
