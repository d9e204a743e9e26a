package fsm

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
)

// A device is an authenticator with one passkey.
type device struct {
	name  string
	cose  []byte
	sign  func(data []byte) []byte
	count uint32
	flags byte
}

// newDevice makes one whose signatures are the same each time.
func newDevice(name string) *device {
	seed := sha256.Sum256([]byte(name))
	key := ed25519.NewKeyFromSeed(seed[:])
	return &device{name: name, cose: slices.Concat(model.CoseEd, key.Public().(ed25519.PublicKey)), flags: model.UserPresent | model.UserVerified,
		sign: func(data []byte) []byte { return ed25519.Sign(key, data) }}
}

func (d *device) passkey() model.Passkey {
	return model.Passkey{ID: []byte(d.name), Key: d.cose, Name: d.name}
}

func (d *device) signature(challenge []byte) *model.Signature {
	client := `{"type":"webauthn.get","challenge":"` + base64.RawURLEncoding.EncodeToString(challenge) +
		`","origin":"https://node3.pki.example","crossOrigin":false}`
	domain := sha256.Sum256([]byte("pki.example"))
	hash := sha256.Sum256([]byte(client))
	data := binary.BigEndian.AppendUint32(append(domain[:], d.flags), d.count)
	return &model.Signature{Passkey: []byte(d.name), Client: []byte(client), Authenticator: data, Signature: d.sign(slices.Concat(data, hash[:]))}
}

// signedVote approves the removal as somebody, with a passkey.
func signedVote(s *state.State, name string, d *device) step {
	st := vote(name)
	st.cmd.(*commands.Approve).Signature = d.signature(rules.VoteChallenge(s, s.Approvals["a"], name, st.node))
	return st
}

// passkeyVote is a step whose passkey signs once the step's State is known: see signedByActor.
type passkeyVote struct {
	*commands.Approve
	device *device
}

// signedHistory sets what signed approvals need somewhere.
func signedHistory() []step {
	d := newDevice("approval key")
	vote := func(id string, cmd commands.Command) step {
		vote := approves("vera", id, "node1", anna, cmd)
		vote.cmd = &passkeyVote{vote.cmd.(*commands.Approve), d}
		return vote
	}

	removal := &commands.RemoveAccount{Name: "gerd"}
	vain := &commands.RemoveAccount{Name: "nobody"}
	return []step{
		{"node3", as("vera"), &commands.AddPasskey{Name: "vera", Passkey: d.passkey()}},
		person("gerd"),
		{"node1", anna, &commands.SetPolicy{Act: "account.remove", Needs: 1, Role: model.Auditor, Signed: true}},
		asks("approval-4", "node1", anna, removal), vote("approval-4", removal),
		asks("approval-5", "node1", anna, vain), vote("approval-5", vain),
	}
}

// Under a policy that asks for it, only people's own devices approve: no node can do that in their names.
func TestSignedApprovals(t *testing.T) {
	vera := newDevice("vera's")
	heidi := newDevice("heidi's")
	s := unruled(t, underPolicy(t), step{"node3", as("vera"), &commands.AddPasskey{Name: "vera", Passkey: vera.passkey()}})
	signed := &commands.SetPolicy{Act: "node.remove", Needs: 2, Role: model.Auditor, Signed: true}
	if _, err := try(t, s, step{"node1", anna, signed}); err == nil || !strings.HasPrefix(err.Error(), "1 other account with the role auditor") {
		t.Fatalf("a policy that nobody can satisfy: %v", err)
	}

	s = unruled(t, s, step{"node3", as("heidi"), &commands.AddPasskey{Name: "heidi", Passkey: heidi.passkey()}})
	s = play(t, s, asks("p", "node1", anna, signed), approves("vera", "p", "node1", anna, signed), approves("heidi", "p", "node1", anna, signed))
	if !s.Policies["node.remove"].Signed {
		t.Fatalf("the policy was not set: %+v", s.Approvals["p"])
	}
	s = play(t, s, asks("b", "node1", anna, removal), step{"node1", anna, &commands.Withdraw{ID: "b"}}, asks("a", "node1", anna, removal))

	other := signedVote(s, "vera", vera)
	other.cmd.(*commands.Approve).Signature = vera.signature(rules.VoteChallenge(s, s.Approvals["b"], "vera", other.node))
	asleep := *vera
	touched := *vera
	asleep.flags = 0
	touched.flags = model.UserPresent
	foreign := newDevice("vera's")
	foreign.sign = heidi.sign
	broken := signedVote(s, "vera", vera)
	broken.cmd.(*commands.Approve).Signature.Client = append(broken.cmd.(*commands.Approve).Signature.Client, ' ')

	for name, st := range map[string]step{
		"signed without a passkey":   vote("vera"),
		"by another person's device": signedVote(s, "vera", heidi),
		"of another request":         other,
		"nobody there":               signedVote(s, "vera", &asleep),
		"no finger or PIN":           signedVote(s, "vera", &touched),
		"with another key":           signedVote(s, "vera", foreign),
		"changed":                    broken,
	} {
		if _, err := try(t, s, st); err == nil {
			t.Errorf("%s: the approval counts", name)
		} else {
			wantCode(t, err, model.Denied)
		}
	}

	s = play(t, s, signedVote(s, "vera", vera))
	if has, needs := Votes(s, s.Approvals["a"]); has != 1 || needs != 2 {
		t.Errorf("%d of %d", has, needs)
	}

	s = play(t, s, signedVote(s, "heidi", heidi))
	if _, ok := s.Nodes["node2"]; ok {
		t.Errorf("node2 is there after two signed approvals: %+v", s.Approvals["a"])
	}
}

// Anyone who could give an approver a passkey could approve as that person. So that takes the approval of others, too.
func TestPasskeyOfAnApprover(t *testing.T) {
	devices := map[string]*device{}
	s := underPolicy(t)
	for _, name := range []string{"vera", "heidi"} {
		devices[name] = newDevice(name)
		s = unruled(t, s, step{"node3", as(name), &commands.AddPasskey{Name: name, Passkey: devices[name].passkey()}})
	}

	signed := &commands.SetPolicy{Act: "node.remove", Needs: 2, Role: model.Auditor, Signed: true}
	s = play(t, s, asks("p", "node1", anna, signed), approves("vera", "p", "node1", anna, signed), approves("heidi", "p", "node1", anna, signed))
	more := newDevice("of node3")
	_, err := try(t, s, step{"node3", as("vera"), &commands.AddPasskey{Name: "vera", Passkey: more.passkey()}})
	wantCode(t, err, model.NeedsApproval)
	_, err = try(t, s, step{"node3", as("heidi"), &commands.RemoveFactor{Name: "heidi", Factor: model.FactorPasskey, ID: fmt.Sprintf("%x", "heidi")}})
	wantCode(t, err, model.Conflict)
	s = play(t, s, step{"node1", anna, &commands.AddPasskey{Name: "anna", Passkey: more.passkey()}}) // approves nothing
	if !s.Accounts["anna"].CanSignApprovals() {
		t.Error("anna's passkey cannot sign")
	}
}

// Devices have keys of three kinds, and one whose counter went back may be a copy.
func TestPasskeysThatSign(t *testing.T) {
	ec, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	point, err := ec.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}

	rs, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}

	digest := func(data []byte) []byte { sum := sha256.Sum256(data); return sum[:] }
	signs := func(b []byte, err error) []byte {
		if err != nil {
			t.Error(err)
		}
		return b
	}

	challenge := digest([]byte("a request"))
	for _, d := range []*device{
		newDevice("EdDSA"),
		{
			name: "ES256",
			cose: slices.Concat(model.CoseP256, point[1:33], model.CoseY, point[33:]),
			sign: func(data []byte) []byte { return signs(ecdsa.SignASN1(rand.Reader, ec, digest(data))) },
		},
		{
			name: "RS256",
			cose: slices.Concat(model.CoseRSA, rs.N.Bytes(), model.CoseF4),
			sign: func(data []byte) []byte { return signs(rsa.SignPKCS1v15(rand.Reader, rs, 5, digest(data))) },
		},
	} {
		d.flags = model.UserPresent | model.UserVerified
		d.count = 7
		if count, err := d.signature(challenge).Verify(d.passkey(), challenge); err != nil || count != 7 {
			t.Errorf("%s: %d, %v", d.name, count, err)
		}
		if _, err := d.signature(challenge).Verify(d.passkey(), digest(challenge)); err == nil {
			t.Errorf("%s: it holds for another request", d.name)
		}
		for i := range d.cose {
			if p := (model.Passkey{Key: d.cose[:i]}); p.Signs() {
				t.Errorf("%s: a key that was cut off after %d bytes is one", d.name, i)
			}
		}
	}

	s := asked(t)
	d := newDevice("copied")
	d.count = 9
	s = unruled(t, s, step{"node3", as("heidi"), &commands.AddPasskey{Name: "heidi", Passkey: d.passkey()}})
	s = play(t, s, signedVote(s, "heidi", d))
	if n := s.Accounts["heidi"].Passkeys[0].Count; n != 9 {
		t.Errorf("the counter is %d", n)
	}

	s = play(t, s, step{"node1", anna, &commands.Withdraw{ID: "a"}}, asks("a2", "node1", anna, removal))
	again := vote("heidi")
	again.cmd.(*commands.Approve).ID = "a2"
	again.cmd.(*commands.Approve).Signature = d.signature(rules.VoteChallenge(s, s.Approvals["a2"], "heidi", again.node))
	_, err = try(t, s, again)
	wantCode(t, err, model.Denied)
}

// Under a policy with signed approvals, only accounts with a passkey that signs can help a restore.
func TestDisabledApproversNeedAPasskey(t *testing.T) {
	officer := []model.RoleGrant{{Role: model.SecurityOfficer}}
	s := &state.State{
		Policies: map[string]model.Policy{model.ActBackupRestore: {Act: model.ActBackupRestore, Needs: 1, Role: model.SecurityOfficer, Signed: true}},
		Accounts: map[string]model.Account{
			"anna": {Name: "anna", Roles: officer},
			"ben":  {Name: "ben", Roles: officer, Disabled: true},
			"dan":  {Name: "dan", Roles: officer, Disabled: true},
		},
	}
	dan := s.Accounts["dan"]
	dan.Passkeys = []model.Passkey{newDevice("approval key").passkey()}
	s.Accounts["dan"] = dan
	s.Backup.After = &model.Restored{Time: epoch, Closed: []string{"ben", "dan"}}

	request := model.Approval{Kind: new(commands.BeginAct).Kind(), Act: model.ActBackupRestore, Asker: carl}
	if got := DisabledApprovers(s, request); len(got) != 1 || got[0] != "dan" {
		t.Errorf("got %q", got)
	}
}
