// This file connects to SFTP servers, and lists and reads the backups there. sftpupload.go stores them.

package backups

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

// A sftpServer is a directory on an SFTP server.
type sftpServer struct {
	url     *url.URL
	dir     string // absolute, or relative to the home directory
	key     string // file
	hostKey ssh.PublicKey

	noRename atomic.Bool // the server has refused to rename a file
}

// errSFTPAddress does not quote the address, which may have a secret in it.
var errSFTPAddress = errors.New("sftp must be an address such as sftp://backup@nas.example.com/keyferry, without a password")

func newServer(s DestinationConfig) (*sftpServer, error) {
	u, err := url.Parse(s.SFTP)
	if err != nil {
		return nil, errSFTPAddress
	}
	if _, secret := u.User.Password(); u.Scheme != "sftp" || u.Hostname() == "" || u.User.Username() == "" || secret || u.Path == "" {
		return nil, errSFTPAddress
	}
	if !path.IsAbs(s.KeyFile) {
		return nil, errors.New("key_file must be the absolute path of a private key for the SFTP server")
	}

	host, _, _, _, err := ssh.ParseAuthorizedKey([]byte(s.HostKey)) // also with the name of the host before it, as ssh-keyscan writes it
	if err != nil {
		return nil, errors.New("host_key must be the public key of the SFTP server, such as \"ssh-ed25519 AAAA…\". " +
			"\"ssh-keyscan\" shows it: compare it with the one on the server")
	}

	dir := u.Path
	if rest, home := strings.CutPrefix(dir+"/", "/~/"); home {
		dir = path.Join(".", rest)
	}
	return &sftpServer{url: u, dir: dir, key: s.KeyFile, hostKey: host}, nil
}

func (s *sftpServer) String() string { return s.url.String() }

// A connection is an SFTP session. It ends with its context, even while a call waits for an answer.
type connection struct {
	*sftp.Client
	to    *sftpServer
	moved func()
	cause func(error) error // explains a lost connection
	end   func()
}

func (c connection) Close() error {
	c.end()
	return nil
}

func (s *sftpServer) signer() (ssh.Signer, error) {
	text, err := secretFile("key_file", s.key)
	if err != nil {
		return nil, err
	}
	defer clear(text)
	key, err := parseSSHKey(text)
	if is[*ssh.PassphraseMissingError](err) {
		return nil, fmt.Errorf("the key in %s has a passphrase: remove it with \"ssh-keygen -p -f %[1]s\"", s.key)
	} else if err != nil {
		return nil, fmt.Errorf("the key in %s cannot be used (%w): set key_file to a private key as ssh-keygen writes it", s.key, err)
	}
	return key, nil
}

// parseSSHKey returns the first private key in a file, in whichever encoding the file has.
func parseSSHKey(file []byte) (ssh.Signer, error) {
	objects, err := identity.Objects(file)
	i := slices.IndexFunc(objects, func(o *pem.Block) bool { return strings.HasSuffix(o.Type, "PRIVATE KEY") })
	switch {
	case i < 0 && errors.Is(err, identity.ErrPKCS12):
		return nil, errors.New("it is a PKCS #12 file")
	case i < 0 && bytes.Contains(file, []byte("PuTTY-User-Key-File")):
		return nil, errors.New(`it is in the format of PuTTY, which "puttygen -O private-openssh" converts`)
	case i < 0:
		return nil, cmp.Or(err, errors.New("the file has no private key"))
	case objects[i].Type == "ENCRYPTED PRIVATE KEY":
		return nil, &ssh.PassphraseMissingError{}
	}

	block := objects[i]
	defer clear(block.Bytes)
	for _, label := range []string{block.Type, "RSA PRIVATE KEY", "EC PRIVATE KEY"} { // a DER file does not say which type of key it has
		text := pem.EncodeToMemory(&pem.Block{Type: label, Headers: block.Headers, Bytes: block.Bytes})
		key, refused := ssh.ParsePrivateKey(text)
		clear(text)
		if refused == nil {
			return key, nil
		} else if label == block.Type {
			err = refused
		}
	}

	return nil, err
}

func (s *sftpServer) connect(ctx context.Context) (_ connection, err error) {
	key, err := s.signer()
	if err != nil {
		return connection{}, err
	}

	address := net.JoinHostPort(s.url.Hostname(), cmp.Or(s.url.Port(), "22"))
	ctx, moved, end := withStallTimeout(ctx)
	c := connection{to: s, moved: moved, end: end, cause: func(err error) error { return networkCause(ctx, address, err) }}
	defer func() {
		if err != nil {
			end()
		}
	}()

	raw, err := (&net.Dialer{Timeout: 30 * time.Second}).DialContext(ctx, "tcp", address)
	if err != nil {
		return c, c.cause(err)
	}

	context.AfterFunc(ctx, func() { raw.Close() })
	raw.SetDeadline(time.Now().Add(time.Minute)) // for the handshake
	user := s.url.User.Username()
	conn, channels, requests, err := ssh.NewClientConn(raw, address, &ssh.ClientConfig{User: user, Auth: []ssh.AuthMethod{ssh.PublicKeys(key)},
		HostKeyCallback: s.checkHostKey, HostKeyAlgorithms: algorithms(s.hostKey)})

	other, explained := errors.AsType[errs.Explained](err)
	unshared, _ := errors.AsType[*ssh.AlgorithmNegotiationError](err)
	switch {
	case explained:
		return c, other
	case unshared != nil && unshared.What == "host key":
		return c, errs.Explain(err, "the server has no host key of the type %s: "+
			"use one that \"ssh-keyscan\" shows, after comparing it with the one on the server", s.hostKey.Type())
	case err != nil && strings.Contains(err.Error(), "unable to authenticate"): // the library has no type for it
		return c, errs.Explain(err, "the server does not accept the key %s for the user %s: add %q to that user's authorized_keys",
			ssh.FingerprintSHA256(key.PublicKey()), user, bytes.TrimSpace(ssh.MarshalAuthorizedKey(key.PublicKey())))
	case err != nil:
		return c, c.cause(err)
	}

	if c.Client, err = sftp.NewClient(ssh.NewClient(conn, channels, requests), sftp.UseConcurrentWrites(true)); err != nil {
		if ctx.Err() != nil {
			return c, c.cause(err)
		}
		return c, fmt.Errorf("the server accepts the key but does not start SFTP (%w): allow SFTP for the user %s", err, user)
	}
	return c, raw.SetDeadline(time.Time{})
}

// checkHostKey refuses every host key but the configured one.
func (s *sftpServer) checkHostKey(_ string, _ net.Addr, key ssh.PublicKey) error {
	if string(key.Marshal()) != string(s.hostKey.Marshal()) {
		return errs.Explain(nil, "the server has another host key (%s) than the configuration (%s): find out why before you change the host key",
			ssh.FingerprintSHA256(key), ssh.FingerprintSHA256(s.hostKey))
	}
	return nil
}

// algorithms selects the configured key's type, in case the server has several host keys.
func algorithms(key ssh.PublicKey) []string {
	if key.Type() == ssh.KeyAlgoRSA {
		return []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
	}
	return []string{key.Type()}
}

func (c connection) path(name string) string { return path.Join(c.to.dir, name) }

// refused reports whether the server has answered a request with an error, as opposed to a lost connection.
func refused(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) || is[*sftp.StatusError](err)
}

// failed explains why the server did not do something with files: "create", "write", "list" or "read" them.
func (c connection) failed(verb string, err error) error {
	user := c.to.url.User.Username()
	dir := c.to.dir
	switch {
	case err == nil:
		return nil
	case !refused(err):
		return c.cause(err)
	case errors.Is(err, fs.ErrNotExist):
		return errs.Explain(nil,
			"the directory %s does not exist on the server: create it, or correct the path in the address, where /~/ stands for the home directory", dir)
	case errors.Is(err, fs.ErrPermission):
		return errs.Explain(err, "the user %s may not %s files in %s: grant that right on the server", user, verb, dir)
	case verb == "create" || verb == "write":
		return errs.Explain(err, "the server cannot %s a file in %s (%v): check whether its disk is full", verb, dir, err)
	}

	return errs.Explain(err, "the server cannot %s files in %s (%v): check the log of the server", verb, dir, err)
}

func (s *sftpServer) reach(ctx context.Context) error {
	c, err := s.connect(ctx)
	if err != nil {
		return err
	}
	return c.Close()
}

func (s *sftpServer) List(ctx context.Context) ([]File, error) {
	found, err := s.find(ctx, filePrefix)
	return backupsAmong(found), err
}

func (s *sftpServer) find(ctx context.Context, prefix string) ([]entry, error) {
	c, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	found, err := c.entries(prefix)
	return finished(found), err
}

// entries lists the files whose names begin with prefix, including those of unfinished uploads.
func (c connection) entries(prefix string) ([]entry, error) {
	all, err := c.ReadDir(c.to.dir)
	if err != nil {
		return nil, c.failed("list", err)
	}
	var found []entry
	for _, e := range all {
		if strings.HasPrefix(e.Name(), prefix) && e.Mode().IsRegular() {
			found = append(found, entry{e.Name(), e.Size()})
		}
	}
	return found, nil
}

func (s *sftpServer) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := checkFileName(name); err != nil {
		return nil, err
	}
	return s.open(ctx, name)
}

func (s *sftpServer) open(ctx context.Context, name string) (io.ReadCloser, error) {
	c, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	in, err := c.open(name)
	if err != nil {
		c.Close()
		return nil, err
	}
	in.end = c.end
	return in, nil
}

func (c connection) open(name string) (downloadReader, error) {
	f, err := c.Open(c.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return downloadReader{}, notFoundError(name)
	} else if err != nil {
		return downloadReader{}, c.failed("read", err)
	}
	// The library pipelines the requests of a large read, which saves a round trip for each block.
	return downloadReader{bufio.NewReaderSize(f, 1<<20), c.moved, func(err error) error { return c.failed("read", err) }, func() { f.Close() }}, nil
}

func (s *sftpServer) discard(ctx context.Context, name string) (gone bool) {
	c, err := s.connect(ctx)
	if err != nil {
		return false
	}
	defer c.Close()
	found, err := c.entries(name) // includes its marker files
	if err != nil {
		found = []entry{{name: name}}
	}
	return !slices.ContainsFunc(found, func(e entry) bool { return c.Remove(c.path(e.name)) != nil })
}
