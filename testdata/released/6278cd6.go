// Code generated from the type information of commit 6278cd6. DO NOT EDIT.

package released

import (
	bufio "bufio"
	context "context"
	crypto "crypto"
	crypto_ecdh "crypto/ecdh"
	crypto_ecdsa "crypto/ecdsa"
	crypto_elliptic "crypto/elliptic"
	crypto_hpke "crypto/hpke"
	crypto_rsa "crypto/rsa"
	crypto_tls "crypto/tls"
	crypto_x509 "crypto/x509"
	embed "embed"
	encoding_json "encoding/json"
	encoding_pem "encoding/pem"
	fmt "fmt"
	github_com_cloudflare_circl_sign "github.com/cloudflare/circl/sign"
	github_com_hashicorp_go_hclog "github.com/hashicorp/go-hclog"
	github_com_hashicorp_raft "github.com/hashicorp/raft"
	assets "github.com/keyferry/keyferry/assets"
	backup "github.com/keyferry/keyferry/backup"
	bench "github.com/keyferry/keyferry/bench"
	card "github.com/keyferry/keyferry/card"
	card_reader "github.com/keyferry/keyferry/card/reader"
	cluster "github.com/keyferry/keyferry/cluster"
	cluster_link "github.com/keyferry/keyferry/cluster/link"
	cluster_link_linktest "github.com/keyferry/keyferry/cluster/link/linktest"
	cluster_retry "github.com/keyferry/keyferry/cluster/retry"
	docs "github.com/keyferry/keyferry/docs"
	hsm "github.com/keyferry/keyferry/hsm"
	hsm_hsmtest "github.com/keyferry/keyferry/hsm/hsmtest"
	hsm_hsmtest_await "github.com/keyferry/keyferry/hsm/hsmtest/await"
	hsm_worker "github.com/keyferry/keyferry/hsm/worker"
	identity "github.com/keyferry/keyferry/identity"
	node "github.com/keyferry/keyferry/node"
	node_acts "github.com/keyferry/keyferry/node/acts"
	node_approvals "github.com/keyferry/keyferry/node/approvals"
	node_apps "github.com/keyferry/keyferry/node/apps"
	node_audit "github.com/keyferry/keyferry/node/audit"
	node_backups "github.com/keyferry/keyferry/node/backups"
	node_codefiles "github.com/keyferry/keyferry/node/codefiles"
	node_coverage "github.com/keyferry/keyferry/node/coverage"
	node_custody "github.com/keyferry/keyferry/node/custody"
	node_drills "github.com/keyferry/keyferry/node/drills"
	node_escrow "github.com/keyferry/keyferry/node/escrow"
	node_hsms "github.com/keyferry/keyferry/node/hsms"
	node_inventory "github.com/keyferry/keyferry/node/inventory"
	node_issuing "github.com/keyferry/keyferry/node/issuing"
	node_journal "github.com/keyferry/keyferry/node/journal"
	node_keyforms "github.com/keyferry/keyferry/node/keyforms"
	node_keysync "github.com/keyferry/keyferry/node/keysync"
	node_libraries "github.com/keyferry/keyferry/node/libraries"
	node_modules "github.com/keyferry/keyferry/node/modules"
	node_nodekey "github.com/keyferry/keyferry/node/nodekey"
	node_nodetest "github.com/keyferry/keyferry/node/nodetest"
	node_people "github.com/keyferry/keyferry/node/people"
	node_recovery "github.com/keyferry/keyferry/node/recovery"
	node_restore "github.com/keyferry/keyferry/node/restore"
	node_settings "github.com/keyferry/keyferry/node/settings"
	node_signing "github.com/keyferry/keyferry/node/signing"
	node_signing_signclient "github.com/keyferry/keyferry/node/signing/signclient"
	node_slots "github.com/keyferry/keyferry/node/slots"
	node_store "github.com/keyferry/keyferry/node/store"
	node_tokens "github.com/keyferry/keyferry/node/tokens"
	pubkey "github.com/keyferry/keyferry/pubkey"
	syncpkg "github.com/keyferry/keyferry/syncpkg"
	webconf "github.com/keyferry/keyferry/webconf"
	webconf_paths "github.com/keyferry/keyferry/webconf/paths"
	webconf_situation "github.com/keyferry/keyferry/webconf/situation"
	webconf_words "github.com/keyferry/keyferry/webconf/words"
	github_com_miekg_pkcs11 "github.com/miekg/pkcs11"
	go_etcd_io_bbolt "go.etcd.io/bbolt"
	html_template "html/template"
	io "io"
	io_fs "io/fs"
	iter "iter"
	log_slog "log/slog"
	math_big "math/big"
	net "net"
	net_http "net/http"
	net_url "net/url"
	os "os"
	os_exec "os/exec"
	testing "testing"
	time "time"
)

var _ func() io_fs.FS = assets.Static
var _ func() io_fs.FS = assets.Templates
var _ func([]byte) (pubkey.Names, error) = pubkey.CertificateNames
var _ func([]byte) string = pubkey.CurveOf
var _ func() []string = pubkey.Curves

const _ = pubkey.EC
const _ = pubkey.Ed25519

var _ func([]byte) string = pubkey.EdwardsOf
var _ *error = &pubkey.ErrForm
var _ func(string, []byte) (*pubkey.Key, []byte, error) = pubkey.ExpandMLDSA
var _ func(string) crypto.Hash = pubkey.Hash
var _ func(string) bool = pubkey.IsMLDSA
var _ *pubkey.Key
var _ *int = &new(pubkey.Key).Bits
var _ *string = &new(pubkey.Key).Curve
var _ *string = &new(pubkey.Key).Type
var _ func(*pubkey.Key) []byte = (*pubkey.Key).DER
var _ func(*pubkey.Key, []byte) []byte = (*pubkey.Key).Input
var _ func(*pubkey.Key) bool = (*pubkey.Key).LargeExponent
var _ func(*pubkey.Key) github_com_cloudflare_circl_sign.PublicKey = (*pubkey.Key).MLDSA
var _ func(*pubkey.Key) ([]byte, []byte) = (*pubkey.Key).Numbers
var _ func(*pubkey.Key) []byte = (*pubkey.Key).Point
var _ func(*pubkey.Key, []byte, []byte) bool = (*pubkey.Key).Verify
var _ func(*pubkey.Key, []byte, []byte) bool = (*pubkey.Key).VerifyDigest

const _ = pubkey.MLDSA44
const _ = pubkey.MLDSA65
const _ = pubkey.MLDSA87

var _ func(string) int = pubkey.MLDSAExpandedSize
var _ func(string) string = pubkey.MLDSAOf
var _ func(string, []byte, []byte) []byte = pubkey.MLDSAPKCS8

const _ = pubkey.MLDSASeedSize

var _ func() []string = pubkey.MLDSATypes
var _ *pubkey.Names
var _ *[]byte = &new(pubkey.Names).Issuer
var _ *[]byte = &new(pubkey.Names).Serial
var _ *[]byte = &new(pubkey.Names).Subject
var _ func([]byte, []byte) (*pubkey.Key, error) = pubkey.NewEC
var _ func([]byte, []byte) (*pubkey.Key, error) = pubkey.NewEdwards
var _ func(string, []byte) (*pubkey.Key, error) = pubkey.NewMLDSA
var _ func(string) *pubkey.Partner = pubkey.NewPartner
var _ func([]byte, []byte) (*pubkey.Key, error) = pubkey.NewRSA
var _ func([]byte) (*pubkey.Key, error) = pubkey.OfCertificate
var _ func(string, []byte) (*pubkey.Key, error) = pubkey.OfExpandedMLDSA
var _ func([]byte) (*pubkey.Key, error) = pubkey.OfInfo
var _ func(string, *math_big.Int) (*pubkey.Key, error) = pubkey.OfScalar
var _ func(string) []byte = pubkey.Params
var _ func([]byte) (*pubkey.Key, error) = pubkey.Parse
var _ *pubkey.Partner
var _ func(*pubkey.Partner) []byte = (*pubkey.Partner).Point
var _ func(*pubkey.Partner, *pubkey.Key) []byte = (*pubkey.Partner).Secret

const _ = pubkey.RSA

var _ func(string, []byte, []byte) []*pubkey.Key = pubkey.Signers
var _ func([]byte) []byte = pubkey.Trim
var _ *pubkey.Use
var _ map[pubkey.Use]bool
var _ *bool = &new(pubkey.Use).CA
var _ *bool = &new(pubkey.Use).OCSP
var _ func([]byte) (pubkey.Use, error) = pubkey.UseOfCertificate

const _ = pubkey.X25519
const _ = hsm.AES
const _ hsm.Mechanism = hsm.AESCBC
const _ hsm.Mechanism = hsm.AESGCM
const _ hsm.Mechanism = hsm.AESKW
const _ hsm.Mechanism = hsm.AESKWP

var _ *hsm.Ability
var _ map[hsm.Ability]bool
var _ *string = &new(hsm.Ability).Name
var _ *string = &new(hsm.Ability).Note
var _ *bool = &new(hsm.Ability).OK
var _ *string = &new(hsm.Ability).Only
var _ func(hsm.Ability) string = hsm.Ability.Why
var _ *hsm.AdaptArgs
var _ *[]hsm.Adaptation = &new(hsm.AdaptArgs).Keys
var _ *string = &new(hsm.AdaptArgs).Serial
var _ *hsm.Adaptation
var _ *[][]byte = &new(hsm.Adaptation).Beside
var _ *hsm.Key = &new(hsm.Adaptation).Key
var _ *hsm.Incoming = &new(hsm.Adaptation).Like
var _ *[][]byte = &new(hsm.Adaptation).Replaced
var _ func(string, string) string = hsm.Address
var _ *hsm.AddressArgs
var _ *hsm.Receiver = &new(hsm.AddressArgs).Receiver
var _ *uint64 = &new(hsm.AddressArgs).Session
var _ *hsm.AgreeArgs
var _ *[]byte = &new(hsm.AgreeArgs).Point
var _ *hsm.Ref = &new(hsm.AgreeArgs).Ref
var _ *string = &new(hsm.AgreeArgs).Serial

const _ = hsm.AgreeInside

var _ *hsm.Algorithm
var _ map[hsm.Algorithm]bool
var _ *bool = &new(hsm.Algorithm).Fixed
var _ *crypto.Hash = &new(hsm.Algorithm).Hash
var _ *bool = &new(hsm.Algorithm).PSS
var _ func(hsm.Algorithm, crypto.SignerOpts) bool = hsm.Algorithm.Allows
var _ func(hsm.Algorithm, string) string = hsm.Algorithm.Of
var _ *hsm.Arrived
var _ **hsm.Error = &new(hsm.Arrived).Err
var _ *bool = &new(hsm.Arrived).Final
var _ *bool = &new(hsm.Arrived).Original
var _ *[]byte = &new(hsm.Arrived).Proof
var _ *hsm.Ask
var _ *[]byte = &new(hsm.Ask).About
var _ *[]byte = &new(hsm.Ask).Check
var _ *[]hsm.Holder = &new(hsm.Ask).Holders
var _ *[]byte = &new(hsm.Ask).Public
var _ *[]byte = &new(hsm.Ask).Receiver
var _ *int = &new(hsm.Ask).Share
var _ func(hsm.Ask, crypto_ecdh.KeyExchanger) (hsm.Given, error) = hsm.Ask.Give

const _ hsm.Code = hsm.BadCiphertext
const _ hsm.Code = hsm.BadInput
const _ hsm.Code = hsm.BadWrapped

var _ *hsm.BondArgs
var _ *[]byte = &new(hsm.BondArgs).Context
var _ *uint64 = &new(hsm.BondArgs).Session
var _ *hsm.Box
var _ *[]byte = &new(hsm.Box).Blob
var _ *[]int = &new(hsm.Box).Shares
var _ func([]byte, []int, int) []byte = hsm.BoxContext

const _ = hsm.ByKey
const _ hsm.Creation = hsm.ByTemplate
const _ = hsm.ByUser

var _ *hsm.BytesReply
var _ *[]byte = &new(hsm.BytesReply).Bytes

const _ hsm.Mechanism = hsm.CMAC

var _ *hsm.Carried
var _ *[]byte = &new(hsm.Carried).Blob
var _ *[]byte = &new(hsm.Carried).Ephemeral
var _ *[]byte = &new(hsm.Carried).PackageKey
var _ func([]byte, []byte, []byte) []byte = hsm.CarriedContext
var _ func([]byte, []byte, []byte) (hsm.Carried, error) = hsm.Carry
var _ *hsm.Catalog
var _ *[]hsm.MechanismInfo = &new(hsm.Catalog).Mechanisms
var _ *[]hsm.KeySpec = &new(hsm.Catalog).Secrets
var _ *hsm.Ceremony
var _ *[]byte = &new(hsm.Ceremony).Public
var _ func(*hsm.Ceremony) = (*hsm.Ceremony).Close
var _ func(*hsm.Ceremony, context.Context) (*hsm.Export, error) = (*hsm.Ceremony).Generate
var _ func(*hsm.Ceremony, context.Context, string, hsm.Envelope) error = (*hsm.Ceremony).Store
var _ *hsm.Certificate
var _ *[]byte = &new(hsm.Certificate).DER
var _ *[]byte = &new(hsm.Certificate).ID
var _ *string = &new(hsm.Certificate).Label
var _ *hsm.Ref = &new(hsm.Certificate).Ref
var _ func(hsm.Certificate, hsm.Certificate) bool = hsm.Certificate.Equal
var _ *hsm.Changed
var _ map[hsm.Changed]bool
var _ **hsm.Error = &new(hsm.Changed).Err
var _ *bool = &new(hsm.Changed).Gone
var _ **hsm.Error = &new(hsm.Changed).Left
var _ *int = &new(hsm.Changed).Removed
var _ *hsm.Changes
var _ *uint64 = &new(hsm.Changes).After
var _ *[]hsm.Certificate = &new(hsm.Changes).Certificates
var _ *[]hsm.Data = &new(hsm.Changes).Data
var _ *time.Time = &new(hsm.Changes).Due
var _ *hsm.Effort = &new(hsm.Changes).Effort
var _ *uint64 = &new(hsm.Changes).Generation
var _ *[]hsm.Key = &new(hsm.Changes).Keys
var _ *bool = &new(hsm.Changes).Large
var _ *int = &new(hsm.Changes).Loose
var _ *bool = &new(hsm.Changes).More
var _ *hsm.Objects = &new(hsm.Changes).Objects
var _ *[]hsm.Ref = &new(hsm.Changes).Replaced
var _ *bool = &new(hsm.Changes).Unchanged
var _ *hsm.Unkept = &new(hsm.Changes).Unkept
var _ *int = &new(hsm.Changes).Unread
var _ *int = &new(hsm.Changes).Unsupported
var _ func(hsm.Changes, hsm.Objects) hsm.Objects = hsm.Changes.AppliedTo
var _ func(hsm.Changes, uint64, []hsm.Ref) hsm.Changes = hsm.Changes.ChangesAfter
var _ func() []byte = hsm.CheckContext
var _ func([]byte) error = hsm.CheckManagementKey
var _ func([]byte) []byte = hsm.CheckOf
var _ func(string) error = hsm.CheckRoom

const _ = hsm.CheckText
const _ = hsm.ChildConn
const _ = hsm.ChildLock

var _ *hsm.Class
var _ = (*string)(new(hsm.Class))
var _ *hsm.Code
var _ = (*int)(new(hsm.Code))
var _ func(hsm.Code) string = hsm.Code.Error
var _ func(hsm.Code) string = hsm.Code.String
var _ *hsm.CodeArgs
var _ *[]byte = &new(hsm.CodeArgs).Code
var _ *string = &new(hsm.CodeArgs).Label
var _ *string = &new(hsm.CodeArgs).Serial

const _ hsm.Code = hsm.CodeForm
const _ hsm.Code = hsm.CodeLength
const _ hsm.Code = hsm.CodeLocked

var _ *hsm.CodeName
var _ map[hsm.CodeName]bool
var _ *string = &new(hsm.CodeName).Hint
var _ *string = &new(hsm.CodeName).Label
var _ *map[string]hsm.CodeName = &hsm.CodeNames

const _ hsm.Code = hsm.CodeNotSet

var _ func(error) hsm.Code = hsm.CodeOf
var _ func([]string, []string) string = hsm.CommonScheme
var _ *hsm.Config
var _ *func(hsm.Event) = &new(hsm.Config).Changed
var _ *[]string = &new(hsm.Config).Command
var _ *map[string]string = &new(hsm.Config).Env
var _ *func(op string, call func() error) error = &new(hsm.Config).Fault
var _ *map[string][]byte = &new(hsm.Config).Files
var _ *string = &new(hsm.Config).InitArgs
var _ *string = &new(hsm.Config).Lock
var _ **log_slog.Logger = &new(hsm.Config).Log
var _ *string = &new(hsm.Config).Name
var _ *string = &new(hsm.Config).Path
var _ *time.Duration = &new(hsm.Config).Patience
var _ *map[string]string = &new(hsm.Config).Secrets
var _ *func(serial string) = &new(hsm.Config).Written
var _ func(hsm.Config) string = hsm.Config.Folder
var _ *hsm.ConvertArgs
var _ *string = &new(hsm.ConvertArgs).Domain
var _ *[]hsm.Incoming = &new(hsm.ConvertArgs).Keys
var _ *uint64 = &new(hsm.ConvertArgs).Session
var _ *hsm.Copy
var _ *[]byte = &new(hsm.Copy).Point
var _ *int = &new(hsm.Copy).Share

const _ = hsm.CopyFromHere
const _ = hsm.CopyToHere

var _ *hsm.CreatesReply
var _ *[]hsm.KeySpec = &new(hsm.CreatesReply).Kinds
var _ *hsm.Creation
var _ = (*int)(new(hsm.Creation))
var _ *hsm.Data
var _ *[]byte = &new(hsm.Data).Application
var _ *[]byte = &new(hsm.Data).Label
var _ *[]byte = &new(hsm.Data).ObjectID
var _ *int = &new(hsm.Data).Size
var _ *[]byte = &new(hsm.Data).Value
var _ func(hsm.Data) error = hsm.Data.Check
var _ func(hsm.Data, hsm.Data) bool = hsm.Data.Same
var _ *hsm.DataKeyArgs
var _ *[]byte = &new(hsm.DataKeyArgs).Input
var _ *hsm.NamedRef = &new(hsm.DataKeyArgs).Key
var _ *hsm.Mechanism = &new(hsm.DataKeyArgs).Mechanism
var _ *hsm.SecretOp = &new(hsm.DataKeyArgs).Op
var _ *string = &new(hsm.DataKeyArgs).Serial
var _ *hsm.NamedRef = &new(hsm.DataKeyArgs).Target
var _ *hsm.DecryptArgs
var _ *[]byte = &new(hsm.DecryptArgs).Data
var _ *hsm.Method = &new(hsm.DecryptArgs).Method
var _ *[]byte = &new(hsm.DecryptArgs).Modulus
var _ *hsm.Ref = &new(hsm.DecryptArgs).Ref
var _ *string = &new(hsm.DecryptArgs).Serial
var _ *hsm.Depth
var _ = (*int)(new(hsm.Depth))

const _ hsm.Code = hsm.Device

var _ func(string) string = hsm.DevicesOf
var _ func(crypto.Hash, []byte) []byte = hsm.DigestInfo

const _ hsm.Code = hsm.DiskFull

var _ *hsm.DomainArgs
var _ map[hsm.DomainArgs]bool
var _ *string = &new(hsm.DomainArgs).Domain
var _ *string = &new(hsm.DomainArgs).Serial
var _ func() []byte = hsm.DomainContext

const _ = hsm.DomainKey

var _ func([]byte) string = hsm.DomainOf
var _ *hsm.Doubt
var _ map[hsm.Doubt]bool
var _ *hsm.DoubtCode = &new(hsm.Doubt).Code
var _ *string = &new(hsm.Doubt).Detail
var _ func(hsm.Doubt) string = hsm.Doubt.String

const _ hsm.DoubtCode = hsm.DoubtAsks

var _ *hsm.DoubtCode
var _ = (*int)(new(hsm.DoubtCode))

const _ hsm.DoubtCode = hsm.DoubtFailed
const _ hsm.DoubtCode = hsm.DoubtLater
const _ hsm.DoubtCode = hsm.DoubtNames
const _ hsm.DoubtCode = hsm.DoubtPublic
const _ hsm.DoubtCode = hsm.DoubtTwins
const _ hsm.DoubtCode = hsm.DoubtUnable
const _ hsm.Code = hsm.Down
const _ hsm.Mechanism = hsm.ECDH
const _ hsm.Mechanism = hsm.ECDSA

var _ func([]byte) ([]byte, error) = hsm.ECDSAASN1

const _ hsm.Mechanism = hsm.EdDSA

var _ *hsm.Effort
var _ map[hsm.Effort]bool
var _ *time.Duration = &new(hsm.Effort).CPU
var _ *time.Duration = &new(hsm.Effort).Time
var _ *hsm.Empty
var _ map[hsm.Empty]bool
var _ *hsm.EndArgs
var _ map[hsm.EndArgs]bool
var _ *uint64 = &new(hsm.EndArgs).Session
var _ *hsm.Envelope
var _ *[]byte = &new(hsm.Envelope).Context
var _ *[]byte = &new(hsm.Envelope).Ephemeral
var _ *[]byte = &new(hsm.Envelope).PackageKey
var _ *string = &new(hsm.Envelope).Scheme
var _ *hsm.Ref = &new(hsm.Envelope).Transport
var _ *hsm.Error
var _ map[hsm.Error]bool
var _ *string = &new(hsm.Error).Advice
var _ *string = &new(hsm.Error).Call
var _ *hsm.Code = &new(hsm.Error).Code
var _ *string = &new(hsm.Error).Detail
var _ *string = &new(hsm.Error).Object
var _ *uint = &new(hsm.Error).RV
var _ func(*hsm.Error) string = (*hsm.Error).Error
var _ func(*hsm.Error, error) bool = (*hsm.Error).Is
var _ *hsm.Event
var _ map[hsm.Event]bool
var _ *error = &new(hsm.Event).Err
var _ *string = &new(hsm.Event).Serial
var _ *bool = &new(hsm.Event).Up
var _ *hsm.Export
var _ *[]byte = &new(hsm.Export).Ephemeral
var _ func(*hsm.Export, context.Context, hsm.Receiver) ([]byte, error) = (*hsm.Export).Address
var _ func(*hsm.Export, context.Context, []byte) ([]byte, error) = (*hsm.Export).Bond
var _ func(*hsm.Export) = (*hsm.Export).Close
var _ func(*hsm.Export, context.Context, string, []hsm.Incoming) ([]hsm.Wrapped, error) = (*hsm.Export).Convert
var _ func(*hsm.Export, context.Context) (string, error) = (*hsm.Export).Domain
var _ func(*hsm.Export, context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error) = (*hsm.Export).Try
var _ func(*hsm.Export, context.Context, []hsm.Ref) ([]hsm.Wrapped, error) = (*hsm.Export).Wrap
var _ *hsm.ExportArgs
var _ map[hsm.ExportArgs]bool
var _ *string = &new(hsm.ExportArgs).Domain
var _ *string = &new(hsm.ExportArgs).Scheme
var _ *string = &new(hsm.ExportArgs).Serial
var _ *hsm.ExportReply
var _ *[]byte = &new(hsm.ExportReply).Ephemeral
var _ *uint64 = &new(hsm.ExportReply).Session

const _ = hsm.Fails

var _ func(string) string = hsm.FamilyOf

const _ = hsm.FamilySmartCardHSM
const _ = hsm.FamilyYubiHSM

var _ *hsm.Finding
var _ map[hsm.Finding]bool
var _ *string = &new(hsm.Finding).Answer
var _ *string = &new(hsm.Finding).What
var _ *string = &new(hsm.Finding).Why
var _ *hsm.FoundKey
var _ map[hsm.FoundKey]bool
var _ *uint = &new(hsm.FoundKey).Handle
var _ *string = &new(hsm.FoundKey).Label
var _ *string = &new(hsm.FoundKey).Name
var _ *hsm.FoundReply
var _ *[]hsm.FoundKey = &new(hsm.FoundReply).Keys
var _ *hsm.GenerateArgs
var _ *string = &new(hsm.GenerateArgs).Domain
var _ *string = &new(hsm.GenerateArgs).Serial
var _ *hsm.KeySpec = &new(hsm.GenerateArgs).Spec

const _ = hsm.Generic

var _ *hsm.Given
var _ *[]byte = &new(hsm.Given).Ephemeral
var _ *[]byte = &new(hsm.Given).Wrapped
var _ func([]byte, int, []byte, []byte, []byte) []byte = hsm.GivenContext
var _ *hsm.GlanceArgs
var _ map[hsm.GlanceArgs]bool
var _ *hsm.Depth = &new(hsm.GlanceArgs).Depth
var _ *time.Duration = &new(hsm.GlanceArgs).Limit
var _ *string = &new(hsm.GlanceArgs).Serial
var _ *hsm.GlanceReply
var _ map[hsm.GlanceReply]bool
var _ *time.Time = &new(hsm.GlanceReply).Due
var _ *hsm.Effort = &new(hsm.GlanceReply).Effort
var _ *uint64 = &new(hsm.GlanceReply).Generation
var _ *bool = &new(hsm.GlanceReply).Large
var _ *bool = &new(hsm.GlanceReply).More
var _ *bool = &new(hsm.GlanceReply).Surplus
var _ func(int, int) [][]int = hsm.Groups

const _ hsm.Mechanism = hsm.HMAC
const _ hsm.Mechanism = hsm.HMACSHA256

var _ *hsm.HandOnArgs
var _ *[]byte = &new(hsm.HandOnArgs).Context
var _ *[]byte = &new(hsm.HandOnArgs).Ephemeral
var _ *[]byte = &new(hsm.HandOnArgs).PackageKey
var _ *uint64 = &new(hsm.HandOnArgs).Session
var _ func(string, string) bool = hsm.HidesPIVKeys

const _ = hsm.HoldIdentity

var _ *hsm.Holder
var _ *[]byte = &new(hsm.Holder).Ephemeral
var _ *[]byte = &new(hsm.Holder).Point
var _ *[]byte = &new(hsm.Holder).Wrapped
var _ func([]byte, int, hsm.Holder) []byte = hsm.HolderContext
var _ *hsm.Import
var _ map[hsm.Import]bool
var _ func(*hsm.Import) = (*hsm.Import).Close
var _ func(*hsm.Import, context.Context) error = (*hsm.Import).Finish
var _ func(*hsm.Import, context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error) = (*hsm.Import).Try
var _ func(*hsm.Import, context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error) = (*hsm.Import).Unwrap
var _ func(*hsm.Import, context.Context, []byte, []hsm.Incoming) ([]hsm.Arrived, error) = (*hsm.Import).Verify
var _ *hsm.ImportArgs
var _ *[]byte = &new(hsm.ImportArgs).Context
var _ *string = &new(hsm.ImportArgs).Domain
var _ *[]byte = &new(hsm.ImportArgs).Ephemeral
var _ *[]byte = &new(hsm.ImportArgs).PackageKey
var _ *string = &new(hsm.ImportArgs).Scheme
var _ *string = &new(hsm.ImportArgs).Serial
var _ *hsm.Ref = &new(hsm.ImportArgs).Transport

const _ hsm.Creation = hsm.InCloudKMS
const _ hsm.Code = hsm.InDoubt
const _ hsm.Creation = hsm.InPIVSlot

var _ *hsm.Incoming
var _ *hsm.Algorithm = &new(hsm.Incoming).Algorithm
var _ *string = &new(hsm.Incoming).Alias
var _ *bool = &new(hsm.Incoming).AlwaysAuth
var _ *int = &new(hsm.Incoming).Bits
var _ *[]byte = &new(hsm.Incoming).Blob
var _ *bool = &new(hsm.Incoming).Born
var _ *[]hsm.Certificate = &new(hsm.Incoming).Certificates
var _ *[]byte = &new(hsm.Incoming).Check
var _ *hsm.Class = &new(hsm.Incoming).Class
var _ *string = &new(hsm.Incoming).Curve
var _ *string = &new(hsm.Incoming).Domain
var _ *hsm.Doubt = &new(hsm.Incoming).Doubt
var _ *time.Time = &new(hsm.Incoming).End
var _ *bool = &new(hsm.Incoming).Extractable
var _ *bool = &new(hsm.Incoming).Filled
var _ *[]byte = &new(hsm.Incoming).Head
var _ *[]byte = &new(hsm.Incoming).ID
var _ *hsm.Key = &new(hsm.Incoming).Key
var _ *string = &new(hsm.Incoming).Label
var _ *bool = &new(hsm.Incoming).Local
var _ *[]uint32 = &new(hsm.Incoming).Mechanisms
var _ *bool = &new(hsm.Incoming).NoWrap
var _ *[]byte = &new(hsm.Incoming).Params
var _ *bool = &new(hsm.Incoming).Protected
var _ *[]byte = &new(hsm.Incoming).Public
var _ *bool = &new(hsm.Incoming).PublicObject
var _ *hsm.Stored = &new(hsm.Incoming).PublicStored
var _ *hsm.Usage = &new(hsm.Incoming).PublicUsage
var _ *hsm.Ref = &new(hsm.Incoming).Ref
var _ *hsm.Rules = &new(hsm.Incoming).Rules
var _ *bool = &new(hsm.Incoming).Sensitive
var _ *time.Time = &new(hsm.Incoming).Start
var _ *[]byte = &new(hsm.Incoming).Subject
var _ *bool = &new(hsm.Incoming).Templates
var _ *int = &new(hsm.Incoming).Twin
var _ *string = &new(hsm.Incoming).Type
var _ *hsm.Usage = &new(hsm.Incoming).Usage
var _ *bool = &new(hsm.Incoming).WrapTrusted
var _ func(hsm.Incoming, hsm.Mechanism) bool = hsm.Incoming.Allows
var _ func(hsm.Incoming, uint32) bool = hsm.Incoming.AllowsNumber
var _ func(hsm.Incoming) string = hsm.Incoming.Kind
var _ func(hsm.Incoming) string = hsm.Incoming.Name
var _ func(hsm.Incoming) string = hsm.Incoming.NameType
var _ func(hsm.Incoming) (crypto.PublicKey, error) = hsm.Incoming.PublicKey
var _ func(hsm.Incoming) bool = hsm.Incoming.SignsProof
var _ func(hsm.Incoming) string = hsm.Incoming.Unsupported
var _ func(*hsm.Incoming, *hsm.Key) bool = (*hsm.Incoming).Equal
var _ *hsm.Info
var _ *string = &new(hsm.Info).Cryptoki
var _ *string = &new(hsm.Info).Description
var _ *string = &new(hsm.Info).Manufacturer
var _ *bool = &new(hsm.Info).Overlooks
var _ *string = &new(hsm.Info).Profile
var _ *[]hsm.TokenInfo = &new(hsm.Info).Tokens
var _ *string = &new(hsm.Info).Version
var _ func(hsm.Info, string, string) (hsm.TokenInfo, error) = hsm.Info.Find
var _ func(hsm.Info) (hsm.TokenInfo, error) = hsm.Info.Free
var _ *hsm.InitTokenArgs
var _ *[]byte = &new(hsm.InitTokenArgs).Code
var _ *string = &new(hsm.InitTokenArgs).Label
var _ *[]byte = &new(hsm.InitTokenArgs).OfficerCode
var _ *hsm.InitTokenReply
var _ map[hsm.InitTokenReply]bool
var _ **hsm.Info = &new(hsm.InitTokenReply).Info
var _ *uint = &new(hsm.InitTokenReply).Slot
var _ *hsm.TokenInfo = &new(hsm.InitTokenReply).Token

const _ hsm.Code = hsm.Internal

var _ func(error) bool = hsm.IsFull

const _ = hsm.KeepDomain

var _ *hsm.Key
var _ *hsm.Algorithm = &new(hsm.Key).Algorithm
var _ *string = &new(hsm.Key).Alias
var _ *bool = &new(hsm.Key).AlwaysAuth
var _ *int = &new(hsm.Key).Bits
var _ *bool = &new(hsm.Key).Born
var _ *[]byte = &new(hsm.Key).Check
var _ *hsm.Class = &new(hsm.Key).Class
var _ *string = &new(hsm.Key).Curve
var _ *hsm.Doubt = &new(hsm.Key).Doubt
var _ *time.Time = &new(hsm.Key).End
var _ *bool = &new(hsm.Key).Extractable
var _ *bool = &new(hsm.Key).Filled
var _ *[]byte = &new(hsm.Key).ID
var _ *string = &new(hsm.Key).Label
var _ *bool = &new(hsm.Key).Local
var _ *[]uint32 = &new(hsm.Key).Mechanisms
var _ *bool = &new(hsm.Key).NoWrap
var _ *[]byte = &new(hsm.Key).Params
var _ *bool = &new(hsm.Key).Protected
var _ *[]byte = &new(hsm.Key).Public
var _ *bool = &new(hsm.Key).PublicObject
var _ *hsm.Stored = &new(hsm.Key).PublicStored
var _ *hsm.Usage = &new(hsm.Key).PublicUsage
var _ *hsm.Ref = &new(hsm.Key).Ref
var _ *hsm.Rules = &new(hsm.Key).Rules
var _ *bool = &new(hsm.Key).Sensitive
var _ *time.Time = &new(hsm.Key).Start
var _ *[]byte = &new(hsm.Key).Subject
var _ *bool = &new(hsm.Key).Templates
var _ *int = &new(hsm.Key).Twin
var _ *string = &new(hsm.Key).Type
var _ *hsm.Usage = &new(hsm.Key).Usage
var _ *bool = &new(hsm.Key).WrapTrusted
var _ func(hsm.Key, hsm.Mechanism) bool = hsm.Key.Allows
var _ func(hsm.Key, uint32) bool = hsm.Key.AllowsNumber
var _ func(hsm.Key) string = hsm.Key.Kind
var _ func(hsm.Key) string = hsm.Key.Name
var _ func(hsm.Key) string = hsm.Key.NameType
var _ func(hsm.Key) (crypto.PublicKey, error) = hsm.Key.PublicKey
var _ func(hsm.Key) bool = hsm.Key.SignsProof
var _ func(hsm.Key) string = hsm.Key.Unsupported
var _ func(*hsm.Key, *hsm.Key) bool = (*hsm.Key).Equal
var _ *hsm.KeySpec
var _ *int = &new(hsm.KeySpec).Bits
var _ *string = &new(hsm.KeySpec).Curve
var _ *bool = &new(hsm.KeySpec).Extractable
var _ *[]byte = &new(hsm.KeySpec).ID
var _ *string = &new(hsm.KeySpec).Label
var _ *[]byte = &new(hsm.KeySpec).Subject
var _ *string = &new(hsm.KeySpec).Type
var _ *hsm.Usage = &new(hsm.KeySpec).Usage
var _ func(hsm.KeySpec) string = hsm.KeySpec.Kind
var _ func(hsm.KeySpec) bool = hsm.KeySpec.Secret
var _ *hsm.KeysArgs
var _ *string = &new(hsm.KeysArgs).Domain
var _ *[]hsm.Key = &new(hsm.KeysArgs).Keys
var _ *string = &new(hsm.KeysArgs).Serial
var _ *hsm.KeysReply
var _ *[]hsm.Changed = &new(hsm.KeysReply).Keys

const _ time.Duration = hsm.Lingering

var _ *hsm.LiveKey
var _ map[hsm.LiveKey]bool
var _ func(*hsm.LiveKey) crypto.PublicKey = (*hsm.LiveKey).Public
var _ func(*hsm.LiveKey, io.Reader, []byte, crypto.SignerOpts) ([]byte, error) = (*hsm.LiveKey).Sign
var _ func(*hsm.LiveKey, context.Context, func(*hsm.Token, hsm.Key) error) error = (*hsm.LiveKey).Use
var _ *hsm.Lock
var _ *[]hsm.Box = &new(hsm.Lock).Boxes
var _ *int = &new(hsm.Lock).Need
var _ *[]byte = &new(hsm.Lock).Public
var _ *[]hsm.Share = &new(hsm.Lock).Shares
var _ func(hsm.Lock) error = hsm.Lock.Check
var _ func() error = hsm.LockMemory

const _ = hsm.LockPassed
const _ hsm.Depth = hsm.LookAll
const _ hsm.Depth = hsm.LookFound
const _ hsm.Depth = hsm.LookMore
const _ hsm.Depth = hsm.LookNames
const _ hsm.Depth = hsm.LookRecent
const _ hsm.Mechanism = hsm.MLDSA

var _ *hsm.MakeLockArgs
var _ *[]hsm.Copy = &new(hsm.MakeLockArgs).Copies
var _ *[][]byte = &new(hsm.MakeLockArgs).Holders
var _ *int = &new(hsm.MakeLockArgs).Need
var _ *string = &new(hsm.MakeLockArgs).Serial
var _ *hsm.Maker
var _ map[hsm.Maker]bool
var _ *string = &new(hsm.Maker).Code
var _ *string = &new(hsm.Maker).Guide
var _ *bool = &new(hsm.Maker).Measured
var _ *string = &new(hsm.Maker).Name
var _ *string = &new(hsm.Maker).Named
var _ *string = &new(hsm.Maker).Own
var _ *string = &new(hsm.Maker).Receive
var _ *string = &new(hsm.Maker).Send
var _ *bool = &new(hsm.Maker).Software
var _ *string = &new(hsm.Maker).Tokens
var _ func(*hsm.Maker, []byte) bool = (*hsm.Maker).Takes
var _ func(hsm.Info) *hsm.Maker = hsm.MakerOf
var _ func() []hsm.Maker = hsm.Makers

const _ = hsm.MaxBatch
const _ = hsm.MaxCertificate
const _ = hsm.MaxCode
const _ = hsm.MaxData
const _ = hsm.MaxFrame
const _ = hsm.MaxLabel
const _ = hsm.MaxMechanisms
const _ = hsm.MaxName
const _ = hsm.MaxOAEPLabel
const _ = hsm.MaxPIVCertificate
const _ = hsm.MaxPackageKey
const _ = hsm.MaxRandom
const _ = hsm.MaxSecretInput
const _ = hsm.MaxShares
const _ = hsm.MaxSign
const _ = hsm.MaxWrapped
const _ hsm.Code = hsm.MaybeWritten

var _ *hsm.Mechanism
var _ = (*string)(new(hsm.Mechanism))
var _ *hsm.MechanismInfo
var _ map[hsm.MechanismInfo]bool
var _ *uint = &new(hsm.MechanismInfo).Max
var _ *uint = &new(hsm.MechanismInfo).Min
var _ *uint = &new(hsm.MechanismInfo).Number
var _ *hsm.Method
var _ *crypto.Hash = &new(hsm.Method).Hash
var _ *crypto.Hash = &new(hsm.Method).Hashes
var _ *[]byte = &new(hsm.Method).Label
var _ *crypto.Hash = &new(hsm.Method).MGFHash
var _ *hsm.Mechanism = &new(hsm.Method).Mechanism
var _ *int = &new(hsm.Method).Salt
var _ func(hsm.Method) uint32 = hsm.Method.Number
var _ *hsm.Module
var _ func(*hsm.Module) = (*hsm.Module).Close
var _ func(*hsm.Module, context.Context) (hsm.Info, error) = (*hsm.Module).Fresh
var _ func(*hsm.Module, context.Context) (hsm.Info, error) = (*hsm.Module).Info
var _ func(*hsm.Module, context.Context, string, []byte, []byte) (hsm.TokenInfo, error) = (*hsm.Module).InitToken
var _ func(*hsm.Module, string, string) = (*hsm.Module).Know
var _ func(*hsm.Module, string) bool = (*hsm.Module).KnownToLack
var _ func(*hsm.Module, context.Context, string) (bool, error) = (*hsm.Module).Lacks
var _ func(*hsm.Module) *hsm.Maker = (*hsm.Module).Maker
var _ func(*hsm.Module) string = (*hsm.Module).Name
var _ func(*hsm.Module) int = (*hsm.Module).PID
var _ func(*hsm.Module) string = (*hsm.Module).Path
var _ func(*hsm.Module, context.Context) (hsm.Probe, error) = (*hsm.Module).Probe
var _ func(*hsm.Module) hsm.Profile = (*hsm.Module).Profile
var _ func(*hsm.Module) time.Time = (*hsm.Module).Progressed
var _ func(*hsm.Module, context.Context) error = (*hsm.Module).Restart
var _ func(*hsm.Module, string) *hsm.Token = (*hsm.Module).Token
var _ func(*hsm.Module) string = (*hsm.Module).Unnoticed
var _ func(*hsm.Module) bool = (*hsm.Module).Watched

const _ hsm.Code = hsm.ModuleNotLoaded

var _ func(string, string, []byte) ([]byte, error) = hsm.NamedCode
var _ *hsm.NamedRef
var _ *[]byte = &new(hsm.NamedRef).ID
var _ *string = &new(hsm.NamedRef).Label
var _ *hsm.Ref = &new(hsm.NamedRef).Ref
var _ *hsm.Names
var _ *[][]byte = &new(hsm.Names).IDs
var _ *[]string = &new(hsm.Names).Labels
var _ *hsm.NamesArgs
var _ *uint64 = &new(hsm.NamesArgs).Generation
var _ *hsm.Names = &new(hsm.NamesArgs).Names
var _ *string = &new(hsm.NamesArgs).Serial
var _ func([]byte, string) hsm.Names = hsm.NamesOf

const _ hsm.Code = hsm.NoCapability
const _ hsm.Code = hsm.NoDomainKey
const _ hsm.Code = hsm.NoFreeSlot
const _ hsm.Code = hsm.NoKey
const _ hsm.Code = hsm.NoPublicKey
const _ hsm.Code = hsm.NoToken
const _ hsm.Code = hsm.NoWrappingKey
const _ hsm.Rules = hsm.NotCopyable
const _ hsm.Rules = hsm.NotDestroyable
const _ hsm.Code = hsm.NotExtractable
const _ hsm.Code = hsm.NotLoggedIn
const _ hsm.Rules = hsm.NotModifiable
const _ hsm.Rules = hsm.NotPrivate
const _ hsm.Code = hsm.NotProved
const _ hsm.Code = hsm.NotUnique
const _ = hsm.NumberedMLDSA

var _ *hsm.Objects
var _ *[]hsm.Certificate = &new(hsm.Objects).Certificates
var _ *[]hsm.Data = &new(hsm.Objects).Data
var _ *time.Time = &new(hsm.Objects).Due
var _ *hsm.Effort = &new(hsm.Objects).Effort
var _ *uint64 = &new(hsm.Objects).Generation
var _ *[]hsm.Key = &new(hsm.Objects).Keys
var _ *bool = &new(hsm.Objects).Large
var _ *int = &new(hsm.Objects).Loose
var _ *bool = &new(hsm.Objects).More
var _ *bool = &new(hsm.Objects).Unchanged
var _ *hsm.Unkept = &new(hsm.Objects).Unkept
var _ *int = &new(hsm.Objects).Unread
var _ *int = &new(hsm.Objects).Unsupported
var _ func(hsm.Objects, uint64, []hsm.Ref) hsm.Changes = hsm.Objects.ChangesAfter
var _ *hsm.ObjectsArgs
var _ map[hsm.ObjectsArgs]bool
var _ *bool = &new(hsm.ObjectsArgs).Fresh
var _ *uint64 = &new(hsm.ObjectsArgs).Generation
var _ *string = &new(hsm.ObjectsArgs).Serial

const _ hsm.Code = hsm.Occupied
const _ = hsm.OnlyReceive
const _ = hsm.OnlySend
const _ = hsm.OpAdapt
const _ = hsm.OpAddress
const _ = hsm.OpAgree
const _ = hsm.OpBeginUnder
const _ = hsm.OpBond
const _ = hsm.OpCardChanged
const _ = hsm.OpCatalog
const _ = hsm.OpContents
const _ = hsm.OpCreates
const _ = hsm.OpDatabase
const _ = hsm.OpDecrypt
const _ = hsm.OpDerive
const _ = hsm.OpDestroy
const _ = hsm.OpDropDomains
const _ = hsm.OpEnd
const _ = hsm.OpExport
const _ = hsm.OpFind
const _ = hsm.OpFreeze
const _ = hsm.OpGenerate
const _ = hsm.OpGlance
const _ = hsm.OpGlanced
const _ = hsm.OpHandOn
const _ = hsm.OpHasID
const _ = hsm.OpImport
const _ = hsm.OpInfo
const _ = hsm.OpInitToken
const _ = hsm.OpLogin
const _ = hsm.OpLogout
const _ = hsm.OpMakeLock
const _ = hsm.OpNamed
const _ = hsm.OpObjects
const _ = hsm.OpOfficer
const _ = hsm.OpOfficerStore
const _ = hsm.OpOpen
const _ = hsm.OpOpenLock
const _ = hsm.OpPIVSlots
const _ = hsm.OpProbe
const _ = hsm.OpProtect
const _ = hsm.OpProveDomain
const _ = hsm.OpPublic
const _ = hsm.OpRandom
const _ = hsm.OpRelay
const _ = hsm.OpRemove
const _ = hsm.OpRename
const _ = hsm.OpReread
const _ = hsm.OpRewrap
const _ = hsm.OpSeal
const _ = hsm.OpSecret
const _ = hsm.OpSelfTest
const _ = hsm.OpSetCode
const _ = hsm.OpSign
const _ = hsm.OpStopTests
const _ = hsm.OpStore
const _ = hsm.OpStoreData
const _ = hsm.OpSweep
const _ = hsm.OpTakeShare
const _ = hsm.OpTestDataKey
const _ = hsm.OpTestWrappingKey
const _ = hsm.OpTouch
const _ = hsm.OpTry
const _ = hsm.OpUnlock
const _ = hsm.OpUnwrap
const _ = hsm.OpUseDataKey
const _ = hsm.OpUseShare
const _ = hsm.OpWrap
const _ = hsm.OpWrapDataKey
const _ = hsm.OpWrapForDomain
const _ = hsm.OpWrappingKeys
const _ = hsm.OpWritePIV

var _ *hsm.OpenArgs
var _ map[hsm.OpenArgs]bool
var _ *uint64 = &new(hsm.OpenArgs).Epoch
var _ *string = &new(hsm.OpenArgs).Files
var _ *string = &new(hsm.OpenArgs).InitArgs
var _ *string = &new(hsm.OpenArgs).Journal
var _ *string = &new(hsm.OpenArgs).Path
var _ *string = &new(hsm.OpenArgs).Room
var _ *hsm.OpenLockArgs
var _ *hsm.Lock = &new(hsm.OpenLockArgs).Lock
var _ *string = &new(hsm.OpenLockArgs).Serial
var _ *hsm.OpenedReply
var _ map[hsm.OpenedReply]bool
var _ *uint64 = &new(hsm.OpenedReply).Session
var _ *hsm.Opening
var _ *[]byte = &new(hsm.Opening).About
var _ *[]byte = &new(hsm.Opening).Receiver
var _ func(*hsm.Opening, int) hsm.Ask = (*hsm.Opening).Ask
var _ func(*hsm.Opening) = (*hsm.Opening).Close
var _ func(*hsm.Opening, context.Context, hsm.Envelope) (*hsm.Export, error) = (*hsm.Opening).HandOn
var _ func(*hsm.Opening, context.Context) error = (*hsm.Opening).Open
var _ func(*hsm.Opening) = (*hsm.Opening).Rest
var _ func(*hsm.Opening, context.Context, int, hsm.Given) error = (*hsm.Opening).Take
var _ func(*hsm.Opening, context.Context, int, []byte) error = (*hsm.Opening).TakeWith

const _ hsm.Usage = hsm.OpensWrapped

var _ func(string, hsm.KeySpec) bool = hsm.PIVCreates
var _ *hsm.PIVSlot
var _ *[]byte = &new(hsm.PIVSlot).Certificate
var _ *string = &new(hsm.PIVSlot).Contents
var _ *byte = &new(hsm.PIVSlot).ID
var _ **hsm.Key = &new(hsm.PIVSlot).Key
var _ *string = &new(hsm.PIVSlot).Name
var _ *bool = &new(hsm.PIVSlot).Unsure
var _ func(hsm.PIVSlot) bool = hsm.PIVSlot.Free
var _ func([]byte) string = hsm.PIVSlotOf
var _ *hsm.PIVSlotsReply
var _ *[]hsm.PIVSlot = &new(hsm.PIVSlotsReply).Slots
var _ *hsm.PIVWriteArgs
var _ *[]byte = &new(hsm.PIVWriteArgs).Certificate
var _ *[]byte = &new(hsm.PIVWriteArgs).Code
var _ *string = &new(hsm.PIVWriteArgs).Contents
var _ *byte = &new(hsm.PIVWriteArgs).ID
var _ *[]byte = &new(hsm.PIVWriteArgs).ManagementKey
var _ *string = &new(hsm.PIVWriteArgs).Serial
var _ *hsm.KeySpec = &new(hsm.PIVWriteArgs).Spec
var _ *bool = &new(hsm.PIVWriteArgs).Try
var _ *hsm.PIVWriteReply
var _ **hsm.Error = &new(hsm.PIVWriteReply).Err
var _ *hsm.Key = &new(hsm.PIVWriteReply).Key
var _ func([]string) (hsm.Rules, error) = hsm.ParseRules
var _ func([]string) (hsm.Usage, error) = hsm.ParseUsage
var _ func([]byte) (*crypto_ecdh.PublicKey, error) = hsm.PointOn

const _ hsm.Class = hsm.PrivateKey

var _ *hsm.Probe
var _ *string = &new(hsm.Probe).Cryptoki
var _ *string = &new(hsm.Probe).Description
var _ *[]hsm.Finding = &new(hsm.Probe).Findings
var _ **hsm.Maker = &new(hsm.Probe).Maker
var _ *string = &new(hsm.Probe).Manufacturer
var _ *[]string = &new(hsm.Probe).Missing
var _ *string = &new(hsm.Probe).Source
var _ *[]hsm.ProbedToken = &new(hsm.Probe).Tokens
var _ *[]hsm.Ability = &new(hsm.Probe).Tried
var _ *string = &new(hsm.Probe).Version
var _ func(*hsm.Probe, []hsm.Ability) = (*hsm.Probe).Try
var _ *hsm.ProbeReply
var _ *hsm.Info = &new(hsm.ProbeReply).Info
var _ *map[uint][]uint = &new(hsm.ProbeReply).Mechanisms
var _ *[]string = &new(hsm.ProbeReply).Missing
var _ *hsm.ProbedToken
var _ *bool = &new(hsm.ProbedToken).CodeLocked
var _ *bool = &new(hsm.ProbedToken).CodeSet
var _ *bool = &new(hsm.ProbedToken).CodeToChange
var _ *bool = &new(hsm.ProbedToken).Empty
var _ *string = &new(hsm.ProbedToken).Firmware
var _ *string = &new(hsm.ProbedToken).Hardware
var _ *string = &new(hsm.ProbedToken).Manufacturer
var _ *int = &new(hsm.ProbedToken).MaxCode
var _ *[]string = &new(hsm.ProbedToken).Mechanisms
var _ *int = &new(hsm.ProbedToken).MinCode
var _ *string = &new(hsm.ProbedToken).Model
var _ *bool = &new(hsm.ProbedToken).SerialShared
var _ *bool = &new(hsm.ProbedToken).Twin
var _ *hsm.Profile
var _ *string = &new(hsm.Profile).Code
var _ *bool = &new(hsm.Profile).Complete
var _ *bool = &new(hsm.Profile).Copies
var _ *hsm.Creation = &new(hsm.Profile).Creation
var _ *uint = &new(hsm.Profile).ECPoint
var _ *string = &new(hsm.Profile).Family
var _ *bool = &new(hsm.Profile).Fills
var _ *string = &new(hsm.Profile).Guide
var _ *uint = &new(hsm.Profile).KWP
var _ *bool = &new(hsm.Profile).KeepsLoaded
var _ *bool = &new(hsm.Profile).KeysStay
var _ *hsm.Maker = &new(hsm.Profile).Maker
var _ *bool = &new(hsm.Profile).Measured
var _ *[]string = &new(hsm.Profile).Missing
var _ *bool = &new(hsm.Profile).NISTCurves
var _ *string = &new(hsm.Profile).Name
var _ *string = &new(hsm.Profile).Named
var _ *bool = &new(hsm.Profile).Networked
var _ *bool = &new(hsm.Profile).NoCertificates
var _ *bool = &new(hsm.Profile).NoData
var _ *bool = &new(hsm.Profile).NoDates
var _ *string = &new(hsm.Profile).NoDestroy
var _ *bool = &new(hsm.Profile).NoEdwards
var _ *bool = &new(hsm.Profile).NoMechanisms
var _ *bool = &new(hsm.Profile).NoOAEPLabel
var _ *bool = &new(hsm.Profile).NoOwnKeys
var _ *bool = &new(hsm.Profile).NoP521
var _ *bool = &new(hsm.Profile).NoSeal
var _ *bool = &new(hsm.Profile).NoUsages
var _ *bool = &new(hsm.Profile).NoWhole
var _ *string = &new(hsm.Profile).OneToken
var _ *bool = &new(hsm.Profile).Overlooks
var _ *string = &new(hsm.Profile).Own
var _ *string = &new(hsm.Profile).Placeholder
var _ *hsm.Quirks = &new(hsm.Profile).Quirks
var _ *bool = &new(hsm.Profile).RSADecrypts
var _ *bool = &new(hsm.Profile).RacySessions
var _ *string = &new(hsm.Profile).Receive
var _ *string = &new(hsm.Profile).Send
var _ *bool = &new(hsm.Profile).SharedUsages
var _ *bool = &new(hsm.Profile).SoftOAEP
var _ *bool = &new(hsm.Profile).Software
var _ *string = &new(hsm.Profile).Source
var _ *bool = &new(hsm.Profile).Terse
var _ *string = &new(hsm.Profile).Tokens
var _ *bool = &new(hsm.Profile).UniqueSerials
var _ func(hsm.Profile, uint) string = hsm.Profile.Advice
var _ func(hsm.Profile) int = hsm.Profile.Lanes
var _ func(hsm.Profile) bool = hsm.Profile.OnCard
var _ func(hsm.Profile) int = hsm.Profile.Sessions
var _ func(*hsm.Profile, []byte) bool = (*hsm.Profile).Takes
var _ func(string) hsm.Profile = hsm.ProfileNamed
var _ func(hsm.Info) hsm.Profile = hsm.ProfileOf
var _ func(hsm.Key, []byte) (hsm.Mechanism, []byte, error) = hsm.ProofInput

const _ hsm.Usage = hsm.ProtectsKeys

var _ *hsm.PublicArgs
var _ map[hsm.PublicArgs]bool
var _ *string = &new(hsm.PublicArgs).Label
var _ *string = &new(hsm.PublicArgs).Serial
var _ *hsm.PublicKey
var _ *[]byte = &new(hsm.PublicKey).DER
var _ *[]byte = &new(hsm.PublicKey).ID
var _ *string = &new(hsm.PublicKey).Label
var _ *hsm.Ref = &new(hsm.PublicKey).Ref
var _ *hsm.PublicObjects
var _ *[]hsm.Certificate = &new(hsm.PublicObjects).Certificates
var _ *[]hsm.PublicKey = &new(hsm.PublicObjects).Keys
var _ *hsm.Quirks
var _ *bool = &new(hsm.Quirks).Copies
var _ *hsm.Creation = &new(hsm.Quirks).Creation
var _ *uint = &new(hsm.Quirks).ECPoint
var _ *bool = &new(hsm.Quirks).Fills
var _ *uint = &new(hsm.Quirks).KWP
var _ *bool = &new(hsm.Quirks).KeepsLoaded
var _ *[]string = &new(hsm.Quirks).Missing
var _ *bool = &new(hsm.Quirks).NISTCurves
var _ *bool = &new(hsm.Quirks).NoCertificates
var _ *bool = &new(hsm.Quirks).NoData
var _ *bool = &new(hsm.Quirks).NoDates
var _ *string = &new(hsm.Quirks).NoDestroy
var _ *bool = &new(hsm.Quirks).NoEdwards
var _ *bool = &new(hsm.Quirks).NoMechanisms
var _ *bool = &new(hsm.Quirks).NoOAEPLabel
var _ *bool = &new(hsm.Quirks).NoOwnKeys
var _ *bool = &new(hsm.Quirks).NoP521
var _ *bool = &new(hsm.Quirks).NoSeal
var _ *bool = &new(hsm.Quirks).NoUsages
var _ *bool = &new(hsm.Quirks).NoWhole
var _ *string = &new(hsm.Quirks).OneToken
var _ *bool = &new(hsm.Quirks).Overlooks
var _ *string = &new(hsm.Quirks).Placeholder
var _ *bool = &new(hsm.Quirks).RSADecrypts
var _ *bool = &new(hsm.Quirks).RacySessions
var _ *bool = &new(hsm.Quirks).SharedUsages
var _ *bool = &new(hsm.Quirks).SoftOAEP
var _ *bool = &new(hsm.Quirks).Terse

const _ hsm.Mechanism = hsm.RSAOAEP
const _ hsm.Mechanism = hsm.RSAPKCS1
const _ hsm.Mechanism = hsm.RSAPSS
const _ hsm.Mechanism = hsm.RSAPSSSHA256
const _ hsm.Mechanism = hsm.RSAPSSSHA384
const _ hsm.Mechanism = hsm.RSAPSSSHA512

var _ *hsm.RandomArgs
var _ map[hsm.RandomArgs]bool
var _ *int = &new(hsm.RandomArgs).Length
var _ *string = &new(hsm.RandomArgs).Serial
var _ *hsm.Receiver
var _ *[]byte = &new(hsm.Receiver).Context
var _ *[]byte = &new(hsm.Receiver).Transport

const _ time.Duration = hsm.Recent

var _ *hsm.Ref
var _ map[hsm.Ref]bool
var _ *uint64 = &new(hsm.Ref).Epoch
var _ *uint = &new(hsm.Ref).Handle
var _ *hsm.RefArgs
var _ map[hsm.RefArgs]bool
var _ *hsm.Ref = &new(hsm.RefArgs).Ref
var _ *string = &new(hsm.RefArgs).Serial
var _ *hsm.Relay
var _ *[]byte = &new(hsm.Relay).Public
var _ func(*hsm.Relay) = (*hsm.Relay).Close
var _ func(*hsm.Relay, context.Context, hsm.Envelope) (*hsm.Export, error) = (*hsm.Relay).HandOn
var _ *hsm.RenameArgs
var _ *[]byte = &new(hsm.RenameArgs).ID
var _ *hsm.Key = &new(hsm.RenameArgs).Key
var _ *string = &new(hsm.RenameArgs).Label
var _ *string = &new(hsm.RenameArgs).Serial
var _ func(io.Writer) = hsm.ReportProgress
var _ *hsm.RereadArgs
var _ *uint64 = &new(hsm.RereadArgs).Generation
var _ *[]hsm.Ref = &new(hsm.RereadArgs).Keys
var _ *string = &new(hsm.RereadArgs).Serial
var _ func(string, func() (string, error), func(string) error, ...error) error = hsm.RetryStale[string]
var _ *hsm.Rules
var _ = (*uint8)(new(hsm.Rules))
var _ func(hsm.Rules) []string = hsm.Rules.Names

const _ = hsm.Scheme
const _ = hsm.SchemeOwner
const _ = hsm.SchemeRSA
const _ = hsm.SchemeWhole

var _ func() []string = hsm.Schemes
var _ func([]hsm.Ability, string) []string = hsm.SchemesOf
var _ *hsm.SecretArgs
var _ *[]byte = &new(hsm.SecretArgs).ID
var _ *string = &new(hsm.SecretArgs).Label
var _ *hsm.SecretOp = &new(hsm.SecretArgs).Op
var _ *hsm.Ref = &new(hsm.SecretArgs).Ref
var _ *string = &new(hsm.SecretArgs).Serial

const _ hsm.Class = hsm.SecretKey

var _ *hsm.SecretOp
var _ *[]byte = &new(hsm.SecretOp).AAD
var _ *[]byte = &new(hsm.SecretOp).Data
var _ *bool = &new(hsm.SecretOp).Decrypt
var _ *crypto.Hash = &new(hsm.SecretOp).Hash
var _ *[]byte = &new(hsm.SecretOp).IV
var _ *hsm.Mechanism = &new(hsm.SecretOp).Mechanism
var _ *int = &new(hsm.SecretOp).Tag
var _ func(hsm.SecretOp) uint32 = hsm.SecretOp.Number
var _ func(hsm.SecretOp) int = hsm.SecretOp.Size
var _ func(hsm.SecretOp) hsm.Usage = hsm.SecretOp.Usage
var _ func(string) hsm.Usage = hsm.SecretUsage

const _ = hsm.SecretsPassed

var _ *hsm.SelfTestReply
var _ *[]hsm.Ability = &new(hsm.SelfTestReply).Abilities
var _ func(io.ReadWriter, func(op string, decode func(any) error) (any, error)) error = hsm.Serve
var _ *hsm.SetCodeArgs
var _ *string = &new(hsm.SetCodeArgs).Label
var _ *[]byte = &new(hsm.SetCodeArgs).New
var _ *[]byte = &new(hsm.SetCodeArgs).Old
var _ *string = &new(hsm.SetCodeArgs).Serial
var _ *hsm.Share
var _ *[]byte = &new(hsm.Share).Check
var _ *[]hsm.Holder = &new(hsm.Share).Holders
var _ func(string) string = hsm.Shown
var _ *hsm.SignArgs
var _ *[]byte = &new(hsm.SignArgs).Data
var _ *crypto.Hash = &new(hsm.SignArgs).Hash
var _ *crypto.Hash = &new(hsm.SignArgs).Hashes
var _ *hsm.Mechanism = &new(hsm.SignArgs).Mechanism
var _ *hsm.Ref = &new(hsm.SignArgs).Ref
var _ *int = &new(hsm.SignArgs).Salt
var _ *string = &new(hsm.SignArgs).Serial

const _ = hsm.SignSessions
const _ hsm.Code = hsm.Stale

var _ func(hsm.Config) *hsm.Module = hsm.Start
var _ *hsm.StoreArgs
var _ *[]hsm.Certificate = &new(hsm.StoreArgs).Certificates
var _ *string = &new(hsm.StoreArgs).Serial
var _ *hsm.StoreDataArgs
var _ *[]hsm.Data = &new(hsm.StoreDataArgs).Data
var _ *string = &new(hsm.StoreDataArgs).Serial
var _ *hsm.StoreDomainArgs
var _ *[]byte = &new(hsm.StoreDomainArgs).Context
var _ *string = &new(hsm.StoreDomainArgs).Domain
var _ *[]byte = &new(hsm.StoreDomainArgs).Ephemeral
var _ *hsm.HandOnArgs = &new(hsm.StoreDomainArgs).HandOnArgs
var _ *[]byte = &new(hsm.StoreDomainArgs).PackageKey
var _ *uint64 = &new(hsm.StoreDomainArgs).Session
var _ *hsm.Stored
var _ *time.Time = &new(hsm.Stored).End
var _ *[]byte = &new(hsm.Stored).ID
var _ *string = &new(hsm.Stored).Label
var _ *hsm.Rules = &new(hsm.Stored).Rules
var _ *time.Time = &new(hsm.Stored).Start
var _ *[]byte = &new(hsm.Stored).Subject
var _ func([]byte, []byte) []byte = hsm.SubKey
var _ func() bool = hsm.Swaps
var _ *hsm.SweepArgs
var _ *[][]byte = &new(hsm.SweepArgs).IDs
var _ *string = &new(hsm.SweepArgs).Serial
var _ *time.Duration = &new(hsm.SweepArgs).Settle
var _ *hsm.SweepReply
var _ map[hsm.SweepReply]bool
var _ *int = &new(hsm.SweepReply).Removed
var _ *hsm.TakeShareArgs
var _ *[]byte = &new(hsm.TakeShareArgs).About
var _ *hsm.Given = &new(hsm.TakeShareArgs).Given
var _ *uint64 = &new(hsm.TakeShareArgs).Session
var _ *int = &new(hsm.TakeShareArgs).Share

const _ = hsm.Temporary
const _ hsm.Code = hsm.Timeout

var _ *hsm.Token
var _ map[hsm.Token]bool
var _ *string = &new(hsm.Token).Serial
var _ func(*hsm.Token, context.Context, []hsm.Adaptation) ([]hsm.Changed, error) = (*hsm.Token).Adapt
var _ func(*hsm.Token, hsm.Key) (crypto_ecdh.KeyExchanger, error) = (*hsm.Token).Agreement
var _ func(*hsm.Token, context.Context) (hsm.Catalog, error) = (*hsm.Token).Catalog
var _ func(*hsm.Token, context.Context, []byte) (*hsm.Ceremony, error) = (*hsm.Token).Ceremony
var _ func(*hsm.Token) ([]byte, bool) = (*hsm.Token).Code
var _ func(*hsm.Token, context.Context) ([]hsm.KeySpec, error) = (*hsm.Token).Creates
var _ func(*hsm.Token, context.Context) ([]hsm.Mechanism, error) = (*hsm.Token).DataKeyMechanisms
var _ func(*hsm.Token, context.Context, hsm.Key, hsm.Method, []byte) ([]byte, error) = (*hsm.Token).Decrypt
var _ func(*hsm.Token, context.Context, hsm.Key, []byte) ([]byte, error) = (*hsm.Token).Derive
var _ func(*hsm.Token, context.Context, hsm.Ref) error = (*hsm.Token).Destroy
var _ func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error) = (*hsm.Token).DestroyKeys
var _ func(*hsm.Token, context.Context) error = (*hsm.Token).DropOtherDomains
var _ func(*hsm.Token, context.Context) (*hsm.Export, error) = (*hsm.Token).Export
var _ func(*hsm.Token, context.Context, string) (*hsm.Export, error) = (*hsm.Token).ExportBy
var _ func(*hsm.Token, context.Context, hsm.WrappingKey) (*hsm.Export, error) = (*hsm.Token).ExportUnder
var _ func(*hsm.Token, context.Context, ...[]byte) (hsm.Objects, error) = (*hsm.Token).Find
var _ func(*hsm.Token, context.Context, hsm.Key) (hsm.Ref, error) = (*hsm.Token).FindAgain
var _ func(*hsm.Token) = (*hsm.Token).Forget
var _ func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error) = (*hsm.Token).Freeze
var _ func(*hsm.Token, context.Context, hsm.KeySpec) (hsm.Key, error) = (*hsm.Token).Generate
var _ func(*hsm.Token, context.Context, hsm.PIVSlot, hsm.KeySpec, []byte) (hsm.Key, error) = (*hsm.Token).GenerateInPIVSlot
var _ func(*hsm.Token, context.Context, uint64) (hsm.Objects, error) = (*hsm.Token).Glance
var _ func(*hsm.Token, context.Context, []byte) (bool, error) = (*hsm.Token).HasID
var _ func(*hsm.Token) bool = (*hsm.Token).HidesOwnKeys
var _ func(*hsm.Token, []byte) (bool, bool) = (*hsm.Token).Holds
var _ func(*hsm.Token, context.Context, hsm.Envelope) (*hsm.Import, error) = (*hsm.Token).Import
var _ func(*hsm.Token, context.Context, string) (*hsm.Import, error) = (*hsm.Token).ImportUnder
var _ func(*hsm.Token, string) *hsm.Token = (*hsm.Token).In
var _ func(*hsm.Token, context.Context) (string, bool, error) = (*hsm.Token).KeyRing
var _ func(*hsm.Token, context.Context, string) (bool, error) = (*hsm.Token).Lacks
var _ func(*hsm.Token, hsm.Key) *hsm.LiveKey = (*hsm.Token).Live
var _ func(*hsm.Token, context.Context, []byte, bool) error = (*hsm.Token).Login
var _ func(*hsm.Token, context.Context, []byte, time.Time) error = (*hsm.Token).LoginSince
var _ func(*hsm.Token, context.Context) error = (*hsm.Token).Logout
var _ func(*hsm.Token, context.Context, uint64, hsm.Depth) (hsm.Objects, error) = (*hsm.Token).Look
var _ func(*hsm.Token, context.Context, uint64, hsm.Depth, time.Duration) (hsm.Objects, error) = (*hsm.Token).LookWithin
var _ func(*hsm.Token, context.Context, int, [][]byte, ...hsm.Copy) (hsm.Lock, error) = (*hsm.Token).MakeLock
var _ func(*hsm.Token) *hsm.Module = (*hsm.Token).Module
var _ func(*hsm.Token, context.Context, hsm.Names) (hsm.Objects, error) = (*hsm.Token).Named
var _ func(*hsm.Token, error) bool = (*hsm.Token).NeedsWrappingKey
var _ func(*hsm.Token, context.Context, uint64, bool) (hsm.Objects, error) = (*hsm.Token).Objects
var _ func(*hsm.Token, context.Context, hsm.Lock) (*hsm.Opening, error) = (*hsm.Token).OpenLock
var _ func(*hsm.Token, context.Context, bool) ([]hsm.PIVSlot, error) = (*hsm.Token).PIVSlots
var _ func(*hsm.Token) hsm.Profile = (*hsm.Token).Profile
var _ func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error) = (*hsm.Token).Protect
var _ func(*hsm.Token, hsm.Key, []byte) ([]byte, error) = (*hsm.Token).Prove
var _ func(*hsm.Token, context.Context) error = (*hsm.Token).ProveDomain
var _ func(*hsm.Token, context.Context) (hsm.PublicObjects, error) = (*hsm.Token).Public
var _ func(*hsm.Token, context.Context, int) ([]byte, error) = (*hsm.Token).Random
var _ func(*hsm.Token, context.Context, string) (*hsm.Relay, error) = (*hsm.Token).Relay
var _ func(*hsm.Token, context.Context, hsm.Key, []byte, string) error = (*hsm.Token).Rename
var _ func(*hsm.Token, context.Context, []hsm.Ref) (hsm.Objects, error) = (*hsm.Token).Reread
var _ func(*hsm.Token, context.Context, hsm.Envelope) (*hsm.Export, error) = (*hsm.Token).Rewrap
var _ func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error) = (*hsm.Token).Seal
var _ func(*hsm.Token, context.Context) ([]hsm.Ability, error) = (*hsm.Token).SelfTest
var _ func(*hsm.Token, context.Context, []byte, []byte) error = (*hsm.Token).SetCode
var _ func(*hsm.Token, context.Context, hsm.Key, hsm.Method, []byte) ([]byte, error) = (*hsm.Token).Sign
var _ func(*hsm.Token, hsm.Key) (crypto.Signer, error) = (*hsm.Token).Signer
var _ func(*hsm.Token, context.Context, []hsm.Certificate) error = (*hsm.Token).StoreCertificates
var _ func(*hsm.Token, context.Context, []hsm.Data) error = (*hsm.Token).StoreData
var _ func(*hsm.Token, context.Context, hsm.PIVSlot, []byte, []byte) error = (*hsm.Token).StoreInPIVSlot
var _ func(*hsm.Token, context.Context, [][]byte, time.Duration) (int, error) = (*hsm.Token).Sweep
var _ func(*hsm.Token, context.Context, hsm.WrappingKey) (hsm.WrappingKey, error) = (*hsm.Token).TestWrappingKey
var _ func(*hsm.Token, context.Context, []byte) error = (*hsm.Token).TryCode
var _ func(*hsm.Token, context.Context, hsm.PIVSlot, []byte) error = (*hsm.Token).TryManagementKey
var _ func(*hsm.Token) bool = (*hsm.Token).Unread
var _ func(*hsm.Token) int = (*hsm.Token).Unsupported
var _ func(*hsm.Token, context.Context, hsm.Key, hsm.Mechanism, []byte, hsm.SecretOp) ([]byte, error) = (*hsm.Token).UseDataKey
var _ func(*hsm.Token, context.Context, hsm.Key, hsm.SecretOp) ([]byte, error) = (*hsm.Token).UseSecret
var _ func(*hsm.Token, context.Context) (*hsm.Ceremony, error) = (*hsm.Token).UserCeremony
var _ func(*hsm.Token, context.Context, hsm.Key, hsm.Mechanism, hsm.Key) ([]byte, error) = (*hsm.Token).WrapDataKey
var _ func(*hsm.Token, context.Context) ([]hsm.FoundKey, error) = (*hsm.Token).WrappingKeys
var _ *hsm.TokenArgs
var _ map[hsm.TokenArgs]bool
var _ *string = &new(hsm.TokenArgs).Serial
var _ *hsm.TokenInfo
var _ map[hsm.TokenInfo]bool
var _ *bool = &new(hsm.TokenInfo).CodeCountLow
var _ *bool = &new(hsm.TokenInfo).CodeFinalTry
var _ *bool = &new(hsm.TokenInfo).CodeLocked
var _ *bool = &new(hsm.TokenInfo).CodeSet
var _ *bool = &new(hsm.TokenInfo).CodeToChange
var _ *string = &new(hsm.TokenInfo).Evidence
var _ *string = &new(hsm.TokenInfo).Firmware
var _ *string = &new(hsm.TokenInfo).Hardware
var _ *bool = &new(hsm.TokenInfo).Initialized
var _ *string = &new(hsm.TokenInfo).Label
var _ *bool = &new(hsm.TokenInfo).LoggedIn
var _ *string = &new(hsm.TokenInfo).Manufacturer
var _ *int = &new(hsm.TokenInfo).MaxCode
var _ *int = &new(hsm.TokenInfo).MinCode
var _ *string = &new(hsm.TokenInfo).Model
var _ *string = &new(hsm.TokenInfo).Number
var _ *string = &new(hsm.TokenInfo).Serial
var _ *uint = &new(hsm.TokenInfo).SlotID
var _ *bool = &new(hsm.TokenInfo).Twin

const _ hsm.Code = hsm.TooFew

var _ *hsm.TouchArgs
var _ *map[string]string = &new(hsm.TouchArgs).Labels
var _ *[]string = &new(hsm.TouchArgs).Serials
var _ func(uint) bool = hsm.Transient
var _ func(string) string = hsm.TransportScheme
var _ func([]hsm.Ability, string) string = hsm.Travels
var _ *hsm.UnderArgs
var _ *hsm.WrappingKey = &new(hsm.UnderArgs).Key
var _ *string = &new(hsm.UnderArgs).Serial
var _ func(string) string = hsm.UnfitPIVSlot
var _ *hsm.Unkept
var _ map[hsm.Unkept]bool
var _ *bool = &new(hsm.Unkept).Certificates
var _ *bool = &new(hsm.Unkept).Data
var _ *bool = &new(hsm.Unkept).Dates
var _ *bool = &new(hsm.Unkept).Usages

const _ = hsm.Unknown
const _ hsm.Code = hsm.Unmarked
const _ hsm.Code = hsm.Unprotected
const _ hsm.Code = hsm.Unsupported

var _ func() []hsm.Ability = hsm.Untried
var _ *hsm.UnwrapArgs
var _ *[]byte = &new(hsm.UnwrapArgs).Challenge
var _ *[]hsm.Incoming = &new(hsm.UnwrapArgs).Keys
var _ *bool = &new(hsm.UnwrapArgs).Rehearse
var _ *uint64 = &new(hsm.UnwrapArgs).Session
var _ func([]byte, []byte) []byte = hsm.UnwrapKWP
var _ *hsm.UnwrapReply
var _ *[]hsm.Arrived = &new(hsm.UnwrapReply).Keys
var _ *hsm.Usage
var _ = (*uint16)(new(hsm.Usage))
var _ func(hsm.Usage) []string = hsm.Usage.Names
var _ func(hsm.Usage) string = hsm.Usage.String

const _ hsm.Usage = hsm.UseDecrypt
const _ hsm.Usage = hsm.UseDerive
const _ hsm.Usage = hsm.UseEncrypt

var _ *hsm.UseShareArgs
var _ *[]byte = &new(hsm.UseShareArgs).Code
var _ *uint64 = &new(hsm.UseShareArgs).Session
var _ *int = &new(hsm.UseShareArgs).Share

const _ hsm.Usage = hsm.UseSign
const _ hsm.Usage = hsm.UseSignRecover
const _ hsm.Usage = hsm.UseUnwrap
const _ hsm.Usage = hsm.UseVerify
const _ hsm.Usage = hsm.UseVerifyRecover
const _ hsm.Usage = hsm.UseWrap

var _ func([]byte, []byte, []byte) error = hsm.VerifyProof
var _ func() (string, error) = hsm.WorkerProgram

const _ = hsm.Works

var _ *hsm.WrapArgs
var _ *[]hsm.Ref = &new(hsm.WrapArgs).Keys
var _ *uint64 = &new(hsm.WrapArgs).Session

const _ = hsm.WrapForRSA

var _ func([]byte, []byte) []byte = hsm.WrapKWP
var _ *hsm.WrapReply
var _ *[]hsm.Wrapped = &new(hsm.WrapReply).Keys

const _ = hsm.WrapWhole

var _ *hsm.Wrapped
var _ *[]byte = &new(hsm.Wrapped).Blob
var _ *string = &new(hsm.Wrapped).Domain
var _ **hsm.Error = &new(hsm.Wrapped).Err
var _ *[]byte = &new(hsm.Wrapped).Head
var _ *string = &new(hsm.Wrapped).Under
var _ *hsm.WrappingKey
var _ *[]byte = &new(hsm.WrappingKey).Blob
var _ *string = &new(hsm.WrappingKey).Name
var _ *[]byte = &new(hsm.WrappingKey).Public
var _ *[]uint = &hsm.Wrappings

const _ hsm.Code = hsm.WrongCode
const _ hsm.Code = hsm.WrongHolder
const _ hsm.Code = hsm.WrongManagementKey
const _ = identity.AdminLabel

var _ func(string) (*crypto_x509.CertPool, error) = identity.Authorities
var _ func(*crypto_x509.CertificateRequest, *crypto_x509.Certificate, crypto.Signer, time.Time) ([]byte, error) = identity.Certificate
var _ func([]byte) ([]*crypto_x509.Certificate, error) = identity.Certificates
var _ func([]byte) ([][]byte, error) = identity.CertificatesDER
var _ *identity.Certified
var _ map[identity.Certified]bool
var _ *string = &new(identity.Certified).Fingerprint
var _ *string = &new(identity.Certified).Issuer
var _ *time.Time = &new(identity.Certified).NotAfter
var _ *time.Time = &new(identity.Certified).NotBefore
var _ *identity.State = &new(identity.Certified).State
var _ *string = &new(identity.Certified).Subject
var _ func(*crypto_x509.Certificate, *crypto_x509.Certificate, string, crypto.PublicKey, time.Time) error = identity.CheckFor
var _ func(*crypto_x509.Certificate, *crypto_x509.Certificate, time.Time) (*crypto_ecdsa.PublicKey, error) = identity.CheckIdentity
var _ func(string, string) error = identity.CheckName
var _ func(*crypto_x509.Certificate, time.Time) error = identity.CheckOwner
var _ *identity.Choice
var _ map[identity.Choice]bool
var _ *string = &new(identity.Choice).Name
var _ *int = &new(identity.Choice).Number
var _ *string = &new(identity.Choice).Serial
var _ func(string, []identity.Choice) ([]int, error) = identity.Choose
var _ func(context.Context, []*identity.Device, *crypto_x509.CertificateRequest) error = identity.Claims
var _ func(*crypto_x509.Certificate, *crypto_x509.Certificate) bool = identity.Covers
var _ func(*crypto_x509.Certificate) time.Time = identity.Created
var _ func([]byte) ([]*crypto_x509.Certificate, error) = identity.DecodeChain
var _ func([]byte) (*crypto_x509.CertificateRequest, error) = identity.DecodeRequest
var _ *identity.Device
var _ map[identity.Device]bool
var _ *int = &new(identity.Device).Number
var _ *string = &new(identity.Device).Serial
var _ func(*identity.Device, context.Context, *crypto_x509.Certificate, time.Time) error = (*identity.Device).Accepts
var _ func(*identity.Device, context.Context, string) (*crypto_x509.CertificateRequest, error) = (*identity.Device).Ask
var _ func(*identity.Device, context.Context, *crypto_x509.CertificateRequest, time.Time) (*crypto_x509.Certificate, error) = (*identity.Device).Certify
var _ func(*identity.Device, context.Context, bool, time.Time) error = (*identity.Device).CheckCA
var _ func(*identity.Device, context.Context) (*crypto_x509.Certificate, error) = (*identity.Device).Identity
var _ func(*identity.Device, context.Context, []byte) error = (*identity.Device).Login
var _ func(*identity.Device, context.Context, string, time.Time) (*crypto_x509.Certificate, error) = (*identity.Device).MakeOwner
var _ func(*identity.Device, context.Context) (*crypto_x509.Certificate, error) = (*identity.Device).Owner
var _ func(*identity.Device, context.Context, string, time.Time) (*crypto_x509.Certificate, error) = (*identity.Device).SelfSign
var _ func(*identity.Device, context.Context, *crypto_x509.Certificate, time.Time) error = (*identity.Device).StoreIdentity
var _ func(*identity.Device, context.Context, *crypto_x509.Certificate, time.Time) error = (*identity.Device).StoreOwner
var _ func(*identity.Device, context.Context, time.Time) identity.View = (*identity.Device).View
var _ func(context.Context, *hsm.Module, string) ([]*identity.Device, error) = identity.Devices
var _ func(...*crypto_x509.Certificate) []byte = identity.EncodeCertificates
var _ func(*crypto_x509.CertificateRequest) []byte = identity.EncodeRequest
var _ func(context.Context, *hsm.Token, string, string, hsm.Usage) (*identity.Key, error) = identity.EnsureKey
var _ *error = &identity.ErrPKCS12
var _ *error = &identity.ErrPKCS7
var _ *error = &identity.ErrPOCPending
var _ *identity.Exchanger
var _ map[identity.Exchanger]bool
var _ **identity.Key = &new(identity.Exchanger).Key
var _ **hsm.LiveKey = &new(identity.Exchanger).LiveKey
var _ func(identity.Exchanger) (*identity.Exchanger, error) = identity.Exchanger.Exchanger
var _ func(identity.Exchanger) crypto.PublicKey = identity.Exchanger.Public
var _ func(identity.Exchanger, io.Reader, []byte, crypto.SignerOpts) ([]byte, error) = identity.Exchanger.Sign
var _ func(identity.Exchanger, context.Context, func(*hsm.Token, hsm.Key) error) error = identity.Exchanger.Use
var _ func(*identity.Exchanger) crypto_ecdh.Curve = (*identity.Exchanger).Curve
var _ func(*identity.Exchanger, *crypto_ecdh.PublicKey) ([]byte, error) = (*identity.Exchanger).ECDH
var _ func(*identity.Exchanger) *crypto_ecdh.PublicKey = (*identity.Exchanger).PublicKey

const _ identity.State = identity.Expired
const _ identity.State = identity.Expiring
const _ time.Duration = identity.ExpiringBefore

var _ func(context.Context, *hsm.Token, string) (hsm.Key, error) = identity.FindKey
var _ func(*crypto_x509.Certificate) string = identity.Fingerprint
var _ func(*crypto_x509.Certificate) []string = identity.Hosts

const _ = identity.IdentityID
const _ time.Duration = identity.IdentityLife

var _ func(context.Context, *hsm.Module, string, []byte) (string, error) = identity.InitToken

const _ identity.State = identity.Invalid

var _ func(string) bool = identity.IsHost
var _ func([]byte) bool = identity.IsOwn
var _ func([]byte) bool = identity.IsTransport
var _ func(*crypto_x509.Certificate, []*crypto_x509.Certificate) bool = identity.Issued
var _ func(context.Context, *hsm.Token, string, *crypto_x509.Certificate, string, *crypto_x509.Certificate) error = identity.Keep
var _ *identity.Kept
var _ map[identity.Kept]bool
var _ *string = &new(identity.Kept).Name
var _ *identity.Certified = &new(identity.Kept).PIC
var _ *string = &new(identity.Kept).Problem
var _ *bool = &new(identity.Kept).Requested
var _ *string = &new(identity.Kept).Serial
var _ *identity.Key
var _ map[identity.Key]bool
var _ **hsm.LiveKey = &new(identity.Key).LiveKey
var _ func(identity.Key) crypto.PublicKey = identity.Key.Public
var _ func(identity.Key, io.Reader, []byte, crypto.SignerOpts) ([]byte, error) = identity.Key.Sign
var _ func(identity.Key, context.Context, func(*hsm.Token, hsm.Key) error) error = identity.Key.Use
var _ func(*identity.Key) (*identity.Exchanger, error) = (*identity.Key).Exchanger
var _ func(string, string) (crypto_tls.Certificate, error) = identity.KeyPair
var _ func(*net_url.URL, string, []string, crypto.PublicKey, *crypto_x509.Certificate, crypto.Signer, time.Time) ([]byte, error) = identity.Leaf

const _ time.Duration = identity.LeafLife
const _ time.Duration = identity.LeafRenew

var _ func(*crypto_x509.Certificate) bool = identity.Limited
var _ func(*crypto_x509.Certificate, *crypto_x509.Certificate) error = identity.MadeBy
var _ func(string) string = identity.Next
var _ func(string, string, crypto.Signer, []string) ([]byte, error) = identity.NodeRequest

const _ identity.State = identity.None
const _ identity.State = identity.NotYetValid

var _ func([]byte) ([]*encoding_pem.Block, error) = identity.Objects
var _ func(string) (*identity.Store, error) = identity.OpenStore
var _ func(string, crypto.Signer, time.Time) ([]byte, error) = identity.OwnerCertificate

const _ = identity.OwnerID
const _ time.Duration = identity.OwnerLife

var _ func(*crypto_x509.Certificate, []*crypto_x509.Certificate) *crypto_x509.Certificate = identity.OwnerOf
var _ func([]byte) []byte = identity.PEM

const _ identity.State = identity.PIKPending
const _ identity.State = identity.POCPending

var _ func([]byte) (*crypto_x509.CertificateRequest, error) = identity.ParseRequest
var _ func(*crypto_x509.Certificate, string) bool = identity.Permits
var _ func(string) (*crypto_x509.Certificate, error) = identity.ReadCertificate
var _ func(string) ([]*crypto_x509.Certificate, error) = identity.ReadChain
var _ func(string) (*crypto_x509.Certificate, error) = identity.ReadOwner
var _ func(string) (*crypto_x509.CertificateRequest, error) = identity.ReadRequest
var _ func(string, string, crypto.Signer) ([]byte, error) = identity.Request
var _ func(*crypto_x509.CertificateRequest) ([]string, error) = identity.RequestedHosts

const _ identity.State = identity.Revoked

var _ func(crypto.PublicKey, crypto.PublicKey) bool = identity.SameKey

const _ = identity.SealID

var _ func(string, string, crypto.Signer, time.Time) ([]byte, error) = identity.SelfSigned
var _ func() *math_big.Int = identity.SerialNumber
var _ func(context.Context, *hsm.Token, string, *crypto_x509.Certificate, string, *crypto_x509.Certificate) error = identity.Settle
var _ func(*crypto_x509.Certificate, identity.State) identity.Certified = identity.Show
var _ func(string, []string, crypto.Signer, time.Time) ([]byte, error) = identity.Start

const _ time.Duration = identity.StartLife

var _ *identity.State
var _ = (*string)(new(identity.State))
var _ func(identity.State) bool = identity.State.Good
var _ func(*crypto_x509.Certificate, time.Time) identity.State = identity.StateOf
var _ *identity.Store
var _ map[identity.Store]bool
var _ func(*identity.Store, string) (*crypto_x509.Certificate, error) = (*identity.Store).Certificate
var _ func(*identity.Store, string) string = (*identity.Store).CertificatePath
var _ func(*identity.Store, *crypto_x509.Certificate) error = (*identity.Store).CheckOwner
var _ func(*identity.Store, time.Time) ([]identity.Kept, error) = (*identity.Store).List
var _ func(*identity.Store) (*crypto_x509.Certificate, error) = (*identity.Store).Owner
var _ func(*identity.Store) string = (*identity.Store).OwnerPath
var _ func(*identity.Store, string, *crypto_x509.Certificate) error = (*identity.Store).PutCertificate
var _ func(*identity.Store, *crypto_x509.Certificate) error = (*identity.Store).PutOwner
var _ func(*identity.Store, *crypto_x509.CertificateRequest) error = (*identity.Store).PutRequest
var _ func(*identity.Store, string) (*crypto_x509.CertificateRequest, error) = (*identity.Store).Request
var _ func(*identity.Store, string) string = (*identity.Store).RequestPath
var _ func(crypto.PublicKey) ([]byte, error) = identity.SubjectKeyID
var _ func([]byte) ([]byte, error) = identity.Text

const _ = identity.TransportID

var _ func(*crypto_x509.CertificateRequest, *crypto_x509.Certificate, crypto.Signer, time.Time) ([]byte, error) = identity.Unlimited

const _ identity.State = identity.Valid

var _ *identity.View
var _ *string = &new(identity.View).Name
var _ *int = &new(identity.View).Number
var _ *identity.Certified = &new(identity.View).PIC
var _ *bool = &new(identity.View).PIK
var _ *identity.Certified = &new(identity.View).POC
var _ *bool = &new(identity.View).POK
var _ *string = &new(identity.View).Problem
var _ *bool = &new(identity.View).Renewing
var _ *string = &new(identity.View).Serial
var _ *[]string = &new(identity.View).Trusts
var _ func(string, ...*crypto_x509.Certificate) error = identity.WriteCertificates

const _ syncpkg.Result = syncpkg.AlreadyThere

var _ func([]syncpkg.Key) syncpkg.Content = syncpkg.Attributes
var _ *syncpkg.AuditCheckpoint
var _ map[syncpkg.AuditCheckpoint]bool
var _ *string = &new(syncpkg.AuditCheckpoint).Cluster
var _ *string = &new(syncpkg.AuditCheckpoint).Hash
var _ *string = &new(syncpkg.AuditCheckpoint).Node
var _ *uint64 = &new(syncpkg.AuditCheckpoint).Seq
var _ *time.Time = &new(syncpkg.AuditCheckpoint).Time
var _ *syncpkg.AuditEnd
var _ map[syncpkg.AuditEnd]bool
var _ *int = &new(syncpkg.AuditEnd).Checkpoints
var _ *string = &new(syncpkg.AuditEnd).Cluster
var _ *uint64 = &new(syncpkg.AuditEnd).First
var _ *string = &new(syncpkg.AuditEnd).Hash
var _ *uint64 = &new(syncpkg.AuditEnd).Last
var _ *string = &new(syncpkg.AuditEnd).Node
var _ *string = &new(syncpkg.AuditEnd).SHA256
var _ *time.Time = &new(syncpkg.AuditEnd).Time
var _ *syncpkg.Body
var _ map[syncpkg.Body]bool
var _ *string = &new(syncpkg.Body).SHA256
var _ *int64 = &new(syncpkg.Body).Size

const _ syncpkg.DrillResult = syncpkg.Broken

var _ *syncpkg.Certificate
var _ *[]byte = &new(syncpkg.Certificate).DER
var _ **syncpkg.Names = &new(syncpkg.Certificate).Exact
var _ *string = &new(syncpkg.Certificate).Label
var _ func(syncpkg.Certificate) int = syncpkg.Certificate.Version
var _ func([]syncpkg.Key) syncpkg.Content = syncpkg.Certificates
var _ func(io.Reader, time.Time, syncpkg.Trust) (*syncpkg.Head, error) = syncpkg.Check

const _ = syncpkg.CheckText
const _ = syncpkg.ClassPrivate
const _ = syncpkg.ClassSecret
const _ syncpkg.Result = syncpkg.Conflict

var _ *syncpkg.Content
var _ *[]byte = &new(syncpkg.Content).Ephemeral
var _ *[]syncpkg.Key = &new(syncpkg.Content).Keys
var _ *[]syncpkg.PackageKey = &new(syncpkg.Content).PackageKeys
var _ *string = &new(syncpkg.Content).Scheme
var _ func(syncpkg.Content, int, string) []byte = syncpkg.Content.KeyOf
var _ func(syncpkg.Content, string) ([]byte, bool) = syncpkg.Content.PackageKey
var _ func(syncpkg.Content) string = syncpkg.Content.WrappingKey

const _ = syncpkg.CurveP256
const _ = syncpkg.CurveP384
const _ = syncpkg.CurveP521

var _ *syncpkg.Drill
var _ *syncpkg.DrilledBackup = &new(syncpkg.Drill).Backup
var _ *string = &new(syncpkg.Drill).Cluster
var _ *[]syncpkg.DrilledKey = &new(syncpkg.Drill).Keys
var _ *string = &new(syncpkg.Drill).Node
var _ *time.Time = &new(syncpkg.Drill).Time
var _ *[]syncpkg.DrillToken = &new(syncpkg.Drill).Tokens
var _ func(syncpkg.Drill, syncpkg.DrilledKey) bool = syncpkg.Drill.OpenedOnly
var _ func(syncpkg.Drill, syncpkg.DrilledKey) syncpkg.DrillToken = syncpkg.Drill.TokenOf
var _ *syncpkg.DrillResult
var _ = (*string)(new(syncpkg.DrillResult))
var _ *syncpkg.DrillToken
var _ *string = &new(syncpkg.DrillToken).HSM
var _ *[]string = &new(syncpkg.DrillToken).Keys
var _ *string = &new(syncpkg.DrillToken).Module
var _ *string = &new(syncpkg.DrillToken).Serial
var _ *string = &new(syncpkg.DrillToken).Slot
var _ *string = &new(syncpkg.DrillToken).Unproved
var _ *string = &new(syncpkg.DrillToken).WrappingKey
var _ *syncpkg.DrilledBackup
var _ map[syncpkg.DrilledBackup]bool
var _ *string = &new(syncpkg.DrilledBackup).Cluster
var _ *time.Time = &new(syncpkg.DrilledBackup).Created
var _ *string = &new(syncpkg.DrilledBackup).ID
var _ *string = &new(syncpkg.DrilledBackup).Node
var _ *syncpkg.DrilledKey
var _ map[syncpkg.DrilledKey]bool
var _ *string = &new(syncpkg.DrilledKey).Error
var _ *string = &new(syncpkg.DrilledKey).Fingerprint
var _ *string = &new(syncpkg.DrilledKey).ID
var _ *string = &new(syncpkg.DrilledKey).Label
var _ **syncpkg.Proof = &new(syncpkg.DrilledKey).Proof
var _ *syncpkg.DrillResult = &new(syncpkg.DrilledKey).Result
var _ *string = &new(syncpkg.DrilledKey).Slot

const _ syncpkg.Kind = syncpkg.ErrContent
const _ syncpkg.Kind = syncpkg.ErrDigest
const _ syncpkg.Kind = syncpkg.ErrExpired
const _ syncpkg.Kind = syncpkg.ErrMalformed
const _ syncpkg.Kind = syncpkg.ErrNotReceiver
const _ syncpkg.Kind = syncpkg.ErrNotYetValid
const _ syncpkg.Kind = syncpkg.ErrSignature
const _ syncpkg.Kind = syncpkg.ErrTooLarge
const _ syncpkg.Kind = syncpkg.ErrTruncated
const _ syncpkg.Kind = syncpkg.ErrUnseal
const _ syncpkg.Kind = syncpkg.ErrUnsupported
const _ syncpkg.Kind = syncpkg.ErrUntrusted

var _ *syncpkg.Error
var _ map[syncpkg.Error]bool
var _ *error = &new(syncpkg.Error).Err
var _ *syncpkg.Kind = &new(syncpkg.Error).Kind
var _ func(*syncpkg.Error) string = (*syncpkg.Error).Error
var _ func(*syncpkg.Error) []error = (*syncpkg.Error).Unwrap

const _ syncpkg.Result = syncpkg.Failed
const _ = syncpkg.FormatVersion

var _ *syncpkg.Head
var _ *syncpkg.Header = &new(syncpkg.Head).Header
var _ *string = &new(syncpkg.Head).KeyID
var _ *[]byte = &new(syncpkg.Head).Raw
var _ *int = &new(syncpkg.Head).Version
var _ func(*syncpkg.Head, io.Reader) error = (*syncpkg.Head).CheckBody
var _ func(*syncpkg.Head) string = (*syncpkg.Head).Digest
var _ func(*syncpkg.Head, *crypto_ecdsa.PublicKey) error = (*syncpkg.Head).Verify
var _ *syncpkg.Header
var _ *syncpkg.Body = &new(syncpkg.Header).Body
var _ *string = &new(syncpkg.Header).Cluster
var _ *time.Time = &new(syncpkg.Header).Created
var _ *time.Time = &new(syncpkg.Header).Expires
var _ *string = &new(syncpkg.Header).ID
var _ *int = &new(syncpkg.Header).Keys
var _ *[]string = &new(syncpkg.Header).Receivers
var _ *string = &new(syncpkg.Header).Slot
var _ *string = &new(syncpkg.Header).Source
var _ *string = &new(syncpkg.Header).Suite
var _ func(syncpkg.Header, string, []byte, []byte) [32]byte = syncpkg.Header.Context

const _ syncpkg.Result = syncpkg.Imported

var _ func(string) bool = syncpkg.IsDrill
var _ func(string) bool = syncpkg.IsLabel

const _ = syncpkg.KEMMLKEM1024P384
const _ = syncpkg.KEMP521

var _ *syncpkg.Key
var _ *int = &new(syncpkg.Key).Bits
var _ *[]syncpkg.Certificate = &new(syncpkg.Key).Certificates
var _ *[]byte = &new(syncpkg.Key).Check
var _ *string = &new(syncpkg.Key).Class
var _ *string = &new(syncpkg.Key).Curve
var _ *string = &new(syncpkg.Key).Domain
var _ *string = &new(syncpkg.Key).EndDate
var _ **syncpkg.Names = &new(syncpkg.Key).Exact
var _ *bool = &new(syncpkg.Key).Extractable
var _ *string = &new(syncpkg.Key).ID
var _ *string = &new(syncpkg.Key).Label
var _ *[]uint32 = &new(syncpkg.Key).Mechanisms
var _ *[]byte = &new(syncpkg.Key).Params
var _ *[]byte = &new(syncpkg.Key).Public
var _ **syncpkg.PublicObject = &new(syncpkg.Key).PublicObject
var _ *[]string = &new(syncpkg.Key).Rules
var _ *bool = &new(syncpkg.Key).Sensitive
var _ *string = &new(syncpkg.Key).StartDate
var _ *[]byte = &new(syncpkg.Key).Subject
var _ *string = &new(syncpkg.Key).Type
var _ *[]string = &new(syncpkg.Key).Usage
var _ *[]byte = &new(syncpkg.Key).Wrapped
var _ *string = &new(syncpkg.Key).WrappingKey
var _ func(syncpkg.Key) string = syncpkg.Key.Fingerprint
var _ func(syncpkg.Key) error = syncpkg.Key.Validate
var _ func(syncpkg.Key) error = syncpkg.Key.ValidateCertificates
var _ func(syncpkg.Key) int = syncpkg.Key.Version
var _ func(string) bool = syncpkg.KeyByKey
var _ *syncpkg.KeyResult
var _ map[syncpkg.KeyResult]bool
var _ *string = &new(syncpkg.KeyResult).Error
var _ *string = &new(syncpkg.KeyResult).Fingerprint
var _ *string = &new(syncpkg.KeyResult).ID
var _ *string = &new(syncpkg.KeyResult).Label
var _ **syncpkg.Proof = &new(syncpkg.KeyResult).Proof
var _ *syncpkg.Result = &new(syncpkg.KeyResult).Result
var _ *syncpkg.Kind
var _ = (*int)(new(syncpkg.Kind))
var _ func(syncpkg.Kind) string = syncpkg.Kind.Error

const _ = syncpkg.MaxAuditStatement
const _ = syncpkg.MaxBody
const _ = syncpkg.MaxCertificate
const _ = syncpkg.MaxCertificates
const _ = syncpkg.MaxChallenge
const _ = syncpkg.MaxCluster
const _ = syncpkg.MaxDrill
const _ = syncpkg.MaxDrilled
const _ = syncpkg.MaxExact
const _ = syncpkg.MaxHead
const _ = syncpkg.MaxID
const _ = syncpkg.MaxKeys
const _ = syncpkg.MaxLabel
const _ = syncpkg.MaxMLDSA
const _ = syncpkg.MaxMechanisms
const _ = syncpkg.MaxNode
const _ = syncpkg.MaxProof
const _ = syncpkg.MaxPublic
const _ = syncpkg.MaxRSABits
const _ = syncpkg.MaxReason
const _ = syncpkg.MaxReceipt
const _ = syncpkg.MaxReceiverKeys
const _ = syncpkg.MaxReceivers
const _ = syncpkg.MaxSeals
const _ = syncpkg.MaxSecret
const _ time.Duration = syncpkg.MaxSkew
const _ = syncpkg.MaxSlot
const _ = syncpkg.MaxSubject
const _ = syncpkg.MaxValues
const _ = syncpkg.MaxWrapped
const _ = syncpkg.MinChallenge
const _ = syncpkg.MinRSABits
const _ = syncpkg.MinWrapped
const _ syncpkg.DrillResult = syncpkg.Missing

var _ *syncpkg.Names
var _ *string = &new(syncpkg.Names).ID
var _ *[]byte = &new(syncpkg.Names).Label
var _ func() string = syncpkg.NewID
var _ func(crypto_hpke.PublicKey) syncpkg.SealKey = syncpkg.NewSealKey
var _ func(io.Reader, syncpkg.Opener) (*syncpkg.Package, error) = syncpkg.Open
var _ *syncpkg.Opener
var _ *time.Time = &new(syncpkg.Opener).Now
var _ *crypto_hpke.PrivateKey = &new(syncpkg.Opener).Private
var _ *string = &new(syncpkg.Opener).Receiver
var _ *syncpkg.Trust = &new(syncpkg.Opener).Trust
var _ *syncpkg.Package
var _ *syncpkg.Content = &new(syncpkg.Package).Content
var _ **syncpkg.Head = &new(syncpkg.Package).Head
var _ *syncpkg.PackageKey
var _ *string = &new(syncpkg.PackageKey).Receiver
var _ *[]byte = &new(syncpkg.PackageKey).Wrapped
var _ *syncpkg.Proof
var _ *[]byte = &new(syncpkg.Proof).Challenge
var _ *bool = &new(syncpkg.Proof).Final
var _ *string = &new(syncpkg.Proof).Kind
var _ *[]byte = &new(syncpkg.Proof).Value

const _ = syncpkg.ProofMAC
const _ = syncpkg.ProofSignature
const _ syncpkg.DrillResult = syncpkg.Proved

var _ *syncpkg.PublicObject
var _ *string = &new(syncpkg.PublicObject).EndDate
var _ **syncpkg.Names = &new(syncpkg.PublicObject).Exact
var _ *[]string = &new(syncpkg.PublicObject).Rules
var _ *string = &new(syncpkg.PublicObject).StartDate
var _ *[]byte = &new(syncpkg.PublicObject).Subject
var _ *[]string = &new(syncpkg.PublicObject).Usage
var _ func(*bufio.Reader) (*syncpkg.Head, error) = syncpkg.ReadHead
var _ *syncpkg.Receipt
var _ *string = &new(syncpkg.Receipt).Cluster
var _ *[]syncpkg.KeyResult = &new(syncpkg.Receipt).Keys
var _ *string = &new(syncpkg.Receipt).Node
var _ *string = &new(syncpkg.Receipt).Package
var _ *string = &new(syncpkg.Receipt).SHA256
var _ *string = &new(syncpkg.Receipt).Slot
var _ *time.Time = &new(syncpkg.Receipt).Time
var _ *syncpkg.ReceiverKeys
var _ *string = &new(syncpkg.ReceiverKeys).Cluster
var _ *time.Time = &new(syncpkg.ReceiverKeys).Created
var _ *string = &new(syncpkg.ReceiverKeys).Node
var _ *time.Time = &new(syncpkg.ReceiverKeys).NotAfter
var _ *string = &new(syncpkg.ReceiverKeys).Scheme
var _ *syncpkg.SealKey = &new(syncpkg.ReceiverKeys).Seal
var _ *string = &new(syncpkg.ReceiverKeys).Slot
var _ *[]byte = &new(syncpkg.ReceiverKeys).Transport
var _ func(syncpkg.ReceiverKeys) (syncpkg.Recipient, error) = syncpkg.ReceiverKeys.Recipient
var _ *syncpkg.Recipient
var _ map[syncpkg.Recipient]bool
var _ *crypto_hpke.PublicKey = &new(syncpkg.Recipient).Key
var _ *string = &new(syncpkg.Recipient).Node
var _ *syncpkg.Result
var _ = (*string)(new(syncpkg.Result))

const _ = syncpkg.RuleCopyable
const _ = syncpkg.RuleDestroyable
const _ = syncpkg.RuleModifiable
const _ = syncpkg.RulePrivate
const _ = syncpkg.SchemeAttributes
const _ = syncpkg.SchemeCertificates
const _ = syncpkg.SchemeDomain
const _ = syncpkg.SchemeECDHP521
const _ = syncpkg.SchemeECDHPerKey
const _ = syncpkg.SchemeOwner
const _ = syncpkg.SchemeRSA
const _ = syncpkg.SchemeWhole

var _ func(syncpkg.Header, syncpkg.Content, []syncpkg.Recipient, crypto.Signer) ([]byte, error) = syncpkg.Seal
var _ *syncpkg.SealKey
var _ *uint16 = &new(syncpkg.SealKey).KEM
var _ *[]byte = &new(syncpkg.SealKey).Public
var _ func(syncpkg.SealKey) (crypto_hpke.PublicKey, error) = syncpkg.SealKey.PublicKey
var _ func(syncpkg.AuditCheckpoint, crypto.Signer) (string, error) = syncpkg.SignAuditCheckpoint
var _ func(syncpkg.AuditEnd, crypto.Signer) (string, error) = syncpkg.SignAuditEnd
var _ func([]byte, crypto.Signer) (string, error) = syncpkg.SignBackup
var _ func(syncpkg.Drill, crypto.Signer) (string, error) = syncpkg.SignDrill
var _ func(syncpkg.Receipt, crypto.Signer) (string, error) = syncpkg.SignReceipt
var _ func(syncpkg.ReceiverKeys, crypto.Signer) (string, error) = syncpkg.SignReceiverKeys
var _ func([]byte, crypto.Signer) (string, error) = syncpkg.SignWebhook
var _ func(string) string = syncpkg.StatedTransport

const _ = syncpkg.Suite

var _ func(*crypto_ecdsa.PublicKey) (string, error) = syncpkg.Thumbprint
var _ *syncpkg.Trust
var _ = (*func(cluster string, node string, keyID string) (*crypto_ecdsa.PublicKey, error))(new(syncpkg.Trust))

const _ = syncpkg.TypeAES
const _ = syncpkg.TypeDES3
const _ = syncpkg.TypeEC
const _ = syncpkg.TypeEd25519
const _ = syncpkg.TypeGeneric
const _ = syncpkg.TypeHMACMD5
const _ = syncpkg.TypeHMACSHA1
const _ = syncpkg.TypeHMACSHA224
const _ = syncpkg.TypeHMACSHA256
const _ = syncpkg.TypeHMACSHA384
const _ = syncpkg.TypeHMACSHA512
const _ = syncpkg.TypeRSA

var _ func([]syncpkg.Key) syncpkg.Content = syncpkg.UnderWrappingKey

const _ syncpkg.DrillResult = syncpkg.Unknown

var _ func(string, syncpkg.Trust) (syncpkg.AuditCheckpoint, error) = syncpkg.VerifyAuditCheckpoint
var _ func(string, syncpkg.Trust) (syncpkg.AuditEnd, error) = syncpkg.VerifyAuditEnd
var _ func(string, []byte, *crypto_ecdsa.PublicKey) error = syncpkg.VerifyBackup
var _ func(string, syncpkg.Trust) (syncpkg.Drill, error) = syncpkg.VerifyDrill
var _ func(string, syncpkg.Trust) (syncpkg.Receipt, error) = syncpkg.VerifyReceipt
var _ func(string, syncpkg.Trust, time.Time) (syncpkg.ReceiverKeys, error) = syncpkg.VerifyReceiverKeys
var _ func(string) bool = syncpkg.Wraps
var _ *backup.Audit
var _ map[backup.Audit]bool
var _ *string = &new(backup.Audit).Hash
var _ *uint64 = &new(backup.Audit).Seq

const _ = backup.AuditSuffix

var _ func([]byte) error = backup.CheckPublic
var _ *backup.Cluster
var _ map[backup.Cluster]bool
var _ *string = &new(backup.Cluster).Generation
var _ *string = &new(backup.Cluster).ID
var _ *string = &new(backup.Cluster).Name
var _ *backup.Code
var _ map[backup.Code]bool
var _ func(*backup.Code) = (*backup.Code).Clear
var _ func(*backup.Code, string, int) ([]byte, error) = (*backup.Code).Derive
var _ func(*backup.Code, *backup.Code) int = (*backup.Code).Differs
var _ func(*backup.Code) string = (*backup.Code).GoString
var _ func(*backup.Code) (crypto_hpke.PrivateKey, error) = (*backup.Code).Key
var _ func(*backup.Code) ([]byte, error) = (*backup.Code).Public
var _ func(*backup.Code) ([]byte, error) = (*backup.Code).Share
var _ func(*backup.Code) ([]byte, error) = (*backup.Code).SharePoint
var _ func(*backup.Code) string = (*backup.Code).String
var _ func(*backup.Code) []byte = (*backup.Code).Text
var _ func(*backup.Code, string, []byte) ([]byte, error) = (*backup.Code).Vouch
var _ func([]byte) string = backup.Digest
var _ *error = &backup.ErrAuditCode
var _ *error = &backup.ErrCode
var _ *error = &backup.ErrCutOff
var _ *error = &backup.ErrOwner
var _ *backup.File
var _ **crypto_x509.Certificate = &new(backup.File).Identity
var _ *backup.Manifest = &new(backup.File).Manifest
var _ **crypto_x509.Certificate = &new(backup.File).Owner
var _ func(*backup.File, *backup.Code) error = (*backup.File).Believe
var _ func(*backup.File, backup.Part, *backup.Code) (io.Reader, error) = (*backup.File).Open
var _ func(*backup.File, backup.Part) io.Reader = (*backup.File).Raw
var _ func(string, string) string = backup.FilePrefix

const _ = backup.Format

var _ func([]byte) bool = backup.IsSealedAudit

const _ = backup.KindKeys
const _ = backup.KindNode
const _ = backup.KindReadme
const _ = backup.KindState

var _ *backup.LeftOut
var _ map[backup.LeftOut]bool
var _ *int = &new(backup.LeftOut).Keys
var _ *string = &new(backup.LeftOut).Slot
var _ *string = &new(backup.LeftOut).Why

const _ = backup.LevelCards
const _ = backup.LevelNone
const _ = backup.LevelSecret

var _ *backup.Manifest
var _ *backup.Audit = &new(backup.Manifest).Audit
var _ *backup.Cluster = &new(backup.Manifest).Cluster
var _ *time.Time = &new(backup.Manifest).Created
var _ *string = &new(backup.Manifest).Domain
var _ *string = &new(backup.Manifest).Format
var _ *string = &new(backup.Manifest).ID
var _ *[]byte = &new(backup.Manifest).Identity
var _ *uint64 = &new(backup.Manifest).Index
var _ *[]backup.LeftOut = &new(backup.Manifest).LeftOut
var _ *string = &new(backup.Manifest).Level
var _ *encoding_json.RawMessage = &new(backup.Manifest).Lock
var _ *string = &new(backup.Manifest).Node
var _ *[]byte = &new(backup.Manifest).Owner
var _ *[]backup.Part = &new(backup.Manifest).Parts
var _ *string = &new(backup.Manifest).Program
var _ *int = &new(backup.Manifest).Protocol
var _ *[]byte = &new(backup.Manifest).Vouch
var _ func(backup.Manifest) string = backup.Manifest.FileName
var _ func(backup.Manifest, string) (backup.Part, error) = backup.Manifest.Part
var _ func() *backup.Code = backup.NewCode
var _ func(io.ReadWriteSeeker, []byte) (*backup.Writer, error) = backup.NewWriter
var _ func([]byte, *backup.Code) ([]byte, error) = backup.OpenAudit
var _ func([]byte) (*backup.Code, error) = backup.ParseCode
var _ func([]byte, string) (*backup.Code, error) = backup.ParseCodeAs
var _ *backup.Part
var _ map[backup.Part]bool
var _ *int = &new(backup.Part).Guard
var _ *int = &new(backup.Part).Keys
var _ *string = &new(backup.Part).Kind
var _ *string = &new(backup.Part).Name
var _ *string = &new(backup.Part).SHA256
var _ *int64 = &new(backup.Part).Size
var _ *string = &new(backup.Part).Slot
var _ *string = &new(backup.Part).Under
var _ func(io.ReaderAt, int64) (backup.Manifest, error) = backup.Peek
var _ func(io.ReaderAt, int64) (*backup.File, error) = backup.Read
var _ func([]byte, []byte) ([]byte, error) = backup.SealAudit
var _ *backup.Writer
var _ *string = &new(backup.Writer).ID
var _ func(*backup.Writer, backup.Part, func(io.Writer) error) error = (*backup.Writer).Add
var _ func(*backup.Writer, io.Writer, backup.Manifest, crypto.Signer) (backup.Manifest, error) = (*backup.Writer).Finish
var _ *bench.Bare
var _ map[bench.Bare]bool
var _ func(*bench.Bare, string, string) (*bench.Token, error) = (*bench.Bare).Open
var _ func(*bench.Bare) error = (*bench.Bare).Reload
var _ *error = &bench.ErrNoKey
var _ func(string, string, string) (*bench.Bare, error) = bench.OpenBare
var _ func(*github_com_miekg_pkcs11.Ctx, github_com_miekg_pkcs11.SessionHandle, []byte) error = bench.SignOnce
var _ *bench.Token
var _ map[bench.Token]bool
var _ *bool = &new(bench.Token).Protect
var _ func(*bench.Token, *crypto_rsa.PrivateKey, []byte, string) (github_com_miekg_pkcs11.ObjectHandle, error) = (*bench.Token).CreateRSA
var _ func(*bench.Token, []byte, string, func(point []byte) (*crypto_x509.Certificate, error)) error = (*bench.Token).FillCertified
var _ func(*bench.Token, []byte, string) (github_com_miekg_pkcs11.ObjectHandle, error) = (*bench.Token).FillEC
var _ func(*bench.Token, []byte, string) (github_com_miekg_pkcs11.ObjectHandle, error) = (*bench.Token).GenerateEC
var _ func(*bench.Token, []byte) ([]byte, error) = (*bench.Token).Point
var _ func(*bench.Token) error = (*bench.Token).ReadNames
var _ func(*bench.Token, []byte, string) error = (*bench.Token).Relabel
var _ func(*bench.Token, []byte, []byte) ([]byte, error) = (*bench.Token).Sign
var _ func(*bench.Token, [][]byte, uint) error = (*bench.Token).Unwrap
var _ func(*bench.Token, []github_com_miekg_pkcs11.ObjectHandle) ([][]byte, error) = (*bench.Token).Wrap
var _ *card.Answer
var _ *[]byte = &new(card.Answer).Ephemeral
var _ *[]byte = &new(card.Answer).Point
var _ *[]byte = &new(card.Answer).Proof
var _ *[]byte = &new(card.Answer).Request
var _ *int = &new(card.Answer).Share
var _ *[][]byte = &new(card.Answer).Shares
var _ *bool = &new(card.Answer).Software
var _ *[]byte = &new(card.Answer).Wrapped
var _ func(card.Answer, card.Asked) bool = card.Answer.Answers
var _ func(card.Answer) (string, error) = card.Answer.Text
var _ func(card.Request) (card.Asked, error) = card.Ask
var _ *card.Asked
var _ **card.Backup = &new(card.Asked).Backup
var _ *string = &new(card.Asked).By
var _ *[][]byte = &new(card.Asked).Cards
var _ *string = &new(card.Asked).Cluster
var _ *string = &new(card.Asked).Custodian
var _ *string = &new(card.Asked).Do
var _ *string = &new(card.Asked).Domain
var _ *bool = &new(card.Asked).Drill
var _ *string = &new(card.Asked).Holder
var _ **card.Lock = &new(card.Asked).Lock
var _ *string = &new(card.Asked).Node
var _ *[]string = &new(card.Asked).Nodes
var _ *[][]byte = &new(card.Asked).Points
var _ *[]byte = &new(card.Asked).Receiver
var _ *card.Request = &new(card.Asked).Request
var _ *bool = &new(card.Asked).Software
var _ *[]byte = &new(card.Asked).Spare
var _ *time.Time = &new(card.Asked).Until
var _ *[]card.Wanted = &new(card.Asked).Wanted
var _ func(card.Asked, []byte) bool = card.Asked.Accepts
var _ func(card.Asked, crypto_ecdh.KeyExchanger) (card.Answer, error) = card.Asked.Answer
var _ func(card.Asked) []byte = card.Asked.Digest
var _ func(card.Asked) bool = card.Asked.HandsOver
var _ func(card.Asked) string = card.Asked.ID
var _ func(card.Asked, []byte) bool = card.Asked.Names
var _ func(card.Asked) string = card.Asked.NewHolder
var _ func(card.Asked) string = card.Asked.Number
var _ func(card.Asked) []string = card.Asked.Purposes
var _ func(card.Asked) string = card.Asked.Text
var _ func(card.Asked, []byte) (int, bool) = card.Asked.Wants
var _ *card.Backup
var _ map[card.Backup]bool
var _ *string = &new(card.Backup).Cluster
var _ *time.Time = &new(card.Backup).Created
var _ *string = &new(card.Backup).Node
var _ func([]byte) string = card.Check
var _ func(context.Context, *hsm.Token, hsm.Lock, card.Request) (*card.Round, error) = card.Collect
var _ *card.Copy
var _ *[]byte = &new(card.Copy).Point
var _ *[]byte = &new(card.Copy).Sealed
var _ *card.Desk
var _ func(*card.Desk, string, string, time.Time) (card.Asked, error) = (*card.Desk).Find
var _ func(*card.Desk, card.Request, time.Time) (card.Asked, error) = (*card.Desk).Give
var _ func(*card.Desk, card.Request, time.Time) (card.Asked, error) = (*card.Desk).Register
var _ func(*card.Desk, []byte, string, time.Time) (card.Request, []byte, error) = (*card.Desk).Registered
var _ func(*card.Desk, []byte, string, time.Time, func(card.Asked) bool) (card.Taken, error) = (*card.Desk).Take
var _ *error = &card.ErrNoRequest

const _ = card.Give

var _ *card.Lock
var _ *int = &new(card.Lock).Need
var _ *[]byte = &new(card.Lock).Public
var _ *[]byte = &new(card.Lock).Receiver
var _ *[]hsm.Share = &new(card.Lock).Shares
var _ func() (card.Test, [][]byte, error) = card.NewTest

const _ = card.Open

var _ func([]byte) (card.Answer, error) = card.ParseAnswer
var _ func([]byte) (card.Asked, error) = card.ParseRequest
var _ *card.Place
var _ map[card.Place]bool
var _ *string = &new(card.Place).Cluster
var _ *int = &new(card.Place).Index
var _ *string = &new(card.Place).Slot
var _ *string = &new(card.Place).Split
var _ func(card.Place, []byte, []byte) (card.Copy, error) = card.Place.Seal
var _ *card.Purpose
var _ map[card.Purpose]bool
var _ *string = &new(card.Purpose).Code
var _ *string = &new(card.Purpose).Request
var _ *string = &new(card.Purpose).Text

const _ = card.Register

var _ *card.Request
var _ **card.Backup = &new(card.Request).Backup
var _ *string = &new(card.Request).By
var _ *[][]byte = &new(card.Request).Cards
var _ *string = &new(card.Request).Cluster
var _ *string = &new(card.Request).Custodian
var _ *string = &new(card.Request).Do
var _ *string = &new(card.Request).Domain
var _ *bool = &new(card.Request).Drill
var _ *string = &new(card.Request).Holder
var _ **card.Lock = &new(card.Request).Lock
var _ *string = &new(card.Request).Node
var _ *[]string = &new(card.Request).Nodes
var _ *[][]byte = &new(card.Request).Points
var _ *[]byte = &new(card.Request).Receiver
var _ *bool = &new(card.Request).Software
var _ *[]byte = &new(card.Request).Spare
var _ *time.Time = &new(card.Request).Until
var _ *[]card.Wanted = &new(card.Request).Wanted
var _ *card.Round
var _ *card.Asked = &new(card.Round).Asked
var _ **card.Backup = &new(card.Round).Backup
var _ *string = &new(card.Round).By
var _ *[][]byte = &new(card.Round).Cards
var _ *string = &new(card.Round).Cluster
var _ *string = &new(card.Round).Custodian
var _ *string = &new(card.Round).Do
var _ *string = &new(card.Round).Domain
var _ *bool = &new(card.Round).Drill
var _ *string = &new(card.Round).Holder
var _ **card.Lock = &new(card.Round).Lock
var _ *string = &new(card.Round).Node
var _ *[]string = &new(card.Round).Nodes
var _ *[][]byte = &new(card.Round).Points
var _ *[]byte = &new(card.Round).Receiver
var _ *card.Request = &new(card.Round).Request
var _ *bool = &new(card.Round).Software
var _ *[]byte = &new(card.Round).Spare
var _ *time.Time = &new(card.Round).Until
var _ *[]card.Wanted = &new(card.Round).Wanted
var _ func(card.Round, []byte) bool = card.Round.Accepts
var _ func(card.Round, crypto_ecdh.KeyExchanger) (card.Answer, error) = card.Round.Answer
var _ func(card.Round) []byte = card.Round.Digest
var _ func(card.Round) bool = card.Round.HandsOver
var _ func(card.Round) string = card.Round.ID
var _ func(card.Round, []byte) bool = card.Round.Names
var _ func(card.Round) string = card.Round.NewHolder
var _ func(card.Round) string = card.Round.Number
var _ func(card.Round) []string = card.Round.Purposes
var _ func(card.Round) string = card.Round.Text
var _ func(card.Round, []byte) (int, bool) = card.Round.Wants
var _ func(*card.Round) = (*card.Round).Close
var _ func(*card.Round, int) bool = (*card.Round).Given
var _ func(*card.Round) int = (*card.Round).Missing
var _ func(*card.Round, context.Context, []byte) (*hsm.Opening, error) = (*card.Round).Take
var _ *card.Taken
var _ *card.Asked = &new(card.Taken).Asked
var _ **card.Backup = &new(card.Taken).Backup
var _ *string = &new(card.Taken).By
var _ *[][]byte = &new(card.Taken).Cards
var _ *string = &new(card.Taken).Cluster
var _ *string = &new(card.Taken).Custodian
var _ *string = &new(card.Taken).Do
var _ *string = &new(card.Taken).Domain
var _ *bool = &new(card.Taken).Drill
var _ *bool = &new(card.Taken).File
var _ *string = &new(card.Taken).Holder
var _ **card.Lock = &new(card.Taken).Lock
var _ *string = &new(card.Taken).Node
var _ *[]string = &new(card.Taken).Nodes
var _ *[]byte = &new(card.Taken).Point
var _ *[][]byte = &new(card.Taken).Points
var _ *[]byte = &new(card.Taken).Receiver
var _ *card.Request = &new(card.Taken).Request
var _ *[][]byte = &new(card.Taken).Shares
var _ *bool = &new(card.Taken).Software
var _ *[]byte = &new(card.Taken).Spare
var _ *time.Time = &new(card.Taken).Until
var _ *[]card.Wanted = &new(card.Taken).Wanted
var _ func(card.Taken, []byte) bool = card.Taken.Accepts
var _ func(card.Taken, crypto_ecdh.KeyExchanger) (card.Answer, error) = card.Taken.Answer
var _ func(card.Taken) []byte = card.Taken.Digest
var _ func(card.Taken) bool = card.Taken.HandsOver
var _ func(card.Taken) string = card.Taken.ID
var _ func(card.Taken, []byte) bool = card.Taken.Names
var _ func(card.Taken) string = card.Taken.NewHolder
var _ func(card.Taken) string = card.Taken.Number
var _ func(card.Taken) []string = card.Taken.Purposes
var _ func(card.Taken) string = card.Taken.Text
var _ func(card.Taken, []byte) (int, bool) = card.Taken.Wants
var _ func(card.Taken) = card.Taken.Wipe
var _ *card.Test
var _ func(card.Test, card.Answer) bool = card.Test.Passed
var _ *card.Wanted
var _ *string = &new(card.Wanted).Cluster
var _ *[]card.Copy = &new(card.Wanted).Copies
var _ *[]card.Purpose = &new(card.Wanted).For
var _ *int = &new(card.Wanted).Index
var _ *card.Place = &new(card.Wanted).Place
var _ *string = &new(card.Wanted).Slot
var _ *string = &new(card.Wanted).Split
var _ func(card.Wanted, []byte, []byte) (card.Copy, error) = card.Wanted.Seal
var _ func(card.Wanted, []byte) []byte = card.Wanted.SealedFor

const _ card_reader.Code = card_reader.Ambiguous

var _ func(string, []string) bool = card_reader.Among

const _ card_reader.Code = card_reader.BadPIN
const _ card_reader.Code = card_reader.Busy
const _ card_reader.Code = card_reader.Canceled

var _ *card_reader.Card
var _ *int = &new(card_reader.Card).Count
var _ *[]card_reader.Key = &new(card_reader.Card).Keys
var _ *string = &new(card_reader.Card).Label
var _ *string = &new(card_reader.Card).Model
var _ *bool = &new(card_reader.Card).OnlyMarked
var _ *bool = &new(card_reader.Card).PINPad
var _ *bool = &new(card_reader.Card).PIV
var _ *string = &new(card_reader.Card).Reader
var _ *string = &new(card_reader.Card).Serial
var _ *bool = &new(card_reader.Card).Software
var _ *string = &new(card_reader.Card).State
var _ *card_reader.Tries = &new(card_reader.Card).Tries
var _ *bool = &new(card_reader.Card).Unreadable
var _ *string = &new(card_reader.Card).YubiKey
var _ func(card_reader.Card, card_reader.Key) error = card_reader.Card.Check
var _ func(card_reader.Card, card_reader.Key, card.Asked) error = card_reader.Card.CheckFor
var _ func(card_reader.Card) error = card_reader.Card.CheckPrepare
var _ func(card_reader.Card) (card_reader.Key, error) = card_reader.Card.ForBackups
var _ func(card_reader.Card) *card_reader.Error = card_reader.Card.Interrupted
var _ func(card_reader.Card, []byte) (card_reader.Key, bool) = card_reader.Card.Key
var _ func(card_reader.Card) string = card_reader.Card.Name
var _ func(card_reader.Card) string = card_reader.Card.NoKeyAdvice
var _ func(card_reader.Card) string = card_reader.Card.TriesLeft
var _ func(card_reader.Card) *card_reader.Error = card_reader.Card.Unanswered
var _ *card_reader.Code
var _ = (*string)(new(card_reader.Code))
var _ func(error) card_reader.Code = card_reader.CodeOf
var _ func([]string) error = card_reader.Confine
var _ *card_reader.Error
var _ map[card_reader.Error]bool
var _ *card_reader.Code = &new(card_reader.Error).Code
var _ *string = &new(card_reader.Error).Message
var _ func(*card_reader.Error) string = (*card_reader.Error).Error
var _ func(*card_reader.Error) error = (*card_reader.Error).Unwrap
var _ func(card_reader.Code, string, ...any) *card_reader.Error = card_reader.Errorf

const _ card_reader.Code = card_reader.Failed
const _ card_reader.Code = card_reader.Hangs

var _ *card_reader.Key
var _ *string = &new(card_reader.Key).Curve
var _ *bool = &new(card_reader.Key).Derives
var _ *string = &new(card_reader.Key).ID
var _ *string = &new(card_reader.Key).Label
var _ *bool = &new(card_reader.Key).NoPIN
var _ *[]byte = &new(card_reader.Key).Point
var _ *bool = &new(card_reader.Key).Touch

const _ card_reader.Code = card_reader.LastTry

var _ func(string) (*card_reader.Reader, error) = card_reader.Load

const _ card_reader.Code = card_reader.Locked
const _ card_reader.Code = card_reader.NoCard
const _ card_reader.Code = card_reader.NoModule
const _ card_reader.Code = card_reader.NoPIN
const _ card_reader.Code = card_reader.NoPadChange
const _ card_reader.Code = card_reader.NoService

var _ *card_reader.Reader
var _ map[card_reader.Reader]bool
var _ func(*card_reader.Reader, card_reader.Card, card_reader.Key, []byte, card.Asked, func()) (string, error) = (*card_reader.Reader).Answer
var _ func(*card_reader.Reader) ([]card_reader.Card, error) = (*card_reader.Reader).Cards
var _ func(*card_reader.Reader, card_reader.Card, []byte, []byte) error = (*card_reader.Reader).ChangePIN
var _ func(*card_reader.Reader) = (*card_reader.Reader).Close
var _ func(*card_reader.Reader) ([]string, error) = (*card_reader.Reader).Connected
var _ func(*card_reader.Reader, ...string) ([]card_reader.Card, error) = (*card_reader.Reader).Inserted
var _ func(*card_reader.Reader, card_reader.Card, []byte) (card_reader.Key, error) = (*card_reader.Reader).Prepare
var _ func(*card_reader.Reader, card_reader.Card, card_reader.Key, []byte, func(crypto_ecdh.KeyExchanger) error) error = (*card_reader.Reader).Use

const _ card_reader.Code = card_reader.Removed
const _ card_reader.Code = card_reader.Shared

var _ *card_reader.Tries
var _ = (*string)(new(card_reader.Tries))
var _ func(card_reader.Tries) string = card_reader.Tries.String

const _ card_reader.Tries = card_reader.TriesFewer
const _ card_reader.Tries = card_reader.TriesLast
const _ card_reader.Tries = card_reader.TriesNone
const _ card_reader.Tries = card_reader.TriesNotLow
const _ card_reader.Code = card_reader.Uncertain
const _ card_reader.Code = card_reader.Unfit
const _ card_reader.Code = card_reader.WrongPIN

var _ *cluster_link.Config
var _ *func(node string) (string, error) = &new(cluster_link.Config).Address
var _ *func(node string, identity *crypto_x509.Certificate) error = &new(cluster_link.Config).Admit
var _ *func() (*crypto_tls.Certificate, error) = &new(cluster_link.Config).Certificate
var _ *string = &new(cluster_link.Config).Cluster
var _ *func(ctx context.Context, node string) error = &new(cluster_link.Config).Compare
var _ *func() string = &new(cluster_link.Config).Generation
var _ **log_slog.Logger = &new(cluster_link.Config).Log
var _ *string = &new(cluster_link.Config).Node
var _ *func() []*crypto_x509.Certificate = &new(cluster_link.Config).Owners
var _ *cluster_link.DialError
var _ map[cluster_link.DialError]bool
var _ *string = &new(cluster_link.DialError).Address
var _ *error = &new(cluster_link.DialError).Err
var _ *string = &new(cluster_link.DialError).Node
var _ func(*cluster_link.DialError) string = (*cluster_link.DialError).Error
var _ func(*cluster_link.DialError) error = (*cluster_link.DialError).Unwrap
var _ func(context.Context, string, func([32]byte) error) (net.Conn, error) = cluster_link.DialMember
var _ *error = &cluster_link.ErrApart
var _ *error = &cluster_link.ErrWebPort

const _ time.Duration = cluster_link.HandshakeTimeout

var _ func(string, func([32]byte) error) *net_http.Client = cluster_link.JoinClient
var _ func(*crypto_x509.Certificate) string = cluster_link.KeyHash
var _ *cluster_link.Link
var _ func(*cluster_link.Link) *net_http.Client = (*cluster_link.Link).Client
var _ func(*cluster_link.Link) error = (*cluster_link.Link).Close
var _ func(*cluster_link.Link, context.Context, string) error = (*cluster_link.Link).Gone
var _ func(*cluster_link.Link, string) int = (*cluster_link.Link).Outdated
var _ func(*cluster_link.Link, context.Context, string, string, string) (cluster_link.Probed, error) = (*cluster_link.Link).Probe
var _ func(*cluster_link.Link) = (*cluster_link.Link).Recheck
var _ func(*cluster_link.Link) = (*cluster_link.Link).Renew
var _ func(*cluster_link.Link, net.Listener, net_http.Handler, net_http.Handler) error = (*cluster_link.Link).Serve
var _ func(*cluster_link.Link) *net_http.Client = (*cluster_link.Link).Stranger
var _ func(*cluster_link.Link) cluster_link.Transport = (*cluster_link.Link).Transport
var _ func(*cluster_link.Link) int = (*cluster_link.Link).Watchers

const _ = cluster_link.MaxJoinBody
const _ = cluster_link.MaxJoins
const _ = cluster_link.MaxPool

var _ func(cluster_link.Config) *cluster_link.Link = cluster_link.New
var _ func(string, string) *net_url.URL = cluster_link.NodeHostURI
var _ func(string, string) *net_url.URL = cluster_link.NodeURI
var _ func(*net_http.Request) string = cluster_link.PeerOf
var _ *cluster_link.Probed
var _ *net_http.Header = &new(cluster_link.Probed).Header
var _ **crypto_x509.Certificate = &new(cluster_link.Probed).Identity
var _ **crypto_x509.Certificate = &new(cluster_link.Probed).Leaf
var _ func(*log_slog.Logger) github_com_hashicorp_go_hclog.Logger = cluster_link.RaftLogger
var _ *cluster_link.Transport
var _ cluster_link.Transport = interface {
	github_com_hashicorp_raft.Transport
	github_com_hashicorp_raft.WithPreVote
	github_com_hashicorp_raft.WithClose
}(nil)
var _ func(cluster_link.Transport, github_com_hashicorp_raft.ServerID, github_com_hashicorp_raft.ServerAddress, *github_com_hashicorp_raft.AppendEntriesRequest, *github_com_hashicorp_raft.AppendEntriesResponse) error = cluster_link.Transport.AppendEntries
var _ func(cluster_link.Transport, github_com_hashicorp_raft.ServerID, github_com_hashicorp_raft.ServerAddress) (github_com_hashicorp_raft.AppendPipeline, error) = cluster_link.Transport.AppendEntriesPipeline
var _ func(cluster_link.Transport) error = cluster_link.Transport.Close
var _ func(cluster_link.Transport) <-chan github_com_hashicorp_raft.RPC = cluster_link.Transport.Consumer
var _ func(cluster_link.Transport, []byte) github_com_hashicorp_raft.ServerAddress = cluster_link.Transport.DecodePeer
var _ func(cluster_link.Transport, github_com_hashicorp_raft.ServerID, github_com_hashicorp_raft.ServerAddress) []byte = cluster_link.Transport.EncodePeer
var _ func(cluster_link.Transport, github_com_hashicorp_raft.ServerID, github_com_hashicorp_raft.ServerAddress, *github_com_hashicorp_raft.InstallSnapshotRequest, *github_com_hashicorp_raft.InstallSnapshotResponse, io.Reader) error = cluster_link.Transport.InstallSnapshot
var _ func(cluster_link.Transport) github_com_hashicorp_raft.ServerAddress = cluster_link.Transport.LocalAddr
var _ func(cluster_link.Transport, github_com_hashicorp_raft.ServerID, github_com_hashicorp_raft.ServerAddress, *github_com_hashicorp_raft.RequestPreVoteRequest, *github_com_hashicorp_raft.RequestPreVoteResponse) error = cluster_link.Transport.RequestPreVote
var _ func(cluster_link.Transport, github_com_hashicorp_raft.ServerID, github_com_hashicorp_raft.ServerAddress, *github_com_hashicorp_raft.RequestVoteRequest, *github_com_hashicorp_raft.RequestVoteResponse) error = cluster_link.Transport.RequestVote
var _ func(cluster_link.Transport, func(rpc github_com_hashicorp_raft.RPC)) = cluster_link.Transport.SetHeartbeatHandler
var _ func(cluster_link.Transport, github_com_hashicorp_raft.ServerID, github_com_hashicorp_raft.ServerAddress, *github_com_hashicorp_raft.TimeoutNowRequest, *github_com_hashicorp_raft.TimeoutNowResponse) error = cluster_link.Transport.TimeoutNow
var _ *cluster.APIToken
var _ *time.Time = &new(cluster.APIToken).Created
var _ *time.Time = &new(cluster.APIToken).Expires
var _ *string = &new(cluster.APIToken).Hash
var _ *string = &new(cluster.APIToken).ID
var _ *[]cluster.RoleGrant = &new(cluster.APIToken).Roles
var _ func(cluster.APIToken, time.Time) bool = cluster.APIToken.Expired
var _ func(cluster.APIToken) string = cluster.APIToken.Name
var _ func(cluster.APIToken, time.Time) bool = cluster.APIToken.Stale

const _ cluster.Credential = cluster.APITokens

var _ *cluster.AbandonKey
var _ map[cluster.AbandonKey]bool
var _ *string = &new(cluster.AbandonKey).Act
var _ *string = &new(cluster.AbandonKey).Key
var _ *string = &new(cluster.AbandonKey).Slot
var _ func(*cluster.AbandonKey) string = (*cluster.AbandonKey).Kind
var _ func(string, error) error = cluster.About
var _ *cluster.AcceptKey
var _ map[cluster.AcceptKey]bool
var _ *cluster.BackupState = &new(cluster.AcceptKey).Backup
var _ *string = &new(cluster.AcceptKey).Key
var _ *string = &new(cluster.AcceptKey).Label
var _ *bool = &new(cluster.AcceptKey).NoBackup
var _ *string = &new(cluster.AcceptKey).Reason
var _ *string = &new(cluster.AcceptKey).Slot
var _ func(*cluster.AcceptKey) string = (*cluster.AcceptKey).Kind
var _ func(context.Context, string) context.Context = cluster.AcceptLoss
var _ *cluster.Acceptance
var _ *cluster.BackupState = &new(cluster.Acceptance).Backup
var _ *string = &new(cluster.Acceptance).By
var _ *string = &new(cluster.Acceptance).Key
var _ *[]string = &new(cluster.Acceptance).Nodes
var _ *string = &new(cluster.Acceptance).Reason
var _ *string = &new(cluster.Acceptance).Slot
var _ *time.Time = &new(cluster.Acceptance).Time
var _ func(cluster.Acceptance, cluster.BackupState) bool = cluster.Acceptance.Covers
var _ *cluster.Account
var _ *[]cluster.APIToken = &new(cluster.Account).APITokens
var _ *string = &new(cluster.Account).By
var _ *[]cluster.ClientCertificate = &new(cluster.Account).Certificates
var _ *time.Time = &new(cluster.Account).Created
var _ *bool = &new(cluster.Account).Disabled
var _ *cluster.Factors = &new(cluster.Account).Factors
var _ *string = &new(cluster.Account).FullName
var _ *cluster.Given = &new(cluster.Account).Given
var _ *string = &new(cluster.Account).Hash
var _ *[]cluster.Lock = &new(cluster.Account).Locks
var _ *bool = &new(cluster.Account).MustChange
var _ *string = &new(cluster.Account).Name
var _ *bool = &new(cluster.Account).Needed
var _ *[]cluster.Passkey = &new(cluster.Account).Passkeys
var _ *[]cluster.RoleGrant = &new(cluster.Account).Roles
var _ *uint64 = &new(cluster.Account).SessionEpoch
var _ *cluster.TOTP = &new(cluster.Account).TOTP
var _ *uint64 = &new(cluster.Account).Version
var _ func(cluster.Account, string) (cluster.APIToken, bool) = cluster.Account.APIToken
var _ func(cluster.Account) []cluster.ClientCertificate = cluster.Account.Foreign
var _ func(cluster.Account, string) bool = cluster.Account.Has
var _ func(cluster.Account, cluster.APIToken) []cluster.RoleGrant = cluster.Account.RolesWith

const _ cluster.Event = cluster.AccountDisabled

var _ *cluster.Act
var _ map[cluster.Act]bool
var _ *string = &new(cluster.Act).Act
var _ *cluster.Actor = &new(cluster.Act).Actor
var _ *cluster.KeyChange = &new(cluster.Act).Changes
var _ *cluster.List[string] = &new(cluster.Act).Claims
var _ *bool = &new(cluster.Act).Domain
var _ *string = &new(cluster.Act).Escrows
var _ *cluster.List[string] = &new(cluster.Act).From
var _ *string = &new(cluster.Act).ID
var _ *string = &new(cluster.Act).Master
var _ *string = &new(cluster.Act).Node
var _ *string = &new(cluster.Act).Object
var _ *cluster.List[string] = &new(cluster.Act).Passed
var _ *bool = &new(cluster.Act).Reclaims
var _ *string = &new(cluster.Act).Recovers
var _ *cluster.Scope = &new(cluster.Act).Scope
var _ *time.Time = &new(cluster.Act).Started
var _ *string = &new(cluster.Act).Token

const _ = cluster.ActImportCRL

var _ *cluster.ActKey
var _ map[cluster.ActKey]bool
var _ *string = &new(cluster.ActKey).Fingerprint
var _ *string = &new(cluster.ActKey).ID
var _ *string = &new(cluster.ActKey).Label
var _ *cluster.ActRevocation
var _ map[cluster.ActRevocation]bool
var _ *int = &new(cluster.ActRevocation).Days
var _ *cluster.Revocation = &new(cluster.ActRevocation).Entry
var _ *string = &new(cluster.ActRevocation).PublicKey

const _ = cluster.ActSignCRL

var _ *cluster.ActivateMaster
var _ map[cluster.ActivateMaster]bool
var _ *string = &new(cluster.ActivateMaster).Key
var _ func(*cluster.ActivateMaster) string = (*cluster.ActivateMaster).Kind

const _ cluster.SeatState = cluster.Active

var _ *cluster.Actor
var _ map[cluster.Actor]bool
var _ *string = &new(cluster.Actor).Kind
var _ *string = &new(cluster.Actor).Name
var _ *string = &new(cluster.Actor).Token
var _ func(cluster.Actor) error = cluster.Actor.InPerson
var _ func(cluster.Actor) string = cluster.Actor.String
var _ func(cluster.Actor) string = cluster.Actor.Via
var _ *cluster.AddCertificate
var _ *cluster.ClientCertificate = &new(cluster.AddCertificate).Certificate
var _ *string = &new(cluster.AddCertificate).Name
var _ func(*cluster.AddCertificate) string = (*cluster.AddCertificate).Kind
var _ *cluster.AddCustodianCard
var _ *string = &new(cluster.AddCustodianCard).Account
var _ *[]byte = &new(cluster.AddCustodianCard).Beside
var _ *[]cluster.CopiedShare = &new(cluster.AddCustodianCard).Copies
var _ *[]byte = &new(cluster.AddCustodianCard).Point
var _ *bool = &new(cluster.AddCustodianCard).Software
var _ func(*cluster.AddCustodianCard) string = (*cluster.AddCustodianCard).Kind
var _ *cluster.AddInvite
var _ map[cluster.AddInvite]bool
var _ *string = &new(cluster.AddInvite).Hash
var _ *string = &new(cluster.AddInvite).Node
var _ *int = &new(cluster.AddInvite).Seconds
var _ func(*cluster.AddInvite) string = (*cluster.AddInvite).Kind
var _ *cluster.AddMaster
var _ *bool = &new(cluster.AddMaster).Active
var _ *string = &new(cluster.AddMaster).Key
var _ *string = &new(cluster.AddMaster).Label
var _ *[]byte = &new(cluster.AddMaster).Public
var _ *[]byte = &new(cluster.AddMaster).RSA
var _ *string = &new(cluster.AddMaster).Slot
var _ func(*cluster.AddMaster) string = (*cluster.AddMaster).Kind
var _ *cluster.AddPasskey
var _ *string = &new(cluster.AddPasskey).Name
var _ *cluster.Passkey = &new(cluster.AddPasskey).Passkey
var _ func(*cluster.AddPasskey) string = (*cluster.AddPasskey).Kind
var _ *cluster.AddSigningClient
var _ *cluster.SigningClient = &new(cluster.AddSigningClient).Client
var _ func(*cluster.AddSigningClient) string = (*cluster.AddSigningClient).Kind
var _ *cluster.AdmitNode
var _ *string = &new(cluster.AdmitNode).Invite
var _ *cluster.Node = &new(cluster.AdmitNode).Node
var _ func(*cluster.AdmitNode) string = (*cluster.AdmitNode).Kind
var _ *cluster.AdmitSeat
var _ map[cluster.AdmitSeat]bool
var _ *string = &new(cluster.AdmitSeat).Node
var _ *string = &new(cluster.AdmitSeat).Serial
var _ *string = &new(cluster.AdmitSeat).Slot
var _ func(*cluster.AdmitSeat) string = (*cluster.AdmitSeat).Kind

const _ = cluster.Agreements
const _ = cluster.AlertCodeDiffers
const _ = cluster.AlertDenied
const _ = cluster.AlertEscrow
const _ = cluster.AlertForged
const _ = cluster.AlertGap
const _ = cluster.AlertLockout
const _ = cluster.AlertLoss
const _ = cluster.AlertMisuse
const _ = cluster.AlertSelfApproval
const _ = cluster.AlertTrail
const _ = cluster.AllAccounts

var _ *cluster.Answer
var _ map[cluster.Answer]bool
var _ **cluster.Error = &new(cluster.Answer).Error
var _ *uint64 = &new(cluster.Answer).Index
var _ *uint64 = &new(cluster.Answer).Term

const _ = cluster.AnySlot

var _ *cluster.App
var _ *[]string = &new(cluster.App).After
var _ *cluster.Delivery = &new(cluster.App).Delivery
var _ *string = &new(cluster.App).Name
var _ *[]string = &new(cluster.App).Nodes
var _ *cluster.Restart = &new(cluster.App).Restart
var _ *map[string]cluster.Run = &new(cluster.App).Runs
var _ *[]string = &new(cluster.App).Slots
var _ *map[string]cluster.Turn = &new(cluster.App).Turns
var _ *uint64 = &new(cluster.App).Version
var _ = cluster.App.Conceal
var _ func(cluster.App, string) bool = cluster.App.Failed
var _ func(cluster.App, string, time.Time) bool = cluster.App.HasTurn
var _ func(cluster.App, string) bool = cluster.App.On
var _ *cluster.Approval
var _ *string = &new(cluster.Approval).Act
var _ *cluster.Actor = &new(cluster.Approval).Asker
var _ *cluster.List[string] = &new(cluster.Approval).ClientKeys
var _ *time.Time = &new(cluster.Approval).Created
var _ *encoding_json.RawMessage = &new(cluster.Approval).Data
var _ *string = &new(cluster.Approval).Detail
var _ *time.Time = &new(cluster.Approval).Ended
var _ *time.Time = &new(cluster.Approval).Expires
var _ *cluster.List[string] = &new(cluster.Approval).From
var _ *string = &new(cluster.Approval).Gains
var _ *string = &new(cluster.Approval).Hash
var _ *string = &new(cluster.Approval).ID
var _ *string = &new(cluster.Approval).Kind
var _ *string = &new(cluster.Approval).Loss
var _ *string = &new(cluster.Approval).Node
var _ *string = &new(cluster.Approval).Object
var _ *string = &new(cluster.Approval).Reason
var _ *string = &new(cluster.Approval).Result
var _ *time.Time = &new(cluster.Approval).Since
var _ *string = &new(cluster.Approval).Slot
var _ *cluster.ApprovalState = &new(cluster.Approval).State
var _ *string = &new(cluster.Approval).Values
var _ *[]cluster.Vote = &new(cluster.Approval).Votes
var _ func(cluster.Approval) cluster.Command = cluster.Approval.Asks
var _ = cluster.Approval.Conceal
var _ func(cluster.Approval) []string = cluster.Approval.Keys
var _ func(cluster.Approval) bool = cluster.Approval.Repeats
var _ func(cluster.Approval, time.Time) cluster.ApprovalState = cluster.Approval.StateAt

const _ cluster.ApprovalState = cluster.ApprovalExpired
const _ cluster.ApprovalState = cluster.ApprovalFailed
const _ cluster.ApprovalState = cluster.ApprovalRejected

var _ *cluster.ApprovalState
var _ = (*string)(new(cluster.ApprovalState))

const _ cluster.ApprovalState = cluster.ApprovalUsed
const _ cluster.ApprovalState = cluster.ApprovalWaiting
const _ cluster.ApprovalState = cluster.ApprovalWithdrawn

var _ *cluster.Approve
var _ map[cluster.Approve]bool
var _ *string = &new(cluster.Approve).Hash
var _ *string = &new(cluster.Approve).ID
var _ **cluster.Signature = &new(cluster.Approve).Signature
var _ func(*cluster.Approve) string = (*cluster.Approve).Kind
var _ func() []string = cluster.Approvers
var _ *cluster.Audience
var _ *[]string = &new(cluster.Audience).Excluded
var _ *bool = &new(cluster.Audience).Isolated
var _ *[]string = &new(cluster.Audience).Members
var _ *string = &new(cluster.Audience).Slot

const _ = cluster.Auditor

var _ func(*cluster.State, cluster.Actor, string, cluster.Permission, string) error = cluster.Authorize

const _ = cluster.Automatic

var _ *cluster.BackedUp
var _ *[]cluster.StoredBackup = &new(cluster.BackedUp).Files
var _ *string = &new(cluster.BackedUp).Node
var _ *string = &new(cluster.BackedUp).Slot
var _ *cluster.Backup
var _ **cluster.Restored = &new(cluster.Backup).After
var _ *cluster.BackupCards = &new(cluster.Backup).Cards
var _ *cluster.RecoveryCode = &new(cluster.Backup).Code
var _ *[]cluster.Drill = &new(cluster.Backup).Drills
var _ *[]cluster.EarlierKey = &new(cluster.Backup).Earlier
var _ *map[string]cluster.BackedUp = &new(cluster.Backup).Keys
var _ *cluster.BackupPlan = &new(cluster.Backup).Plan
var _ *cluster.Recheck = &new(cluster.Backup).Recheck
var _ *cluster.Rollback = &new(cluster.Backup).Rollback
var _ *map[string][]cluster.BackupRun = &new(cluster.Backup).Runs
var _ *map[string]cluster.Tested = &new(cluster.Backup).Tested
var _ func(cluster.Backup) bool = cluster.Backup.IsZero
var _ func(cluster.Backup) []byte = cluster.Backup.KeyLock
var _ func(cluster.Backup) []string = cluster.Backup.StillOpen
var _ func(cluster.Backup) bool = cluster.Backup.Unproved
var _ *cluster.BackupCard
var _ *time.Time = &new(cluster.BackupCard).Added
var _ *string = &new(cluster.BackupCard).By
var _ *string = &new(cluster.BackupCard).Holder
var _ *bool = &new(cluster.BackupCard).Lost
var _ *[]byte = &new(cluster.BackupCard).Point
var _ *int = &new(cluster.BackupCard).Share
var _ func(cluster.BackupCard) string = cluster.BackupCard.Check
var _ *cluster.BackupCards
var _ *string = &new(cluster.BackupCards).By
var _ *[]cluster.BackupCard = &new(cluster.BackupCards).Known
var _ *[]byte = &new(cluster.BackupCards).Lock
var _ *int = &new(cluster.BackupCards).Need
var _ *time.Time = &new(cluster.BackupCards).Set
var _ func(cluster.BackupCards) string = cluster.BackupCards.Digest
var _ func(cluster.BackupCards, []byte) bool = cluster.BackupCards.InUse
var _ func(cluster.BackupCards) bool = cluster.BackupCards.IsZero
var _ func(cluster.BackupCards) int = cluster.BackupCards.Lacking

const _ cluster.BackupState = cluster.BackupCurrent
const _ cluster.BackupState = cluster.BackupNone

var _ func(string, []byte) string = cluster.BackupOpens

const _ = cluster.BackupOperator
const _ cluster.BackupState = cluster.BackupOutdated
const _ cluster.BackupState = cluster.BackupOutdatedLocal

var _ *cluster.BackupPlan
var _ map[cluster.BackupPlan]bool
var _ *int = &new(cluster.BackupPlan).At
var _ *int = &new(cluster.BackupPlan).Every
var _ *cluster.BackupPoint
var _ map[cluster.BackupPoint]bool
var _ *time.Time = &new(cluster.BackupPoint).Created
var _ *string = &new(cluster.BackupPoint).File
var _ *string = &new(cluster.BackupPoint).Generation
var _ *string = &new(cluster.BackupPoint).Hash
var _ *string = &new(cluster.BackupPoint).ID
var _ *string = &new(cluster.BackupPoint).Key
var _ *string = &new(cluster.BackupPoint).Node
var _ *uint64 = &new(cluster.BackupPoint).Seq
var _ *cluster.BackupRun
var _ map[cluster.BackupRun]bool
var _ *string = &new(cluster.BackupRun).Address
var _ *int64 = &new(cluster.BackupRun).Before
var _ *string = &new(cluster.BackupRun).Codes
var _ *string = &new(cluster.BackupRun).Error
var _ *string = &new(cluster.BackupRun).File
var _ *time.Time = &new(cluster.BackupRun).Good
var _ *string = &new(cluster.BackupRun).Guards
var _ *bool = &new(cluster.BackupRun).Local
var _ *cluster.NewestBackup = &new(cluster.BackupRun).Newest
var _ *string = &new(cluster.BackupRun).Opens
var _ *int64 = &new(cluster.BackupRun).Size
var _ *string = &new(cluster.BackupRun).Target
var _ *time.Time = &new(cluster.BackupRun).Time
var _ *string = &new(cluster.BackupRun).Unlisted
var _ *cluster.BackupState
var _ = (*string)(new(cluster.BackupState))
var _ *cluster.BadFile
var _ map[cluster.BadFile]bool
var _ *error = &new(cluster.BadFile).Err
var _ *string = &new(cluster.BadFile).Path
var _ *cluster.BeginAct
var _ map[cluster.BeginAct]bool
var _ *string = &new(cluster.BeginAct).Act
var _ *bool = &new(cluster.BeginAct).Brings
var _ *cluster.List[string] = &new(cluster.BeginAct).Claims
var _ *string = &new(cluster.BeginAct).Detail
var _ *string = &new(cluster.BeginAct).Digest
var _ *bool = &new(cluster.BeginAct).Domain
var _ *string = &new(cluster.BeginAct).Escrow
var _ *cluster.List[string] = &new(cluster.BeginAct).From
var _ *string = &new(cluster.BeginAct).ID
var _ *bool = &new(cluster.BeginAct).Kept
var _ *cluster.List[cluster.ActKey] = &new(cluster.BeginAct).Keys
var _ *cluster.List[string] = &new(cluster.BeginAct).Kinds
var _ *bool = &new(cluster.BeginAct).Last
var _ *string = &new(cluster.BeginAct).Mode
var _ *string = &new(cluster.BeginAct).Module
var _ *cluster.List[string] = &new(cluster.BeginAct).Nodes
var _ *string = &new(cluster.BeginAct).Object
var _ *cluster.List[string] = &new(cluster.BeginAct).Offline
var _ *string = &new(cluster.BeginAct).Package
var _ *cluster.Permission = &new(cluster.BeginAct).Permission
var _ *bool = &new(cluster.BeginAct).Reclaims
var _ *cluster.KeyNames = &new(cluster.BeginAct).Renamed
var _ *cluster.List[string] = &new(cluster.BeginAct).Reserves
var _ *cluster.ActRevocation = &new(cluster.BeginAct).Revokes
var _ *cluster.Scope = &new(cluster.BeginAct).Scope
var _ *string = &new(cluster.BeginAct).Signer
var _ *string = &new(cluster.BeginAct).Slot
var _ *string = &new(cluster.BeginAct).Token
var _ *bool = &new(cluster.BeginAct).Unabridged
var _ *string = &new(cluster.BeginAct).Whole
var _ func(*cluster.BeginAct) string = (*cluster.BeginAct).Kind
var _ func(*cluster.BeginAct, *cluster.State, cluster.Meta) (*cluster.State, error) = (*cluster.BeginAct).Revoked

const _ cluster.Code = cluster.Behind

var _ *cluster.BringReceipt
var _ map[cluster.BringReceipt]bool
var _ *string = &new(cluster.BringReceipt).Package
var _ *cluster.Receipt = &new(cluster.BringReceipt).Receipt
var _ *string = &new(cluster.BringReceipt).Slot
var _ func(*cluster.BringReceipt) string = (*cluster.BringReceipt).Kind

const _ cluster.SeatState = cluster.Broken
const _ = cluster.ByAccount
const _ = cluster.ByClient
const _ = cluster.ByConsole
const _ = cluster.ByCredential
const _ = cluster.ByDevice
const _ = cluster.ByFile
const _ = cluster.ByHand
const _ = cluster.ByNode
const _ = cluster.ByPassphrase
const _ = cluster.ByTPM

var _ *cluster.CRL
var _ *cluster.SignedCRL = &new(cluster.CRL).Current
var _ *string = &new(cluster.CRL).Generation
var _ *string = &new(cluster.CRL).Issuer
var _ *string = &new(cluster.CRL).Key
var _ *string = &new(cluster.CRL).Number
var _ *bool = &new(cluster.CRL).Paused
var _ *[]byte = &new(cluster.CRL).PublicKey
var _ *[]cluster.Revocation = &new(cluster.CRL).Revocations
var _ *cluster.CRLSettings = &new(cluster.CRL).Settings
var _ *string = &new(cluster.CRL).Slot
var _ *uint64 = &new(cluster.CRL).Version
var _ func(cluster.CRL, cluster.Revocation) bool = cluster.CRL.Lists
var _ func(cluster.CRL) *math_big.Int = cluster.CRL.NextNumber
var _ func(cluster.CRL, string) (cluster.Revocation, bool) = cluster.CRL.Revocation
var _ func(cluster.CRL) bool = cluster.CRL.TooLong
var _ func(cluster.CRL) []cluster.Revocation = cluster.CRL.Unlisted
var _ *cluster.CRLPart
var _ *string = &new(cluster.CRLPart).Act
var _ *[]cluster.Revocation = &new(cluster.CRLPart).Changes
var _ *[]byte = &new(cluster.CRLPart).DER
var _ *[]cluster.Revocation = &new(cluster.CRLPart).Entries
var _ *cluster.CRLRef
var _ map[cluster.CRLRef]bool
var _ *string = &new(cluster.CRLRef).Key
var _ *string = &new(cluster.CRLRef).Slot
var _ *cluster.CRLSettings
var _ map[cluster.CRLSettings]bool
var _ *bool = &new(cluster.CRLSettings).Automatic
var _ *int = &new(cluster.CRLSettings).Days
var _ *bool = &new(cluster.CRLSettings).On
var _ *bool = &new(cluster.CRLSettings).Public
var _ *cluster.Capacity
var _ map[cluster.Capacity]bool
var _ *int = &new(cluster.Capacity).Limit
var _ *string = &new(cluster.Capacity).Name
var _ *string = &new(cluster.Capacity).Refusal
var _ *string = &new(cluster.Capacity).Slot
var _ *int = &new(cluster.Capacity).Used
var _ *string = &new(cluster.Capacity).WayOut
var _ func(cluster.Capacity) bool = cluster.Capacity.NearlyFull
var _ func([]byte) string = cluster.CardCheck
var _ *cluster.CardShare
var _ *[]byte = &new(cluster.CardShare).Point
var _ *[]byte = &new(cluster.CardShare).Sealed

const _ cluster.Credential = cluster.CardsForBackups

var _ *cluster.CarriedKey
var _ *[]byte = &new(cluster.CarriedKey).Public
var _ *string = &new(cluster.CarriedKey).Sealed
var _ *cluster.CarriedSeal
var _ *bool = &new(cluster.CarriedSeal).Cards
var _ *string = &new(cluster.CarriedSeal).Code
var _ *[]byte = &new(cluster.CarriedSeal).Key
var _ *[]byte = &new(cluster.CarriedSeal).Lock
var _ *map[string]cluster.Officer = &new(cluster.CarriedSeal).Officers
var _ *[]byte = &new(cluster.CarriedSeal).Vouch
var _ *cluster.CarrySeat
var _ *string = &new(cluster.CarrySeat).Cluster
var _ *map[string]cluster.Custodian = &new(cluster.CarrySeat).Custodians
var _ *cluster.Domain = &new(cluster.CarrySeat).Domain
var _ *time.Time = &new(cluster.CarrySeat).Forked
var _ *cluster.Officer = &new(cluster.CarrySeat).Officer
var _ *string = &new(cluster.CarrySeat).Serial
var _ *string = &new(cluster.CarrySeat).Slot
var _ *[]cluster.Split = &new(cluster.CarrySeat).Splits
var _ *[]string = &new(cluster.CarrySeat).Tokens
var _ func(*cluster.CarrySeat) string = (*cluster.CarrySeat).Kind

const _ = cluster.CertDigest

var _ func([]byte) string = cluster.CertificateHash
var _ *cluster.CertificateOrder
var _ *bool = &new(cluster.CertificateOrder).Adds
var _ *bool = &new(cluster.CertificateOrder).ByClient
var _ *string = &new(cluster.CertificateOrder).Client
var _ *[]byte = &new(cluster.CertificateOrder).DER
var _ *[]byte = &new(cluster.CertificateOrder).ID
var _ *uint64 = &new(cluster.CertificateOrder).Index
var _ *string = &new(cluster.CertificateOrder).Key
var _ *[]byte = &new(cluster.CertificateOrder).Label
var _ *string = &new(cluster.CertificateOrder).Node
var _ *cluster.CertificateRecord
var _ *string = &new(cluster.CertificateRecord).As
var _ *string = &new(cluster.CertificateRecord).By
var _ *[][]byte = &new(cluster.CertificateRecord).DER
var _ *bool = &new(cluster.CertificateRecord).Evictable
var _ *string = &new(cluster.CertificateRecord).Follows
var _ *string = &new(cluster.CertificateRecord).Key
var _ *[]byte = &new(cluster.CertificateRecord).Label
var _ *string = &new(cluster.CertificateRecord).Next
var _ *string = &new(cluster.CertificateRecord).Node
var _ *string = &new(cluster.CertificateRecord).Slot
var _ *time.Time = &new(cluster.CertificateRecord).Time
var _ *cluster.CertificateRecords
var _ = (*[]cluster.CertificateRecord)(new(cluster.CertificateRecords))
var _ func(cluster.CertificateRecords, string, string, string) cluster.CertificateRecords = cluster.CertificateRecords.Of
var _ func(cluster.CertificateRecords) int = cluster.CertificateRecords.RemovedPercent
var _ func(cluster.CertificateRecords, *cluster.State) cluster.CertificateRecords = cluster.CertificateRecords.Trimmed
var _ func(cluster.CertificateRecords, cluster.CertificateRecord) cluster.CertificateRecords = cluster.CertificateRecords.With
var _ func(cluster.CertificateRecords, cluster.CertificateRecord) (cluster.CertificateRecords, error) = cluster.CertificateRecords.WithRemoved
var _ *cluster.CertificateSummary
var _ map[cluster.CertificateSummary]bool
var _ *bool = &new(cluster.CertificateSummary).CA
var _ *string = &new(cluster.CertificateSummary).CAName
var _ *bool = &new(cluster.CertificateSummary).Foreign
var _ *time.Time = &new(cluster.CertificateSummary).From
var _ *string = &new(cluster.CertificateSummary).Issuer
var _ *string = &new(cluster.CertificateSummary).Name
var _ *bool = &new(cluster.CertificateSummary).OCSP
var _ *string = &new(cluster.CertificateSummary).SHA256
var _ *string = &new(cluster.CertificateSummary).Serial
var _ *string = &new(cluster.CertificateSummary).Subject
var _ *bool = &new(cluster.CertificateSummary).Unreadable
var _ *time.Time = &new(cluster.CertificateSummary).Until
var _ *cluster.CertifyUnder
var _ *[]byte = &new(cluster.CertifyUnder).Identity
var _ *string = &new(cluster.CertifyUnder).Key
var _ *string = &new(cluster.CertifyUnder).Owner
var _ func(*cluster.CertifyUnder) string = (*cluster.CertifyUnder).Kind
var _ *cluster.Certs
var _ = (*string)(new(cluster.Certs))
var _ func(cluster.Certs) []string = cluster.Certs.List
var _ func(string) string = cluster.ChainStart
var _ *cluster.ChangeSigningClient
var _ *[]string = &new(cluster.ChangeSigningClient).Keys
var _ *string = &new(cluster.ChangeSigningClient).Name
var _ *string = &new(cluster.ChangeSigningClient).NewKeys
var _ *int = &new(cluster.ChangeSigningClient).PerMinute
var _ *uint64 = &new(cluster.ChangeSigningClient).Replaces
var _ *[]string = &new(cluster.ChangeSigningClient).Rights
var _ *string = &new(cluster.ChangeSigningClient).Slot
var _ *time.Time = &new(cluster.ChangeSigningClient).Until
var _ *[]string = &new(cluster.ChangeSigningClient).Uses
var _ func(*cluster.ChangeSigningClient) string = (*cluster.ChangeSigningClient).Kind

const _ cluster.Code = cluster.Changed

var _ func(string) bool = cluster.ChangesSlot
var _ func(string) error = cluster.CheckAccountName
var _ func(string) error = cluster.CheckClusterName
var _ func(string) error = cluster.CheckFactorName
var _ func(string) error = cluster.CheckLabel
var _ func(string) error = cluster.CheckNodeName
var _ func(string) error = cluster.CheckPeerAddress
var _ func(cluster.Permission) error = cluster.CheckPermission
var _ func(cluster.Settings) error = cluster.CheckSettings
var _ func(cluster.SyncPolicy) error = cluster.CheckSync
var _ func(string) string = cluster.CheckValue
var _ *cluster.Checkpoint
var _ map[cluster.Checkpoint]bool
var _ *string = &new(cluster.Checkpoint).Hash
var _ *string = &new(cluster.Checkpoint).Node
var _ *uint64 = &new(cluster.Checkpoint).Seq
var _ *string = &new(cluster.Checkpoint).Signer
var _ *string = &new(cluster.Checkpoint).Statement
var _ *time.Time = &new(cluster.Checkpoint).Time
var _ *cluster.ClientCertificate
var _ *string = &new(cluster.ClientCertificate).By
var _ *time.Time = &new(cluster.ClientCertificate).Created
var _ *string = &new(cluster.ClientCertificate).Fingerprint
var _ *[]byte = &new(cluster.ClientCertificate).Issuer
var _ *string = &new(cluster.ClientCertificate).Name
var _ *time.Time = &new(cluster.ClientCertificate).NotAfter
var _ *string = &new(cluster.ClientCertificate).Subject
var _ *cluster.ClientContact
var _ map[cluster.ClientContact]bool
var _ *string = &new(cluster.ClientContact).Client
var _ *cluster.Contact = &new(cluster.ClientContact).Contact
var _ *time.Time = &new(cluster.ClientContact).Since
var _ *cluster.ClientCopy
var _ map[cluster.ClientCopy]bool
var _ *string = &new(cluster.ClientCopy).Address
var _ *string = &new(cluster.ClientCopy).Certificate
var _ *string = &new(cluster.ClientCopy).ID
var _ *string = &new(cluster.ClientCopy).Name
var _ *time.Time = &new(cluster.ClientCopy).Seen
var _ *bool = &new(cluster.ClientCopy).Stopped
var _ func(cluster.ClientCopy) error = cluster.ClientCopy.Check
var _ func() []string = cluster.ClientRights
var _ *cluster.Cluster
var _ func(*cluster.Cluster, context.Context, string, cluster.Request) cluster.Answer = (*cluster.Cluster).Answer
var _ func(*cluster.Cluster, context.Context, cluster.Command, cluster.Actor) (uint64, error) = (*cluster.Cluster).Apply
var _ func(*cluster.Cluster, context.Context, cluster.Command, cluster.Actor) error = (*cluster.Cluster).Ask
var _ func(*cluster.Cluster, context.Context) bool = (*cluster.Cluster).CatchUp
var _ func(*cluster.Cluster) error = (*cluster.Cluster).Close
var _ func(*cluster.Cluster, context.Context, string) error = (*cluster.Cluster).Compare
var _ func(*cluster.Cluster, context.Context, string, cluster.Position) error = (*cluster.Cluster).CompareAt
var _ func(*cluster.Cluster) error = (*cluster.Cluster).DiskError
var _ func(*cluster.Cluster, *cluster.ForceRule, cluster.Actor) error = (*cluster.Cluster).Force
var _ func(*cluster.Cluster) []cluster.Forged = (*cluster.Cluster).Forged
var _ func(*cluster.Cluster, string) error = (*cluster.Cluster).HandOver
var _ func(*cluster.Cluster) net_http.Handler = (*cluster.Cluster).Handler
var _ func(*cluster.Cluster, context.Context, string) (uint64, error) = (*cluster.Cluster).LastCommon
var _ func(*cluster.Cluster) cluster.Position = (*cluster.Cluster).Position
var _ func(*cluster.Cluster) (cluster.Reach, error) = (*cluster.Cluster).Reach
var _ func(*cluster.Cluster, context.Context) error = (*cluster.Cluster).Rejoin
var _ func(*cluster.Cluster) bool = (*cluster.Cluster).Rejoining
var _ func(*cluster.Cluster, cluster.Network, bool) error = (*cluster.Cluster).Start
var _ func(*cluster.Cluster) *cluster.State = (*cluster.Cluster).State
var _ func(*cluster.Cluster) cluster.Status = (*cluster.Cluster).Status
var _ func(*cluster.Cluster, cluster.Reach) = (*cluster.Cluster).VoteFrom
var _ func(*cluster.Cluster) (*cluster.State, <-chan struct{}) = (*cluster.Cluster).Watch

const _ cluster.Event = cluster.ClusterRestored

var _ *cluster.Code
var _ = (*int)(new(cluster.Code))
var _ func(cluster.Code) string = cluster.Code.Error
var _ *cluster.CodeFacts
var _ map[cluster.CodeFacts]bool
var _ *string = &new(cluster.CodeFacts).ClosedBy
var _ *bool = &new(cluster.CodeFacts).CodeRefused
var _ *time.Time = &new(cluster.CodeFacts).CodeSince
var _ *bool = &new(cluster.CodeFacts).Kept
var _ *bool = &new(cluster.CodeFacts).NoToken
var _ *time.Time = &new(cluster.CodeFacts).Opened
var _ *string = &new(cluster.CodeFacts).OpenedBy

const _ time.Duration = cluster.CodeLife

var _ *cluster.Command
var _ func(cluster.Command) string = cluster.Command.Kind
var _ *cluster.Comparer
var _ cluster.Comparer = interface {
	Compare(ctx context.Context, node string, own cluster.Position) (cluster.Comparison, error)
}(nil)
var _ func(cluster.Comparer, context.Context, string, cluster.Position) (cluster.Comparison, error) = cluster.Comparer.Compare
var _ *cluster.Comparison
var _ map[cluster.Comparison]bool
var _ *bool = &new(cluster.Comparison).Differs
var _ *string = &new(cluster.Comparison).Entry
var _ *string = &new(cluster.Comparison).Hash
var _ *uint64 = &new(cluster.Comparison).Index
var _ *cluster.Position = &new(cluster.Comparison).Position
var _ *uint64 = &new(cluster.Comparison).Seq
var _ *cluster.Config
var _ *string = &new(cluster.Config).Dir
var _ *func(step string) = &new(cluster.Config).Fault
var _ *time.Duration = &new(cluster.Config).Heartbeat
var _ *time.Duration = &new(cluster.Config).LeaderWait
var _ **log_slog.Logger = &new(cluster.Config).Log
var _ *bool = &new(cluster.Config).Member
var _ *int = &new(cluster.Config).Protocol
var _ *time.Duration = &new(cluster.Config).Silence
var _ *time.Duration = &new(cluster.Config).SnapshotEvery
var _ *func(place string, write func() error) error = &new(cluster.Config).Write
var _ *cluster.ConfirmCRL
var _ map[cluster.ConfirmCRL]bool
var _ *string = &new(cluster.ConfirmCRL).Generation
var _ *cluster.CRLRef = &new(cluster.ConfirmCRL).Of
var _ func(*cluster.ConfirmCRL) string = (*cluster.ConfirmCRL).Kind
var _ *cluster.ConfirmDeletions
var _ *[]string = &new(cluster.ConfirmDeletions).Keys
var _ *string = &new(cluster.ConfirmDeletions).Slot
var _ func(*cluster.ConfirmDeletions) string = (*cluster.ConfirmDeletions).Kind
var _ *cluster.ConfirmLoss
var _ *bool = &new(cluster.ConfirmLoss).Certificates
var _ *[]string = &new(cluster.ConfirmLoss).Keys
var _ *string = &new(cluster.ConfirmLoss).Reason
var _ *string = &new(cluster.ConfirmLoss).Slot
var _ func(*cluster.ConfirmLoss) string = (*cluster.ConfirmLoss).Kind

const _ cluster.Code = cluster.Conflict

var _ *cluster.ConnectNode
var _ map[cluster.ConnectNode]bool
var _ *cluster.NodeStatus = &new(cluster.ConnectNode).Status
var _ func(*cluster.ConnectNode) string = (*cluster.ConnectNode).Kind

const _ cluster.NodeStatus = cluster.Connected
const _ cluster.NodeStatus = cluster.Connecting

var _ *cluster.Contact
var _ map[cluster.Contact]bool
var _ *time.Time = &new(cluster.Contact).LastWrongPIN
var _ *time.Time = &new(cluster.Contact).Seen
var _ *time.Time = &new(cluster.Contact).Used
var _ *int = &new(cluster.Contact).WrongPINs
var _ func(cluster.Contact, cluster.Contact) cluster.Contact = cluster.Contact.Add
var _ *cluster.CopiedShare
var _ *[]byte = &new(cluster.CopiedShare).Sealed
var _ *string = &new(cluster.CopiedShare).Slot
var _ *string = &new(cluster.CopiedShare).Split
var _ *cluster.Copies
var _ func(cluster.Copies, string, cluster.Held) []string = cluster.Copies.Others
var _ func(cluster.Copies) []string = cluster.Copies.Unusable
var _ func(cluster.Copies, string, string) bool = cluster.Copies.Usable

const _ time.Duration = cluster.CopyLife

var _ *cluster.CreateAPIToken
var _ *string = &new(cluster.CreateAPIToken).Account
var _ *time.Time = &new(cluster.CreateAPIToken).Expires
var _ *string = &new(cluster.CreateAPIToken).Hash
var _ *string = &new(cluster.CreateAPIToken).ID
var _ *[]cluster.RoleGrant = &new(cluster.CreateAPIToken).Roles
var _ func(*cluster.CreateAPIToken) string = (*cluster.CreateAPIToken).Kind
var _ *cluster.CreateCluster
var _ *string = &new(cluster.CreateCluster).ID
var _ *string = &new(cluster.CreateCluster).Name
var _ *cluster.Node = &new(cluster.CreateCluster).Node
var _ *[]byte = &new(cluster.CreateCluster).Owner
var _ func(*cluster.CreateCluster) string = (*cluster.CreateCluster).Kind
var _ *cluster.Credential
var _ = (*string)(new(cluster.Credential))
var _ *cluster.CredentialRule
var _ *cluster.Fate = &new(cluster.CredentialRule).Fate
var _ *string = &new(cluster.CredentialRule).Why
var _ func() []cluster.Credential = cluster.Credentials

const _ = cluster.CryptoOfficer
const _ = cluster.CryptoUser

var _ *cluster.Custodian
var _ *[]cluster.CustodianCard = &new(cluster.Custodian).Cards
var _ *map[string]cluster.CarriedKey = &new(cluster.Custodian).Carried
var _ *time.Time = &new(cluster.Custodian).Changed
var _ *time.Time = &new(cluster.Custodian).Created
var _ *string = &new(cluster.Custodian).Key
var _ *[]byte = &new(cluster.Custodian).Public
var _ *string = &new(cluster.Custodian).Sealed
var _ func(cluster.Custodian) bool = cluster.Custodian.HasPassphrase
var _ *cluster.CustodianCard
var _ *time.Time = &new(cluster.CustodianCard).Added
var _ *[]byte = &new(cluster.CustodianCard).Point
var _ *bool = &new(cluster.CustodianCard).Software
var _ func(cluster.CustodianCard) string = cluster.CustodianCard.Check
var _ *cluster.Datum
var _ map[cluster.Datum]bool
var _ *string = &new(cluster.Datum).Application
var _ *string = &new(cluster.Datum).Digest
var _ *string = &new(cluster.Datum).Label
var _ *string = &new(cluster.Datum).ObjectID
var _ *string = &new(cluster.Datum).Obstacle
var _ *int = &new(cluster.Datum).Size
var _ *string = &new(cluster.Datum).Subject

const _ = cluster.DeliverFile
const _ = cluster.DeliverNone
const _ = cluster.DeliverStdin

var _ *cluster.Delivery
var _ map[cluster.Delivery]bool
var _ *string = &new(cluster.Delivery).Group
var _ *string = &new(cluster.Delivery).Kind
var _ *bool = &new(cluster.Delivery).Manual
var _ *string = &new(cluster.Delivery).Mode
var _ *string = &new(cluster.Delivery).Owner
var _ func(cluster.Delivery) bool = cluster.Delivery.Delivers

const _ cluster.Code = cluster.Denied

var _ *cluster.Destination
var _ map[cluster.Destination]bool
var _ *string = &new(cluster.Destination).Address
var _ *string = &new(cluster.Destination).HostKey
var _ *string = &new(cluster.Destination).Issuers
var _ *string = &new(cluster.Destination).Name
var _ *string = &new(cluster.Destination).PublicKey
var _ *string = &new(cluster.Destination).Region
var _ *cluster.Saved = &new(cluster.Destination).Saved
var _ *string = &new(cluster.Destination).Secret
var _ *cluster.DestroyKey
var _ map[cluster.DestroyKey]bool
var _ *string = &new(cluster.DestroyKey).Key
var _ *string = &new(cluster.DestroyKey).Label
var _ *string = &new(cluster.DestroyKey).Reason
var _ *string = &new(cluster.DestroyKey).Slot
var _ func(*cluster.DestroyKey) string = (*cluster.DestroyKey).Kind
var _ *cluster.Destroyed
var _ map[cluster.Destroyed]bool
var _ *string = &new(cluster.Destroyed).Problem
var _ *time.Time = &new(cluster.Destroyed).Time
var _ *cluster.Destruction
var _ *string = &new(cluster.Destruction).By
var _ *time.Time = &new(cluster.Destruction).DeletedAt
var _ *string = &new(cluster.Destruction).DeletedOn
var _ *cluster.Ender = &new(cluster.Destruction).EndedBy
var _ *cluster.Held = &new(cluster.Destruction).Key
var _ *map[string]cluster.Destroyed = &new(cluster.Destruction).Nodes
var _ *string = &new(cluster.Destruction).Reason
var _ *string = &new(cluster.Destruction).Slot
var _ *time.Time = &new(cluster.Destruction).Time
var _ func(cluster.Destruction) cluster.Ender = cluster.Destruction.Ender
var _ func(cluster.Destruction) string = cluster.Destruction.Name
var _ func(cluster.Destruction) int = cluster.Destruction.Open
var _ func(cluster.Destruction) bool = cluster.Destruction.Untouched
var _ *cluster_link.DialError = new(cluster.DialError)
var _ *cluster.DismissItem
var _ *string = &new(cluster.DismissItem).Item
var _ *[]string = &new(cluster.DismissItem).Keys
var _ *string = &new(cluster.DismissItem).Reason
var _ *string = &new(cluster.DismissItem).Slot
var _ func(*cluster.DismissItem) string = (*cluster.DismissItem).Kind
var _ *cluster.Dismissal
var _ map[cluster.Dismissal]bool
var _ *string = &new(cluster.Dismissal).By
var _ *string = &new(cluster.Dismissal).Item
var _ *int = &new(cluster.Dismissal).Keys
var _ *string = &new(cluster.Dismissal).Reason
var _ *string = &new(cluster.Dismissal).Slot
var _ *time.Time = &new(cluster.Dismissal).Time
var _ *cluster.Domain
var _ *string = &new(cluster.Domain).By
var _ *time.Time = &new(cluster.Domain).Created
var _ *string = &new(cluster.Domain).ID
var _ *string = &new(cluster.Domain).Node
var _ *cluster.SealedDomain = &new(cluster.Domain).Sealed
var _ func(cluster.Domain) string = cluster.Domain.Check
var _ func(cluster.Domain) bool = cluster.Domain.HasSpare
var _ func(cluster.Domain) time.Time = cluster.Domain.OfferedUntil
var _ func(cluster.Domain, cluster.Backup) bool = cluster.Domain.Opens

const _ time.Duration = cluster.DomainOffer
const _ = cluster.Done
const _ = cluster.DoubtTrait
const _ cluster.SeatState = cluster.Down

var _ *cluster.Drill
var _ map[cluster.Drill]bool
var _ *int = &new(cluster.Drill).Absent
var _ *string = &new(cluster.Drill).Backup
var _ *string = &new(cluster.Drill).By
var _ *int = &new(cluster.Drill).Excused
var _ *int = &new(cluster.Drill).Failed
var _ *string = &new(cluster.Drill).From
var _ *string = &new(cluster.Drill).ID
var _ *bool = &new(cluster.Drill).KeysOnly
var _ *time.Time = &new(cluster.Drill).Made
var _ *string = &new(cluster.Drill).Node
var _ *int = &new(cluster.Drill).OpenedOnly
var _ *string = &new(cluster.Drill).Opens
var _ *bool = &new(cluster.Drill).Partial
var _ *int = &new(cluster.Drill).Proved
var _ *time.Time = &new(cluster.Drill).Time
var _ func(cluster.Drill) bool = cluster.Drill.Good
var _ func(cluster.Drill) bool = cluster.Drill.Passed
var _ *cluster.DrillFailure
var _ *map[string]cluster.DrilledBackups = &new(cluster.DrillFailure).Nodes
var _ *cluster.DrilledBackups
var _ map[cluster.DrilledBackups]bool
var _ *uint64 = &new(cluster.DrilledBackups).Failed
var _ *uint64 = &new(cluster.DrilledBackups).Verified
var _ func(cluster.DrilledBackups) bool = cluster.DrilledBackups.Repaired
var _ *cluster.DropEscrowed
var _ map[cluster.DropEscrowed]bool
var _ *string = &new(cluster.DropEscrowed).Key
var _ *string = &new(cluster.DropEscrowed).Label
var _ func(*cluster.DropEscrowed) string = (*cluster.DropEscrowed).Kind
var _ *cluster.EarlierKey
var _ *[]cluster.BackupCard = &new(cluster.EarlierKey).Cards
var _ *string = &new(cluster.EarlierKey).Code
var _ *int = &new(cluster.EarlierKey).Need
var _ *string = &new(cluster.EarlierKey).Opens
var _ *cluster.Edge
var _ map[cluster.Edge]bool
var _ *string = &new(cluster.Edge).By
var _ *string = &new(cluster.Edge).Node
var _ *time.Time = &new(cluster.Edge).Removed
var _ *time.Time = &new(cluster.Edge).Since
var _ func(cluster.Edge) bool = cluster.Edge.Holds

const _ = cluster.Encryptions

var _ *cluster.EndAct
var _ map[cluster.EndAct]bool
var _ *string = &new(cluster.EndAct).Detail
var _ *string = &new(cluster.EndAct).ID
var _ *string = &new(cluster.EndAct).Key
var _ *string = &new(cluster.EndAct).Result
var _ func(*cluster.EndAct) string = (*cluster.EndAct).Kind
var _ *cluster.EndSessions
var _ map[cluster.EndSessions]bool
var _ *string = &new(cluster.EndSessions).Name
var _ func(*cluster.EndSessions) string = (*cluster.EndSessions).Kind

const _ cluster.Ender = cluster.EndedByAPIToken
const _ cluster.Ender = cluster.EndedByClient
const _ cluster.Ender = cluster.EndedByDeletion
const _ cluster.Ender = cluster.EndedByFailure
const _ cluster.Ender = cluster.EndedByLoss
const _ cluster.Ender = cluster.EndedByPerson

var _ *cluster.Ender
var _ = (*string)(new(cluster.Ender))
var _ func(cluster.Ender) bool = cluster.Ender.Confirmed

const _ cluster.Fate = cluster.Ends

var _ *cluster.EnrollClient
var _ map[cluster.EnrollClient]bool
var _ *string = &new(cluster.EnrollClient).Address
var _ *cluster.MachineCertificate = &new(cluster.EnrollClient).Certificate
var _ *string = &new(cluster.EnrollClient).Code
var _ *string = &new(cluster.EnrollClient).Machine
var _ *string = &new(cluster.EnrollClient).Name
var _ *string = &new(cluster.EnrollClient).PIN
var _ func(*cluster.EnrollClient) string = (*cluster.EnrollClient).Kind
var _ *cluster.EnrollmentCode
var _ map[cluster.EnrollmentCode]bool
var _ *string = &new(cluster.EnrollmentCode).By
var _ *string = &new(cluster.EnrollmentCode).Hash
var _ *time.Time = &new(cluster.EnrollmentCode).Until
var _ *bool = &new(cluster.EnrollmentCode).Used
var _ func(cluster.EnrollmentCode, time.Time) bool = cluster.EnrollmentCode.Works

const _ cluster.Credential = cluster.EnrollmentCodes
const _ cluster.Credential = cluster.Enrollments

var _ *cluster.Entry
var _ map[cluster.Entry]bool
var _ *string = &new(cluster.Entry).Act
var _ *string = &new(cluster.Entry).ActID
var _ *cluster.Actor = &new(cluster.Entry).Actor
var _ *string = &new(cluster.Entry).Alert
var _ *string = &new(cluster.Entry).Detail
var _ *string = &new(cluster.Entry).Hash
var _ *cluster.List[string] = &new(cluster.Entry).Keys
var _ *string = &new(cluster.Entry).Node
var _ *string = &new(cluster.Entry).Object
var _ *string = &new(cluster.Entry).Reason
var _ *string = &new(cluster.Entry).Related
var _ *string = &new(cluster.Entry).Result
var _ *cluster.Scope = &new(cluster.Entry).Scope
var _ *bool = &new(cluster.Entry).Scoped
var _ *uint64 = &new(cluster.Entry).Seq
var _ *cluster.List[string] = &new(cluster.Entry).Slots
var _ *time.Time = &new(cluster.Entry).Time
var _ *string = &new(cluster.Entry).Values
var _ func(cluster.Entry, string) string = cluster.Entry.Chained
var _ *error = &cluster.ErrApart
var _ *error = &cluster.ErrDiverged
var _ *cluster.Error
var _ map[cluster.Error]bool
var _ *string = &new(cluster.Error).Approval
var _ *cluster.Code = &new(cluster.Error).Code
var _ *string = &new(cluster.Error).Loss
var _ *string = &new(cluster.Error).Message
var _ *string = &new(cluster.Error).Reason
var _ *string = &new(cluster.Error).Values
var _ func(*cluster.Error) string = (*cluster.Error).Error
var _ func(*cluster.Error) error = (*cluster.Error).Unwrap
var _ *cluster.Escrow
var _ *string = &new(cluster.Escrow).Default
var _ *map[string]cluster.Escrowed = &new(cluster.Escrow).Keys
var _ *map[string]cluster.MasterKey = &new(cluster.Escrow).Masters
var _ *map[string]cluster.Escrowed = &new(cluster.Escrow).Replacements
var _ func(cluster.Escrow) string = cluster.Escrow.ActiveMaster
var _ func(cluster.Escrow) bool = cluster.Escrow.IsZero
var _ func(cluster.Escrow, string) []string = cluster.Escrow.Needing
var _ *cluster.EscrowCheck
var _ map[cluster.EscrowCheck]bool
var _ *string = &new(cluster.EscrowCheck).Problem
var _ *time.Time = &new(cluster.EscrowCheck).Time

const _ cluster.EscrowVerdict = cluster.EscrowFailed

var _ *cluster.EscrowResult
var _ map[cluster.EscrowResult]bool
var _ *string = &new(cluster.EscrowResult).Copy
var _ *string = &new(cluster.EscrowResult).Key
var _ *string = &new(cluster.EscrowResult).Problem

const _ cluster.EscrowVerdict = cluster.EscrowSelfVerified
const _ cluster.EscrowVerdict = cluster.EscrowUnverified

var _ *cluster.EscrowVerdict
var _ = (*string)(new(cluster.EscrowVerdict))
var _ func(cluster.EscrowVerdict) bool = cluster.EscrowVerdict.Good

const _ cluster.EscrowVerdict = cluster.EscrowVerified

var _ *cluster.Escrowed
var _ *string = &new(cluster.Escrowed).By
var _ *map[string]cluster.EscrowCheck = &new(cluster.Escrowed).Checks
var _ *string = &new(cluster.Escrowed).Label
var _ *int = &new(cluster.Escrowed).Level
var _ *string = &new(cluster.Escrowed).Master
var _ *string = &new(cluster.Escrowed).Node
var _ *string = &new(cluster.Escrowed).SHA256
var _ *string = &new(cluster.Escrowed).Slot
var _ *time.Time = &new(cluster.Escrowed).Time
var _ *string = &new(cluster.Escrowed).Type
var _ *string = &new(cluster.Escrowed).Use
var _ *[]byte = &new(cluster.Escrowed).Wrapped
var _ func(cluster.Escrowed) bool = cluster.Escrowed.Confirmed
var _ func(cluster.Escrowed) string = cluster.Escrowed.Digest
var _ *cluster.Event
var _ = (*string)(new(cluster.Event))
var _ func() []cluster.Event = cluster.Events

const _ cluster.Code = cluster.Expired

var _ *cluster.ExtendLease
var _ map[cluster.ExtendLease]bool
var _ *string = &new(cluster.ExtendLease).ID
var _ func(*cluster.ExtendLease) string = (*cluster.ExtendLease).Kind

const _ = cluster.FactorCertificate
const _ = cluster.FactorPasskey
const _ = cluster.FactorTOTP

var _ *cluster.Factors
var _ *[]cluster.ClientCertificate = &new(cluster.Factors).Certificates
var _ *[]cluster.Passkey = &new(cluster.Factors).Passkeys
var _ *cluster.TOTP = &new(cluster.Factors).TOTP

const _ = cluster.Failed

var _ *cluster.Fate
var _ = (*string)(new(cluster.Fate))
var _ func(context.Context, string) (string, error) = cluster.FetchFingerprint
var _ func(bool) int = cluster.FewestCustodians
var _ func(error) string = cluster.FieldOf
var _ func([]byte) string = cluster.Fingerprint
var _ *cluster.FingerprintError
var _ map[cluster.FingerprintError]bool
var _ *string = &new(cluster.FingerprintError).Address
var _ *string = &new(cluster.FingerprintError).Got
var _ *string = &new(cluster.FingerprintError).Want
var _ func(*cluster.FingerprintError) string = (*cluster.FingerprintError).Error
var _ *cluster.FinishRestore
var _ map[cluster.FinishRestore]bool
var _ func(*cluster.FinishRestore) string = (*cluster.FinishRestore).Kind
var _ *cluster.FollowDeletion
var _ map[cluster.FollowDeletion]bool
var _ *string = &new(cluster.FollowDeletion).Key
var _ *string = &new(cluster.FollowDeletion).Missed
var _ *string = &new(cluster.FollowDeletion).Problem
var _ *string = &new(cluster.FollowDeletion).Slot
var _ func(*cluster.FollowDeletion) string = (*cluster.FollowDeletion).Kind
var _ *cluster.ForceRule
var _ *[]cluster.Vote = &new(cluster.ForceRule).Agreed
var _ *string = &new(cluster.ForceRule).Generation
var _ func(*cluster.ForceRule) string = (*cluster.ForceRule).Kind
var _ *cluster.Forced
var _ *[]string = &new(cluster.Forced).Agreed
var _ *string = &new(cluster.Forced).By
var _ *string = &new(cluster.Forced).Generation
var _ *uint64 = &new(cluster.Forced).Index
var _ *[]cluster.Left = &new(cluster.Forced).Left
var _ *string = &new(cluster.Forced).Node
var _ *time.Time = &new(cluster.Forced).Time

const _ cluster.Event = cluster.ForcedRecovery

var _ *cluster.Forged
var _ *cluster.Actor = &new(cluster.Forged).Actor
var _ *[]string = &new(cluster.Forged).Changed
var _ *uint64 = &new(cluster.Forged).Index
var _ *string = &new(cluster.Forged).Kind
var _ *time.Time = &new(cluster.Forged).Time
var _ *cluster.ForgetDestroyed
var _ map[cluster.ForgetDestroyed]bool
var _ *time.Time = &new(cluster.ForgetDestroyed).Before
var _ func(*cluster.ForgetDestroyed) string = (*cluster.ForgetDestroyed).Kind
var _ *cluster.ForgetSlot
var _ map[cluster.ForgetSlot]bool
var _ *string = &new(cluster.ForgetSlot).Slot
var _ func(*cluster.ForgetSlot) string = (*cluster.ForgetSlot).Kind
var _ *cluster.Former
var _ *map[string]cluster.FormerKey = &new(cluster.Former).Keys
var _ *[]cluster.FormerToken = &new(cluster.Former).Tokens
var _ func(cluster.Former) bool = cluster.Former.IsZero
var _ *cluster.FormerKey
var _ map[cluster.FormerKey]bool
var _ *bool = &new(cluster.FormerKey).Deleted
var _ *string = &new(cluster.FormerKey).Label
var _ *string = &new(cluster.FormerKey).Use
var _ *cluster.FormerToken
var _ map[cluster.FormerToken]bool
var _ *bool = &new(cluster.FormerToken).Adopted
var _ *bool = &new(cluster.FormerToken).Kept
var _ *int = &new(cluster.FormerToken).Keys
var _ *int = &new(cluster.FormerToken).Level
var _ *bool = &new(cluster.FormerToken).Listed
var _ *string = &new(cluster.FormerToken).Mode
var _ *string = &new(cluster.FormerToken).Module
var _ *string = &new(cluster.FormerToken).Node
var _ *string = &new(cluster.FormerToken).Serial
var _ *time.Time = &new(cluster.FormerToken).Time
var _ *bool = &new(cluster.FormerToken).Waited

const _ = cluster.ForwardPath

var _ *cluster.Forwarder
var _ cluster.Forwarder = interface {
	Forward(ctx context.Context, node string, r cluster.Request) (cluster.Answer, error)
}(nil)
var _ func(cluster.Forwarder, context.Context, string, cluster.Request) (cluster.Answer, error) = cluster.Forwarder.Forward
var _ *cluster.FoundKey
var _ map[cluster.FoundKey]bool
var _ *string = &new(cluster.FoundKey).Fingerprint
var _ *string = &new(cluster.FoundKey).Label
var _ *cluster.LatestCopy = &new(cluster.FoundKey).Latest
var _ *string = &new(cluster.FoundKey).Slot
var _ *string = &new(cluster.FoundKey).Stored
var _ *bool = &new(cluster.FoundKey).Uploaded
var _ *cluster.FreezeKey
var _ *string = &new(cluster.FreezeKey).Act
var _ *string = &new(cluster.FreezeKey).Key
var _ *[]string = &new(cluster.FreezeKey).Nodes
var _ *string = &new(cluster.FreezeKey).Slot
var _ func(*cluster.FreezeKey) string = (*cluster.FreezeKey).Kind

const _ time.Duration = cluster.FreezeWithin

var _ *cluster.FromBackup
var _ *[]string = &new(cluster.FromBackup).Destroyed
var _ *bool = &new(cluster.FromBackup).Escrow
var _ *string = &new(cluster.FromBackup).ID
var _ *int = &new(cluster.FromBackup).Level
var _ *time.Time = &new(cluster.FromBackup).Made
var _ *string = &new(cluster.FromBackup).Node
var _ *map[string]string = &new(cluster.FromBackup).Uses

const _ cluster.Code = cluster.Full
const _ = cluster.Generated

var _ *cluster.Given
var _ map[cluster.Given]bool
var _ *string = &new(cluster.Given).By
var _ *time.Time = &new(cluster.Given).Replaced
var _ *time.Time = &new(cluster.Given).Time
var _ *cluster.Gone
var _ map[cluster.Gone]bool
var _ *time.Time = &new(cluster.Gone).At
var _ *bool = &new(cluster.Gone).Confirmed
var _ *time.Time = &new(cluster.Gone).Due
var _ *cluster.Held = &new(cluster.Gone).Key
var _ *bool = &new(cluster.Gone).Loss
var _ *bool = &new(cluster.Gone).Postponed
var _ *cluster.GoneDatum
var _ map[cluster.GoneDatum]bool
var _ *time.Time = &new(cluster.GoneDatum).At
var _ *string = &new(cluster.GoneDatum).Digest
var _ *cluster.HandOverCard
var _ *string = &new(cluster.HandOverCard).Account
var _ *string = &new(cluster.HandOverCard).From
var _ *string = &new(cluster.HandOverCard).Holder
var _ *[]byte = &new(cluster.HandOverCard).Point
var _ *bool = &new(cluster.HandOverCard).Software
var _ func(*cluster.HandOverCard) string = (*cluster.HandOverCard).Kind
var _ func(string) (string, error) = cluster.HashCode
var _ *cluster.Held
var _ map[cluster.Held]bool
var _ *cluster.Certs = &new(cluster.Held).Astray
var _ *bool = &new(cluster.Held).Born
var _ *int = &new(cluster.Held).Certificates
var _ *cluster.Certs = &new(cluster.Held).Certs
var _ *cluster.Certs = &new(cluster.Held).CertsGone
var _ *time.Time = &new(cluster.Held).CertsSince
var _ *string = &new(cluster.Held).Class
var _ = &new(cluster.Held).Entry
var _ *int = &new(cluster.Held).Extra
var _ *bool = &new(cluster.Held).Extractable
var _ *string = &new(cluster.Held).Fingerprint
var _ *cluster.Certs = &new(cluster.Held).FromClients
var _ *string = &new(cluster.Held).ID
var _ *string = &new(cluster.Held).Label
var _ *string = &new(cluster.Held).Obstacle
var _ *bool = &new(cluster.Held).Protected
var _ *time.Time = &new(cluster.Held).ProtectedSince
var _ *bool = &new(cluster.Held).Sensitive
var _ *time.Time = &new(cluster.Held).Since
var _ *string = &new(cluster.Held).Stored
var _ *time.Time = &new(cluster.Held).StoredSince
var _ *cluster.List[cluster.CertificateSummary] = &new(cluster.Held).Summaries
var _ *string = &new(cluster.Held).Traits
var _ *string = &new(cluster.Held).Type
var _ *string = &new(cluster.Held).Use
var _ func(cluster.Held, cluster.Held) bool = cluster.Held.Behind
var _ func(cluster.Held) (int, bool) = cluster.Held.Doubt
var _ func(cluster.Held) bool = cluster.Held.Identified
var _ func(cluster.Held, cluster.Held) bool = cluster.Held.LabelClashes
var _ func(cluster.Held, cluster.Held) bool = cluster.Held.LacksCerts
var _ func(cluster.Held) bool = cluster.Held.MayShareLabel
var _ func(cluster.Held) time.Time = cluster.Held.Touched
var _ func() []string = cluster.HeldKinds

const _ = cluster.HistoryPath

var _ *cluster.ImportCRL
var _ *string = &new(cluster.ImportCRL).Act
var _ *[]cluster.Revocation = &new(cluster.ImportCRL).Changes
var _ *[]cluster.Revocation = &new(cluster.ImportCRL).Entries
var _ *string = &new(cluster.ImportCRL).Highest
var _ *cluster.SignedCRL = &new(cluster.ImportCRL).List
var _ *cluster.CRLRef = &new(cluster.ImportCRL).Of
var _ *int = &new(cluster.ImportCRL).Staged
var _ func(cluster.ImportCRL, *cluster.State) []cluster.Command = cluster.ImportCRL.InParts
var _ func(*cluster.ImportCRL) string = (*cluster.ImportCRL).Kind
var _ func(*cluster.ImportCRL, *cluster.State, uint64, time.Time) (cluster.CRL, error) = (*cluster.ImportCRL).Merged
var _ *cluster.Info
var _ *time.Time = &new(cluster.Info).Created
var _ *[][]byte = &new(cluster.Info).Former
var _ *string = &new(cluster.Info).Generation
var _ *string = &new(cluster.Info).ID
var _ *string = &new(cluster.Info).Name
var _ *[]byte = &new(cluster.Info).Next
var _ *[]byte = &new(cluster.Info).Owner

const _ cluster.NodeStatus = cluster.Initializing

var _ func(string) cluster.Inspection = cluster.Inspect
var _ *cluster.Inspection
var _ *cluster.BadFile = &new(cluster.Inspection).Log
var _ *[]cluster.BadFile = &new(cluster.Inspection).Lost
var _ *cluster.BadFile = &new(cluster.Inspection).Mark
var _ *bool = &new(cluster.Inspection).Rejoining
var _ *[]cluster.BadFile = &new(cluster.Inspection).Spare

const _ cluster.Code = cluster.Internal
const _ cluster.Code = cluster.Invalid

var _ *cluster.Inventory
var _ *map[string]time.Time = &new(cluster.Inventory).Bared
var _ *map[string]cluster.Pending = &new(cluster.Inventory).Baring
var _ *map[string]cluster.Datum = &new(cluster.Inventory).Data
var _ *map[string]cluster.GoneDatum = &new(cluster.Inventory).DataGone
var _ *string = &new(cluster.Inventory).DataProblem
var _ *map[string]time.Time = &new(cluster.Inventory).Ending
var _ *map[string]uint64 = &new(cluster.Inventory).Freezing
var _ *map[string]cluster.Gone = &new(cluster.Inventory).Gone
var _ *map[string]bool = &new(cluster.Inventory).Kept
var _ *cluster.Objects = &new(cluster.Inventory).Keyless
var _ *map[string]cluster.Held = &new(cluster.Inventory).Keys
var _ *string = &new(cluster.Inventory).Left
var _ *int = &new(cluster.Inventory).Loose
var _ *map[string]cluster.CertificateOrder = &new(cluster.Inventory).Orders
var _ *map[string]time.Time = &new(cluster.Inventory).Released
var _ *map[string]string = &new(cluster.Inventory).Removing
var _ *time.Time = &new(cluster.Inventory).Reported
var _ func(cluster.Inventory) bool = cluster.Inventory.Full
var _ func(cluster.Inventory, string) []string = cluster.Inventory.Loses
var _ func(cluster.Inventory, bool) cluster.Objects = cluster.Inventory.Objects
var _ func(cluster.Inventory) map[string]time.Time = cluster.Inventory.Unconfirmed

const _ cluster.Credential = cluster.Invitations

var _ *cluster.Invite
var _ map[cluster.Invite]bool
var _ *string = &new(cluster.Invite).By
var _ *time.Time = &new(cluster.Invite).Created
var _ *time.Time = &new(cluster.Invite).Expires
var _ *string = &new(cluster.Invite).Hash
var _ *string = &new(cluster.Invite).Node
var _ *string = &new(cluster.Invite).Used
var _ *cluster.IssueClientCode
var _ map[cluster.IssueClientCode]bool
var _ *string = &new(cluster.IssueClientCode).Code
var _ *string = &new(cluster.IssueClientCode).Name
var _ *uint64 = &new(cluster.IssueClientCode).Replaces
var _ *string = &new(cluster.IssueClientCode).Slot
var _ func(*cluster.IssueClientCode) string = (*cluster.IssueClientCode).Kind
var _ *cluster.IssuedCertificate
var _ map[cluster.IssuedCertificate]bool
var _ *bool = &new(cluster.IssuedCertificate).CA
var _ *string = &new(cluster.IssuedCertificate).Issuer
var _ *string = &new(cluster.IssuedCertificate).Key
var _ *string = &new(cluster.IssuedCertificate).Serial
var _ *string = &new(cluster.IssuedCertificate).Slot
var _ *string = &new(cluster.IssuedCertificate).Subject
var _ *time.Time = &new(cluster.IssuedCertificate).Time
var _ *time.Time = &new(cluster.IssuedCertificate).Until

const _ = cluster.ItemAccounts
const _ = cluster.ItemBackup
const _ = cluster.ItemCRLs
const _ = cluster.ItemCards
const _ = cluster.ItemChanges
const _ = cluster.ItemClients
const _ = cluster.ItemCode
const _ = cluster.ItemDestinations
const _ = cluster.ItemKeys
const _ = cluster.ItemModules
const _ = cluster.ItemNodes
const _ = cluster.ItemOwner
const _ = cluster.ItemPeople
const _ = cluster.ItemProtection
const _ = cluster.ItemRecipients
const _ = cluster.ItemSlots

var _ func(string, string) (*net_http.Client, error) = cluster.JoinClient
var _ *cluster.KeepCertificate
var _ *cluster.CertificateRecord = &new(cluster.KeepCertificate).Record
var _ func(*cluster.KeepCertificate) string = (*cluster.KeepCertificate).Kind
var _ *cluster.KeepKeys
var _ *[]string = &new(cluster.KeepKeys).Keys
var _ *string = &new(cluster.KeepKeys).Slot
var _ func(*cluster.KeepKeys) string = (*cluster.KeepKeys).Kind

const _ = cluster.KeptCurrent
const _ = cluster.KeptEarlier
const _ = cluster.KeptIssued
const _ = cluster.KeptLatest
const _ = cluster.KeptPurpose
const _ = cluster.KeptRemoved
const _ = cluster.KeptRequest

var _ *cluster.KeyChange
var _ map[cluster.KeyChange]bool
var _ *string = &new(cluster.KeyChange).Key
var _ *cluster.KeyNames = &new(cluster.KeyChange).Names
var _ *string = &new(cluster.KeyChange).Use
var _ func() []string = cluster.KeyFamilies
var _ func(*crypto_x509.Certificate) string = cluster.KeyHash
var _ func() []string = cluster.KeyKinds
var _ *cluster.KeyLoss
var _ map[cluster.KeyLoss]bool
var _ *string = &new(cluster.KeyLoss).Name
var _ *bool = &new(cluster.KeyLoss).Restorable
var _ *string = &new(cluster.KeyLoss).Slot
var _ *cluster.KeyMarkID
var _ = (*[12]byte)(new(cluster.KeyMarkID))
var _ func(cluster.KeyMarkID, []byte) (int, bool) = cluster.KeyMarkID.Find

const _ = cluster.KeyMarkSize

var _ *cluster.KeyNames
var _ map[cluster.KeyNames]bool
var _ *string = &new(cluster.KeyNames).ID
var _ *string = &new(cluster.KeyNames).Label
var _ *cluster.LatestCopy
var _ map[cluster.LatestCopy]bool
var _ *string = &new(cluster.LatestCopy).Backup
var _ *string = &new(cluster.LatestCopy).Editions
var _ *string = &new(cluster.LatestCopy).ID
var _ *string = &new(cluster.LatestCopy).Node
var _ *bool = &new(cluster.LatestCopy).Outdated
var _ *bool = &new(cluster.LatestCopy).Secret
var _ *cluster.Lease
var _ map[cluster.Lease]bool
var _ **cluster.Actor = &new(cluster.Lease).Before
var _ *cluster.Actor = &new(cluster.Lease).Holder
var _ *string = &new(cluster.Lease).ID
var _ *string = &new(cluster.Lease).Node
var _ *time.Time = &new(cluster.Lease).Since
var _ *string = &new(cluster.Lease).TakenFrom
var _ *time.Time = &new(cluster.Lease).Until
var _ func(cluster.Lease, time.Time) bool = cluster.Lease.Held
var _ func(cluster.Lease, cluster.Actor, string) bool = cluster.Lease.HeldBy
var _ func(cluster.Lease) string = cluster.Lease.Who

const _ time.Duration = cluster.LeaseTime

var _ *cluster.LeaveSlot
var _ map[cluster.LeaveSlot]bool
var _ *string = &new(cluster.LeaveSlot).Serial
var _ *string = &new(cluster.LeaveSlot).Slot
var _ func(*cluster.LeaveSlot) string = (*cluster.LeaveSlot).Kind
var _ *cluster.Left
var _ *int = &new(cluster.Left).Alone
var _ *[]string = &new(cluster.Left).Keys
var _ *string = &new(cluster.Left).Node

const _ = cluster.LevelCertified
const _ = cluster.LevelHighest
const _ = cluster.LevelSoftware

var _ *cluster.Link
var _ map[cluster.Link]bool
var _ **cluster_link.Link = &new(cluster.Link).Link
var _ func(cluster.Link) *net_http.Client = cluster.Link.Client
var _ func(cluster.Link) error = cluster.Link.Close
var _ func(cluster.Link, context.Context, string) error = cluster.Link.Gone
var _ func(cluster.Link, string) int = cluster.Link.Outdated
var _ func(cluster.Link, context.Context, string, string, string) (cluster_link.Probed, error) = cluster.Link.Probe
var _ func(cluster.Link) = cluster.Link.Recheck
var _ func(cluster.Link) = cluster.Link.Renew
var _ func(cluster.Link, net.Listener, net_http.Handler, net_http.Handler) error = cluster.Link.Serve
var _ func(cluster.Link) *net_http.Client = cluster.Link.Stranger
var _ func(cluster.Link) cluster_link.Transport = cluster.Link.Transport
var _ func(cluster.Link) int = cluster.Link.Watchers
var _ func(*cluster.Link, context.Context, string, cluster.Position) (cluster.Comparison, error) = (*cluster.Link).Compare
var _ func(*cluster.Link, context.Context, string, cluster.Request) (cluster.Answer, error) = (*cluster.Link).Forward
var _ func(*cluster.Link, context.Context, string) (cluster.Silence, error) = (*cluster.Link).Silence
var _ *cluster_link.Config = new(cluster.LinkConfig)
var _ *cluster.List[string]
var _ map[cluster.List[string]]bool
var _ func(cluster.List[string]) []string = cluster.List[string].Items
var _ func(cluster.List[string]) ([]byte, error) = cluster.List[string].MarshalJSON
var _ func(*cluster.List[string], []byte) error = (*cluster.List[string]).UnmarshalJSON
var _ func(...string) cluster.List[string] = cluster.ListOf[string]
var _ *cluster.Lock
var _ map[cluster.Lock]bool
var _ *string = &new(cluster.Lock).Node
var _ *time.Time = &new(cluster.Lock).Since
var _ *int = &new(cluster.Lock).Tries
var _ *time.Time = &new(cluster.Lock).Until
var _ func([]byte) string = cluster.LockID
var _ func(error) string = cluster.LossID
var _ *cluster.LostKey
var _ map[cluster.LostKey]bool
var _ *bool = &new(cluster.LostKey).Bound
var _ *bool = &new(cluster.LostKey).Dismissed
var _ *string = &new(cluster.LostKey).Label
var _ *cluster.LatestCopy = &new(cluster.LostKey).Latest
var _ *string = &new(cluster.LostKey).Stored
var _ *bool = &new(cluster.LostKey).Uploaded
var _ *string = &new(cluster.LostKey).Use
var _ *cluster.LostOutbound
var _ map[cluster.LostOutbound]bool
var _ *string = &new(cluster.LostOutbound).Address
var _ *string = &new(cluster.LostOutbound).Node
var _ *string = &new(cluster.LostOutbound).Secret
var _ *cluster.LostSetup
var _ *map[string]cluster.LostOutbound = &new(cluster.LostSetup).Destinations
var _ *map[string]string = &new(cluster.LostSetup).Protectors
var _ *map[string]cluster.LostOutbound = &new(cluster.LostSetup).Recipients
var _ *cluster.LostSlot
var _ *map[string]cluster.LostKey = &new(cluster.LostSlot).Keys
var _ *string = &new(cluster.LostSlot).Label
var _ *int = &new(cluster.LostSlot).Level
var _ *string = &new(cluster.LostSlot).Mode
var _ *string = &new(cluster.LostSlot).Module
var _ = cluster.LostSlot.Conceal

const _ = cluster.MACs

var _ *cluster.Machine
var _ *string = &new(cluster.Machine).Address
var _ *cluster.MachineCertificate = &new(cluster.Machine).Certificate
var _ *time.Time = &new(cluster.Machine).Enrolled
var _ *string = &new(cluster.Machine).Name
var _ *[]string = &new(cluster.Machine).NodeKeys
var _ *string = &new(cluster.Machine).PIN
var _ *cluster.MachineCertificate = &new(cluster.Machine).Previous
var _ *[]time.Time = &new(cluster.Machine).Renewals
var _ func(cluster.Machine) time.Time = cluster.Machine.NextRenewal
var _ func(cluster.Machine, string) string = cluster.Machine.Which
var _ func(cluster.Machine, string) (cluster.MachineCertificate, bool) = cluster.Machine.With
var _ *cluster.MachineCertificate
var _ map[cluster.MachineCertificate]bool
var _ *string = &new(cluster.MachineCertificate).Hash
var _ *time.Time = &new(cluster.MachineCertificate).Until
var _ func(cluster.MachineCertificate) string = cluster.MachineCertificate.String

const _ = cluster.Manual

var _ func(string) cluster.KeyMarkID = cluster.MarkID
var _ *cluster.MasterKey
var _ *bool = &new(cluster.MasterKey).Active
var _ *string = &new(cluster.MasterKey).By
var _ *time.Time = &new(cluster.MasterKey).Created
var _ *string = &new(cluster.MasterKey).Label
var _ *[]byte = &new(cluster.MasterKey).Public
var _ *[]byte = &new(cluster.MasterKey).RSA
var _ *string = &new(cluster.MasterKey).Slot
var _ func(cluster.MasterKey) []byte = cluster.MasterKey.Transport

const _ = cluster.MaxActKeys
const _ = cluster.MaxCRLDays
const _ = cluster.MaxCRLSize
const _ = cluster.MaxConfirmedKeys
const _ = cluster.MaxCopies
const _ = cluster.MaxCustodianCards
const _ = cluster.MaxData
const _ = cluster.MaxDataName
const _ = cluster.MaxEscrowResults
const _ = cluster.MaxImported
const _ = cluster.MaxIssued
const _ = cluster.MaxKeptChain
const _ = cluster.MaxKeptSize
const _ = cluster.MaxKeyMarks
const _ = cluster.MaxMachineName
const _ = cluster.MaxNoticeChanges
const _ = cluster.MaxNotices
const _ = cluster.MaxOrdered
const _ = cluster.MaxRecipients
const _ = cluster.MaxRevocations
const _ = cluster.MaxSerial
const _ = cluster.MaxSignedKeys
const _ = cluster.MaxStoredFiles
const _ = cluster.MaxSummaries
const _ = cluster.MaxTestedKeys
const _ = cluster.MaxUnkept
const _ = cluster.MaxUnmet
const _ cluster.Permission = cluster.MayActivate
const _ cluster.Permission = cluster.MayAdmit
const _ cluster.Permission = cluster.MayApprove
const _ cluster.Permission = cluster.MayCreateCluster
const _ cluster.Permission = cluster.MayDrill
const _ cluster.Permission = cluster.MayEndAct
const _ cluster.Permission = cluster.MayExportAudit
const _ cluster.Permission = cluster.MayKeepAccount
const _ cluster.Permission = cluster.MayMakeBackups
const _ cluster.Permission = cluster.MayManageAccounts
const _ cluster.Permission = cluster.MayManageApps
const _ cluster.Permission = cluster.MayManageBackups
const _ cluster.Permission = cluster.MayManageCodes
const _ cluster.Permission = cluster.MayManageEscrow
const _ cluster.Permission = cluster.MayManageKeys
const _ cluster.Permission = cluster.MayManageNodes
const _ cluster.Permission = cluster.MayManagePolicies
const _ cluster.Permission = cluster.MayManageSlots
const _ cluster.Permission = cluster.MayManageTrust
const _ cluster.Permission = cluster.MayRecover
const _ cluster.Permission = cluster.MayReport
const _ cluster.Permission = cluster.MayRestartApps
const _ cluster.Permission = cluster.MayRevokeTokens

var _ func(string, string) bool = cluster.MayShareLabel

const _ cluster.Permission = cluster.MaySynchronize
const _ cluster.Permission = cluster.MayTellSeat
const _ cluster.Permission = cluster.MayTendCodes
const _ cluster.Permission = cluster.MayView
const _ cluster.Permission = cluster.MayWithdraw

var _ *cluster.Meta
var _ map[cluster.Meta]bool
var _ *cluster.Actor = &new(cluster.Meta).Actor
var _ *string = &new(cluster.Meta).Loss
var _ *string = &new(cluster.Meta).Node
var _ *string = &new(cluster.Meta).Request
var _ *time.Time = &new(cluster.Meta).Time
var _ *string = &new(cluster.Meta).Voter

const _ = cluster.ModeGroup
const _ = cluster.ModeOwner

var _ func(string, string, string, string, int) string = cluster.Nameprint

const _ cluster.Code = cluster.NeedsApproval

var _ func(string) bool = cluster.NeedsModule
var _ *cluster.Network
var _ *func() cluster.Transport = &new(cluster.Network).Another
var _ *cluster.Forwarder = &new(cluster.Network).Forward
var _ *time.Time = &new(cluster.Network).Joined
var _ *string = &new(cluster.Network).Node
var _ *cluster.Transport = &new(cluster.Network).Transport
var _ func(string) (string, error) = cluster.NewAPITokenID
var _ func([]string) cluster.Certs = cluster.NewCerts
var _ func() string = cluster.NewID
var _ func() (string, string) = cluster.NewJoinCode
var _ func(string) string = cluster.NewKeyUse
var _ func(cluster.LinkConfig) (*cluster.Link, error) = cluster.NewLink
var _ func([]string, ...string) cluster.Scope = cluster.NewScope
var _ *cluster.NewestBackup
var _ map[cluster.NewestBackup]bool
var _ *time.Time = &new(cluster.NewestBackup).Created
var _ *string = &new(cluster.NewestBackup).File
var _ *string = &new(cluster.NewestBackup).ID
var _ *uint64 = &new(cluster.NewestBackup).Index

const _ = cluster.NoAccounts
const _ cluster.Code = cluster.NoLeader

var _ *cluster.Node
var _ *bool = &new(cluster.Node).Changing
var _ *string = &new(cluster.Node).ClientAddress
var _ *[]byte = &new(cluster.Node).Identity
var _ *time.Time = &new(cluster.Node).Joined
var _ *string = &new(cluster.Node).Key
var _ *string = &new(cluster.Node).Name
var _ *bool = &new(cluster.Node).NoVote
var _ *[]cluster.PastIdentity = &new(cluster.Node).Past
var _ *string = &new(cluster.Node).PeerAddress
var _ *string = &new(cluster.Node).Protector
var _ *int = &new(cluster.Node).Protocol
var _ *[]byte = &new(cluster.Node).Renewed
var _ *string = &new(cluster.Node).Serial
var _ *cluster.NodeStatus = &new(cluster.Node).Status
var _ *string = &new(cluster.Node).Version
var _ *string = &new(cluster.Node).WebURL
var _ func(cluster.Node, string) bool = cluster.Node.Admits
var _ func(cluster.Node, string) bool = cluster.Node.Had
var _ func(string, string) *net_url.URL = cluster.NodeHostURI

const _ cluster.Event = cluster.NodeRemoved

var _ *cluster.NodeStatus
var _ = (*string)(new(cluster.NodeStatus))

const _ cluster.Event = cluster.NodeStolen

var _ func(string, string) *net_url.URL = cluster.NodeURI
var _ func(string) (string, error) = cluster.NormalizeCode

const _ = cluster.NotExtractable
const _ cluster.Code = cluster.NotFound
const _ = cluster.NoteAuditDiffers
const _ = cluster.NoteCodeDiffers
const _ = cluster.NoteForged
const _ = cluster.NoteForwarded
const _ = cluster.NoteLocked
const _ = cluster.NoteLogin
const _ = cluster.NoteLoginRefused
const _ = cluster.NoteLogout
const _ = cluster.NotePackageRefused
const _ = cluster.NoteShareEntered
const _ = cluster.NoteShareExpired
const _ = cluster.NoteShareRefused
const _ = cluster.NoteStays
const _ = cluster.NoteSyslogGap
const _ = cluster.NoteVoteMoved
const _ = cluster.NoteWrongCard
const _ = cluster.NoteWrongEnrollment
const _ = cluster.NoteWrongToConfirm
const _ = cluster.NoteWrongToDrill
const _ = cluster.NoteWrongToOpen

var _ *cluster.Notice
var _ *time.Time = &new(cluster.Notice).Began
var _ *time.Time = &new(cluster.Notice).Ended
var _ *string = &new(cluster.Notice).ID
var _ *string = &new(cluster.Notice).Kind
var _ *string = &new(cluster.Notice).Node
var _ *[]string = &new(cluster.Notice).Owed
var _ *bool = &new(cluster.Notice).Raised
var _ *string = &new(cluster.Notice).Removed
var _ *string = &new(cluster.Notice).Severity
var _ *string = &new(cluster.Notice).Subject
var _ *[]string = &new(cluster.Notice).Told
var _ *string = &new(cluster.Notice).Witness
var _ = cluster.Notice.Conceal
var _ func(cluster.Notice) string = cluster.Notice.Key
var _ *cluster.NoticeRecipient
var _ *bool = &new(cluster.NoticeRecipient).Approvals
var _ *string = &new(cluster.NoticeRecipient).By
var _ *time.Time = &new(cluster.NoticeRecipient).Delivered
var _ *int = &new(cluster.NoticeRecipient).Failures
var _ *string = &new(cluster.NoticeRecipient).Name
var _ *time.Time = &new(cluster.NoticeRecipient).Next
var _ *[]string = &new(cluster.NoticeRecipient).Nodes
var _ *time.Duration = &new(cluster.NoticeRecipient).Repeat
var _ *string = &new(cluster.NoticeRecipient).Severity
var _ *cluster.Notices
var _ *map[string]cluster.Notice = &new(cluster.Notices).List
var _ *[]cluster.NoticeRecipient = &new(cluster.Notices).Recipients
var _ *uint64 = &new(cluster.Notices).Version
var _ func(cluster.Notices, *cluster.RecordNotices) (cluster.Notices, error) = cluster.Notices.With
var _ *cluster.Objects
var _ *map[string]cluster.GoneDatum = &new(cluster.Objects).Gone
var _ *map[string]cluster.Datum = &new(cluster.Objects).Held
var _ *string = &new(cluster.Objects).Problem

const _ = cluster.ObstacleCertificates

var _ *cluster.Officer
var _ map[cluster.Officer]bool
var _ *string = &new(cluster.Officer).Key
var _ *string = &new(cluster.Officer).Lock
var _ *string = &new(cluster.Officer).Serial
var _ *string = &new(cluster.Officer).SpareKey
var _ *string = &new(cluster.Officer).SpareLock
var _ func(cluster.Officer) cluster.Officer = cluster.Officer.ForSpare
var _ func(cluster.Officer) []byte = cluster.Officer.Wrapped

const _ = cluster.OnApproval

var _ func(cluster.Config) (*cluster.Cluster, error) = cluster.Open
var _ *cluster.OrderCertificate
var _ *string = &new(cluster.OrderCertificate).Act
var _ **cluster.RemovedCertificate = &new(cluster.OrderCertificate).Keep
var _ *[]string = &new(cluster.OrderCertificate).Nodes
var _ *cluster.CertificateOrder = &new(cluster.OrderCertificate).Order
var _ *string = &new(cluster.OrderCertificate).SHA256
var _ *string = &new(cluster.OrderCertificate).Slot
var _ func(*cluster.OrderCertificate) string = (*cluster.OrderCertificate).Kind
var _ func(string, string) string = cluster.Outside
var _ *cluster.Package
var _ *bool = &new(cluster.Package).Auto
var _ **cluster.FromBackup = &new(cluster.Package).Backup
var _ *string = &new(cluster.Package).By
var _ *time.Time = &new(cluster.Package).Created
var _ *time.Time = &new(cluster.Package).Expires
var _ *string = &new(cluster.Package).Head
var _ *string = &new(cluster.Package).ID
var _ *[]string = &new(cluster.Package).Keys
var _ *int = &new(cluster.Package).Level
var _ *time.Time = &new(cluster.Package).Listed
var _ *map[string]cluster.Receipt = &new(cluster.Package).Receipts
var _ *[]string = &new(cluster.Package).Receivers
var _ *map[string]cluster.Refusal = &new(cluster.Package).Refusals
var _ *string = &new(cluster.Package).SHA256
var _ *int64 = &new(cluster.Package).Size
var _ *string = &new(cluster.Package).Slot
var _ *string = &new(cluster.Package).Source
var _ func(cluster.Package, string) bool = cluster.Package.Awaits
var _ func(cluster.Package, cluster.Destruction) bool = cluster.Package.Revives
var _ *cluster.Pair
var _ map[cluster.Pair]bool
var _ *string = &new(cluster.Pair).Key
var _ *string = &new(cluster.Pair).Node
var _ func(string) ([32]byte, error) = cluster.ParseFingerprint
var _ *cluster.Partition
var _ *string = &new(cluster.Partition).Accounts
var _ *string = &new(cluster.Partition).By
var _ *string = &new(cluster.Partition).Name
var _ *[]string = &new(cluster.Partition).Selected
var _ *time.Time = &new(cluster.Partition).Set
var _ *[]string = &new(cluster.Partition).Uses
var _ *uint64 = &new(cluster.Partition).Version
var _ func(cluster.Partition, string) bool = cluster.Partition.Admits
var _ func(cluster.Partition, string) bool = cluster.Partition.Allows
var _ *cluster.Passkey
var _ *uint32 = &new(cluster.Passkey).Count
var _ *time.Time = &new(cluster.Passkey).Created
var _ *[]byte = &new(cluster.Passkey).ID
var _ *[]byte = &new(cluster.Passkey).Key
var _ *string = &new(cluster.Passkey).Name
var _ *bool = &new(cluster.Passkey).Synced
var _ func(cluster.Passkey) bool = cluster.Passkey.Signs
var _ func(*cluster.Passkey, uint32) error = (*cluster.Passkey).CheckCount

const _ cluster.Credential = cluster.Passwords

var _ *cluster.PastIdentity
var _ *[]byte = &new(cluster.PastIdentity).Identity
var _ *string = &new(cluster.PastIdentity).Key
var _ *time.Time = &new(cluster.PastIdentity).Until
var _ func(*net_http.Request) string = cluster.PeerOf
var _ *cluster.Pending
var _ map[cluster.Pending]bool
var _ *time.Time = &new(cluster.Pending).Due
var _ *bool = &new(cluster.Pending).Postponed
var _ *cluster.PendingAPIToken
var _ *cluster.APIToken = &new(cluster.PendingAPIToken).APIToken
var _ *string = &new(cluster.PendingAPIToken).Approval
var _ *time.Time = &new(cluster.PendingAPIToken).Created
var _ *time.Time = &new(cluster.PendingAPIToken).Expires
var _ *string = &new(cluster.PendingAPIToken).Hash
var _ *string = &new(cluster.PendingAPIToken).ID
var _ *[]cluster.RoleGrant = &new(cluster.PendingAPIToken).Roles
var _ func(cluster.PendingAPIToken, time.Time) bool = cluster.PendingAPIToken.Expired
var _ func(cluster.PendingAPIToken) string = cluster.PendingAPIToken.Name
var _ func(cluster.PendingAPIToken, time.Time) bool = cluster.PendingAPIToken.Stale

const _ cluster.Credential = cluster.PendingRequests

var _ *cluster.Permission
var _ = (*string)(new(cluster.Permission))
var _ *cluster.Policy
var _ map[cluster.Policy]bool
var _ *string = &new(cluster.Policy).Act
var _ *string = &new(cluster.Policy).By
var _ *int = &new(cluster.Policy).Needs
var _ *string = &new(cluster.Policy).Role
var _ *time.Time = &new(cluster.Policy).Set
var _ *bool = &new(cluster.Policy).Signed
var _ *string = &new(cluster.Policy).Slot
var _ *uint64 = &new(cluster.Policy).Version
var _ *cluster.PolicyAct
var _ map[cluster.PolicyAct]bool
var _ *string = &new(cluster.PolicyAct).Act
var _ *string = &new(cluster.PolicyAct).Words
var _ func() []cluster.PolicyAct = cluster.PolicyActs
var _ *cluster.Position
var _ map[cluster.Position]bool
var _ *string = &new(cluster.Position).Entry
var _ *string = &new(cluster.Position).Hash
var _ *uint64 = &new(cluster.Position).Index
var _ *uint64 = &new(cluster.Position).Seq
var _ *cluster.Preview
var _ = &new(cluster.Preview).Access
var _ *string = &new(cluster.Preview).Act
var _ **cluster.State = &new(cluster.Preview).After
var _ *bool = &new(cluster.Preview).Approved
var _ **cluster.State = &new(cluster.Preview).Before
var _ *cluster.Command = &new(cluster.Preview).Command
var _ *string = &new(cluster.Preview).Detail
var _ **cluster.Error = &new(cluster.Preview).Loss
var _ *[]cluster.KeyLoss = &new(cluster.Preview).Lost
var _ *[]string = &new(cluster.Preview).Nodes
var _ *string = &new(cluster.Preview).Slot
var _ *bool = &new(cluster.Preview).Waits

const _ = cluster.PrivateKey

var _ *cluster.ProtectBackups
var _ *[][]byte = &new(cluster.ProtectBackups).Cards
var _ *[]string = &new(cluster.ProtectBackups).Holders
var _ *[]byte = &new(cluster.ProtectBackups).Lock
var _ *int = &new(cluster.ProtectBackups).Need
var _ *string = &new(cluster.ProtectBackups).Replaces
var _ func(*cluster.ProtectBackups) string = (*cluster.ProtectBackups).Kind

const _ = cluster.Protocol
const _ = cluster.ProtocolCRLs
const _ = cluster.ProtocolDrillTokens
const _ = cluster.ProtocolExpected
const _ = cluster.ProtocolFreeze
const _ = cluster.ProtocolJudged
const _ = cluster.ProtocolLatest
const _ = cluster.ProtocolLongCRLs
const _ = cluster.ProtocolMLDSA
const _ = cluster.ProtocolOutbound
const _ = cluster.ProtocolPurposes
const _ = cluster.ProtocolRecords
const _ = cluster.ProtocolRemoved
const _ = cluster.ProtocolSecrets
const _ = cluster.ProtocolSetup
const _ = cluster.ProtocolSummaries
const _ = cluster.ProtocolUnmet
const _ = cluster.ProtocolVerified
const _ = cluster.ProtocolWrongSecrets

var _ *cluster.PutAccount
var _ *bool = &new(cluster.PutAccount).Disabled
var _ *string = &new(cluster.PutAccount).FullName
var _ *string = &new(cluster.PutAccount).Hash
var _ *string = &new(cluster.PutAccount).Name
var _ *bool = &new(cluster.PutAccount).New
var _ **uint64 = &new(cluster.PutAccount).Replaces
var _ *[]cluster.RoleGrant = &new(cluster.PutAccount).Roles
var _ *bool = &new(cluster.PutAccount).Temporary
var _ func(*cluster.PutAccount) string = (*cluster.PutAccount).Kind
var _ *cluster.PutApp
var _ *cluster.App = &new(cluster.PutApp).App
var _ **uint64 = &new(cluster.PutApp).Replaces
var _ func(*cluster.PutApp) string = (*cluster.PutApp).Kind
var _ *cluster.PutBackupCard
var _ *string = &new(cluster.PutBackupCard).Holder
var _ *[]byte = &new(cluster.PutBackupCard).Point
var _ func(*cluster.PutBackupCard) string = (*cluster.PutBackupCard).Kind
var _ *cluster.PutCustodian
var _ *string = &new(cluster.PutCustodian).Account
var _ *string = &new(cluster.PutCustodian).Key
var _ *[]byte = &new(cluster.PutCustodian).Public
var _ *string = &new(cluster.PutCustodian).Sealed
var _ func(*cluster.PutCustodian) string = (*cluster.PutCustodian).Kind
var _ *cluster.PutEscrowed
var _ *cluster.Escrowed = &new(cluster.PutEscrowed).Escrowed
var _ *string = &new(cluster.PutEscrowed).Key
var _ func(*cluster.PutEscrowed) string = (*cluster.PutEscrowed).Kind
var _ *cluster.PutSeat
var _ map[cluster.PutSeat]bool
var _ *cluster.Officer = &new(cluster.PutSeat).Officer
var _ **cluster.Restrictions = &new(cluster.PutSeat).Restrictions
var _ *cluster.Seat = &new(cluster.PutSeat).Seat
var _ *string = &new(cluster.PutSeat).Slot
var _ *string = &new(cluster.PutSeat).Sync
var _ *bool = &new(cluster.PutSeat).WentBack
var _ func(*cluster.PutSeat) string = (*cluster.PutSeat).Kind
var _ *cluster.PutSplit
var _ *string = &new(cluster.PutSplit).Base
var _ *string = &new(cluster.PutSplit).Slot
var _ *cluster.Split = &new(cluster.PutSplit).Split
var _ func(*cluster.PutSplit) string = (*cluster.PutSplit).Kind
var _ *cluster.Reach
var _ map[cluster.Reach]bool
var _ *uint64 = &new(cluster.Reach).Index
var _ *uint64 = &new(cluster.Reach).Term
var _ func(cluster.Reach, cluster.Reach) bool = cluster.Reach.Before
var _ func(io.Reader) (*cluster.State, error) = cluster.ReadBackup

const _ = cluster.ReasonHold
const _ = cluster.ReasonRelease

var _ *cluster.Receipt
var _ map[cluster.Receipt]bool
var _ *string = &new(cluster.Receipt).At
var _ *string = &new(cluster.Receipt).Brought
var _ *int = &new(cluster.Receipt).Conflicts
var _ *int = &new(cluster.Receipt).Failed
var _ *int = &new(cluster.Receipt).Imported
var _ *string = &new(cluster.Receipt).Node
var _ *int = &new(cluster.Receipt).Present
var _ *string = &new(cluster.Receipt).Statement
var _ *time.Time = &new(cluster.Receipt).Time
var _ *string = &new(cluster.Receipt).Unkept
var _ *string = &new(cluster.Receipt).Why
var _ *cluster.Recheck
var _ *[]cluster.Dismissal = &new(cluster.Recheck).Dismissed
var _ *[]string = &new(cluster.Recheck).Items
var _ *[]string = &new(cluster.Recheck).Open
var _ *time.Time = &new(cluster.Recheck).Time
var _ func(cluster.Recheck, string) bool = cluster.Recheck.Asks
var _ *cluster.Recipient
var _ map[cluster.Recipient]bool
var _ *string = &new(cluster.Recipient).Address
var _ *bool = &new(cluster.Recipient).Approvals
var _ *string = &new(cluster.Recipient).From
var _ *string = &new(cluster.Recipient).Issuers
var _ *bool = &new(cluster.Recipient).KeyLabels
var _ *string = &new(cluster.Recipient).Kind
var _ *string = &new(cluster.Recipient).Name
var _ *cluster.Saved = &new(cluster.Recipient).Saved
var _ *string = &new(cluster.Recipient).Secret
var _ *string = &new(cluster.Recipient).Severity
var _ *string = &new(cluster.Recipient).TLS
var _ *cluster.List[string] = &new(cluster.Recipient).To
var _ *string = &new(cluster.Recipient).User
var _ *cluster.RecordAct
var _ map[cluster.RecordAct]bool
var _ *cluster.Actor = &new(cluster.RecordAct).Actor
var _ **cluster.BeginAct = &new(cluster.RecordAct).Begin
var _ **cluster.EndAct = &new(cluster.RecordAct).End
var _ func(*cluster.RecordAct) string = (*cluster.RecordAct).Kind
var _ *cluster.RecordDrill
var _ map[cluster.RecordDrill]bool
var _ *cluster.Drill = &new(cluster.RecordDrill).Drill
var _ func(*cluster.RecordDrill) string = (*cluster.RecordDrill).Kind
var _ *cluster.RecordIssued
var _ map[cluster.RecordIssued]bool
var _ *cluster.IssuedCertificate = &new(cluster.RecordIssued).Certificate
var _ func(*cluster.RecordIssued) string = (*cluster.RecordIssued).Kind
var _ *cluster.RecordNote
var _ map[cluster.RecordNote]bool
var _ *string = &new(cluster.RecordNote).Act
var _ *cluster.Actor = &new(cluster.RecordNote).Actor
var _ *string = &new(cluster.RecordNote).Detail
var _ *string = &new(cluster.RecordNote).Object
var _ *string = &new(cluster.RecordNote).Result
var _ func(*cluster.RecordNote) string = (*cluster.RecordNote).Kind
var _ *cluster.RecordNotices
var _ *[]string = &new(cluster.RecordNotices).Drop
var _ *[]cluster.Notice = &new(cluster.RecordNotices).Put
var _ *[]cluster.NoticeRecipient = &new(cluster.RecordNotices).Recipients
var _ *uint64 = &new(cluster.RecordNotices).Version
var _ func(*cluster.RecordNotices) string = (*cluster.RecordNotices).Kind
var _ *cluster.RecordPackage
var _ *cluster.Package = &new(cluster.RecordPackage).Package
var _ func(*cluster.RecordPackage) string = (*cluster.RecordPackage).Kind
var _ *cluster.RecordReceipt
var _ map[cluster.RecordReceipt]bool
var _ *cluster.List[string] = &new(cluster.RecordReceipt).Back
var _ *string = &new(cluster.RecordReceipt).Package
var _ *cluster.Receipt = &new(cluster.RecordReceipt).Receipt
var _ func(*cluster.RecordReceipt) string = (*cluster.RecordReceipt).Kind
var _ *cluster.RecoveryCode
var _ *string = &new(cluster.RecoveryCode).By
var _ *[]byte = &new(cluster.RecoveryCode).Lock
var _ *string = &new(cluster.RecoveryCode).Owner
var _ *[]byte = &new(cluster.RecoveryCode).Public
var _ *time.Time = &new(cluster.RecoveryCode).Set
var _ *[]byte = &new(cluster.RecoveryCode).Vouch
var _ func(cluster.RecoveryCode) string = cluster.RecoveryCode.Digest

const _ cluster.Credential = cluster.RecoveryCodes

var _ *cluster.Refusal
var _ map[cluster.Refusal]bool
var _ *string = &new(cluster.Refusal).Node
var _ *string = &new(cluster.Refusal).Reason
var _ *time.Time = &new(cluster.Refusal).Time
var _ *cluster.RefusePackage
var _ map[cluster.RefusePackage]bool
var _ *string = &new(cluster.RefusePackage).Package
var _ *string = &new(cluster.RefusePackage).Reason
var _ func(*cluster.RefusePackage) string = (*cluster.RefusePackage).Kind

const _ = cluster.Refused

var _ *cluster.RefusedOrder
var _ map[cluster.RefusedOrder]bool
var _ *uint64 = &new(cluster.RefusedOrder).Index
var _ *string = &new(cluster.RefusedOrder).Key
var _ *cluster.Reject
var _ map[cluster.Reject]bool
var _ *string = &new(cluster.Reject).ID
var _ *string = &new(cluster.Reject).Reason
var _ func(*cluster.Reject) string = (*cluster.Reject).Kind

const _ = cluster.RelatedCertificate
const _ = cluster.RelatedPackage

var _ *cluster.ReleaseKeys
var _ *[]string = &new(cluster.ReleaseKeys).Keys
var _ *[]string = &new(cluster.ReleaseKeys).Nodes
var _ *string = &new(cluster.ReleaseKeys).Slot
var _ func(*cluster.ReleaseKeys) string = (*cluster.ReleaseKeys).Kind
var _ *cluster.ReleaseLease
var _ map[cluster.ReleaseLease]bool
var _ *string = &new(cluster.ReleaseLease).ID
var _ func(*cluster.ReleaseLease) string = (*cluster.ReleaseLease).Kind
var _ *cluster.RemoveAccount
var _ map[cluster.RemoveAccount]bool
var _ *string = &new(cluster.RemoveAccount).Name
var _ func(*cluster.RemoveAccount) string = (*cluster.RemoveAccount).Kind
var _ *cluster.RemoveApp
var _ map[cluster.RemoveApp]bool
var _ *string = &new(cluster.RemoveApp).Name
var _ func(*cluster.RemoveApp) string = (*cluster.RemoveApp).Kind
var _ *cluster.RemoveBackupCard
var _ *[]byte = &new(cluster.RemoveBackupCard).Point
var _ func(*cluster.RemoveBackupCard) string = (*cluster.RemoveBackupCard).Kind
var _ *cluster.RemoveCustodianCard
var _ *string = &new(cluster.RemoveCustodianCard).Account
var _ *[]byte = &new(cluster.RemoveCustodianCard).Point
var _ func(*cluster.RemoveCustodianCard) string = (*cluster.RemoveCustodianCard).Kind
var _ *cluster.RemoveDestination
var _ map[cluster.RemoveDestination]bool
var _ *string = &new(cluster.RemoveDestination).Name
var _ func(*cluster.RemoveDestination) string = (*cluster.RemoveDestination).Kind
var _ *cluster.RemoveFactor
var _ map[cluster.RemoveFactor]bool
var _ *string = &new(cluster.RemoveFactor).Factor
var _ *string = &new(cluster.RemoveFactor).ID
var _ *string = &new(cluster.RemoveFactor).Name
var _ func(*cluster.RemoveFactor) string = (*cluster.RemoveFactor).Kind
var _ *cluster.RemoveInvite
var _ map[cluster.RemoveInvite]bool
var _ *string = &new(cluster.RemoveInvite).Hash
var _ func(*cluster.RemoveInvite) string = (*cluster.RemoveInvite).Kind
var _ *cluster.RemoveMaster
var _ map[cluster.RemoveMaster]bool
var _ *string = &new(cluster.RemoveMaster).Key
var _ func(*cluster.RemoveMaster) string = (*cluster.RemoveMaster).Kind
var _ *cluster.RemoveNode
var _ map[cluster.RemoveNode]bool
var _ *bool = &new(cluster.RemoveNode).GiveUp
var _ *string = &new(cluster.RemoveNode).Node
var _ *bool = &new(cluster.RemoveNode).Stolen
var _ func(*cluster.RemoveNode) string = (*cluster.RemoveNode).Kind
var _ *cluster.RemovePolicy
var _ map[cluster.RemovePolicy]bool
var _ *string = &new(cluster.RemovePolicy).Act
var _ **uint64 = &new(cluster.RemovePolicy).Replaces
var _ *string = &new(cluster.RemovePolicy).Slot
var _ func(*cluster.RemovePolicy) string = (*cluster.RemovePolicy).Kind
var _ *cluster.RemoveRecipient
var _ map[cluster.RemoveRecipient]bool
var _ *string = &new(cluster.RemoveRecipient).Name
var _ func(*cluster.RemoveRecipient) string = (*cluster.RemoveRecipient).Kind
var _ *cluster.RemoveSeat
var _ map[cluster.RemoveSeat]bool
var _ *bool = &new(cluster.RemoveSeat).GiveUp
var _ *string = &new(cluster.RemoveSeat).Node
var _ *string = &new(cluster.RemoveSeat).Slot
var _ func(*cluster.RemoveSeat) string = (*cluster.RemoveSeat).Kind
var _ *cluster.RemoveSplit
var _ map[cluster.RemoveSplit]bool
var _ *string = &new(cluster.RemoveSplit).Slot
var _ *string = &new(cluster.RemoveSplit).Split
var _ func(*cluster.RemoveSplit) string = (*cluster.RemoveSplit).Kind
var _ *cluster.RemovedCertificate
var _ *[][]byte = &new(cluster.RemovedCertificate).DER
var _ *[]byte = &new(cluster.RemovedCertificate).Label
var _ func(cluster.RemovedCertificate, string, string, cluster.Actor, time.Time) cluster.CertificateRecord = cluster.RemovedCertificate.Record
var _ *cluster.RenewClient
var _ map[cluster.RenewClient]bool
var _ *cluster.MachineCertificate = &new(cluster.RenewClient).Certificate
var _ *string = &new(cluster.RenewClient).Code
var _ *string = &new(cluster.RenewClient).From
var _ *string = &new(cluster.RenewClient).Name
var _ func(*cluster.RenewClient) string = (*cluster.RenewClient).Kind
var _ *cluster.ReplaceIdentity
var _ *[]byte = &new(cluster.ReplaceIdentity).Identity
var _ *string = &new(cluster.ReplaceIdentity).Key
var _ func(*cluster.ReplaceIdentity) string = (*cluster.ReplaceIdentity).Kind
var _ *cluster.ReplaceOwner
var _ *[]byte = &new(cluster.ReplaceOwner).Owner
var _ func(*cluster.ReplaceOwner) string = (*cluster.ReplaceOwner).Kind
var _ *cluster.ReportBackedUp
var _ *[]cluster.StoredBackup = &new(cluster.ReportBackedUp).Files
var _ *string = &new(cluster.ReportBackedUp).Slot
var _ func(*cluster.ReportBackedUp) string = (*cluster.ReportBackedUp).Kind
var _ *cluster.ReportBackups
var _ *[]cluster.BackupRun = &new(cluster.ReportBackups).Runs
var _ func(*cluster.ReportBackups) string = (*cluster.ReportBackups).Kind
var _ *cluster.ReportContacts
var _ *[]cluster.ClientContact = &new(cluster.ReportContacts).Clients
var _ func(*cluster.ReportContacts) string = (*cluster.ReportContacts).Kind
var _ *cluster.ReportCopies
var _ *string = &new(cluster.ReportCopies).Client
var _ *[]cluster.ClientCopy = &new(cluster.ReportCopies).Copies
var _ func(*cluster.ReportCopies) string = (*cluster.ReportCopies).Kind
var _ *cluster.ReportData
var _ *bool = &new(cluster.ReportData).Certificates
var _ *string = &new(cluster.ReportData).Problem
var _ *map[string]cluster.Datum = &new(cluster.ReportData).Put
var _ *[]string = &new(cluster.ReportData).Remove
var _ *string = &new(cluster.ReportData).Slot
var _ func(*cluster.ReportData) string = (*cluster.ReportData).Kind
var _ *cluster.ReportDestroyed
var _ map[cluster.ReportDestroyed]bool
var _ *string = &new(cluster.ReportDestroyed).Key
var _ *string = &new(cluster.ReportDestroyed).Problem
var _ *string = &new(cluster.ReportDestroyed).Slot
var _ func(*cluster.ReportDestroyed) string = (*cluster.ReportDestroyed).Kind
var _ *cluster.ReportEscrowed
var _ *[]cluster.EscrowResult = &new(cluster.ReportEscrowed).Results
var _ func(*cluster.ReportEscrowed) string = (*cluster.ReportEscrowed).Kind
var _ *cluster.ReportFactor
var _ *uint64 = &new(cluster.ReportFactor).Counter
var _ *string = &new(cluster.ReportFactor).Factor
var _ *[]byte = &new(cluster.ReportFactor).ID
var _ *string = &new(cluster.ReportFactor).Name
var _ func(*cluster.ReportFactor) string = (*cluster.ReportFactor).Kind
var _ *cluster.ReportKeyAgain
var _ map[cluster.ReportKeyAgain]bool
var _ *string = &new(cluster.ReportKeyAgain).Key
var _ *string = &new(cluster.ReportKeyAgain).Slot
var _ func(*cluster.ReportKeyAgain) string = (*cluster.ReportKeyAgain).Kind
var _ *cluster.ReportKeys
var _ *bool = &new(cluster.ReportKeys).Complete
var _ *[]string = &new(cluster.ReportKeys).Deleted
var _ *[]string = &new(cluster.ReportKeys).Identified
var _ *int = &new(cluster.ReportKeys).Loose
var _ *[]cluster.Held = &new(cluster.ReportKeys).Put
var _ *[]string = &new(cluster.ReportKeys).Remove
var _ *string = &new(cluster.ReportKeys).Slot
var _ *[]string = &new(cluster.ReportKeys).Survived
var _ func(*cluster.ReportKeys) string = (*cluster.ReportKeys).Kind
var _ *cluster.ReportLock
var _ map[cluster.ReportLock]bool
var _ *string = &new(cluster.ReportLock).Name
var _ *int = &new(cluster.ReportLock).Tries
var _ *time.Time = &new(cluster.ReportLock).Until
var _ func(*cluster.ReportLock) string = (*cluster.ReportLock).Kind
var _ *cluster.ReportOrders
var _ *[]uint64 = &new(cluster.ReportOrders).Done
var _ *[]cluster.RefusedOrder = &new(cluster.ReportOrders).Refused
var _ *string = &new(cluster.ReportOrders).Slot
var _ func(*cluster.ReportOrders) string = (*cluster.ReportOrders).Kind
var _ *cluster.ReportRollback
var _ map[cluster.ReportRollback]bool
var _ *cluster.BackupPoint = &new(cluster.ReportRollback).Later
var _ func(*cluster.ReportRollback) string = (*cluster.ReportRollback).Kind
var _ *cluster.ReportRun
var _ map[cluster.ReportRun]bool
var _ *string = &new(cluster.ReportRun).App
var _ *string = &new(cluster.ReportRun).Detail
var _ *string = &new(cluster.ReportRun).Did
var _ *bool = &new(cluster.ReportRun).OK
var _ *string = &new(cluster.ReportRun).Reason
var _ *cluster.Run = &new(cluster.ReportRun).Run
var _ *time.Time = &new(cluster.ReportRun).Time
var _ *int = &new(cluster.ReportRun).Took
var _ *int = &new(cluster.ReportRun).Tries
var _ *int = &new(cluster.ReportRun).Try
var _ func(*cluster.ReportRun) string = (*cluster.ReportRun).Kind
var _ *cluster.ReportSeat
var _ map[cluster.ReportSeat]bool
var _ *string = &new(cluster.ReportSeat).ClosedBy
var _ *cluster.CodeFacts = &new(cluster.ReportSeat).CodeFacts
var _ *bool = &new(cluster.ReportSeat).CodeRefused
var _ *time.Time = &new(cluster.ReportSeat).CodeSince
var _ *string = &new(cluster.ReportSeat).Domain
var _ *string = &new(cluster.ReportSeat).Family
var _ *bool = &new(cluster.ReportSeat).Kept
var _ *string = &new(cluster.ReportSeat).KeyRing
var _ *string = &new(cluster.ReportSeat).MLDSA
var _ *bool = &new(cluster.ReportSeat).Manual
var _ *int = &new(cluster.ReportSeat).Next
var _ *bool = &new(cluster.ReportSeat).NoDestroy
var _ *string = &new(cluster.ReportSeat).NoDomain
var _ *bool = &new(cluster.ReportSeat).NoToken
var _ *string = &new(cluster.ReportSeat).NoWrappingKey
var _ *time.Time = &new(cluster.ReportSeat).Opened
var _ *string = &new(cluster.ReportSeat).OpenedBy
var _ *string = &new(cluster.ReportSeat).Opens
var _ *string = &new(cluster.ReportSeat).Reason
var _ *string = &new(cluster.ReportSeat).Receiver
var _ *string = &new(cluster.ReportSeat).ReceiverRSA
var _ *string = &new(cluster.ReportSeat).Relay
var _ *string = &new(cluster.ReportSeat).Sends
var _ *string = &new(cluster.ReportSeat).Slot
var _ *bool = &new(cluster.ReportSeat).Software
var _ *cluster.SeatState = &new(cluster.ReportSeat).State
var _ *cluster.Wrapping = &new(cluster.ReportSeat).Wrapping
var _ *string = &new(cluster.ReportSeat).WrappingKey
var _ func(*cluster.ReportSeat) string = (*cluster.ReportSeat).Kind
var _ *cluster.ReportSigned
var _ *string = &new(cluster.ReportSigned).Client
var _ *bool = &new(cluster.ReportSigned).Decrypted
var _ *[]cluster.SignedKey = &new(cluster.ReportSigned).Keys
var _ *string = &new(cluster.ReportSigned).Operation
var _ *time.Time = &new(cluster.ReportSigned).Since
var _ func(*cluster.ReportSigned) string = (*cluster.ReportSigned).Kind
var _ *cluster.ReportTested
var _ *string = &new(cluster.ReportTested).From
var _ *uint64 = &new(cluster.ReportTested).Index
var _ *[]string = &new(cluster.ReportTested).Keys
var _ *string = &new(cluster.ReportTested).Opens
var _ *string = &new(cluster.ReportTested).Result
var _ *string = &new(cluster.ReportTested).Slot
var _ func(*cluster.ReportTested) string = (*cluster.ReportTested).Kind
var _ *cluster.ReportUnmet
var _ *string = &new(cluster.ReportUnmet).Act
var _ *[]string = &new(cluster.ReportUnmet).Attributes
var _ *string = &new(cluster.ReportUnmet).Key
var _ *bool = &new(cluster.ReportUnmet).NoSeal
var _ *string = &new(cluster.ReportUnmet).Slot
var _ func(*cluster.ReportUnmet) string = (*cluster.ReportUnmet).Kind
var _ *cluster.Request
var _ *cluster.Actor = &new(cluster.Request).Actor
var _ *encoding_json.RawMessage = &new(cluster.Request).Data
var _ *string = &new(cluster.Request).ID
var _ *string = &new(cluster.Request).Kind
var _ *string = &new(cluster.Request).Loss
var _ *cluster.RequestApproval
var _ *string = &new(cluster.RequestApproval).Command
var _ *encoding_json.RawMessage = &new(cluster.RequestApproval).Data
var _ *string = &new(cluster.RequestApproval).ID
var _ func(*cluster.RequestApproval) string = (*cluster.RequestApproval).Kind
var _ *cluster.Requirement
var _ map[cluster.Requirement]bool
var _ *string = &new(cluster.Requirement).Act
var _ *int = &new(cluster.Requirement).Has
var _ *int = &new(cluster.Requirement).Needs
var _ *bool = &new(cluster.Requirement).Officer
var _ *string = &new(cluster.Requirement).Role
var _ *bool = &new(cluster.Requirement).Signed
var _ *string = &new(cluster.Requirement).Slot
var _ *cluster.ResealedTOTP
var _ *[]byte = &new(cluster.ResealedTOTP).Before
var _ *[]byte = &new(cluster.ResealedTOTP).Salt
var _ *[]byte = &new(cluster.ResealedTOTP).Sealed
var _ *cluster.ReserveCRL
var _ map[cluster.ReserveCRL]bool
var _ *string = &new(cluster.ReserveCRL).Act
var _ *string = &new(cluster.ReserveCRL).Number
var _ *cluster.CRLRef = &new(cluster.ReserveCRL).Of
var _ *uint64 = &new(cluster.ReserveCRL).Version
var _ func(*cluster.ReserveCRL) string = (*cluster.ReserveCRL).Kind
var _ *cluster.ResetPassword
var _ map[cluster.ResetPassword]bool
var _ *string = &new(cluster.ResetPassword).Hash
var _ *string = &new(cluster.ResetPassword).Name
var _ func(*cluster.ResetPassword) string = (*cluster.ResetPassword).Kind
var _ *cluster.Restart
var _ map[cluster.Restart]bool
var _ *string = &new(cluster.Restart).Kind
var _ *string = &new(cluster.Restart).Target

const _ = cluster.RestartCommand
const _ = cluster.RestartKubernetes
const _ = cluster.RestartNone
const _ = cluster.RestartSystemd
const _ = cluster.RestartWebhook

var _ func(cluster.Config, *cluster.State, cluster.Restoring, cluster.Actor) (*cluster.State, error) = cluster.Restore
var _ *cluster.RestoreKeys
var _ *[]string = &new(cluster.RestoreKeys).Keys
var _ *string = &new(cluster.RestoreKeys).Node
var _ *string = &new(cluster.RestoreKeys).Slot
var _ func(*cluster.RestoreKeys) string = (*cluster.RestoreKeys).Kind
var _ *cluster.Restored
var _ *string = &new(cluster.Restored).Backup
var _ *string = &new(cluster.Restored).By
var _ *[]string = &new(cluster.Restored).Closed
var _ *[]cluster.Dismissal = &new(cluster.Restored).Dismissed
var _ *time.Time = &new(cluster.Restored).Finished
var _ *string = &new(cluster.Restored).From
var _ *time.Time = &new(cluster.Restored).Made
var _ *bool = &new(cluster.Restored).NewOwner
var _ *[]string = &new(cluster.Restored).Nodes
var _ *cluster.LostSetup = &new(cluster.Restored).Setup
var _ *map[string]cluster.LostSlot = &new(cluster.Restored).Slots
var _ *time.Time = &new(cluster.Restored).Time
var _ func(*cluster.Restored, string) bool = (*cluster.Restored).ItemDismissed
var _ *cluster.Restorers
var _ *[]string = &new(cluster.Restorers).Beyond
var _ *[]string = &new(cluster.Restorers).Instead
var _ *[]string = &new(cluster.Restorers).Needed
var _ *cluster.Restoring
var _ *string = &new(cluster.Restoring).Backup
var _ *[]string = &new(cluster.Restoring).Destinations
var _ *string = &new(cluster.Restoring).From
var _ *string = &new(cluster.Restoring).Generation
var _ *[]cluster.FoundKey = &new(cluster.Restoring).Keys
var _ *time.Time = &new(cluster.Restoring).Made
var _ *cluster.Node = &new(cluster.Restoring).Node
var _ *[]string = &new(cluster.Restoring).Open
var _ *[]byte = &new(cluster.Restoring).Owner
var _ *[]byte = &new(cluster.Restoring).Vouch
var _ *cluster.Restrictions
var _ *string = &new(cluster.Restrictions).Cluster
var _ *bool = &new(cluster.Restrictions).Isolated
var _ *cluster.Partition = &new(cluster.Restrictions).Partition
var _ *[]cluster.Policy = &new(cluster.Restrictions).Policies
var _ *cluster.ResumeSigningClient
var _ map[cluster.ResumeSigningClient]bool
var _ *string = &new(cluster.ResumeSigningClient).Name
var _ *string = &new(cluster.ResumeSigningClient).Slot
var _ func(*cluster.ResumeSigningClient) string = (*cluster.ResumeSigningClient).Kind
var _ *cluster.RetireIdentity
var _ map[cluster.RetireIdentity]bool
var _ *string = &new(cluster.RetireIdentity).Key
var _ func(*cluster.RetireIdentity) string = (*cluster.RetireIdentity).Kind
var _ *cluster.Reviewer
var _ = (*func(*cluster.State, cluster.Command, cluster.Actor) error)(new(cluster.Reviewer))
var _ *cluster.Revocation
var _ map[cluster.Revocation]bool
var _ *string = &new(cluster.Revocation).By
var _ *time.Time = &new(cluster.Revocation).InvalidSince
var _ *string = &new(cluster.Revocation).Issuer
var _ *int = &new(cluster.Revocation).Reason
var _ *string = &new(cluster.Revocation).Serial
var _ *string = &new(cluster.Revocation).Subject
var _ *time.Time = &new(cluster.Revocation).Time
var _ *uint64 = &new(cluster.Revocation).Version
var _ *[11]string = &cluster.RevocationReasons
var _ *cluster.RevokeAPIToken
var _ map[cluster.RevokeAPIToken]bool
var _ *string = &new(cluster.RevokeAPIToken).Account
var _ *string = &new(cluster.RevokeAPIToken).ID
var _ func(*cluster.RevokeAPIToken) string = (*cluster.RevokeAPIToken).Kind
var _ *cluster.RevokeCertificate
var _ map[cluster.RevokeCertificate]bool
var _ *cluster.Revocation = &new(cluster.RevokeCertificate).Entry
var _ *cluster.CRLRef = &new(cluster.RevokeCertificate).Of
var _ func(*cluster.RevokeCertificate, *cluster.State) error = (*cluster.RevokeCertificate).Check
var _ func(*cluster.RevokeCertificate) string = (*cluster.RevokeCertificate).Kind
var _ *cluster.RevokeSigningClient
var _ map[cluster.RevokeSigningClient]bool
var _ *string = &new(cluster.RevokeSigningClient).Name
var _ *string = &new(cluster.RevokeSigningClient).Slot
var _ func(*cluster.RevokeSigningClient) string = (*cluster.RevokeSigningClient).Kind
var _ *cluster.Right
var _ *bool = &new(cluster.Right).Console
var _ *bool = &new(cluster.Right).Everyone
var _ *bool = &new(cluster.Right).PerSlot
var _ *cluster.Permission = &new(cluster.Right).Permission
var _ *[]string = &new(cluster.Right).Roles

const _ = cluster.RightAES
const _ = cluster.RightCertificates
const _ = cluster.RightCreate
const _ = cluster.RightDecrypt
const _ = cluster.RightDelete
const _ = cluster.RightDerive
const _ = cluster.RightHMAC
const _ = cluster.RightRename
const _ = cluster.RightSeal
const _ = cluster.RightSign
const _ = cluster.RightSingleCopies
const _ = cluster.RightWrap

var _ func() []cluster.Right = cluster.Rights
var _ *cluster.RoleGrant
var _ *string = &new(cluster.RoleGrant).Role
var _ *[]string = &new(cluster.RoleGrant).Slots
var _ = cluster.RoleGrant.Conceal
var _ func(cluster.RoleGrant, cluster.Slot) bool = cluster.RoleGrant.Reaches
var _ func(cluster.RoleGrant) string = cluster.RoleGrant.String
var _ func() []string = cluster.Roles
var _ *cluster.Rollback
var _ map[cluster.Rollback]bool
var _ *cluster.BackupPoint = &new(cluster.Rollback).Later
var _ *time.Time = &new(cluster.Rollback).Time
var _ func(cluster.Credential, cluster.Event) cluster.CredentialRule = cluster.RuleFor
var _ *cluster.Run
var _ map[cluster.Run]bool
var _ *string = &new(cluster.Run).Detail
var _ *string = &new(cluster.Run).Did
var _ *bool = &new(cluster.Run).OK
var _ *string = &new(cluster.Run).Reason
var _ *time.Time = &new(cluster.Run).Time
var _ *int = &new(cluster.Run).Took
var _ *int = &new(cluster.Run).Tries
var _ *int = &new(cluster.Run).Try
var _ *cluster.Saved
var _ map[cluster.Saved]bool
var _ *string = &new(cluster.Saved).By
var _ *string = &new(cluster.Saved).Node
var _ *time.Time = &new(cluster.Saved).Time
var _ *uint64 = &new(cluster.Saved).Version
var _ *cluster.Scope
var _ map[cluster.Scope]bool
var _ *cluster.List[string] = &new(cluster.Scope).Keys
var _ *string = &new(cluster.Scope).Related
var _ *bool = &new(cluster.Scope).Scoped
var _ *cluster.List[string] = &new(cluster.Scope).Slots
var _ *cluster.SealedDomain
var _ *bool = &new(cluster.SealedDomain).Cards
var _ **cluster.CarriedSeal = &new(cluster.SealedDomain).Carried
var _ *string = &new(cluster.SealedDomain).Code
var _ *[]byte = &new(cluster.SealedDomain).Key
var _ *[]byte = &new(cluster.SealedDomain).Lock
var _ *cluster.SpareSeal = &new(cluster.SealedDomain).Spare
var _ *[]byte = &new(cluster.SealedDomain).Vouch
var _ *cluster.Seat
var _ map[cluster.Seat]bool
var _ *bool = &new(cluster.Seat).Adopted
var _ *string = &new(cluster.Seat).By
var _ *string = &new(cluster.Seat).ClosedBy
var _ *cluster.CodeFacts = &new(cluster.Seat).CodeFacts
var _ *bool = &new(cluster.Seat).CodeRefused
var _ *time.Time = &new(cluster.Seat).CodeSince
var _ *string = &new(cluster.Seat).Domain
var _ *string = &new(cluster.Seat).Family
var _ *cluster.List[string] = &new(cluster.Seat).From
var _ *int = &new(cluster.Seat).Generation
var _ *bool = &new(cluster.Seat).Kept
var _ *string = &new(cluster.Seat).KeyRing
var _ *int = &new(cluster.Seat).Level
var _ *string = &new(cluster.Seat).MLDSA
var _ *int = &new(cluster.Seat).MaxCode
var _ *int = &new(cluster.Seat).MinCode
var _ *string = &new(cluster.Seat).Mode
var _ *string = &new(cluster.Seat).Module
var _ *int = &new(cluster.Seat).Next
var _ *bool = &new(cluster.Seat).NoDestroy
var _ *string = &new(cluster.Seat).NoDomain
var _ *bool = &new(cluster.Seat).NoToken
var _ *string = &new(cluster.Seat).NoWrappingKey
var _ *string = &new(cluster.Seat).Node
var _ *bool = &new(cluster.Seat).OldCode
var _ *time.Time = &new(cluster.Seat).Opened
var _ *string = &new(cluster.Seat).OpenedBy
var _ *string = &new(cluster.Seat).Opens
var _ *string = &new(cluster.Seat).Reason
var _ *string = &new(cluster.Seat).Receiver
var _ *string = &new(cluster.Seat).ReceiverRSA
var _ *string = &new(cluster.Seat).Relay
var _ *string = &new(cluster.Seat).Sends
var _ *string = &new(cluster.Seat).Serial
var _ *time.Time = &new(cluster.Seat).Since
var _ *bool = &new(cluster.Seat).Software
var _ *cluster.SeatState = &new(cluster.Seat).State
var _ *bool = &new(cluster.Seat).Waits
var _ *cluster.Wrapping = &new(cluster.Seat).Wrapping
var _ *string = &new(cluster.Seat).WrappingKey
var _ *cluster.SeatState
var _ = (*string)(new(cluster.SeatState))

const _ cluster.Credential = cluster.SecondFactors
const _ = cluster.SecretKey

var _ func(string) string = cluster.SecretRight

const _ = cluster.SecurityOfficer
const _ = cluster.SelectedAccounts

var _ func(string, string) string = cluster.Sentence

const _ cluster.Credential = cluster.Sessions

var _ *cluster.SetBackupPlan
var _ map[cluster.SetBackupPlan]bool
var _ *int = &new(cluster.SetBackupPlan).At
var _ *int = &new(cluster.SetBackupPlan).Every
var _ func(*cluster.SetBackupPlan) string = (*cluster.SetBackupPlan).Kind
var _ *cluster.SetCRL
var _ *string = &new(cluster.SetCRL).Issuer
var _ *cluster.CRLRef = &new(cluster.SetCRL).Of
var _ *[]byte = &new(cluster.SetCRL).PublicKey
var _ **cluster.CRLSettings = &new(cluster.SetCRL).Replaces
var _ *cluster.CRLSettings = &new(cluster.SetCRL).Settings
var _ func(*cluster.SetCRL) string = (*cluster.SetCRL).Kind
var _ *cluster.SetDestination
var _ map[cluster.SetDestination]bool
var _ *cluster.Destination = &new(cluster.SetDestination).Destination
var _ **uint64 = &new(cluster.SetDestination).Replaces
var _ func(*cluster.SetDestination) string = (*cluster.SetDestination).Kind
var _ *cluster.SetDomain
var _ *cluster.Actor = &new(cluster.SetDomain).By
var _ *string = &new(cluster.SetDomain).ID
var _ *map[string]cluster.Officer = &new(cluster.SetDomain).Officers
var _ *string = &new(cluster.SetDomain).Replaces
var _ *cluster.SealedDomain = &new(cluster.SetDomain).Sealed
var _ *string = &new(cluster.SetDomain).Slot
var _ func(*cluster.SetDomain) string = (*cluster.SetDomain).Kind
var _ *cluster.SetEscrowSlot
var _ map[cluster.SetEscrowSlot]bool
var _ *string = &new(cluster.SetEscrowSlot).Slot
var _ func(*cluster.SetEscrowSlot) string = (*cluster.SetEscrowSlot).Kind
var _ *cluster.SetIsolation
var _ map[cluster.SetIsolation]bool
var _ *bool = &new(cluster.SetIsolation).Isolated
var _ *string = &new(cluster.SetIsolation).Slot
var _ func(*cluster.SetIsolation) string = (*cluster.SetIsolation).Kind
var _ *cluster.SetLevel
var _ map[cluster.SetLevel]bool
var _ *int = &new(cluster.SetLevel).Level
var _ *string = &new(cluster.SetLevel).Node
var _ *string = &new(cluster.SetLevel).Serial
var _ *string = &new(cluster.SetLevel).Slot
var _ func(*cluster.SetLevel) string = (*cluster.SetLevel).Kind
var _ *cluster.SetNode
var _ *cluster.Node = &new(cluster.SetNode).Node
var _ func(*cluster.SetNode) string = (*cluster.SetNode).Kind
var _ *cluster.SetPartition
var _ *string = &new(cluster.SetPartition).Accounts
var _ *string = &new(cluster.SetPartition).Name
var _ **uint64 = &new(cluster.SetPartition).Replaces
var _ *[]string = &new(cluster.SetPartition).Selected
var _ *string = &new(cluster.SetPartition).Slot
var _ *[]string = &new(cluster.SetPartition).Uses
var _ func(*cluster.SetPartition) string = (*cluster.SetPartition).Kind
var _ *cluster.SetPassword
var _ map[cluster.SetPassword]bool
var _ *string = &new(cluster.SetPassword).Hash
var _ **cluster.ResealedTOTP = &new(cluster.SetPassword).TOTP
var _ func(*cluster.SetPassword) string = (*cluster.SetPassword).Kind
var _ *cluster.SetPolicy
var _ map[cluster.SetPolicy]bool
var _ *string = &new(cluster.SetPolicy).Act
var _ *int = &new(cluster.SetPolicy).Needs
var _ **uint64 = &new(cluster.SetPolicy).Replaces
var _ *string = &new(cluster.SetPolicy).Role
var _ *bool = &new(cluster.SetPolicy).Signed
var _ *string = &new(cluster.SetPolicy).Slot
var _ func(*cluster.SetPolicy) string = (*cluster.SetPolicy).Kind
var _ *cluster.SetPurpose
var _ map[cluster.SetPurpose]bool
var _ *string = &new(cluster.SetPurpose).Key
var _ *string = &new(cluster.SetPurpose).Label
var _ *string = &new(cluster.SetPurpose).Slot
var _ *string = &new(cluster.SetPurpose).Use
var _ func(*cluster.SetPurpose) string = (*cluster.SetPurpose).Kind
var _ *cluster.SetRecipient
var _ map[cluster.SetRecipient]bool
var _ *cluster.Recipient = &new(cluster.SetRecipient).Recipient
var _ **uint64 = &new(cluster.SetRecipient).Replaces
var _ func(*cluster.SetRecipient) string = (*cluster.SetRecipient).Kind
var _ *cluster.SetRecoveryCode
var _ *[]byte = &new(cluster.SetRecoveryCode).Lock
var _ *string = &new(cluster.SetRecoveryCode).Owner
var _ *[]byte = &new(cluster.SetRecoveryCode).Public
var _ *string = &new(cluster.SetRecoveryCode).Replaces
var _ *[]byte = &new(cluster.SetRecoveryCode).Vouch
var _ func(*cluster.SetRecoveryCode) string = (*cluster.SetRecoveryCode).Kind
var _ *cluster.SetRotation
var _ map[cluster.SetRotation]bool
var _ *int = &new(cluster.SetRotation).Days
var _ *string = &new(cluster.SetRotation).Slot
var _ func(*cluster.SetRotation) string = (*cluster.SetRotation).Kind
var _ *cluster.SetSettings
var _ map[cluster.SetSettings]bool
var _ *int = &new(cluster.SetSettings).ClockLimit
var _ *string = &new(cluster.SetSettings).Lease
var _ *string = &new(cluster.SetSettings).Notice
var _ *int = &new(cluster.SetSettings).PackageLife
var _ *uint64 = &new(cluster.SetSettings).Replaces
var _ *int = &new(cluster.SetSettings).SessionIdle
var _ func(*cluster.SetSettings) string = (*cluster.SetSettings).Kind
var _ *cluster.SetSync
var _ **uint64 = &new(cluster.SetSync).Replaces
var _ *string = &new(cluster.SetSync).Slot
var _ *cluster.SyncPolicy = &new(cluster.SetSync).Sync
var _ func(*cluster.SetSync) string = (*cluster.SetSync).Kind
var _ *cluster.SetTOTP
var _ *string = &new(cluster.SetTOTP).Name
var _ *[]byte = &new(cluster.SetTOTP).Salt
var _ *[]byte = &new(cluster.SetTOTP).Sealed
var _ *uint64 = &new(cluster.SetTOTP).Step
var _ func(*cluster.SetTOTP) string = (*cluster.SetTOTP).Kind
var _ *cluster.SetTrust
var _ map[cluster.SetTrust]bool
var _ *bool = &new(cluster.SetTrust).Trust
var _ *string = &new(cluster.SetTrust).Trusted
var _ *string = &new(cluster.SetTrust).Trusting
var _ func(*cluster.SetTrust) string = (*cluster.SetTrust).Kind
var _ *cluster.SetVote
var _ map[cluster.SetVote]bool
var _ *bool = &new(cluster.SetVote).May
var _ *string = &new(cluster.SetVote).Node
var _ func(*cluster.SetVote) string = (*cluster.SetVote).Kind
var _ *cluster.SetWrappingKey
var _ *[]byte = &new(cluster.SetWrappingKey).Blob
var _ *string = &new(cluster.SetWrappingKey).Holders
var _ *string = &new(cluster.SetWrappingKey).Name
var _ *[]byte = &new(cluster.SetWrappingKey).Public
var _ *string = &new(cluster.SetWrappingKey).Slot
var _ func(*cluster.SetWrappingKey) string = (*cluster.SetWrappingKey).Kind
var _ *cluster.Settings
var _ map[cluster.Settings]bool
var _ *string = &new(cluster.Settings).By
var _ *int = &new(cluster.Settings).ClockLimit
var _ *string = &new(cluster.Settings).Notice
var _ *int = &new(cluster.Settings).PackageLife
var _ *int = &new(cluster.Settings).SessionIdle
var _ *time.Time = &new(cluster.Settings).Set
var _ *uint64 = &new(cluster.Settings).Version
var _ func(cluster.Settings) string = cluster.Settings.Words
var _ *cluster.SettleStolen
var _ map[cluster.SettleStolen]bool
var _ *string = &new(cluster.SettleStolen).Key
var _ *string = &new(cluster.SettleStolen).Record
var _ func(*cluster.SettleStolen) string = (*cluster.SettleStolen).Kind
var _ *cluster.Share
var _ *string = &new(cluster.Share).Account
var _ *[]cluster.CardShare = &new(cluster.Share).Cards
var _ *string = &new(cluster.Share).Check
var _ *int = &new(cluster.Share).Index
var _ *string = &new(cluster.Share).Key
var _ *[]byte = &new(cluster.Share).Sealed
var _ func(cluster.Share, []byte) bool = cluster.Share.On

const _ = cluster.Shared

var _ *cluster.SignAudit
var _ map[cluster.SignAudit]bool
var _ *string = &new(cluster.SignAudit).Hash
var _ *uint64 = &new(cluster.SignAudit).Seq
var _ *string = &new(cluster.SignAudit).Signer
var _ *string = &new(cluster.SignAudit).Statement
var _ func(*cluster.SignAudit) string = (*cluster.SignAudit).Kind
var _ *cluster.Signature
var _ *[]byte = &new(cluster.Signature).Authenticator
var _ *[]byte = &new(cluster.Signature).Client
var _ *[]byte = &new(cluster.Signature).Passkey
var _ *[]byte = &new(cluster.Signature).Signature
var _ func(*cluster.Signature) string = (*cluster.Signature).Console
var _ *cluster.Signed
var _ map[cluster.Signed]bool
var _ *int = &new(cluster.Signed).Count
var _ *time.Time = &new(cluster.Signed).Last
var _ *cluster.SignedCRL
var _ *string = &new(cluster.SignedCRL).By
var _ *uint64 = &new(cluster.SignedCRL).Covers
var _ *[]byte = &new(cluster.SignedCRL).DER
var _ *bool = &new(cluster.SignedCRL).Imported
var _ *string = &new(cluster.SignedCRL).Issuer
var _ *time.Time = &new(cluster.SignedCRL).NextUpdate
var _ *string = &new(cluster.SignedCRL).Number
var _ *bool = &new(cluster.SignedCRL).Scoped
var _ *time.Time = &new(cluster.SignedCRL).ThisUpdate
var _ func(cluster.SignedCRL, cluster.SignedCRL) bool = cluster.SignedCRL.Precedes
var _ *cluster.SignedKey
var _ map[cluster.SignedKey]bool
var _ *int = &new(cluster.SignedKey).Count
var _ *string = &new(cluster.SignedKey).Key
var _ *string = &new(cluster.SignedKey).Label
var _ *cluster.Signer
var _ *[]byte = &new(cluster.Signer).Identity
var _ *string = &new(cluster.Signer).Node

const _ cluster.Credential = cluster.SigningCerts

var _ *cluster.SigningClient
var _ *string = &new(cluster.SigningClient).By
var _ *string = &new(cluster.SigningClient).Certificate
var _ *cluster.EnrollmentCode = &new(cluster.SigningClient).Code
var _ *map[string]cluster.Contact = &new(cluster.SigningClient).Contacts
var _ *[]cluster.ClientCopy = &new(cluster.SigningClient).Copies
var _ *time.Time = &new(cluster.SigningClient).Created
var _ *[]byte = &new(cluster.SigningClient).Issuer
var _ *[]string = &new(cluster.SigningClient).Keys
var _ *cluster.Machine = &new(cluster.SigningClient).Machine
var _ *string = &new(cluster.SigningClient).Name
var _ *string = &new(cluster.SigningClient).NewKeys
var _ *bool = &new(cluster.SigningClient).PKCS11
var _ *int = &new(cluster.SigningClient).PerMinute
var _ *bool = &new(cluster.SigningClient).Replicas
var _ *[]string = &new(cluster.SigningClient).Rights
var _ *map[string]cluster.Signed = &new(cluster.SigningClient).Signed
var _ *string = &new(cluster.SigningClient).Slot
var _ *bool = &new(cluster.SigningClient).Suspended
var _ *cluster.Event = &new(cluster.SigningClient).SuspendedBy
var _ *string = &new(cluster.SigningClient).Token
var _ *time.Time = &new(cluster.SigningClient).Until
var _ *[]string = &new(cluster.SigningClient).Uses
var _ *uint64 = &new(cluster.SigningClient).Version
var _ func(cluster.SigningClient) cluster.Actor = cluster.SigningClient.Actor
var _ func(cluster.SigningClient) cluster.Contact = cluster.SigningClient.Contact
var _ func(cluster.SigningClient, time.Time) []cluster.ClientCopy = cluster.SigningClient.CopiesInContact
var _ func(cluster.SigningClient) bool = cluster.SigningClient.Ended
var _ func(cluster.SigningClient) bool = cluster.SigningClient.Enrolled
var _ func(cluster.SigningClient) []string = cluster.SigningClient.Granted
var _ func(cluster.SigningClient, string) bool = cluster.SigningClient.May
var _ func(cluster.SigningClient, string) bool = cluster.SigningClient.SealsIn
var _ func(cluster.SigningClient, cluster.Held) bool = cluster.SigningClient.SeesType
var _ func(cluster.SigningClient) time.Time = cluster.SigningClient.Since
var _ func(cluster.SigningClient) cluster.Event = cluster.SigningClient.SuspendedAt
var _ func(cluster.SigningClient) cluster.Signed = cluster.SigningClient.Total
var _ func(cluster.SigningClient, time.Time) bool = cluster.SigningClient.UsesPrevious

const _ cluster.Credential = cluster.SigningTokens

var _ *cluster.Silence
var _ map[cluster.Silence]bool
var _ *bool = &new(cluster.Silence).Active
var _ *uint64 = &new(cluster.Silence).Committed
var _ *uint64 = &new(cluster.Silence).Log
var _ *bool = &new(cluster.Silence).Silent
var _ *uint64 = &new(cluster.Silence).Term

const _ = cluster.SilencePath

var _ *cluster.Slot
var _ *time.Time = &new(cluster.Slot).Created
var _ *[]cluster.Split = &new(cluster.Slot).Custody
var _ *cluster.Domain = &new(cluster.Slot).Domain
var _ *cluster.Former = &new(cluster.Slot).Former
var _ *bool = &new(cluster.Slot).Isolated
var _ *string = &new(cluster.Slot).Label
var _ *map[string]cluster.Officer = &new(cluster.Slot).Officers
var _ *cluster.Partition = &new(cluster.Slot).Partition
var _ *map[string]cluster.Policy = &new(cluster.Slot).Policies
var _ *int = &new(cluster.Slot).RotateEvery
var _ *time.Time = &new(cluster.Slot).RotateSince
var _ *map[string]cluster.Seat = &new(cluster.Slot).Seats
var _ *cluster.SyncPolicy = &new(cluster.Slot).Sync
var _ *[]cluster.Vacancy = &new(cluster.Slot).Vacant
var _ *[]cluster.WrappingKey = &new(cluster.Slot).WrappingKeys
var _ func(cluster.Slot, []string) bool = cluster.Slot.AllowsNew
var _ = cluster.Slot.Conceal
var _ func(cluster.Slot, string) bool = cluster.Slot.Due
var _ func(cluster.Slot, int) (cluster.Split, bool) = cluster.Slot.Generation
var _ func(cluster.Slot, string) bool = cluster.Slot.HasWrappingKey
var _ func(cluster.Slot) string = cluster.Slot.ID
var _ func(cluster.Slot, string, string) bool = cluster.Slot.Lowers
var _ func(cluster.Slot) (cluster.Split, bool) = cluster.Slot.Newest
var _ func(cluster.Slot) int = cluster.Slot.NextGeneration
var _ func(cluster.Slot, string, []byte) (cluster.Officer, bool) = cluster.Slot.OfficerOf
var _ func(cluster.Slot, string) bool = cluster.Slot.OutsideDomain
var _ func(cluster.Slot, cluster.Actor, ...string) error = cluster.Slot.Refuses
var _ func(cluster.Slot, cluster.Seat) bool = cluster.Slot.RequiresCards
var _ func(cluster.Slot) map[string][]string = cluster.Slot.SameTokens
var _ func(cluster.Slot, string) cluster.Slot = cluster.Slot.SealedFor
var _ func(cluster.Slot, string) bool = cluster.Slot.Takes
var _ func(cluster.Slot) string = cluster.Slot.Title
var _ func(cluster.Slot, string, string) string = cluster.Slot.TooLow
var _ func(cluster.Slot, string) bool = cluster.Slot.Unwraps
var _ func(cluster.Slot, string) (cluster.Vacancy, bool) = cluster.Slot.Vacancy
var _ func(cluster.Slot, string) cluster.Vacancy = cluster.Slot.VacancyAfterLoss
var _ func(cluster.Slot) cluster.WrappingKey = cluster.Slot.WrappingKey
var _ func() []cluster.PolicyAct = cluster.SlotPolicyActs
var _ *cluster.SlotShare
var _ *string = &new(cluster.SlotShare).Account
var _ *[]cluster.CardShare = &new(cluster.SlotShare).Cards
var _ *string = &new(cluster.SlotShare).Check
var _ *int = &new(cluster.SlotShare).Index
var _ *string = &new(cluster.SlotShare).Key
var _ *[]byte = &new(cluster.SlotShare).Sealed
var _ *cluster.Share = &new(cluster.SlotShare).Share
var _ *string = &new(cluster.SlotShare).Slot
var _ *cluster.Split = &new(cluster.SlotShare).Split
var _ func(cluster.SlotShare, []byte) bool = cluster.SlotShare.On
var _ *cluster.SpareSeal
var _ *string = &new(cluster.SpareSeal).Code
var _ *[]byte = &new(cluster.SpareSeal).Key
var _ *[]byte = &new(cluster.SpareSeal).Link
var _ *[]byte = &new(cluster.SpareSeal).Lock
var _ *time.Time = &new(cluster.SpareSeal).Set
var _ *[]byte = &new(cluster.SpareSeal).Vouch
var _ func(cluster.SpareSeal, cluster.Officer) bool = cluster.SpareSeal.Opens
var _ *cluster.Split
var _ *string = &new(cluster.Split).By
var _ *bool = &new(cluster.Split).Cards
var _ *string = &new(cluster.Split).Check
var _ *time.Time = &new(cluster.Split).Created
var _ *int = &new(cluster.Split).Generation
var _ *string = &new(cluster.Split).ID
var _ *[]string = &new(cluster.Split).Nodes
var _ *int = &new(cluster.Split).SealedAs
var _ *[]cluster.Share = &new(cluster.Split).Shares
var _ *[]string = &new(cluster.Split).Stray
var _ *int = &new(cluster.Split).Threshold
var _ func(cluster.Split) []string = cluster.Split.Holders
var _ func(cluster.Split, cluster.Split) bool = cluster.Split.SameSecret
var _ func(cluster.Split, string) (cluster.Share, bool) = cluster.Split.Share
var _ *cluster.StageCRL
var _ *cluster.CRLRef = &new(cluster.StageCRL).Of
var _ *cluster.CRLPart = &new(cluster.StageCRL).Part
var _ func(*cluster.StageCRL) string = (*cluster.StageCRL).Kind

const _ = cluster.Started

var _ *cluster.State
var _ *map[string]cluster.Acceptance = &new(cluster.State).Accepted
var _ *map[string]cluster.Account = &new(cluster.State).Accounts
var _ *map[string]cluster.Act = &new(cluster.State).Acts
var _ *map[string]cluster.Approval = &new(cluster.State).Approvals
var _ *map[string]cluster.App = &new(cluster.State).Apps
var _ *[]cluster.Entry = &new(cluster.State).Audit
var _ *string = &new(cluster.State).AuditBase
var _ *cluster.Backup = &new(cluster.State).Backup
var _ *[]cluster.CRLPart = &new(cluster.State).CRLParts
var _ *map[string]cluster.CRL = &new(cluster.State).CRLs
var _ *cluster.CertificateRecords = &new(cluster.State).Certificates
var _ *[]cluster.Checkpoint = &new(cluster.State).Checkpoints
var _ *cluster.Info = &new(cluster.State).Cluster
var _ *map[string]cluster.Custodian = &new(cluster.State).Custodians
var _ *map[string]cluster.Destination = &new(cluster.State).Destinations
var _ *map[string]cluster.Destruction = &new(cluster.State).Destroyed
var _ *cluster.Escrow = &new(cluster.State).Escrow
var _ *[]cluster.Forced = &new(cluster.State).Forced
var _ *uint64 = &new(cluster.State).Index
var _ *map[string]cluster.Invite = &new(cluster.State).Invites
var _ *[]cluster.IssuedCertificate = &new(cluster.State).Issued
var _ *map[string]map[string]cluster.Inventory = &new(cluster.State).Keys
var _ *cluster.Lease = &new(cluster.State).Lease
var _ *map[string]cluster.Node = &new(cluster.State).Nodes
var _ *cluster.Notices = &new(cluster.State).Notices
var _ *map[string]cluster.Package = &new(cluster.State).Packages
var _ *map[string]cluster.Policy = &new(cluster.State).Policies
var _ *map[string]cluster.Recipient = &new(cluster.State).Recipients
var _ *map[string]cluster.Slot = &new(cluster.State).Removed
var _ *cluster.Settings = &new(cluster.State).Settings
var _ *map[string]cluster.Signer = &new(cluster.State).Signers
var _ *map[string]cluster.SigningClient = &new(cluster.State).SigningClients
var _ *map[string]cluster.Slot = &new(cluster.State).Slots
var _ *map[string]cluster.Stolen = &new(cluster.State).Stolen
var _ *map[string][]cluster.Edge = &new(cluster.State).Trust
var _ *map[string]cluster.Vanished = &new(cluster.State).Uncertified
var _ *map[string]cluster.Unmet = &new(cluster.State).Unmet
var _ *map[string]cluster.Vanished = &new(cluster.State).Vanished
var _ func(*cluster.State, string, string) (cluster.Held, bool) = (*cluster.State).AbsentKey
var _ func(*cluster.State, string) map[string]cluster.Held = (*cluster.State).AbsentKeys
var _ func(*cluster.State, string, string) (cluster.Acceptance, bool) = (*cluster.State).Acceptance
var _ = (*cluster.State).AccessChanges
var _ func(*cluster.State, string, string) (cluster.CRL, error) = (*cluster.State).ActiveCRL
var _ func(*cluster.State) []cluster.CRL = (*cluster.State).ActiveCRLs
var _ func(*cluster.State, string, *crypto_x509.Certificate) error = (*cluster.State).Admits
var _ func(*cluster.State, []cluster.Vote, cluster.Actor, string) (int, int, string) = (*cluster.State).Agreement
var _ func(*cluster.State) []cluster.Policy = (*cluster.State).AllPolicies
var _ func(*cluster.State, cluster.Approval, cluster.Actor, string) bool = (*cluster.State).AskedBy
var _ func(*cluster.State, string) cluster.Audience = (*cluster.State).AudienceOf
var _ func(*cluster.State) []string = (*cluster.State).Awaited
var _ func(*cluster.State, string, string) []cluster.StoredBackup = (*cluster.State).BackedUp
var _ func(*cluster.State, string) bool = (*cluster.State).Barred
var _ = (*cluster.State).BarredChanges
var _ func(*cluster.State, cluster.CRL) cluster.CertificateSummary = (*cluster.State).CACertificate
var _ func(*cluster.State, cluster.CRL) string = (*cluster.State).CAName
var _ func(*cluster.State, string, string) (cluster.CRL, error) = (*cluster.State).CRLOf
var _ func(*cluster.State) []cluster.Capacity = (*cluster.State).Capacities
var _ func(*cluster.State, []byte) string = (*cluster.State).CardCustodian
var _ func(*cluster.State, cluster.Share) []cluster.CardShare = (*cluster.State).CardsOf
var _ func(*cluster.State, string, string, ...int) *cluster.CarrySeat = (*cluster.State).Carried
var _ func(*cluster.State, string, string, string, ...int) *cluster.CarrySeat = (*cluster.State).CarriedFor
var _ func(*cluster.State, string) string = (*cluster.State).CertificateOwner
var _ func(*cluster.State, string, string, string) (string, bool) = (*cluster.State).CertifiedPurpose
var _ func(*cluster.State, string, string, string) bool = (*cluster.State).ChangesPurpose
var _ func(*cluster.State, cluster.Actor, time.Time) error = (*cluster.State).CheckAPIToken
var _ func(*cluster.State, string, string) error = (*cluster.State).CheckEscrow
var _ func(*cluster.State, string, string, time.Time) error = (*cluster.State).CheckFreeze
var _ func(*cluster.State, string, string, string, time.Time) error = (*cluster.State).CheckInvite
var _ func(*cluster.State, string, string, string, string) error = (*cluster.State).CheckLevel
var _ func(*cluster.State, context.Context, cluster.Actor, time.Time) (string, error) = (*cluster.State).CheckRejoin
var _ func(*cluster.State, string) error = (*cluster.State).CheckReplaceEscrowed
var _ func(*cluster.State, string, string, int, string) error = (*cluster.State).CheckRestore
var _ func(*cluster.State, []string) error = (*cluster.State).CheckRestorers
var _ func(*cluster.State, cluster.Command, cluster.Actor) error = (*cluster.State).CheckUses
var _ func(*cluster.State, string, []string, time.Time) bool = (*cluster.State).Claimed
var _ func(*cluster.State, string) (cluster.SigningClient, bool) = (*cluster.State).ClientWith
var _ func(*cluster.State) bool = (*cluster.State).ComparesAccess
var _ = (*cluster.State).Conceal
var _ func(*cluster.State, string, ...string) cluster.Copies = (*cluster.State).Copies
var _ func(*cluster.State, cluster.Policy) int = (*cluster.State).CouldApprove
var _ func(*cluster.State, cluster.Approval, cluster.Vote) bool = (*cluster.State).Counts
var _ func(*cluster.State, string) bool = (*cluster.State).CoveredAct
var _ func(*cluster.State, string, string) bool = (*cluster.State).Covers
var _ func(*cluster.State, string) []cluster.BackedUp = (*cluster.State).CurrentBackups
var _ func(*cluster.State, string) map[string]cluster.CertificateRecord = (*cluster.State).CurrentCertificates
var _ func(*cluster.State, string, string) (cluster.Destruction, bool) = (*cluster.State).Destruction
var _ func(*cluster.State, string, time.Time) string = (*cluster.State).DomainOfferWords
var _ func(*cluster.State, string, string) (cluster.Edge, bool) = (*cluster.State).Edge
var _ func(*cluster.State, uint64) (cluster.Entry, bool) = (*cluster.State).EntryAt
var _ func(*cluster.State) string = (*cluster.State).Era
var _ = (*cluster.State).EscrowHolders
var _ func(*cluster.State, cluster.Escrowed) cluster.EscrowVerdict = (*cluster.State).EscrowVerdict
var _ func(*cluster.State, string) []string = (*cluster.State).EscrowVerifiers
var _ func(*cluster.State, string) []cluster.StolenKey = (*cluster.State).Exposed
var _ func(*cluster.State, cluster.Command) error = (*cluster.State).Follows
var _ func(*cluster.State) bool = (*cluster.State).GuardsDestruction
var _ func(*cluster.State, string) bool = (*cluster.State).GuardsDestructionIn
var _ func(*cluster.State) bool = (*cluster.State).GuardsTravel
var _ func(*cluster.State, string, time.Time) bool = (*cluster.State).HasNamesake
var _ func(*cluster.State) string = (*cluster.State).Hash
var _ func(*cluster.State, time.Time) bool = (*cluster.State).HeldByRestore
var _ func(*cluster.State, []string) map[string][]cluster.StolenKey = (*cluster.State).HeldOnlyBy
var _ = (*cluster.State).Hidden
var _ func(*cluster.State, string, string, cluster.Split) error = (*cluster.State).Holds
var _ func(*cluster.State, string, string) bool = (*cluster.State).InCeremony
var _ func(*cluster.State, cluster.Approval) cluster.Slot = (*cluster.State).Inherited
var _ func(*cluster.State, cluster.App) []string = (*cluster.State).Instances
var _ = (*cluster.State).KeyAccess
var _ func(*cluster.State, string, string) string = (*cluster.State).KeyKind
var _ func(*cluster.State, string, string) bool = (*cluster.State).KeyRestored
var _ func(*cluster.State, string, []string) []string = (*cluster.State).KindsOf
var _ func(*cluster.State, cluster.SigningClient) int = (*cluster.State).KnownNodes
var _ func(*cluster.State, string) cluster.Slot = (*cluster.State).Labeled
var _ func(*cluster.State) []string = (*cluster.State).Labels
var _ func(*cluster.State, *cluster.CarrySeat, string) bool = (*cluster.State).Lacks
var _ func(*cluster.State, cluster.BackupPoint) bool = (*cluster.State).LacksChangesOf
var _ func(*cluster.State, string, string, string) cluster.Held = (*cluster.State).LastKnown
var _ func(*cluster.State, string, []string) time.Time = (*cluster.State).LastReport
var _ func(*cluster.State, string) (cluster.Forced, bool) = (*cluster.State).LeftBehind
var _ func(*cluster.State, string, *cluster.ReportKeys) bool = (*cluster.State).Lists
var _ func(*cluster.State, string, cluster.Split) int = (*cluster.State).Live
var _ func(*cluster.State, string) (string, int) = (*cluster.State).LossWithNode
var _ func(*cluster.State, string, []byte) error = (*cluster.State).MayAddCard
var _ func(*cluster.State, cluster.Approval, cluster.Actor) error = (*cluster.State).MayDecide
var _ func(*cluster.State, cluster.Command, cluster.Actor, string, time.Time) bool = (*cluster.State).NeedsApproval
var _ func(*cluster.State, cluster.Approval) bool = (*cluster.State).NeedsSignature
var _ func(*cluster.State, cluster.SigningClient) (string, bool) = (*cluster.State).NewKeyPurpose
var _ func(*cluster.State, cluster.Slot, cluster.FormerToken) string = (*cluster.State).NowIn
var _ func(*cluster.State) []string = (*cluster.State).Older
var _ func(*cluster.State, string, []string) []string = (*cluster.State).Origins
var _ func(*cluster.State, cluster.Approval) []string = (*cluster.State).OriginsOf
var _ func(*cluster.State) []string = (*cluster.State).OutboundSecrets
var _ func(*cluster.State, cluster.Approval) bool = (*cluster.State).Outdated
var _ func(*cluster.State, []byte) string = (*cluster.State).PasskeyOwner
var _ func(*cluster.State, string, time.Time) []cluster.PendingAPIToken = (*cluster.State).PendingAPITokens
var _ func(*cluster.State, string, string) (cluster.Policy, bool) = (*cluster.State).Policy
var _ func(*cluster.State, cluster.Command, cluster.Actor, []string, []string, time.Time) (cluster.Preview, error) = (*cluster.State).Preview
var _ func(*cluster.State) int = (*cluster.State).Protocol
var _ func(*cluster.State, string, cluster.CertificateRecord) (cluster.Act, bool) = (*cluster.State).Recording
var _ func(*cluster.State, cluster.Command, cluster.Actor, string) error = (*cluster.State).Refuses
var _ = (*cluster.State).RemovedAccess
var _ func(*cluster.State, string) []cluster.BackedUp = (*cluster.State).RemovedBackups
var _ func(*cluster.State, cluster.CRL) bool = (*cluster.State).Renamed
var _ func(*cluster.State, string, string, iter.Seq[cluster.Held], []string, int) ([]*cluster.ReportKeys, int) = (*cluster.State).Report
var _ func(*cluster.State, string, string, iter.Seq[cluster.Held], []string, int) ([]*cluster.ReportKeys, int) = (*cluster.State).ReportAgain
var _ func(*cluster.State, cluster.Approval) []cluster.Requirement = (*cluster.State).Requirements
var _ func(*cluster.State) []string = (*cluster.State).RestoreObstacles
var _ func(*cluster.State, []string) cluster.Restorers = (*cluster.State).Restorers
var _ func(*cluster.State, string) *cluster.Restrictions = (*cluster.State).RestrictionsOf
var _ func(*cluster.State, cluster.BackupPoint) bool = (*cluster.State).Reveals
var _ func(*cluster.State, context.Context, cluster.Command, cluster.Actor) error = (*cluster.State).Review
var _ func(*cluster.State, string, string, string) (cluster.Revocation, bool) = (*cluster.State).RevocationOf
var _ func(*cluster.State, string, string) bool = (*cluster.State).SealRequested
var _ func(*cluster.State, cluster.Actor, string) bool = (*cluster.State).Sees
var _ func(*cluster.State, cluster.SigningClient, string) bool = (*cluster.State).Serves
var _ func(*cluster.State, func(cluster.Share) bool) []cluster.SlotShare = (*cluster.State).Shares
var _ func(*cluster.State, []byte) []cluster.SlotShare = (*cluster.State).SharesOn
var _ func(*cluster.State, string, string, cluster.Actor) (cluster.CRL, error) = (*cluster.State).SignableCRL
var _ = (*cluster.State).SlotAccess
var _ func(*cluster.State, any) = (*cluster.State).Spare
var _ func(*cluster.State) []string = (*cluster.State).StillClosed
var _ func(*cluster.State, cluster.Split) []string = (*cluster.State).StrayCards
var _ func(*cluster.State) []string = (*cluster.State).SuspendedClients
var _ func(*cluster.State, string, string) cluster.Tested = (*cluster.State).Tested
var _ func(*cluster.State, string, []string, time.Time) cluster.Trips = (*cluster.State).Trips
var _ func(*cluster.State, string) []string = (*cluster.State).TrustedBy
var _ func(*cluster.State, string, string) bool = (*cluster.State).Trusts
var _ func(*cluster.State, *cluster.Package, string, time.Time) bool = (*cluster.State).Unanswered
var _ func(*cluster.State, cluster.CRL) bool = (*cluster.State).Unconfirmed
var _ func(*cluster.State, string) (string, bool) = (*cluster.State).UnenforcedPolicy
var _ func(*cluster.State) bool = (*cluster.State).Unfinished
var _ func(*cluster.State, string, string) cluster.Unmet = (*cluster.State).UnmetOf
var _ func(*cluster.State, string) []cluster.BackedUp = (*cluster.State).UsableBackups
var _ func(*cluster.State, string, string) (cluster.Vanished, bool) = (*cluster.State).VanishedCertificate
var _ func(*cluster.State) []cluster.Vanished = (*cluster.State).VanishedCertificates
var _ func(*cluster.State, string, string) (cluster.Vanished, bool) = (*cluster.State).VanishedKey
var _ func(*cluster.State) []cluster.Vanished = (*cluster.State).VanishedKeys
var _ func(*cluster.State, cluster.Approval) []byte = (*cluster.State).VoteChallenge
var _ func(*cluster.State, cluster.Approval) (int, int) = (*cluster.State).Votes
var _ func(*cluster.State) *cluster.State = (*cluster.State).Whole
var _ func(*cluster.State, io.Writer) error = (*cluster.State).WriteBackup
var _ *cluster.Status
var _ *uint64 = &new(cluster.Status).Applied
var _ *time.Time = &new(cluster.Status).LastContact
var _ *string = &new(cluster.Status).Leader
var _ *string = &new(cluster.Status).Node
var _ *bool = &new(cluster.Status).Quorum
var _ *string = &new(cluster.Status).Role
var _ *[]string = &new(cluster.Status).Standbys
var _ *uint64 = &new(cluster.Status).Term
var _ *[]string = &new(cluster.Status).Voters

const _ cluster.Fate = cluster.Stays

var _ *cluster.Stolen
var _ *[]string = &new(cluster.Stolen).Barred
var _ *string = &new(cluster.Stolen).By
var _ *int = &new(cluster.Stolen).Held
var _ *map[string]cluster.StolenKey = &new(cluster.Stolen).Keys
var _ *string = &new(cluster.Stolen).Node
var _ *string = &new(cluster.Stolen).Protector
var _ *[]string = &new(cluster.Stolen).Serials
var _ *time.Time = &new(cluster.Stolen).Time
var _ = cluster.Stolen.Conceal
var _ func(cluster.Stolen) int = cluster.Stolen.Open
var _ *cluster.StolenKey
var _ map[cluster.StolenKey]bool
var _ *string = &new(cluster.StolenKey).By
var _ *time.Time = &new(cluster.StolenKey).Dealt
var _ *bool = &new(cluster.StolenKey).Escrow
var _ *cluster.Held = &new(cluster.StolenKey).Key
var _ *string = &new(cluster.StolenKey).Mode
var _ *string = &new(cluster.StolenKey).Slot
var _ func(cluster.StolenKey) string = cluster.StolenKey.Name
var _ *cluster.StoreCRL
var _ *string = &new(cluster.StoreCRL).Act
var _ *cluster.SignedCRL = &new(cluster.StoreCRL).List
var _ *cluster.CRLRef = &new(cluster.StoreCRL).Of
var _ *int = &new(cluster.StoreCRL).Staged
var _ func(cluster.StoreCRL, *cluster.State) []cluster.Command = cluster.StoreCRL.InParts
var _ func(*cluster.StoreCRL) string = (*cluster.StoreCRL).Kind
var _ *cluster.StoredAt
var _ map[cluster.StoredAt]bool
var _ *string = &new(cluster.StoredAt).File
var _ *bool = &new(cluster.StoredAt).Local
var _ *string = &new(cluster.StoredAt).Node
var _ *string = &new(cluster.StoredAt).Target
var _ *cluster.StoredBackup
var _ *time.Time = &new(cluster.StoredBackup).Created
var _ *string = &new(cluster.StoredBackup).File
var _ *string = &new(cluster.StoredBackup).ID
var _ *uint64 = &new(cluster.StoredBackup).Index
var _ *[]byte = &new(cluster.StoredBackup).Keys
var _ *bool = &new(cluster.StoredBackup).Local
var _ *string = &new(cluster.StoredBackup).Opens
var _ *string = &new(cluster.StoredBackup).Target
var _ *string = &new(cluster.StoredBackup).Under

const _ cluster.Fate = cluster.Suspended

var _ *cluster.SyncPolicy
var _ *bool = &new(cluster.SyncPolicy).BackupFirst
var _ *string = &new(cluster.SyncPolicy).By
var _ *bool = &new(cluster.SyncPolicy).Certificates
var _ *bool = &new(cluster.SyncPolicy).Data
var _ *int = &new(cluster.SyncPolicy).Deletions
var _ *string = &new(cluster.SyncPolicy).Mode
var _ *int = &new(cluster.SyncPolicy).Most
var _ *[]string = &new(cluster.SyncPolicy).Nodes
var _ *int = &new(cluster.SyncPolicy).Ready
var _ *bool = &new(cluster.SyncPolicy).Seal
var _ *time.Time = &new(cluster.SyncPolicy).Set
var _ *[]string = &new(cluster.SyncPolicy).Types
var _ *uint64 = &new(cluster.SyncPolicy).Version
var _ func(cluster.SyncPolicy) bool = cluster.SyncPolicy.ByItself
var _ func(cluster.SyncPolicy) time.Duration = cluster.SyncPolicy.Delay
var _ func(cluster.SyncPolicy) string = cluster.SyncPolicy.DeletionWords
var _ func(cluster.SyncPolicy, cluster.Held) bool = cluster.SyncPolicy.Moves
var _ func(cluster.SyncPolicy, string) bool = cluster.SyncPolicy.Takes
var _ func(cluster.SyncPolicy) string = cluster.SyncPolicy.Words
var _ *cluster.TOTP
var _ *time.Time = &new(cluster.TOTP).Created
var _ *uint64 = &new(cluster.TOTP).LastStep
var _ *[]byte = &new(cluster.TOTP).Salt
var _ *[]byte = &new(cluster.TOTP).Sealed
var _ *cluster.TakeLease
var _ map[cluster.TakeLease]bool
var _ *string = &new(cluster.TakeLease).ID
var _ func(*cluster.TakeLease) string = (*cluster.TakeLease).Kind
var _ *cluster.TakeOverLease
var _ map[cluster.TakeOverLease]bool
var _ *string = &new(cluster.TakeOverLease).From
var _ *cluster.Actor = &new(cluster.TakeOverLease).Holder
var _ *string = &new(cluster.TakeOverLease).ID
var _ func(*cluster.TakeOverLease) string = (*cluster.TakeOverLease).Kind
var _ *cluster.TakeTurn
var _ map[cluster.TakeTurn]bool
var _ *string = &new(cluster.TakeTurn).App
var _ *int = &new(cluster.TakeTurn).Seconds
var _ *string = &new(cluster.TakeTurn).Way
var _ func(*cluster.TakeTurn) string = (*cluster.TakeTurn).Kind

const _ = cluster.TestFailed
const _ = cluster.TestMissing
const _ = cluster.TestOpened
const _ = cluster.TestVerified

var _ *cluster.Tested
var _ map[cluster.Tested]bool
var _ **cluster.DrillFailure = &new(cluster.Tested).Failure
var _ *string = &new(cluster.Tested).Opens
var _ *string = &new(cluster.Tested).Result
var _ *time.Time = &new(cluster.Tested).Time
var _ func(cluster.Tested, *cluster.State, string, uint64) bool = cluster.Tested.Counts
var _ func() []string = cluster.TrailActs
var _ *cluster_link.Transport = new(cluster.Transport)
var _ *cluster.Trip
var _ map[cluster.Trip]bool
var _ *time.Time = &new(cluster.Trip).Last
var _ *string = &new(cluster.Trip).Package
var _ *string = &new(cluster.Trip).Reason
var _ *int = &new(cluster.Trip).Tries
var _ *cluster.Trips
var _ func(cluster.Trips, string, string, time.Time) cluster.Trip = cluster.Trips.Again
var _ func(cluster.Trips, string, string, time.Time) cluster.Trip = cluster.Trips.To
var _ func(cluster.Trips, string, string, time.Time) cluster.Trip = cluster.Trips.Update
var _ func(cluster.Trips, func(node string, fp string) bool) map[string]int = cluster.Trips.Waiting
var _ *cluster.Turn
var _ map[cluster.Turn]bool
var _ *time.Time = &new(cluster.Turn).Since
var _ *time.Time = &new(cluster.Turn).Until

const _ = cluster.TurnNext
const _ = cluster.TurnNow
const _ = cluster.TurnSafe
const _ = cluster.TurnWait
const _ cluster.Code = cluster.Uncertain

var _ *cluster.UnlockAccount
var _ map[cluster.UnlockAccount]bool
var _ *string = &new(cluster.UnlockAccount).Name
var _ func(*cluster.UnlockAccount) string = (*cluster.UnlockAccount).Kind
var _ *cluster.Unmet
var _ *[]string = &new(cluster.Unmet).Attributes
var _ *string = &new(cluster.Unmet).Client
var _ *string = &new(cluster.Unmet).Key
var _ *bool = &new(cluster.Unmet).Sealable
var _ *string = &new(cluster.Unmet).Slot

const _ = cluster.Unwrappings
const _ cluster.Code = cluster.Upgrade
const _ = cluster.UseCA
const _ = cluster.UseEscrow
const _ = cluster.UseNewCA
const _ = cluster.UseNewOCSP
const _ = cluster.UseNewOther
const _ = cluster.UseOCSP
const _ = cluster.UseOther

var _ func() []string = cluster.Uses
var _ func(string) []string = cluster.UsesOfKey
var _ *cluster.Vacancy
var _ map[cluster.Vacancy]bool
var _ *bool = &new(cluster.Vacancy).Kept
var _ *int = &new(cluster.Vacancy).Level
var _ *string = &new(cluster.Vacancy).Mode
var _ *string = &new(cluster.Vacancy).Module
var _ *string = &new(cluster.Vacancy).Node
var _ func(cluster.Vacancy) bool = cluster.Vacancy.Guarded
var _ *cluster.Vanished
var _ map[cluster.Vanished]bool
var _ *cluster.StoredAt = &new(cluster.Vanished).Backup
var _ *string = &new(cluster.Vanished).Cause
var _ *cluster.Held = &new(cluster.Vanished).Key
var _ *string = &new(cluster.Vanished).Node
var _ *string = &new(cluster.Vanished).Slot
var _ *time.Time = &new(cluster.Vanished).Time
var _ func(cluster.Vanished) string = cluster.Vanished.Words

const _ = cluster.VanishedDeleted
const _ = cluster.VanishedWithNode
const _ = cluster.VanishedWithToken

var _ *cluster.Views
var _ func(*cluster.Views, *cluster.State, cluster.Actor) *cluster.State = (*cluster.Views).For
var _ *cluster.Vote
var _ map[cluster.Vote]bool
var _ *string = &new(cluster.Vote).Account
var _ *time.Time = &new(cluster.Vote).Joined
var _ *string = &new(cluster.Vote).Node
var _ **cluster.Signature = &new(cluster.Vote).Signature
var _ *time.Time = &new(cluster.Vote).Since
var _ *time.Time = &new(cluster.Vote).Time
var _ *cluster.Watcher
var _ cluster.Watcher = interface {
	Gone(ctx context.Context, node string) error
	Silence(ctx context.Context, node string) (cluster.Silence, error)
}(nil)
var _ func(cluster.Watcher, context.Context, string) error = cluster.Watcher.Gone
var _ func(cluster.Watcher, context.Context, string) (cluster.Silence, error) = cluster.Watcher.Silence
var _ func(context.Context, cluster.Reviewer) context.Context = cluster.WithReviewer
var _ *cluster.Withdraw
var _ map[cluster.Withdraw]bool
var _ *string = &new(cluster.Withdraw).ID
var _ func(*cluster.Withdraw) string = (*cluster.Withdraw).Kind
var _ *cluster.WithdrawDestruction
var _ map[cluster.WithdrawDestruction]bool
var _ *string = &new(cluster.WithdrawDestruction).Key
var _ *string = &new(cluster.WithdrawDestruction).Slot
var _ func(*cluster.WithdrawDestruction) string = (*cluster.WithdrawDestruction).Kind
var _ *cluster.Wrapping
var _ map[cluster.Wrapping]bool
var _ *string = &new(cluster.Wrapping).Domain
var _ *string = &new(cluster.Wrapping).Family
var _ *string = &new(cluster.Wrapping).KeyRing
var _ *string = &new(cluster.Wrapping).MLDSA
var _ *string = &new(cluster.Wrapping).NoDomain
var _ *string = &new(cluster.Wrapping).NoWrappingKey
var _ *string = &new(cluster.Wrapping).Opens
var _ *string = &new(cluster.Wrapping).ReceiverRSA
var _ *string = &new(cluster.Wrapping).Relay
var _ *string = &new(cluster.Wrapping).Sends
var _ *string = &new(cluster.Wrapping).WrappingKey
var _ *cluster.WrappingKey
var _ *[]byte = &new(cluster.WrappingKey).Blob
var _ *string = &new(cluster.WrappingKey).By
var _ *bool = &new(cluster.WrappingKey).Ended
var _ *string = &new(cluster.WrappingKey).Holders
var _ *string = &new(cluster.WrappingKey).ID
var _ *string = &new(cluster.WrappingKey).Name
var _ *[]byte = &new(cluster.WrappingKey).Public
var _ *time.Time = &new(cluster.WrappingKey).Set

const _ = cluster.Wrappings

var _ *cluster_link_linktest.Fabric
var _ **cluster_link_linktest.Signer = &new(cluster_link_linktest.Fabric).Owner
var _ func(*cluster_link_linktest.Fabric, string) (string, error) = (*cluster_link_linktest.Fabric).Address
var _ func(*cluster_link_linktest.Fabric, string, *crypto_x509.Certificate) error = (*cluster_link_linktest.Fabric).Admit
var _ func(*cluster_link_linktest.Fabric, string, bool) = (*cluster_link_linktest.Fabric).Ban
var _ func(*cluster_link_linktest.Fabric, string) *cluster_link_linktest.Signer = (*cluster_link_linktest.Fabric).Identity
var _ func(*cluster_link_linktest.Fabric, string, *cluster_link_linktest.Signer) = (*cluster_link_linktest.Fabric).Move
var _ func(*cluster_link_linktest.Fabric) []*crypto_x509.Certificate = (*cluster_link_linktest.Fabric).Owners
var _ func(*cluster_link_linktest.Fabric, *testing.T, string, func(net.Listener) error, func() error) = (*cluster_link_linktest.Fabric).Serve
var _ func(*cluster_link_linktest.Fabric, *cluster_link_linktest.Signer) = (*cluster_link_linktest.Fabric).Trust
var _ func(*net_http.Client, string) (string, error) = cluster_link_linktest.Get
var _ func(*testing.T) *cluster_link_linktest.Fabric = cluster_link_linktest.NewFabric
var _ func(testing.TB) *cluster_link_linktest.Signer = cluster_link_linktest.NewOwner
var _ func(testing.TB, *crypto_x509.Certificate, crypto_elliptic.Curve, *cluster_link_linktest.Signer) *cluster_link_linktest.Signer = cluster_link_linktest.Sign
var _ *cluster_link_linktest.Signer
var _ map[cluster_link_linktest.Signer]bool
var _ **crypto_x509.Certificate = &new(cluster_link_linktest.Signer).Cert
var _ **crypto_ecdsa.PrivateKey = &new(cluster_link_linktest.Signer).Key
var _ func(*cluster_link_linktest.Signer, testing.TB, string) *cluster_link_linktest.Signer = (*cluster_link_linktest.Signer).NewIdentity
var _ func(*cluster_link_linktest.Signer, testing.TB, string, func(*crypto_x509.Certificate)) *crypto_tls.Certificate = (*cluster_link_linktest.Signer).NewLeaf
var _ *cluster_retry.Backoff
var _ map[cluster_retry.Backoff]bool
var _ *time.Duration = &new(cluster_retry.Backoff).First
var _ *time.Duration = &new(cluster_retry.Backoff).Most
var _ func(*cluster_retry.Backoff) time.Duration = (*cluster_retry.Backoff).Next
var _ func(*cluster_retry.Backoff) = (*cluster_retry.Backoff).Reset
var _ func(*cluster_retry.Backoff, context.Context) error = (*cluster_retry.Backoff).Wait
var _ func(context.Context, time.Duration) error = cluster_retry.Sleep
var _ func(time.Time, time.Time) time.Time = cluster_retry.Soonest
var _ func() error = hsm_worker.Main
var _ func(*node_store.Store, []byte) ([]string, error) = node_store.All[string]
var _ *[]byte = &node_store.Apps
var _ *[]byte = &node_store.BackupFiles
var _ *[]byte = &node_store.Backups
var _ *[]byte = &node_store.Certificates
var _ *[]byte = &node_store.Changes
var _ *[]byte = &node_store.Domains
var _ *[]byte = &node_store.Drills
var _ *error = &node_store.ErrAbsent
var _ *[]byte = &node_store.Followed
var _ func(*node_store.Store, []byte, string) (string, error) = node_store.Get[string]
var _ *[]byte = &node_store.HSMs
var _ *[]byte = &node_store.Identity
var _ *[]byte = &node_store.Jobs
var _ *[]byte = &node_store.Journal
var _ *[]byte = &node_store.Marks
var _ *[]byte = &node_store.Modules
var _ *[]byte = &node_store.Notices
var _ func(string, func(place string, write func() error) error) (*node_store.Store, error) = node_store.Open
var _ *[]byte = &node_store.Outbox
var _ *[]byte = &node_store.Receipts
var _ *[]byte = &node_store.Registered
var _ *[]byte = &node_store.Seats

const _ = node_store.Single

var _ *[]byte = &node_store.Staged
var _ *[]byte = &node_store.Start
var _ *node_store.Store
var _ func(*node_store.Store) error = (*node_store.Store).Close
var _ func(*node_store.Store, []byte, string) error = (*node_store.Store).Drop
var _ func(*node_store.Store, []byte, int) error = (*node_store.Store).Keep
var _ func(*node_store.Store) = (*node_store.Store).NoSync
var _ func(*node_store.Store, []byte, string, any) error = (*node_store.Store).Put
var _ func(*node_store.Store, []byte, func(*go_etcd_io_bbolt.Bucket) error) error = (*node_store.Store).Update
var _ func(*node_store.Store, func(tx *go_etcd_io_bbolt.Tx) error) error = (*node_store.Store).View
var _ func(string) error = node_store.SyncDir
var _ *[]byte = &node_store.Syslog
var _ *[]byte = &node_store.SyslogCursor

const _ = node_store.TempPattern

var _ *[]byte = &node_store.Trail
var _ func(string) error = node_store.WipeFile
var _ func(string, []byte) error = node_store.WriteFile
var _ *node_acts.Act
var _ *cluster.Actor = &new(node_acts.Act).Actor
var _ *[]string = &new(node_acts.Act).Claims
var _ *func() string = &new(node_acts.Act).Creates
var _ *string = &new(node_acts.Act).Detail
var _ *string = &new(node_acts.Act).Escrow
var _ *cluster.ActKey = &new(node_acts.Act).Key
var _ *[]string = &new(node_acts.Act).Kinds
var _ *bool = &new(node_acts.Act).Last
var _ *string = &new(node_acts.Act).Name
var _ *string = &new(node_acts.Act).Object
var _ *[]string = &new(node_acts.Act).Offline
var _ *string = &new(node_acts.Act).Outcome
var _ *func() string = &new(node_acts.Act).OutcomeOf
var _ *string = &new(node_acts.Act).Package
var _ *cluster.Permission = &new(node_acts.Act).Permission
var _ *cluster.KeyNames = &new(node_acts.Act).Renamed
var _ *[]string = &new(node_acts.Act).Reserves
var _ *cluster.Scope = &new(node_acts.Act).Scope
var _ *string = &new(node_acts.Act).Signer
var _ *bool = &new(node_acts.Act).Unabridged
var _ func(node_acts.Act, string) *cluster.BeginAct = node_acts.Act.Begin
var _ func(context.Context, node_acts.Replica, time.Duration, func(*cluster.State) bool) *cluster.State = node_acts.AwaitState
var _ func(node_acts.Reason, error) error = node_acts.Because

const _ = node_acts.CauseCluster
const _ = node_acts.CauseHSM
const _ = node_acts.CauseMajority
const _ = node_acts.CauseNode
const _ = node_acts.Changed

var _ func(string, int) string = node_acts.Clip
var _ func(string) string = node_acts.Clipped
var _ *node_acts.Clock
var _ map[node_acts.Clock]bool
var _ *time.Duration = &new(node_acts.Clock).Ahead
var _ *bool = &new(node_acts.Clock).Known
var _ *time.Duration = &new(node_acts.Clock).Within
var _ func(node_acts.Clock) bool = node_acts.Clock.Agrees
var _ func(node_acts.Clock, string, string) string = node_acts.Clock.Of
var _ func(node_acts.Clock, time.Duration) bool = node_acts.Clock.Past
var _ func(node_acts.Clock) string = node_acts.Clock.String
var _ *node_acts.Clone
var _ map[node_acts.Clone]bool
var _ *string = &new(node_acts.Clone).Address
var _ *string = &new(node_acts.Clone).Node

const _ = node_acts.CodeAlphabet
const _ node_acts.Reason = node_acts.CodeLocked

var _ *node_acts.Confirmation
var _ map[node_acts.Confirmation]bool
var _ *string = &new(node_acts.Confirmation).Field
var _ *string = &new(node_acts.Confirmation).Text
var _ func(string) node_acts.Outcome = node_acts.Created
var _ func([]byte) string = node_acts.DigestHex

const _ node_acts.Obstacle = node_acts.Diverged
const _ = node_acts.DueApp
const _ = node_acts.DueAudit
const _ = node_acts.DueKeys
const _ = node_acts.DueMark
const _ = node_acts.DueReceipts
const _ = node_acts.DueSlot

var _ *node_acts.Finding
var _ map[node_acts.Finding]bool
var _ *string = &new(node_acts.Finding).Action
var _ *string = &new(node_acts.Finding).ID
var _ *string = &new(node_acts.Finding).Kind
var _ *string = &new(node_acts.Finding).Node
var _ *string = &new(node_acts.Finding).Path
var _ *string = &new(node_acts.Finding).Remedy
var _ *string = &new(node_acts.Finding).Severity
var _ *string = &new(node_acts.Finding).Subject
var _ *string = &new(node_acts.Finding).Text
var _ = node_acts.Finding.Conceal
var _ *node_acts.Findings
var _ *[]node_acts.Finding = &new(node_acts.Findings).List
var _ *int = &new(node_acts.Findings).More

const _ = node_acts.ForLeaving
const _ = node_acts.ForOpening
const _ = node_acts.ForReplacing
const _ = node_acts.ForSwitching

var _ *node_acts.Health
var _ *bool = &new(node_acts.Health).Admin
var _ *[]node_acts.Clone = &new(node_acts.Health).Clones
var _ *string = &new(node_acts.Health).DiskError
var _ *bool = &new(node_acts.Health).DiskFull
var _ **node_acts.Findings = &new(node_acts.Health).Findings
var _ *bool = &new(node_acts.Health).HoldsOwner
var _ *uint64 = &new(node_acts.Health).Index
var _ *string = &new(node_acts.Health).Instance
var _ *[]string = &new(node_acts.Health).Modules
var _ *[]node_acts.ShareNeed = &new(node_acts.Health).Needs
var _ *string = &new(node_acts.Health).Node
var _ *bool = &new(node_acts.Health).Notifies
var _ *[]node_acts.Overdue = &new(node_acts.Health).Overdue
var _ *cluster.Position = &new(node_acts.Health).Position
var _ *cluster.Reach = &new(node_acts.Health).Reach
var _ *bool = &new(node_acts.Health).Rejoins
var _ *[]string = &new(node_acts.Health).Sees
var _ *time.Time = &new(node_acts.Health).Time
var _ *map[string]int = &new(node_acts.Health).Unlisted
var _ *time.Duration = &new(node_acts.Health).Uptime
var _ *string = &new(node_acts.Health).Version
var _ *node_acts.Host
var _ **node_acts.Recorder = &new(node_acts.Host).Acts
var _ *node_acts.Replica = &new(node_acts.Host).Cluster
var _ *func(step string) = &new(node_acts.Host).Fault
var _ *func(task func()) = &new(node_acts.Host).Go
var _ **node_acts.Jobs = &new(node_acts.Host).Jobs
var _ **log_slog.Logger = &new(node_acts.Host).Log
var _ *func() error = &new(node_acts.Host).Member
var _ *string = &new(node_acts.Host).Node
var _ *func() time.Time = &new(node_acts.Host).Now
var _ **node_acts.OverdueList = &new(node_acts.Host).Overdue
var _ *func() time.Time = &new(node_acts.Host).Removed
var _ **node_store.Store = &new(node_acts.Host).Store
var _ = &new(node_acts.Host).Work
var _ *func(place string, write func() error) error = &new(node_acts.Host).Write
var _ func(*node_acts.Host, context.Context, cluster.Command, cluster.Actor) error = (*node_acts.Host).Apply
var _ func(*node_acts.Host) string = (*node_acts.Host).Name
var _ func(*node_acts.Host, string) error = (*node_acts.Host).NoSlot
var _ func(*node_acts.Host) cluster.Actor = (*node_acts.Host).Self
var _ func(*node_acts.Host) *cluster.State = (*node_acts.Host).State
var _ func(*node_acts.Host, cluster.Actor) *cluster.State = (*node_acts.Host).StateFor
var _ *node_acts.ImportReport
var _ *int = &new(node_acts.ImportReport).Conflicts
var _ *int = &new(node_acts.ImportReport).Failed
var _ *int = &new(node_acts.ImportReport).Imported
var _ *[]syncpkg.KeyResult = &new(node_acts.ImportReport).Keys
var _ *string = &new(node_acts.ImportReport).Package
var _ *bool = &new(node_acts.ImportReport).Receipt
var _ *[]node_acts.RestartResult = &new(node_acts.ImportReport).Restarts
var _ *string = &new(node_acts.ImportReport).Slot
var _ *int = &new(node_acts.ImportReport).There
var _ *string = &new(node_acts.ImportReport).Unkept

const _ node_acts.Obstacle = node_acts.InvalidCertificate

var _ func(error) bool = node_acts.IsRefusal
var _ *node_acts.Job
var _ *cluster.Actor = &new(node_acts.Job).Actor
var _ *time.Time = &new(node_acts.Job).Began
var _ *int = &new(node_acts.Job).Done
var _ *time.Time = &new(node_acts.Job).Ended
var _ *string = &new(node_acts.Job).Error
var _ *cluster.Actor = &new(node_acts.Job).For
var _ *string = &new(node_acts.Job).From
var _ *string = &new(node_acts.Job).ID
var _ *string = &new(node_acts.Job).Kind
var _ *[]node_acts.JobLine = &new(node_acts.Job).Log
var _ *string = &new(node_acts.Job).Object
var _ *[]node_acts.Opening = &new(node_acts.Job).Openings
var _ **node_acts.ImportReport = &new(node_acts.Job).Report
var _ *string = &new(node_acts.Job).Result
var _ *string = &new(node_acts.Job).State
var _ *int = &new(node_acts.Job).Total
var _ = node_acts.Job.Conceal
var _ func(node_acts.Job) cluster.Actor = node_acts.Job.Starter
var _ func(node_acts.Job) string = node_acts.Job.Work

const _ = node_acts.JobDone
const _ = node_acts.JobFailed

var _ *node_acts.JobLine
var _ map[node_acts.JobLine]bool
var _ *string = &new(node_acts.JobLine).Text
var _ *time.Time = &new(node_acts.JobLine).Time

const _ = node_acts.JobRunning

var _ *node_acts.Jobs
var _ func(*node_acts.Jobs, context.Context, string) (node_acts.Job, error) = (*node_acts.Jobs).Await
var _ func(*node_acts.Jobs) = (*node_acts.Jobs).Close
var _ func(*node_acts.Jobs, string) (node_acts.Job, error) = (*node_acts.Jobs).Get
var _ func(*node_acts.Jobs) ([]node_acts.Job, error) = (*node_acts.Jobs).List
var _ func(*node_acts.Jobs, string) (node_acts.Job, bool) = (*node_acts.Jobs).On
var _ func(*node_acts.Jobs, string, string, cluster.Actor, func(context.Context, *node_acts.Progress) error) *node_acts.Job = (*node_acts.Jobs).Start
var _ func(*node_acts.Jobs, string, string, cluster.Actor, func(context.Context, *node_acts.Progress) error) *node_acts.Job = (*node_acts.Jobs).StartImport
var _ func(*node_acts.Jobs) = (*node_acts.Jobs).Stop
var _ func(*node_acts.Jobs, context.Context, *node_acts.Job) (node_acts.Job, error) = (*node_acts.Jobs).Wait
var _ func(string) string = node_acts.KeyCreated

const _ = node_acts.KeyCreatedPrefix
const _ node_acts.Reason = node_acts.KeyExists

var _ func(cluster.Inventory, []string) []cluster.ActKey = node_acts.KeysOf
var _ *node_acts.Lasting
var _ map[node_acts.Lasting]bool
var _ *error = &new(node_acts.Lasting).Err
var _ func(node_acts.Lasting) string = node_acts.Lasting.Error
var _ func(node_acts.Lasting) error = node_acts.Lasting.Unwrap
var _ func(string) string = node_acts.Line
var _ func([]string) string = node_acts.ListKeys

const _ = node_acts.MaxQuestion

var _ func(int) []byte = node_acts.NewCode
var _ func(node_acts.Host) *node_acts.Host = node_acts.NewHost

const _ = node_acts.NotOpened
const _ = node_acts.NotTried

var _ *node_acts.Obstacle
var _ = (*string)(new(node_acts.Obstacle))

const _ node_acts.Obstacle = node_acts.OneWay
const _ = node_acts.Opened

var _ *node_acts.Opening
var _ map[node_acts.Opening]bool
var _ *string = &new(node_acts.Opening).Detail
var _ *string = &new(node_acts.Opening).Node
var _ *string = &new(node_acts.Opening).Result
var _ *string = &new(node_acts.Opening).Slot
var _ func(node_acts.Opening) bool = node_acts.Opening.OK
var _ *node_acts.Outcome
var _ map[node_acts.Outcome]bool
var _ *string = &new(node_acts.Outcome).Detail
var _ *string = &new(node_acts.Outcome).Key
var _ *node_acts.Overdue
var _ map[node_acts.Overdue]bool
var _ *string = &new(node_acts.Overdue).Cause
var _ *string = &new(node_acts.Overdue).Name
var _ *time.Time = &new(node_acts.Overdue).Since
var _ *string = &new(node_acts.Overdue).What
var _ *string = &new(node_acts.Overdue).Why
var _ = node_acts.Overdue.Conceal
var _ *node_acts.OverdueList
var _ func(*node_acts.OverdueList) []node_acts.Overdue = (*node_acts.OverdueList).All
var _ func(*node_acts.OverdueList, string, string, error) = (*node_acts.OverdueList).Tried
var _ func(string) string = node_acts.Paragraph
var _ func(int, string) string = node_acts.Plural
var _ *node_acts.Progress
var _ map[node_acts.Progress]bool
var _ func(*node_acts.Progress, int, int) = (*node_acts.Progress).At
var _ func(*node_acts.Progress, []node_acts.Opening) = (*node_acts.Progress).Openings
var _ func(*node_acts.Progress, node_acts.ImportReport) = (*node_acts.Progress).Report
var _ func(*node_acts.Progress, string) = (*node_acts.Progress).Result
var _ func(*node_acts.Progress, string, ...any) = (*node_acts.Progress).Say
var _ func(net_http.ResponseWriter, *net_http.Request, any) bool = node_acts.ReadQuestion
var _ *node_acts.Reason
var _ = (*string)(new(node_acts.Reason))
var _ func(error) node_acts.Reason = node_acts.ReasonOf
var _ *node_acts.Recorder
var _ func(*node_acts.Recorder, context.Context, cluster.Actor, *cluster.BeginAct) error = (*node_acts.Recorder).AskFor
var _ func(*node_acts.Recorder, context.Context, node_acts.Act, func() error) error = (*node_acts.Recorder).Do
var _ func(*node_acts.Recorder, context.Context, cluster.Actor, *cluster.BeginAct, func() error) error = (*node_acts.Recorder).DoAs
var _ func(*node_acts.Recorder, context.Context, node_acts.Act, func() error) error = (*node_acts.Recorder).DoLocally
var _ func(*node_acts.Recorder, context.Context, cluster.Actor, *cluster.BeginAct, func() string, func() error) error = (*node_acts.Recorder).DoWithOutcome
var _ func(*node_acts.Recorder, context.Context) = (*node_acts.Recorder).Flush
var _ func(*node_acts.Recorder, context.Context, cluster.Actor, string, string, string, string) error = (*node_acts.Recorder).Note
var _ func(*node_acts.Recorder, node_acts.WrongSecret) = (*node_acts.Recorder).RecordWrongSecret
var _ func(*node_acts.Recorder, cluster.Actor, error) error = (*node_acts.Recorder).RefuseCardAnswer
var _ func(*node_acts.Recorder, context.Context, cluster.Actor, *cluster.BeginAct, func() node_acts.Outcome, func() error) error = (*node_acts.Recorder).Run
var _ func(string, ...any) error = node_acts.Refuse
var _ func(error) error = node_acts.Refusing
var _ *node_acts.Replica
var _ node_acts.Replica = interface {
	Apply(ctx context.Context, cmd cluster.Command, actor cluster.Actor) (uint64, error)
	Ask(ctx context.Context, cmd cluster.Command, actor cluster.Actor) error
	Close() error
	Force(cmd *cluster.ForceRule, actor cluster.Actor) error
	Forged() []cluster.Forged
	HandOver(to string) error
	Reach() (cluster.Reach, error)
	State() *cluster.State
	Status() cluster.Status
	Watch() (*cluster.State, <-chan struct{})
}(nil)
var _ func(node_acts.Replica, context.Context, cluster.Command, cluster.Actor) (uint64, error) = node_acts.Replica.Apply
var _ func(node_acts.Replica, context.Context, cluster.Command, cluster.Actor) error = node_acts.Replica.Ask
var _ func(node_acts.Replica) error = node_acts.Replica.Close
var _ func(node_acts.Replica, *cluster.ForceRule, cluster.Actor) error = node_acts.Replica.Force
var _ func(node_acts.Replica) []cluster.Forged = node_acts.Replica.Forged
var _ func(node_acts.Replica, string) error = node_acts.Replica.HandOver
var _ func(node_acts.Replica) (cluster.Reach, error) = node_acts.Replica.Reach
var _ func(node_acts.Replica) *cluster.State = node_acts.Replica.State
var _ func(node_acts.Replica) cluster.Status = node_acts.Replica.Status
var _ func(node_acts.Replica) (*cluster.State, <-chan struct{}) = node_acts.Replica.Watch
var _ func(net_http.ResponseWriter, int, any) = node_acts.Respond
var _ *node_acts.RestartResult
var _ map[node_acts.RestartResult]bool
var _ *time.Time = &new(node_acts.RestartResult).Again
var _ *string = &new(node_acts.RestartResult).App
var _ *string = &new(node_acts.RestartResult).Detail
var _ *bool = &new(node_acts.RestartResult).OK
var _ *node_acts.Seen
var _ *bool = &new(node_acts.Seen).Answers
var _ *bool = &new(node_acts.Seen).Apart
var _ *node_acts.Clock = &new(node_acts.Seen).Clock
var _ *string = &new(node_acts.Seen).Error
var _ *node_acts.Health = &new(node_acts.Seen).Health
var _ *time.Time = &new(node_acts.Seen).Last
var _ *node_acts.Obstacle = &new(node_acts.Seen).Obstacle
var _ *time.Time = &new(node_acts.Seen).Reached
var _ func(node_acts.Seen) bool = node_acts.Seen.Connected
var _ func(node_acts.Seen) bool = node_acts.Seen.Runs
var _ func(node_acts.Seen) (time.Duration, bool) = node_acts.Seen.Uptime
var _ func(node_acts.Seen) bool = node_acts.Seen.Votes
var _ *node_acts.ShareNeed
var _ *string = &new(node_acts.ShareNeed).By
var _ *string = &new(node_acts.ShareNeed).Detail
var _ *int = &new(node_acts.ShareNeed).Have
var _ *string = &new(node_acts.ShareNeed).Purpose
var _ *string = &new(node_acts.ShareNeed).Request
var _ *string = &new(node_acts.ShareNeed).Slot
var _ *[]string = &new(node_acts.ShareNeed).Splits
var _ *int = &new(node_acts.ShareNeed).Threshold
var _ *time.Time = &new(node_acts.ShareNeed).Until
var _ func(string) string = node_acts.Short

const _ node_acts.Reason = node_acts.SlotClosed

var _ *node_acts.Unconfirmed
var _ *[]node_acts.Confirmation = &new(node_acts.Unconfirmed).Needs
var _ func(*node_acts.Unconfirmed) string = (*node_acts.Unconfirmed).Error
var _ func(*node_acts.Unconfirmed) error = (*node_acts.Unconfirmed).Refusal
var _ func(*node_acts.Unconfirmed, bool, string, string) = (*node_acts.Unconfirmed).Unless

const _ = node_acts.Unreachable
const _ = node_acts.Waits
const _ node_acts.Obstacle = node_acts.WrongClock
const _ node_acts.Reason = node_acts.WrongCode

var _ *node_acts.WrongSecret
var _ map[node_acts.WrongSecret]bool
var _ *string = &new(node_acts.WrongSecret).Act
var _ *cluster.Actor = &new(node_acts.WrongSecret).Actor
var _ *string = &new(node_acts.WrongSecret).Detail
var _ *string = &new(node_acts.WrongSecret).Object
var _ func(*cluster.State, []node_coverage.Wanted, func(string) node_acts.Seen, time.Time) (node_coverage.Readinesses, error) = node_coverage.AllReady
var _ *node_coverage.AppForecast
var _ map[node_coverage.AppForecast]bool
var _ *string = &new(node_coverage.AppForecast).App
var _ *bool = &new(node_coverage.AppForecast).Stops
var _ *string = &new(node_coverage.AppForecast).Why
var _ = node_coverage.Attributes
var _ func(*cluster.State, string, string) bool = node_coverage.BacksUp
var _ func(cluster.Slot, string) cluster.WrappingKey = node_coverage.BackupUnder
var _ *node_coverage.Cache
var _ func(*node_coverage.Cache, *cluster.State, func(string) node_acts.Seen, time.Time) ([]node_coverage.KeyCoverage, node_coverage.Summary, uint64) = (*node_coverage.Cache).Of

const _ time.Duration = node_coverage.CacheAge

var _ func(*cluster.State, cluster.Escrowed, string) bool = node_coverage.CanVerify
var _ func(*cluster.State, string, string, string) string = node_coverage.CannotReceive
var _ *node_coverage.Census
var _ func(*node_coverage.Census, *cluster.State, string, string, time.Time) (bool, bool) = (*node_coverage.Census).Idle
var _ func(*node_coverage.Census, *cluster.State, string, cluster.SyncPolicy, time.Time) []node_coverage.Way = (*node_coverage.Census).Ways
var _ func(cluster.Held) bool = node_coverage.Certain
var _ func(node_coverage.KeyDetails, node_coverage.KeyDetails) node_coverage.KeyConflict = node_coverage.CompareKeys
var _ func([]string, func(node string) bool) node_coverage.Votes = node_coverage.CountVotes
var _ func(cluster.Slot, cluster.Seat) (int, []string) = node_coverage.Custodians
var _ func(time.Time) string = node_coverage.Day
var _ *node_coverage.Deletion
var _ *time.Time = &new(node_coverage.Deletion).At
var _ *bool = &new(node_coverage.Deletion).Certs
var _ *time.Time = &new(node_coverage.Deletion).Due
var _ *bool = &new(node_coverage.Deletion).Loss
var _ *string = &new(node_coverage.Deletion).Node
var _ *[]string = &new(node_coverage.Deletion).On
var _ *bool = &new(node_coverage.Deletion).Postponed
var _ func(node_coverage.Deletion) string = node_coverage.Deletion.String
var _ func(node_coverage.Deletion) bool = node_coverage.Deletion.Undecided
var _ func(*cluster.State, string, string) *node_coverage.Deletion = node_coverage.DeletionOf
var _ func(*cluster.State, string, string) bool = node_coverage.Derives
var _ func(hsm.Certificate, hsm.Key) node_coverage.KeyCert = node_coverage.Describe
var _ func(*cluster.State) []cluster.Destruction = node_coverage.Destructions
var _ func(cluster.WrappingKey) string = node_coverage.DeviceWith
var _ func([]node_coverage.KeyCopy) []node_coverage.Unlike = node_coverage.Differences

const _ node_coverage.Presence = node_coverage.Differs

var _ func(cluster.Held) (hsm.Doubt, bool) = node_coverage.DoubtOf
var _ *node_coverage.EscrowCopy
var _ map[node_coverage.EscrowCopy]bool
var _ *string = &new(node_coverage.EscrowCopy).Needs
var _ *string = &new(node_coverage.EscrowCopy).Node
var _ *string = &new(node_coverage.EscrowCopy).Problem
var _ **node_coverage.EscrowCopy = &new(node_coverage.EscrowCopy).Replacement
var _ *cluster.EscrowVerdict = &new(node_coverage.EscrowCopy).State
var _ *time.Time = &new(node_coverage.EscrowCopy).Time
var _ func(node_coverage.EscrowCopy) bool = node_coverage.EscrowCopy.Failed
var _ func(node_coverage.EscrowCopy) node_coverage.EscrowCopy = node_coverage.EscrowCopy.Newest
var _ func(node_coverage.EscrowCopy) string = node_coverage.EscrowCopy.Warning
var _ func(node_coverage.EscrowCopy) string = node_coverage.EscrowCopy.Words
var _ func(*cluster.State, string) node_coverage.EscrowCopy = node_coverage.EscrowCopyOf
var _ func(cluster.Wrapping) bool = node_coverage.FailsTrial
var _ func(*cluster.State, string, string) (string, error) = node_coverage.FindKey
var _ func(cluster.Seat) bool = node_coverage.ForBackups
var _ *node_coverage.Forecast
var _ *[]node_coverage.AppForecast = &new(node_coverage.Forecast).Apps
var _ *string = &new(node_coverage.Forecast).Doubt
var _ *string = &new(node_coverage.Forecast).Node
var _ *string = &new(node_coverage.Forecast).Quorum
var _ *string = &new(node_coverage.Forecast).Sentence
var _ *[]node_coverage.SlotForecast = &new(node_coverage.Forecast).Slots
var _ *string = &new(node_coverage.Forecast).Waits
var _ func(node_coverage.Forecast) []string = node_coverage.Forecast.Closed
var _ func(node_coverage.Forecast) []string = node_coverage.Forecast.Stopped
var _ *node_coverage.Gap
var _ *[]string = &new(node_coverage.Gap).From
var _ *[]string = &new(node_coverage.Gap).To
var _ *string = &new(node_coverage.Gap).Why
var _ func(cluster.Slot) []node_coverage.Gap = node_coverage.Gaps
var _ *node_coverage.Group
var _ map[node_coverage.Group]bool
var _ **cluster.Acceptance = &new(node_coverage.Group).Accepted
var _ *bool = &new(node_coverage.Group).Alone
var _ *int = &new(node_coverage.Group).Certs
var _ *map[string][]string = &new(node_coverage.Group).Deleted
var _ **node_coverage.Deletion = &new(node_coverage.Group).Deletion
var _ *bool = &new(node_coverage.Group).Device
var _ *bool = &new(node_coverage.Group).Differ
var _ *map[string]string = &new(node_coverage.Group).Failures
var _ *bool = &new(node_coverage.Group).Hidden
var _ *[]string = &new(node_coverage.Group).Holders
var _ *node_coverage.KeyName = &new(node_coverage.Group).Key
var _ **node_coverage.KeyCoverage = &new(node_coverage.Group).KeyCoverage
var _ *int = &new(node_coverage.Group).Keys
var _ *map[string]time.Time = &new(node_coverage.Group).Lacking
var _ *map[string]node_coverage.Presence = &new(node_coverage.Group).Nodes
var _ *map[string]string = &new(node_coverage.Group).Others
var _ *map[string]string = &new(node_coverage.Group).Reasons
var _ *[][]string = &new(node_coverage.Group).Same
var _ *time.Time = &new(node_coverage.Group).Since
var _ *string = &new(node_coverage.Group).Slot
var _ *bool = &new(node_coverage.Group).Stays
var _ *[]string = &new(node_coverage.Group).Unverified
var _ *map[string]node_coverage.WayState = &new(node_coverage.Group).Ways
var _ func(node_coverage.Group) bool = node_coverage.Group.Complete
var _ func(node_coverage.Group) []string = node_coverage.Group.Counted
var _ func(node_coverage.Group, string) string = node_coverage.Group.DeletedWords
var _ func(node_coverage.Group, ...node_coverage.Presence) bool = node_coverage.Group.Has
var _ func(node_coverage.Group) bool = node_coverage.Group.Incomplete
var _ func(node_coverage.Group) bool = node_coverage.Group.Lacks
var _ func(node_coverage.Group) [][]string = node_coverage.Group.LastCopies
var _ func(node_coverage.Group) bool = node_coverage.Group.Leaves
var _ func(node_coverage.Group) bool = node_coverage.Group.Single
var _ func(node_coverage.Group) bool = node_coverage.Group.Stuck
var _ func(node_coverage.Group, []string) string = node_coverage.Group.TokenWords
var _ func(node_coverage.Group) bool = node_coverage.Group.Unhindered
var _ func(node_coverage.Group) string = node_coverage.Group.UnverifiedWords
var _ func(node_coverage.Group) string = node_coverage.Group.WhyStays
var _ func([]node_coverage.KeyCoverage) []node_coverage.Group = node_coverage.Groups
var _ func(cluster.Held, string) bool = node_coverage.HasName
var _ func(*cluster.State, string, string) (cluster.Held, error) = node_coverage.HeldIn
var _ func(*cluster.State, string) time.Time = node_coverage.InEscrowSince
var _ func(cluster.Held) cluster.Held = node_coverage.InWords

const _ node_coverage.Presence = node_coverage.Incomplete

var _ *node_coverage.KeyCert
var _ *bool = &new(node_coverage.KeyCert).Foreign
var _ *time.Time = &new(node_coverage.KeyCert).From
var _ *bool = &new(node_coverage.KeyCert).Here
var _ *string = &new(node_coverage.KeyCert).Issuer
var _ *string = &new(node_coverage.KeyCert).Label
var _ *[]string = &new(node_coverage.KeyCert).Nodes
var _ *string = &new(node_coverage.KeyCert).Problem
var _ *string = &new(node_coverage.KeyCert).SHA256
var _ *string = &new(node_coverage.KeyCert).Serial
var _ *string = &new(node_coverage.KeyCert).Subject
var _ *time.Time = &new(node_coverage.KeyCert).Until
var _ *node_coverage.KeyConflict
var _ *string = &new(node_coverage.KeyConflict).ID
var _ *[2]node_coverage.KeyDetails = &new(node_coverage.KeyConflict).Keys
var _ *string = &new(node_coverage.KeyConflict).Label
var _ *string = &new(node_coverage.KeyConflict).Together
var _ func(node_coverage.KeyConflict) bool = node_coverage.KeyConflict.Settled
var _ *node_coverage.KeyCopy
var _ map[node_coverage.KeyCopy]bool
var _ *cluster.Certs = &new(node_coverage.KeyCopy).Astray
var _ *bool = &new(node_coverage.KeyCopy).Born
var _ *int = &new(node_coverage.KeyCopy).Certificates
var _ *cluster.Certs = &new(node_coverage.KeyCopy).Certs
var _ *cluster.Certs = &new(node_coverage.KeyCopy).CertsGone
var _ *time.Time = &new(node_coverage.KeyCopy).CertsSince
var _ *string = &new(node_coverage.KeyCopy).Class
var _ = &new(node_coverage.KeyCopy).Entry
var _ *int = &new(node_coverage.KeyCopy).Extra
var _ *bool = &new(node_coverage.KeyCopy).Extractable
var _ *string = &new(node_coverage.KeyCopy).Fingerprint
var _ *cluster.Certs = &new(node_coverage.KeyCopy).FromClients
var _ *cluster.Held = &new(node_coverage.KeyCopy).Held
var _ *string = &new(node_coverage.KeyCopy).ID
var _ *string = &new(node_coverage.KeyCopy).Label
var _ *string = &new(node_coverage.KeyCopy).Node
var _ *string = &new(node_coverage.KeyCopy).Obstacle
var _ *bool = &new(node_coverage.KeyCopy).Protected
var _ *time.Time = &new(node_coverage.KeyCopy).ProtectedSince
var _ *bool = &new(node_coverage.KeyCopy).Sensitive
var _ *time.Time = &new(node_coverage.KeyCopy).Since
var _ *string = &new(node_coverage.KeyCopy).Stored
var _ *time.Time = &new(node_coverage.KeyCopy).StoredSince
var _ *cluster.List[cluster.CertificateSummary] = &new(node_coverage.KeyCopy).Summaries
var _ *string = &new(node_coverage.KeyCopy).Traits
var _ *string = &new(node_coverage.KeyCopy).Type
var _ *string = &new(node_coverage.KeyCopy).Use
var _ func(node_coverage.KeyCopy, cluster.Held) bool = node_coverage.KeyCopy.Behind
var _ func(node_coverage.KeyCopy) (int, bool) = node_coverage.KeyCopy.Doubt
var _ func(node_coverage.KeyCopy) bool = node_coverage.KeyCopy.Identified
var _ func(node_coverage.KeyCopy, cluster.Held) bool = node_coverage.KeyCopy.LabelClashes
var _ func(node_coverage.KeyCopy, cluster.Held) bool = node_coverage.KeyCopy.LacksCerts
var _ func(node_coverage.KeyCopy) bool = node_coverage.KeyCopy.MayShareLabel
var _ func(node_coverage.KeyCopy) time.Time = node_coverage.KeyCopy.Touched
var _ *node_coverage.KeyCoverage
var _ **cluster.Acceptance = &new(node_coverage.KeyCoverage).Accepted
var _ *bool = &new(node_coverage.KeyCoverage).Alone
var _ *int = &new(node_coverage.KeyCoverage).Certs
var _ *map[string][]string = &new(node_coverage.KeyCoverage).Deleted
var _ **node_coverage.Deletion = &new(node_coverage.KeyCoverage).Deletion
var _ *bool = &new(node_coverage.KeyCoverage).Device
var _ *bool = &new(node_coverage.KeyCoverage).Differ
var _ *map[string]string = &new(node_coverage.KeyCoverage).Failures
var _ *bool = &new(node_coverage.KeyCoverage).Hidden
var _ *[]string = &new(node_coverage.KeyCoverage).Holders
var _ *node_coverage.KeyName = &new(node_coverage.KeyCoverage).Key
var _ *map[string]time.Time = &new(node_coverage.KeyCoverage).Lacking
var _ *map[string]node_coverage.Presence = &new(node_coverage.KeyCoverage).Nodes
var _ *map[string]string = &new(node_coverage.KeyCoverage).Others
var _ *map[string]string = &new(node_coverage.KeyCoverage).Reasons
var _ *[][]string = &new(node_coverage.KeyCoverage).Same
var _ *time.Time = &new(node_coverage.KeyCoverage).Since
var _ *string = &new(node_coverage.KeyCoverage).Slot
var _ *bool = &new(node_coverage.KeyCoverage).Stays
var _ *[]string = &new(node_coverage.KeyCoverage).Unverified
var _ *map[string]node_coverage.WayState = &new(node_coverage.KeyCoverage).Ways
var _ func(node_coverage.KeyCoverage) bool = node_coverage.KeyCoverage.Complete
var _ func(node_coverage.KeyCoverage) []string = node_coverage.KeyCoverage.Counted
var _ func(node_coverage.KeyCoverage, string) string = node_coverage.KeyCoverage.DeletedWords
var _ func(node_coverage.KeyCoverage, ...node_coverage.Presence) bool = node_coverage.KeyCoverage.Has
var _ func(node_coverage.KeyCoverage) bool = node_coverage.KeyCoverage.Incomplete
var _ func(node_coverage.KeyCoverage) bool = node_coverage.KeyCoverage.Lacks
var _ func(node_coverage.KeyCoverage) [][]string = node_coverage.KeyCoverage.LastCopies
var _ func(node_coverage.KeyCoverage) bool = node_coverage.KeyCoverage.Leaves
var _ func(node_coverage.KeyCoverage) bool = node_coverage.KeyCoverage.Single
var _ func(node_coverage.KeyCoverage) bool = node_coverage.KeyCoverage.Stuck
var _ func(node_coverage.KeyCoverage, []string) string = node_coverage.KeyCoverage.TokenWords
var _ func(node_coverage.KeyCoverage) bool = node_coverage.KeyCoverage.Unhindered
var _ func(node_coverage.KeyCoverage) string = node_coverage.KeyCoverage.UnverifiedWords
var _ func(node_coverage.KeyCoverage) string = node_coverage.KeyCoverage.WhyStays
var _ *node_coverage.KeyDetails
var _ **cluster.Acceptance = &new(node_coverage.KeyDetails).Accepted
var _ *bool = &new(node_coverage.KeyDetails).Alone
var _ *[]node_coverage.KeyCert = &new(node_coverage.KeyDetails).Beside
var _ *int = &new(node_coverage.KeyDetails).Certs
var _ *[]node_coverage.KeyCopy = &new(node_coverage.KeyDetails).Copies
var _ *map[string][]string = &new(node_coverage.KeyDetails).Deleted
var _ **node_coverage.Deletion = &new(node_coverage.KeyDetails).Deletion
var _ *bool = &new(node_coverage.KeyDetails).Device
var _ *bool = &new(node_coverage.KeyDetails).Differ
var _ *node_coverage.EscrowCopy = &new(node_coverage.KeyDetails).EscrowCopy
var _ *time.Time = &new(node_coverage.KeyDetails).Escrowed
var _ *map[string]string = &new(node_coverage.KeyDetails).Failures
var _ *bool = &new(node_coverage.KeyDetails).Hidden
var _ *[]string = &new(node_coverage.KeyDetails).Holders
var _ *node_coverage.KeyName = &new(node_coverage.KeyDetails).Key
var _ *node_coverage.KeyCoverage = &new(node_coverage.KeyDetails).KeyCoverage
var _ *map[string]time.Time = &new(node_coverage.KeyDetails).Lacking
var _ *map[string]node_coverage.Presence = &new(node_coverage.KeyDetails).Nodes
var _ *map[string]string = &new(node_coverage.KeyDetails).Others
var _ *string = &new(node_coverage.KeyDetails).OwnLabel
var _ *string = &new(node_coverage.KeyDetails).Problem
var _ **node_coverage.Protection = &new(node_coverage.KeyDetails).Protection
var _ *map[string]string = &new(node_coverage.KeyDetails).Reasons
var _ *[][]string = &new(node_coverage.KeyDetails).Same
var _ *time.Time = &new(node_coverage.KeyDetails).Since
var _ *string = &new(node_coverage.KeyDetails).Slot
var _ *bool = &new(node_coverage.KeyDetails).Stays
var _ *[]node_coverage.Unlike = &new(node_coverage.KeyDetails).Unlike
var _ *[]string = &new(node_coverage.KeyDetails).Unverified
var _ *map[string]node_coverage.WayState = &new(node_coverage.KeyDetails).Ways
var _ func(node_coverage.KeyDetails) bool = node_coverage.KeyDetails.Complete
var _ func(node_coverage.KeyDetails) []string = node_coverage.KeyDetails.Counted
var _ func(node_coverage.KeyDetails, string) string = node_coverage.KeyDetails.DeletedWords
var _ func(node_coverage.KeyDetails, ...node_coverage.Presence) bool = node_coverage.KeyDetails.Has
var _ func(node_coverage.KeyDetails) bool = node_coverage.KeyDetails.Incomplete
var _ func(node_coverage.KeyDetails) bool = node_coverage.KeyDetails.Lacks
var _ func(node_coverage.KeyDetails) [][]string = node_coverage.KeyDetails.LastCopies
var _ func(node_coverage.KeyDetails) bool = node_coverage.KeyDetails.Leaves
var _ func(node_coverage.KeyDetails) bool = node_coverage.KeyDetails.Single
var _ func(node_coverage.KeyDetails) bool = node_coverage.KeyDetails.Stuck
var _ func(node_coverage.KeyDetails, []string) string = node_coverage.KeyDetails.TokenWords
var _ func(node_coverage.KeyDetails) string = node_coverage.KeyDetails.TypeWords
var _ func(node_coverage.KeyDetails) bool = node_coverage.KeyDetails.Unhindered
var _ func(node_coverage.KeyDetails) string = node_coverage.KeyDetails.UnverifiedWords
var _ func(node_coverage.KeyDetails) string = node_coverage.KeyDetails.WhyStays
var _ func(*node_coverage.KeyDetails, string) = (*node_coverage.KeyDetails).Spread
var _ *node_coverage.KeyName
var _ map[node_coverage.KeyName]bool
var _ *string = &new(node_coverage.KeyName).Class
var _ *string = &new(node_coverage.KeyName).Fingerprint
var _ *string = &new(node_coverage.KeyName).ID
var _ *string = &new(node_coverage.KeyName).Label
var _ *string = &new(node_coverage.KeyName).Type
var _ func(map[string]cluster.Inventory) map[string]node_coverage.KeyName = node_coverage.KeyNames
var _ *node_coverage.KnownTokens
var _ func(*node_coverage.KnownTokens, cluster.Slot) node_coverage.Tokens = (*node_coverage.KnownTokens).Of
var _ *node_coverage.Lack
var _ map[node_coverage.Lack]bool
var _ *string = &new(node_coverage.Lack).Node
var _ *string = &new(node_coverage.Lack).Reason
var _ *time.Time = &new(node_coverage.Lack).Since
var _ func(...time.Time) time.Time = node_coverage.Latest

const _ node_coverage.Presence = node_coverage.LeftOut

var _ func([]string) string = node_coverage.ListOf
var _ *node_coverage.Losses
var _ *int = &new(node_coverage.Losses).Alone
var _ *bool = &new(node_coverage.Losses).Answers
var _ *[]string = &new(node_coverage.Losses).Apps
var _ *int = &new(node_coverage.Losses).Indirect
var _ *int = &new(node_coverage.Losses).Keys
var _ *string = &new(node_coverage.Losses).Loss
var _ *bool = &new(node_coverage.Losses).Member
var _ *string = &new(node_coverage.Losses).Node
var _ *bool = &new(node_coverage.Losses).Owner
var _ *[]node_coverage.LossesSlot = &new(node_coverage.Losses).Slots
var _ *node_coverage.LossesSlot
var _ *int = &new(node_coverage.LossesSlot).Alone
var _ *int = &new(node_coverage.LossesSlot).Keys
var _ *[]string = &new(node_coverage.LossesSlot).Others
var _ *bool = &new(node_coverage.LossesSlot).Shared
var _ *string = &new(node_coverage.LossesSlot).Slot
var _ func(*cluster.State, string) node_coverage.Losses = node_coverage.Lost

const _ = node_coverage.MaxWaiters
const _ = node_coverage.MaxWaiting
const _ = node_coverage.MaxWanted

var _ func(cluster.Slot, string) bool = node_coverage.MayLackECDH

const _ node_coverage.Presence = node_coverage.Missing
const _ = node_coverage.MostCertificates

var _ func(map[string]cluster.Inventory, string) node_coverage.KeyName = node_coverage.NameOf

const _ = node_coverage.NeedsCertificates

var _ func(cluster.Slot, string) bool = node_coverage.NeedsRSA
var _ func(cluster.Wrapping) bool = node_coverage.NeedsRelay
var _ func() *node_coverage.Census = node_coverage.NewCensus
var _ func(*cluster.State, string, node_coverage.Surroundings) node_coverage.Forecast = node_coverage.NewForecast
var _ func(cluster.Slot, string, string) string = node_coverage.NoScheme
var _ func(cluster.Slot, ...string) string = node_coverage.NoWrappingKey

const _ node_coverage.Presence = node_coverage.NotExtractable
const _ = node_coverage.ObstacleAlways

var _ func(string) string = node_coverage.ObstacleBefore

const _ = node_coverage.ObstacleCheck

var _ func(string) string = node_coverage.ObstacleCode

const _ = node_coverage.ObstacleCurve
const _ = node_coverage.ObstacleDestroyed
const _ = node_coverage.ObstacleDoubt
const _ = node_coverage.ObstacleExtractable
const _ = node_coverage.ObstacleFilled
const _ = node_coverage.ObstacleFormat
const _ = node_coverage.ObstacleNoProof
const _ = node_coverage.ObstaclePublic

var _ func(string) string = node_coverage.ObstacleSummary

const _ = node_coverage.ObstacleTemplate
const _ = node_coverage.ObstacleTrusted
const _ = node_coverage.ObstacleType
const _ = node_coverage.ObstacleUpgrade
const _ = node_coverage.ObstacleWithheld

var _ func(string) string = node_coverage.ObstacleWords
var _ func(*cluster.State, func(string) node_acts.Seen, time.Time) []node_coverage.KeyCoverage = node_coverage.Of
var _ func(cluster.Slot, string, func(string) node_acts.Seen) []string = node_coverage.Offline
var _ func(*cluster.State, cluster.Slot, string, func(string) node_acts.Seen, time.Time) node_coverage.KeyCoverage = node_coverage.OneKey
var _ func(*cluster.State, string, string) bool = node_coverage.OnlyWraps
var _ func(string, string) string = node_coverage.OutsideDomain

const _ node_coverage.PackageState = node_coverage.PackageExpired
const _ node_coverage.PackageState = node_coverage.PackageFailed

var _ *node_coverage.PackageFilter
var _ map[node_coverage.PackageFilter]bool
var _ *int = &new(node_coverage.PackageFilter).Most
var _ *string = &new(node_coverage.PackageFilter).Slot
var _ *node_coverage.PackageState = &new(node_coverage.PackageFilter).State
var _ func(node_coverage.PackageFilter) error = node_coverage.PackageFilter.Check

const _ node_coverage.PackageState = node_coverage.PackageGone
const _ node_coverage.PackageState = node_coverage.PackageImported

var _ *node_coverage.PackageOn
var _ map[node_coverage.PackageOn]bool
var _ *string = &new(node_coverage.PackageOn).Brought
var _ *int = &new(node_coverage.PackageOn).Conflicts
var _ *int = &new(node_coverage.PackageOn).Failed
var _ *int = &new(node_coverage.PackageOn).Imported
var _ *bool = &new(node_coverage.PackageOn).Known
var _ *string = &new(node_coverage.PackageOn).Node
var _ *int = &new(node_coverage.PackageOn).Present
var _ *string = &new(node_coverage.PackageOn).Reason
var _ *node_coverage.PackageState = &new(node_coverage.PackageOn).State
var _ *time.Time = &new(node_coverage.PackageOn).Time
var _ *string = &new(node_coverage.PackageOn).Unkept

const _ node_coverage.PackageState = node_coverage.PackageRefused

var _ *node_coverage.PackageState
var _ = (*string)(new(node_coverage.PackageState))
var _ func() []node_coverage.PackageState = node_coverage.PackageStates
var _ *node_coverage.PackageView
var _ *bool = &new(node_coverage.PackageView).Auto
var _ *string = &new(node_coverage.PackageView).By
var _ *time.Time = &new(node_coverage.PackageView).Created
var _ *string = &new(node_coverage.PackageView).Detail
var _ *time.Time = &new(node_coverage.PackageView).Expires
var _ *bool = &new(node_coverage.PackageView).ForMe
var _ *bool = &new(node_coverage.PackageView).Here
var _ *string = &new(node_coverage.PackageView).ID
var _ *int = &new(node_coverage.PackageView).Keys
var _ *bool = &new(node_coverage.PackageView).Mine
var _ *[]node_coverage.PackageOn = &new(node_coverage.PackageView).On
var _ *[]string = &new(node_coverage.PackageView).Receivers
var _ *string = &new(node_coverage.PackageView).SHA256
var _ *int64 = &new(node_coverage.PackageView).Size
var _ *string = &new(node_coverage.PackageView).Slot
var _ *string = &new(node_coverage.PackageView).Source
var _ *node_coverage.PackageState = &new(node_coverage.PackageView).State
var _ func(node_coverage.PackageView, string) bool = node_coverage.PackageView.ImportedOn

const _ node_coverage.PackageState = node_coverage.PackageWaiting
const _ node_coverage.PackageState = node_coverage.PackageWithdrawn

var _ func(*cluster.State, []node_coverage.Staged, string, time.Time, node_coverage.PackageFilter) []node_coverage.PackageView = node_coverage.Packages
var _ *node_coverage.Plan
var _ *bool = &new(node_coverage.Plan).Certificates
var _ *[]node_coverage.PlannedKey = &new(node_coverage.Plan).Keys
var _ *[]node_coverage.Receiver = &new(node_coverage.Plan).Receivers
var _ *string = &new(node_coverage.Plan).Slot
var _ func(node_coverage.Plan) string = node_coverage.Plan.Noun
var _ func(node_coverage.Plan, map[string]cluster.Held, []string) (node_coverage.Plan, error) = node_coverage.Plan.Only
var _ func(node_coverage.Plan, node_coverage.PlannedKey) string = node_coverage.Plan.Stays
var _ func(node_coverage.Plan, int) string = node_coverage.Plan.Things
var _ *node_coverage.PlannedKey
var _ *[]string = &new(node_coverage.PlannedKey).For
var _ *node_coverage.KeyName = &new(node_coverage.PlannedKey).Key
var _ *string = &new(node_coverage.PlannedKey).Problem
var _ *node_coverage.Presence
var _ = (*string)(new(node_coverage.Presence))
var _ func(node_coverage.Presence) bool = node_coverage.Presence.Gap

const _ node_coverage.Presence = node_coverage.Present

var _ *node_coverage.Protection
var _ *bool = &new(node_coverage.Protection).Born
var _ *[]string = &new(node_coverage.Protection).Exposed
var _ *[]string = &new(node_coverage.Protection).Files
var _ *bool = &new(node_coverage.Protection).Protected
var _ *bool = &new(node_coverage.Protection).Secret
var _ *time.Time = &new(node_coverage.Protection).Since
var _ *bool = &new(node_coverage.Protection).Stuck
var _ *[]string = &new(node_coverage.Protection).Unproved
var _ func(node_coverage.Protection) string = node_coverage.Protection.Words
var _ func(*cluster.State, string, string) *node_coverage.Protection = node_coverage.ProtectionOf
var _ func(*cluster.State, string, string) bool = node_coverage.ProtectsKeys

const _ = node_coverage.ProtocolCertificates
const _ = node_coverage.ProtocolObstacles
const _ = node_coverage.ProtocolRelay
const _ time.Duration = node_coverage.ReadAgain

var _ *node_coverage.Readiness
var _ *node_coverage.KeyName = &new(node_coverage.Readiness).Key
var _ *[]node_coverage.Lack = &new(node_coverage.Readiness).Missing
var _ *[]string = &new(node_coverage.Readiness).Nodes
var _ *bool = &new(node_coverage.Readiness).Ready
var _ *string = &new(node_coverage.Readiness).Slot
var _ *int = &new(node_coverage.Readiness).Wanted
var _ *node_coverage.Readinesses
var _ *[]node_coverage.Readiness = &new(node_coverage.Readinesses).Keys
var _ *[]string = &new(node_coverage.Readinesses).Nodes
var _ *bool = &new(node_coverage.Readinesses).Ready
var _ *string = &new(node_coverage.Readinesses).Slot
var _ *int = &new(node_coverage.Readinesses).Wanted
var _ func(*cluster.State, node_coverage.Wanted, func(string) node_acts.Seen, time.Time) (node_coverage.Readiness, error) = node_coverage.Ready
var _ *node_coverage.Receiver
var _ *syncpkg.ReceiverKeys = &new(node_coverage.Receiver).Keys
var _ *int = &new(node_coverage.Receiver).Lacks
var _ *string = &new(node_coverage.Receiver).Node
var _ *string = &new(node_coverage.Receiver).Problem

const _ = node_coverage.RelayRefused
const _ = node_coverage.RelaySoftware

var _ *node_coverage.Removals
var _ = (*map[string]time.Time)(new(node_coverage.Removals))
var _ func(node_coverage.Removals, cluster.Held) cluster.Held = node_coverage.Removals.Offered
var _ func(node_coverage.Removals, cluster.Held, string) bool = node_coverage.Removals.Outdated
var _ func(map[string]cluster.Inventory, string) node_coverage.Removals = node_coverage.RemovalsOf

const _ node_coverage.Presence = node_coverage.Removed
const _ time.Duration = node_coverage.RetryFirst
const _ time.Duration = node_coverage.RetryMost

var _ func(int) time.Duration = node_coverage.RetryPause
var _ func(cluster.Slot, string) []string = node_coverage.SameToken
var _ func([]string) string = node_coverage.SameTokenWords
var _ func(cluster.Slot) node_coverage.Tokens = node_coverage.SameTokens
var _ func(cluster.Slot, string, string) string = node_coverage.Scheme
var _ func(string) []string = node_coverage.Schemes
var _ func([]string, string, string) string = node_coverage.SeeWord
var _ func(*cluster.State, cluster.Slot) []string = node_coverage.SeemReplicated
var _ func(cluster.Slot, string, string) bool = node_coverage.Settling
var _ func(*cluster.State, string, string, time.Time) (node_coverage.Severed, error) = node_coverage.Sever
var _ *node_coverage.Severed
var _ *node_coverage.TrustEdge = &new(node_coverage.Severed).Edge
var _ *int = &new(node_coverage.Severed).Got
var _ *int = &new(node_coverage.Severed).Lacks
var _ *bool = &new(node_coverage.Severed).Mutual
var _ *int = &new(node_coverage.Severed).Only
var _ *[]node_coverage.SeveredPackage = &new(node_coverage.Severed).Packages
var _ *[]node_coverage.SeveredSlot = &new(node_coverage.Severed).Slots
var _ *string = &new(node_coverage.Severed).Trusted
var _ *string = &new(node_coverage.Severed).Trusting
var _ *node_coverage.SeveredPackage
var _ map[node_coverage.SeveredPackage]bool
var _ *time.Time = &new(node_coverage.SeveredPackage).Created
var _ *time.Time = &new(node_coverage.SeveredPackage).Expires
var _ *string = &new(node_coverage.SeveredPackage).ID
var _ *int = &new(node_coverage.SeveredPackage).Keys
var _ *string = &new(node_coverage.SeveredPackage).SHA256
var _ *string = &new(node_coverage.SeveredPackage).Slot
var _ *node_coverage.SeveredSlot
var _ *int = &new(node_coverage.SeveredSlot).Got
var _ *int = &new(node_coverage.SeveredSlot).Lacks
var _ *int = &new(node_coverage.SeveredSlot).Only
var _ *string = &new(node_coverage.SeveredSlot).Slot
var _ *[]string = &new(node_coverage.SeveredSlot).Ways

const _ node_coverage.Presence = node_coverage.SlotDown

var _ *node_coverage.SlotForecast
var _ *[]string = &new(node_coverage.SlotForecast).Apps
var _ *string = &new(node_coverage.SlotForecast).Mode
var _ *bool = &new(node_coverage.SlotForecast).Opens
var _ *string = &new(node_coverage.SlotForecast).Slot
var _ *string = &new(node_coverage.SlotForecast).Why
var _ *node_coverage.SlotTally
var _ *map[string]int = &new(node_coverage.SlotTally).Alone
var _ *map[node_coverage.Presence]time.Duration = &new(node_coverage.SlotTally).Oldest
var _ *map[string]map[node_coverage.Presence]int = &new(node_coverage.SlotTally).On
var _ *int = &new(node_coverage.SlotTally).Ready
var _ *string = &new(node_coverage.SlotTally).Slot
var _ *int = &new(node_coverage.SlotTally).Stays
var _ *int = &new(node_coverage.SlotTally).Stuck
var _ *int = &new(node_coverage.SlotTally).Underway
var _ *int = &new(node_coverage.SlotTally).Waits
var _ *int = &new(node_coverage.SlotTally).Wanted
var _ func([]string) string = node_coverage.Some
var _ *node_coverage.Staged
var _ *bool = &new(node_coverage.Staged).Auto
var _ *string = &new(node_coverage.Staged).Head
var _ *syncpkg.Header = &new(node_coverage.Staged).Header
var _ *time.Time = &new(node_coverage.Staged).Kept
var _ *string = &new(node_coverage.Staged).KeyID
var _ *bool = &new(node_coverage.Staged).Mine
var _ *string = &new(node_coverage.Staged).SHA256
var _ *int64 = &new(node_coverage.Staged).Size
var _ func(node_coverage.Staged) string = node_coverage.Staged.Name
var _ func([]node_coverage.KeyCoverage) node_coverage.Summary = node_coverage.Summarize
var _ *node_coverage.Summary
var _ *int = &new(node_coverage.Summary).Accepted
var _ *[]string = &new(node_coverage.Summary).Alone
var _ *int = &new(node_coverage.Summary).Everywhere
var _ *int = &new(node_coverage.Summary).Gaps
var _ *int = &new(node_coverage.Summary).Incomplete
var _ *int = &new(node_coverage.Summary).Keys
var _ *int = &new(node_coverage.Summary).Stuck
var _ *int = &new(node_coverage.Summary).Unknown
var _ func(node_coverage.Summary) int = node_coverage.Summary.Open
var _ *node_coverage.Surroundings
var _ *map[string]node_acts.Seen = &new(node_coverage.Surroundings).Seen
var _ *[]string = &new(node_coverage.Surroundings).Voters
var _ func(cluster.Slot) []string = node_coverage.TakesPart
var _ func(*cluster.State, []node_coverage.KeyCoverage, time.Time) []node_coverage.SlotTally = node_coverage.Tally
var _ func([]hsm.Ability) string = node_coverage.TellMLDSA
var _ func([]string) string = node_coverage.TellSchemes
var _ func(cluster.WrappingKey) hsm.WrappingKey = node_coverage.TestKey
var _ *node_coverage.Theft
var _ *int = &new(node_coverage.Theft).Alone
var _ *bool = &new(node_coverage.Theft).Answers
var _ *[]string = &new(node_coverage.Theft).Apps
var _ *string = &new(node_coverage.Theft).By
var _ *[]node_coverage.TheftKey = &new(node_coverage.Theft).Held
var _ *int = &new(node_coverage.Theft).Indirect
var _ *int = &new(node_coverage.Theft).Invites
var _ *int = &new(node_coverage.Theft).Keys
var _ *string = &new(node_coverage.Theft).Loss
var _ *node_coverage.Losses = &new(node_coverage.Theft).Losses
var _ *bool = &new(node_coverage.Theft).Member
var _ *string = &new(node_coverage.Theft).Node
var _ *int = &new(node_coverage.Theft).Open
var _ *bool = &new(node_coverage.Theft).Owner
var _ *int = &new(node_coverage.Theft).Packages
var _ *string = &new(node_coverage.Theft).Protector
var _ *string = &new(node_coverage.Theft).Record
var _ *time.Time = &new(node_coverage.Theft).Since
var _ *[]node_coverage.LossesSlot = &new(node_coverage.Theft).Slots
var _ *node_coverage.TheftKey
var _ *[]string = &new(node_coverage.TheftKey).Apps
var _ *string = &new(node_coverage.TheftKey).By
var _ *time.Time = &new(node_coverage.TheftKey).Dealt
var _ *bool = &new(node_coverage.TheftKey).Escrow
var _ *cluster.Held = &new(node_coverage.TheftKey).Key
var _ *string = &new(node_coverage.TheftKey).Mode
var _ *string = &new(node_coverage.TheftKey).Name
var _ *[]string = &new(node_coverage.TheftKey).Others
var _ *string = &new(node_coverage.TheftKey).Slot
var _ func(*cluster.State, node_coverage.Losses, time.Time) node_coverage.Theft = node_coverage.TheftOf
var _ func(*cluster.State) []node_coverage.Theft = node_coverage.Thefts
var _ func(cluster.Slot) []string = node_coverage.ThroughSoftware
var _ *node_coverage.Tokens
var _ = (*map[string][]string)(new(node_coverage.Tokens))
var _ func(node_coverage.Tokens, []string) int = node_coverage.Tokens.Count
var _ func(node_coverage.Tokens) [][]string = node_coverage.Tokens.Groups
var _ func(node_coverage.Tokens, map[string]cluster.Inventory, string, string) string = node_coverage.Tokens.Holder
var _ func(node_coverage.Tokens, []string) bool = node_coverage.Tokens.One
var _ func(node_coverage.Tokens, string) string = node_coverage.Tokens.OnlyOn
var _ func(node_coverage.Tokens, string) []string = node_coverage.Tokens.Others
var _ func(node_coverage.Tokens, string, string) bool = node_coverage.Tokens.Same
var _ func(node_coverage.Tokens, map[string]cluster.Inventory, string, cluster.Held) []string = node_coverage.Tokens.Sharers
var _ func(node_coverage.Tokens, map[string]cluster.Inventory, string, cluster.Held, string) bool = node_coverage.Tokens.Shares
var _ func(node_coverage.Tokens, string, []string) []string = node_coverage.Tokens.Without
var _ func(hsm.Key, hsm.Unkept) string = node_coverage.Traits
var _ *node_coverage.TrustEdge
var _ map[node_coverage.TrustEdge]bool
var _ *string = &new(node_coverage.TrustEdge).By
var _ *time.Time = &new(node_coverage.TrustEdge).Removed
var _ *time.Time = &new(node_coverage.TrustEdge).Since
var _ *string = &new(node_coverage.TrustEdge).Trusted
var _ *string = &new(node_coverage.TrustEdge).Trusting
var _ func(*cluster.State, string, string, string) bool = node_coverage.Unable
var _ func(cluster.Held) bool = node_coverage.Undestroyable
var _ func(cluster.Held, cluster.Held) ([]string, []string) = node_coverage.Unkept

const _ node_coverage.Presence = node_coverage.Unknown

var _ *node_coverage.Unlike
var _ *string = &new(node_coverage.Unlike).Attribute
var _ *map[string]string = &new(node_coverage.Unlike).Values
var _ func(node_coverage.Unlike) string = node_coverage.Unlike.String

const _ = node_coverage.Untested

var _ func(*cluster.State, cluster.Package, *node_coverage.Staged, string, time.Time) node_coverage.PackageView = node_coverage.ViewPackage
var _ *node_coverage.Votes
var _ map[node_coverage.Votes]bool
var _ *int = &new(node_coverage.Votes).Answer
var _ *int = &new(node_coverage.Votes).Voters
var _ func(node_coverage.Votes, bool) string = node_coverage.Votes.Describe
var _ func(node_coverage.Votes) int = node_coverage.Votes.Needed
var _ func(node_coverage.Votes) string = node_coverage.Votes.String

const _ = node_coverage.WaitShare

var _ *node_coverage.Wanted
var _ map[node_coverage.Wanted]bool
var _ *string = &new(node_coverage.Wanted).ID
var _ *string = &new(node_coverage.Wanted).Label
var _ *int = &new(node_coverage.Wanted).Nodes
var _ *string = &new(node_coverage.Wanted).Slot
var _ func(string, []string, []string, int) ([]node_coverage.Wanted, error) = node_coverage.WantedKeys
var _ *node_coverage.Way
var _ *bool = &new(node_coverage.Way).Certs
var _ *string = &new(node_coverage.Way).Failure
var _ *string = &new(node_coverage.Way).Key
var _ *time.Time = &new(node_coverage.Way).Next
var _ *string = &new(node_coverage.Way).Node
var _ *string = &new(node_coverage.Way).Package
var _ *string = &new(node_coverage.Way).Reason
var _ *[]string = &new(node_coverage.Way).Senders
var _ *node_coverage.WayState = &new(node_coverage.Way).State
var _ *int = &new(node_coverage.Way).Tries
var _ func(node_coverage.Way, time.Time) string = node_coverage.Way.Words

const _ node_coverage.WayState = node_coverage.WayBlocked
const _ node_coverage.WayState = node_coverage.WayByDevice
const _ node_coverage.WayState = node_coverage.WayByHand
const _ node_coverage.WayState = node_coverage.WayDeleted
const _ node_coverage.WayState = node_coverage.WayDue
const _ node_coverage.WayState = node_coverage.WayGoing
const _ node_coverage.WayState = node_coverage.WayReleases
const _ node_coverage.WayState = node_coverage.WayRemoved

var _ *node_coverage.WayState
var _ = (*string)(new(node_coverage.WayState))

const _ node_coverage.WayState = node_coverage.WayWaits

var _ func(*cluster.State, string, cluster.SyncPolicy, time.Time) []node_coverage.Way = node_coverage.Ways
var _ func(*cluster.State, cluster.Slot, cluster.Seat) string = node_coverage.WhoOpens
var _ func(cluster.Held) hsm.Doubt = node_coverage.WhyUnidentified
var _ func([]byte, int, int) error = node_tokens.CheckCode
var _ func(int, int) (int, error) = node_tokens.CodeSize
var _ func(context.Context, *hsm.Token, string) ([]byte, error) = node_tokens.EnsureRSA
var _ func(context.Context, *hsm.Token, string) ([]byte, error) = node_tokens.EnsureTransport
var _ func(context.Context, *hsm.Token, []string) ([]node_tokens.TransportKey, error) = node_tokens.FindTransportKeys
var _ func(error) bool = node_tokens.Interrupted
var _ func() time.Time = node_tokens.JustNow

const _ = node_tokens.MaxGenerated
const _ = node_tokens.MinGenerated
const _ = node_tokens.MinManual

var _ func(int, int) ([]byte, error) = node_tokens.NewCode
var _ func(error) bool = node_tokens.Refused
var _ func([]node_tokens.TransportKey, string) []byte = node_tokens.Transport
var _ *node_tokens.TransportKey
var _ *string = &new(node_tokens.TransportKey).ID
var _ *[]byte = &new(node_tokens.TransportKey).Public
var _ *hsm.Ref = &new(node_tokens.TransportKey).Ref
var _ *string = &new(node_tokens.TransportKey).Scheme
var _ func(node_tokens.TransportKey) string = node_tokens.TransportKey.Stated
var _ func(context.Context, *hsm.Token) ([]node_tokens.TransportKey, error) = node_tokens.TransportKeys
var _ func(hsm.Objects) ([]node_tokens.TransportKey, error) = node_tokens.TransportKeysIn

const _ time.Duration = node_audit.AlertWindow

var _ *node_audit.Archive
var _ *func() []node_audit.ArchiveCopies = &new(node_audit.Archive).Copies
var _ func(*node_audit.Archive, context.Context, cluster.Actor, uint64) error = (*node_audit.Archive).AcceptGap
var _ func(*node_audit.Archive) []node_audit.File = (*node_audit.Archive).Files
var _ func(*node_audit.Archive, context.Context, cluster.Actor, io.Reader) (node_audit.File, error) = (*node_audit.Archive).Import
var _ func(*node_audit.Archive, node_audit.File) ([]byte, error) = (*node_audit.Archive).Read
var _ func(*node_audit.Archive, net_http.ResponseWriter, *net_http.Request) = (*node_audit.Archive).Serve
var _ func(*node_audit.Archive, node_audit.Retention) = (*node_audit.Archive).SetRetention
var _ func(*node_audit.Archive) node_audit.ArchiveStatus = (*node_audit.Archive).Status
var _ func(*node_audit.Archive, context.Context) = (*node_audit.Archive).Watch
var _ *node_audit.ArchiveCopies
var _ map[node_audit.ArchiveCopies]bool
var _ *string = &new(node_audit.ArchiveCopies).Destination
var _ *string = &new(node_audit.ArchiveCopies).Error
var _ *int = &new(node_audit.ArchiveCopies).Files

const _ = node_audit.ArchivePath

var _ *node_audit.ArchiveStatus
var _ *[]node_audit.ArchiveCopies = &new(node_audit.ArchiveStatus).Copies
var _ *string = &new(node_audit.ArchiveStatus).Directory
var _ *string = &new(node_audit.ArchiveStatus).Earlier
var _ *string = &new(node_audit.ArchiveStatus).Error
var _ *[]node_audit.FileFault = &new(node_audit.ArchiveStatus).Faults
var _ *int = &new(node_audit.ArchiveStatus).Files
var _ *uint64 = &new(node_audit.ArchiveStatus).First
var _ *uint64 = &new(node_audit.ArchiveStatus).Last
var _ *uint64 = &new(node_audit.ArchiveStatus).MissingFrom
var _ *uint64 = &new(node_audit.ArchiveStatus).MissingTo
var _ *int = &new(node_audit.ArchiveStatus).Others
var _ *node_audit.Retention = &new(node_audit.ArchiveStatus).Retention
var _ *bool = &new(node_audit.ArchiveStatus).Searching
var _ *time.Time = &new(node_audit.ArchiveStatus).Since
var _ *int64 = &new(node_audit.ArchiveStatus).Size
var _ func(node_audit.ArchiveStatus) string = node_audit.ArchiveStatus.Lacks
var _ func(node_audit.ArchiveStatus) string = node_audit.ArchiveStatus.Summary
var _ *node_audit.AuditSigned
var _ map[node_audit.AuditSigned]bool
var _ *string = &new(node_audit.AuditSigned).Error
var _ *string = &new(node_audit.AuditSigned).Node
var _ *uint64 = &new(node_audit.AuditSigned).Seq
var _ *time.Time = &new(node_audit.AuditSigned).Time
var _ *node_audit.AuditStatus
var _ *int = &new(node_audit.AuditStatus).Alerts
var _ *node_audit.ArchiveStatus = &new(node_audit.AuditStatus).Archive
var _ *uint64 = &new(node_audit.AuditStatus).CheckedFrom
var _ *uint64 = &new(node_audit.AuditStatus).CheckedTo
var _ *string = &new(node_audit.AuditStatus).Damage
var _ *int = &new(node_audit.AuditStatus).Entries
var _ *uint64 = &new(node_audit.AuditStatus).First
var _ *uint64 = &new(node_audit.AuditStatus).Last
var _ *string = &new(node_audit.AuditStatus).SignError
var _ *[]node_audit.AuditSigned = &new(node_audit.AuditStatus).Signed
var _ *node_audit.SyslogStatus = &new(node_audit.AuditStatus).Syslog
var _ func([]cluster.Entry, time.Time, time.Time) []cluster.Entry = node_audit.Between

const _ = node_audit.DefaultFacility
const _ = node_audit.EarlierLost
const _ = node_audit.EarlierNotKept
const _ = node_audit.EarlierRemoved

var _ func(uint64, uint64) string = node_audit.EntriesAre

const _ = node_audit.EntriesPerFile

var _ *node_audit.File
var _ map[node_audit.File]bool
var _ *string = &new(node_audit.File).Before
var _ *uint64 = &new(node_audit.File).First
var _ *string = &new(node_audit.File).Hash
var _ *uint64 = &new(node_audit.File).Last
var _ *string = &new(node_audit.File).Name
var _ *time.Time = &new(node_audit.File).Newest
var _ *time.Time = &new(node_audit.File).Oldest
var _ *string = &new(node_audit.File).SHA256
var _ *int64 = &new(node_audit.File).Size
var _ *node_audit.FileFault
var _ map[node_audit.FileFault]bool
var _ *string = &new(node_audit.FileFault).Damage
var _ *string = &new(node_audit.FileFault).File
var _ *bool = &new(node_audit.FileFault).Replaced
var _ func(node_audit.FileFault) string = node_audit.FileFault.String

const _ = node_audit.FileSuffix

var _ *node_audit.Keys
var _ node_audit.Keys = interface {
	NodeCertificate() []byte
	Open() bool
	OwnersEver(*cluster.State) []*crypto_x509.Certificate
	Registered(*cluster.State, crypto.Signer) (string, error)
	Signer() (crypto.Signer, error)
}(nil)
var _ func(node_audit.Keys) []byte = node_audit.Keys.NodeCertificate
var _ func(node_audit.Keys) bool = node_audit.Keys.Open
var _ func(node_audit.Keys, *cluster.State) []*crypto_x509.Certificate = node_audit.Keys.OwnersEver
var _ func(node_audit.Keys, *cluster.State, crypto.Signer) (string, error) = node_audit.Keys.Registered
var _ func(node_audit.Keys) (crypto.Signer, error) = node_audit.Keys.Signer

const _ = node_audit.MaxFile

var _ func(*node_acts.Host, node_audit.Keys, node_audit.Peers, string, node_audit.Retention) *node_audit.Archive = node_audit.NewArchive
var _ func(*node_acts.Host, node_audit.SyslogConfig) (*node_audit.Syslog, error) = node_audit.NewSyslog
var _ func(*node_acts.Host, node_audit.Keys, *node_audit.Syslog) *node_audit.Trail = node_audit.NewTrail
var _ func(string, bool) (time.Time, error) = node_audit.ParseMoment
var _ *node_audit.Peers
var _ node_audit.Peers = interface {
	Answers(node string) bool
	Get(ctx context.Context, node string, path string, read func(io.Reader) error) error
}(nil)
var _ func(node_audit.Peers, string) bool = node_audit.Peers.Answers
var _ func(node_audit.Peers, context.Context, string, string, func(io.Reader) error) error = node_audit.Peers.Get
var _ func(*cluster.State, time.Time) int = node_audit.RecentAlerts
var _ *node_audit.Retention
var _ map[node_audit.Retention]bool
var _ *int = &new(node_audit.Retention).KeepDays
var _ *int = &new(node_audit.Retention).MaxSizeMB
var _ func(node_audit.Retention) string = node_audit.Retention.String
var _ func(*node_store.Store, uint64) error = node_audit.Rewind
var _ *node_audit.Signatures
var _ map[node_audit.Signatures]bool
var _ *int = &new(node_audit.Signatures).Count
var _ *uint64 = &new(node_audit.Signatures).Last
var _ *string = &new(node_audit.Signatures).Node
var _ *time.Time = &new(node_audit.Signatures).Time
var _ *node_audit.Signer
var _ *[]byte = &new(node_audit.Signer).Identity
var _ *string = &new(node_audit.Signer).Node
var _ *node_audit.Syslog
var _ map[node_audit.Syslog]bool
var _ func(*node_audit.Syslog, context.Context) = (*node_audit.Syslog).Send
var _ func(*node_audit.Syslog) node_audit.SyslogStatus = (*node_audit.Syslog).Status
var _ func(*node_audit.Syslog, context.Context) = (*node_audit.Syslog).Watch
var _ *node_audit.SyslogConfig
var _ map[node_audit.SyslogConfig]bool
var _ *string = &new(node_audit.SyslogConfig).Address
var _ *string = &new(node_audit.SyslogConfig).CAFile
var _ *string = &new(node_audit.SyslogConfig).Certificate
var _ *string = &new(node_audit.SyslogConfig).Facility
var _ *string = &new(node_audit.SyslogConfig).Key
var _ *map[string]uint8 = &node_audit.SyslogFacilities
var _ *node_audit.SyslogStatus
var _ map[node_audit.SyslogStatus]bool
var _ *string = &new(node_audit.SyslogStatus).Address
var _ *bool = &new(node_audit.SyslogStatus).Connected
var _ *string = &new(node_audit.SyslogStatus).Error
var _ *time.Time = &new(node_audit.SyslogStatus).ErrorTime
var _ *uint64 = &new(node_audit.SyslogStatus).Sent
var _ *time.Time = &new(node_audit.SyslogStatus).Since
var _ *int = &new(node_audit.SyslogStatus).Waiting
var _ *node_audit.Trail
var _ **node_audit.Archive = &new(node_audit.Trail).Archive
var _ func(*node_audit.Trail) (uint64, uint64) = (*node_audit.Trail).Checked
var _ func(*node_audit.Trail, *cluster.State, uint64) (cluster.Checkpoint, bool, error) = (*node_audit.Trail).Covering
var _ func(*node_audit.Trail) string = (*node_audit.Trail).Damage
var _ func(*node_audit.Trail, context.Context, cluster.Actor, io.Writer, time.Time, time.Time) error = (*node_audit.Trail).Export
var _ func(*node_audit.Trail, context.Context, *cluster.State) = (*node_audit.Trail).Look
var _ func(*node_audit.Trail, context.Context, *cluster.State) error = (*node_audit.Trail).Sign
var _ func(*node_audit.Trail) error = (*node_audit.Trail).SignError
var _ func(*node_audit.Trail) = (*node_audit.Trail).SignLast
var _ func(*node_audit.Trail) node_audit.AuditStatus = (*node_audit.Trail).Status
var _ func(*node_audit.Trail, *cluster.State, cluster.Checkpoint) error = (*node_audit.Trail).Verify
var _ func(*node_audit.Trail, context.Context) = (*node_audit.Trail).Watch
var _ func(io.Reader) (io.Reader, error) = node_audit.Unpacked
var _ *node_audit.Verdict
var _ *int = &new(node_audit.Verdict).Alerts
var _ *bool = &new(node_audit.Verdict).Anchored
var _ *string = &new(node_audit.Verdict).Cluster
var _ *int = &new(node_audit.Verdict).Entries
var _ *time.Time = &new(node_audit.Verdict).Exported
var _ *string = &new(node_audit.Verdict).Exporter
var _ *[]string = &new(node_audit.Verdict).Findings
var _ *uint64 = &new(node_audit.Verdict).First
var _ *uint64 = &new(node_audit.Verdict).Last
var _ *int = &new(node_audit.Verdict).More
var _ *string = &new(node_audit.Verdict).Name
var _ *[]string = &new(node_audit.Verdict).Notes
var _ *string = &new(node_audit.Verdict).Owner
var _ *[]node_audit.Signatures = &new(node_audit.Verdict).Said
var _ *[]node_audit.Signatures = &new(node_audit.Verdict).Signed
var _ func(*node_audit.Verdict) bool = (*node_audit.Verdict).Intact
var _ func(io.Reader, *crypto_x509.Certificate, ...*crypto_x509.Certificate) (*node_audit.Verdict, error) = node_audit.Verify
var _ func(*cluster.State, cluster.Checkpoint, []*crypto_x509.Certificate) error = node_audit.VerifyCheckpoint
var _ func(context.Context, io.Writer, *cluster.State, []cluster.Entry, string, []byte, crypto.Signer) error = node_audit.Write
var _ func(hsm.Objects, []string) map[string]hsm.Key = node_keyforms.ByFingerprint
var _ func(map[string]cluster.Datum, cluster.Inventory) *cluster.ReportData = node_keyforms.CertificateReport
var _ func(*hsm.Token, hsm.Key) (crypto.Signer, error) = node_keyforms.CertificateSigner
var _ func(hsm.Certificate) string = node_keyforms.Certified
var _ func([]hsm.Certificate) cluster.Certs = node_keyforms.Certs
var _ func(string) string = node_keyforms.Claim
var _ func(hsm.Data) string = node_keyforms.DataName
var _ func(map[string]cluster.Datum, bool, cluster.Inventory) *cluster.ReportData = node_keyforms.DataReport
var _ func([]byte) string = node_keyforms.Digest
var _ func(hsm.Key) string = node_keyforms.Fingerprint
var _ func(hsm.Objects) map[string]string = node_keyforms.Formerly
var _ func(hsm.Objects, int) map[string]cluster.Held = node_keyforms.Held
var _ func(hsm.Certificate) cluster.Datum = node_keyforms.HeldCertificate
var _ func(hsm.Objects) map[string]cluster.Datum = node_keyforms.HeldData
var _ func(syncpkg.Key) (hsm.Incoming, error) = node_keyforms.Incoming
var _ func(syncpkg.Key) string = node_keyforms.Kind
var _ func(hsm.Key, []hsm.Certificate) string = node_keyforms.KindOf
var _ func(*cluster.State, string, []syncpkg.Key) []string = node_keyforms.Kinds
var _ func(hsm.Key, int) hsm.Key = node_keyforms.Known
var _ func(syncpkg.Key) string = node_keyforms.Label
var _ func(map[string]cluster.Datum, map[string]cluster.Datum) map[string]cluster.Datum = node_keyforms.ListedData

const _ = node_keyforms.MaxKeyless

var _ *node_keyforms.Memo
var _ func(*node_keyforms.Memo, hsm.Objects, int) map[string]cluster.Held = (*node_keyforms.Memo).Held
var _ func(*node_keyforms.Memo, hsm.Objects) map[string]hsm.Certificate = (*node_keyforms.Memo).Keyless
var _ func(*node_keyforms.Memo, []string) []hsm.Ref = (*node_keyforms.Memo).Refs
var _ func(*node_keyforms.Memo) *node_keyforms.Shelf = (*node_keyforms.Memo).Shelf
var _ func(string, []byte) []string = node_keyforms.NameClaims
var _ func(hsm.Key) string = node_keyforms.Nameprint
var _ func(string, string, *syncpkg.Names) ([]byte, string, error) = node_keyforms.Names
var _ func(hsm.Objects, int) *node_keyforms.Shelf = node_keyforms.NewShelf
var _ func(hsm.Objects, int) map[string]bool = node_keyforms.Newer
var _ func(hsm.Key) string = node_keyforms.Obstacle
var _ func(hsm.Key, int) string = node_keyforms.ObstacleIn
var _ func(hsm.Objects, hsm.Key) []byte = node_keyforms.OwnCertificate
var _ func(hsm.Key) syncpkg.Key = node_keyforms.Packaged

const _ = node_keyforms.ProtocolStored

var _ func([]byte) string = node_keyforms.SHA256
var _ *node_keyforms.Shelf
var _ func(*node_keyforms.Shelf, hsm.Certificate) string = (*node_keyforms.Shelf).Certified
var _ func(*node_keyforms.Shelf, []hsm.Key) int = (*node_keyforms.Shelf).Fitting
var _ func(*node_keyforms.Shelf, hsm.Objects, int) map[string]cluster.Held = (*node_keyforms.Shelf).Held
var _ func(*node_keyforms.Shelf, hsm.Objects, int) *node_keyforms.Shelf = (*node_keyforms.Shelf).Next
var _ func(*node_keyforms.Shelf, hsm.Key) []hsm.Certificate = (*node_keyforms.Shelf).Of
var _ func(*node_keyforms.Shelf, hsm.Key) []syncpkg.Certificate = (*node_keyforms.Shelf).Packaged
var _ func(*node_keyforms.Shelf) map[string]bool = (*node_keyforms.Shelf).Undecided
var _ func(string) string = node_keyforms.Shown
var _ func(*hsm.Token, hsm.Key) (crypto.Signer, error) = node_keyforms.Signer
var _ func(hsm.Key, []hsm.Certificate) string = node_keyforms.Stored
var _ func(string, string) string = node_keyforms.Stricter
var _ func(*cluster.State, string, string) string = node_keyforms.StrictestKind
var _ func(hsm.Objects) map[string]bool = node_keyforms.Undecided
var _ func(hsm.Objects, *cluster.State, string) hsm.Objects = node_keyforms.WithKept
var _ func(hsm.Key, hsm.Wrapped, *node_keyforms.Shelf) (syncpkg.Key, error) = node_keyforms.Wrapped
var _ *node_issuing.Asked
var _ *string = &new(node_issuing.Asked).PEM
var _ *[]node_issuing.Part = &new(node_issuing.Asked).Parts
var _ *node_issuing.Wanted = &new(node_issuing.Asked).Proposal
var _ *node_issuing.Brief
var _ map[node_issuing.Brief]bool
var _ *bool = &new(node_issuing.Brief).CA
var _ *string = &new(node_issuing.Brief).CAName
var _ *time.Time = &new(node_issuing.Brief).Due
var _ *time.Time = &new(node_issuing.Brief).Ends
var _ *string = &new(node_issuing.Brief).Issuer
var _ *string = &new(node_issuing.Brief).Key
var _ *string = &new(node_issuing.Brief).Name
var _ *string = &new(node_issuing.Brief).SHA256
var _ *string = &new(node_issuing.Brief).Serial
var _ *string = &new(node_issuing.Brief).Subject
var _ func(*node_issuing.Brief, time.Time) bool = (*node_issuing.Brief).NeedsRenewal
var _ func(string, cluster.CertificateSummary) *node_issuing.Brief = node_issuing.BriefOf
var _ *node_issuing.BroughtKey
var _ *[]byte = &new(node_issuing.BroughtKey).Blob
var _ *hsm.Carried = &new(node_issuing.BroughtKey).Carried
var _ *bool = &new(node_issuing.BroughtKey).Decrypt
var _ *[]byte = &new(node_issuing.BroughtKey).Ephemeral
var _ *bool = &new(node_issuing.BroughtKey).Escrow
var _ *string = &new(node_issuing.BroughtKey).ID
var _ *string = &new(node_issuing.BroughtKey).Kind
var _ *string = &new(node_issuing.BroughtKey).Label
var _ *node_issuing.NewKey = &new(node_issuing.BroughtKey).NewKey
var _ *[]byte = &new(node_issuing.BroughtKey).PackageKey
var _ *[]byte = &new(node_issuing.BroughtKey).Public
var _ *string = &new(node_issuing.BroughtKey).Type
var _ *bool = &new(node_issuing.BroughtKey).Uncertified
var _ *node_issuing.CA
var _ map[node_issuing.CA]bool
var _ *time.Time = &new(node_issuing.CA).Ends
var _ *string = &new(node_issuing.CA).Fingerprint
var _ *string = &new(node_issuing.CA).Label
var _ *bool = &new(node_issuing.CA).Revoked
var _ *string = &new(node_issuing.CA).Slot
var _ *node_issuing.CRLChange
var _ map[node_issuing.CRLChange]bool
var _ **bool = &new(node_issuing.CRLChange).Automatic
var _ **int = &new(node_issuing.CRLChange).Days
var _ **bool = &new(node_issuing.CRLChange).On
var _ **bool = &new(node_issuing.CRLChange).Public
var _ func(cluster.SignedCRL, time.Time) bool = node_issuing.CRLDue
var _ func([]byte) []byte = node_issuing.CRLPEM
var _ func(string) string = node_issuing.CRLPath
var _ *node_issuing.CRLPlan
var _ *string = &new(node_issuing.CRLPlan).Digest
var _ *[]string = &new(node_issuing.CRLPlan).Notes
var _ *string = &new(node_issuing.CRLPlan).Number
var _ *[]node_issuing.Part = &new(node_issuing.CRLPlan).Parts
var _ *node_issuing.Remarks = &new(node_issuing.CRLPlan).Remarks
var _ *node_issuing.Review = &new(node_issuing.CRLPlan).Review
var _ *[]string = &new(node_issuing.CRLPlan).Warnings
var _ *node_issuing.CRLStatus
var _ *bool = &new(node_issuing.CRLStatus).CAInvalid
var _ *[]node_issuing.Issued = &new(node_issuing.CRLStatus).Certificates
var _ **node_issuing.CurrentCRL = &new(node_issuing.CRLStatus).Current
var _ *string = &new(node_issuing.CRLStatus).Fingerprint
var _ *bool = &new(node_issuing.CRLStatus).KeyGone
var _ *string = &new(node_issuing.CRLStatus).Label
var _ *string = &new(node_issuing.CRLStatus).Path
var _ *cluster.CRLSettings = &new(node_issuing.CRLStatus).Settings
var _ *string = &new(node_issuing.CRLStatus).Slot
var _ *bool = &new(node_issuing.CRLStatus).Unconfirmed
var _ *int = &new(node_issuing.CRLStatus).Uncovered
var _ *int = &new(node_issuing.CRLStatus).Unlisted
var _ func(*cluster.State, cluster.CRL, time.Time) node_issuing.CRLStatus = node_issuing.CRLSummary
var _ *node_issuing.CRLs
var _ map[node_issuing.CRLs]bool
var _ *func(slot string, what string) = &new(node_issuing.CRLs).Changed
var _ *func(context.Context) error = &new(node_issuing.CRLs).CheckRollback
var _ *node_issuing.Escrow = &new(node_issuing.CRLs).Escrow
var _ **node_issuing.Issuing = &new(node_issuing.CRLs).Issuing
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, node_issuing.BroughtKey) (node_issuing.Created, error) = node_issuing.CRLs.Bring
var _ func(node_issuing.CRLs, ...string) []node_issuing.CA = node_issuing.CRLs.CAs
var _ func(node_issuing.CRLs, string) node_issuing.Catalog = node_issuing.CRLs.Catalog
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.Order) (node_issuing.Plan, error) = node_issuing.CRLs.Certify
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.CRLChange) error = node_issuing.CRLs.Change
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string) error = node_issuing.CRLs.Confirm
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, node_issuing.NewKey) (node_issuing.Created, error) = node_issuing.CRLs.Create
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, node_issuing.NewKey, node_issuing.OnDevice) (node_issuing.Created, error) = node_issuing.CRLs.CreateWith
var _ func(node_issuing.CRLs, string, string) (cluster.SignedCRL, error) = node_issuing.CRLs.Current
var _ = node_issuing.CRLs.Generate
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, []byte) (node_issuing.Review, error) = node_issuing.CRLs.Import
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.Importing) (node_issuing.Review, error) = node_issuing.CRLs.ImportAll
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, []byte, node_issuing.Consent) error = node_issuing.CRLs.ImportWith
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.Order) error = node_issuing.CRLs.Issue
var _ func(node_issuing.CRLs, cluster.Actor, string, string, cluster.RemovedCertificate) error = node_issuing.CRLs.KeepRemoved
var _ func(node_issuing.CRLs, string, string) string = node_issuing.CRLs.Label
var _ func(node_issuing.CRLs, context.Context, string) (node_issuing.Offer, error) = node_issuing.CRLs.Offer
var _ func(node_issuing.CRLs, context.Context, string, string) (*node_issuing.PendingRequest, error) = node_issuing.CRLs.Pending
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string) (node_issuing.CRLPlan, error) = node_issuing.CRLs.Preview
var _ func(node_issuing.CRLs, string, string, node_issuing.Importing) (node_issuing.Review, error) = node_issuing.CRLs.PreviewImport
var _ func(node_issuing.CRLs, string, string, node_issuing.Revoking) (node_issuing.Review, error) = node_issuing.CRLs.PreviewRevoke
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.SignedRevoking) (node_issuing.Review, error) = node_issuing.CRLs.PreviewRevokeAndSign
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.Signing) (node_issuing.Plan, error) = node_issuing.CRLs.PreviewSigning
var _ func(node_issuing.CRLs, string) (cluster.SignedCRL, error) = node_issuing.CRLs.Public
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, string, node_issuing.Consent) error = node_issuing.CRLs.PutBack
var _ func(node_issuing.CRLs, context.Context, string) ([]byte, error) = node_issuing.CRLs.Receiver
var _ func(node_issuing.CRLs, hsm.Objects, hsm.Certificate) *cluster.RemovedCertificate = node_issuing.CRLs.Removed
var _ func(node_issuing.CRLs, context.Context) = node_issuing.CRLs.Renew
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.Wanted) ([]byte, error) = node_issuing.CRLs.Request
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.Revoking) (node_issuing.Review, error) = node_issuing.CRLs.Revoke
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.SignedRevoking) (node_issuing.Review, string, error) = node_issuing.CRLs.RevokeAndSign
var _ func(node_issuing.CRLs, string, hsm.Objects) = node_issuing.CRLs.Saw
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, string) (node_issuing.CRLPlan, error) = node_issuing.CRLs.Sign
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, node_issuing.Signing) (node_issuing.Signed, error) = node_issuing.CRLs.SignRequest
var _ func(node_issuing.CRLs, string, string) (node_issuing.CRLStatus, error) = node_issuing.CRLs.Status
var _ func(node_issuing.CRLs, ...string) []node_issuing.Task = node_issuing.CRLs.Tasks
var _ func(node_issuing.CRLs, context.Context, string) ([]node_issuing.KeyType, error) = node_issuing.CRLs.Types
var _ func(node_issuing.CRLs, context.Context, cluster.Actor, string, string, string) error = node_issuing.CRLs.WriteCertificate
var _ *node_issuing.Catalog
var _ = (*map[string]*node_issuing.Brief)(new(node_issuing.Catalog))
var _ func(node_issuing.Catalog, *node_issuing.Brief) = node_issuing.Catalog.Add
var _ func(node_issuing.Catalog, string) *node_issuing.Brief = node_issuing.Catalog.Find
var _ *node_issuing.Certificate
var _ *bool = &new(node_issuing.Certificate).CA
var _ *bool = &new(node_issuing.Certificate).Expired
var _ *time.Time = &new(node_issuing.Certificate).From
var _ *[]string = &new(node_issuing.Certificate).Hosts
var _ *string = &new(node_issuing.Certificate).Issuer
var _ *string = &new(node_issuing.Certificate).PEM
var _ **node_issuing.Revoked = &new(node_issuing.Certificate).Revoked
var _ *string = &new(node_issuing.Certificate).SHA256
var _ *string = &new(node_issuing.Certificate).Serial
var _ *string = &new(node_issuing.Certificate).Subject
var _ *time.Time = &new(node_issuing.Certificate).Until
var _ *node_issuing.Certified
var _ *[]node_issuing.Certificate = &new(node_issuing.Certified).Chain
var _ *[]node_issuing.Kept = &new(node_issuing.Certified).Earlier
var _ *string = &new(node_issuing.Certified).Fingerprint
var _ *[]node_issuing.Kept = &new(node_issuing.Certified).Issued
var _ *string = &new(node_issuing.Certified).IssuerKey
var _ *string = &new(node_issuing.Certified).Label
var _ *string = &new(node_issuing.Certified).LeftOut
var _ *string = &new(node_issuing.Certified).Missing
var _ *node_issuing.Wanted = &new(node_issuing.Certified).Next
var _ *string = &new(node_issuing.Certified).Node
var _ *bool = &new(node_issuing.Certified).NotOnToken
var _ *[]string = &new(node_issuing.Certified).Notes
var _ *[]node_issuing.Part = &new(node_issuing.Certified).Parts
var _ *string = &new(node_issuing.Certified).Problem
var _ *node_issuing.Remarks = &new(node_issuing.Certified).Remarks
var _ **node_issuing.PendingRequest = &new(node_issuing.Certified).Request
var _ *bool = &new(node_issuing.Certified).SelfSigned
var _ *bool = &new(node_issuing.Certified).SerialNamed
var _ *string = &new(node_issuing.Certified).Slot
var _ *node_issuing.Status = &new(node_issuing.Certified).Status
var _ *string = &new(node_issuing.Certified).Type
var _ *bool = &new(node_issuing.Certified).Vanished
var _ *bool = &new(node_issuing.Certified).Waits
var _ *[]string = &new(node_issuing.Certified).Warnings
var _ *bool = &new(node_issuing.Certified).Writable
var _ func(node_issuing.Certified) string = node_issuing.Certified.ChainPEM
var _ func(string) error = node_issuing.CheckLabel
var _ *node_issuing.Consent
var _ map[node_issuing.Consent]bool
var _ *bool = &new(node_issuing.Consent).Confirm
var _ *string = &new(node_issuing.Consent).Replaces
var _ *node_issuing.Created
var _ map[node_issuing.Created]bool
var _ *string = &new(node_issuing.Created).Fingerprint
var _ *string = &new(node_issuing.Created).ID
var _ *string = &new(node_issuing.Created).Label
var _ *string = &new(node_issuing.Created).Node
var _ *string = &new(node_issuing.Created).Slot
var _ *string = &new(node_issuing.Created).Type
var _ *node_issuing.CurrentCRL
var _ map[node_issuing.CurrentCRL]bool
var _ *string = &new(node_issuing.CurrentCRL).By
var _ *bool = &new(node_issuing.CurrentCRL).Due
var _ *int = &new(node_issuing.CurrentCRL).Entries
var _ *bool = &new(node_issuing.CurrentCRL).Expired
var _ *bool = &new(node_issuing.CurrentCRL).Imported
var _ *time.Time = &new(node_issuing.CurrentCRL).NextUpdate
var _ *string = &new(node_issuing.CurrentCRL).Number
var _ *time.Time = &new(node_issuing.CurrentCRL).ThisUpdate

const _ = node_issuing.DefaultCRLDays
const _ = node_issuing.DefaultType

var _ *error = &node_issuing.ErrID
var _ *node_issuing.Escrow
var _ node_issuing.Escrow = interface {
	Keep(ctx context.Context, act node_acts.Act, slot string, token *hsm.Token, key hsm.Key, kind string) error
	Prepare(slot string, act *node_acts.Act) error
}(nil)
var _ func(node_issuing.Escrow, context.Context, node_acts.Act, string, *hsm.Token, hsm.Key, string) error = node_issuing.Escrow.Keep
var _ func(node_issuing.Escrow, string, *node_acts.Act) error = node_issuing.Escrow.Prepare
var _ func(error) string = node_issuing.Field
var _ func([]node_issuing.Kept, string) (node_issuing.Kept, error) = node_issuing.FindKept

const _ = node_issuing.ForCA
const _ = node_issuing.ForCode
const _ = node_issuing.ForOCSP
const _ = node_issuing.ForTLS

var _ func(*cluster.State, string, string, string) bool = node_issuing.HadID
var _ *node_issuing.Importing
var _ *[]byte = &new(node_issuing.Importing).File
var _ *bool = &new(node_issuing.Importing).OtherName
var _ func(string) bool = node_issuing.IsSecret
var _ *node_issuing.Issued
var _ map[node_issuing.Issued]bool
var _ *bool = &new(node_issuing.Issued).CA
var _ *bool = &new(node_issuing.Issued).Listed
var _ **node_issuing.Revoked = &new(node_issuing.Issued).Revoked
var _ *string = &new(node_issuing.Issued).Serial
var _ *time.Time = &new(node_issuing.Issued).Signed
var _ *string = &new(node_issuing.Issued).Subject
var _ *bool = &new(node_issuing.Issued).Uncovered
var _ *time.Time = &new(node_issuing.Issued).Until
var _ *node_issuing.Issuing
var _ *func(slot string, what string) = &new(node_issuing.Issuing).Changed
var _ *func(context.Context) error = &new(node_issuing.Issuing).CheckRollback
var _ *node_issuing.Escrow = &new(node_issuing.Issuing).Escrow
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, node_issuing.BroughtKey) (node_issuing.Created, error) = (*node_issuing.Issuing).Bring
var _ func(*node_issuing.Issuing, ...string) []node_issuing.CA = (*node_issuing.Issuing).CAs
var _ func(*node_issuing.Issuing, string) node_issuing.Catalog = (*node_issuing.Issuing).Catalog
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, node_issuing.Order) (node_issuing.Plan, error) = (*node_issuing.Issuing).Certify
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, node_issuing.NewKey) (node_issuing.Created, error) = (*node_issuing.Issuing).Create
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, node_issuing.NewKey, node_issuing.OnDevice) (node_issuing.Created, error) = (*node_issuing.Issuing).CreateWith
var _ = (*node_issuing.Issuing).Generate
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, []byte) error = (*node_issuing.Issuing).Import
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, []byte, node_issuing.Consent) error = (*node_issuing.Issuing).ImportWith
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, node_issuing.Order) error = (*node_issuing.Issuing).Issue
var _ func(*node_issuing.Issuing, cluster.Actor, string, string, cluster.RemovedCertificate) error = (*node_issuing.Issuing).KeepRemoved
var _ func(*node_issuing.Issuing, string, string) string = (*node_issuing.Issuing).Label
var _ func(*node_issuing.Issuing, context.Context, string) (node_issuing.Offer, error) = (*node_issuing.Issuing).Offer
var _ func(*node_issuing.Issuing, context.Context, string, string) (*node_issuing.PendingRequest, error) = (*node_issuing.Issuing).Pending
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, node_issuing.Order) (node_issuing.Plan, error) = (*node_issuing.Issuing).Preview
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, node_issuing.Signing) (node_issuing.Plan, error) = (*node_issuing.Issuing).PreviewSigning
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, string, node_issuing.Consent) error = (*node_issuing.Issuing).PutBack
var _ func(*node_issuing.Issuing, context.Context, string) ([]byte, error) = (*node_issuing.Issuing).Receiver
var _ func(*node_issuing.Issuing, hsm.Objects, hsm.Certificate) *cluster.RemovedCertificate = (*node_issuing.Issuing).Removed
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, node_issuing.Wanted) ([]byte, error) = (*node_issuing.Issuing).Request
var _ func(*node_issuing.Issuing, string, hsm.Objects) = (*node_issuing.Issuing).Saw
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, []byte, int) (string, error) = (*node_issuing.Issuing).Sign
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, node_issuing.Signing) (node_issuing.Signed, error) = (*node_issuing.Issuing).SignRequest
var _ func(*node_issuing.Issuing, context.Context, string, string) (node_issuing.Status, error) = (*node_issuing.Issuing).Status
var _ func(*node_issuing.Issuing, ...string) []node_issuing.Task = (*node_issuing.Issuing).Tasks
var _ func(*node_issuing.Issuing, context.Context, string) ([]node_issuing.KeyType, error) = (*node_issuing.Issuing).Types
var _ func(*node_issuing.Issuing, context.Context, cluster.Actor, string, string, string) error = (*node_issuing.Issuing).WriteCertificate

const _ = node_issuing.KeepSerial

var _ *node_issuing.Kept
var _ *string = &new(node_issuing.Kept).By
var _ *bool = &new(node_issuing.Kept).CA
var _ *node_issuing.Certificate = &new(node_issuing.Kept).Certificate
var _ *string = &new(node_issuing.Kept).ChainPEM
var _ *bool = &new(node_issuing.Kept).Expired
var _ *time.Time = &new(node_issuing.Kept).From
var _ *[]string = &new(node_issuing.Kept).Hosts
var _ *string = &new(node_issuing.Kept).Issuer
var _ *bool = &new(node_issuing.Kept).Local
var _ *string = &new(node_issuing.Kept).Name
var _ *string = &new(node_issuing.Kept).PEM
var _ *time.Time = &new(node_issuing.Kept).Recorded
var _ *bool = &new(node_issuing.Kept).Removed
var _ **node_issuing.Revoked = &new(node_issuing.Kept).Revoked
var _ *string = &new(node_issuing.Kept).SHA256
var _ *string = &new(node_issuing.Kept).Serial
var _ *string = &new(node_issuing.Kept).Subject
var _ *time.Time = &new(node_issuing.Kept).Until
var _ func(*cluster.State, string, string) (string, bool) = node_issuing.KeyLabel
var _ *node_issuing.KeyType
var _ *string = &new(node_issuing.KeyType).Name
var _ *bool = &new(node_issuing.KeyType).Stays
var _ *string = &new(node_issuing.KeyType).Words
var _ = node_issuing.KindFor
var _ func([]byte, string) string = node_issuing.LeftOut

const _ = node_issuing.MaxCRLFile

var _ func(*node_acts.Host, node_issuing.Slots) *node_issuing.Issuing = node_issuing.New
var _ *node_issuing.NewKey
var _ map[node_issuing.NewKey]bool
var _ *bool = &new(node_issuing.NewKey).Decrypt
var _ *bool = &new(node_issuing.NewKey).Escrow
var _ *string = &new(node_issuing.NewKey).ID
var _ *string = &new(node_issuing.NewKey).Kind
var _ *string = &new(node_issuing.NewKey).Label
var _ *string = &new(node_issuing.NewKey).Type
var _ *bool = &new(node_issuing.NewKey).Uncertified

const _ = node_issuing.NewSerial
const _ = node_issuing.NoCertificate
const _ = node_issuing.NoLimit

var _ func([]node_issuing.Part) []node_issuing.Part = node_issuing.NotNames
var _ *node_issuing.Offer
var _ *bool = &new(node_issuing.Offer).KeysStay
var _ *[]node_issuing.PIVSlot = &new(node_issuing.Offer).PIVSlots
var _ *bool = &new(node_issuing.Offer).Preset
var _ *[]node_issuing.KeyType = &new(node_issuing.Offer).Types
var _ *node_issuing.OnDevice
var _ map[node_issuing.OnDevice]bool
var _ *string = &new(node_issuing.OnDevice).ManagementKey
var _ *bool = &new(node_issuing.OnDevice).NotExtractable
var _ *string = &new(node_issuing.OnDevice).PIVSlot
var _ *string = &new(node_issuing.OnDevice).Replaces
var _ *node_issuing.Order
var _ *bool = &new(node_issuing.Order).BlankCRLs
var _ *[]string = &new(node_issuing.Order).CRLs
var _ *string = &new(node_issuing.Order).Country
var _ *int = &new(node_issuing.Order).Days
var _ *[]string = &new(node_issuing.Order).Excluded
var _ *[]string = &new(node_issuing.Order).Hosts
var _ *string = &new(node_issuing.Order).IssuerKey
var _ *string = &new(node_issuing.Order).IssuerSlot
var _ *[]string = &new(node_issuing.Order).IssuerURLs
var _ *string = &new(node_issuing.Order).Locality
var _ *string = &new(node_issuing.Order).Name
var _ *[]string = &new(node_issuing.Order).OCSPURLs
var _ *string = &new(node_issuing.Order).Organization
var _ **int = &new(node_issuing.Order).PathLength
var _ *[]string = &new(node_issuing.Order).Permitted
var _ *string = &new(node_issuing.Order).Planned
var _ *[]string = &new(node_issuing.Order).Policies
var _ *[]string = &new(node_issuing.Order).Remove
var _ *string = &new(node_issuing.Order).Replaces
var _ *bool = &new(node_issuing.Order).SelfSigned
var _ *string = &new(node_issuing.Order).Serial
var _ *bool = &new(node_issuing.Order).ShortLived
var _ *string = &new(node_issuing.Order).State
var _ *node_issuing.Terms = &new(node_issuing.Order).Terms
var _ *string = &new(node_issuing.Order).Unit
var _ *string = &new(node_issuing.Order).Use
var _ *node_issuing.Wanted = &new(node_issuing.Order).Wanted
var _ *node_issuing.PIVSlot
var _ map[node_issuing.PIVSlot]bool
var _ *string = &new(node_issuing.PIVSlot).Holds
var _ *string = &new(node_issuing.PIVSlot).Name
var _ *string = &new(node_issuing.PIVSlot).Replaces
var _ func(node_issuing.PIVSlot) string = node_issuing.PIVSlot.Warning
var _ func(string) ([]byte, error) = node_issuing.ParseID
var _ *node_issuing.Part
var _ *[]string = &new(node_issuing.Part).Before
var _ *bool = &new(node_issuing.Part).Changed
var _ *bool = &new(node_issuing.Part).Critical
var _ *string = &new(node_issuing.Part).Name
var _ *[]string = &new(node_issuing.Part).Values
var _ func(node_issuing.Part) string = node_issuing.Part.String
var _ func(string, string) (string, []node_issuing.Part) = node_issuing.PartsIn
var _ *node_issuing.PendingRequest
var _ *string = &new(node_issuing.PendingRequest).By
var _ *time.Time = &new(node_issuing.PendingRequest).Created
var _ *[]string = &new(node_issuing.PendingRequest).Hosts
var _ *string = &new(node_issuing.PendingRequest).Name
var _ *string = &new(node_issuing.PendingRequest).PEM
var _ *string = &new(node_issuing.PendingRequest).Subject
var _ *node_issuing.Plan
var _ *string = &new(node_issuing.Plan).Digest
var _ *[]string = &new(node_issuing.Plan).Notes
var _ *[]node_issuing.Part = &new(node_issuing.Plan).Parts
var _ *node_issuing.Remarks = &new(node_issuing.Plan).Remarks
var _ *bool = &new(node_issuing.Plan).Renews
var _ *string = &new(node_issuing.Plan).Subject
var _ *time.Time = &new(node_issuing.Plan).Until
var _ *string = &new(node_issuing.Plan).Use
var _ *[]string = &new(node_issuing.Plan).Warnings
var _ func([]byte) (node_issuing.Asked, error) = node_issuing.ReadRequest
var _ *node_issuing.Reason
var _ map[node_issuing.Reason]bool
var _ *string = &new(node_issuing.Reason).Name
var _ *string = &new(node_issuing.Reason).Words
var _ *[]node_issuing.Reason = &node_issuing.Reasons
var _ *node_issuing.Remarks
var _ *[]string = &new(node_issuing.Remarks).Notes
var _ *[]string = &new(node_issuing.Remarks).Warnings
var _ func() []string = node_issuing.Removable
var _ *node_issuing.ReplaceError
var _ map[node_issuing.ReplaceError]bool
var _ *string = &new(node_issuing.ReplaceError).Holds
var _ *string = &new(node_issuing.ReplaceError).Name
var _ *node_issuing.PIVSlot = &new(node_issuing.ReplaceError).PIVSlot
var _ *string = &new(node_issuing.ReplaceError).Replaces
var _ func(node_issuing.ReplaceError) string = node_issuing.ReplaceError.Warning
var _ func(*node_issuing.ReplaceError) string = (*node_issuing.ReplaceError).Error
var _ *node_issuing.Review
var _ *[]string = &new(node_issuing.Review).Notes
var _ *[]node_issuing.Part = &new(node_issuing.Review).Parts
var _ *node_issuing.Remarks = &new(node_issuing.Review).Remarks
var _ *[]string = &new(node_issuing.Review).Warnings
var _ *node_issuing.Revoked
var _ map[node_issuing.Revoked]bool
var _ *string = &new(node_issuing.Revoked).Reason
var _ *time.Time = &new(node_issuing.Revoked).Time
var _ func(*cluster.State, string, string, string) *node_issuing.Revoked = node_issuing.RevokedIn
var _ *node_issuing.Revoking
var _ *[]byte = &new(node_issuing.Revoking).File
var _ *string = &new(node_issuing.Revoking).Reason
var _ *string = &new(node_issuing.Revoking).Serial
var _ *bool = &new(node_issuing.Revoking).Unrecorded
var _ func(string) string = node_issuing.SerialArgument
var _ *node_issuing.Signed
var _ *string = &new(node_issuing.Signed).Chain
var _ *node_issuing.Plan = &new(node_issuing.Signed).Plan
var _ *string = &new(node_issuing.Signed).SHA256
var _ func(node_issuing.Signed) string = node_issuing.Signed.Key
var _ *node_issuing.SignedRevoking
var _ *[]byte = &new(node_issuing.SignedRevoking).File
var _ *string = &new(node_issuing.SignedRevoking).Reason
var _ *node_issuing.Revoking = &new(node_issuing.SignedRevoking).Revoking
var _ *string = &new(node_issuing.SignedRevoking).Serial
var _ *bool = &new(node_issuing.SignedRevoking).SwitchOn
var _ *bool = &new(node_issuing.SignedRevoking).Unrecorded
var _ *node_issuing.Signing
var _ *bool = &new(node_issuing.Signing).BlankCRLs
var _ *[]string = &new(node_issuing.Signing).CRLs
var _ *bool = &new(node_issuing.Signing).Copy
var _ *int = &new(node_issuing.Signing).Days
var _ *[]string = &new(node_issuing.Signing).Excluded
var _ *[]string = &new(node_issuing.Signing).Hosts
var _ *[]string = &new(node_issuing.Signing).IssuerURLs
var _ *[]string = &new(node_issuing.Signing).OCSPURLs
var _ **int = &new(node_issuing.Signing).PathLength
var _ *[]string = &new(node_issuing.Signing).Permitted
var _ *string = &new(node_issuing.Signing).Planned
var _ *[]string = &new(node_issuing.Signing).Policies
var _ *[]string = &new(node_issuing.Signing).Remove
var _ *[]byte = &new(node_issuing.Signing).Request
var _ *bool = &new(node_issuing.Signing).ShortLived
var _ *node_issuing.Terms = &new(node_issuing.Signing).Terms
var _ *string = &new(node_issuing.Signing).Use
var _ *node_issuing.Slots
var _ node_issuing.Slots = interface {
	Intend(fingerprint string, kind string)
	Look(ctx context.Context, slot string) error
	Token(slot string) (*hsm.Token, error)
}(nil)
var _ func(node_issuing.Slots, string, string) = node_issuing.Slots.Intend
var _ func(node_issuing.Slots, context.Context, string) error = node_issuing.Slots.Look
var _ func(node_issuing.Slots, string) (*hsm.Token, error) = node_issuing.Slots.Token
var _ *node_issuing.Status
var _ *[]node_issuing.Certificate = &new(node_issuing.Status).Chain
var _ *[]node_issuing.Kept = &new(node_issuing.Status).Earlier
var _ *string = &new(node_issuing.Status).Fingerprint
var _ *[]node_issuing.Kept = &new(node_issuing.Status).Issued
var _ *string = &new(node_issuing.Status).IssuerKey
var _ *string = &new(node_issuing.Status).Label
var _ *string = &new(node_issuing.Status).LeftOut
var _ *string = &new(node_issuing.Status).Missing
var _ *node_issuing.Wanted = &new(node_issuing.Status).Next
var _ *string = &new(node_issuing.Status).Node
var _ *bool = &new(node_issuing.Status).NotOnToken
var _ *[]node_issuing.Part = &new(node_issuing.Status).Parts
var _ *string = &new(node_issuing.Status).Problem
var _ **node_issuing.PendingRequest = &new(node_issuing.Status).Request
var _ *bool = &new(node_issuing.Status).SelfSigned
var _ *bool = &new(node_issuing.Status).SerialNamed
var _ *string = &new(node_issuing.Status).Slot
var _ *string = &new(node_issuing.Status).Type
var _ *bool = &new(node_issuing.Status).Vanished
var _ *bool = &new(node_issuing.Status).Waits
var _ *bool = &new(node_issuing.Status).Writable
var _ func(node_issuing.Status) string = node_issuing.Status.ChainPEM
var _ *node_issuing.Task
var _ map[node_issuing.Task]bool
var _ *time.Time = &new(node_issuing.Task).Ends
var _ *string = &new(node_issuing.Task).Fingerprint
var _ *string = &new(node_issuing.Task).Label
var _ *string = &new(node_issuing.Task).Slot
var _ *node_issuing.Terms
var _ *bool = &new(node_issuing.Terms).BlankCRLs
var _ *[]string = &new(node_issuing.Terms).CRLs
var _ *[]string = &new(node_issuing.Terms).Excluded
var _ *[]string = &new(node_issuing.Terms).IssuerURLs
var _ *[]string = &new(node_issuing.Terms).OCSPURLs
var _ **int = &new(node_issuing.Terms).PathLength
var _ *[]string = &new(node_issuing.Terms).Permitted
var _ *[]string = &new(node_issuing.Terms).Policies
var _ *[]string = &new(node_issuing.Terms).Remove
var _ *bool = &new(node_issuing.Terms).ShortLived
var _ *node_issuing.Unconfirmed
var _ *node_issuing.Certificate = &new(node_issuing.Unconfirmed).After
var _ *string = &new(node_issuing.Unconfirmed).Becomes
var _ **node_issuing.Certificate = &new(node_issuing.Unconfirmed).Before
var _ *string = &new(node_issuing.Unconfirmed).ChainPEM
var _ *[]string = &new(node_issuing.Unconfirmed).Consequences
var _ *string = &new(node_issuing.Unconfirmed).Was
var _ func(*node_issuing.Unconfirmed) string = (*node_issuing.Unconfirmed).Error
var _ func(*cluster.State, cluster.CRL, time.Time) int = node_issuing.Uncovered
var _ *node_issuing.Use
var _ map[node_issuing.Use]bool
var _ *int = &new(node_issuing.Use).Days
var _ *string = &new(node_issuing.Use).Name
var _ *string = &new(node_issuing.Use).Words
var _ *[]node_issuing.Use = &node_issuing.Uses
var _ *node_issuing.Wanted
var _ *bool = &new(node_issuing.Wanted).BlankCRLs
var _ *[]string = &new(node_issuing.Wanted).CRLs
var _ *string = &new(node_issuing.Wanted).Country
var _ *int = &new(node_issuing.Wanted).Days
var _ *[]string = &new(node_issuing.Wanted).Excluded
var _ *[]string = &new(node_issuing.Wanted).Hosts
var _ *[]string = &new(node_issuing.Wanted).IssuerURLs
var _ *string = &new(node_issuing.Wanted).Locality
var _ *string = &new(node_issuing.Wanted).Name
var _ *[]string = &new(node_issuing.Wanted).OCSPURLs
var _ *string = &new(node_issuing.Wanted).Organization
var _ **int = &new(node_issuing.Wanted).PathLength
var _ *[]string = &new(node_issuing.Wanted).Permitted
var _ *[]string = &new(node_issuing.Wanted).Policies
var _ *[]string = &new(node_issuing.Wanted).Remove
var _ *bool = &new(node_issuing.Wanted).ShortLived
var _ *string = &new(node_issuing.Wanted).State
var _ *node_issuing.Terms = &new(node_issuing.Wanted).Terms
var _ *string = &new(node_issuing.Wanted).Unit
var _ *string = &new(node_issuing.Wanted).Use
var _ *node_journal.Head
var _ map[node_journal.Head]bool
var _ *cluster.Actor = &new(node_journal.Head).Actor
var _ *time.Time = &new(node_journal.Head).Began
var _ *string = &new(node_journal.Head).File
var _ *string = &new(node_journal.Head).Package
var _ *string = &new(node_journal.Head).Serial
var _ *string = &new(node_journal.Head).Slot
var _ func(*node_store.Store, string) (bool, error) = node_journal.Importing
var _ func(*node_store.Store, string) bool = node_journal.IsOpen
var _ *node_journal.Journal
var _ func(*node_journal.Journal) error = (*node_journal.Journal).Close
var _ func(*node_journal.Journal, map[int]node_journal.Key) error = (*node_journal.Journal).Write
var _ *node_journal.Key
var _ map[node_journal.Key]bool
var _ *bool = &new(node_journal.Key).Done
var _ *string = &new(node_journal.Key).Fingerprint
var _ *string = &new(node_journal.Key).ID
var _ func(*node_store.Store) ([]string, error) = node_journal.List
var _ func(*node_store.Store, string) *node_journal.Journal = node_journal.Of
var _ func(*node_store.Store, node_journal.Head) (*node_journal.Journal, error) = node_journal.Open
var _ func(*node_store.Store, string) (node_journal.Head, []node_journal.Key, error) = node_journal.Read
var _ func([]node_journal.Key) [][]byte = node_journal.Unproved
var _ func(error) bool = node_inventory.AboutID
var _ func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error) = node_inventory.DestroyCertain
var _ *node_inventory.Edit
var _ *hsm.Objects = &new(node_inventory.Edit).Objects
var _ **hsm.Token = &new(node_inventory.Edit).Token
var _ func(*node_inventory.Edit) = (*node_inventory.Edit).End
var _ = (*node_inventory.Edit).Entry
var _ = (*node_inventory.Edit).Write
var _ *node_inventory.Follower
var _ func(*node_inventory.Follower, string, map[string]cluster.Held) error = (*node_inventory.Follower).Begin
var _ func(*node_inventory.Follower, string, map[string]cluster.Held, map[string]cluster.Held, map[string]bool) error = (*node_inventory.Follower).End
var _ func(*node_inventory.Follower, string, cluster.Held) cluster.Held = (*node_inventory.Follower).Told
var _ *node_inventory.Keys
var _ *func(slot string, fingerprint string) string = &new(node_inventory.Keys).Carried
var _ *func(slot string, what string) = &new(node_inventory.Keys).Changed
var _ *func(slot string, o hsm.Objects) = &new(node_inventory.Keys).Saw
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, string, string) error = (*node_inventory.Keys).Accept
var _ func(*node_inventory.Keys, context.Context, []node_coverage.Wanted, time.Duration) (node_coverage.Readinesses, error) = (*node_inventory.Keys).AllReady
var _ func(*node_inventory.Keys, context.Context, string, node_acts.Act, []string, func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error)) (map[string]hsm.Changed, error) = (*node_inventory.Keys).Change
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, []string, string) ([]cluster.Vanished, error) = (*node_inventory.Keys).ConfirmCertificateLoss
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, []string, string) ([]cluster.Vanished, error) = (*node_inventory.Keys).ConfirmLoss
var _ func(*node_inventory.Keys, context.Context, string, string, string) (node_coverage.KeyConflict, error) = (*node_inventory.Keys).Conflict
var _ func(*node_inventory.Keys) []node_coverage.KeyCoverage = (*node_inventory.Keys).Coverage
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, string, string, string) error = (*node_inventory.Keys).Destroy
var _ func(*node_inventory.Keys) []cluster.Destruction = (*node_inventory.Keys).Destroyed
var _ func(*node_inventory.Keys, context.Context, string, string) (node_coverage.KeyDetails, error) = (*node_inventory.Keys).Details
var _ func(*node_inventory.Keys, context.Context, string, []string) (*node_inventory.Edit, error) = (*node_inventory.Keys).Edit
var _ func(*node_inventory.Keys, string, string) = (*node_inventory.Keys).ExpectType
var _ func(*node_inventory.Keys, string, string) (string, error) = (*node_inventory.Keys).Find
var _ func(*node_inventory.Keys) *node_inventory.Follower = (*node_inventory.Keys).Follower
var _ func(*node_inventory.Keys, context.Context, string, []string) (node_inventory.Listing, error) = (*node_inventory.Keys).ForExport
var _ func(*node_inventory.Keys) []node_acts.Overdue = (*node_inventory.Keys).Hanging
var _ func(*node_inventory.Keys, string, string) = (*node_inventory.Keys).Intend
var _ func(*node_inventory.Keys, string) *node_keyforms.Shelf = (*node_inventory.Keys).LastShelf
var _ func(*node_inventory.Keys, context.Context, string) error = (*node_inventory.Keys).Look
var _ func(*node_inventory.Keys) = (*node_inventory.Keys).Nudge
var _ func(*node_inventory.Keys, string, string, error) = (*node_inventory.Keys).Obstruct
var _ func(*node_inventory.Keys, string) func() = (*node_inventory.Keys).Pause
var _ func(*node_inventory.Keys, context.Context, node_coverage.Wanted, time.Duration) (node_coverage.Readiness, error) = (*node_inventory.Keys).Ready
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, string, string, bool) error = (*node_inventory.Keys).RemoveHere
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, string, node_inventory.NewNames) error = (*node_inventory.Keys).Rename
var _ func(*node_inventory.Keys, context.Context, string) error = (*node_inventory.Keys).Report
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, string) error = (*node_inventory.Keys).ReportAgain
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, string, []string) error = (*node_inventory.Keys).Restore
var _ func(*node_inventory.Keys, context.Context, cluster.Actor, string, string, string) error = (*node_inventory.Keys).SetPurpose
var _ func(*node_inventory.Keys) map[string]int = (*node_inventory.Keys).Unlisted
var _ func(*node_inventory.Keys, context.Context) = (*node_inventory.Keys).Watch
var _ func(*node_inventory.Keys, string, string) = (*node_inventory.Keys).Written
var _ func(*cluster.State, string, string, string, hsm.Objects) string = node_inventory.Lingers
var _ *node_inventory.Listing
var _ *hsm.Objects = &new(node_inventory.Listing).Objects
var _ **node_keyforms.Shelf = &new(node_inventory.Listing).Shelf
var _ **cluster.State = &new(node_inventory.Listing).State
var _ **hsm.Token = &new(node_inventory.Listing).Token
var _ func(map[string]cluster.Held, string, cluster.Held, time.Time, hsm.Objects) string = node_inventory.MayBe
var _ func(*node_acts.Host, node_inventory.Slots, func(node string) node_acts.Seen) *node_inventory.Keys = node_inventory.New
var _ *node_inventory.NewNames
var _ map[node_inventory.NewNames]bool
var _ *string = &new(node_inventory.NewNames).ID
var _ *string = &new(node_inventory.NewNames).Label
var _ *node_inventory.Slots
var _ node_inventory.Slots = interface {
	Active() []string
	LostReceiver(slot string)
	MayRename(ctx context.Context, slot string) error
	Module(slot string) (*hsm.Module, error)
	Token(slot string) (*hsm.Token, error)
}(nil)
var _ func(node_inventory.Slots) []string = node_inventory.Slots.Active
var _ func(node_inventory.Slots, string) = node_inventory.Slots.LostReceiver
var _ func(node_inventory.Slots, context.Context, string) error = node_inventory.Slots.MayRename
var _ func(node_inventory.Slots, string) (*hsm.Module, error) = node_inventory.Slots.Module
var _ func(node_inventory.Slots, string) (*hsm.Token, error) = node_inventory.Slots.Token

const _ = node_keysync.ActionConflict

var _ func(syncpkg.Key, hsm.Objects, map[string]cluster.Held) (string, string) = node_keysync.ActionFor

const _ = node_keysync.ActionImport
const _ = node_keysync.ActionRefuse
const _ = node_keysync.ActionSkip

var _ *node_keysync.Apps
var _ node_keysync.Apps = interface {
	RestartUsers(ctx context.Context, slot string, pr *node_acts.Progress) []node_acts.RestartResult
	RestartUsersSoon(slot string, pr *node_acts.Progress)
	Using(slot string) []string
}(nil)
var _ func(node_keysync.Apps, context.Context, string, *node_acts.Progress) []node_acts.RestartResult = node_keysync.Apps.RestartUsers
var _ func(node_keysync.Apps, string, *node_acts.Progress) = node_keysync.Apps.RestartUsersSoon
var _ func(node_keysync.Apps, string) []string = node_keysync.Apps.Using
var _ *node_keysync.Around
var _ *node_keysync.Apps = &new(node_keysync.Around).Apps
var _ *func(context.Context) bool = &new(node_keysync.Around).CatchUp
var _ *string = &new(node_keysync.Around).Dir
var _ *func() bool = &new(node_keysync.Around).Full
var _ *node_keysync.Identity = &new(node_keysync.Around).Identity
var _ *func(n cluster.Node, kid string, now time.Time) (key *crypto_ecdsa.PublicKey, past bool, err error) = &new(node_keysync.Around).KeyNamed
var _ **node_inventory.Keys = &new(node_keysync.Around).Keys
var _ *func(now time.Time) syncpkg.Trust = &new(node_keysync.Around).MemberKeys
var _ *node_keysync.Peers = &new(node_keysync.Around).Peers
var _ *node_keysync.Settings = &new(node_keysync.Around).Settings
var _ *node_keysync.Slots = &new(node_keysync.Around).Slots
var _ *func(slot string) bool = &new(node_keysync.Around).Unreported
var _ func(*syncpkg.Package) map[string]cluster.Held = node_keysync.BesideEachOther
var _ *node_keysync.Builder
var _ func(*node_keysync.Builder, context.Context, *hsm.Token, syncpkg.Header, []node_coverage.Receiver, *syncpkg.Content) (*hsm.Export, error) = (*node_keysync.Builder).BindReceivers
var _ func(*node_keysync.Builder, context.Context, cluster.Actor, string, []string, ...string) (*node_acts.Job, error) = (*node_keysync.Builder).Build
var _ func(*node_keysync.Builder, context.Context, cluster.Actor, string, []string, ...string) (*node_acts.Job, error) = (*node_keysync.Builder).BuildCertificates
var _ func(*node_keysync.Builder, string, []string) (node_coverage.Plan, error) = (*node_keysync.Builder).Plan
var _ func(*node_keysync.Builder, string, []string) (node_coverage.Plan, error) = (*node_keysync.Builder).PlanCertificates

const _ = node_keysync.CertificatesPath

var _ func(string, uint64) error = node_keysync.CheckRoom
var _ *node_keysync.Choice
var _ *bool = &new(node_keysync.Choice).All
var _ *[]string = &new(node_keysync.Choice).Keys
var _ *[]string = &new(node_keysync.Choice).Nodes
var _ *string = &new(node_keysync.Choice).Slot
var _ *node_keysync.DataObject
var _ *string = &new(node_keysync.DataObject).Application
var _ *string = &new(node_keysync.DataObject).Label
var _ *map[string]node_coverage.Presence = &new(node_keysync.DataObject).Nodes
var _ *string = &new(node_keysync.DataObject).ObjectID
var _ *map[string]string = &new(node_keysync.DataObject).Reasons
var _ *int = &new(node_keysync.DataObject).Size
var _ func(node_keysync.DataObject) string = node_keysync.DataObject.Called

const _ = node_keysync.DataPath

var _ *node_keysync.Decided
var _ = &new(node_keysync.Decided).BackedUp
var _ *[]string = &new(node_keysync.Decided).Fingerprints
var _ *int = &new(node_keysync.Decided).Keys
var _ *[]string = &new(node_keysync.Decided).Nodes
var _ *string = &new(node_keysync.Decided).Slot
var _ *node_keysync.Decisions
var _ func(*node_keysync.Decisions, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = (*node_keysync.Decisions).FollowNow
var _ func(*node_keysync.Decisions, string, cluster.SyncPolicy) (node_keysync.Foresight, error) = (*node_keysync.Decisions).Foresee
var _ func(*node_keysync.Decisions, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = (*node_keysync.Decisions).Keep
var _ func(*node_keysync.Decisions, string) (node_keysync.SlotSync, error) = (*node_keysync.Decisions).Policy
var _ func(*node_keysync.Decisions, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = (*node_keysync.Decisions).Release
var _ func(*node_keysync.Decisions, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = (*node_keysync.Decisions).Restore
var _ func(*node_keysync.Decisions, context.Context, cluster.Actor, string, cluster.SyncPolicy, *uint64) error = (*node_keysync.Decisions).SetPolicy
var _ func(*node_keysync.Decisions) []node_keysync.Waiting = (*node_keysync.Decisions).Waiting
var _ func(int) string = node_keysync.DelayText

const _ = node_keysync.DiskReserve

var _ *node_keysync.FileVerdict
var _ **syncpkg.Drill = &new(node_keysync.FileVerdict).Drill
var _ *[]string = &new(node_keysync.FileVerdict).Findings
var _ **syncpkg.Header = &new(node_keysync.FileVerdict).Header
var _ *string = &new(node_keysync.FileVerdict).Identity
var _ *string = &new(node_keysync.FileVerdict).KeyID
var _ *string = &new(node_keysync.FileVerdict).Kind
var _ *string = &new(node_keysync.FileVerdict).Node
var _ *string = &new(node_keysync.FileVerdict).Owner
var _ **syncpkg.Receipt = &new(node_keysync.FileVerdict).Receipt
var _ *[]string = &new(node_keysync.FileVerdict).Unjudged
var _ func(*node_keysync.FileVerdict) bool = (*node_keysync.FileVerdict).Good
var _ *node_keysync.Files
var _ func(*node_keysync.Files, node_coverage.Staged) error = (*node_keysync.Files).Discard
var _ func(*node_keysync.Files, node_coverage.Staged) (*os.File, error) = (*node_keysync.Files).File
var _ func(*node_keysync.Files, string) (node_coverage.Staged, error) = (*node_keysync.Files).Get
var _ func(*node_keysync.Files, io.ReadSeeker) (node_keysync.Inspection, error) = (*node_keysync.Files).Inspect
var _ func(*node_keysync.Files, []byte, bool) (node_coverage.Staged, error) = (*node_keysync.Files).KeepFile
var _ func(*node_keysync.Files) ([]node_coverage.Staged, error) = (*node_keysync.Files).List
var _ func(*node_keysync.Files, node_coverage.PackageFilter) ([]node_coverage.PackageView, error) = (*node_keysync.Files).Packages
var _ func(*node_keysync.Files, context.Context, cluster.Actor, io.Reader) (node_coverage.Staged, error) = (*node_keysync.Files).Stage
var _ *node_keysync.ForeseenWay
var _ map[node_keysync.ForeseenWay]bool
var _ *bool = &new(node_keysync.ForeseenWay).Certs
var _ *string = &new(node_keysync.ForeseenWay).From
var _ *node_coverage.KeyName = &new(node_keysync.ForeseenWay).Key
var _ *string = &new(node_keysync.ForeseenWay).Node
var _ *node_coverage.WayState = &new(node_keysync.ForeseenWay).Now
var _ *string = &new(node_keysync.ForeseenWay).Reason
var _ *node_coverage.WayState = &new(node_keysync.ForeseenWay).Then
var _ *node_keysync.Foresight
var _ *int = &new(node_keysync.Foresight).AwaitBackup
var _ *int = &new(node_keysync.Foresight).More
var _ *map[node_coverage.WayState]int = &new(node_keysync.Foresight).Now
var _ *cluster.SyncPolicy = &new(node_keysync.Foresight).Policy
var _ *int = &new(node_keysync.Foresight).Sealed
var _ *int = &new(node_keysync.Foresight).SealedUnsaved
var _ *string = &new(node_keysync.Foresight).Slot
var _ *map[node_coverage.WayState]int = &new(node_keysync.Foresight).Then
var _ *uint64 = &new(node_keysync.Foresight).Version
var _ *[]node_keysync.ForeseenWay = &new(node_keysync.Foresight).Ways
var _ func(string, *node_store.Store) = node_keysync.ForgetHalves
var _ *node_keysync.Identity
var _ node_keysync.Identity = interface {
	Owners() []*crypto_x509.Certificate
	Sealing() (crypto_hpke.PrivateKey, error)
	Signer() (crypto.Signer, error)
}(nil)
var _ func(node_keysync.Identity) []*crypto_x509.Certificate = node_keysync.Identity.Owners
var _ func(node_keysync.Identity) (crypto_hpke.PrivateKey, error) = node_keysync.Identity.Sealing
var _ func(node_keysync.Identity) (crypto.Signer, error) = node_keysync.Identity.Signer
var _ *node_keysync.Importer
var _ func(*node_keysync.Importer, string) (func(), bool) = (*node_keysync.Importer).Acquire
var _ func(*node_keysync.Importer, context.Context, string) = (*node_keysync.Importer).DropImports
var _ func(*node_keysync.Importer, context.Context, string) (hsm.Objects, error) = (*node_keysync.Importer).Here
var _ func(*node_keysync.Importer, context.Context, cluster.Actor, string) (*node_acts.Job, error) = (*node_keysync.Importer).Import
var _ func(*node_keysync.Importer, context.Context, cluster.Actor, string) (node_keysync.Preview, error) = (*node_keysync.Importer).Preview
var _ func(*node_keysync.Importer, context.Context) = (*node_keysync.Importer).Resume
var _ *node_keysync.Inspection
var _ *string = &new(node_keysync.Inspection).Digest
var _ *bool = &new(node_keysync.Inspection).ForMe
var _ *syncpkg.Header = &new(node_keysync.Inspection).Header
var _ *bool = &new(node_keysync.Inspection).Intact
var _ *string = &new(node_keysync.Inspection).KeyID
var _ *string = &new(node_keysync.Inspection).Problem
var _ *string = &new(node_keysync.Inspection).Signature
var _ *bool = &new(node_keysync.Inspection).Verified
var _ func(*bufio.Reader) bool = node_keysync.IsDrill
var _ func(*bufio.Reader) bool = node_keysync.IsReceipt
var _ func(syncpkg.Key, []byte, hsm.Arrived) syncpkg.KeyResult = node_keysync.Judge
var _ *node_keysync.KeylessCertificate
var _ *string = &new(node_keysync.KeylessCertificate).ID
var _ *string = &new(node_keysync.KeylessCertificate).Label
var _ *map[string]node_coverage.Presence = &new(node_keysync.KeylessCertificate).Nodes
var _ *map[string]string = &new(node_keysync.KeylessCertificate).Reasons
var _ *string = &new(node_keysync.KeylessCertificate).SHA256
var _ *string = &new(node_keysync.KeylessCertificate).Slot
var _ *string = &new(node_keysync.KeylessCertificate).Subject
var _ func(node_keysync.KeylessCertificate) string = node_keysync.KeylessCertificate.Called
var _ func(node_keysync.KeylessCertificate) []string = node_keysync.KeylessCertificate.Holders
var _ func(*cluster.State, string, func(node string) node_acts.Seen) []node_keysync.KeylessCertificate = node_keysync.KeylessCertificates

const _ = node_keysync.MaxPackaged

var _ func(*node_acts.Host, node_keysync.Around) *node_keysync.Sync = node_keysync.New

const _ = node_keysync.PackagePath

var _ func(string) int = node_keysync.PackageSize
var _ *node_keysync.Peers
var _ node_keysync.Peers = interface {
	Client() *net_http.Client
	Get(ctx context.Context, node string, path string, read func(io.Reader) error) error
	Seen(node string) node_acts.Seen
}(nil)
var _ func(node_keysync.Peers) *net_http.Client = node_keysync.Peers.Client
var _ func(node_keysync.Peers, context.Context, string, string, func(io.Reader) error) error = node_keysync.Peers.Get
var _ func(node_keysync.Peers, string) node_acts.Seen = node_keysync.Peers.Seen
var _ *node_keysync.Preview
var _ *[]string = &new(node_keysync.Preview).Apps
var _ *int = &new(node_keysync.Preview).Certificates
var _ *string = &new(node_keysync.Preview).Clock
var _ *int = &new(node_keysync.Preview).Conflict
var _ *time.Time = &new(node_keysync.Preview).Imported
var _ *[]node_keysync.PreviewKey = &new(node_keysync.Preview).Keys
var _ *int = &new(node_keysync.Preview).New
var _ *string = &new(node_keysync.Preview).Problem
var _ *int = &new(node_keysync.Preview).Refused
var _ *node_coverage.Staged = &new(node_keysync.Preview).Staged
var _ *int = &new(node_keysync.Preview).There
var _ *int = &new(node_keysync.Preview).Updated
var _ *node_keysync.PreviewKey
var _ map[node_keysync.PreviewKey]bool
var _ *string = &new(node_keysync.PreviewKey).Action
var _ *int = &new(node_keysync.PreviewKey).Certs
var _ *node_coverage.KeyName = &new(node_keysync.PreviewKey).Key
var _ *string = &new(node_keysync.PreviewKey).Usage
var _ *string = &new(node_keysync.PreviewKey).Why
var _ func(string) (int, error) = node_keysync.ReadDelay

const _ = node_keysync.ReceiptPath

var _ *node_keysync.Receipts
var _ func(*node_keysync.Receipts, context.Context, cluster.Actor, io.Reader) (syncpkg.Receipt, error) = (*node_keysync.Receipts).BringReceipt
var _ func(*node_keysync.Receipts, io.Reader) (syncpkg.Receipt, error) = (*node_keysync.Receipts).CheckReceipt
var _ func(*node_keysync.Receipts, context.Context, string, string) (syncpkg.Receipt, string, error) = (*node_keysync.Receipts).Receipt
var _ func(*node_keysync.Receipts, net_http.ResponseWriter, *net_http.Request) = (*node_keysync.Receipts).ServeReceipt
var _ func(*node_keysync.Receipts, string) bool = (*node_keysync.Receipts).Untold
var _ func(syncpkg.Key, syncpkg.Result, *syncpkg.Proof, error) syncpkg.KeyResult = node_keysync.Result
var _ func(*cluster.State, string, string) string = node_keysync.SealWaits
var _ *node_keysync.Settings
var _ node_keysync.Settings = interface {
	ClockLimit() time.Duration
	PackageLife() time.Duration
}(nil)
var _ func(node_keysync.Settings) time.Duration = node_keysync.Settings.ClockLimit
var _ func(node_keysync.Settings) time.Duration = node_keysync.Settings.PackageLife
var _ *node_keysync.SlotSync
var _ *int = &new(node_keysync.SlotSync).AwaitBackup
var _ *bool = &new(node_keysync.SlotSync).BackupFirst
var _ *string = &new(node_keysync.SlotSync).By
var _ *bool = &new(node_keysync.SlotSync).Certificates
var _ *bool = &new(node_keysync.SlotSync).Data
var _ *int = &new(node_keysync.SlotSync).Deletions
var _ *string = &new(node_keysync.SlotSync).Mode
var _ *int = &new(node_keysync.SlotSync).Most
var _ *[]string = &new(node_keysync.SlotSync).Nodes
var _ *[]node_keysync.DataObject = &new(node_keysync.SlotSync).Objects
var _ *int = &new(node_keysync.SlotSync).Ready
var _ *[]string = &new(node_keysync.SlotSync).Replicated
var _ *bool = &new(node_keysync.SlotSync).Seal
var _ *time.Time = &new(node_keysync.SlotSync).Set
var _ *string = &new(node_keysync.SlotSync).Slot
var _ *cluster.SyncPolicy = &new(node_keysync.SlotSync).SyncPolicy
var _ *[]string = &new(node_keysync.SlotSync).Takes
var _ *[]string = &new(node_keysync.SlotSync).Types
var _ *uint64 = &new(node_keysync.SlotSync).Version
var _ *map[node_coverage.WayState]int = &new(node_keysync.SlotSync).Ways
var _ func(node_keysync.SlotSync) bool = node_keysync.SlotSync.ByItself
var _ func(node_keysync.SlotSync) time.Duration = node_keysync.SlotSync.Delay
var _ func(node_keysync.SlotSync) string = node_keysync.SlotSync.DeletionWords
var _ func(node_keysync.SlotSync, cluster.Held) bool = node_keysync.SlotSync.Moves
var _ func(node_keysync.SlotSync) string = node_keysync.SlotSync.Words
var _ *node_keysync.Slots
var _ node_keysync.Slots = interface {
	FixedKeys(slot string) bool
	IsOpen(slot string) bool
	Token(slot string) (*hsm.Token, error)
}(nil)
var _ func(node_keysync.Slots, string) bool = node_keysync.Slots.FixedKeys
var _ func(node_keysync.Slots, string) bool = node_keysync.Slots.IsOpen
var _ func(node_keysync.Slots, string) (*hsm.Token, error) = node_keysync.Slots.Token
var _ *node_keysync.Sync
var _ map[node_keysync.Sync]bool
var _ **node_keysync.Builder = &new(node_keysync.Sync).Builder
var _ **node_keysync.Decisions = &new(node_keysync.Sync).Decisions
var _ **node_keysync.Files = &new(node_keysync.Sync).Files
var _ **node_keysync.Importer = &new(node_keysync.Sync).Importer
var _ **node_keysync.Receipts = &new(node_keysync.Sync).Receipts
var _ func(node_keysync.Sync, string) (func(), bool) = node_keysync.Sync.Acquire
var _ func(node_keysync.Sync) = node_keysync.Sync.AnswersAgain
var _ func(node_keysync.Sync, context.Context, *hsm.Token, syncpkg.Header, []node_coverage.Receiver, *syncpkg.Content) (*hsm.Export, error) = node_keysync.Sync.BindReceivers
var _ func(node_keysync.Sync, context.Context, cluster.Actor, io.Reader) (syncpkg.Receipt, error) = node_keysync.Sync.BringReceipt
var _ func(node_keysync.Sync, context.Context, cluster.Actor, string, []string, ...string) (*node_acts.Job, error) = node_keysync.Sync.Build
var _ func(node_keysync.Sync, context.Context, cluster.Actor, string, []string, ...string) (*node_acts.Job, error) = node_keysync.Sync.BuildCertificates
var _ func(node_keysync.Sync, io.Reader) (syncpkg.Receipt, error) = node_keysync.Sync.CheckReceipt
var _ func(node_keysync.Sync, node_coverage.Staged) error = node_keysync.Sync.Discard
var _ func(node_keysync.Sync, context.Context, string) = node_keysync.Sync.DropImports
var _ func(node_keysync.Sync, node_coverage.Staged) (*os.File, error) = node_keysync.Sync.File
var _ func(node_keysync.Sync, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = node_keysync.Sync.FollowNow
var _ func(node_keysync.Sync, string, cluster.SyncPolicy) (node_keysync.Foresight, error) = node_keysync.Sync.Foresee
var _ func(node_keysync.Sync, string) (node_coverage.Staged, error) = node_keysync.Sync.Get
var _ func(node_keysync.Sync, cluster.Package, time.Duration) = node_keysync.Sync.HasFailed
var _ func(node_keysync.Sync, context.Context, string) (hsm.Objects, error) = node_keysync.Sync.Here
var _ func(node_keysync.Sync) bool = node_keysync.Sync.Idle
var _ func(node_keysync.Sync, context.Context, cluster.Actor, string) (*node_acts.Job, error) = node_keysync.Sync.Import
var _ func(node_keysync.Sync, io.ReadSeeker) (node_keysync.Inspection, error) = node_keysync.Sync.Inspect
var _ func(node_keysync.Sync, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = node_keysync.Sync.Keep
var _ func(node_keysync.Sync, []byte, bool) (node_coverage.Staged, error) = node_keysync.Sync.KeepFile
var _ func(node_keysync.Sync) ([]node_coverage.Staged, error) = node_keysync.Sync.List
var _ func(node_keysync.Sync) = node_keysync.Sync.Nudge
var _ func(node_keysync.Sync, node_coverage.PackageFilter) ([]node_coverage.PackageView, error) = node_keysync.Sync.Packages
var _ func(node_keysync.Sync, string, []string) (node_coverage.Plan, error) = node_keysync.Sync.Plan
var _ func(node_keysync.Sync, string, []string) (node_coverage.Plan, error) = node_keysync.Sync.PlanCertificates
var _ func(node_keysync.Sync, string) (node_keysync.SlotSync, error) = node_keysync.Sync.Policy
var _ func(node_keysync.Sync, context.Context, cluster.Actor, string) (node_keysync.Preview, error) = node_keysync.Sync.Preview
var _ func(node_keysync.Sync, context.Context, string, string) (syncpkg.Receipt, string, error) = node_keysync.Sync.Receipt
var _ func(node_keysync.Sync, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = node_keysync.Sync.Release
var _ func(node_keysync.Sync, context.Context, cluster.Actor, node_keysync.Choice) (node_keysync.Decided, error) = node_keysync.Sync.Restore
var _ func(node_keysync.Sync, context.Context) = node_keysync.Sync.Resume
var _ func(node_keysync.Sync, net_http.ResponseWriter, *net_http.Request) = node_keysync.Sync.ServeCertificates
var _ func(node_keysync.Sync, net_http.ResponseWriter, *net_http.Request) = node_keysync.Sync.ServeData
var _ func(node_keysync.Sync, net_http.ResponseWriter, *net_http.Request) = node_keysync.Sync.ServePackage
var _ func(node_keysync.Sync, net_http.ResponseWriter, *net_http.Request) = node_keysync.Sync.ServeReceipt
var _ func(node_keysync.Sync, context.Context, cluster.Actor, string, cluster.SyncPolicy, *uint64) error = node_keysync.Sync.SetPolicy
var _ func(node_keysync.Sync, context.Context, cluster.Actor, io.Reader) (node_coverage.Staged, error) = node_keysync.Sync.Stage
var _ func(node_keysync.Sync, context.Context) = node_keysync.Sync.Travel
var _ func(node_keysync.Sync, string) bool = node_keysync.Sync.Untold
var _ func(node_keysync.Sync) []node_keysync.Waiting = node_keysync.Sync.Waiting
var _ func(io.Reader, *crypto_x509.Certificate, *crypto_x509.Certificate, time.Time) (*node_keysync.FileVerdict, error) = node_keysync.VerifyFile
var _ *node_keysync.Waiting
var _ *[]node_keysync.WaitingKey = &new(node_keysync.Waiting).Deletions
var _ *string = &new(node_keysync.Waiting).Mode
var _ *[]node_keysync.WaitingKey = &new(node_keysync.Waiting).Releases
var _ *[]node_keysync.WaitingKey = &new(node_keysync.Waiting).Removed
var _ *string = &new(node_keysync.Waiting).Slot
var _ *node_keysync.WaitingCache
var _ func(*node_keysync.WaitingCache, *cluster.State, time.Time) []node_keysync.Waiting = (*node_keysync.WaitingCache).Of
var _ *node_keysync.WaitingKey
var _ *map[string]time.Time = &new(node_keysync.WaitingKey).At
var _ = &new(node_keysync.WaitingKey).BackedUp
var _ **node_coverage.Deletion = &new(node_keysync.WaitingKey).Deletion
var _ *[]string = &new(node_keysync.WaitingKey).From
var _ *node_coverage.KeyName = &new(node_keysync.WaitingKey).Key
var _ *[]string = &new(node_keysync.WaitingKey).Nodes
var _ *string = &new(node_keysync.WaitingKey).Reason

const _ node_coverage.WayState = node_keysync.WayOutside

var _ *error = &node_codefiles.ErrNoDir
var _ *node_codefiles.Files
var _ *string = &new(node_codefiles.Files).Dir
var _ func(*node_codefiles.Files) error = (*node_codefiles.Files).Check
var _ func(*node_codefiles.Files, string, string) string = (*node_codefiles.Files).Path
var _ func(*node_codefiles.Files, string, string, []byte, cluster.Delivery, func(func() error) error) error = (*node_codefiles.Files).Put
var _ func(*node_codefiles.Files, func(app string, file string) bool) ([]string, error) = (*node_codefiles.Files).Sweep
var _ func(*node_codefiles.Files, string, string) bool = (*node_codefiles.Files).There
var _ func(*node_codefiles.Files, string, string, string) string = (*node_codefiles.Files).URI
var _ func(string, string, func(place string, write func() error) error) *node_codefiles.Files = node_codefiles.New
var _ func(string) error = node_codefiles.SafeWay
var _ func(*cluster.State, string, string) string = node_apps.AppWaits
var _ *node_apps.Apps
var _ func(*node_apps.Apps, string) time.Time = (*node_apps.Apps).Again
var _ func(*node_apps.Apps, cluster.App) error = (*node_apps.Apps).CheckRestart
var _ func(*node_apps.Apps, context.Context, string) = (*node_apps.Apps).CodeChanged
var _ func(*node_apps.Apps, cluster.App) error = (*node_apps.Apps).FileProblem
var _ func(*node_apps.Apps, cluster.App) []node_apps.CodeFile = (*node_apps.Apps).Files
var _ func(*node_apps.Apps, context.Context) = (*node_apps.Apps).Follow
var _ func(*node_apps.Apps, string) (cluster.App, error) = (*node_apps.Apps).Get
var _ func(*node_apps.Apps, string) map[string]node_apps.Hold = (*node_apps.Apps).Holds
var _ func(*node_apps.Apps, string, string) = (*node_apps.Apps).KeysChanged
var _ func(*node_apps.Apps) []cluster.App = (*node_apps.Apps).List
var _ func(*node_apps.Apps) = (*node_apps.Apps).Nudge
var _ func(*node_apps.Apps, context.Context, cluster.Actor, cluster.App, *uint64) error = (*node_apps.Apps).Put
var _ func(*node_apps.Apps, context.Context, cluster.Actor, string) error = (*node_apps.Apps).Remove
var _ func(*node_apps.Apps, context.Context, cluster.Actor, string) (node_acts.RestartResult, error) = (*node_apps.Apps).Restart
var _ func(*node_apps.Apps, cluster.Actor, string) (*node_acts.Job, error) = (*node_apps.Apps).RestartJob
var _ func(*node_apps.Apps, context.Context, string, *node_acts.Progress) []node_acts.RestartResult = (*node_apps.Apps).RestartUsers
var _ func(*node_apps.Apps, string, *node_acts.Progress) = (*node_apps.Apps).RestartUsersSoon
var _ func(*node_apps.Apps, context.Context) = (*node_apps.Apps).Restarts
var _ func(*node_apps.Apps, node_apps.Config) = (*node_apps.Apps).SetTargets
var _ func(*node_apps.Apps, string) []string = (*node_apps.Apps).Using
var _ func(*node_apps.Apps, string, string) string = (*node_apps.Apps).Waits
var _ func(string) error = node_apps.CheckCommand
var _ *node_apps.CodeFile
var _ map[node_apps.CodeFile]bool
var _ *string = &new(node_apps.CodeFile).Path
var _ *string = &new(node_apps.CodeFile).Problem
var _ *string = &new(node_apps.CodeFile).Slot
var _ *bool = &new(node_apps.CodeFile).There
var _ *string = &new(node_apps.CodeFile).URI
var _ *node_apps.Config
var _ *func(node string) bool = &new(node_apps.Config).Answers
var _ *string = &new(node_apps.Config).CodesDir
var _ *[]node_apps.KubernetesConfig = &new(node_apps.Config).Kubernetes
var _ *string = &new(node_apps.Config).RestartDir
var _ *func() (crypto.Signer, error) = &new(node_apps.Config).Signer
var _ *[]string = &new(node_apps.Config).Units
var _ *[]node_apps.WebhookConfig = &new(node_apps.Config).Webhooks
var _ *error = &node_apps.ErrSlotClosed
var _ *node_apps.Hold
var _ map[node_apps.Hold]bool
var _ *string = &new(node_apps.Hold).Cause
var _ *string = &new(node_apps.Hold).Remedy
var _ func(node_apps.Hold) bool = node_apps.Hold.Stopped
var _ *node_apps.KubernetesConfig
var _ map[node_apps.KubernetesConfig]bool
var _ *string = &new(node_apps.KubernetesConfig).CAFile
var _ *string = &new(node_apps.KubernetesConfig).Name
var _ *string = &new(node_apps.KubernetesConfig).Server
var _ *string = &new(node_apps.KubernetesConfig).TokenFile
var _ func(*node_acts.Host, node_apps.SlotCodes, node_apps.Config) *node_apps.Apps = node_apps.New

const _ = node_apps.SignatureHeader

var _ *node_apps.SlotCodes
var _ node_apps.SlotCodes = interface {
	Code(slot string) ([]byte, error)
	Comes(slot string) bool
	Opened(slot string) (there bool, open bool)
	TokenLabel(slot string) string
	Withheld(app cluster.App, slot string) string
}(nil)
var _ func(node_apps.SlotCodes, string) ([]byte, error) = node_apps.SlotCodes.Code
var _ func(node_apps.SlotCodes, string) bool = node_apps.SlotCodes.Comes
var _ func(node_apps.SlotCodes, string) (bool, bool) = node_apps.SlotCodes.Opened
var _ func(node_apps.SlotCodes, string) string = node_apps.SlotCodes.TokenLabel
var _ func(node_apps.SlotCodes, cluster.App, string) string = node_apps.SlotCodes.Withheld
var _ *node_apps.WebhookConfig
var _ map[node_apps.WebhookConfig]bool
var _ *string = &new(node_apps.WebhookConfig).CAFile
var _ *string = &new(node_apps.WebhookConfig).Name
var _ *string = &new(node_apps.WebhookConfig).URL
var _ func(*cluster.State, string, string) []string = node_slots.AppsOf
var _ *node_slots.Around
var _ *func(context.Context) bool = &new(node_slots.Around).CatchUp
var _ *func() = &new(node_slots.Around).Changed
var _ *func(ctx context.Context, slot string) = &new(node_slots.Around).CodeChanged
var _ *node_slots.Domains = &new(node_slots.Around).Domains
var _ *node_slots.Identity = &new(node_slots.Around).Identity
var _ *node_slots.Keys = &new(node_slots.Around).Keys
var _ *func(name string) (*hsm.Module, error) = &new(node_slots.Around).Module
var _ *node_slots.Sealer = &new(node_slots.Around).Sealer
var _ *func(node string) node_acts.Seen = &new(node_slots.Around).Seen
var _ *func(ctx context.Context, module string, serial string) cluster.Wrapping = &new(node_slots.Around).Wrapping
var _ func([]node_slots.Removed) []string = node_slots.Copies
var _ *node_slots.Domains
var _ node_slots.Domains = interface {
	Enter(ctx context.Context, actor cluster.Actor, slot string, officer []byte) error
	NewOfficer(ctx context.Context, slot string, limit int) ([]byte, cluster.Officer, error)
}(nil)
var _ func(node_slots.Domains, context.Context, cluster.Actor, string, []byte) error = node_slots.Domains.Enter
var _ func(node_slots.Domains, context.Context, string, int) ([]byte, cluster.Officer, error) = node_slots.Domains.NewOfficer
var _ func(*cluster.State, string, string, string) []string = node_slots.GoAtOnce
var _ *node_slots.Guest
var _ *string = &new(node_slots.Guest).By
var _ *bool = &new(node_slots.Guest).Custodians
var _ *[]string = &new(node_slots.Guest).Guards
var _ *int = &new(node_slots.Guest).Level
var _ *cluster.Vacancy = &new(node_slots.Guest).Lost
var _ *string = &new(node_slots.Guest).Mode
var _ *string = &new(node_slots.Guest).Node
var _ *string = &new(node_slots.Guest).Slot
var _ func(*cluster.State, string) []node_slots.Guest = node_slots.Guests
var _ *node_slots.Identity
var _ node_slots.Identity = interface {
	IsOn(module string, serial string) bool
	Open() bool
	Sealing() (crypto_hpke.PrivateKey, error)
	Signer() (crypto.Signer, error)
}(nil)
var _ func(node_slots.Identity, string, string) bool = node_slots.Identity.IsOn
var _ func(node_slots.Identity) bool = node_slots.Identity.Open
var _ func(node_slots.Identity) (crypto_hpke.PrivateKey, error) = node_slots.Identity.Sealing
var _ func(node_slots.Identity) (crypto.Signer, error) = node_slots.Identity.Signer
var _ func(*cluster.State, string, string, time.Time) string = node_slots.InDomain

const _ = node_slots.Kept

var _ *node_slots.Keys
var _ node_slots.Keys = interface {
	DropImports(ctx context.Context, slot string)
	Look(ctx context.Context, slot string) error
}(nil)
var _ func(node_slots.Keys, context.Context, string) = node_slots.Keys.DropImports
var _ func(node_slots.Keys, context.Context, string) error = node_slots.Keys.Look
var _ func([]node_slots.Removed) []string = node_slots.KeysAlone
var _ *node_slots.Leaving
var _ *[]node_coverage.KeyName = &new(node_slots.Leaving).Alone
var _ *[]string = &new(node_slots.Leaving).Apps
var _ = &new(node_slots.Leaving).BackedUp
var _ *string = &new(node_slots.Leaving).Delete
var _ *[]node_coverage.KeyName = &new(node_slots.Leaving).Doomed
var _ *int = &new(node_slots.Leaving).Escrowed
var _ *bool = &new(node_slots.Leaving).Keeps
var _ *int = &new(node_slots.Leaving).Keys
var _ *bool = &new(node_slots.Leaving).Last
var _ *bool = &new(node_slots.Leaving).Listed
var _ *bool = &new(node_slots.Leaving).Lost
var _ *string = &new(node_slots.Leaving).Mode
var _ *string = &new(node_slots.Leaving).Module
var _ *string = &new(node_slots.Leaving).Node
var _ *[]string = &new(node_slots.Leaving).Offline
var _ *[]string = &new(node_slots.Leaving).Remembered
var _ *[]string = &new(node_slots.Leaving).Same
var _ *string = &new(node_slots.Leaving).Serial
var _ *string = &new(node_slots.Leaving).Slot
var _ func(node_slots.Leaving) []string = node_slots.Leaving.Fallbacks
var _ func(node_slots.Leaving) []string = node_slots.Leaving.Losses
var _ func(node_slots.Leaving) string = node_slots.Leaving.Memory
var _ func(node_slots.Leaving) string = node_slots.Leaving.WayBack
var _ func([]node_slots.Leaving) []string = node_slots.Losses
var _ func(string) string = node_slots.ModeName
var _ func(string, cluster.CodeFacts) string = node_slots.ModeOf
var _ func(*node_acts.Host, node_slots.Around) *node_slots.Slots = node_slots.New
var _ *node_slots.NewSlot
var _ *[]byte = &new(node_slots.NewSlot).Code
var _ *bool = &new(node_slots.NewSlot).Domain
var _ *string = &new(node_slots.NewSlot).Label
var _ *string = &new(node_slots.NewSlot).Mode
var _ *string = &new(node_slots.NewSlot).Module
var _ *bool = &new(node_slots.NewSlot).OpenAlone
var _ *bool = &new(node_slots.NewSlot).ReplaceCode
var _ *bool = &new(node_slots.NewSlot).SendKeys
var _ *string = &new(node_slots.NewSlot).Serial
var _ *string = &new(node_slots.NewSlot).Sync
var _ *[]string = &new(node_slots.NewSlot).Uses
var _ func(node_slots.NewSlot) [][]byte = node_slots.NewSlot.AuthenticationCodes
var _ func(string, string, []string) error = node_slots.OwnCode
var _ func(cluster.Slot, string, bool) string = node_slots.ProposedMode
var _ *node_slots.Removed
var _ *[]node_coverage.KeyName = &new(node_slots.Removed).Alone
var _ *[]string = &new(node_slots.Removed).Copies
var _ *bool = &new(node_slots.Removed).Current
var _ *string = &new(node_slots.Removed).Domain
var _ *bool = &new(node_slots.Removed).Isolated
var _ *int = &new(node_slots.Removed).Keys
var _ *cluster.Partition = &new(node_slots.Removed).Partition
var _ *[]string = &new(node_slots.Removed).Policies
var _ *string = &new(node_slots.Removed).Slot
var _ *cluster.SyncPolicy = &new(node_slots.Removed).Sync
var _ *[]node_slots.RemovedToken = &new(node_slots.Removed).Tokens
var _ func(node_slots.Removed) []string = node_slots.Removed.OwnRules
var _ *node_slots.RemovedToken
var _ map[node_slots.RemovedToken]bool
var _ *bool = &new(node_slots.RemovedToken).Adopted
var _ *cluster.FormerToken = &new(node_slots.RemovedToken).FormerToken
var _ *bool = &new(node_slots.RemovedToken).KeepsCode
var _ *bool = &new(node_slots.RemovedToken).Kept
var _ *int = &new(node_slots.RemovedToken).Keys
var _ *int = &new(node_slots.RemovedToken).Level
var _ *bool = &new(node_slots.RemovedToken).Listed
var _ *string = &new(node_slots.RemovedToken).Mode
var _ *string = &new(node_slots.RemovedToken).Module
var _ *string = &new(node_slots.RemovedToken).Node
var _ *string = &new(node_slots.RemovedToken).NowIn
var _ *string = &new(node_slots.RemovedToken).Serial
var _ *time.Time = &new(node_slots.RemovedToken).Time
var _ *bool = &new(node_slots.RemovedToken).Waited
var _ func(*node_store.Store, []encoding_json.RawMessage) error = node_slots.Restore
var _ func(*cluster.State, string, string) string = node_slots.Resumed
var _ *node_slots.Return
var _ map[node_slots.Return]bool
var _ *bool = &new(node_slots.Return).KeepsCode
var _ *string = &new(node_slots.Return).Mode
var _ *string = &new(node_slots.Return).Module
var _ *string = &new(node_slots.Return).Note
var _ = &new(node_slots.Return).Proposal
var _ *string = &new(node_slots.Return).Serial
var _ **cluster.SyncPolicy = &new(node_slots.Return).Sync
var _ = node_slots.Return.Conceal
var _ func(cluster.Slot, cluster.Seat) time.Time = node_slots.RotationDue
var _ *node_slots.SameModeError
var _ map[node_slots.SameModeError]bool
var _ *string = &new(node_slots.SameModeError).Mode
var _ *bool = &new(node_slots.SameModeError).Settled
var _ *string = &new(node_slots.SameModeError).Slot
var _ func(node_slots.SameModeError) string = node_slots.SameModeError.Error
var _ *node_slots.Sealer
var _ node_slots.Sealer = interface {
	Open(name string, sealed []byte) ([]byte, error)
	Seal(name string, plain []byte) ([]byte, error)
}(nil)
var _ func(node_slots.Sealer, string, []byte) ([]byte, error) = node_slots.Sealer.Open
var _ func(node_slots.Sealer, string, []byte) ([]byte, error) = node_slots.Sealer.Seal
var _ func(cluster.Seat) node_slots.View = node_slots.SeatView
var _ *node_slots.Secret
var _ *[]byte = &new(node_slots.Secret).Code
var _ *time.Time = &new(node_slots.Secret).CodeSince
var _ *int = &new(node_slots.Secret).Generation
var _ *string = &new(node_slots.Secret).Label
var _ *int = &new(node_slots.Secret).MaxCode
var _ *int = &new(node_slots.Secret).MinCode
var _ *string = &new(node_slots.Secret).Mode
var _ *string = &new(node_slots.Secret).Module
var _ *[]byte = &new(node_slots.Secret).Pending
var _ *string = &new(node_slots.Secret).Serial
var _ *string = &new(node_slots.Secret).Slot
var _ func(node_slots.Secret, string, node_slots.Sealer) (encoding_json.RawMessage, error) = node_slots.Secret.Record
var _ *node_slots.SharedCode
var _ *func(minCode int, maxCode int) ([]byte, error) = &new(node_slots.SharedCode).Derive
var _ *int = &new(node_slots.SharedCode).Generation
var _ func(cluster.Partition, cluster.SyncPolicy) []string = node_slots.SlotGuards
var _ *node_slots.Slots
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, []byte) error = (*node_slots.Slots).Activate
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, []byte, time.Time) error = (*node_slots.Slots).ActivateSince
var _ func(*node_slots.Slots) []string = (*node_slots.Slots).Active
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, string) (cluster.Seat, error) = (*node_slots.Slots).Admit
var _ func(*node_slots.Slots, context.Context, string) = (*node_slots.Slots).AttestNow
var _ func(*node_slots.Slots) []node_acts.ShareNeed = (*node_slots.Slots).AwaitShares
var _ func(*node_slots.Slots, string, string) string = (*node_slots.Slots).CarriedPurpose
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, []byte, []byte) error = (*node_slots.Slots).ChangeCode
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string) error = (*node_slots.Slots).CheckDeactivate
var _ func(*node_slots.Slots, context.Context) = (*node_slots.Slots).CloseAll
var _ func(*node_slots.Slots, string) ([]byte, error) = (*node_slots.Slots).Code
var _ func(*node_slots.Slots, context.Context, string) string = (*node_slots.Slots).CodeForm
var _ func(*node_slots.Slots, string) bool = (*node_slots.Slots).Comes
var _ func(*node_slots.Slots, context.Context, cluster.Actor, node_slots.NewSlot) error = (*node_slots.Slots).Create
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string) error = (*node_slots.Slots).Deactivate
var _ func(*node_slots.Slots, context.Context, string) bool = (*node_slots.Slots).FixedCodes
var _ func(*node_slots.Slots, string) bool = (*node_slots.Slots).FixedKeys
var _ func(*node_slots.Slots, context.Context) = (*node_slots.Slots).Follow
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, bool) ([]node_slots.Removed, error) = (*node_slots.Slots).Forget
var _ func(*node_slots.Slots) []node_slots.View = (*node_slots.Slots).Here
var _ func(*node_slots.Slots, string) bool = (*node_slots.Slots).InRecordedMode
var _ func(*node_slots.Slots, string) bool = (*node_slots.Slots).IsOpen
var _ func(*node_slots.Slots, string, string) bool = (*node_slots.Slots).KeepsCode
var _ func(*node_slots.Slots, string) bool = (*node_slots.Slots).KeepsCodesOf
var _ func(*node_slots.Slots, string) = (*node_slots.Slots).Know
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, int, node_slots.SharedCode, string, []byte) error = (*node_slots.Slots).LeaveShared
var _ func(*node_slots.Slots, string) (node_slots.Leaving, error) = (*node_slots.Slots).Leaving
var _ func(*node_slots.Slots, string, []string) []node_slots.Leaving = (*node_slots.Slots).Leavings
var _ func(*node_slots.Slots, string) = (*node_slots.Slots).LostReceiver
var _ func(*node_slots.Slots, string, string, []byte) (int, error) = (*node_slots.Slots).MayLeaveShared
var _ func(*node_slots.Slots, context.Context, string) error = (*node_slots.Slots).MayRename
var _ func(*node_slots.Slots, string) (*hsm.Module, error) = (*node_slots.Slots).Module
var _ func(*node_slots.Slots, string, hsm.Event) = (*node_slots.Slots).ModuleChanged
var _ func(*node_slots.Slots, string) string = (*node_slots.Slots).Named
var _ func(*node_slots.Slots) = (*node_slots.Slots).Nudge
var _ func(*node_slots.Slots, string) (node_slots.View, error) = (*node_slots.Slots).One
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, int, []node_slots.SharedCode, time.Time) error = (*node_slots.Slots).OpenShared
var _ func(*node_slots.Slots, string) (bool, bool) = (*node_slots.Slots).Opened
var _ func(*node_slots.Slots, context.Context, time.Time) error = (*node_slots.Slots).Pack
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, []byte) error = (*node_slots.Slots).Prepare
var _ func(*node_slots.Slots, context.Context, string, []string) []node_slots.Leaving = (*node_slots.Slots).Preview
var _ func(*node_slots.Slots, string) = (*node_slots.Slots).Reattest
var _ func(*node_slots.Slots, context.Context, cluster.Actor, node_slots.NewSlot) error = (*node_slots.Slots).Reclaim
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, bool) (node_slots.Leaving, error) = (*node_slots.Slots).Remove
var _ func(*node_slots.Slots, string) []node_slots.Removed = (*node_slots.Slots).Removed
var _ func(*node_slots.Slots, context.Context) = (*node_slots.Slots).Restate
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, node_slots.Secret, *cluster.State) error = (*node_slots.Slots).RestoreCode
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string) error = (*node_slots.Slots).RetryCode
var _ func(*node_slots.Slots, context.Context, node_slots.NewSlot) node_slots.Return = (*node_slots.Slots).Return
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string) error = (*node_slots.Slots).Rotate
var _ func(*node_slots.Slots) ([]node_slots.Secret, error) = (*node_slots.Slots).Secrets
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, string, int) (cluster.Seat, error) = (*node_slots.Slots).SetLevel
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, string, []byte, []byte) error = (*node_slots.Slots).SetMode
var _ func(*node_slots.Slots, context.Context, cluster.Actor, *cluster.SetPartition) (cluster.Partition, error) = (*node_slots.Slots).SetPartition
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, int) error = (*node_slots.Slots).SetRotation
var _ func(*node_slots.Slots, context.Context, string, string) int = (*node_slots.Slots).Shown
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, cluster.Split, []node_slots.SharedCode) error = (*node_slots.Slots).SwitchShared
var _ func(*node_slots.Slots, context.Context) = (*node_slots.Slots).Tend
var _ func(*node_slots.Slots, string) (*hsm.Token, error) = (*node_slots.Slots).Token
var _ func(*node_slots.Slots, string) string = (*node_slots.Slots).TokenLabel
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string) error = (*node_slots.Slots).TryCode
var _ func(*node_slots.Slots, context.Context, cluster.Actor, string, string, string) error = (*node_slots.Slots).UseWrappingKey
var _ func(*node_slots.Slots, cluster.Actor) string = (*node_slots.Slots).UsesObstacle
var _ func(*node_slots.Slots, cluster.App, string) string = (*node_slots.Slots).Withheld
var _ func(*node_slots.Slots, context.Context, string) (node_slots.WrappingView, error) = (*node_slots.Slots).Wrapping
var _ func(cluster.FormerToken) []string = node_slots.TokenGuards
var _ func(...node_slots.Leaving) error = node_slots.Unconfirmed
var _ func(map[string]cluster.Seat, bool) string = node_slots.UsualMode
var _ func(*cluster.State, string) string = node_slots.UsualSync
var _ *node_slots.View
var _ map[node_slots.View]bool
var _ *string = &new(node_slots.View).By
var _ *string = &new(node_slots.View).ClosedBy
var _ *cluster.CodeFacts = &new(node_slots.View).CodeFacts
var _ *bool = &new(node_slots.View).CodeRefused
var _ *time.Time = &new(node_slots.View).CodeSince
var _ *bool = &new(node_slots.View).Custodians
var _ *bool = &new(node_slots.View).Fixed
var _ *bool = &new(node_slots.View).FixedKeys
var _ *bool = &new(node_slots.View).Kept
var _ *int = &new(node_slots.View).Keys
var _ *string = &new(node_slots.View).Label
var _ *time.Time = &new(node_slots.View).Listed
var _ *int = &new(node_slots.View).Loose
var _ *int = &new(node_slots.View).Max
var _ *int = &new(node_slots.View).Min
var _ *string = &new(node_slots.View).Mode
var _ *string = &new(node_slots.View).Module
var _ *string = &new(node_slots.View).Named
var _ *bool = &new(node_slots.View).NoToken
var _ *string = &new(node_slots.View).Node
var _ *time.Time = &new(node_slots.View).Opened
var _ *string = &new(node_slots.View).OpenedBy
var _ *bool = &new(node_slots.View).OwnKeys
var _ *string = &new(node_slots.View).Reason
var _ *cluster.List[string] = &new(node_slots.View).Same
var _ *string = &new(node_slots.View).Serial
var _ *bool = &new(node_slots.View).SharedCode
var _ *time.Time = &new(node_slots.View).Since
var _ *cluster.SeatState = &new(node_slots.View).State
var _ *time.Time = &new(node_slots.View).Tried
var _ *string = &new(node_slots.View).Unnoticed
var _ *int = &new(node_slots.View).Unsupported
var _ *bool = &new(node_slots.View).Waits
var _ func(node_slots.View) string = node_slots.View.AuthMode
var _ = node_slots.View.Conceal
var _ *node_slots.WrappingOffer
var _ map[node_slots.WrappingOffer]bool
var _ *string = &new(node_slots.WrappingOffer).Label
var _ *string = &new(node_slots.WrappingOffer).Name
var _ *node_slots.WrappingToken
var _ map[node_slots.WrappingToken]bool
var _ *string = &new(node_slots.WrappingToken).Node
var _ *string = &new(node_slots.WrappingToken).Problem
var _ *bool = &new(node_slots.WrappingToken).Proved
var _ *node_slots.WrappingView
var _ *[]node_slots.WrappingOffer = &new(node_slots.WrappingView).Found
var _ *string = &new(node_slots.WrappingView).Holders
var _ *string = &new(node_slots.WrappingView).Name
var _ *string = &new(node_slots.WrappingView).Problem
var _ *string = &new(node_slots.WrappingView).Slot
var _ *[]node_slots.WrappingToken = &new(node_slots.WrappingView).Tokens
var _ *node_backups.Added
var _ map[node_backups.Added]bool
var _ *string = &new(node_backups.Added).CAFile
var _ *string = &new(node_backups.Added).CredentialsFile
var _ *string = &new(node_backups.Added).Directory
var _ *string = &new(node_backups.Added).HostKey
var _ *string = &new(node_backups.Added).KeyFile
var _ *string = &new(node_backups.Added).Name
var _ *bool = &new(node_backups.Added).OtherMachine
var _ *string = &new(node_backups.Added).Profile
var _ *string = &new(node_backups.Added).Region
var _ *string = &new(node_backups.Added).S3
var _ *string = &new(node_backups.Added).SFTP
var _ *node_backups.Target = &new(node_backups.Added).Target
var _ *error = &new(node_backups.Added).Unusable
var _ func(node_backups.Added) string = node_backups.Added.Address
var _ func(node_backups.Added) error = node_backups.Added.Check
var _ func(node_backups.Added) error = node_backups.Added.CheckFiles
var _ *node_backups.AdminSecrets
var _ *[]byte = &new(node_backups.AdminSecrets).Code
var _ *bool = &new(node_backups.AdminSecrets).HoldsOwner
var _ *string = &new(node_backups.AdminSecrets).Identity
var _ *string = &new(node_backups.AdminSecrets).Label
var _ *string = &new(node_backups.AdminSecrets).Module
var _ *string = &new(node_backups.AdminSecrets).Owner
var _ *[]byte = &new(node_backups.AdminSecrets).Seal
var _ *string = &new(node_backups.AdminSecrets).Serial
var _ *node_backups.Around
var _ *[]node_backups.Added = &new(node_backups.Around).Added
var _ *func() (*hsm.Token, error) = &new(node_backups.Around).Admin
var _ *func() (node_backups.AdminSecrets, error) = &new(node_backups.Around).AdminSecrets
var _ *node_backups.AuditArchive = &new(node_backups.Around).Audit
var _ *func() (identity []byte, owner []byte, err error) = &new(node_backups.Around).Certificates
var _ *string = &new(node_backups.Around).Dir
var _ *node_backups.Keys = &new(node_backups.Around).Keys
var _ *time.Duration = &new(node_backups.Around).Quiet
var _ *func(module string) = &new(node_backups.Around).Reattest
var _ *func() (crypto.Signer, error) = &new(node_backups.Around).Signer
var _ *node_backups.Slots = &new(node_backups.Around).Slots
var _ *[]node_backups.Target = &new(node_backups.Around).Targets
var _ *string = &new(node_backups.Around).Version
var _ *node_backups.AuditArchive
var _ node_backups.AuditArchive = interface {
	Files() []node_audit.File
	Read(node_audit.File) ([]byte, error)
	Status() node_audit.ArchiveStatus
}(nil)
var _ func(node_backups.AuditArchive) []node_audit.File = node_backups.AuditArchive.Files
var _ func(node_backups.AuditArchive, node_audit.File) ([]byte, error) = node_backups.AuditArchive.Read
var _ func(node_backups.AuditArchive) node_audit.ArchiveStatus = node_backups.AuditArchive.Status
var _ *node_backups.Backups
var _ func(*node_backups.Backups, context.Context, cluster.Actor, []byte) (string, error) = (*node_backups.Backups).AddCard
var _ func(*node_backups.Backups, context.Context, *backup.Writer, hsm.Lock, crypto_hpke.PublicKey) ([]backup.LeftOut, error) = (*node_backups.Backups).AddKeys
var _ func(*node_backups.Backups, context.Context, cluster.Actor, []byte, cluster.BackupCard, bool) (string, error) = (*node_backups.Backups).AddSpare
var _ func(*node_backups.Backups, cluster.Actor, string) (node_backups.CardRequest, error) = (*node_backups.Backups).AskCard
var _ func(*node_backups.Backups) []node_audit.ArchiveCopies = (*node_backups.Backups).AuditCopies
var _ func(*node_backups.Backups, cluster.Actor, string) (card.Asked, error) = (*node_backups.Backups).CardAsked
var _ func(*node_backups.Backups, context.Context) error = (*node_backups.Backups).CheckRollback
var _ func(*node_backups.Backups, context.Context, cluster.Actor, []byte) error = (*node_backups.Backups).ConfirmCode
var _ func(*node_backups.Backups, cluster.Actor) = (*node_backups.Backups).DiscardCode
var _ func(*node_backups.Backups, context.Context, cluster.Actor) (backup.Manifest, *os.File, error) = (*node_backups.Backups).Download
var _ func(*node_backups.Backups, *cluster.State, time.Time) bool = (*node_backups.Backups).Due
var _ func(*node_backups.Backups, context.Context, string) (*os.File, int64, error) = (*node_backups.Backups).Fetch
var _ func(*node_backups.Backups, io.Reader) (*os.File, int64, error) = (*node_backups.Backups).Hold
var _ func(*node_backups.Backups, backup.Manifest, *cluster.State, map[string][]string) = (*node_backups.Backups).Learn
var _ func(*node_backups.Backups, context.Context) ([]node_backups.Stored, error) = (*node_backups.Backups).List
var _ func(*node_backups.Backups, context.Context, *backup.Code) ([]byte, error) = (*node_backups.Backups).MakeLock
var _ func(*node_backups.Backups, cluster.Actor, bool) ([]byte, error) = (*node_backups.Backups).NewCode
var _ func(*node_backups.Backups, context.Context, cluster.Actor, int, []string) error = (*node_backups.Backups).Protect
var _ func(*node_backups.Backups, cluster.Wrapping) string = (*node_backups.Backups).Relay
var _ func(*node_backups.Backups, context.Context, cluster.Actor) error = (*node_backups.Backups).ReviewSpare
var _ func(*node_backups.Backups, context.Context, cluster.Actor) (backup.Manifest, error) = (*node_backups.Backups).Run
var _ func(*node_backups.Backups) []cluster.BackupRun = (*node_backups.Backups).Runs
var _ func(*node_backups.Backups, context.Context, cluster.Actor, string) error = (*node_backups.Backups).Save
var _ func(*node_backups.Backups, []node_backups.Target, []node_backups.Added) = (*node_backups.Backups).SetDestinations
var _ func(*node_backups.Backups, []node_backups.Target) = (*node_backups.Backups).SetTargets
var _ func(*node_backups.Backups, context.Context, cluster.Actor, string) ([]node_backups.Trial, error) = (*node_backups.Backups).Test
var _ func(*node_backups.Backups, string) node_backups.Unsaved = (*node_backups.Backups).Unsaved
var _ func(*node_backups.Backups, string, string) node_backups.Unsaved = (*node_backups.Backups).UnsavedOn
var _ func(*node_backups.Backups, context.Context) = (*node_backups.Backups).Watch

const _ = node_backups.Batch
const _ = node_backups.BuiltIn

var _ *node_backups.CardRequest
var _ map[node_backups.CardRequest]bool
var _ *string = &new(node_backups.CardRequest).Number
var _ *string = &new(node_backups.CardRequest).Text
var _ *time.Time = &new(node_backups.CardRequest).Until
var _ *node_backups.CardView
var _ map[node_backups.CardView]bool
var _ *time.Time = &new(node_backups.CardView).Added
var _ *string = &new(node_backups.CardView).By
var _ *string = &new(node_backups.CardView).Check
var _ *string = &new(node_backups.CardView).Holder
var _ *bool = &new(node_backups.CardView).Lost
var _ *bool = &new(node_backups.CardView).Used
var _ *node_backups.CardsView
var _ *string = &new(node_backups.CardsView).By
var _ *[]node_backups.CardView = &new(node_backups.CardsView).Cards
var _ *string = &new(node_backups.CardsView).Check
var _ *int = &new(node_backups.CardsView).Need
var _ *time.Time = &new(node_backups.CardsView).Set
var _ func(node_backups.CardsView) []string = node_backups.CardsView.Holders
var _ func(node_backups.CardsView) int = node_backups.CardsView.People
var _ *node_backups.CodeView
var _ map[node_backups.CodeView]bool
var _ *string = &new(node_backups.CodeView).By
var _ *string = &new(node_backups.CodeView).Check
var _ *bool = &new(node_backups.CodeView).Confirmed
var _ *time.Time = &new(node_backups.CodeView).Set
var _ *node_backups.Coverage
var _ *[]string = &new(node_backups.Coverage).Codes
var _ *bool = &new(node_backups.Coverage).Complete
var _ = &new(node_backups.Coverage).Count
var _ = &new(node_backups.Coverage).Coverage
var _ = &new(node_backups.Coverage).Devices
var _ = &new(node_backups.Coverage).Drilled
var _ *bool = &new(node_backups.Coverage).Elsewhere
var _ = &new(node_backups.Coverage).Files
var _ = &new(node_backups.Coverage).Guards
var _ = &new(node_backups.Coverage).Keys
var _ *bool = &new(node_backups.Coverage).Known
var _ *[]string = &new(node_backups.Coverage).Obstacles
var _ **cluster.Restorers = &new(node_backups.Coverage).People
var _ *bool = &new(node_backups.Coverage).Remote
var _ *bool = &new(node_backups.Coverage).Restoring
var _ = &new(node_backups.Coverage).State
var _ *bool = &new(node_backups.Coverage).Unproved
var _ = node_backups.Coverage.Needed
var _ func(node_backups.Coverage) bool = node_backups.Coverage.Survives
var _ = node_backups.Coverage.With
var _ *node_backups.DestinationError
var _ map[node_backups.DestinationError]bool
var _ func(node_backups.DestinationError) string = node_backups.DestinationError.Error
var _ func(node_backups.DestinationError) error = node_backups.DestinationError.Unwrap
var _ *node_backups.Directory
var _ *string = &new(node_backups.Directory).Name
var _ *string = &new(node_backups.Directory).Path
var _ *func(place string, write func() error) error = &new(node_backups.Directory).Write
var _ func(node_backups.Directory, context.Context) ([]node_backups.File, error) = node_backups.Directory.List
var _ func(node_backups.Directory, string) (io.ReadCloser, error) = node_backups.Directory.Open
var _ func(node_backups.Directory, io.ReaderAt, int64, backup.Manifest) error = node_backups.Directory.Put
var _ func(node_backups.Directory, string) bool = node_backups.Directory.SameDisk
var _ func(node_backups.Directory, context.Context, backup.Manifest) error = node_backups.Directory.Tidy
var _ func(cluster.BackupPlan) time.Duration = node_backups.Every
var _ func([]node_backups.Trial) error = node_backups.Failed
var _ *node_backups.File
var _ *error = &new(node_backups.File).Err
var _ *backup.Manifest = &new(node_backups.File).Manifest
var _ *string = &new(node_backups.File).Name
var _ *int64 = &new(node_backups.File).Size
var _ func(*cluster.State, string) (cluster.BackupCard, error) = node_backups.FindCard
var _ func(string, io.Reader) (*os.File, int64, error) = node_backups.Hold
var _ func(hsm.Lock, []cluster.BackupCard) []string = node_backups.HolderNames
var _ *node_backups.Keys
var _ node_backups.Keys = interface {
	BindReceivers(ctx context.Context, token *hsm.Token, h syncpkg.Header, receivers []node_coverage.Receiver, content *syncpkg.Content) (*hsm.Export, error)
}(nil)
var _ func(node_backups.Keys, context.Context, *hsm.Token, syncpkg.Header, []node_coverage.Receiver, *syncpkg.Content) (*hsm.Export, error) = node_backups.Keys.BindReceivers
var _ func(*node_store.Store, cluster.Backup) bool = node_backups.KnowsLock
var _ func(*node_store.Store, *cluster.State) bool = node_backups.LacksLock
var _ func(*node_acts.Host, node_backups.Around) *node_backups.Backups = node_backups.New
var _ func([]node_backups.Stored, int) []node_backups.Stored = node_backups.Newest
var _ *node_backups.NodeView
var _ *time.Time = &new(node_backups.NodeView).Good
var _ *[]backup.LeftOut = &new(node_backups.NodeView).LeftOut
var _ *time.Time = &new(node_backups.NodeView).Next
var _ *string = &new(node_backups.NodeView).Node
var _ *[]cluster.BackupRun = &new(node_backups.NodeView).Runs
var _ func(*cluster.State, time.Time) node_backups.View = node_backups.Overview
var _ = node_backups.OverviewWith
var _ *node_backups.Place
var _ node_backups.Place = interface {
	List(ctx context.Context) ([]node_backups.File, error)
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	Put(ctx context.Context, from io.ReaderAt, size int64, m backup.Manifest) error
	String() string
}(nil)
var _ func(node_backups.Place, context.Context) ([]node_backups.File, error) = node_backups.Place.List
var _ func(node_backups.Place, context.Context, string) (io.ReadCloser, error) = node_backups.Place.Open
var _ func(node_backups.Place, context.Context, io.ReaderAt, int64, backup.Manifest) error = node_backups.Place.Put
var _ func(node_backups.Place) string = node_backups.Place.String
var _ func([]byte) (hsm.Lock, error) = node_backups.ReadLock

const _ = node_backups.Receiver

var _ func(*node_store.Store, []byte, string, bool) error = node_backups.RememberLock
var _ func(cluster.BackupPlan, string, time.Time) time.Time = node_backups.Scheduled
var _ *node_backups.Secrets
var _ *node_backups.AdminSecrets = &new(node_backups.Secrets).Admin
var _ *[]string = &new(node_backups.Secrets).Locks
var _ *string = &new(node_backups.Secrets).Node
var _ *[]node_slots.Secret = &new(node_backups.Secrets).Slots
var _ func(*node_backups.Secrets) = (*node_backups.Secrets).Clear
var _ func(*node_backups.Secrets, *node_store.Store, cluster.Backup) error = (*node_backups.Secrets).RestoreLocks
var _ *node_backups.Slots
var _ node_backups.Slots = interface {
	Secrets() ([]node_slots.Secret, error)
	Token(slot string) (*hsm.Token, error)
}(nil)
var _ func(node_backups.Slots) ([]node_slots.Secret, error) = node_backups.Slots.Secrets
var _ func(node_backups.Slots, string) (*hsm.Token, error) = node_backups.Slots.Token
var _ *node_backups.Stored
var _ map[node_backups.Stored]bool
var _ *string = &new(node_backups.Stored).Cluster
var _ *time.Time = &new(node_backups.Stored).Created
var _ *string = &new(node_backups.Stored).Error
var _ *string = &new(node_backups.Stored).File
var _ *bool = &new(node_backups.Stored).NoKeys
var _ *string = &new(node_backups.Stored).Node
var _ *int64 = &new(node_backups.Stored).Size
var _ *string = &new(node_backups.Stored).Target
var _ func(node_backups.Stored) string = node_backups.Stored.Path
var _ *node_backups.Target
var _ map[node_backups.Target]bool
var _ *string = &new(node_backups.Target).CAFile
var _ *string = &new(node_backups.Target).CredentialsFile
var _ *string = &new(node_backups.Target).Directory
var _ *string = &new(node_backups.Target).HostKey
var _ *string = &new(node_backups.Target).KeyFile
var _ *string = &new(node_backups.Target).Name
var _ *bool = &new(node_backups.Target).OtherMachine
var _ *string = &new(node_backups.Target).Profile
var _ *string = &new(node_backups.Target).Region
var _ *string = &new(node_backups.Target).S3
var _ *string = &new(node_backups.Target).SFTP
var _ func(node_backups.Target) string = node_backups.Target.Address
var _ func(node_backups.Target) error = node_backups.Target.Check
var _ func(node_backups.Target) error = node_backups.Target.CheckFiles
var _ *node_backups.Trial
var _ *string = &new(node_backups.Trial).Address
var _ *bool = &new(node_backups.Trial).Good
var _ *string = &new(node_backups.Trial).Left
var _ *[]node_backups.TrialStep = &new(node_backups.Trial).Steps
var _ *string = &new(node_backups.Trial).Target
var _ *node_backups.TrialStep
var _ map[node_backups.TrialStep]bool
var _ *string = &new(node_backups.TrialStep).Error
var _ *string = &new(node_backups.TrialStep).Name
var _ *bool = &new(node_backups.TrialStep).Passed
var _ func([]node_backups.Stored) error = node_backups.Unlisted
var _ *node_backups.Unsaved
var _ = &new(node_backups.Unsaved).Keys
var _ *bool = &new(node_backups.Unsaved).NoCode
var _ func(node_backups.Unsaved) string = node_backups.Unsaved.String
var _ *node_backups.View
var _ **cluster.Restored = &new(node_backups.View).After
var _ *int = &new(node_backups.View).At
var _ *node_backups.CardsView = &new(node_backups.View).Cards
var _ **node_backups.CodeView = &new(node_backups.View).Code
var _ *node_backups.Coverage = &new(node_backups.View).Coverage
var _ *[]cluster.Drill = &new(node_backups.View).Drills
var _ *int = &new(node_backups.View).Every
var _ *[]node_backups.NodeView = &new(node_backups.View).Nodes
var _ *string = &new(node_backups.View).Opens
var _ *[]string = &new(node_backups.View).Still
var _ func(node_backups.View) time.Time = node_backups.View.Changed
var _ func(node_backups.View) *cluster.Drill = node_backups.View.Drilled
var _ func(node_backups.View) bool = node_backups.View.DrilledKeysOnly
var _ func(node_backups.View, []node_backups.Stored, int) []node_backups.Stored = node_backups.View.ForDrill
var _ func(node_backups.View, cluster.Drill) bool = node_backups.View.IsCurrent
var _ func(node_backups.View, node_backups.Stored) bool = node_backups.View.IsLast
var _ func(cluster.Drill) string = node_drills.Counts
var _ func(syncpkg.Drill, *cluster.State) int = node_drills.Explain
var _ *node_drills.List
var _ func(*node_drills.List, string, syncpkg.KeyResult) = (*node_drills.List).Opened
var _ func(*node_drills.List, syncpkg.DrillToken) = (*node_drills.List).OpenedBy
var _ func(*node_drills.List, syncpkg.Drill, *cluster.State) []cluster.Command = (*node_drills.List).Reports
var _ func(*node_drills.List, string, string, time.Time) syncpkg.Drill = (*node_drills.List).Result
var _ func(backup.Manifest, node_drills.Recorded) *node_drills.List = node_drills.NewList
var _ *node_drills.Recorded
var _ = (*map[string]map[string]cluster.Held)(new(node_drills.Recorded))
var _ func(*cluster.State, string, []string) node_drills.Recorded = node_drills.RecordedBy
var _ func(syncpkg.Drill, *cluster.State, string) []cluster.Command = node_drills.Reports
var _ func(string, cluster.Actor, syncpkg.Drill) cluster.Drill = node_drills.Summary
var _ func(syncpkg.DrillToken) string = node_drills.TokenWords
var _ *node_people.Accounts
var _ func(*node_people.Accounts, string) (cluster.Account, error) = (*node_people.Accounts).Account
var _ func(*node_people.Accounts, context.Context, cluster.Actor, node_people.NewPerson) (string, error) = (*node_people.Accounts).Add
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string, string, *crypto_x509.Certificate) error = (*node_people.Accounts).AddCertificate
var _ func(*node_people.Accounts) bool = (*node_people.Accounts).Any
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string) (*node_people.Enrolment, error) = (*node_people.Accounts).BeginTOTP
var _ func(*node_people.Accounts, *crypto_x509.Certificate) string = (*node_people.Accounts).CertificateAccount
var _ func(*node_people.Accounts) [][]byte = (*node_people.Accounts).CertificateIssuers
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string, node_people.PersonChange) error = (*node_people.Accounts).Change
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string, string) error = (*node_people.Accounts).ChangePassword
var _ func(*node_people.Accounts, context.Context, *node_people.Login, string) error = (*node_people.Accounts).Code
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string) error = (*node_people.Accounts).Confirm
var _ func(*node_people.Accounts, context.Context, string, string, string) error = (*node_people.Accounts).CreateFirst
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string, bool) error = (*node_people.Accounts).Disable
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string) error = (*node_people.Accounts).EndAllSessions
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string, string, string) error = (*node_people.Accounts).EndSession
var _ func(*node_people.Accounts, context.Context, cluster.Actor, *node_people.Enrolment, string) error = (*node_people.Accounts).FinishTOTP
var _ func(*node_people.Accounts, context.Context, string, func() (wrong bool, err error)) error = (*node_people.Accounts).Guess
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string) error = (*node_people.Accounts).Left
var _ func(*node_people.Accounts, context.Context, string, string, string) (*node_people.Login, error) = (*node_people.Accounts).Login
var _ func(*node_people.Accounts, context.Context, *crypto_x509.Certificate, string) (*node_people.Login, error) = (*node_people.Accounts).LoginByCertificate
var _ func(*node_people.Accounts) (string, error) = (*node_people.Accounts).NewFirstCode
var _ func(*node_people.Accounts, context.Context, string, []byte, []byte) ([]byte, error) = (*node_people.Accounts).OpenSealed
var _ func(*node_people.Accounts, cluster.Actor, string) (cluster.Account, error) = (*node_people.Accounts).Other
var _ func(*node_people.Accounts) []node_people.Person = (*node_people.Accounts).People
var _ func(*node_people.Accounts, string) (node_people.Person, error) = (*node_people.Accounts).Person
var _ func(*node_people.Accounts, context.Context, string, string, string) error = (*node_people.Accounts).Prove
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string) error = (*node_people.Accounts).Remove
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string, string, string) error = (*node_people.Accounts).RemoveFactor
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string) (string, error) = (*node_people.Accounts).ResetPassword
var _ func(*node_people.Accounts, context.Context, []byte, []byte, []byte) (string, error) = (*node_people.Accounts).SealUnder
var _ func(*node_people.Accounts, net_http.ResponseWriter, *net_http.Request) = (*node_people.Accounts).ServeSessions
var _ func(*node_people.Accounts, context.Context, string) ([]node_people.Session, []string) = (*node_people.Accounts).Sessions
var _ func(*node_people.Accounts, context.Context, cluster.Actor, string) error = (*node_people.Accounts).Unlock
var _ *node_people.Around
var _ *func(typed string) error = &new(node_people.Around).CheckCode
var _ *func() (string, error) = &new(node_people.Around).NewCode
var _ *node_people.Others = &new(node_people.Around).Others
var _ *func() node_people.SessionKeeper = &new(node_people.Around).Sessions
var _ *bool = &new(node_people.Around).WeakHashes
var _ *node_people.Ceremony
var _ *string = &new(node_people.Ceremony).Options
var _ func(string, string) error = node_people.CheckPasskeyDomain
var _ func(string) error = node_people.CheckPassword
var _ *node_people.Enrolment
var _ *[][]bool = &new(node_people.Enrolment).Matrix
var _ *string = &new(node_people.Enrolment).Secret
var _ *string = &new(node_people.Enrolment).URI
var _ *error = &node_people.ErrCode
var _ *error = &node_people.ErrCrowd
var _ *error = &node_people.ErrLogin
var _ *error = &node_people.ErrSealedUnder
var _ *error = &node_people.ErrTooLate

const _ = node_people.FirstStart

var _ func(context.Context, cluster.Account, string) (bool, error) = node_people.Knows
var _ *node_people.Login
var _ *string = &new(node_people.Login).Account
var _ *uint64 = &new(node_people.Login).Epoch
var _ *string = &new(node_people.Login).Hash
var _ *string = &new(node_people.Login).Method
var _ func(*node_people.Login) cluster.Actor = (*node_people.Login).Actor
var _ func(*node_people.Login) bool = (*node_people.Login).NeedsCode

const _ time.Duration = node_people.LoginTime
const _ = node_people.MaxCertificate
const _ = node_people.MinPassword

var _ func(*node_acts.Host, node_people.Around) *node_people.Accounts = node_people.New
var _ func(*node_acts.Host, *node_people.Accounts, string, string) *node_people.Passkeys = node_people.NewPasskeys
var _ *node_people.NewPerson
var _ *string = &new(node_people.NewPerson).FullName
var _ *string = &new(node_people.NewPerson).Name
var _ *[]cluster.RoleGrant = &new(node_people.NewPerson).Roles
var _ *node_people.Others
var _ node_people.Others = interface {
	Answers(node string) bool
	Post(ctx context.Context, node string, path string, question any, answer any) error
}(nil)
var _ func(node_people.Others, string) bool = node_people.Others.Answers
var _ func(node_people.Others, context.Context, string, string, any, any) error = node_people.Others.Post
var _ *node_people.Passkeys
var _ map[node_people.Passkeys]bool
var _ func(*node_people.Passkeys) (*node_people.Ceremony, error) = (*node_people.Passkeys).BeginLogin
var _ func(*node_people.Passkeys, context.Context, cluster.Actor, string, string) (*node_people.Ceremony, error) = (*node_people.Passkeys).BeginRegister
var _ func(*node_people.Passkeys) string = (*node_people.Passkeys).Domain
var _ func(*node_people.Passkeys, context.Context, *node_people.Ceremony, []byte, string) (*node_people.Login, error) = (*node_people.Passkeys).FinishLogin
var _ func(*node_people.Passkeys, context.Context, cluster.Actor, *node_people.Ceremony, []byte) error = (*node_people.Passkeys).FinishRegister
var _ func(*node_people.Passkeys) error = (*node_people.Passkeys).Offered
var _ *node_people.Person
var _ *string = &new(node_people.Person).By
var _ *time.Time = &new(node_people.Person).Created
var _ *bool = &new(node_people.Person).Disabled
var _ *[]string = &new(node_people.Person).Factors
var _ *string = &new(node_people.Person).FullName
var _ *time.Time = &new(node_people.Person).LastLogin
var _ *[]string = &new(node_people.Person).LockedOn
var _ *bool = &new(node_people.Person).MustChange
var _ *string = &new(node_people.Person).Name
var _ *[]cluster.RoleGrant = &new(node_people.Person).Roles
var _ *uint64 = &new(node_people.Person).Version
var _ *node_people.PersonChange
var _ *bool = &new(node_people.PersonChange).Disabled
var _ *string = &new(node_people.PersonChange).FullName
var _ **uint64 = &new(node_people.PersonChange).Replaces
var _ *[]cluster.RoleGrant = &new(node_people.PersonChange).Roles
var _ func([]byte) (*crypto_x509.Certificate, error) = node_people.ReadCertificate
var _ *node_people.Session
var _ map[node_people.Session]bool
var _ *string = &new(node_people.Session).Account
var _ *string = &new(node_people.Session).Address
var _ *time.Time = &new(node_people.Session).Began
var _ *string = &new(node_people.Session).Browser
var _ *string = &new(node_people.Session).ID
var _ *string = &new(node_people.Session).Method
var _ *string = &new(node_people.Session).Node
var _ *time.Time = &new(node_people.Session).Seen
var _ *node_people.SessionKeeper
var _ node_people.SessionKeeper = interface {
	EndSession(account string, id string) bool
	Sessions(account string) []node_people.Session
}(nil)
var _ func(node_people.SessionKeeper, string, string) bool = node_people.SessionKeeper.EndSession
var _ func(node_people.SessionKeeper, string) []node_people.Session = node_people.SessionKeeper.Sessions

const _ = node_people.SessionsPath

var _ *node_people.WaitError
var _ map[node_people.WaitError]bool
var _ *time.Time = &new(node_people.WaitError).Until
var _ func(*node_people.WaitError) string = (*node_people.WaitError).Error
var _ *node_restore.AbsentKey
var _ map[node_restore.AbsentKey]bool
var _ = &new(node_restore.AbsentKey).Backup
var _ **cluster.Destruction = &new(node_restore.AbsentKey).Destruction
var _ *bool = &new(node_restore.AbsentKey).DrillFailed
var _ *bool = &new(node_restore.AbsentKey).Escrow
var _ *node_coverage.KeyName = &new(node_restore.AbsentKey).Key
var _ *bool = &new(node_restore.AbsentKey).NameTaken
var _ *bool = &new(node_restore.AbsentKey).Outdated
var _ *string = &new(node_restore.AbsentKey).Problem
var _ *string = &new(node_restore.AbsentKey).Slot
var _ *string = &new(node_restore.AbsentKey).Stored
var _ **cluster.Vanished = &new(node_restore.AbsentKey).Vanished
var _ *string = &new(node_restore.AbsentKey).Why
var _ func(node_restore.AbsentKey) string = node_restore.AbsentKey.Name
var _ *node_restore.Account
var _ *bool = &new(node_restore.Account).Disabled
var _ *string = &new(node_restore.Account).FullName
var _ *string = &new(node_restore.Account).Name
var _ *[]string = &new(node_restore.Account).Roles
var _ *node_restore.Approval
var _ map[node_restore.Approval]bool
var _ *int = &new(node_restore.Approval).Needs
var _ *string = &new(node_restore.Approval).Role
var _ *node_restore.Around
var _ *func() (*hsm.Token, error) = &new(node_restore.Around).Admin
var _ *func() string = &new(node_restore.Around).AdminModule
var _ *string = &new(node_restore.Around).Dir
var _ *node_restore.Identity = &new(node_restore.Around).Identity
var _ *func(backup.Manifest, *cluster.State, map[string][]string) = &new(node_restore.Around).Learn
var _ *func(now time.Time) syncpkg.Trust = &new(node_restore.Around).MemberKeys
var _ *func() []string = &new(node_restore.Around).Modules
var _ *func() time.Duration = &new(node_restore.Around).PackageLife
var _ *node_restore.Peers = &new(node_restore.Around).Peers
var _ *node_restore.Slots = &new(node_restore.Around).Slots
var _ *node_restore.Sync = &new(node_restore.Around).Sync
var _ *func(ctx context.Context, actor cluster.Actor, backup string, from node_slots.Secret, then *cluster.State) error = &new(node_restore.Around).TakeCode
var _ *node_restore.Card
var _ map[node_restore.Card]bool
var _ *string = &new(node_restore.Card).Check
var _ *string = &new(node_restore.Card).Holder
var _ *bool = &new(node_restore.Card).Read
var _ *node_restore.Cards
var _ *[]node_restore.Card = &new(node_restore.Cards).Cards
var _ *int = &new(node_restore.Cards).Missing
var _ *int = &new(node_restore.Cards).Need
var _ *string = &new(node_restore.Cards).Number
var _ *string = &new(node_restore.Cards).Text
var _ func(node_restore.Cards) string = node_restore.Cards.Left
var _ *node_restore.Choice
var _ *bool = &new(node_restore.Choice).Deleted
var _ *bool = &new(node_restore.Choice).Destroyed
var _ *bool = &new(node_restore.Choice).Foreign
var _ *string = &new(node_restore.Choice).ID
var _ *[]string = &new(node_restore.Choice).Keys
var _ *func(slot string, fingerprint string) bool = &new(node_restore.Choice).Only
var _ *bool = &new(node_restore.Choice).Outdated
var _ *node_restore.ClusterView
var _ **node_restore.Approval = &new(node_restore.ClusterView).Approval
var _ *[]string = &new(node_restore.ClusterView).Clients
var _ *string = &new(node_restore.ClusterView).Cluster
var _ *time.Time = &new(node_restore.ClusterView).Created
var _ *int = &new(node_restore.ClusterView).Keys
var _ *string = &new(node_restore.ClusterView).Node
var _ *[]string = &new(node_restore.ClusterView).Nodes
var _ *string = &new(node_restore.ClusterView).Obstacle
var _ *string = &new(node_restore.ClusterView).Owner
var _ *[]node_restore.Account = &new(node_restore.ClusterView).People
var _ *string = &new(node_restore.ClusterView).Program
var _ *cluster.Restorers = &new(node_restore.ClusterView).Restorers
var _ *bool = &new(node_restore.ClusterView).SameHSM
var _ *[]string = &new(node_restore.ClusterView).Slots
var _ *node_restore.Contents
var _ **backup.Code = &new(node_restore.Contents).Code
var _ *func() = &new(node_restore.Contents).Decided
var _ **backup.File = &new(node_restore.Contents).From
var _ *[]cluster.FoundKey = &new(node_restore.Contents).Keys
var _ **backup.File = &new(node_restore.Contents).Own
var _ *node_backups.Secrets = &new(node_restore.Contents).Secrets
var _ **cluster.State = &new(node_restore.Contents).State
var _ func(*node_restore.Contents, *cluster.State) bool = (*node_restore.Contents).Fits
var _ *node_restore.Credentials
var _ map[node_restore.Credentials]bool
var _ *string = &new(node_restore.Credentials).Name
var _ *string = &new(node_restore.Credentials).Password

const _ = node_restore.DrillPath

var _ *node_restore.Identity
var _ node_restore.Identity = interface {
	Sealing() (crypto_hpke.PrivateKey, error)
	Signer() (crypto.Signer, error)
}(nil)
var _ func(node_restore.Identity) (crypto_hpke.PrivateKey, error) = node_restore.Identity.Sealing
var _ func(node_restore.Identity) (crypto.Signer, error) = node_restore.Identity.Signer
var _ func(*backup.File, *backup.Code) (*node_restore.Contents, error) = node_restore.Inspect
var _ *node_restore.Key
var _ map[node_restore.Key]bool
var _ *string = &new(node_restore.Key).Action
var _ *string = &new(node_restore.Key).Approval
var _ *string = &new(node_restore.Key).Deleted
var _ *string = &new(node_restore.Key).Destroyed
var _ *string = &new(node_restore.Key).Job
var _ *node_coverage.KeyName = &new(node_restore.Key).Key
var _ *string = &new(node_restore.Key).Outdated
var _ *bool = &new(node_restore.Key).Selected
var _ *string = &new(node_restore.Key).Use
var _ *string = &new(node_restore.Key).Why
var _ func(node_restore.Key) bool = node_restore.Key.Chosen
var _ func(node_restore.Key) string = node_restore.Key.Skipped
var _ func(*backup.File, *backup.Code) ([]cluster.FoundKey, error) = node_restore.KeysIn
var _ func(*node_acts.Host, node_restore.Around) *node_restore.Restores = node_restore.New
var _ func(node_restore.UploadAround) *node_restore.Upload = node_restore.NewUpload
var _ *node_restore.Opened
var _ *string = &new(node_restore.Opened).Backup
var _ **node_restore.Cards = &new(node_restore.Opened).Cards
var _ *string = &new(node_restore.Opened).Cluster
var _ *time.Time = &new(node_restore.Opened).Created
var _ *string = &new(node_restore.Opened).Drill
var _ *bool = &new(node_restore.Opened).Foreign
var _ *string = &new(node_restore.Opened).ID
var _ *[]backup.LeftOut = &new(node_restore.Opened).LeftOut
var _ *string = &new(node_restore.Opened).Node
var _ *[]node_restore.Slot = &new(node_restore.Opened).Slots
var _ *time.Time = &new(node_restore.Opened).Until
var _ *string = &new(node_restore.Opened).Warning
var _ *node_restore.Peers
var _ node_restore.Peers = interface {
	Get(ctx context.Context, node string, path string, read func(io.Reader) error) error
}(nil)
var _ func(node_restore.Peers, context.Context, string, string, func(io.Reader) error) error = node_restore.Peers.Get
var _ func(string) error = node_restore.RefuseCode
var _ *node_restore.Restores
var _ func(*node_restore.Restores, string, string) (node_restore.AbsentKey, error) = (*node_restore.Restores).Absent
var _ = (*node_restore.Restores).Checklist
var _ = (*node_restore.Restores).ChecklistFor
var _ func(*node_restore.Restores, string, cluster.Held) node_restore.AbsentKey = (*node_restore.Restores).Describe
var _ = (*node_restore.Restores).Dismiss
var _ func(*node_restore.Restores, context.Context, cluster.Actor, io.ReaderAt, int64, []byte, ...string) (*node_acts.Job, *node_restore.Opened, error) = (*node_restore.Restores).Drill
var _ func(*node_restore.Restores, context.Context, string) (syncpkg.Drill, string, error) = (*node_restore.Restores).Drilled
var _ func(*node_restore.Restores, context.Context) = (*node_restore.Restores).Finish
var _ func(*node_restore.Restores, context.Context, cluster.Actor, string, []byte) (node_restore.Opened, error) = (*node_restore.Restores).GiveCard
var _ func(*node_restore.Restores, context.Context, cluster.Actor, string, []byte) (node_restore.Opened, error) = (*node_restore.Restores).GiveDrillCard
var _ func(*node_restore.Restores) bool = (*node_restore.Restores).HasUploaded
var _ func(*node_restore.Restores, context.Context, cluster.Actor, io.ReaderAt, int64, []byte, ...string) (node_restore.Opened, error) = (*node_restore.Restores).Open
var _ func(*node_restore.Restores) (*os.File, int64, error) = (*node_restore.Restores).OpenUploaded
var _ func(*node_restore.Restores, cluster.Actor, string) (node_restore.Opened, error) = (*node_restore.Restores).Opened
var _ func(*node_restore.Restores, cluster.Actor, node_restore.Choice) (node_restore.Opened, error) = (*node_restore.Restores).Preview
var _ func(*node_restore.Restores, context.Context, cluster.Actor, node_restore.Choice) ([]*node_acts.Job, error) = (*node_restore.Restores).Restore
var _ func(*node_restore.Restores, context.Context, cluster.Actor, io.ReaderAt, int64, []byte, string) error = (*node_restore.Restores).RestoreCode
var _ func(*node_restore.Restores, net_http.ResponseWriter, *net_http.Request) = (*node_restore.Restores).ServeDrill
var _ func(*node_restore.Restores, context.Context, node_restore.Unlocking) (*node_restore.Opened, error) = (*node_restore.Restores).Unlock
var _ func(*node_restore.Restores, cluster.Actor, string) (node_restore.Opened, error) = (*node_restore.Restores).WaitingDrill
var _ func(*node_restore.Restores, cluster.Actor, string, string) error = (*node_restore.Restores).WrongCode
var _ *node_restore.Slot
var _ *[]node_restore.Key = &new(node_restore.Slot).Keys
var _ *string = &new(node_restore.Slot).Problem
var _ *string = &new(node_restore.Slot).Slot
var _ *node_restore.Slots
var _ node_restore.Slots = interface {
	Token(slot string) (*hsm.Token, error)
}(nil)
var _ func(node_restore.Slots, string) (*hsm.Token, error) = node_restore.Slots.Token
var _ *node_restore.Sync
var _ node_restore.Sync = interface {
	Discard(node_coverage.Staged) error
	Here(ctx context.Context, slot string) (hsm.Objects, error)
	Import(ctx context.Context, actor cluster.Actor, digest string) (*node_acts.Job, error)
	KeepFile(file []byte, auto bool) (node_coverage.Staged, error)
}(nil)
var _ func(node_restore.Sync, node_coverage.Staged) error = node_restore.Sync.Discard
var _ func(node_restore.Sync, context.Context, string) (hsm.Objects, error) = node_restore.Sync.Here
var _ func(node_restore.Sync, context.Context, cluster.Actor, string) (*node_acts.Job, error) = node_restore.Sync.Import
var _ func(node_restore.Sync, []byte, bool) (node_coverage.Staged, error) = node_restore.Sync.KeepFile
var _ *node_restore.Unlocking
var _ *cluster.Actor = &new(node_restore.Unlocking).Actor
var _ *bool = &new(node_restore.Unlocking).Cards
var _ **backup.Code = &new(node_restore.Unlocking).Code
var _ *hsm.Lock = &new(node_restore.Unlocking).Lock
var _ *string = &new(node_restore.Unlocking).Slot
var _ *func(context.Context, *hsm.Opening) error = &new(node_restore.Unlocking).Use
var _ *node_restore.Upload
var _ func(*node_restore.Upload, context.Context, []node_restore.Credentials, func(code []byte) error) error = (*node_restore.Upload).Begin
var _ func(*node_restore.Upload) (node_restore.ClusterView, bool) = (*node_restore.Upload).Current
var _ func(*node_restore.Upload) = (*node_restore.Upload).Forget
var _ func(*node_restore.Upload, context.Context, []byte) (node_restore.ClusterView, error) = (*node_restore.Upload).Preview
var _ func(*node_restore.Upload, context.Context, []byte, []node_restore.Credentials, func(c *node_restore.Contents, open []string) error) error = (*node_restore.Upload).Restore
var _ func(*node_restore.Upload, io.Reader) (node_restore.ClusterView, error) = (*node_restore.Upload).Take
var _ func(*node_restore.Upload, context.Context, []byte) error = (*node_restore.Upload).Unlock
var _ func(*node_restore.Upload) (node_restore.ClusterView, bool) = (*node_restore.Upload).Unlocked
var _ func(*node_restore.Upload, string) = (*node_restore.Upload).UseOwn
var _ *node_restore.UploadAround
var _ *string = &new(node_restore.UploadAround).Dir
var _ *func(context.Context, node_backups.Secrets) (bool, error) = &new(node_restore.UploadAround).HasHSM
var _ *func() error = &new(node_restore.UploadAround).MayEnter
var _ *string = &new(node_restore.UploadAround).PasskeyDomain
var _ *string = &new(node_restore.UploadAround).PeerAddress

const _ = node_restore.Uploaded

var _ func(string) string = node_restore.UploadedPath
var _ func(*backup.File, *backup.Code, func([]node_slots.Secret) error) error = node_restore.WithTokens
var _ *node_restore.WrongCode
var _ map[node_restore.WrongCode]bool
var _ func(node_restore.WrongCode) string = node_restore.WrongCode.Error
var _ func(node_restore.WrongCode) error = node_restore.WrongCode.Unwrap
var _ func(*cluster.State) []node_approvals.PolicyView = node_approvals.AllPolicies
var _ *node_approvals.Approvals
var _ map[node_approvals.Approvals]bool
var _ func(*node_approvals.Approvals, context.Context, cluster.Actor, string, string) error = (*node_approvals.Approvals).Approve
var _ func(*node_approvals.Approvals, context.Context, cluster.Actor, string, string, []byte) error = (*node_approvals.Approvals).ApproveSigned
var _ func(*node_approvals.Approvals, cluster.Actor, string) (node_approvals.View, error) = (*node_approvals.Approvals).Get
var _ func(*node_approvals.Approvals, cluster.Actor) []node_approvals.View = (*node_approvals.Approvals).List
var _ func(*node_approvals.Approvals) []node_approvals.PolicyView = (*node_approvals.Approvals).Policies
var _ func(*node_approvals.Approvals, context.Context, cluster.Actor, *cluster.SetPolicy) error = (*node_approvals.Approvals).PutPolicy
var _ func(*node_approvals.Approvals, context.Context, cluster.Actor, string, string) error = (*node_approvals.Approvals).Reject
var _ func(*node_approvals.Approvals, context.Context, cluster.Actor, string, *uint64) error = (*node_approvals.Approvals).RemovePolicy
var _ func(*node_approvals.Approvals, context.Context, cluster.Actor, string, int, string, *uint64) error = (*node_approvals.Approvals).SetPolicy
var _ func(*node_approvals.Approvals, cluster.Actor, string) (string, error) = (*node_approvals.Approvals).SignOptions
var _ func(*node_approvals.Approvals, context.Context, cluster.Actor, string) error = (*node_approvals.Approvals).Withdraw
var _ *node_approvals.Key
var _ map[node_approvals.Key]bool
var _ *bool = &new(node_approvals.Key).Arrives
var _ *string = &new(node_approvals.Key).Fingerprint
var _ *string = &new(node_approvals.Key).Label
var _ *string = &new(node_approvals.Key).Slot
var _ *string = &new(node_approvals.Key).Type
var _ func(node_approvals.Key) string = node_approvals.Key.Where
var _ func(*node_acts.Host, *node_people.Passkeys) *node_approvals.Approvals = node_approvals.New
var _ *node_approvals.PolicyView
var _ map[node_approvals.PolicyView]bool
var _ *string = &new(node_approvals.PolicyView).Act
var _ *string = &new(node_approvals.PolicyView).By
var _ *int = &new(node_approvals.PolicyView).Could
var _ *int = &new(node_approvals.PolicyView).Needs
var _ *cluster.Policy = &new(node_approvals.PolicyView).Policy
var _ *string = &new(node_approvals.PolicyView).Role
var _ *time.Time = &new(node_approvals.PolicyView).Set
var _ *bool = &new(node_approvals.PolicyView).Signed
var _ *string = &new(node_approvals.PolicyView).Slot
var _ *uint64 = &new(node_approvals.PolicyView).Version
var _ func(node_approvals.PolicyView) int = node_approvals.PolicyView.Spare
var _ *node_approvals.Progress
var _ map[node_approvals.Progress]bool
var _ *int = &new(node_approvals.Progress).Has
var _ *int = &new(node_approvals.Progress).Needs
var _ *node_approvals.View
var _ = &new(node_approvals.View).Access
var _ *string = &new(node_approvals.View).Act
var _ *bool = &new(node_approvals.View).Approved
var _ *cluster.Actor = &new(node_approvals.View).Asker
var _ *time.Time = &new(node_approvals.View).Created
var _ *string = &new(node_approvals.View).Detail
var _ *time.Time = &new(node_approvals.View).Ended
var _ *string = &new(node_approvals.View).Exactly
var _ *time.Time = &new(node_approvals.View).Expires
var _ *[]string = &new(node_approvals.View).From
var _ *int = &new(node_approvals.View).Has
var _ *string = &new(node_approvals.View).Hash
var _ *string = &new(node_approvals.View).ID
var _ *[]node_approvals.Key = &new(node_approvals.View).Keys
var _ *bool = &new(node_approvals.View).MayDecide
var _ *bool = &new(node_approvals.View).MayReject
var _ *bool = &new(node_approvals.View).Mine
var _ *int = &new(node_approvals.View).Needs
var _ *string = &new(node_approvals.View).Node
var _ *[]string = &new(node_approvals.View).Notes
var _ *string = &new(node_approvals.View).Object
var _ *bool = &new(node_approvals.View).Outdated
var _ *bool = &new(node_approvals.View).Owned
var _ *[]node_approvals.Key = &new(node_approvals.View).Reaches
var _ *bool = &new(node_approvals.View).Repeats
var _ *[]cluster.Requirement = &new(node_approvals.View).Requires
var _ *string = &new(node_approvals.View).Result
var _ *string = &new(node_approvals.View).Stalled
var _ *cluster.ApprovalState = &new(node_approvals.View).State
var _ *[]string = &new(node_approvals.View).Void
var _ *bool = &new(node_approvals.View).Voted
var _ *[]cluster.Vote = &new(node_approvals.View).Votes
var _ = node_approvals.View.Conceal
var _ func(node_approvals.View, string) bool = node_approvals.View.IsVoid
var _ func(node_approvals.View) node_approvals.Progress = node_approvals.View.Progress
var _ func(node_approvals.View) bool = node_approvals.View.Ready
var _ func(*cluster.State, cluster.Actor, time.Time) int = node_approvals.WaitFor
var _ func([]byte) error = node_nodekey.CheckPassphrase
var _ *error = &node_nodekey.ErrPassphrase
var _ *error = &node_nodekey.ErrProtected
var _ *error = &node_nodekey.ErrSealed
var _ func() []string = node_nodekey.Files
var _ func(string, string, []byte) (string, error) = node_nodekey.Inspect
var _ *node_nodekey.Key
var _ func(*node_nodekey.Key, []byte) error = (*node_nodekey.Key).CheckFile
var _ func(*node_nodekey.Key, string, []byte) ([]byte, error) = (*node_nodekey.Key).Open
var _ func(*node_nodekey.Key, string, []byte, func(string)) error = (*node_nodekey.Key).Protect
var _ func(*node_nodekey.Key) string = (*node_nodekey.Key).Protector
var _ func(*node_nodekey.Key, string, []byte) ([]byte, error) = (*node_nodekey.Key).Seal
var _ func(*node_nodekey.Key, []byte) error = (*node_nodekey.Key).Unseal
var _ func(*node_nodekey.Key) node_nodekey.Sealing = (*node_nodekey.Key).Where

const _ = node_nodekey.MaxPassphrase
const _ = node_nodekey.MinPassphrase

var _ func(*node_store.Store, string) error = node_nodekey.Misses
var _ func(string, node_nodekey.SealConfig) (*node_nodekey.Key, error) = node_nodekey.Open
var _ *node_nodekey.SealConfig
var _ map[node_nodekey.SealConfig]bool
var _ *string = &new(node_nodekey.SealConfig).PassphraseFile
var _ *string = &new(node_nodekey.SealConfig).TPM
var _ *node_nodekey.Sealing
var _ map[node_nodekey.Sealing]bool
var _ *string = &new(node_nodekey.Sealing).Protector
var _ *string = &new(node_nodekey.Sealing).Risk
var _ *string = &new(node_nodekey.Sealing).Sealed
var _ *string = &new(node_nodekey.Sealing).Where
var _ func(node_nodekey.Sealing) string = node_nodekey.Sealing.String

const _ = node_custody.ActivatePath

var _ *node_custody.Activation
var _ *[]byte = &new(node_custody.Activation).Answer
var _ *string = &new(node_custody.Activation).As
var _ *[]node_custody.CodeFor = &new(node_custody.Activation).Codes
var _ *[]string = &new(node_custody.Activation).Nodes
var _ *[]byte = &new(node_custody.Activation).Passphrase
var _ *[]string = &new(node_custody.Activation).Requests
var _ *bool = &new(node_custody.Activation).TryAll
var _ *node_custody.Added
var _ map[node_custody.Added]bool
var _ *string = &new(node_custody.Added).Card
var _ **card.Asked = &new(node_custody.Added).Next
var _ *node_custody.Around
var _ *func() string = &new(node_custody.Around).ClusterName
var _ *node_custody.Peers = &new(node_custody.Around).Peers
var _ *node_custody.People = &new(node_custody.Around).People
var _ *func(ctx context.Context, node string) bool = &new(node_custody.Around).Probe
var _ *func() (crypto_hpke.PrivateKey, error) = &new(node_custody.Around).Sealing
var _ *func(node string) (crypto_hpke.PublicKey, error) = &new(node_custody.Around).SealingOf
var _ *node_custody.Slots = &new(node_custody.Around).Slots
var _ *node_custody.Card
var _ *time.Time = &new(node_custody.Card).Added
var _ *bool = &new(node_custody.Card).Backups
var _ *string = &new(node_custody.Card).Check
var _ *string = &new(node_custody.Card).Custodian
var _ *string = &new(node_custody.Card).Holder
var _ *bool = &new(node_custody.Card).Lost
var _ *[]byte = &new(node_custody.Card).Point
var _ *[]string = &new(node_custody.Card).Slots
var _ *bool = &new(node_custody.Card).Software
var _ *[]string = &new(node_custody.Card).Stray
var _ func(node_custody.Card) bool = node_custody.Card.ForSlots
var _ func(node_custody.Card) string = node_custody.Card.ID
var _ func(node_custody.Card) bool = node_custody.Card.Known
var _ func(node_custody.Card) string = node_custody.Card.Owner
var _ *node_custody.Cards
var _ func(*node_custody.Cards, context.Context, cluster.Actor, []byte) (node_custody.Added, error) = (*node_custody.Cards).Add
var _ func(*node_custody.Cards, cluster.Actor, node_custody.HandOver) (card.Asked, error) = (*node_custody.Cards).AskHandOver
var _ func(*node_custody.Cards, context.Context, cluster.Actor, []byte) ([]byte, error) = (*node_custody.Cards).HandOver
var _ func(*node_custody.Cards, cluster.Actor, card.Asked) bool = (*node_custody.Cards).NeedsApproval
var _ func(*node_custody.Cards, context.Context, cluster.Actor, []byte) (card.Asked, error) = (*node_custody.Cards).Register
var _ func(*node_custody.Cards, context.Context, cluster.Actor, []byte) error = (*node_custody.Cards).Remove
var _ func(*node_custody.Cards, cluster.Actor, string) (card.Asked, error) = (*node_custody.Cards).Request
var _ *node_custody.CodeFor
var _ *[]byte = &new(node_custody.CodeFor).Code
var _ *string = &new(node_custody.CodeFor).Node
var _ *string = &new(node_custody.CodeFor).Slot
var _ *node_custody.Custody
var _ **node_custody.Cards = &new(node_custody.Custody).Cards
var _ func(*node_custody.Custody, context.Context, cluster.Actor, node_custody.Activation) (*node_acts.Job, error) = (*node_custody.Custody).Activate
var _ func(*node_custody.Custody, context.Context, cluster.Actor, node_custody.Activation) (card.Asked, error) = (*node_custody.Custody).AskCard
var _ func(*node_custody.Custody, context.Context, cluster.Actor, string, []byte, []byte) error = (*node_custody.Custody).Change
var _ func(*node_custody.Custody) = (*node_custody.Custody).Close
var _ func(*node_custody.Custody, context.Context, cluster.Actor, string, string, []byte) (string, error) = (*node_custody.Custody).Leave
var _ func(*node_custody.Custody) []node_acts.ShareNeed = (*node_custody.Custody).Needs
var _ func(*node_custody.Custody, context.Context, cluster.Actor, node_custody.NewCustody) error = (*node_custody.Custody).Publish
var _ func(*node_custody.Custody, context.Context, cluster.Actor, node_custody.NewCustody) (string, error) = (*node_custody.Custody).Replace
var _ func(*node_custody.Custody, net_http.ResponseWriter, *net_http.Request) = (*node_custody.Custody).ServeActivate
var _ func(*node_custody.Custody, net_http.ResponseWriter, *net_http.Request) = (*node_custody.Custody).ServeNeeds
var _ func(*node_custody.Custody, net_http.ResponseWriter, *net_http.Request) = (*node_custody.Custody).ServeShares
var _ func(*node_custody.Custody, context.Context, cluster.Actor, []byte, bool) error = (*node_custody.Custody).SetUp
var _ func(*node_custody.Custody, context.Context) = (*node_custody.Custody).Tend
var _ func(*node_custody.Custody, context.Context, cluster.Actor, string) error = (*node_custody.Custody).Withdraw
var _ func(*cluster.State) []node_custody.HeldCode = node_custody.CustodyMap
var _ func(*cluster.State, string) (node_custody.Card, error) = node_custody.FindCard
var _ *node_custody.HandOver
var _ *string = &new(node_custody.HandOver).Account
var _ *string = &new(node_custody.HandOver).Holder
var _ *[]byte = &new(node_custody.HandOver).Point
var _ *node_custody.HeldCode
var _ *bool = &new(node_custody.HeldCode).Cards
var _ *string = &new(node_custody.HeldCode).ClosedBy
var _ *cluster.CodeFacts = &new(node_custody.HeldCode).CodeFacts
var _ *bool = &new(node_custody.HeldCode).CodeRefused
var _ *time.Time = &new(node_custody.HeldCode).CodeSince
var _ *time.Time = &new(node_custody.HeldCode).Due
var _ *[]string = &new(node_custody.HeldCode).Holders
var _ *bool = &new(node_custody.HeldCode).Kept
var _ *string = &new(node_custody.HeldCode).Mode
var _ *bool = &new(node_custody.HeldCode).NoToken
var _ *string = &new(node_custody.HeldCode).Node
var _ *time.Time = &new(node_custody.HeldCode).Opened
var _ *string = &new(node_custody.HeldCode).OpenedBy
var _ *string = &new(node_custody.HeldCode).Protector
var _ *int = &new(node_custody.HeldCode).Rotate
var _ *string = &new(node_custody.HeldCode).Slot
var _ *cluster.SeatState = &new(node_custody.HeldCode).State
var _ *int = &new(node_custody.HeldCode).Threshold
var _ *[]string = &new(node_custody.HeldCode).Unable
var _ func(*cluster.State, []byte) node_custody.Card = node_custody.KnownCard
var _ func(*cluster.State) []node_custody.Card = node_custody.KnownCards
var _ func(cluster.Custodian) bool = node_custody.NeedsPassphrase
var _ func(*node_acts.Host, node_custody.Around) *node_custody.Custody = node_custody.New
var _ *node_custody.NewCustody
var _ *bool = &new(node_custody.NewCustody).Cards
var _ *[]string = &new(node_custody.NewCustody).Holders
var _ *[]string = &new(node_custody.NewCustody).Nodes
var _ *string = &new(node_custody.NewCustody).Slot
var _ *int = &new(node_custody.NewCustody).Threshold
var _ *node_custody.Peers
var _ node_custody.Peers = interface {
	AnswersNow(ctx context.Context, node string) bool
	Get(ctx context.Context, node string, path string, read func(io.Reader) error) error
	Post(ctx context.Context, node string, path string, question any, answer any) error
}(nil)
var _ func(node_custody.Peers, context.Context, string) bool = node_custody.Peers.AnswersNow
var _ func(node_custody.Peers, context.Context, string, string, func(io.Reader) error) error = node_custody.Peers.Get
var _ func(node_custody.Peers, context.Context, string, string, any, any) error = node_custody.Peers.Post
var _ *node_custody.People
var _ node_custody.People = interface {
	Guess(ctx context.Context, name string, try func() (wrong bool, err error)) error
	OpenSealed(ctx context.Context, sealed string, passphrase []byte, name []byte) ([]byte, error)
	SealUnder(ctx context.Context, passphrase []byte, secret []byte, name []byte) (string, error)
}(nil)
var _ func(node_custody.People, context.Context, string, func() (wrong bool, err error)) error = node_custody.People.Guess
var _ func(node_custody.People, context.Context, string, []byte, []byte) ([]byte, error) = node_custody.People.OpenSealed
var _ func(node_custody.People, context.Context, []byte, []byte, []byte) (string, error) = node_custody.People.SealUnder

const _ = node_custody.SharesPath

var _ *node_custody.Slots
var _ node_custody.Slots = interface {
	ActivateSince(ctx context.Context, actor cluster.Actor, slot string, code []byte, entered time.Time) error
	AwaitShares() []node_acts.ShareNeed
	LeaveShared(ctx context.Context, actor cluster.Actor, slot string, custodians int, now node_slots.SharedCode, mode string, code []byte) error
	MayLeaveShared(slot string, mode string, code []byte) (generation int, err error)
	One(slot string) (node_slots.View, error)
	OpenShared(ctx context.Context, actor cluster.Actor, slot string, custodians int, codes []node_slots.SharedCode, entered time.Time) error
	SwitchShared(ctx context.Context, actor cluster.Actor, slot string, p cluster.Split, codes []node_slots.SharedCode) error
}(nil)
var _ func(node_custody.Slots, context.Context, cluster.Actor, string, []byte, time.Time) error = node_custody.Slots.ActivateSince
var _ func(node_custody.Slots) []node_acts.ShareNeed = node_custody.Slots.AwaitShares
var _ func(node_custody.Slots, context.Context, cluster.Actor, string, int, node_slots.SharedCode, string, []byte) error = node_custody.Slots.LeaveShared
var _ func(node_custody.Slots, string, string, []byte) (int, error) = node_custody.Slots.MayLeaveShared
var _ func(node_custody.Slots, string) (node_slots.View, error) = node_custody.Slots.One
var _ func(node_custody.Slots, context.Context, cluster.Actor, string, int, []node_slots.SharedCode, time.Time) error = node_custody.Slots.OpenShared
var _ func(node_custody.Slots, context.Context, cluster.Actor, string, cluster.Split, []node_slots.SharedCode) error = node_custody.Slots.SwitchShared
var _ *node_signing.Added
var _ *string = &new(node_signing.Added).By
var _ *string = &new(node_signing.Added).Certificate
var _ *cluster.EnrollmentCode = &new(node_signing.Added).Code
var _ *map[string]cluster.Contact = &new(node_signing.Added).Contacts
var _ *[]cluster.ClientCopy = &new(node_signing.Added).Copies
var _ *time.Time = &new(node_signing.Added).Created
var _ *string = &new(node_signing.Added).EnrollmentCode
var _ *[]byte = &new(node_signing.Added).Issuer
var _ *[]string = &new(node_signing.Added).Keys
var _ *cluster.Machine = &new(node_signing.Added).Machine
var _ *string = &new(node_signing.Added).Name
var _ *string = &new(node_signing.Added).NewKeys
var _ *bool = &new(node_signing.Added).PKCS11
var _ *int = &new(node_signing.Added).PerMinute
var _ *bool = &new(node_signing.Added).Replicas
var _ *[]string = &new(node_signing.Added).Rights
var _ *map[string]cluster.Signed = &new(node_signing.Added).Signed
var _ *cluster.SigningClient = &new(node_signing.Added).SigningClient
var _ *string = &new(node_signing.Added).Slot
var _ *bool = &new(node_signing.Added).Suspended
var _ *cluster.Event = &new(node_signing.Added).SuspendedBy
var _ *string = &new(node_signing.Added).Token
var _ *time.Time = &new(node_signing.Added).Until
var _ *[]string = &new(node_signing.Added).Uses
var _ *uint64 = &new(node_signing.Added).Version
var _ func(node_signing.Added) cluster.Actor = node_signing.Added.Actor
var _ func(node_signing.Added) cluster.Contact = node_signing.Added.Contact
var _ func(node_signing.Added, time.Time) []cluster.ClientCopy = node_signing.Added.CopiesInContact
var _ func(node_signing.Added) bool = node_signing.Added.Ended
var _ func(node_signing.Added) bool = node_signing.Added.Enrolled
var _ func(node_signing.Added) []string = node_signing.Added.Granted
var _ func(node_signing.Added, string) bool = node_signing.Added.May
var _ func(node_signing.Added, string) bool = node_signing.Added.SealsIn
var _ func(node_signing.Added, cluster.Held) bool = node_signing.Added.SeesType
var _ func(node_signing.Added) time.Time = node_signing.Added.Since
var _ func(node_signing.Added) cluster.Event = node_signing.Added.SuspendedAt
var _ func(node_signing.Added) cluster.Signed = node_signing.Added.Total
var _ func(node_signing.Added, time.Time) bool = node_signing.Added.UsesPrevious

const _ node_signing.ClientState = node_signing.AwaitsEnrollment
const _ node_signing.ClientState = node_signing.CertificateExpired

var _ *node_signing.Certificates
var _ node_signing.Certificates = interface {
	Status(ctx context.Context, slot string, fingerprint string) (node_issuing.Status, error)
}(nil)
var _ func(node_signing.Certificates, context.Context, string, string) (node_issuing.Status, error) = node_signing.Certificates.Status
var _ *node_signing.ClientChange
var _ *int = &new(node_signing.ClientChange).Days
var _ **[]string = &new(node_signing.ClientChange).Keys
var _ **string = &new(node_signing.ClientChange).NewKeys
var _ *int = &new(node_signing.ClientChange).PerMinute
var _ *[]string = &new(node_signing.ClientChange).Rights
var _ *string = &new(node_signing.ClientChange).Slot
var _ *[]string = &new(node_signing.ClientChange).Uses
var _ *bool = &new(node_signing.ClientChange).UsesOfKeys
var _ **uint64 = &new(node_signing.ClientChange).Version

const _ node_signing.ClientState = node_signing.ClientExpired

var _ *node_signing.ClientState
var _ = (*string)(new(node_signing.ClientState))

const _ node_signing.ClientState = node_signing.ClientSuspended
const _ node_signing.ClientState = node_signing.ClientValid

var _ func(*cluster.State, string, string, string, time.Time) []string = node_signing.ClientsLosing
var _ func(*cluster.State, string, string, time.Time) []string = node_signing.ClientsOf

const _ node_signing.ClientState = node_signing.CodeExpired

var _ *node_signing.Credential
var _ *[]byte = &new(node_signing.Credential).Certificate
var _ *string = &new(node_signing.Credential).Token
var _ func(*cluster.State, cluster.SigningClient, time.Time) string = node_signing.CredentialAdvice
var _ func(cluster.SigningClient, time.Time) string = node_signing.CredentialCommand
var _ *node_signing.DecryptRequest
var _ map[node_signing.DecryptRequest]bool
var _ *string = &new(node_signing.DecryptRequest).Ciphertext
var _ *string = &new(node_signing.DecryptRequest).Hash
var _ *string = &new(node_signing.DecryptRequest).Key
var _ *string = &new(node_signing.DecryptRequest).Label
var _ *string = &new(node_signing.DecryptRequest).MGFHash
var _ *string = &new(node_signing.DecryptRequest).Mechanism
var _ *string = &new(node_signing.DecryptRequest).Slot

const _ = node_signing.DefaultPKCS11PerMinute
const _ = node_signing.DefaultPerMinute
const _ = node_signing.ECDSA
const _ = node_signing.ECDSARaw
const _ = node_signing.Ed25519

var _ *node_signing.Error
var _ map[node_signing.Error]bool
var _ *string = &new(node_signing.Error).Code
var _ *string = &new(node_signing.Error).Message
var _ *time.Duration = &new(node_signing.Error).Retry
var _ *int = &new(node_signing.Error).Status
var _ func(*node_signing.Error) string = (*node_signing.Error).Error
var _ func(error) error = node_signing.ForAgent
var _ *node_signing.HourOfUse
var _ *int = &new(node_signing.HourOfUse).Errors
var _ *[]string = &new(node_signing.HourOfUse).Missing
var _ *int = &new(node_signing.HourOfUse).Others
var _ *int = &new(node_signing.HourOfUse).Signatures
var _ *time.Duration = &new(node_signing.HourOfUse).Slowest
var _ *time.Time = &new(node_signing.HourOfUse).Start
var _ *time.Duration = &new(node_signing.HourOfUse).Took
var _ *node_signing.Usage = &new(node_signing.HourOfUse).Usage
var _ func(node_signing.HourOfUse, node_signing.Usage) node_signing.Usage = node_signing.HourOfUse.Add
var _ func(node_signing.HourOfUse) time.Duration = node_signing.HourOfUse.Mean

const _ node_signing.ClientState = node_signing.InContact

var _ *node_signing.Key
var _ map[node_signing.Key]bool
var _ *cluster.Certs = &new(node_signing.Key).Astray
var _ *bool = &new(node_signing.Key).Born
var _ *int = &new(node_signing.Key).Certificates
var _ *cluster.Certs = &new(node_signing.Key).Certs
var _ *cluster.Certs = &new(node_signing.Key).CertsGone
var _ *time.Time = &new(node_signing.Key).CertsSince
var _ *string = &new(node_signing.Key).Class
var _ = &new(node_signing.Key).Entry
var _ *int = &new(node_signing.Key).Extra
var _ *bool = &new(node_signing.Key).Extractable
var _ *string = &new(node_signing.Key).Fingerprint
var _ *cluster.Certs = &new(node_signing.Key).FromClients
var _ *cluster.Held = &new(node_signing.Key).Held
var _ *string = &new(node_signing.Key).ID
var _ *string = &new(node_signing.Key).Label
var _ *string = &new(node_signing.Key).Obstacle
var _ *bool = &new(node_signing.Key).Protected
var _ *time.Time = &new(node_signing.Key).ProtectedSince
var _ *string = &new(node_signing.Key).Purpose
var _ *bool = &new(node_signing.Key).Sensitive
var _ *time.Time = &new(node_signing.Key).Since
var _ *string = &new(node_signing.Key).Stored
var _ *time.Time = &new(node_signing.Key).StoredSince
var _ *cluster.List[cluster.CertificateSummary] = &new(node_signing.Key).Summaries
var _ *string = &new(node_signing.Key).Traits
var _ *string = &new(node_signing.Key).Type
var _ *string = &new(node_signing.Key).Use
var _ func(node_signing.Key, cluster.Held) bool = node_signing.Key.Behind
var _ func(node_signing.Key) (int, bool) = node_signing.Key.Doubt
var _ func(node_signing.Key, string) bool = node_signing.Key.HasName
var _ func(node_signing.Key) bool = node_signing.Key.Identified
var _ func(node_signing.Key, cluster.Held) bool = node_signing.Key.LabelClashes
var _ func(node_signing.Key, cluster.Held) bool = node_signing.Key.LacksCerts
var _ func(node_signing.Key) bool = node_signing.Key.MayShareLabel
var _ func(node_signing.Key) time.Time = node_signing.Key.Touched

const _ = node_signing.MLDSA

var _ func(*cluster.State, cluster.SigningClient, cluster.Held) error = node_signing.MayUse
var _ func(*node_acts.Host, node_signing.Slots, node_signing.Certificates, node_signing.Peers) *node_signing.Signing = node_signing.New
var _ *node_signing.NewClient
var _ *[]byte = &new(node_signing.NewClient).Certificate
var _ *int = &new(node_signing.NewClient).Days
var _ *[]string = &new(node_signing.NewClient).Keys
var _ *string = &new(node_signing.NewClient).Name
var _ *string = &new(node_signing.NewClient).NewKeys
var _ *bool = &new(node_signing.NewClient).PKCS11
var _ *int = &new(node_signing.NewClient).PerMinute
var _ *bool = &new(node_signing.NewClient).Replicas
var _ *[]string = &new(node_signing.NewClient).Rights
var _ *string = &new(node_signing.NewClient).Slot
var _ *[]string = &new(node_signing.NewClient).Uses
var _ *bool = &new(node_signing.NewClient).UsesOfKeys

const _ node_signing.ClientState = node_signing.NoContact

var _ *node_signing.NodeContact
var _ map[node_signing.NodeContact]bool
var _ *cluster.Contact = &new(node_signing.NodeContact).Contact
var _ *bool = &new(node_signing.NodeContact).HasSlot
var _ *time.Time = &new(node_signing.NodeContact).LastWrongPIN
var _ *string = &new(node_signing.NodeContact).Node
var _ *bool = &new(node_signing.NodeContact).Recent
var _ *time.Time = &new(node_signing.NodeContact).Seen
var _ *time.Time = &new(node_signing.NodeContact).Used
var _ *int = &new(node_signing.NodeContact).WrongPINs
var _ func(node_signing.NodeContact, cluster.Contact) cluster.Contact = node_signing.NodeContact.Add

const _ node_signing.ClientState = node_signing.PartContact
const _ = node_signing.Path

var _ *node_signing.Peers
var _ node_signing.Peers = interface {
	Answers(node string) bool
	Post(ctx context.Context, node string, path string, question any, answer any) error
}(nil)
var _ func(node_signing.Peers, string) bool = node_signing.Peers.Answers
var _ func(node_signing.Peers, context.Context, string, string, any, any) error = node_signing.Peers.Post
var _ *node_signing.Plaintext
var _ *string = &new(node_signing.Plaintext).Key
var _ *string = &new(node_signing.Plaintext).Node
var _ *[]byte = &new(node_signing.Plaintext).Plaintext
var _ *node_signing.PublicKey
var _ *string = &new(node_signing.PublicKey).Certificates
var _ *string = &new(node_signing.PublicKey).ID
var _ *string = &new(node_signing.PublicKey).Key
var _ *string = &new(node_signing.PublicKey).Label
var _ *[]string = &new(node_signing.PublicKey).Mechanisms
var _ *string = &new(node_signing.PublicKey).PublicKey
var _ *string = &new(node_signing.PublicKey).Type

const _ = node_signing.RSAOAEP
const _ = node_signing.RSAPKCS1
const _ = node_signing.RSAPSS

var _ *node_signing.Refused
var _ map[node_signing.Refused]bool
var _ *string = &new(node_signing.Refused).Client
var _ *string = &new(node_signing.Refused).Code
var _ *node_signing.Request
var _ map[node_signing.Request]bool
var _ *string = &new(node_signing.Request).Digest
var _ *string = &new(node_signing.Request).Hash
var _ *string = &new(node_signing.Request).Key
var _ *string = &new(node_signing.Request).Mechanism
var _ *string = &new(node_signing.Request).Message
var _ *string = &new(node_signing.Request).Slot
var _ func(*cluster.State, cluster.SigningClient) []string = node_signing.RightWarnings
var _ *node_signing.Signature
var _ *string = &new(node_signing.Signature).Key
var _ *string = &new(node_signing.Signature).Node
var _ *[]byte = &new(node_signing.Signature).Signature
var _ *node_signing.Signing
var _ *func(c cluster.SigningClient, fingerprint string) (hsm.Key, bool) = &new(node_signing.Signing).Release
var _ *func(c cluster.SigningClient, fingerprint string) (hsm.Key, bool) = &new(node_signing.Signing).Temporary
var _ func(*node_signing.Signing, context.Context, cluster.Actor, node_signing.NewClient) (node_signing.Added, error) = (*node_signing.Signing).Add
var _ = (*node_signing.Signing).Admit
var _ func(*node_signing.Signing, cluster.SigningClient) []string = (*node_signing.Signing).AllWarnings
var _ func(*node_signing.Signing, context.Context, cluster.Actor, string, node_signing.ClientChange) error = (*node_signing.Signing).Change
var _ func(*node_signing.Signing, string) (cluster.SigningClient, error) = (*node_signing.Signing).Client
var _ func(*node_signing.Signing) []cluster.SigningClient = (*node_signing.Signing).Clients
var _ func(*node_signing.Signing, context.Context) = (*node_signing.Signing).CollectUsage
var _ func(*node_signing.Signing) (map[string]int, map[node_signing.Refused]int) = (*node_signing.Signing).Counts
var _ func(*node_signing.Signing, context.Context, node_signing.Credential, node_signing.DecryptRequest) (node_signing.Plaintext, error) = (*node_signing.Signing).Decrypt
var _ = (*node_signing.Signing).Handle
var _ = (*node_signing.Signing).Identify
var _ func(*node_signing.Signing) [][]byte = (*node_signing.Signing).Issuers
var _ func(*node_signing.Signing, string) []node_signing.Key = (*node_signing.Signing).Keys
var _ func(*node_signing.Signing, ...cluster.SigningClient) []node_signing.HourOfUse = (*node_signing.Signing).LastDay
var _ func(*node_signing.Signing, context.Context, cluster.Actor, string) (node_signing.Added, error) = (*node_signing.Signing).NewCode
var _ func(*node_signing.Signing, context.Context, node_signing.Credential, string) (node_signing.PublicKey, error) = (*node_signing.Signing).Public
var _ func(*node_signing.Signing, context.Context) = (*node_signing.Signing).Report
var _ func(*node_signing.Signing) = (*node_signing.Signing).ReportLast
var _ func(*node_signing.Signing, context.Context, cluster.Actor, string) error = (*node_signing.Signing).Resume
var _ func(*node_signing.Signing, context.Context, cluster.Actor, string) error = (*node_signing.Signing).Revoke
var _ func(*node_signing.Signing, string, hsm.Objects) = (*node_signing.Signing).Saw
var _ func(*node_signing.Signing, net_http.ResponseWriter, *net_http.Request) = (*node_signing.Signing).Serve
var _ func(*node_signing.Signing, net_http.ResponseWriter, *net_http.Request) = (*node_signing.Signing).ServeUsage
var _ func(*node_signing.Signing, context.Context, node_signing.Credential, node_signing.Request) (node_signing.Signature, error) = (*node_signing.Signing).Sign
var _ func(*node_signing.Signing) []node_signing.Standing = (*node_signing.Signing).Standings
var _ func(*node_signing.Signing, cluster.SigningClient) []string = (*node_signing.Signing).Warnings
var _ = node_signing.SlotClosed
var _ *node_signing.Slots
var _ node_signing.Slots = interface {
	Token(slot string) (*hsm.Token, error)
}(nil)
var _ func(node_signing.Slots, string) (*hsm.Token, error) = node_signing.Slots.Token
var _ *node_signing.Standing
var _ *string = &new(node_signing.Standing).By
var _ *string = &new(node_signing.Standing).Certificate
var _ *cluster.EnrollmentCode = &new(node_signing.Standing).Code
var _ *map[string]cluster.Contact = &new(node_signing.Standing).Contacts
var _ *[]cluster.ClientCopy = &new(node_signing.Standing).Copies
var _ *time.Time = &new(node_signing.Standing).Created
var _ *string = &new(node_signing.Standing).CredentialAdvice
var _ *[]byte = &new(node_signing.Standing).Issuer
var _ *[]string = &new(node_signing.Standing).Keys
var _ *time.Time = &new(node_signing.Standing).LastUse
var _ *cluster.Machine = &new(node_signing.Standing).Machine
var _ *string = &new(node_signing.Standing).Name
var _ *string = &new(node_signing.Standing).NewKeys
var _ *[]node_signing.NodeContact = &new(node_signing.Standing).Nodes
var _ *bool = &new(node_signing.Standing).PKCS11
var _ *int = &new(node_signing.Standing).PerMinute
var _ *bool = &new(node_signing.Standing).Replicas
var _ *[]string = &new(node_signing.Standing).Rights
var _ *map[string]cluster.Signed = &new(node_signing.Standing).Signed
var _ *cluster.SigningClient = &new(node_signing.Standing).SigningClient
var _ *string = &new(node_signing.Standing).Slot
var _ *node_signing.ClientState = &new(node_signing.Standing).State
var _ *bool = &new(node_signing.Standing).Suspended
var _ *cluster.Event = &new(node_signing.Standing).SuspendedBy
var _ *string = &new(node_signing.Standing).Token
var _ *time.Time = &new(node_signing.Standing).Until
var _ *[]string = &new(node_signing.Standing).Uses
var _ *uint64 = &new(node_signing.Standing).Version
var _ func(node_signing.Standing) cluster.Actor = node_signing.Standing.Actor
var _ func(node_signing.Standing, func(node string) bool) node_signing.Standing = node_signing.Standing.Among
var _ func(node_signing.Standing) cluster.Contact = node_signing.Standing.Contact
var _ func(node_signing.Standing, time.Time) []cluster.ClientCopy = node_signing.Standing.CopiesInContact
var _ func(node_signing.Standing) bool = node_signing.Standing.Ended
var _ func(node_signing.Standing) bool = node_signing.Standing.Enrolled
var _ func(node_signing.Standing) []string = node_signing.Standing.Granted
var _ func(node_signing.Standing, string) bool = node_signing.Standing.May
var _ func(node_signing.Standing) []string = node_signing.Standing.Reached
var _ func(node_signing.Standing, string) bool = node_signing.Standing.SealsIn
var _ func(node_signing.Standing, cluster.Held) bool = node_signing.Standing.SeesType
var _ func(node_signing.Standing) time.Time = node_signing.Standing.Since
var _ func(node_signing.Standing) cluster.Event = node_signing.Standing.SuspendedAt
var _ func(node_signing.Standing) cluster.Signed = node_signing.Standing.Total
var _ func(node_signing.Standing, time.Time) bool = node_signing.Standing.UsesPrevious
var _ func(*cluster.State, cluster.SigningClient, time.Time) node_signing.Standing = node_signing.StandingOf
var _ func(cluster.SigningClient) string = node_signing.Suspension
var _ *node_signing.Usage
var _ map[node_signing.Usage]bool
var _ *int = &new(node_signing.Usage).Errors
var _ *int = &new(node_signing.Usage).Others
var _ *int = &new(node_signing.Usage).Signatures
var _ *time.Duration = &new(node_signing.Usage).Slowest
var _ *time.Duration = &new(node_signing.Usage).Took
var _ func(node_signing.Usage, node_signing.Usage) node_signing.Usage = node_signing.Usage.Add
var _ func(node_signing.Usage) time.Duration = node_signing.Usage.Mean

const _ = node_signing.UsageHours
const _ = node_signing.UsagePath

var _ func(*cluster.State, []string) []string = node_signing.WithRights
var _ *node_escrow.Around
var _ *func() (*hsm.Token, error) = &new(node_escrow.Around).Admin
var _ *node_escrow.Identity = &new(node_escrow.Around).Identity
var _ *node_escrow.Imports = &new(node_escrow.Around).Imports
var _ **node_issuing.Issuing = &new(node_escrow.Around).Issuing
var _ *func() time.Duration = &new(node_escrow.Around).Life
var _ *node_escrow.Peers = &new(node_escrow.Around).Peers
var _ *node_issuing.Slots = &new(node_escrow.Around).Slots
var _ *node_escrow.Escrow
var _ func(*node_escrow.Escrow, context.Context, cluster.Actor, string) error = (*node_escrow.Escrow).Activate
var _ func(*node_escrow.Escrow, context.Context, cluster.Actor, node_escrow.NewMaster) (node_issuing.Created, error) = (*node_escrow.Escrow).CreateMaster
var _ func(*node_escrow.Escrow, context.Context, cluster.Actor, string) error = (*node_escrow.Escrow).Drop
var _ func(*node_escrow.Escrow, context.Context) = (*node_escrow.Escrow).Follow
var _ func(*node_escrow.Escrow, context.Context, node_acts.Act, string, *hsm.Token, hsm.Key, string) error = (*node_escrow.Escrow).Keep
var _ func(*node_escrow.Escrow, string, *node_acts.Act) error = (*node_escrow.Escrow).Prepare
var _ func(*node_escrow.Escrow, context.Context, cluster.Actor, node_escrow.Recovery) (*node_acts.Job, error) = (*node_escrow.Escrow).Recover
var _ func(*node_escrow.Escrow, context.Context, cluster.Actor, string) error = (*node_escrow.Escrow).RemoveMaster
var _ func(*node_escrow.Escrow, net_http.ResponseWriter, *net_http.Request) = (*node_escrow.Escrow).Serve
var _ func(*node_escrow.Escrow, context.Context, cluster.Actor, string, string) error = (*node_escrow.Escrow).Take
var _ func(*node_escrow.Escrow, context.Context, cluster.Actor, string) error = (*node_escrow.Escrow).UseSlot
var _ func(*node_escrow.Escrow, context.Context) = (*node_escrow.Escrow).Verify
var _ func(*cluster.State, string, string) []string = node_escrow.Holders
var _ *node_escrow.Identity
var _ node_escrow.Identity = interface {
	Sealing() (crypto_hpke.PrivateKey, error)
	Signer() (crypto.Signer, error)
}(nil)
var _ func(node_escrow.Identity) (crypto_hpke.PrivateKey, error) = node_escrow.Identity.Sealing
var _ func(node_escrow.Identity) (crypto.Signer, error) = node_escrow.Identity.Signer
var _ *node_escrow.Imports
var _ node_escrow.Imports = interface {
	Discard(s node_coverage.Staged) error
	Here(ctx context.Context, slot string) (hsm.Objects, error)
	Import(ctx context.Context, actor cluster.Actor, digest string) (*node_acts.Job, error)
	KeepFile(file []byte, auto bool) (node_coverage.Staged, error)
}(nil)
var _ func(node_escrow.Imports, node_coverage.Staged) error = node_escrow.Imports.Discard
var _ func(node_escrow.Imports, context.Context, string) (hsm.Objects, error) = node_escrow.Imports.Here
var _ func(node_escrow.Imports, context.Context, cluster.Actor, string) (*node_acts.Job, error) = node_escrow.Imports.Import
var _ func(node_escrow.Imports, []byte, bool) (node_coverage.Staged, error) = node_escrow.Imports.KeepFile
var _ *node_escrow.Key
var _ *string = &new(node_escrow.Key).By
var _ *node_coverage.EscrowCopy = &new(node_escrow.Key).Copy
var _ *string = &new(node_escrow.Key).Fingerprint
var _ *string = &new(node_escrow.Key).Label
var _ *string = &new(node_escrow.Key).Master
var _ *[]string = &new(node_escrow.Key).Nodes
var _ *string = &new(node_escrow.Key).SHA256
var _ *time.Time = &new(node_escrow.Key).Since
var _ *string = &new(node_escrow.Key).Slot
var _ *string = &new(node_escrow.Key).Source
var _ *string = &new(node_escrow.Key).Type
var _ func(*cluster.State) node_escrow.View = node_escrow.Look
var _ func(*cluster.State) []node_escrow.Master = node_escrow.Lost
var _ *node_escrow.Master
var _ *bool = &new(node_escrow.Master).Active
var _ *string = &new(node_escrow.Master).By
var _ *time.Time = &new(node_escrow.Master).Created
var _ *string = &new(node_escrow.Master).Fingerprint
var _ *int = &new(node_escrow.Master).Keys
var _ *string = &new(node_escrow.Master).Label
var _ *[]string = &new(node_escrow.Master).Nodes
var _ *string = &new(node_escrow.Master).Slot
var _ func(*node_acts.Host, node_escrow.Around) *node_escrow.Escrow = node_escrow.New
var _ *node_escrow.NewMaster
var _ map[node_escrow.NewMaster]bool
var _ *bool = &new(node_escrow.NewMaster).Active
var _ *string = &new(node_escrow.NewMaster).Label
var _ *string = &new(node_escrow.NewMaster).Slot

const _ = node_escrow.Path

var _ *node_escrow.Peers
var _ node_escrow.Peers = interface {
	Answers(node string) bool
	Post(ctx context.Context, node string, path string, question any, answer any) error
}(nil)
var _ func(node_escrow.Peers, string) bool = node_escrow.Peers.Answers
var _ func(node_escrow.Peers, context.Context, string, string, any, any) error = node_escrow.Peers.Post
var _ *node_escrow.Recovery
var _ map[node_escrow.Recovery]bool
var _ *string = &new(node_escrow.Recovery).Key
var _ *string = &new(node_escrow.Recovery).Slot
var _ *node_escrow.View
var _ *string = &new(node_escrow.View).Default
var _ *[]node_escrow.Key = &new(node_escrow.View).Keys
var _ *[]node_escrow.Master = &new(node_escrow.View).Masters
var _ func(node_escrow.View, node_escrow.Master) bool = node_escrow.View.Used

const _ = node_hsms.Admit
const _ = node_hsms.Certify
const _ = node_hsms.CheckModule
const _ = node_hsms.Custodians
const _ = node_hsms.Enable
const _ = node_hsms.EnterCode

var _ *node_hsms.HSM
var _ *bool = &new(node_hsms.HSM).Disabled
var _ *string = &new(node_hsms.HSM).Firmware
var _ *string = &new(node_hsms.HSM).Library
var _ *string = &new(node_hsms.HSM).Manufacturer
var _ *string = &new(node_hsms.HSM).Model
var _ *string = &new(node_hsms.HSM).Module
var _ **node_hsms.Next = &new(node_hsms.HSM).Next
var _ *string = &new(node_hsms.HSM).Nickname
var _ *string = &new(node_hsms.HSM).Node
var _ *bool = &new(node_hsms.HSM).Offline
var _ *string = &new(node_hsms.HSM).Problem
var _ *[]node_hsms.Token = &new(node_hsms.HSM).Tokens
var _ *time.Time = &new(node_hsms.HSM).Told
var _ *bool = &new(node_hsms.HSM).Up
var _ *string = &new(node_hsms.HSM).Version
var _ func(node_hsms.HSM) bool = node_hsms.HSM.Needs
var _ *node_hsms.HSMs
var _ func(*node_hsms.HSMs) = (*node_hsms.HSMs).Changed
var _ func(*node_hsms.HSMs, context.Context, bool) node_hsms.Overview = (*node_hsms.HSMs).List
var _ func(*node_hsms.HSMs, context.Context, cluster.Actor, bool) node_hsms.Overview = (*node_hsms.HSMs).ListFor
var _ func(*node_hsms.HSMs, context.Context, string) (node_hsms.Report, bool) = (*node_hsms.HSMs).Of
var _ func(*node_hsms.HSMs, net_http.ResponseWriter, *net_http.Request) = (*node_hsms.HSMs).Serve
var _ func(*node_hsms.HSMs, context.Context) = (*node_hsms.HSMs).Watch

const _ = node_hsms.Insert
const _ = node_hsms.Mend
const _ = node_hsms.MendCode

var _ func(*node_acts.Host, node_hsms.Others, func(ctx context.Context, now bool) []node_hsms.HSM) *node_hsms.HSMs = node_hsms.New
var _ *node_hsms.Next
var _ map[node_hsms.Next]bool
var _ *string = &new(node_hsms.Next).Do
var _ *string = &new(node_hsms.Next).Text
var _ *node_hsms.Others
var _ node_hsms.Others = interface {
	Get(ctx context.Context, node string, path string, read func(io.Reader) error) error
	Seen(node string) node_acts.Seen
}(nil)
var _ func(node_hsms.Others, context.Context, string, string, func(io.Reader) error) error = node_hsms.Others.Get
var _ func(node_hsms.Others, string) node_acts.Seen = node_hsms.Others.Seen
var _ *node_hsms.Overview
var _ *int = &new(node_hsms.Overview).Connected
var _ *[]node_hsms.HSM = &new(node_hsms.Overview).HSMs
var _ *int = &new(node_hsms.Overview).Open
var _ *int = &new(node_hsms.Overview).Slots

const _ = node_hsms.Path
const _ = node_hsms.Renew

var _ *node_hsms.Report
var _ *[]node_hsms.HSM = &new(node_hsms.Report).HSMs
var _ *string = &new(node_hsms.Report).Node
var _ *time.Time = &new(node_hsms.Report).Time

const _ = node_hsms.SelfTest
const _ = node_hsms.StartNode
const _ = node_hsms.TakeToken

var _ *node_hsms.Task
var _ map[node_hsms.Task]bool
var _ *string = &new(node_hsms.Task).Key
var _ *string = &new(node_hsms.Task).Label
var _ *bool = &new(node_hsms.Task).Renew
var _ *node_hsms.Token
var _ map[node_hsms.Token]bool
var _ *bool = &new(node_hsms.Token).Admin
var _ *bool = &new(node_hsms.Token).Connected
var _ *string = &new(node_hsms.Token).Label
var _ **node_hsms.Next = &new(node_hsms.Token).Next
var _ *bool = &new(node_hsms.Token).Open
var _ *string = &new(node_hsms.Token).Serial
var _ *string = &new(node_hsms.Token).Slot
var _ **node_hsms.Task = &new(node_hsms.Token).Task
var _ *bool = &new(node_hsms.Token).Untested
var _ = node_hsms.Token.Conceal
var _ func([]node_libraries.Listed, int) []node_libraries.Library = node_libraries.Find
var _ *node_libraries.Library
var _ *[]node_libraries.Setting = &new(node_libraries.Library).Asks
var _ *map[string]string = &new(node_libraries.Library).Env
var _ *string = &new(node_libraries.Library).ID
var _ *string = &new(node_libraries.Library).InitArgs
var _ *string = &new(node_libraries.Library).Path
var _ *string = &new(node_libraries.Library).Problem
var _ func(node_libraries.Library, map[string]string) error = node_libraries.Library.Check
var _ func(node_libraries.Library, map[string]string) (map[string]string, map[string][]byte) = node_libraries.Library.Run
var _ *node_libraries.Listed
var _ *[]string = &new(node_libraries.Listed).Ask
var _ *map[string]string = &new(node_libraries.Listed).Env
var _ *string = &new(node_libraries.Listed).InitArgs
var _ *string = &new(node_libraries.Listed).Name
var _ *string = &new(node_libraries.Listed).Path
var _ *node_libraries.Setting
var _ map[node_libraries.Setting]bool
var _ *string = &new(node_libraries.Setting).Label
var _ *string = &new(node_libraries.Setting).Name
var _ *bool = &new(node_libraries.Setting).Optional
var _ *bool = &new(node_libraries.Setting).Secret
var _ *node_modules.Around
var _ *func() []*hsm.Module = &new(node_modules.Around).All
var _ *func() = &new(node_modules.Around).Changed
var _ *[]node_modules.Entry = &new(node_modules.Around).Configured
var _ *func() map[string]node_modules.Health = &new(node_modules.Around).Health
var _ *node_modules.Identity = &new(node_modules.Around).Identity
var _ *func(name string) (*hsm.Module, error) = &new(node_modules.Around).Module
var _ **node_modules.Registry = &new(node_modules.Around).Registry
var _ *func(library string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error) = &new(node_modules.Around).SelfTest
var _ *node_modules.Slots = &new(node_modules.Around).Slots
var _ *string = &new(node_modules.Around).Version
var _ *node_modules.Changes
var _ map[node_modules.Changes]bool
var _ **bool = &new(node_modules.Changes).Disabled
var _ **string = &new(node_modules.Changes).Nickname
var _ *node_modules.Entry
var _ *string = &new(node_modules.Entry).By
var _ *bool = &new(node_modules.Entry).Configured
var _ *bool = &new(node_modules.Entry).Disabled
var _ *string = &new(node_modules.Entry).Library
var _ *string = &new(node_modules.Entry).Name
var _ *string = &new(node_modules.Entry).Nickname
var _ *string = &new(node_modules.Entry).Problem
var _ *[]string = &new(node_modules.Entry).Slots
var _ *time.Time = &new(node_modules.Entry).Time
var _ *error = &node_modules.ErrDisabled
var _ *node_modules.Health
var _ map[node_modules.Health]bool
var _ *error = &new(node_modules.Health).Err
var _ *time.Time = &new(node_modules.Health).Since
var _ *bool = &new(node_modules.Health).Up
var _ *node_modules.Identity
var _ node_modules.Identity = interface {
	IsOn(module string, serial string) bool
	Refused() error
}(nil)
var _ func(node_modules.Identity, string, string) bool = node_modules.Identity.IsOn
var _ func(node_modules.Identity) error = node_modules.Identity.Refused
var _ *node_modules.KeyLimit
var _ map[node_modules.KeyLimit]bool
var _ *bool = &new(node_modules.KeyLimit).Fixed
var _ *string = &new(node_modules.KeyLimit).Module
var _ *string = &new(node_modules.KeyLimit).Remedy
var _ *string = &new(node_modules.KeyLimit).Slot
var _ *string = &new(node_modules.KeyLimit).Way
var _ *string = &new(node_modules.KeyLimit).Why
var _ *node_modules.Modules
var _ *chan struct{} = &new(node_modules.Modules).Untested
var _ func(*node_modules.Modules, context.Context, cluster.Actor, string, node_modules.Changes) (node_modules.Entry, error) = (*node_modules.Modules).Change
var _ func(*node_modules.Modules) []node_modules.Entry = (*node_modules.Modules).Entries
var _ func(*node_modules.Modules, context.Context) = (*node_modules.Modules).Equip
var _ func(*node_modules.Modules, string) (bool, string) = (*node_modules.Modules).ForDomains
var _ func(*node_modules.Modules) []node_modules.KeyLimit = (*node_modules.Modules).KeyLimits
var _ func(*node_modules.Modules, context.Context, bool) []node_modules.View = (*node_modules.Modules).List
var _ func(*node_modules.Modules, context.Context) []node_modules.View = (*node_modules.Modules).Overview
var _ func(*node_modules.Modules, context.Context, cluster.Actor, node_modules.NewEntry) (node_modules.Entry, error) = (*node_modules.Modules).Register
var _ func(*node_modules.Modules, context.Context, cluster.Actor, string) error = (*node_modules.Modules).Reload
var _ func(*node_modules.Modules, context.Context, cluster.Actor, string) error = (*node_modules.Modules).Remove
var _ func(*node_modules.Modules, string) (node_modules.SlotTest, error) = (*node_modules.Modules).SlotTest
var _ func(*node_modules.Modules, context.Context) = (*node_modules.Modules).Test
var _ func(*node_modules.Modules, context.Context, cluster.Actor, string) (node_modules.SlotTest, error) = (*node_modules.Modules).TestSlot
var _ func(*node_modules.Modules) map[string]string = (*node_modules.Modules).Unfinished
var _ func(*node_modules.Modules) = (*node_modules.Modules).Wake
var _ func(*node_modules.Modules, context.Context, string, string) cluster.Wrapping = (*node_modules.Modules).Wrapping
var _ func(*node_acts.Host, node_modules.Around) *node_modules.Modules = node_modules.New
var _ *node_modules.NewEntry
var _ *string = &new(node_modules.NewEntry).Library
var _ *string = &new(node_modules.NewEntry).Name
var _ *string = &new(node_modules.NewEntry).Nickname
var _ *map[string]string = &new(node_modules.NewEntry).Settings
var _ *node_modules.Registry
var _ *func(name string, path string, env map[string]string, initArgs string) hsm.Config = &new(node_modules.Registry).Config
var _ *func(name string) = &new(node_modules.Registry).Drop
var _ *func() []node_libraries.Library = &new(node_modules.Registry).Installed
var _ **log_slog.Logger = &new(node_modules.Registry).Log
var _ *string = &new(node_modules.Registry).Node
var _ *func() []*hsm.Module = &new(node_modules.Registry).Running
var _ *node_modules.Sealer = &new(node_modules.Registry).Sealer
var _ *func(hsm.Config) = &new(node_modules.Registry).Start
var _ **node_store.Store = &new(node_modules.Registry).Store
var _ func(*node_modules.Registry, string) bool = (*node_modules.Registry).Disabled
var _ func(*node_modules.Registry, string) bool = (*node_modules.Registry).Runs
var _ func(*node_modules.Registry) = (*node_modules.Registry).StartAll
var _ *node_modules.Sealer
var _ node_modules.Sealer = interface {
	Open(name string, sealed []byte) ([]byte, error)
	Seal(name string, plain []byte) ([]byte, error)
}(nil)
var _ func(node_modules.Sealer, string, []byte) ([]byte, error) = node_modules.Sealer.Open
var _ func(node_modules.Sealer, string, []byte) ([]byte, error) = node_modules.Sealer.Seal
var _ *node_modules.SlotTest
var _ *[]hsm.Ability = &new(node_modules.SlotTest).Abilities
var _ *[]node_modules.KeyLimit = &new(node_modules.SlotTest).Limits
var _ *string = &new(node_modules.SlotTest).Module
var _ *string = &new(node_modules.SlotTest).Node
var _ *string = &new(node_modules.SlotTest).Slot
var _ *time.Time = &new(node_modules.SlotTest).Tested
var _ *node_modules.Slots
var _ node_modules.Slots = interface {
	Here() []node_slots.View
	KeepsCodesOf(module string) bool
	Know(module string)
	ModuleChanged(module string, e hsm.Event)
	Nudge()
	One(slot string) (node_slots.View, error)
	Reattest(module string)
	Token(slot string) (*hsm.Token, error)
}(nil)
var _ func(node_modules.Slots) []node_slots.View = node_modules.Slots.Here
var _ func(node_modules.Slots, string) bool = node_modules.Slots.KeepsCodesOf
var _ func(node_modules.Slots, string) = node_modules.Slots.Know
var _ func(node_modules.Slots, string, hsm.Event) = node_modules.Slots.ModuleChanged
var _ func(node_modules.Slots) = node_modules.Slots.Nudge
var _ func(node_modules.Slots, string) (node_slots.View, error) = node_modules.Slots.One
var _ func(node_modules.Slots, string) = node_modules.Slots.Reattest
var _ func(node_modules.Slots, string) (*hsm.Token, error) = node_modules.Slots.Token
var _ *node_modules.TokenView
var _ map[node_modules.TokenView]bool
var _ *bool = &new(node_modules.TokenView).CodeCountLow
var _ *bool = &new(node_modules.TokenView).CodeFinalTry
var _ *bool = &new(node_modules.TokenView).CodeLocked
var _ *bool = &new(node_modules.TokenView).CodeSet
var _ *bool = &new(node_modules.TokenView).CodeToChange
var _ *string = &new(node_modules.TokenView).Evidence
var _ *string = &new(node_modules.TokenView).Firmware
var _ *string = &new(node_modules.TokenView).Hardware
var _ *bool = &new(node_modules.TokenView).Initialized
var _ *string = &new(node_modules.TokenView).Label
var _ *bool = &new(node_modules.TokenView).LoggedIn
var _ *string = &new(node_modules.TokenView).Manufacturer
var _ *int = &new(node_modules.TokenView).MaxCode
var _ *int = &new(node_modules.TokenView).MinCode
var _ *string = &new(node_modules.TokenView).Model
var _ *string = &new(node_modules.TokenView).Number
var _ *string = &new(node_modules.TokenView).Problem
var _ *cluster.List[string] = &new(node_modules.TokenView).Same
var _ *string = &new(node_modules.TokenView).Serial
var _ *string = &new(node_modules.TokenView).Slot
var _ *uint = &new(node_modules.TokenView).SlotID
var _ *hsm.TokenInfo = &new(node_modules.TokenView).TokenInfo
var _ *bool = &new(node_modules.TokenView).Twin
var _ *string = &new(node_modules.TokenView).Use

const _ = node_modules.UseAdmin
const _ = node_modules.UseFree
const _ = node_modules.UseNone
const _ = node_modules.UseSlot

var _ *node_modules.View
var _ *[]hsm.Ability = &new(node_modules.View).Abilities
var _ *hsm.Info = &new(node_modules.View).Info
var _ *string = &new(node_modules.View).Name
var _ *int = &new(node_modules.View).PID
var _ *string = &new(node_modules.View).Path
var _ *string = &new(node_modules.View).Problem
var _ *time.Time = &new(node_modules.View).Since
var _ *time.Time = &new(node_modules.View).Tested
var _ *[]node_modules.TokenView = &new(node_modules.View).Tokens
var _ *bool = &new(node_modules.View).Up
var _ = node_modules.View.Conceal
var _ *node_recovery.Around
var _ *func() string = &new(node_recovery.Around).Doubt
var _ *func() bool = &new(node_recovery.Around).HoldsOwner
var _ *func() = &new(node_recovery.Around).Reconnect
var _ *func(node string) node_acts.Seen = &new(node_recovery.Around).Seen
var _ *node_recovery.Divergence
var _ func(*node_recovery.Divergence, net_http.ResponseWriter, *net_http.Request) = (*node_recovery.Divergence).ServeKeys
var _ func(*node_recovery.Divergence, context.Context, cluster.Actor) (*node_recovery.Split, error) = (*node_recovery.Divergence).Split
var _ *error = &node_recovery.ErrSentence

const _ = node_recovery.KeysPath

var _ *node_recovery.LostKey
var _ *cluster.Held = &new(node_recovery.LostKey).Key
var _ *string = &new(node_recovery.LostKey).Mode
var _ *[]string = &new(node_recovery.LostKey).Nodes
var _ *string = &new(node_recovery.LostKey).Slot
var _ func(*node_acts.Host, node_recovery.Around) *node_recovery.Recovery = node_recovery.New
var _ func(*node_acts.Host, node_recovery.Peers, func(context.Context, string) (uint64, error)) *node_recovery.Divergence = node_recovery.NewDivergence
var _ *node_recovery.Peers
var _ node_recovery.Peers = interface {
	Get(ctx context.Context, node string, path string, read func(io.Reader) error) error
	Seen(node string) node_acts.Seen
}(nil)
var _ func(node_recovery.Peers, context.Context, string, string, func(io.Reader) error) error = node_recovery.Peers.Get
var _ func(node_recovery.Peers, string) node_acts.Seen = node_recovery.Peers.Seen
var _ *node_recovery.Recovery
var _ func(*node_recovery.Recovery, cluster.Actor) error = (*node_recovery.Recovery).Agree
var _ func(*node_recovery.Recovery, cluster.Actor, string, bool) (cluster.Forced, error) = (*node_recovery.Recovery).Force
var _ func(*node_recovery.Recovery, cluster.Actor) (node_recovery.Remains, error) = (*node_recovery.Recovery).Remains
var _ *node_recovery.Remains
var _ *int = &new(node_recovery.Remains).Acts
var _ *[]string = &new(node_recovery.Remains).Agreed
var _ *int = &new(node_recovery.Remains).Approvals
var _ *time.Time = &new(node_recovery.Remains).Changed
var _ *string = &new(node_recovery.Remains).Doubt
var _ *string = &new(node_recovery.Remains).Further
var _ *int = &new(node_recovery.Remains).Has
var _ *[]node_recovery.LostKey = &new(node_recovery.Remains).Lost
var _ *bool = &new(node_recovery.Remains).Majority
var _ *int = &new(node_recovery.Remains).Needs
var _ *string = &new(node_recovery.Remains).Node
var _ *[]node_recovery.RemainsNode = &new(node_recovery.Remains).Nodes
var _ *string = &new(node_recovery.Remains).Obstacle
var _ *bool = &new(node_recovery.Remains).Owner
var _ *int = &new(node_recovery.Remains).Packages
var _ *string = &new(node_recovery.Remains).Role
var _ *string = &new(node_recovery.Remains).Sentence
var _ *node_recovery.RemainsNode
var _ map[node_recovery.RemainsNode]bool
var _ *int = &new(node_recovery.RemainsNode).Alone
var _ *bool = &new(node_recovery.RemainsNode).Answers
var _ *string = &new(node_recovery.RemainsNode).Cause
var _ *bool = &new(node_recovery.RemainsNode).Diverged
var _ *int = &new(node_recovery.RemainsNode).Keys
var _ *time.Time = &new(node_recovery.RemainsNode).Last
var _ *bool = &new(node_recovery.RemainsNode).More
var _ *string = &new(node_recovery.RemainsNode).Name
var _ *cluster.Reach = &new(node_recovery.RemainsNode).Reach
var _ *bool = &new(node_recovery.RemainsNode).Voter
var _ *node_recovery.Split
var _ *[]cluster.Entry = &new(node_recovery.Split).Changes
var _ *uint64 = &new(node_recovery.Split).Common
var _ *[]node_recovery.LostKey = &new(node_recovery.Split).Keys
var _ *int = &new(node_recovery.Split).More
var _ *string = &new(node_recovery.Split).Node
var _ *[]string = &new(node_recovery.Split).Others
var _ *[]string = &new(node_recovery.Split).Side
var _ *time.Time = &new(node_recovery.Split).Since
var _ func() []string = node_settings.Keys
var _ *node_settings.Lease
var _ map[node_settings.Lease]bool
var _ *cluster.Actor = &new(node_settings.Lease).Holder
var _ *string = &new(node_settings.Lease).ID
var _ *string = &new(node_settings.Lease).Node
var _ *time.Time = &new(node_settings.Lease).Since
var _ *string = &new(node_settings.Lease).TakenFrom
var _ *time.Time = &new(node_settings.Lease).Until
var _ *bool = &new(node_settings.Lease).Yours
var _ func(*node_acts.Host, time.Duration) *node_settings.Settings = node_settings.New
var _ func(*cluster.Settings, string, string) error = node_settings.Put
var _ *node_settings.Settings
var _ map[node_settings.Settings]bool
var _ func(*node_settings.Settings, context.Context, cluster.Actor, map[string]string, bool) error = (*node_settings.Settings).Change
var _ func(*node_settings.Settings) time.Duration = (*node_settings.Settings).ClockLimit
var _ func(*node_settings.Settings, context.Context, cluster.Actor, string) error = (*node_settings.Settings).Extend
var _ func(*node_settings.Settings) string = (*node_settings.Settings).Notice
var _ func(*node_settings.Settings) time.Duration = (*node_settings.Settings).PackageLife
var _ func(*node_settings.Settings, context.Context, cluster.Actor, string) error = (*node_settings.Settings).Release
var _ func(*node_settings.Settings, context.Context, cluster.Actor, string, uint64, cluster.Settings) error = (*node_settings.Settings).Save
var _ func(*node_settings.Settings) time.Duration = (*node_settings.Settings).SessionIdle
var _ func(*node_settings.Settings, context.Context, cluster.Actor) error = (*node_settings.Settings).Take
var _ func(*node_settings.Settings, context.Context, cluster.Actor, string) error = (*node_settings.Settings).TakeOver
var _ func(*node_settings.Settings, cluster.Actor) node_settings.View = (*node_settings.Settings).View
var _ func(*node_settings.Settings, map[string]string) (cluster.Settings, error) = (*node_settings.Settings).With
var _ *node_settings.Value
var _ map[node_settings.Value]bool
var _ *string = &new(node_settings.Value).Key
var _ *bool = &new(node_settings.Value).Set
var _ *string = &new(node_settings.Value).Source
var _ *time.Duration = &new(node_settings.Value).Time
var _ *string = &new(node_settings.Value).Unit
var _ *string = &new(node_settings.Value).Value
var _ *node_settings.View
var _ *string = &new(node_settings.View).By
var _ *time.Time = &new(node_settings.View).Changed
var _ **node_settings.Lease = &new(node_settings.View).Lease
var _ *[]node_settings.Value = &new(node_settings.View).Settings
var _ *uint64 = &new(node_settings.View).Version
var _ func(error) bool = node.AboutID
var _ *node_people.Accounts = new(node.Accounts)

const _ = node.ActionConflict
const _ = node.ActionImport
const _ = node.ActionRefuse
const _ = node.ActionSkip

var _ *node_custody.Activation = new(node.Activation)
var _ *node.Agreement
var _ *bool = &new(node.Agreement).Agree
var _ *[]node.StateOf = &new(node.Agreement).Nodes
var _ **node_recovery.Split = &new(node.Agreement).Split

const _ time.Duration = node.AlertWindow

var _ *node_coverage.AppForecast = new(node.AppForecast)
var _ func(*cluster.State, string, string) string = node.AppWaits
var _ *node_approvals.View = new(node.ApprovalView)
var _ *node_approvals.Approvals = new(node.Approvals)
var _ *node_apps.Apps = new(node.Apps)
var _ *node_audit.Signatures = new(node.AuditSignatures)
var _ *node_audit.AuditSigned = new(node.AuditSigned)
var _ *node_audit.Signer = new(node.AuditSigner)
var _ *node_audit.AuditStatus = new(node.AuditStatus)
var _ *node_audit.Verdict = new(node.AuditVerdict)
var _ *node_people.Ceremony = new(node.Ceremony)

const _ identity.State = node.CertExpired
const _ identity.State = node.CertExpiring
const _ identity.State = node.CertForeign
const _ identity.State = node.CertNone
const _ identity.State = node.CertNotYet

var _ *identity.State = new(node.CertState)

const _ identity.State = node.CertValid

var _ *node.Certificate
var _ map[node.Certificate]bool
var _ *string = &new(node.Certificate).Fingerprint
var _ *cluster.List[string] = &new(node.Certificate).Hosts
var _ *string = &new(node.Certificate).Issuer
var _ *time.Time = &new(node.Certificate).NotAfter
var _ *time.Time = &new(node.Certificate).NotBefore
var _ *string = &new(node.Certificate).Problem
var _ *node.CertState = &new(node.Certificate).State
var _ *string = &new(node.Certificate).Subject

const _ time.Duration = node.CertificateWarning

var _ *node.Certified
var _ map[node.Certified]bool
var _ **crypto_x509.Certificate = &new(node.Certified).Identity
var _ **crypto_x509.Certificate = &new(node.Certified).Owner

const _ = node.Changed

var _ func([]byte) error = node.CheckCode
var _ func(string, string) error = node.CheckPasskeyDomain
var _ func([]byte) error = node.CheckPassphrase
var _ func(string) error = node.CheckPassword
var _ *node_keysync.Choice = new(node.Choice)
var _ *node_acts.Clock = new(node.Clock)

const _ time.Duration = node.ClockLimit

var _ *node_apps.CodeFile = new(node.CodeFile)
var _ *node_custody.CodeFor = new(node.CodeFor)
var _ *node.Config
var _ *string = &new(node.Config).AdminModule
var _ = &new(node.Config).Allowed
var _ *node_audit.Retention = &new(node.Config).Audit
var _ *time.Duration = &new(node.Config).BackupQuiet
var _ *[]node_backups.Target = &new(node.Config).Backups
var _ = &new(node.Config).Cards
var _ *string = &new(node.Config).ClientAddress
var _ *time.Duration = &new(node.Config).ClockLimit
var _ *string = &new(node.Config).CodesDir
var _ *[]string = &new(node.Config).Command
var _ *string = &new(node.Config).Dir
var _ *func(step string) = &new(node.Config).Fault
var _ *time.Duration = &new(node.Config).Heartbeat
var _ *[]node_apps.KubernetesConfig = &new(node.Config).Kubernetes
var _ *[]node_libraries.Listed = &new(node.Config).Libraries
var _ *int = &new(node.Config).LibraryOwner
var _ **log_slog.Logger = &new(node.Config).Log
var _ *[]node.ModuleConfig = &new(node.Config).Modules
var _ *string = &new(node.Config).Name
var _ = &new(node.Config).Notify
var _ *func() time.Time = &new(node.Config).Now
var _ *string = &new(node.Config).PasskeyDomain
var _ *string = &new(node.Config).PeerAddress
var _ *string = &new(node.Config).PeerListen
var _ *int = &new(node.Config).Protocol
var _ *bool = &new(node.Config).RefuseForwarded
var _ *string = &new(node.Config).RestartDir
var _ *node_nodekey.SealConfig = &new(node.Config).Seal
var _ *func(library string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error) = &new(node.Config).SelfTest
var _ *time.Duration = &new(node.Config).Silence
var _ *time.Duration = &new(node.Config).SnapshotEvery
var _ *string = &new(node.Config).Swappable
var _ *node_audit.SyslogConfig = &new(node.Config).Syslog
var _ *[]string = &new(node.Config).Units
var _ *string = &new(node.Config).Version
var _ *bool = &new(node.Config).WeakHashes
var _ *string = &new(node.Config).WebURL
var _ *[]node_apps.WebhookConfig = &new(node.Config).Webhooks
var _ *func(place string, write func() error) error = &new(node.Config).Write
var _ *node_custody.Custody = new(node.Custody)
var _ func(*cluster.State) []node.HeldCode = node.CustodyMap
var _ *node_keysync.DataObject = new(node.DataObject)
var _ *node_keysync.Decided = new(node.Decided)

const _ = node.DefaultFacility
const _ node_coverage.Presence = node.Differs

var _ func(string) string = node.EndedRemedy
var _ *node_people.Enrolment = new(node.Enrolment)
var _ *node.Entrance
var _ func(*node.Entrance) *node_restore.Upload = (*node.Entrance).Backup
var _ func(*node.Entrance) (*crypto_tls.Certificate, error) = (*node.Entrance).Certificate
var _ func(*node.Entrance, string) error = (*node.Entrance).CheckCode
var _ func(*node.Entrance) (string, error) = (*node.Entrance).Fingerprint
var _ func(*node.Entrance, string, string, string) error = (*node.Entrance).Found
var _ func(*node.Entrance, string, string, string, node.Certified) error = (*node.Entrance).FoundUnder
var _ func(*node.Entrance, string, string, string, *node.Certified) error = (*node.Entrance).Join
var _ func(*node.Entrance, context.Context, string) (string, error) = (*node.Entrance).Look
var _ func(*node.Entrance) (string, error) = (*node.Entrance).NewCode
var _ func(*node.Entrance) node.Entry = (*node.Entrance).Now
var _ func(*node.Entrance, context.Context, []node_restore.Credentials) error = (*node.Entrance).Restore
var _ *node.Entry
var _ map[node.Entry]bool
var _ *string = &new(node.Entry).Account
var _ *error = &new(node.Entry).Err
var _ *bool = &new(node.Entry).Founding
var _ *bool = &new(node.Entry).Restoring
var _ *bool = &new(node.Entry).Running
var _ *cluster.NodeStatus = &new(node.Entry).Stage
var _ *error = &node.ErrCode
var _ *error = &node.ErrCrowd
var _ *error = &node.ErrFirstCode
var _ *error = &node.ErrLogin
var _ *error = &node.ErrNotMember
var _ *error = &node.ErrOtherIdentity
var _ *error = &node.ErrSealed
var _ *error = &node.ErrSentence
var _ *error = &node.ErrTooLate
var _ *node_keysync.FileVerdict = new(node.FileVerdict)

const _ = node.ForLeaving
const _ = node.ForOpening
const _ = node.ForReplacing
const _ = node.ForSwitching

var _ *node_coverage.Forecast = new(node.Forecast)
var _ *node_keysync.ForeseenWay = new(node.ForeseenWay)
var _ *node_keysync.Foresight = new(node.Foresight)
var _ *node.Founded
var _ map[node.Founded]bool
var _ *string = &new(node.Founded).Cluster
var _ *string = &new(node.Founded).Code
var _ *string = &new(node.Founded).Fingerprint
var _ *string = &new(node.Founded).Node
var _ *string = &new(node.Founded).WebURL
var _ *node_acts.Health = new(node.Health)
var _ *node_custody.HeldCode = new(node.HeldCode)
var _ *node.Identities
var _ *[]string = &new(node.Identities).Awaited
var _ *string = &new(node.Identities).Cluster
var _ *[]node_coverage.TrustEdge = &new(node.Identities).Edges
var _ **node.Certificate = &new(node.Identities).Next
var _ *[]node.NodeIdentity = &new(node.Identities).Nodes
var _ *node.Certificate = &new(node.Identities).Owner
var _ *node.Identity
var _ func(*node.Identity) time.Time = (*node.Identity).Begins
var _ func(*node.Identity) (*crypto_tls.Certificate, error) = (*node.Identity).Certificate
var _ func(*node.Identity) string = (*node.Identity).ClusterName
var _ func(*node.Identity) bool = (*node.Identity).HoldsOwner
var _ func(*node.Identity, string, string) bool = (*node.Identity).IsOn
var _ func(*node.Identity) []byte = (*node.Identity).NodeCertificate
var _ func(*node.Identity) bool = (*node.Identity).Open
var _ func(*node.Identity) *crypto_x509.Certificate = (*node.Identity).Owner
var _ func(*node.Identity) []*crypto_x509.Certificate = (*node.Identity).Owners
var _ func(*node.Identity, *cluster.State) []*crypto_x509.Certificate = (*node.Identity).OwnersEver
var _ func(*node.Identity) error = (*node.Identity).Refused
var _ func(*node.Identity, *cluster.State, crypto.Signer) (string, error) = (*node.Identity).Registered
var _ func(*node.Identity) (crypto_hpke.PrivateKey, error) = (*node.Identity).Sealing
var _ func(*node.Identity) (crypto.Signer, error) = (*node.Identity).Signer
var _ func(*node.Identity) error = (*node.Identity).Trouble
var _ *node_acts.ImportReport = new(node.ImportReport)
var _ *node_keysync.Inspection = new(node.Inspection)
var _ *node.Invitation
var _ map[node.Invitation]bool
var _ *string = &new(node.Invitation).Address
var _ *bool = &new(node.Invitation).Certified
var _ *string = &new(node.Invitation).Code
var _ *time.Time = &new(node.Invitation).Expires
var _ *string = &new(node.Invitation).Fingerprint
var _ *string = &new(node.Invitation).Node
var _ *int = &new(node.Invitation).Seconds
var _ func(node.Invitation) string = node.Invitation.Command
var _ func(node.Invitation) string = node.Invitation.Text
var _ func(*bufio.Reader) bool = node.IsReceipt
var _ func(error) bool = node.IsRefusal
var _ *node_acts.Job = new(node.Job)

const _ = node.JobDone
const _ = node.JobFailed

var _ *node_acts.JobLine = new(node.JobLine)

const _ = node.JobRunning

var _ *node_acts.Jobs = new(node.Jobs)
var _ *node_coverage.KeyCert = new(node.KeyCert)
var _ *node_coverage.KeyConflict = new(node.KeyConflict)
var _ *node_coverage.KeyCopy = new(node.KeyCopy)
var _ *node_coverage.KeyCoverage = new(node.KeyCoverage)
var _ *node_coverage.KeyDetails = new(node.KeyDetails)
var _ *node_coverage.KeyName = new(node.KeyName)
var _ *node_inventory.Keys = new(node.Keys)
var _ *node_apps.KubernetesConfig = new(node.KubernetesConfig)
var _ *node_coverage.Lack = new(node.Lack)
var _ *node_settings.Lease = new(node.LeaseView)
var _ *node.LeftBehind
var _ map[node.LeftBehind]bool
var _ *string = &new(node.LeftBehind).By
var _ *string = &new(node.LeftBehind).Node
var _ *time.Time = &new(node.LeftBehind).Time

const _ node_coverage.Presence = node.LeftOut

var _ *node_people.Login = new(node.Login)

const _ time.Duration = node.LoginTime

var _ *node_coverage.Losses = new(node.Losses)
var _ *node_coverage.LossesSlot = new(node.LossesSlot)
var _ *node_recovery.LostKey = new(node.LostKey)

const _ = node.MaxCertificate

var _ *node.Member
var _ map[node.Member]bool
var _ **node_people.Accounts = &new(node.Member).Accounts
var _ **node_approvals.Approvals = &new(node.Member).Approvals
var _ **node_apps.Apps = &new(node.Member).Apps
var _ **node_audit.Archive = &new(node.Member).Archive
var _ **node_backups.Backups = &new(node.Member).Backups
var _ *node_issuing.CRLs = &new(node.Member).CRLs
var _ = &new(node.Member).Cards
var _ *node_acts.Replica = &new(node.Member).Cluster
var _ **node_custody.Custody = &new(node.Member).Custody
var _ **node_recovery.Divergence = &new(node.Member).Divergence
var _ = &new(node.Member).Domains
var _ **node_escrow.Escrow = &new(node.Member).Escrow
var _ = &new(node.Member).Forward
var _ **node_hsms.HSMs = &new(node.Member).HSMs
var _ **node.Identity = &new(node.Member).Identity
var _ **node_issuing.Issuing = &new(node.Member).Issuing
var _ **node_acts.Jobs = &new(node.Member).Jobs
var _ **node_inventory.Keys = &new(node.Member).Keys
var _ **node_modules.Modules = &new(node.Member).Modules
var _ = &new(node.Member).Outbound
var _ **node_people.Passkeys = &new(node.Member).Passkeys
var _ **node.Peers = &new(node.Member).Peers
var _ = &new(node.Member).Readers
var _ **node_recovery.Recovery = &new(node.Member).Recovery
var _ = &new(node.Member).Remote
var _ **node_restore.Restores = &new(node.Member).Restores
var _ **node_settings.Settings = &new(node.Member).Settings
var _ **node_signing.Signing = &new(node.Member).Signing
var _ **node_slots.Slots = &new(node.Member).Slots
var _ **node_keysync.Sync = &new(node.Member).Sync
var _ **node_audit.Syslog = &new(node.Member).Syslog
var _ **node_audit.Trail = &new(node.Member).Trail
var _ **node.Trust = &new(node.Member).Trust
var _ func(*node.Member) *node.LeftBehind = (*node.Member).Apart
var _ func(*node.Member, context.Context) bool = (*node.Member).CatchUp
var _ func(*node.Member, string) ([]byte, error) = (*node.Member).Chain
var _ func(*node.Member, context.Context, cluster.Actor, string, bool) (node_backups.Unsaved, error) = (*node.Member).Deactivate
var _ func(*node.Member, context.Context, cluster.Actor, string) error = (*node.Member).DeclareStolen
var _ func(*node.Member, context.Context, cluster.Actor, []byte) error = (*node.Member).EnterAdminCode
var _ func(*node.Member) map[string]string = (*node.Member).FailingOrders
var _ func(*node.Member) (string, error) = (*node.Member).Fingerprint
var _ func(*node.Member, cluster.Actor) *node.Member = (*node.Member).For
var _ func(*node.Member) []node_coverage.Forecast = (*node.Member).Forecasts
var _ func(*node.Member) node.Identities = (*node.Member).Identities
var _ func(*node.Member, string, string) (*crypto_ecdsa.PublicKey, error) = (*node.Member).IdentityKey
var _ func(*node.Member) (*crypto_x509.CertificateRequest, error) = (*node.Member).IdentityRequest
var _ func(*node.Member, context.Context, cluster.Actor, string, time.Duration) (node.Invitation, error) = (*node.Member).Invite
var _ func(*node.Member) error = (*node.Member).Leave
var _ func(*node.Member) *node.LeftBehind = (*node.Member).Left
var _ func(*node.Member, string) (node_coverage.Losses, error) = (*node.Member).Losses
var _ func(*node.Member) string = (*node.Member).Name
var _ func(*node.Member, context.Context, cluster.Actor) (*crypto_x509.CertificateRequest, error) = (*node.Member).NewKeyRequest
var _ func(*node.Member) *node.Node = (*node.Member).Node
var _ func(*node.Member) []node_acts.Overdue = (*node.Member).Overdue
var _ func(*node.Member, context.Context) []node_modules.View = (*node.Member).Overview
var _ func(*node.Member) []byte = (*node.Member).OwnerPEM
var _ func(*node.Member) []string = (*node.Member).Pending
var _ = (*node.Member).ProposeSlot
var _ func(*node.Member, context.Context, cluster.Actor, string, []byte) error = (*node.Member).Protect
var _ = (*node.Member).RecoverySheet
var _ func(*node.Member, context.Context, cluster.Actor) (node.Rejoined, error) = (*node.Member).Rejoin
var _ func(*node.Member) ([]string, bool) = (*node.Member).Rejoining
var _ func(*node.Member, context.Context, cluster.Actor, string) error = (*node.Member).Reload
var _ func(*node.Member, context.Context, cluster.Actor, string, bool) error = (*node.Member).Remove
var _ func(*node.Member) time.Time = (*node.Member).Removed
var _ func(*node.Member, context.Context, cluster.Actor, *crypto_x509.Certificate) error = (*node.Member).RenewIdentity
var _ func(*node.Member, context.Context, cluster.Actor, string, bool, time.Duration) (node.Invitation, error) = (*node.Member).Replace
var _ func(*node.Member, context.Context, cluster.Actor, *crypto_x509.Certificate) error = (*node.Member).ReplaceIdentityKey
var _ func(*node.Member, context.Context, cluster.Actor, *crypto_x509.Certificate) error = (*node.Member).ReplaceOwner
var _ func(*node.Member, context.Context, cluster.Actor, string, bool) error = (*node.Member).SetVote
var _ func(*node.Member, context.Context, cluster.Actor, string, string) error = (*node.Member).SettleStolen
var _ func(*node.Member) *cluster.State = (*node.Member).State
var _ func(*node.Member, context.Context, cluster.Actor) error = (*node.Member).Stay
var _ func(*node.Member) error = (*node.Member).StillMember
var _ = (*node.Member).TestNotifications
var _ func(*node.Member, string) (node_coverage.Theft, error) = (*node.Member).Theft
var _ func(*node.Member) []node_coverage.Theft = (*node.Member).Thefts
var _ func(*node.Member, context.Context, string) node_backups.Unsaved = (*node.Member).Unsaved
var _ func(*node.Member, context.Context, cluster.Actor, string) error = (*node.Member).Withdraw

const _ = node.MinCode
const _ = node.MinPassphrase
const _ = node.MinPassword
const _ node_coverage.Presence = node.Missing

var _ *node.ModuleConfig
var _ *map[string]string = &new(node.ModuleConfig).Env
var _ *string = &new(node.ModuleConfig).InitArgs
var _ *string = &new(node.ModuleConfig).Name
var _ *string = &new(node.ModuleConfig).Path
var _ *node_modules.Health = new(node.ModuleHealth)
var _ *node_modules.View = new(node.ModuleView)
var _ *node_custody.NewCustody = new(node.NewCustody)
var _ func(*cluster.State, string, node.Surroundings) node.Forecast = node.NewForecast
var _ *node_inventory.NewNames = new(node.NewNames)
var _ *node_people.NewPerson = new(node.NewPerson)
var _ *node_slots.NewSlot = new(node.NewSlot)
var _ *node.Node
var _ func(*node.Node) string = (*node.Node).AdminModule
var _ func(*node.Node, context.Context, cluster.Actor, []string, func() error) error = (*node.Node).ChangeSettings
var _ func(*node.Node) = (*node.Node).Close
var _ func(*node.Node) *node.Entrance = (*node.Node).Entrance
var _ func(*node.Node, context.Context, cluster.Actor, string) (node.Founded, error) = (*node.Node).Found
var _ func(*node.Node, context.Context, cluster.Actor, string, node.Certified) (node.Founded, error) = (*node.Node).FoundUnder
var _ func(*node.Node, context.Context, string, string, string) (*node.Member, error) = (*node.Node).Join
var _ func(*node.Node, context.Context, string, string, string, node.Certified) (*node.Member, error) = (*node.Node).JoinUnder
var _ func(*node.Node, cluster.Notices) error = (*node.Node).KeepNotices
var _ func(*node.Node, node_people.SessionKeeper) = (*node.Node).KeepSessions
var _ func(*node.Node) (cluster.Notices, error) = (*node.Node).KeptNotices
var _ func(*node.Node) node.Reloaded = (*node.Node).LastReload
var _ func(*node.Node) []node_libraries.Library = (*node.Node).Libraries
var _ func(*node.Node) (*node.Member, error) = (*node.Node).Member
var _ func(*node.Node) map[string]node_modules.Health = (*node.Node).ModuleHealth
var _ func(*node.Node) []string = (*node.Node).Modules
var _ func(*node.Node) string = (*node.Node).Name
var _ = (*node.Node).NotifyTiming
var _ func(*node.Node) string = (*node.Node).PeerAddress
var _ func(*node.Node, node.Config) = (*node.Node).Reconfigure
var _ = (*node.Node).Reporter
var _ func(*node.Node, context.Context) (*crypto_x509.CertificateRequest, error) = (*node.Node).Request
var _ func(*node.Node) node.RestartTargets = (*node.Node).RestartTargets
var _ func(*node.Node, context.Context, cluster.Actor, []byte, []node_restore.Credentials) error = (*node.Node).Restore
var _ = (*node.Node).RestoreFlow
var _ func(*node.Node) node_nodekey.SealConfig = (*node.Node).SealConfig
var _ func(*node.Node) node_nodekey.Sealing = (*node.Node).Sealing
var _ func(*node.Node, net_http.Handler) = (*node.Node).ServeForwarded
var _ func(*node.Node, net_http.Handler) = (*node.Node).ServeForwardedCalls
var _ func(*node.Node, func(*node.Member) *node_acts.Findings) = (*node.Node).SetFindings
var _ func(*node.Node, node.Reloaded) = (*node.Node).SetLastReload
var _ = (*node.Node).SetReporter
var _ func(*node.Node) (string, bool) = (*node.Node).StoredCluster
var _ func(*node.Node) string = (*node.Node).Swappable
var _ func(*node.Node, context.Context, string, []byte) error = (*node.Node).TakeAdmin
var _ func(*node.Node, context.Context, []byte) error = (*node.Node).Unseal
var _ func(*node.Node, context.Context, []byte, cluster.Actor) error = (*node.Node).UnsealBy
var _ func(*node.Node) <-chan struct{} = (*node.Node).Unsealed
var _ func(*node.Node) time.Duration = (*node.Node).Uptime
var _ func(*node.Node) string = (*node.Node).Version
var _ func(*node.Node) string = (*node.Node).WebURL
var _ *node.NodeIdentity
var _ *bool = &new(node.NodeIdentity).Asked
var _ *node.Certificate = &new(node.NodeIdentity).Certificate
var _ *bool = &new(node.NodeIdentity).Changing
var _ *bool = &new(node.NodeIdentity).HoldsOwner
var _ *string = &new(node.NodeIdentity).Key
var _ *string = &new(node.NodeIdentity).Node
var _ *string = &new(node.NodeIdentity).Serial
var _ *[]string = &new(node.NodeIdentity).TrustedBy
var _ *[]string = &new(node.NodeIdentity).Trusts

const _ node_coverage.Presence = node.NotExtractable
const _ = node.NotOpened

var _ func(context.Context, node.Config) (*node.Node, error) = node.Open

const _ = node.Opened

var _ *node_acts.Opening = new(node.Opening)

const _ node_coverage.PackageState = node.PackageExpired
const _ node_coverage.PackageState = node.PackageFailed

var _ *node_coverage.PackageFilter = new(node.PackageFilter)

const _ node_coverage.PackageState = node.PackageGone
const _ node_coverage.PackageState = node.PackageImported

var _ *node_coverage.PackageOn = new(node.PackageOn)

const _ node_coverage.PackageState = node.PackageRefused

var _ *node_coverage.PackageState = new(node.PackageState)
var _ func() []node.PackageState = node.PackageStates
var _ *node_coverage.PackageView = new(node.PackageView)

const _ node_coverage.PackageState = node.PackageWaiting
const _ node_coverage.PackageState = node.PackageWithdrawn

var _ func(*cluster.State, []node.Staged, string, time.Time, node.PackageFilter) []node.PackageView = node.Packages
var _ func(string) (node.Invitation, error) = node.ParseInvitation
var _ func(string, bool) (time.Time, error) = node.ParseMoment
var _ *node_people.Passkeys = new(node.Passkeys)
var _ *node.Peers
var _ func(*node.Peers, string) bool = (*node.Peers).Answers
var _ func(*node.Peers, context.Context, string) bool = (*node.Peers).AnswersNow
var _ func(*node.Peers) *net_http.Client = (*node.Peers).Client
var _ func(*node.Peers, context.Context) node.Agreement = (*node.Peers).Compare
var _ func(*node.Peers, context.Context, string, string, func(io.Reader) error) error = (*node.Peers).Get
var _ func(*node.Peers, string) (bool, bool) = (*node.Peers).HoldsOwner
var _ func(*node.Peers, context.Context, cluster.Actor, string, string) error = (*node.Peers).Locate
var _ func(*node.Peers) string = (*node.Peers).NewAddress
var _ = (*node.Peers).Notify
var _ func(*node.Peers, context.Context, string, string, any, any) error = (*node.Peers).Post
var _ = (*node.Peers).Problems
var _ func(*node.Peers, string) node_acts.Seen = (*node.Peers).Seen
var _ *node_people.Person = new(node.Person)
var _ *node_people.PersonChange = new(node.PersonChange)
var _ *node_coverage.Plan = new(node.Plan)
var _ *node_coverage.PlannedKey = new(node.PlannedKey)
var _ *node_approvals.PolicyView = new(node.PolicyView)
var _ *node_coverage.Presence = new(node.Presence)

const _ node_coverage.Presence = node.Present

var _ *node_keysync.Preview = new(node.Preview)
var _ *node_keysync.PreviewKey = new(node.PreviewKey)
var _ func(*cluster.Settings, string, string) error = node.PutSetting
var _ func([]byte) (*crypto_x509.Certificate, error) = node.ReadCertificate
var _ *node_coverage.Readiness = new(node.Readiness)
var _ *node_coverage.Receiver = new(node.Receiver)
var _ func(*cluster.State, time.Time) int = node.RecentAlerts
var _ *node_recovery.Recovery = new(node.Recovery)
var _ *node.Rejoined
var _ *string = &new(node.Rejoined).AuditFile
var _ *[]string = &new(node.Rejoined).Pending
var _ *node.Reloaded
var _ *[]string = &new(node.Reloaded).Applied
var _ *string = &new(node.Reloaded).Error
var _ *[]string = &new(node.Reloaded).Restart
var _ *time.Time = &new(node.Reloaded).Time
var _ *[]string = &new(node.Reloaded).Unusable
var _ *node_recovery.Remains = new(node.Remains)
var _ *node_recovery.RemainsNode = new(node.RemainsNode)

const _ node_coverage.Presence = node.Removed

var _ *node_acts.Replica = new(node.Replica)
var _ *node_acts.RestartResult = new(node.RestartResult)
var _ *node.RestartTargets
var _ *string = &new(node.RestartTargets).Codes
var _ *string = &new(node.RestartTargets).Dir
var _ *[]string = &new(node.RestartTargets).Kubernetes
var _ *[]string = &new(node.RestartTargets).Units
var _ *[]string = &new(node.RestartTargets).Webhooks
var _ func(cluster.Slot, cluster.Seat) time.Time = node.RotationDue
var _ *node_nodekey.SealConfig = new(node.SealConfig)
var _ *node_nodekey.Sealing = new(node.Sealing)
var _ *node_acts.Seen = new(node.Seen)
var _ *node_people.Session = new(node.Session)
var _ *node_people.SessionKeeper = new(node.SessionKeeper)
var _ func() []string = node.SettingKeys
var _ *node_settings.Value = new(node.SettingValue)
var _ *node_settings.Settings = new(node.Settings)
var _ *node_settings.View = new(node.SettingsView)
var _ *node_coverage.Severed = new(node.Severed)
var _ *node_coverage.SeveredPackage = new(node.SeveredPackage)
var _ *node_coverage.SeveredSlot = new(node.SeveredSlot)
var _ *node_acts.ShareNeed = new(node.ShareNeed)

const _ = node.SignatureHeader
const _ node_coverage.Presence = node.SlotDown

var _ *node_coverage.SlotForecast = new(node.SlotForecast)
var _ *node_keysync.SlotSync = new(node.SlotSync)
var _ *node_coverage.SlotTally = new(node.SlotTally)
var _ *node_slots.View = new(node.SlotView)
var _ *node_slots.Slots = new(node.Slots)
var _ *node_coverage.Staged = new(node.Staged)
var _ *node.StateOf
var _ map[node.StateOf]bool
var _ *string = &new(node.StateOf).Error
var _ *string = &new(node.StateOf).Hash
var _ *uint64 = &new(node.StateOf).Index
var _ *string = &new(node.StateOf).Node
var _ func([]node.KeyCoverage) node.Summary = node.Summarize
var _ *node_coverage.Summary = new(node.Summary)
var _ *node_coverage.Surroundings = new(node.Surroundings)
var _ *node_keysync.Sync = new(node.Sync)
var _ *node_audit.Syslog = new(node.Syslog)
var _ *node_audit.SyslogConfig = new(node.SyslogConfig)
var _ *map[string]uint8 = &node.SyslogFacilities
var _ *node_audit.SyslogStatus = new(node.SyslogStatus)
var _ func(*cluster.State, []node.KeyCoverage, time.Time) []node.SlotTally = node.Tally
var _ *node_coverage.Theft = new(node.Theft)
var _ *node_coverage.TheftKey = new(node.TheftKey)
var _ *node_modules.TokenView = new(node.TokenView)
var _ *node_audit.Trail = new(node.Trail)
var _ *node.Trust
var _ map[node.Trust]bool
var _ func(*node.Trust, context.Context, cluster.Actor, string, string, bool) error = (*node.Trust).Set
var _ func(*node.Trust, string, string) (node_coverage.Severed, error) = (*node.Trust).Severed
var _ *node_coverage.TrustEdge = new(node.TrustEdge)

const _ node_coverage.Presence = node.Unknown

var _ *node_coverage.Unlike = new(node.Unlike)
var _ func(cluster.Node) string = node.Unnamed

const _ = node.Unreachable
const _ = node.UseAdmin
const _ = node.UseFree
const _ = node.UseNone
const _ = node.UseSlot

var _ func(*cluster.State, string) string = node.UsualSync
var _ func(io.Reader, *crypto_x509.Certificate) (*node.AuditVerdict, error) = node.VerifyAudit
var _ func(io.Reader, *crypto_x509.Certificate, *crypto_x509.Certificate, time.Time) (*node.FileVerdict, error) = node.VerifyFile
var _ func(*cluster.State, cluster.Package, *node.Staged, string, time.Time) node.PackageView = node.ViewPackage
var _ *node_people.WaitError = new(node.WaitError)
var _ func(*cluster.State, cluster.Actor, time.Time) int = node.WaitFor
var _ *node_keysync.Waiting = new(node.Waiting)
var _ *node_keysync.WaitingKey = new(node.WaitingKey)

const _ = node.Waits

var _ *node_coverage.Wanted = new(node.Wanted)
var _ *node_coverage.Way = new(node.Way)

const _ node_coverage.WayState = node.WayBlocked
const _ node_coverage.WayState = node.WayByHand
const _ node_coverage.WayState = node.WayDue
const _ node_coverage.WayState = node.WayGoing
const _ node_coverage.WayState = node.WayOutside
const _ node_coverage.WayState = node.WayReleases
const _ node_coverage.WayState = node.WayRemoved

var _ *node_coverage.WayState = new(node.WayState)

const _ node_coverage.WayState = node.WayWaits

var _ *node_apps.WebhookConfig = new(node.WebhookConfig)

const _ = webconf_paths.Alerts

var _ func(string) string = webconf_paths.Application
var _ func(string) string = webconf_paths.Approval

const _ = webconf_paths.Approvals

var _ func(uint64) string = webconf_paths.AuditEntry

const _ = webconf_paths.Backups
const _ = webconf_paths.BackupsPending

var _ func(string, string) string = webconf_paths.CRL
var _ func(string) string = webconf_paths.Card
var _ func(string, string) string = webconf_paths.Certificate
var _ func(string) string = webconf_paths.Chain

const _ = webconf_paths.Checklist

var _ func(string, string, string) string = webconf_paths.Conflict
var _ func(string) string = webconf_paths.Custody

const _ = webconf_paths.Destinations

var _ func(string, string) string = webconf_paths.Destroy
var _ func(string) string = webconf_paths.Domain
var _ func(string) string = webconf_paths.Drill

const _ = webconf_paths.Drills
const _ = webconf_paths.Escrow

var _ *html_template.FuncMap = &webconf_paths.Functions
var _ func(string, string) string = webconf_paths.IdentityKey
var _ func(string) string = webconf_paths.Job
var _ func(string, string) string = webconf_paths.Key
var _ func(string) string = webconf_paths.Login
var _ func(string) string = webconf_paths.Module
var _ func(string) string = webconf_paths.Node

const _ = webconf_paths.Notifications

var _ func(string, string) string = webconf_paths.On
var _ func(string) string = webconf_paths.Package
var _ func(string) string = webconf_paths.Person
var _ func(string, string) string = webconf_paths.Receipt
var _ func(string) string = webconf_paths.SigningClient
var _ func(string) string = webconf_paths.Slot
var _ func(string) string = webconf_paths.SlotSync
var _ func(string) string = webconf_paths.SlotToken
var _ func(string, string) string = webconf_paths.Trust

const _ = webconf_paths.Vanished
const _ = webconf_paths.Waiting

var _ *embed.FS = &docs.Files
var _ *webconf.Config
var _ map[webconf.Config]bool
var _ = &new(webconf.Config).Certificate
var _ **log_slog.Logger = &new(webconf.Config).Log
var _ **node.Node = &new(webconf.Config).Node
var _ *fmt.Stringer = &new(webconf.Config).RecentLog
var _ *webconf.Reloader = &new(webconf.Config).Reloader
var _ func(context.Context, net.Conn) context.Context = webconf.ConnContext
var _ func(net.Listener) net.Listener = webconf.Crowd

const _ = webconf.HealthPath

var _ func(webconf.Config) (*webconf.Server, error) = webconf.New
var _ func(string) string = webconf.PolicyWord
var _ *webconf.Reloader
var _ webconf.Reloader = interface {
	Reload(context.Context, cluster.Actor) (node.Reloaded, error)
}(nil)
var _ func(webconf.Reloader, context.Context, cluster.Actor) (node.Reloaded, error) = webconf.Reloader.Reload
var _ *webconf.Server
var _ func(*webconf.Server) net_http.Handler = (*webconf.Server).API
var _ func(*webconf.Server, context.Context, net.Conn) context.Context = (*webconf.Server).ConsoleContext
var _ func(*webconf.Server) = (*webconf.Server).EndStreams
var _ func(*webconf.Server) *net_http.Server = (*webconf.Server).HTTPServer
var _ func(*webconf.Server) net_http.Handler = (*webconf.Server).Handler
var _ func(*webconf.Server) net_http.Handler = (*webconf.Server).Health
var _ func(*webconf.Server) net_http.Handler = (*webconf.Server).Metrics
var _ func(*webconf.Server) *crypto_tls.Config = (*webconf.Server).TLS
var _ = (*webconf.Server).TrustProxies
var _ func(testing.TB, time.Duration, string, func() bool) = hsm_hsmtest_await.Until
var _ func(time.Duration, func() bool) bool = hsm_hsmtest_await.Within
var _ func(string) string = hsm_hsmtest.Ballast
var _ func(testing.TB, string, string) (hsm.Config, hsm_hsmtest.KeyRing) = hsm_hsmtest.CloudKMS

const _ = hsm_hsmtest.Code
const _ = hsm_hsmtest.Crash

var _ *hsm_hsmtest.Device
var _ map[hsm_hsmtest.Device]bool
var _ *string = &new(hsm_hsmtest.Device).Code
var _ *string = &new(hsm_hsmtest.Device).Label
var _ *string = &new(hsm_hsmtest.Device).Limits
var _ *string = &new(hsm_hsmtest.Device).Name
var _ func(hsm_hsmtest.Device, testing.TB, string, string) (hsm.Config, hsm.TokenInfo) = hsm_hsmtest.Device.Start
var _ func(hsm_hsmtest.Device, string) hsm_hsmtest.Device = hsm_hsmtest.Device.Without
var _ *[]hsm_hsmtest.Device = &hsm_hsmtest.Devices
var _ *hsm_hsmtest.Disguise
var _ map[hsm_hsmtest.Disguise]bool
var _ *uint = &new(hsm_hsmtest.Disguise).Hide
var _ *bool = &new(hsm_hsmtest.Disguise).Nameless
var _ *string = &new(hsm_hsmtest.Disguise).Serial
var _ *uint = &new(hsm_hsmtest.Disguise).Show
var _ *hsm_hsmtest.Disk
var _ map[hsm_hsmtest.Disk]bool
var _ func(hsm_hsmtest.Disk, testing.TB) = hsm_hsmtest.Disk.Fill
var _ func(hsm_hsmtest.Disk, testing.TB) = hsm_hsmtest.Disk.Free
var _ func(testing.TB, map[string]string) map[string][]byte = hsm_hsmtest.DomainKeys
var _ func() = hsm_hsmtest.EndAtOnce
var _ func(testing.TB, map[string]string, string) = hsm_hsmtest.ExchangeDomainKey
var _ *hsm_hsmtest.Fault
var _ map[hsm_hsmtest.Fault]bool
var _ *string = &new(hsm_hsmtest.Fault).Call
var _ *string = &new(hsm_hsmtest.Fault).Do
var _ *int = &new(hsm_hsmtest.Fault).Every
var _ *bool = &new(hsm_hsmtest.Fault).Once
var _ *uint = &new(hsm_hsmtest.Fault).Slot
var _ *uint = &new(hsm_hsmtest.Fault).Value
var _ *hsm_hsmtest.Faulty
var _ map[hsm_hsmtest.Faulty]bool
var _ func(*hsm_hsmtest.Faulty, testing.TB, hsm_hsmtest.Disguise) = (*hsm_hsmtest.Faulty).Disguise
var _ func(*hsm_hsmtest.Faulty) bool = (*hsm_hsmtest.Faulty).Happened
var _ func(*hsm_hsmtest.Faulty, testing.TB, ...uint) int = (*hsm_hsmtest.Faulty).Logins
var _ func(*hsm_hsmtest.Faulty, testing.TB, ...hsm_hsmtest.Fault) = (*hsm_hsmtest.Faulty).Set
var _ func(string) error = hsm_hsmtest.FillDisk
var _ func(bool) string = hsm_hsmtest.Flag
var _ *hsm_hsmtest.Foreign
var _ map[hsm_hsmtest.Foreign]bool
var _ func(*hsm_hsmtest.Foreign, []byte) = (*hsm_hsmtest.Foreign).AllowDerive
var _ func(*hsm_hsmtest.Foreign, []byte, []byte) = (*hsm_hsmtest.Foreign).Certify
var _ func(*hsm_hsmtest.Foreign) = (*hsm_hsmtest.Foreign).Close
var _ func(*hsm_hsmtest.Foreign, hsm_hsmtest.Object) = (*hsm_hsmtest.Foreign).Create
var _ func(*hsm_hsmtest.Foreign, hsm_hsmtest.Template) = (*hsm_hsmtest.Foreign).CreateFrom
var _ func(*hsm_hsmtest.Foreign) int = (*hsm_hsmtest.Foreign).CreateKinds
var _ func(*hsm_hsmtest.Foreign, []byte) = (*hsm_hsmtest.Foreign).Delete
var _ func(*hsm_hsmtest.Foreign, []byte, int) = (*hsm_hsmtest.Foreign).DeleteClass
var _ func(*hsm_hsmtest.Foreign, []byte, hsm_hsmtest.Template) = (*hsm_hsmtest.Foreign).GenerateGuarded
var _ func(*hsm_hsmtest.Foreign, uint, hsm_hsmtest.Template) = (*hsm_hsmtest.Foreign).GenerateKey
var _ func(*hsm_hsmtest.Foreign, string, string, string) = (*hsm_hsmtest.Foreign).GenerateMLDSA
var _ func(*hsm_hsmtest.Foreign, uint, hsm_hsmtest.Template, hsm_hsmtest.Template) = (*hsm_hsmtest.Foreign).GeneratePair
var _ func(*hsm_hsmtest.Foreign, []byte, string, int) = (*hsm_hsmtest.Foreign).Make
var _ func(*hsm_hsmtest.Foreign) map[uint]hsm_hsmtest.Object = (*hsm_hsmtest.Foreign).Objects
var _ func(*hsm_hsmtest.Foreign, []byte, string) = (*hsm_hsmtest.Foreign).Relabel
var _ func(*hsm_hsmtest.Foreign, hsm_hsmtest.Object) = (*hsm_hsmtest.Foreign).Remove
var _ func(*hsm_hsmtest.Foreign, []byte, []byte, int) = (*hsm_hsmtest.Foreign).SetClassID
var _ func(*hsm_hsmtest.Foreign, []byte, []byte) = (*hsm_hsmtest.Foreign).SetID
var _ func(*hsm_hsmtest.Foreign, hsm_hsmtest.Object) error = (*hsm_hsmtest.Foreign).TryCreate
var _ func(*hsm_hsmtest.Foreign, []byte, string) error = (*hsm_hsmtest.Foreign).TryMake
var _ func(*hsm_hsmtest.Foreign, []byte, []byte, hsm_hsmtest.Template) error = (*hsm_hsmtest.Foreign).TryUnwrap
var _ func(testing.TB, int) = hsm_hsmtest.Freeze

const _ = hsm_hsmtest.Garbage
const _ = hsm_hsmtest.Hang

var _ func() bool = hsm_hsmtest.HasNewer
var _ func(testing.TB) string = hsm_hsmtest.InMemory
var _ *hsm_hsmtest.KMSAlgorithm
var _ = (*byte)(new(hsm_hsmtest.KMSAlgorithm))

const _ = hsm_hsmtest.KMSGenerateCerts
const _ hsm_hsmtest.KMSAlgorithm = hsm_hsmtest.KMSP256
const _ hsm_hsmtest.KMSAlgorithm = hsm_hsmtest.KMSP384
const _ hsm_hsmtest.KMSAlgorithm = hsm_hsmtest.KMSRSA2048
const _ hsm_hsmtest.KMSAlgorithm = hsm_hsmtest.KMSRSA2048OAEP
const _ hsm_hsmtest.KMSAlgorithm = hsm_hsmtest.KMSRSA2048PSS
const _ hsm_hsmtest.KMSAlgorithm = hsm_hsmtest.KMSRSA2048Raw
const _ hsm_hsmtest.KMSAlgorithm = hsm_hsmtest.KMSRSA4096SHA512

var _ *hsm_hsmtest.KeyRing
var _ map[hsm_hsmtest.KeyRing]bool
var _ func(hsm_hsmtest.KeyRing, testing.TB, string, int, hsm_hsmtest.KMSAlgorithm, crypto.Signer) []byte = hsm_hsmtest.KeyRing.Add
var _ func(hsm_hsmtest.KeyRing, testing.TB, string, int, []byte) = hsm_hsmtest.KeyRing.Certify
var _ func(hsm_hsmtest.KeyRing, testing.TB, string, int) = hsm_hsmtest.KeyRing.Destroy

const _ = hsm_hsmtest.Lose

var _ func(testing.TB, string, hsm.Config) hsm.Config = hsm_hsmtest.MadeBy
var _ func([]byte, int) []byte = hsm_hsmtest.MadeID
var _ func(*testing.M) = hsm_hsmtest.Main
var _ func(testing.TB, map[string]string, string) int = hsm_hsmtest.MarkTrusted
var _ func(testing.TB, string) = hsm_hsmtest.Missing
var _ func(testing.TB, string) hsm.Config = hsm_hsmtest.NSS

const _ = hsm_hsmtest.NSSPoint

var _ func(testing.TB, string) = hsm_hsmtest.NeedNewer
var _ *hsm_hsmtest.Network
var _ map[hsm_hsmtest.Network]bool
var _ func(*hsm_hsmtest.Network, time.Duration) = (*hsm_hsmtest.Network).Delay
var _ func(*hsm_hsmtest.Network, int, bool) = (*hsm_hsmtest.Network).Limit
var _ func(*hsm_hsmtest.Network) hsm_hsmtest.Traffic = (*hsm_hsmtest.Network).Take
var _ func(testing.TB, string, int) hsm_hsmtest.Disk = hsm_hsmtest.NewDisk
var _ func(testing.TB, crypto_elliptic.Curve) hsm_hsmtest.Pair = hsm_hsmtest.NewECPair
var _ func(testing.TB, string, hsm.Config) (hsm.Config, *hsm_hsmtest.Faulty) = hsm_hsmtest.NewFaulty
var _ func(testing.TB, hsm.Config, string, string) *hsm_hsmtest.Foreign = hsm_hsmtest.NewForeign
var _ func(testing.TB, string, hsm.Config, ...string) (hsm.Config, *hsm_hsmtest.Network) = hsm_hsmtest.NewNetwork
var _ func(testing.TB, interface{ Public() crypto.PublicKey }, error) hsm_hsmtest.Pair = hsm_hsmtest.NewPair
var _ func(testing.TB, *hsm.Module, string) *hsm.Token = hsm_hsmtest.NewToken
var _ func(testing.TB, hsm_hsmtest.YubiHSMOptions) *hsm_hsmtest.YubiHSM = hsm_hsmtest.NewYubiHSM
var _ func(testing.TB, string, ...string) *os_exec.Cmd = hsm_hsmtest.NewerCommand
var _ func(testing.TB, string) hsm.Config = hsm_hsmtest.NewerNSS
var _ func(testing.TB, string) hsm.Config = hsm_hsmtest.NewerYKCS11

const _ = hsm_hsmtest.NoSerial

var _ func(uint) string = hsm_hsmtest.Number
var _ *hsm_hsmtest.Object
var _ = (*map[uint]string)(new(hsm_hsmtest.Object))
var _ func(hsm_hsmtest.Object, ...any) hsm_hsmtest.Object = hsm_hsmtest.Object.With

const _ = hsm_hsmtest.OfficerCode

var _ func(testing.TB, string) hsm.Config = hsm_hsmtest.OpenCryptoki

const _ = hsm_hsmtest.OpenCryptokiCode

var _ *hsm_hsmtest.Pair
var _ map[hsm_hsmtest.Pair]bool
var _ *string = &new(hsm_hsmtest.Pair).DER
var _ *interface{ Public() crypto.PublicKey } = &new(hsm_hsmtest.Pair).Private
var _ func(hsm_hsmtest.Pair, testing.TB, string, string) hsm_hsmtest.Object = hsm_hsmtest.Pair.Certificate
var _ func(hsm_hsmtest.Pair, string, string) (hsm_hsmtest.Object, hsm_hsmtest.Object) = hsm_hsmtest.Pair.Halves
var _ *hsm_hsmtest.Passage
var _ map[hsm_hsmtest.Passage]bool
var _ *string = &new(hsm_hsmtest.Passage).By
var _ *string = &new(hsm_hsmtest.Passage).Path
var _ func(hsm_hsmtest.Passage, testing.TB, string, bool) = hsm_hsmtest.Passage.Check
var _ func(hsm_hsmtest.Passage, testing.TB) string = hsm_hsmtest.Passage.Text
var _ func(testing.TB, int) int = hsm_hsmtest.Ports

const _ = hsm_hsmtest.Return

var _ func() bool = hsm_hsmtest.RunForeign

const _ = hsm_hsmtest.Slow

var _ func(testing.TB, string) hsm.Config = hsm_hsmtest.SoftHSM
var _ func(testing.TB) bool = hsm_hsmtest.SoftHSM27
var _ func(testing.TB) string = hsm_hsmtest.SoftHSMLibrary
var _ func(testing.TB) string = hsm_hsmtest.Spy
var _ func(testing.TB, hsm.Config) *hsm.Module = hsm_hsmtest.Start
var _ func(testing.TB, string) hsm.Config = hsm_hsmtest.TPM
var _ *hsm_hsmtest.Template
var _ = (*map[uint]any)(new(hsm_hsmtest.Template))
var _ func(testing.TB, string) string = hsm_hsmtest.Tool
var _ *hsm_hsmtest.Traffic
var _ *int = &new(hsm_hsmtest.Traffic).AtOnce
var _ *map[string]int = &new(hsm_hsmtest.Traffic).By
var _ *int = &new(hsm_hsmtest.Traffic).Calls
var _ *time.Duration = &new(hsm_hsmtest.Traffic).Own
var _ *int = &new(hsm_hsmtest.Traffic).Refused
var _ *int = &new(hsm_hsmtest.Traffic).Sessions
var _ *time.Duration = &new(hsm_hsmtest.Traffic).Waited
var _ *hsm_hsmtest.YubiHSM
var _ *hsm.Config = &new(hsm_hsmtest.YubiHSM).Config
var _ = &new(hsm_hsmtest.YubiHSM).Device
var _ *string = &new(hsm_hsmtest.YubiHSM).Serial
var _ *string = &new(hsm_hsmtest.YubiHSM).URL
var _ = hsm_hsmtest.YubiHSM.After
var _ func(hsm_hsmtest.YubiHSM, string) = hsm_hsmtest.YubiHSM.Delete
var _ func(hsm_hsmtest.YubiHSM) = hsm_hsmtest.YubiHSM.DropSessions
var _ = hsm_hsmtest.YubiHSM.Objects
var _ func(hsm_hsmtest.YubiHSM) = hsm_hsmtest.YubiHSM.Plug
var _ = hsm_hsmtest.YubiHSM.Put
var _ func(hsm_hsmtest.YubiHSM, net_http.ResponseWriter, *net_http.Request) = hsm_hsmtest.YubiHSM.ServeHTTP
var _ func(hsm_hsmtest.YubiHSM) = hsm_hsmtest.YubiHSM.Unplug
var _ func(*hsm_hsmtest.YubiHSM, testing.TB, uint16) = (*hsm_hsmtest.YubiHSM).AddOwnersKeys
var _ func(*hsm_hsmtest.YubiHSM, testing.TB, int) = (*hsm_hsmtest.YubiHSM).LeaveRoom
var _ func(*hsm_hsmtest.YubiHSM, testing.TB, byte) = (*hsm_hsmtest.YubiHSM).LoadWrapKey
var _ func(*hsm_hsmtest.YubiHSM, testing.TB, string) *hsm.Token = (*hsm_hsmtest.YubiHSM).Open

const _ = hsm_hsmtest.YubiHSMCode
const _ = hsm_hsmtest.YubiHSMLabel
const _ = hsm_hsmtest.YubiHSMLimitedCode

var _ *hsm_hsmtest.YubiHSMOptions
var _ map[hsm_hsmtest.YubiHSMOptions]bool
var _ *bool = &new(hsm_hsmtest.YubiHSMOptions).OldFirmware
var _ *bool = &new(hsm_hsmtest.YubiHSMOptions).OldModule

const _ = hsm_hsmtest.YubiHSMWrapKey

var _ func(testing.TB, node_nodetest.Replica, ...node_nodetest.Replica) = node_nodetest.CatchUp[node_nodetest.Replica]
var _ *cluster.Actor = &node_nodetest.Console
var _ func(testing.TB, string, func() bool) = node_nodetest.Eventually

const _ time.Duration = node_nodetest.Heartbeat

var _ func(testing.TB) *node_acts.Host = node_nodetest.Host
var _ func(node_acts.Replica) node_acts.Replica = node_nodetest.Late

const _ time.Duration = node_nodetest.NoBackupFollows

var _ func(testing.TB) io.Writer = node_nodetest.Output
var _ *node_nodetest.Replica
var _ node_nodetest.Replica = interface {
	Name() string
	State() *cluster.State
}(nil)
var _ func(node_nodetest.Replica) string = node_nodetest.Replica.Name
var _ func(node_nodetest.Replica) *cluster.State = node_nodetest.Replica.State
var _ func(testing.TB, func(context.Context)) = node_nodetest.Run
var _ func(string) func(string, func() ([]hsm.Ability, error)) ([]hsm.Ability, error) = node_nodetest.SelfTestOnce
var _ func(testing.TB, ...node_nodetest.Worker) = node_nodetest.Settle[node_nodetest.Worker]

const _ time.Duration = node_nodetest.Silence

var _ *node_nodetest.Worker
var _ node_nodetest.Worker = interface {
	Pending() []string
	node_nodetest.Replica
}(nil)
var _ func(node_nodetest.Worker) string = node_nodetest.Worker.Name
var _ func(node_nodetest.Worker) []string = node_nodetest.Worker.Pending
var _ func(node_nodetest.Worker) *cluster.State = node_nodetest.Worker.State
var _ *node_signing_signclient.Client
var _ map[node_signing_signclient.Client]bool
var _ **net_http.Client = &new(node_signing_signclient.Client).HTTP
var _ *string = &new(node_signing_signclient.Client).Token
var _ *string = &new(node_signing_signclient.Client).URL
var _ func(*node_signing_signclient.Client, string, *crypto_rsa.PublicKey) *node_signing_signclient.Decrypter = (*node_signing_signclient.Client).Decrypter
var _ func(*node_signing_signclient.Client, context.Context, string) (*node_signing_signclient.Signer, error) = (*node_signing_signclient.Client).Signer
var _ *node_signing_signclient.Decrypter
var _ map[node_signing_signclient.Decrypter]bool
var _ func(*node_signing_signclient.Decrypter, io.Reader, []byte, crypto.DecrypterOpts) ([]byte, error) = (*node_signing_signclient.Decrypter).Decrypt
var _ func(*node_signing_signclient.Decrypter) crypto.PublicKey = (*node_signing_signclient.Decrypter).Public
var _ *node_signing_signclient.Error
var _ map[node_signing_signclient.Error]bool
var _ *string = &new(node_signing_signclient.Error).Code
var _ *string = &new(node_signing_signclient.Error).Message
var _ *int = &new(node_signing_signclient.Error).Status
var _ func(*node_signing_signclient.Error) string = (*node_signing_signclient.Error).Error
var _ *node_signing_signclient.Signer
var _ *[]*crypto_x509.Certificate = &new(node_signing_signclient.Signer).Certificates
var _ func(*node_signing_signclient.Signer) crypto.PublicKey = (*node_signing_signclient.Signer).Public
var _ func(*node_signing_signclient.Signer, io.Reader, []byte, crypto.SignerOpts) ([]byte, error) = (*node_signing_signclient.Signer).Sign
var _ *webconf_situation.Alert
var _ = &new(webconf_situation.Alert).Causes
var _ = &new(webconf_situation.Alert).Effects
var _ *string = &new(webconf_situation.Alert).Severity
var _ = webconf_situation.Alert.Link
var _ func(webconf_situation.Alert) bool = webconf_situation.Alert.Note
var _ = webconf_situation.Alert.Problems
var _ func(webconf_situation.Alert) string = webconf_situation.Alert.Remedy
var _ func(webconf_situation.Alert) string = webconf_situation.Alert.Text
var _ *webconf_situation.AloneOnNode
var _ *[]string = &new(webconf_situation.AloneOnNode).Keys
var _ *[]string = &new(webconf_situation.AloneOnNode).Nodes
var _ func(webconf_situation.AloneOnNode) string = webconf_situation.AloneOnNode.Named
var _ func(webconf_situation.AloneOnNode) string = webconf_situation.AloneOnNode.Path
var _ func(webconf_situation.AloneOnNode) string = webconf_situation.AloneOnNode.Remedy
var _ func(webconf_situation.AloneOnNode) string = webconf_situation.AloneOnNode.Sentence
var _ *webconf_situation.AppState
var _ map[webconf_situation.AppState]bool
var _ *time.Time = &new(webconf_situation.AppState).Again
var _ *string = &new(webconf_situation.AppState).Detail
var _ *string = &new(webconf_situation.AppState).Did
var _ *node_apps.Hold = &new(webconf_situation.AppState).Hold
var _ *string = &new(webconf_situation.AppState).NoCode
var _ *string = &new(webconf_situation.AppState).Node
var _ *bool = &new(webconf_situation.AppState).OK
var _ *string = &new(webconf_situation.AppState).Reason
var _ *bool = &new(webconf_situation.AppState).Restarting
var _ *cluster.Run = &new(webconf_situation.AppState).Run
var _ *time.Time = &new(webconf_situation.AppState).Time
var _ *int = &new(webconf_situation.AppState).Took
var _ *int = &new(webconf_situation.AppState).Tries
var _ *int = &new(webconf_situation.AppState).Try
var _ *string = &new(webconf_situation.AppState).Waits
var _ *webconf_situation.BackupRow
var _ map[webconf_situation.BackupRow]bool
var _ *string = &new(webconf_situation.BackupRow).Address
var _ *cluster.BackupRun = &new(webconf_situation.BackupRow).BackupRun
var _ *int64 = &new(webconf_situation.BackupRow).Before
var _ *string = &new(webconf_situation.BackupRow).Codes
var _ *string = &new(webconf_situation.BackupRow).Error
var _ *string = &new(webconf_situation.BackupRow).File
var _ *time.Time = &new(webconf_situation.BackupRow).Good
var _ *string = &new(webconf_situation.BackupRow).Guards
var _ *bool = &new(webconf_situation.BackupRow).Local
var _ = &new(webconf_situation.BackupRow).Mark
var _ *cluster.NewestBackup = &new(webconf_situation.BackupRow).Newest
var _ *time.Time = &new(webconf_situation.BackupRow).Next
var _ *string = &new(webconf_situation.BackupRow).Node
var _ *string = &new(webconf_situation.BackupRow).Opens
var _ *int64 = &new(webconf_situation.BackupRow).Size
var _ *string = &new(webconf_situation.BackupRow).Target
var _ *time.Time = &new(webconf_situation.BackupRow).Time
var _ *string = &new(webconf_situation.BackupRow).Unlisted
var _ *webconf_situation.Backups
var _ **cluster.Restored = &new(webconf_situation.Backups).After
var _ *int = &new(webconf_situation.Backups).At
var _ *node_backups.CardsView = &new(webconf_situation.Backups).Cards
var _ **node_backups.CodeView = &new(webconf_situation.Backups).Code
var _ *node_backups.Coverage = &new(webconf_situation.Backups).Coverage
var _ *[]cluster.Drill = &new(webconf_situation.Backups).Drills
var _ *int = &new(webconf_situation.Backups).Every
var _ *string = &new(webconf_situation.Backups).Here
var _ *time.Time = &new(webconf_situation.Backups).Newest
var _ *[]node_backups.NodeView = &new(webconf_situation.Backups).Nodes
var _ *string = &new(webconf_situation.Backups).Opens
var _ = &new(webconf_situation.Backups).Rows
var _ *[]string = &new(webconf_situation.Backups).Still
var _ *node_backups.View = &new(webconf_situation.Backups).View
var _ func(webconf_situation.Backups) time.Time = webconf_situation.Backups.Changed
var _ = webconf_situation.Backups.Counts
var _ = webconf_situation.Backups.DrillVerdict
var _ func(webconf_situation.Backups) *cluster.Drill = webconf_situation.Backups.Drilled
var _ func(webconf_situation.Backups) bool = webconf_situation.Backups.DrilledKeysOnly
var _ func(webconf_situation.Backups, []node_backups.Stored, int) []node_backups.Stored = webconf_situation.Backups.ForDrill
var _ func(webconf_situation.Backups, cluster.Drill) bool = webconf_situation.Backups.IsCurrent
var _ func(webconf_situation.Backups, node_backups.Stored) bool = webconf_situation.Backups.IsLast
var _ func(webconf_situation.Backups, time.Time) bool = webconf_situation.Backups.LackOnlyLatest
var _ func(webconf_situation.Backups) *cluster.Drill = webconf_situation.Backups.LastDrill
var _ = webconf_situation.Backups.Notes
var _ func(webconf_situation.Backups) bool = webconf_situation.Backups.Stores
var _ = webconf_situation.Backups.Verdict
var _ = webconf_situation.Backups.Wanting

const _ = webconf_situation.Bad

var _ func(string) string = webconf_situation.Clip
var _ *webconf_situation.Decision
var _ **node_coverage.Deletion = &new(webconf_situation.Decision).Deletion
var _ *string = &new(webconf_situation.Decision).Do
var _ *[]string = &new(webconf_situation.Decision).Nodes
var _ *webconf_situation.Identity
var _ map[webconf_situation.Identity]bool
var _ *string = &new(webconf_situation.Identity).ID
var _ *string = &new(webconf_situation.Identity).Kind
var _ *string = &new(webconf_situation.Identity).Node
var _ = &new(webconf_situation.Identity).Parts
var _ *string = &new(webconf_situation.Identity).Subject

const _ = webconf_situation.Info

var _ *webconf_situation.KeyChoice
var _ map[webconf_situation.KeyChoice]bool
var _ *string = &new(webconf_situation.KeyChoice).Text
var _ *string = &new(webconf_situation.KeyChoice).Word
var _ = &webconf_situation.KeyChoices
var _ *webconf_situation.KeyCount
var _ map[webconf_situation.KeyCount]bool
var _ *string = &new(webconf_situation.KeyCount).Icon
var _ *int = &new(webconf_situation.KeyCount).Keys
var _ = &new(webconf_situation.KeyCount).Mark
var _ *string = &new(webconf_situation.KeyCount).Tone
var _ *string = &new(webconf_situation.KeyCount).Word
var _ *webconf_situation.KeyFilter
var _ map[webconf_situation.KeyFilter]bool
var _ *string = &new(webconf_situation.KeyFilter).Node
var _ *string = &new(webconf_situation.KeyFilter).Show
var _ *string = &new(webconf_situation.KeyFilter).Slot
var _ *string = &new(webconf_situation.KeyFilter).Text
var _ func(webconf_situation.KeyFilter, []node_coverage.KeyCoverage) []node_coverage.KeyCoverage = webconf_situation.KeyFilter.Of
var _ func(webconf_situation.KeyFilter, string) string = webconf_situation.KeyFilter.Path
var _ func(webconf_situation.KeyFilter) net_url.Values = webconf_situation.KeyFilter.Query
var _ func(webconf_situation.KeyFilter, *node_coverage.KeyCoverage) bool = webconf_situation.KeyFilter.Selects
var _ func(node_coverage.KeyName, string) bool = webconf_situation.KeyMatches
var _ func(node_coverage.KeyName) string = webconf_situation.KeyName
var _ *webconf_situation.Kind
var _ *string = &new(webconf_situation.Kind).Code
var _ *bool = &new(webconf_situation.Kind).Local
var _ *int = &new(webconf_situation.Kind).LocalBefore
var _ *bool = &new(webconf_situation.Kind).Plain
var _ *string = &new(webconf_situation.Kind).Says
var _ func(webconf_situation.Kind, string, string) string = webconf_situation.Kind.Sentence
var _ func(string) webconf_situation.Kind = webconf_situation.KindOf
var _ func() []webconf_situation.Kind = webconf_situation.Kinds
var _ *webconf_situation.Lack
var _ *[]string = &new(webconf_situation.Lack).Closed
var _ *int = &new(webconf_situation.Lack).Keys
var _ func(string, string, []node_modules.KeyLimit) (string, string) = webconf_situation.LimitWords
var _ func(*webconf_situation.Situation) webconf_situation.Backups = webconf_situation.NewBackups
var _ func(string, string, string, string) (webconf_situation.KeyFilter, error) = webconf_situation.NewKeyFilter
var _ *webconf_situation.Offer
var _ *string = &new(webconf_situation.Offer).From
var _ *int = &new(webconf_situation.Offer).Keys
var _ *[]string = &new(webconf_situation.Offer).To
var _ *webconf_situation.Problem
var _ map[webconf_situation.Problem]bool
var _ *string = &new(webconf_situation.Problem).Action
var _ *string = &new(webconf_situation.Problem).ID
var _ = &new(webconf_situation.Problem).Identity
var _ *string = &new(webconf_situation.Problem).Kind
var _ *string = &new(webconf_situation.Problem).Node
var _ *string = &new(webconf_situation.Problem).PartOf
var _ = &new(webconf_situation.Problem).Parts
var _ *string = &new(webconf_situation.Problem).Path
var _ *string = &new(webconf_situation.Problem).Remedy
var _ *string = &new(webconf_situation.Problem).Severity
var _ *string = &new(webconf_situation.Problem).Subject
var _ *string = &new(webconf_situation.Problem).Text
var _ func(webconf_situation.Problem) bool = webconf_situation.Problem.AwaitsBackup
var _ = webconf_situation.Problem.ForOthers
var _ func(webconf_situation.Problem) bool = webconf_situation.Problem.Passing
var _ func(string) webconf_situation.Identity = webconf_situation.Request
var _ func(string) webconf_situation.Problem = webconf_situation.Sealed
var _ func([]webconf_situation.Problem) []webconf_situation.Problem = webconf_situation.Separate
var _ *[]string = &webconf_situation.Severities

const _ = webconf_situation.ShowAlone
const _ = webconf_situation.ShowGaps

var _ *webconf_situation.Situation
var _ *bool = &new(webconf_situation.Situation).AdminOpen
var _ *error = &new(webconf_situation.Situation).AdminRefused
var _ *error = &new(webconf_situation.Situation).AdminTrouble
var _ **node.LeftBehind = &new(webconf_situation.Situation).Apart
var _ *map[string]time.Time = &new(webconf_situation.Situation).AppAgain
var _ *map[string]map[string]node_apps.Hold = &new(webconf_situation.Situation).AppHolds
var _ *map[string]string = &new(webconf_situation.Situation).AppWaits
var _ *node_audit.AuditStatus = &new(webconf_situation.Situation).Audit
var _ *[]node_issuing.CA = &new(webconf_situation.Situation).CAs
var _ *map[string]node_issuing.Catalog = &new(webconf_situation.Situation).Catalogs
var _ *bool = &new(webconf_situation.Situation).CatchingUp
var _ *time.Time = &new(webconf_situation.Situation).CertificateEnds
var _ *time.Duration = &new(webconf_situation.Situation).ClockLimit
var _ *time.Time = &new(webconf_situation.Situation).Compared
var _ *bool = &new(webconf_situation.Situation).Comparing
var _ = &new(webconf_situation.Situation).Console
var _ *[]node_coverage.KeyCoverage = &new(webconf_situation.Situation).Coverage
var _ *[]cluster.NoticeRecipient = &new(webconf_situation.Situation).Failing
var _ *map[string]string = &new(webconf_situation.Situation).FailingOrders
var _ *time.Time = &new(webconf_situation.Situation).IdentityBegins
var _ *map[string]time.Time = &new(webconf_situation.Situation).IdentityEnds
var _ **node.LeftBehind = &new(webconf_situation.Situation).Left
var _ *[]node_modules.KeyLimit = &new(webconf_situation.Situation).Limits
var _ *map[string]node_modules.Health = &new(webconf_situation.Situation).Modules
var _ *[]node_acts.ShareNeed = &new(webconf_situation.Situation).Needs
var _ *string = &new(webconf_situation.Situation).NewAddress
var _ *string = &new(webconf_situation.Situation).Node
var _ *time.Time = &new(webconf_situation.Situation).Now
var _ = &new(webconf_situation.Situation).Outlets
var _ *time.Time = &new(webconf_situation.Situation).OwnerEnds
var _ *node.Reloaded = &new(webconf_situation.Situation).Reloaded
var _ *time.Time = &new(webconf_situation.Situation).Removed
var _ *map[string]node_acts.Seen = &new(webconf_situation.Situation).Seen
var _ *[]node_slots.View = &new(webconf_situation.Situation).Slots
var _ **cluster.State = &new(webconf_situation.Situation).State
var _ *cluster.Status = &new(webconf_situation.Situation).Status
var _ *node_coverage.Summary = &new(webconf_situation.Situation).Summary
var _ *string = &new(webconf_situation.Situation).Swappable
var _ *[]node_issuing.Task = &new(webconf_situation.Situation).Tasks
var _ *uint64 = &new(webconf_situation.Situation).Turn
var _ *map[string]string = &new(webconf_situation.Situation).Undelivered
var _ *map[string]string = &new(webconf_situation.Situation).Unfinished
var _ = &new(webconf_situation.Situation).UnknownExpiry
var _ *map[string]string = &new(webconf_situation.Situation).Unnamed
var _ *[]node_keysync.Waiting = &new(webconf_situation.Situation).Waiting
var _ *[]string = &new(webconf_situation.Situation).WaitsFor
var _ func(*webconf_situation.Situation) int = (*webconf_situation.Situation).Active
var _ = (*webconf_situation.Situation).Alerts
var _ = (*webconf_situation.Situation).AlertsOf
var _ = (*webconf_situation.Situation).AloneProblems
var _ = (*webconf_situation.Situation).AppStates
var _ = (*webconf_situation.Situation).AuditProblems
var _ = (*webconf_situation.Situation).BackedUp
var _ = (*webconf_situation.Situation).BackupChange
var _ = (*webconf_situation.Situation).BackupLacks
var _ = (*webconf_situation.Situation).BackupMark
var _ = (*webconf_situation.Situation).CertificateProblems
var _ = (*webconf_situation.Situation).CertificatesOf
var _ func(*webconf_situation.Situation) (int, int) = (*webconf_situation.Situation).ClosedSeats
var _ = (*webconf_situation.Situation).Copies
var _ func(*webconf_situation.Situation, *node_coverage.KeyCoverage) bool = (*webconf_situation.Situation).Copying
var _ func(*webconf_situation.Situation) bool = (*webconf_situation.Situation).Current
var _ = (*webconf_situation.Situation).Decisions
var _ func(*webconf_situation.Situation) bool = (*webconf_situation.Situation).Diverged
var _ func(*webconf_situation.Situation) []node_coverage.Forecast = (*webconf_situation.Situation).Forecasts
var _ = (*webconf_situation.Situation).GapProblems
var _ = (*webconf_situation.Situation).HealthMark
var _ func(*webconf_situation.Situation, string) bool = (*webconf_situation.Situation).IsLocal
var _ = (*webconf_situation.Situation).LimitProblems
var _ func(*webconf_situation.Situation) []string = (*webconf_situation.Situation).Names
var _ func(*webconf_situation.Situation, string) []node_acts.ShareNeed = (*webconf_situation.Situation).NeedsOf
var _ = (*webconf_situation.Situation).NodeMarks
var _ = (*webconf_situation.Situation).Obstacles
var _ func(*webconf_situation.Situation, string, string) string = (*webconf_situation.Situation).PageOn
var _ = (*webconf_situation.Situation).Problems
var _ func(*webconf_situation.Situation) *cluster.Restorers = (*webconf_situation.Situation).Restorers
var _ func(*webconf_situation.Situation, *node_issuing.Brief) *node_issuing.Revoked = (*webconf_situation.Situation).Revoked
var _ func(*webconf_situation.Situation, string, string) *node_issuing.Revoked = (*webconf_situation.Situation).RevokedKey
var _ func(*webconf_situation.Situation, string) (int, int) = (*webconf_situation.Situation).Seats
var _ = (*webconf_situation.Situation).Sees
var _ func(*webconf_situation.Situation) []string = (*webconf_situation.Situation).Silent
var _ func(*webconf_situation.Situation) []string = (*webconf_situation.Situation).SlotLabels
var _ func(*webconf_situation.Situation, *node_coverage.KeyCoverage) bool = (*webconf_situation.Situation).StaysIncomplete
var _ func(*webconf_situation.Situation) []node_coverage.KeyCoverage = (*webconf_situation.Situation).Stuck
var _ = (*webconf_situation.Situation).StuckProblems
var _ func(*webconf_situation.Situation, string, string) []node_issuing.Task = (*webconf_situation.Situation).TasksOf
var _ = (*webconf_situation.Situation).Tokens
var _ func(*webconf_situation.Situation) bool = (*webconf_situation.Situation).Uncompared
var _ func(*webconf_situation.Situation, *node_coverage.KeyCoverage) bool = (*webconf_situation.Situation).Unconfirmed
var _ func(*webconf_situation.Situation) []string = (*webconf_situation.Situation).Unheard
var _ func(*webconf_situation.Situation, *node_coverage.KeyCoverage) bool = (*webconf_situation.Situation).Updating
var _ func(*webconf_situation.Situation) bool = (*webconf_situation.Situation).Verified
var _ func(*webconf_situation.Situation) node_coverage.Votes = (*webconf_situation.Situation).Votes
var _ func(*webconf_situation.Situation, string) int = (*webconf_situation.Situation).WaitingNow
var _ = (*webconf_situation.Situation).WaitingProblems
var _ = (*webconf_situation.Situation).WhoCan
var _ func(*webconf_situation.Situation, string, string) string = (*webconf_situation.Situation).WhoOpens
var _ *webconf_situation.SlotCopies
var _ = &new(webconf_situation.SlotCopies).Absent
var _ *int = &new(webconf_situation.SlotCopies).Accepted
var _ *int = &new(webconf_situation.SlotCopies).Incomplete
var _ *int = &new(webconf_situation.SlotCopies).Keys
var _ *int = &new(webconf_situation.SlotCopies).Missing
var _ = &new(webconf_situation.SlotCopies).Offer
var _ *cluster.SyncPolicy = &new(webconf_situation.SlotCopies).Policy
var _ *string = &new(webconf_situation.SlotCopies).Slot
var _ *int = &new(webconf_situation.SlotCopies).Unknown
var _ = webconf_situation.SlotCopies.Mark
var _ *webconf_situation.SomeNodes
var _ = (*[]string)(new(webconf_situation.SomeNodes))
var _ func(webconf_situation.SomeNodes) string = webconf_situation.SomeNodes.String
var _ *webconf_situation.Source
var _ = &new(webconf_situation.Source).Console
var _ func(*webconf_situation.Source, *cluster.State) node_backups.View = (*webconf_situation.Source).Backups
var _ = (*webconf_situation.Source).Complete
var _ func(*webconf_situation.Source, *node.Member) ([]node_coverage.KeyCoverage, node_coverage.Summary, uint64) = (*webconf_situation.Source).Coverage
var _ func(*webconf_situation.Source, *node.Member) *node_acts.Findings = (*webconf_situation.Source).Findings
var _ = (*webconf_situation.Source).Glance
var _ = (*webconf_situation.Source).GlanceAt
var _ = (*webconf_situation.Source).Look
var _ = (*webconf_situation.Source).LookHere
var _ func(*webconf_situation.Source, *cluster.State) *cluster.Restorers = (*webconf_situation.Source).Restorers
var _ *webconf_situation.Token
var _ map[webconf_situation.Token]bool
var _ *string = &new(webconf_situation.Token).By
var _ *string = &new(webconf_situation.Token).ClosedBy
var _ *cluster.CodeFacts = &new(webconf_situation.Token).CodeFacts
var _ *bool = &new(webconf_situation.Token).CodeRefused
var _ *time.Time = &new(webconf_situation.Token).CodeSince
var _ *bool = &new(webconf_situation.Token).Custodians
var _ *bool = &new(webconf_situation.Token).Fixed
var _ *bool = &new(webconf_situation.Token).FixedKeys
var _ *bool = &new(webconf_situation.Token).Kept
var _ *int = &new(webconf_situation.Token).Keys
var _ *string = &new(webconf_situation.Token).Label
var _ *time.Time = &new(webconf_situation.Token).Listed
var _ *int = &new(webconf_situation.Token).Loose
var _ *int = &new(webconf_situation.Token).Max
var _ *int = &new(webconf_situation.Token).Min
var _ *string = &new(webconf_situation.Token).Mode
var _ *string = &new(webconf_situation.Token).Module
var _ *string = &new(webconf_situation.Token).Named
var _ *bool = &new(webconf_situation.Token).NoToken
var _ *string = &new(webconf_situation.Token).Node
var _ *bool = &new(webconf_situation.Token).Online
var _ *time.Time = &new(webconf_situation.Token).Opened
var _ *string = &new(webconf_situation.Token).OpenedBy
var _ *bool = &new(webconf_situation.Token).OwnKeys
var _ *string = &new(webconf_situation.Token).Reason
var _ *cluster.List[string] = &new(webconf_situation.Token).Same
var _ *string = &new(webconf_situation.Token).Serial
var _ *bool = &new(webconf_situation.Token).SharedCode
var _ *time.Time = &new(webconf_situation.Token).Since
var _ *cluster.SeatState = &new(webconf_situation.Token).State
var _ *time.Time = &new(webconf_situation.Token).Tried
var _ *string = &new(webconf_situation.Token).Unnoticed
var _ *int = &new(webconf_situation.Token).Unsupported
var _ *node_slots.View = &new(webconf_situation.Token).View
var _ *bool = &new(webconf_situation.Token).Waits
var _ func(webconf_situation.Token) bool = webconf_situation.Token.Active
var _ func(webconf_situation.Token) string = webconf_situation.Token.AuthMode
var _ = webconf_situation.Token.Conceal
var _ func(webconf_situation.Token) bool = webconf_situation.Token.Generated
var _ = webconf_situation.Token.Mark
var _ func(webconf_situation.Token) bool = webconf_situation.Token.NeedsCode
var _ func(webconf_situation.Token) bool = webconf_situation.Token.NeedsCustodians
var _ func(webconf_situation.Token) bool = webconf_situation.Token.Stored
var _ func(webconf_situation.Token) bool = webconf_situation.Token.StoredCodeWorks
var _ *webconf_situation.TokenGroup[string]
var _ = &new(webconf_situation.TokenGroup[string]).Nodes
var _ *string = &new(webconf_situation.TokenGroup[string]).Value
var _ *webconf_situation.Tokens
var _ = webconf_situation.Tokens.In
var _ = webconf_situation.Tokens.Modes
var _ = webconf_situation.Tokens.Nodes
var _ = webconf_situation.Tokens.On
var _ = webconf_situation.Tokens.States
var _ = webconf_situation.Tokens.Unguarded
var _ = webconf_situation.Tokens.Where

const _ = webconf_situation.Warn

var _ func(bool) webconf_words.Mark = webconf_words.AbilityMark
var _ func(time.Time) string = webconf_words.Absolute
var _ func(string) string = webconf_words.ActWord
var _ func([]string) string = webconf_words.And
var _ func(int) string = webconf_words.Are
var _ = webconf_words.BackedUpMark
var _ = webconf_words.BackupAdvice
var _ = webconf_words.BackupCause
var _ func(string) string = webconf_words.ByWord
var _ func(node.CertState) webconf_words.Mark = webconf_words.CertificateMark
var _ *html_template.FuncMap = &webconf_words.Functions
var _ func(string) string = webconf_words.Grouped
var _ func([]byte, *time.Location) []byte = webconf_words.InZone
var _ func(string) string = webconf_words.JobWord
var _ func([]backup.LeftOut) string = webconf_words.LeftOut
var _ *webconf_words.Mark
var _ map[webconf_words.Mark]bool
var _ *string = &new(webconf_words.Mark).Icon
var _ *string = &new(webconf_words.Mark).Tone
var _ *string = &new(webconf_words.Mark).Word
var _ func(cluster.Node, node_acts.Seen) webconf_words.Mark = webconf_words.MemberMark
var _ func(int, string) string = webconf_words.Plural
var _ func(string) string = webconf_words.PolicyWord
var _ func(node_coverage.Presence) webconf_words.Mark = webconf_words.PresenceMark
var _ func(time.Time, time.Time) string = webconf_words.Relative
var _ func(cluster.Requirement) string = webconf_words.Requirement
var _ func(bool) webconf_words.Mark = webconf_words.RestartMark
var _ func(cluster.Permission) string = webconf_words.Right
var _ func(string) string = webconf_words.RoleWord
var _ func([]cluster.RoleGrant) []string = webconf_words.RolesWords
var _ func(cluster.SeatState, string) webconf_words.Mark = webconf_words.SeatMark
var _ func(string) string = webconf_words.Sentence
var _ func(time.Duration) string = webconf_words.Span
var _ func(string) string = webconf_words.Stopped
var _ func(cluster.SyncPolicy) string = webconf_words.TravelWords
