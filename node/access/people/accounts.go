package people

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/internal/weak"
	"github.com/keyferry/keyferry/node/access/provider"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"golang.org/x/crypto/argon2"
)

// Accounts manages user accounts and their logins.
type Accounts struct {
	h    *acts.Host
	deps Deps

	hashing chan struct{} // bounds the memory that logins take
	queue   *loginQueue

	guesses  *guess.Limit[guessed] // at passwords of accounts, and at passphrases
	visible  visibleWaits
	reported sync.Map // by account: the guess.Record of the last lock that the cluster has recorded

	outage  atomic.Pointer[outage]
	refused refusedSubjects

	mu   sync.Mutex
	used map[string]uint64 // by account: the time step of the last one-time password accepted here
	cost hashCost
}

// A hashCost holds the parameters of argon2id (RFC 9106).
type hashCost struct {
	passes, memory uint32 // memory in KiB
	threads        uint8
}

// 64 MiB and three passes take about 0.15 s of one core.
var (
	passwordCost = hashCost{passes: 3, memory: 64 << 10, threads: 1}
	minCost      = hashCost{passes: 1, memory: 8, threads: 1}
)

const (
	hashSize = 32
	hashSalt = 16

	MinPassword = 12  // characters
	maxPassword = 256 // bytes
)

// Deps holds the dependencies of Accounts besides the Host.
type Deps struct {
	Sessions   func() SessionKeeper // of this node; nil until the console has started
	Others     Others
	CheckCode  func(typed string) error // compares with the one-time code of the first start
	NewCode    func() (string, error)   // creates such a code
	Provider   func() (*provider.Client, error)
	WeakHashes bool // for tests, which log in often
}

// Others are the other nodes.
type Others interface {
	Answers(node string) bool
	Post(ctx context.Context, node, path string, question, answer any) error
}

func New(h *acts.Host, deps Deps) *Accounts {
	a := &Accounts{h: h, deps: deps, hashing: make(chan struct{}, maxConcurrentHashes()), queue: newLoginQueue(),
		guesses: guess.New[guessed](lockout, 0), visible: visibleWaits{records: map[guessed]guess.Record{}},
		used: map[string]uint64{}, cost: passwordCost}
	if deps.WeakHashes {
		a.cost = minCost
	}
	return a
}

// Any reports whether any account exists. Until then, the first administrator can be created.
func (a *Accounts) Any() bool { return len(a.h.State().Accounts) > 0 }

// CreateFirst creates the first administrator. It requires the one-time code from the node's console.
func (a *Accounts) CreateFirst(ctx context.Context, code, name, password string) error {
	if a.Any() {
		return acts.Refuse("there is an administrator already")
	}
	if err := CheckPassword(password); err != nil { // before a try is counted
		return err
	}
	if err := model.CheckAccountName(name); err != nil {
		return acts.Refusing(err)
	}
	if err := a.deps.CheckCode(code); err != nil {
		return acts.Refusing(err)
	}
	hash, err := a.hash(ctx, password)
	if err != nil {
		return err
	}
	caller := callers.Unreviewed(acts.FirstStart())
	if _, err := a.h.Cluster.Apply(ctx, &commands.PutAccount{Name: name, Hash: hash, Roles: firstRoles(), New: true}, caller); err != nil {
		return err
	}
	return a.h.Store.Drop(store.Start, store.Single)
}

// firstRoles returns the roles of the first account, which may do everything until it assigns roles to others.
func firstRoles() []model.RoleGrant {
	return []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}}
}

// ChangePassword sets a new password for the account that is logged in, and returns its new signing key. The old key signs the change.
func (a *Accounts) ChangePassword(ctx context.Context, caller callers.Caller, old, password string) (*SigningKey, error) {
	account, err := a.confirm(ctx, caller.Actor, old)
	if err != nil {
		return nil, err
	}
	if err := CheckPassword(password); err != nil {
		return nil, err
	}
	if canonical(password) == canonical(old) { // the officer who set a temporary password would still know it
		return nil, acts.Refuse("the new password is the same as the current one")
	}

	change := new(commands.SetPassword)
	if change.Hash, err = a.hash(ctx, password); err != nil {
		return nil, err
	}
	if change.TOTP, err = a.reseal(ctx, account, old, password); err != nil {
		return nil, err
	}

	current, err := a.deriveKey(ctx, account, old)
	if err != nil {
		return nil, err
	}
	account.Hash = change.Hash
	next, err := a.deriveKey(ctx, account, password)
	if err != nil {
		return nil, err
	}

	if rules.NeedsSignatures(a.h.State()) {
		change.Key = next.public()
	}
	return next, a.ApplySigned(ctx, change, caller, current)
}

// CheckPassword refuses a new password that is too short, too long or easy to guess.
func CheckPassword(password string) error {
	if !utf8.ValidString(password) {
		return acts.Refuse("the password is not valid UTF-8")
	}
	password = canonical(password)
	if n := utf8.RuneCountInString(password); n < MinPassword {
		return acts.Refuse("the password has %s; it needs at least %d", acts.Plural(n, "character"), MinPassword)
	}
	if len(password) > maxPassword {
		return acts.Refuse("the password has %d bytes; at most %d are allowed", len(password), maxPassword)
	}
	if why := weak.Reason(password); why != "" {
		return acts.Refuse("the password is easy to guess, because it %s. Use several unrelated words, or a password manager", why)
	}
	return nil
}

// dummyHash returns a hash that costs as much as a real one and matches no password.
func (c hashCost) dummyHash() string { return c.encode(make([]byte, hashSalt), make([]byte, hashSize)) }

func (c hashCost) encode(salt, sum []byte) string {
	b64 := base64.RawStdEncoding
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, c.memory, c.passes, c.threads, b64.EncodeToString(salt), b64.EncodeToString(sum))
}

// readCost validates the parameters of a stored hash against this node's limits.
func readCost(memory, passes, threads int) (hashCost, error) {
	if memory < int(minCost.memory) || memory > 4*int(passwordCost.memory) || passes < 1 || passes > 16 || threads < 1 || threads > 8 {
		return hashCost{}, errors.New("unknown parameters of argon2id")
	}
	return hashCost{uint32(passes), uint32(memory), uint8(threads)}, nil
}

func (a *Accounts) hash(ctx context.Context, password string) (string, error) {
	salt := make([]byte, hashSalt)
	rand.Read(salt)
	sum, err := a.argon2(ctx, canonical(password), salt, a.cost, hashSize)
	return a.cost.encode(salt, sum), err
}

func (a *Accounts) verify(ctx context.Context, encoded, password string) (bool, error) {
	stored, err := parseHash(encoded)
	if err != nil {
		return false, err
	}
	return a.matches(ctx, password, stored.salt, stored.cost, stored.sum)
}

// A storedHash holds the parts of a password's hash.
type storedHash struct {
	cost      hashCost
	salt, sum []byte
}

func parseHash(encoded string) (storedHash, error) {
	var v, memory, passes, threads int
	parts := strings.Split(encoded, "$")
	if len(parts) != 6 || parts[1] != "argon2id" {
		return storedHash{}, errors.New("a stored password has an unknown form")
	}
	if _, err := fmt.Sscanf(parts[2]+","+parts[3], "v=%d,m=%d,t=%d,p=%d", &v, &memory, &passes, &threads); err != nil || v != argon2.Version {
		return storedHash{}, errors.New("a stored password has unknown parameters")
	}
	cost, err := readCost(memory, passes, threads)
	if err != nil {
		return storedHash{}, fmt.Errorf("a stored password: %w", err)
	}
	salt, err1 := base64.RawStdEncoding.DecodeString(parts[4])
	sum, err2 := base64.RawStdEncoding.DecodeString(parts[5])
	if err1 != nil || err2 != nil || len(sum) < 16 || len(sum) > 64 {
		return storedHash{}, errors.New("a stored password has an unknown form")
	}
	return storedHash{cost, salt, sum}, nil
}

func (a *Accounts) argon2(ctx context.Context, password string, salt []byte, cost hashCost, size uint32) ([]byte, error) {
	return a.inTurn(ctx, cost, func() []byte {
		return argon2.IDKey([]byte(password), salt, cost.passes, cost.memory, cost.threads, size)
	})
}

// inTurn runs a hash once a hashing slot is free, and returns the memory to the system if no other hash is running.
func (a *Accounts) inTurn(ctx context.Context, cost hashCost, hash func() []byte) ([]byte, error) {
	select {
	case a.hashing <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	sum := hash()
	<-a.hashing
	if len(a.hashing) == 0 && cost != minCost { // 8 KiB are not worth a collection of the whole heap
		debug.FreeOSMemory()
	}
	return sum, nil
}

// NewFirstCode creates the one-time code for the first administrator. It fails once an account exists.
func (a *Accounts) NewFirstCode() (string, error) {
	if len(a.h.State().Accounts) > 0 {
		return "", acts.Refuse("there is an administrator already, so there is no setup code")
	}
	return a.deps.NewCode()
}

// Knows reports whether password is that of a. It takes as long for the zero Account, and counts no attempts.
func Knows(ctx context.Context, a model.Account, password string) (bool, error) {
	check := New(nil, Deps{})
	hash := a.Hash
	if hash == "" {
		hash = check.cost.dummyHash()
	}
	right, err := check.verify(ctx, hash, password)
	return right && a.Hash != "", err
}
