package restore

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/slots"
	"golang.org/x/crypto/argon2"
)

const (
	recoveryCode = "0123-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"
	password     = "the password of everybody"
)

// lostCluster returns a cluster of node1, with the security officer sam and others. The node has no address, so it is not probed.
func lostCluster() *state.State {
	const memory = 64 // KiB
	salt := make([]byte, 16)
	encode := base64.RawStdEncoding.EncodeToString
	hash := fmt.Sprintf("$argon2id$v=19$m=%d,t=1,p=1$%s$%s", memory, encode(salt), encode(argon2.IDKey([]byte(password), salt, 1, memory, 1, 32)))
	officer := []model.RoleGrant{{Role: model.SecurityOfficer}}

	s := statetest.New(1, 1, 0, longAgo)
	s.Accounts = map[string]model.Account{
		"sam":      {Name: "sam", Hash: hash, Roles: officer},
		"newcomer": {Name: "newcomer", Hash: hash, Roles: officer, MustChange: true},
		"retired":  {Name: "retired", Hash: hash, Roles: officer, Disabled: true},
		"auditor":  {Name: "auditor", Hash: hash, Roles: []model.RoleGrant{{Role: model.Auditor}}},
	}
	return s
}

// backupOf returns a backup of node1 without keys.
func backupOf(t *testing.T, s *state.State) []byte {
	t.Helper()
	code := must(backup.ParseCode([]byte(recoveryCode)))
	key := must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))
	ownerKey := must(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))
	request := must(identity.ParseRequest(must(identity.Request("node1", "1", key))))

	m := backup.Manifest{Cluster: backup.Cluster{ID: s.Cluster.ID, Name: s.Cluster.Name}, Node: "node1", Created: longAgo,
		Program: "test", Level: backup.LevelNone}
	m.Owner = must(identity.OwnerCertificate(s.Cluster.Name, ownerKey, longAgo))
	m.Identity = must(identity.Certificate(request, must(x509.ParseCertificate(m.Owner)), ownerKey, longAgo))
	m.Vouch = must(code.Vouch(s.Cluster.ID, m.Owner))

	staged := must(os.CreateTemp(t.TempDir(), ""))
	defer staged.Close()
	w := must(backup.NewWriter(staged, must(code.Public())))
	stateErr := w.Add(backup.Part{Name: "state", Kind: backup.KindState}, func(to io.Writer) error {
		z := gzip.NewWriter(to)
		return cmp.Or(s.WriteBackup(z), z.Close())
	})
	nodeErr := w.Add(backup.Part{Name: "node", Kind: backup.KindNode}, func(to io.Writer) error {
		return json.NewEncoder(to).Encode(backups.Secrets{Node: "node1", Slots: []slots.Secret{{Slot: "Slot01", Code: []byte("secret")}}})
	})
	if err := cmp.Or(stateErr, nodeErr); err != nil {
		t.Fatal(err)
	}

	var file bytes.Buffer
	must(w.Finish(&file, m, key))
	return file.Bytes()
}

// upload gives a backup to a node without a cluster.
func upload(t *testing.T, file []byte) *Upload {
	t.Helper()
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "packages"), 0o700); err != nil { // where a node checks for free space
		t.Fatal(err)
	}
	u := NewUpload(UploadDeps{Dir: dir, MayEnter: func() error { return nil },
		HasHSM: func(context.Context, backups.Secrets) (bool, error) { return false, nil }})
	t.Cleanup(u.Forget)

	if _, err := u.Take(bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	return u
}

func as(names ...string) (who []Credentials) {
	for _, name := range names {
		who = append(who, Credentials{Name: name, Password: password})
	}
	return who
}

// The rehearsals of release 1.2.0 have created backups.
func TestBackupOfARehearsalRestoresNoCluster(t *testing.T) {
	t.Parallel()
	s := lostCluster()
	s.Backup.After = &model.Restored{Rehearsal: true}
	err := upload(t, backupOf(t, s)).Restore(t.Context(), []byte(recoveryCode), as("sam"), func(*Contents, []string) error { return nil })
	checkRefusal(t, err, "is from a rehearsal")
}

func TestWhoCanRestoreACluster(t *testing.T) {
	t.Parallel()
	twoPeople := lostCluster()
	twoPeople.Accounts["ann"] = model.Account{Name: "ann", Hash: twoPeople.Accounts["sam"].Hash, Roles: twoPeople.Accounts["sam"].Roles}
	twoPeople.Policies = map[string]model.Policy{"account.put": {Act: "account.put", Needs: 1, Role: model.SecurityOfficer}}

	withCompany := lostCluster()
	withCompany.Accounts["dora"] = model.Account{Name: "dora", Binding: model.Binding{Issuer: "https://login.example.com", Subject: "7"}}

	for _, c := range []struct {
		name  string
		state *state.State
		who   []Credentials
		want  string
	}{
		{"a security officer", lostCluster(), as("sam"), ""},
		{"nobody", lostCluster(), nil, "the password of a security officer"},
		{"another role", lostCluster(), as("auditor"), "the password of a security officer"},
		{"a wrong password", lostCluster(), []Credentials{{Name: "sam", Password: "wrong"}}, "or its password is wrong"},
		{"a company account", withCompany, as("sam", "dora"), "uses the company login"},
		{"a temporary password", lostCluster(), as("newcomer"), "had a temporary password"},
		{"a disabled account", lostCluster(), as("sam", "retired"), "was disabled"},
		{"one of two that a policy needs", twoPeople, as("sam"), "more people have to restore together: add ann"},
		{"the same one twice", twoPeople, as("sam", "sam"), "more people have to restore together: add ann"},
		{"both", twoPeople, as("sam", "ann"), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := checkRestorers(t.Context(), c.state, c.who)
			checkRefusal(t, err, c.want)
		})
	}
}

func TestPreviewNamesTheCompanyAccountsThatItDisables(t *testing.T) {
	t.Parallel()
	const issuer = "https://login.example.com"
	s := lostCluster()
	s.Accounts["dora"] = model.Account{Name: "dora", Binding: model.Binding{Issuer: issuer, Subject: "7"}}
	s.Accounts["gone"] = model.Account{Name: "gone", Binding: model.Binding{Issuer: issuer, Subject: "8"}, Disabled: true}

	u := upload(t, backupOf(t, s))
	if err := u.Unlock(t.Context(), []byte(recoveryCode)); err != nil {
		t.Fatal(err)
	}

	v, _ := u.Unlocked()
	if got := v.CompanyAccounts(); len(got) != 1 || got[0] != "dora" {
		t.Errorf("the company accounts are %q", got)
	}
}

// One record commits the restore. A start after a crash can finish it only if the file is there by then.
func TestBackupIsKeptBeforeTheRestoreIsCommitted(t *testing.T) {
	t.Parallel()
	file := backupOf(t, lostCluster())
	u := upload(t, file)
	code := []byte(recoveryCode)

	var tokenCode []byte
	err := u.Restore(t.Context(), code, as("sam"), func(c *Contents, open []string) error {
		tokenCode = c.Secrets.Slots[0].Code
		if kept, err := os.ReadFile(UploadedPath(u.deps.Dir)); err != nil || !bytes.Equal(kept, file) {
			t.Errorf("the node has kept %d of %d bytes: %v", len(kept), len(file), err)
		}
		if string(tokenCode) != "secret" || !slices.Equal(open, []string{"sam"}) {
			t.Errorf("got the code %q and the accounts %q", tokenCode, open)
		}
		return nil
	})

	if err != nil || tokenCode == nil {
		t.Fatalf("the restore was not committed: %v", err)
	}
	if !isCleared(code) || !isCleared(tokenCode) {
		t.Errorf("the codes are still in memory: %q and %q", code, tokenCode)
	}
}

func TestRefusedRestoreCommitsAndKeepsNothing(t *testing.T) {
	t.Parallel()
	usual := backupOf(t, lostCluster())
	running := lostCluster()
	running.Nodes["node2"] = model.Node{Name: "node2", PeerAddress: startSealedNode(t, running.Cluster.ID)}

	for _, c := range []struct {
		name   string
		file   []byte
		code   string
		who    []Credentials
		joined bool
		want   string
	}{
		{"a wrong code", usual, wrongCode, as("sam"), false, "does not open this backup"},
		{"no security officer", usual, recoveryCode, as("auditor"), false, "the password of a security officer"},
		{"the cluster still runs", backupOf(t, running), recoveryCode, as("sam"), false, "the cluster is not lost"},
		{"the node has joined a cluster since the upload", usual, recoveryCode, as("sam"), true, "belongs to a cluster"},
	} {
		t.Run(c.name, func(t *testing.T) {
			u := upload(t, c.file)
			if c.joined {
				u.deps.MayEnter = func() error { return acts.Refuse("this node belongs to a cluster") }
			}

			err := u.Restore(t.Context(), []byte(c.code), c.who, func(*Contents, []string) error { return nil })
			checkRefusal(t, err, c.want)
			if _, err := os.Stat(UploadedPath(u.deps.Dir)); err == nil {
				t.Error("the node has kept the backup")
			}
		})
	}
}

func TestUploadKeepsTheRecoveryCodeForALimitedTime(t *testing.T) {
	file := backupOf(t, lostCluster())
	synctest.Test(t, func(t *testing.T) { // time is virtual
		u := upload(t, file)
		if err := u.Unlock(t.Context(), []byte(recoveryCode)); err != nil {
			t.Fatal(err)
		}

		<-time.After(unlockTimeout - time.Second)
		if _, kept := u.Unlocked(); !kept {
			t.Error("the code was forgotten too early")
		}

		<-time.After(2 * time.Second)
		err := u.Begin(t.Context(), as("sam"), func([]byte) error { return nil })
		checkRefusal(t, err, "entered too long ago")
	})
}

func TestInspectionReturnsNoCodes(t *testing.T) {
	t.Parallel()
	file := bytes.NewReader(backupOf(t, lostCluster()))
	c, err := Inspect(must(backup.Read(file, file.Size())), must(backup.ParseCode([]byte(recoveryCode))))
	if err != nil {
		t.Fatal(err)
	}
	if !isCleared(c.Secrets.Slots[0].Code) || string(c.Code.Text()) == recoveryCode {
		t.Error("the result has a code")
	}
}
