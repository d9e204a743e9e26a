// Package outbound runs the destinations for backups and the recipients of notifications that people add for the whole cluster,
// and keeps the secret of its identity provider.
package outbound

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/notify/send"
)

// Local is a node's copy of the settings, with their secrets. It is on disk, because a sealed node has no replicated state.
type Local struct {
	node  string
	vault vault

	mu      sync.Mutex
	allowed Allowed
	current settings
}

// settings are what a node has taken from the replicated state.
type settings struct {
	Destinations []model.Destination `json:"destinations"`
	Recipients   []model.Recipient   `json:"recipients"`
	Secrets      []string            `json:"secrets"` // IDs, also of requests that wait for approval

	// History (the cluster and its generation) and Index say from which state the settings were taken. A node that starts or catches up
	// passes through earlier states, which it must ignore: following them would delete secrets.
	History string `json:"history"`
	Index   uint64 `json:"index"`
}

const settingsFile = "settings.json"

// Open reads the copy in a node's data directory. One that is missing or damaged is taken from the replicated state again.
func Open(node, dataDir string, allowed Allowed) *Local {
	l := &Local{node: node, vault: vault(filepath.Join(dataDir, "outbound")), allowed: allowed}
	if content, _ := os.ReadFile(l.vault.path(settingsFile)); json.Unmarshal(content, &l.current) != nil {
		l.current = settings{}
	}
	return l
}

// Forget deletes the copy, for a node that leaves its cluster or its history.
func (l *Local) Forget() error {
	l.set(settings{})
	return os.RemoveAll(string(l.vault))
}

func (l *Local) set(s settings) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current = s
}

func (l *Local) get() settings {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current
}

// Allow replaces the addresses that the node may use.
func (l *Local) Allow(a Allowed) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.allowed = a
}

// Allowed returns the addresses that the node may use.
func (l *Local) Allowed() Allowed {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.allowed
}

// Destinations returns the destinations for backups. One that this node cannot use is among them, so that it is reported as failing.
func (l *Local) Destinations() (list []backups.Added) {
	for _, d := range l.get().Destinations {
		s, missing := l.vault.get(d.Secret)
		w := fileWriter{vault: l.vault}
		t := backupTarget(d, s, &w)
		list = append(list, backups.Added{DestinationConfig: t, Unusable: cmp.Or(l.Allowed().refusal(l.node, d.Address), missing, w.err, t.Check())})
	}
	return list
}

// Recipients returns the recipients of notifications, also those that this node cannot use.
func (l *Local) Recipients() (list []notify.Recipient) {
	for _, r := range l.get().Recipients {
		s, missing := l.vault.get(r.Secret)
		w := fileWriter{vault: l.vault}
		to, invalid := sendTarget(r, s, &w).Recipient()
		if r.Kind != mail && serverOf(s.URL) != r.Address { // approvers saw only the address
			invalid = errors.New("its URL is for another server than its address: change it, and enter the URL again")
		}
		if err := cmp.Or(l.Allowed().refusal(l.node, r.Address), missing, w.err, invalid); err != nil {
			to = notify.Recipient{Name: r.Name, Kind: r.Kind, Where: r.Address, Severity: r.Severity, Approvals: r.Approvals, KeyLabels: r.KeyLabels, Unusable: err}
		}
		to.Since = r.Saved.Time
		list = append(list, to)
	}

	return list
}

// Kinds of destinations.
const (
	Directory = "directory"
	S3        = "s3"
	SFTP      = "sftp"
)

// KindOf returns the kind of destination that an address names, or "".
func KindOf(address string) string {
	switch scheme, _, _ := strings.Cut(address, "://"); {
	case filepath.IsAbs(address):
		return Directory
	case scheme == "sftp":
		return SFTP
	case scheme == "https" || scheme == "http":
		return S3
	}
	return ""
}

func backupTarget(d model.Destination, s secrets, w *fileWriter) backups.DestinationConfig {
	t := backups.DestinationConfig{Name: d.Name}
	switch KindOf(d.Address) {
	case S3:
		credentials := fmt.Sprintf("aws_access_key_id = %s\naws_secret_access_key = %s\n", s.AccessKeyID, s.AccessKey)
		t.CAFile = w.issuers(d.Issuers)
		t.CredentialsFile = w.file(d.Secret, "s3", credentials)
		t.S3 = d.Address
		t.Region = d.Region
	case SFTP:
		t.KeyFile = w.file(d.Secret, "ssh", s.SSHKey)
		t.SFTP = d.Address
		t.HostKey = d.HostKey
	default:
		t.Directory = d.Address
	}

	return t
}

const mail = "mail"

func sendTarget(r model.Recipient, s secrets, w *fileWriter) send.Target {
	t := send.Target{Name: r.Name, User: r.User, PasswordFile: w.file(r.Secret, "password", s.Password), TLS: r.TLS, CAFile: w.issuers(r.Issuers),
		Severity: r.Severity, Approvals: &r.Approvals, KeyLabels: r.KeyLabels}
	if r.Kind == mail {
		t.To = r.To.Items()
		t.From = r.From
		t.SMTP = r.Address
	} else {
		t.TokenFile = w.file(r.Secret, "bearer", s.Bearer)
		t.SigningFile = w.file(r.Secret, "signing", s.Signing)
		t.URL = s.URL
		t.Format = r.Kind
	}
	return t
}

// serverOf returns the part of a webhook's URL that is no secret, or "" if it is not such a URL.
func serverOf(address string) string {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || (u.Scheme != "https" && u.Scheme != "http") {
		return ""
	}
	return u.Scheme + "://" + u.Host
}
