package people

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"errors"
	"fmt"
	"image/color"
	"strings"
	"time"

	"github.com/boombuler/barcode/qr"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/pquerna/otp"
	"github.com/pquerna/otp/hotp"
	"github.com/pquerna/otp/totp"
)

// TOTP (RFC 6238) with the defaults of authenticator apps: SHA-1, six digits, thirty seconds. The adjacent steps allow for clock skew.
const (
	totpSecret = 20 // bytes: as long as the hash (RFC 4226, section 4, R6)
	totpPeriod = 30 // seconds
	totpDigits = otp.DigitsSix
	totpSkew   = 1 // steps
)

// The TOTP secret is replicated, because users log in on every node. It is therefore encrypted with a key that argon2id derives from
// the password and a separate salt. A node can decrypt it only during a login, and a copy of the state is only as safe as the
// password is strong.

// sealLabel binds a sealed secret to its account.
func sealLabel(account string) []byte { return []byte("keyferry totp\x00" + account) }

func (a *Accounts) seal(ctx context.Context, account, password string, secret []byte) (salt, sealed []byte, err error) {
	salt = make([]byte, hashSalt)
	rand.Read(salt)
	aead, err := a.sealer(ctx, canonical(password), salt, a.cost)
	if err != nil {
		return nil, nil, err
	}
	return salt, aead.Seal(nil, nil, secret, sealLabel(account)), nil
}

func (a *Accounts) unseal(ctx context.Context, account model.Account, password string) ([]byte, error) {
	secret, err := a.open(ctx, password, account.TOTP.Salt, a.cost, account.TOTP.Sealed, sealLabel(account.Name))
	if errors.Is(err, ErrSealedUnder) {
		return nil, errors.New("the secret of the authenticator codes cannot be decrypted with the account's password")
	}
	return secret, err
}

// reseal seals the secret of an account under its next password; nil when it has none.
func (a *Accounts) reseal(ctx context.Context, account model.Account, old, next string) (*model.ResealedTOTP, error) {
	if len(account.TOTP.Sealed) == 0 {
		return nil, nil
	}
	secret, err := a.unseal(ctx, account, old)
	if err != nil {
		return nil, err
	}
	defer clear(secret)
	r := &model.ResealedTOTP{Before: account.TOTP.Salt}
	r.Salt, r.Sealed, err = a.seal(ctx, account.Name, next, secret)
	return r, err
}

// findStep finds the time step that a code belongs to.
func findStep(secret []byte, code string, now time.Time) (step uint64, ok bool) {
	code = strings.Join(strings.Fields(code), "")
	if len(code) != totpDigits.Length() {
		return 0, false
	}
	text := base32.StdEncoding.EncodeToString(secret)
	present := uint64(now.Unix()) / totpPeriod
	for s := present - totpSkew; s <= present+totpSkew; s++ {
		if right, err := hotp.ValidateCustom(code, s, text, hotp.ValidateOpts{Digits: totpDigits, Algorithm: otp.AlgorithmSHA1}); err == nil && right {
			step, ok = s, true
		}
	}
	return step, ok
}

// useStep prevents the reuse of a one-time password: in this node's memory, and in the replicated state if there is a quorum.
func (a *Accounts) useStep(ctx context.Context, account string, step uint64) error {
	a.mu.Lock()
	seen := a.used[account]
	if step > seen {
		a.used[account] = step
	}
	a.mu.Unlock()
	if step <= seen || step <= a.h.State().Accounts[account].TOTP.LastStep {
		return ErrCode
	}
	if !a.h.Cluster.Status().Quorum {
		return nil
	}
	_, err := a.h.Cluster.Apply(ctx, &commands.ReportFactor{Name: account, Factor: model.FactorTOTP, Counter: step}, a.h.Self())
	switch {
	case errors.Is(err, model.Denied), errors.Is(err, model.NotFound):
		return ErrCode
	case errors.Is(err, model.NoLeader), errors.Is(err, model.Uncertain), errors.Is(err, model.Behind):
		return nil // as without a quorum
	}
	return err
}

// An Enrolment is a TOTP secret that becomes active once its owner has entered a correct code.
type Enrolment struct {
	URI    string   // otpauth://, for authenticator programs
	Secret string   // the same as text, in groups of four
	Matrix [][]bool // the URI as a QR code: rows of modules, true is dark

	account, hash string
	salt, sealed  []byte
	secret        []byte
	until         time.Time
}

// ExtendedLike returns the enrolment with the time of a later one, or that later one if the password has changed since.
func (e *Enrolment) ExtendedLike(later *Enrolment) *Enrolment {
	if e.account != later.account || e.hash != later.hash {
		return later
	}

	extended := *e
	extended.until = later.until
	return &extended
}

// BeginTOTP creates a TOTP secret for the actor. It needs the password to encrypt the secret.
func (a *Accounts) BeginTOTP(ctx context.Context, actor model.Actor, password string) (*Enrolment, error) {
	account, err := a.confirm(ctx, actor, password)
	if err != nil {
		return nil, err
	}
	if len(account.TOTP.Sealed) > 0 {
		return nil, acts.Refuse("this account already has authenticator codes: remove them first")
	}
	e := &Enrolment{account: account.Name, hash: account.Hash, secret: make([]byte, totpSecret), until: time.Now().Add(2 * LoginTime)}
	rand.Read(e.secret)
	if e.salt, e.sealed, err = a.seal(ctx, account.Name, password, e.secret); err != nil {
		return nil, err
	}
	key, err := totp.Generate(totp.GenerateOpts{Issuer: "Keyferry " + a.h.State().Cluster.Name, AccountName: account.Name,
		Secret: e.secret, Period: totpPeriod, Digits: totpDigits, Algorithm: otp.AlgorithmSHA1})
	if err != nil {
		return nil, fmt.Errorf("authenticator codes: %w", err)
	}
	e.URI, e.Secret = key.URL(), text.Grouped(key.Secret())
	e.Matrix, err = qrMatrix(e.URI)
	return e, err
}

// FinishTOTP activates an Enrolment if code is correct.
func (a *Accounts) FinishTOTP(ctx context.Context, caller callers.Caller, e *Enrolment, code string) error {
	if e == nil || e.account != caller.Name || time.Now().After(e.until) || a.h.State().Accounts[caller.Name].Hash != e.hash {
		return acts.Refuse("setting up authenticator codes took too long: start again")
	}
	step, right := findStep(e.secret, code, time.Now())
	if !right {
		return acts.Refuse("the authenticator code is wrong: check the clock of your device, and enter the code that it shows now")
	}
	_, err := a.h.Cluster.Apply(ctx, &commands.SetTOTP{Name: caller.Name, Salt: e.salt, Sealed: e.sealed, Step: step}, caller)
	if err == nil {
		clear(e.secret)
	}
	return err
}

// RemoveFactor removes a factor from the actor's account or, with the right to manage accounts, from another.
func (a *Accounts) RemoveFactor(ctx context.Context, caller callers.Caller, account, factor, id string) error {
	return a.h.Apply(ctx, &commands.RemoveFactor{Name: account, Factor: factor, ID: id}, caller)
}

// qrMatrix encodes a text as a QR code.
func qrMatrix(text string) ([][]bool, error) {
	code, err := qr.Encode(text, qr.M, qr.Auto)
	if err != nil {
		return nil, fmt.Errorf("QR code: %w", err)
	}
	size := code.Bounds()
	rows := make([][]bool, size.Dy())
	for y := range rows {
		rows[y] = make([]bool, size.Dx())
		for x := range rows[y] {
			rows[y][x] = color.GrayModel.Convert(code.At(x, y)).(color.Gray).Y < 128
		}
	}
	return rows, nil
}
