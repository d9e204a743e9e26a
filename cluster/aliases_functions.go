package cluster

import (
	"context"
	"crypto/x509"
	"io"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// The released functions of the state machine, which lives in internal/cluster/fsm. They are here for other modules; add none.

// About calls [fsm.About].
func About(field string, err error) error { return fsm.About(field, err) }

// AcceptLoss calls [fsm.AcceptLoss].
func AcceptLoss(ctx context.Context, id string) context.Context { return fsm.AcceptLoss(ctx, id) }

// Approvers calls [fsm.Approvers].
func Approvers() []string { return fsm.Approvers() }

// Authorize calls [fsm.Authorize].
func Authorize(s *State, a Actor, node string, p Permission, slot string) error {
	return fsm.Authorize(s, a, node, p, slot)
}

// BackupOpens calls [fsm.BackupOpens].
func BackupOpens(code string, lock []byte) string { return fsm.BackupOpens(code, lock) }

// CardCheck calls [fsm.CardCheck].
func CardCheck(point []byte) string { return fsm.CardCheck(point) }

// CertificateHash calls [fsm.CertificateHash].
func CertificateHash(der []byte) string { return fsm.CertificateHash(der) }

// ChainStart calls [fsm.ChainStart].
func ChainStart(cluster string) string { return fsm.ChainStart(cluster) }

// ChangesSlot calls [fsm.ChangesSlot].
func ChangesSlot(right string) bool { return fsm.ChangesSlot(right) }

// CheckAccountName calls [fsm.CheckAccountName].
func CheckAccountName(name string) error { return fsm.CheckAccountName(name) }

// CheckClusterName calls [fsm.CheckClusterName].
func CheckClusterName(name string) error { return fsm.CheckClusterName(name) }

// CheckFactorName calls [fsm.CheckFactorName].
func CheckFactorName(name string) error { return fsm.CheckFactorName(name) }

// CheckLabel calls [fsm.CheckLabel].
func CheckLabel(label string) error { return fsm.CheckLabel(label) }

// CheckNodeName calls [fsm.CheckNodeName].
func CheckNodeName(name string) error { return fsm.CheckNodeName(name) }

// CheckPeerAddress calls [fsm.CheckPeerAddress].
func CheckPeerAddress(address string) error { return fsm.CheckPeerAddress(address) }

// CheckPermission calls [fsm.CheckPermission].
func CheckPermission(p Permission) error { return fsm.CheckPermission(p) }

// CheckSettings calls [fsm.CheckSettings].
func CheckSettings(s Settings) error { return fsm.CheckSettings(s) }

// CheckSync calls [fsm.CheckSync].
func CheckSync(p SyncPolicy) error { return fsm.CheckSync(p) }

// CheckValue calls [fsm.CheckValue].
func CheckValue(digest string) string { return fsm.CheckValue(digest) }

// ClientRights calls [fsm.ClientRights].
func ClientRights() []string { return fsm.ClientRights() }

// Credentials calls [fsm.Credentials].
func Credentials() []Credential { return fsm.Credentials() }

// Events calls [fsm.Events].
func Events() []Event { return fsm.Events() }

// FewestCustodians calls [fsm.FewestCustodians].
func FewestCustodians(cards bool) int { return fsm.FewestCustodians(cards) }

// FieldOf calls [fsm.FieldOf].
func FieldOf(err error) string { return fsm.FieldOf(err) }

// HashCode calls [fsm.HashCode].
func HashCode(typed string) (string, error) { return fsm.HashCode(typed) }

// HeldKinds calls [fsm.HeldKinds].
func HeldKinds() []string { return fsm.HeldKinds() }

// KeyFamilies calls [fsm.KeyFamilies].
func KeyFamilies() []string { return fsm.KeyFamilies() }

// KeyHash calls [fsm.KeyHash].
func KeyHash(identity *x509.Certificate) string { return fsm.KeyHash(identity) }

// KeyKinds calls [fsm.KeyKinds].
func KeyKinds() []string { return fsm.KeyKinds() }

// ListOf calls [fsm.ListOf].
func ListOf[T string | ActKey | CertificateSummary](items ...T) List[T] { return fsm.ListOf(items...) }

// LockID calls [fsm.LockID].
func LockID(lock []byte) string { return fsm.LockID(lock) }

// LossID calls [fsm.LossID].
func LossID(err error) string { return fsm.LossID(err) }

// MarkID calls [fsm.MarkID].
func MarkID(fingerprint string) KeyMarkID { return fsm.MarkID(fingerprint) }

// MayShareLabel calls [fsm.MayShareLabel].
func MayShareLabel(class, id string) bool { return fsm.MayShareLabel(class, id) }

// Nameprint calls [fsm.Nameprint].
func Nameprint(class, kind, id, label string, twin int) string {
	return fsm.Nameprint(class, kind, id, label, twin)
}

// NeedsModule calls [fsm.NeedsModule].
func NeedsModule(right string) bool { return fsm.NeedsModule(right) }

// NewAPITokenID calls [fsm.NewAPITokenID].
func NewAPITokenID(name string) (string, error) { return fsm.NewAPITokenID(name) }

// NewCerts calls [fsm.NewCerts].
func NewCerts(digests []string) Certs { return fsm.NewCerts(digests) }

// NewID calls [fsm.NewID].
func NewID() string { return fsm.NewID() }

// NewJoinCode calls [fsm.NewJoinCode].
func NewJoinCode() (code, hash string) { return fsm.NewJoinCode() }

// NewKeyUse calls [fsm.NewKeyUse].
func NewKeyUse(kind string) string { return fsm.NewKeyUse(kind) }

// NewScope calls [fsm.NewScope].
func NewScope(slots []string, keys ...string) Scope { return fsm.NewScope(slots, keys...) }

// NormalizeCode calls [fsm.NormalizeCode].
func NormalizeCode(typed string) (string, error) { return fsm.NormalizeCode(typed) }

// Outside calls [fsm.Outside].
func Outside(slot, node string) string { return fsm.Outside(slot, node) }

// PolicyActs calls [fsm.PolicyActs].
func PolicyActs() []PolicyAct { return fsm.PolicyActs() }

// ReadBackup calls [fsm.ReadBackup].
func ReadBackup(from io.Reader) (*State, error) { return fsm.ReadBackup(from) }

// Rights calls [fsm.Rights].
func Rights() []Right { return fsm.Rights() }

// Roles calls [fsm.Roles].
func Roles() []string { return fsm.Roles() }

// RuleFor calls [fsm.RuleFor].
func RuleFor(c Credential, e Event) CredentialRule { return fsm.RuleFor(c, e) }

// SecretRight calls [fsm.SecretRight].
func SecretRight(keyType string) string { return fsm.SecretRight(keyType) }

// Sentence calls [fsm.Sentence].
func Sentence(reason, values string) string { return fsm.Sentence(reason, values) }

// SlotPolicyActs calls [fsm.SlotPolicyActs].
func SlotPolicyActs() []PolicyAct { return fsm.SlotPolicyActs() }

// TrailActs calls [fsm.TrailActs].
func TrailActs() []string { return fsm.TrailActs() }

// Uses calls [fsm.Uses].
func Uses() []string { return fsm.Uses() }

// UsesOfKey calls [fsm.UsesOfKey].
func UsesOfKey(kind string) []string { return fsm.UsesOfKey(kind) }

// WithReviewer calls [fsm.WithReviewer].
func WithReviewer(ctx context.Context, r Reviewer) context.Context { return fsm.WithReviewer(ctx, r) }
