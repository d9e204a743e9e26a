package backup

import (
	"bytes"
	"crypto/hpke"
	"errors"
	"fmt"
	"io"
)

// Files of the audit log are stored beside the backups, each once, so that backups do not grow with the history.
const (
	// AuditSuffix ends the name of a sealed file of the audit log.
	AuditSuffix = ".sealed"

	auditFormat = "keyferry-sealed-audit-1"
	auditID     = "audit" // in place of the ID of a backup, and of the name of a part
)

// ErrAuditCode means that a file of the audit log was sealed for another recovery code.
var ErrAuditCode = errors.New("it was encrypted for another recovery code")

func auditHead(public []byte) []byte { return []byte(auditFormat + "\n" + Digest(public) + "\n") }

// SealAudit encrypts a file of the audit log for the recovery code with this public key. The file has its own signature.
func SealAudit(content, public []byte) ([]byte, error) {
	key, err := hpke.MLKEM1024P384().NewPublicKey(public)
	if err != nil {
		return nil, fmt.Errorf("the public key for backups cannot be used: %w", err)
	}

	out := bytes.NewBuffer(auditHead(public))
	s, err := newSealer(out, key, auditID, auditID)
	if err != nil {
		return nil, err
	}
	if _, err := s.Write(content); err != nil {
		return nil, err
	}
	err = s.Close()
	return out.Bytes(), err
}

// IsSealedAudit reports whether a file begins as one of SealAudit.
func IsSealedAudit(file []byte) bool { return bytes.HasPrefix(file, []byte(auditFormat+"\n")) }

// OpenAudit decrypts a file of SealAudit. Anyone can seal a file, so verify the result.
func OpenAudit(sealed []byte, c *Code) ([]byte, error) {
	if !IsSealedAudit(sealed) {
		return nil, errors.New("it is not an encrypted file of the audit log")
	}

	public, err := c.Public()
	if err != nil {
		return nil, err
	}

	body, ok := bytes.CutPrefix(sealed, auditHead(public))
	if !ok {
		return nil, ErrAuditCode
	}

	key, err := c.Key()
	if err != nil {
		return nil, err
	}

	o, err := newOpener(bytes.NewReader(body), key, auditID, auditID)
	if err != nil {
		return nil, errors.New("it is damaged")
	}

	content, err := io.ReadAll(o)
	if err != nil {
		return nil, errors.New("it is damaged")
	}
	return content, nil
}
