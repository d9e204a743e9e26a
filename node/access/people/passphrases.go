package people

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"regexp"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/base/acts"
)

// ErrSealedUnder reports a wrong passphrase.
var ErrSealedUnder = errors.New("it is encrypted with another passphrase")

// Guess runs one attempt at the secret called name. Attempts are serialized and throttled like passwords; success resets the count.
func (a *Accounts) Guess(ctx context.Context, name string, try func() (wrong bool, err error)) error {
	key := guessed{name: name}
	leave, err := a.beginTry(ctx, a.guesses, key)
	if err != nil {
		return err
	}
	defer leave()

	wrong, err := try()
	if wrong {
		a.guesses.Allow(key, time.Now())
		return acts.Refusing(err)
	}
	if err == nil {
		a.guesses.Reset(key)
	}
	return err
}

// SealUnder encrypts plain under a passphrase: argon2id with the parameters of passwords, and AES-256-GCM bound to name.
func (a *Accounts) SealUnder(ctx context.Context, passphrase, plain, name []byte) (string, error) {
	salt := make([]byte, hashSalt)
	rand.Read(salt)
	aead, err := a.sealer(ctx, canonical(string(passphrase)), salt, a.cost)
	if err != nil {
		return "", err
	}
	return a.cost.encode(salt, aead.Seal(nil, nil, plain, name)), nil
}

func (a *Accounts) sealer(ctx context.Context, password string, salt []byte, cost hashCost) (cipher.AEAD, error) {
	key, err := a.argon2(ctx, password, salt, cost, 32)
	if err != nil {
		return nil, err
	}
	defer clear(key)
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

var sealedKey = regexp.MustCompile(`^\$argon2id\$v=19\$m=([0-9]{1,9}),t=([0-9]{1,3}),p=([0-9]{1,3})\$([A-Za-z0-9+/]+)\$([A-Za-z0-9+/]+)$`)

// OpenSealed reverses SealUnder. It returns ErrSealedUnder if the passphrase is wrong.
func (a *Accounts) OpenSealed(ctx context.Context, sealed string, passphrase, name []byte) ([]byte, error) {
	parts := sealedKey.FindStringSubmatch(sealed)
	if parts == nil {
		return nil, errors.New("it is stored in an unknown form")
	}

	memory, _ := strconv.Atoi(parts[1])
	passes, _ := strconv.Atoi(parts[2])
	threads, _ := strconv.Atoi(parts[3])
	salt, err1 := base64.RawStdEncoding.DecodeString(parts[4])
	box, err2 := base64.RawStdEncoding.DecodeString(parts[5])
	cost, err := readCost(memory, passes, threads)
	if err1 != nil || err2 != nil || err != nil || len(salt) < 8 || len(salt) > 64 {
		return nil, errors.New("it is stored with unknown parameters")
	}

	return a.open(ctx, string(passphrase), salt, cost, box, name)
}

// open decrypts box under the first form of a password that fits. It returns ErrSealedUnder if none does.
func (a *Accounts) open(ctx context.Context, password string, salt []byte, cost hashCost, box, name []byte) ([]byte, error) {
	for _, form := range secrets.Forms([]byte(password)) {
		aead, err := a.sealer(ctx, string(form), salt, cost)
		if err != nil {
			return nil, err
		}
		if plain, err := aead.Open(nil, nil, box, name); err == nil {
			return plain, nil
		}
	}
	return nil, ErrSealedUnder
}

// matches reports whether a form of a password has the hash want. All forms count as one guess.
func (a *Accounts) matches(ctx context.Context, password string, salt []byte, cost hashCost, want []byte) (bool, error) {
	for _, form := range secrets.Forms([]byte(password)) {
		got, err := a.argon2(ctx, string(form), salt, cost, uint32(len(want)))
		if err != nil {
			return false, err
		}
		if subtle.ConstantTimeCompare(got, want) == 1 {
			return true, nil
		}
	}
	return false, nil
}

// canonical returns a password without a byte order mark, and in composed form.
func canonical(password string) string { return string(secrets.Canonical([]byte(password))) }
