package hsm

import (
	"crypto"
	"time"
)

// The operations that a child knows, with what they take and give. They are coarse: one call lists a
// token, one call imports a batch of keys.
const (
	OpOpen      = "open"       // OpenArgs -> Info: load and initialize the module; the first call
	OpInfo      = "info"       // Empty -> Info
	OpStopTests = "stop-tests" // Empty -> Empty: running self-tests end with Stale after their current step
	OpInitToken = "init-token" // InitTokenArgs -> InitTokenReply
	OpLogin     = "login"      // CodeArgs -> Empty
	OpLogout    = "logout"     // TokenArgs -> Empty
	OpSetCode   = "set-code"   // SetCodeArgs -> Empty
	OpObjects   = "objects"    // ObjectsArgs -> Changes
	OpGlance    = "glance"     // GlanceArgs -> GlanceReply: whether Objects would list something else
	OpGlanced   = "glanced"    // ObjectsArgs -> Changes: what the last glance found
	OpReread    = "reread"     // RereadArgs -> Changes
	OpPublic    = "public"     // PublicArgs -> PublicObjects: what the token shows without its code
	OpContents  = "contents"   // PublicArgs -> BytesReply: a digest for each object that this child sees
	OpDatabase  = "database"   // Empty -> BytesReply: the path of the file with the objects, if it is known
	OpGenerate  = "generate"   // GenerateArgs -> Key
	OpDestroy   = "destroy"    // RefArgs -> Empty
	OpRemove    = "remove"     // KeysArgs -> KeysReply: keys with what stands beside them
	OpSeal      = "seal"       // KeysArgs -> KeysReply
	OpFreeze    = "freeze"     // KeysArgs -> KeysReply
	OpRename    = "rename"     // RenameArgs -> KeysReply
	OpAdapt     = "adapt"      // AdaptArgs -> KeysReply

	OpSetAttributes = "set-attributes" // SetAttributesArgs -> KeysReply

	OpSign            = "sign"       // SignArgs -> BytesReply
	OpDecrypt         = "decrypt"    // DecryptArgs -> BytesReply
	OpSecret          = "secret"     // SecretArgs -> BytesReply
	OpCatalog         = "catalog"    // TokenArgs -> Catalog
	OpRandom          = "random"     // RandomArgs -> BytesReply
	OpAgree           = "agree"      // AgreeArgs -> BytesReply
	OpStore           = "store"      // StoreArgs -> Empty: certificate objects
	OpStoreData       = "store-data" // StoreDataArgs -> Empty
	OpSweep           = "sweep"      // SweepArgs -> SweepReply
	OpExport          = "export"     // ExportArgs -> ExportReply
	OpAddress         = "address"    // AddressArgs -> BytesReply
	OpWrap            = "wrap"       // WrapArgs -> WrapReply
	OpImport          = "import"     // ImportArgs -> OpenedReply
	OpUnwrap          = "unwrap"     // UnwrapArgs -> UnwrapReply
	OpTry             = "try"        // UnwrapArgs -> UnwrapReply: opens what an export has wrapped, and leaves nothing
	OpMakeLock        = "make-lock"  // MakeLockArgs -> Lock
	OpOpenLock        = "open-lock"  // OpenLockArgs -> ExportReply
	OpTakeShare       = "take-share" // TakeShareArgs -> Empty
	OpUseShare        = "use-share"  // UseShareArgs -> Empty
	OpUnlock          = "unlock"     // EndArgs -> Empty
	OpUnwrapForRewrap = "hand-on"    // UnwrapForRewrapArgs -> ExportReply
	OpRewrap          = "rewrap"     // ImportArgs -> ExportReply: as hand-on, with a key that is on the token
	OpEnd             = "end"        // EndArgs -> Empty: ends an export, an import or the opening of a lock
	OpTouch           = "touch"      // TouchArgs -> Empty: writes, and leaves nothing
	OpSelfTest        = "self-test"  // TestArgs -> SelfTestReply
	OpRecheck         = "recheck"    // TestArgs -> SelfTestReply

	OpTestProgress = "test-progress" // TokenArgs -> progress.Report, of a running self-test or recheck

	OpCreates  = "creates"   // TokenArgs -> CreatesReply
	OpPIVSlots = "piv-slots" // TokenArgs -> PIVSlotsReply
	OpWritePIV = "write-piv" // PIVWriteArgs -> PIVWriteReply
	OpProbe    = "probe"     // ProbeArgs -> ProbeReply: while no token is open
)

// Arguments and replies. Bytes named Code are wiped by both sides after use.
type (
	Empty      struct{}
	TokenArgs  struct{ Serial string }
	PublicArgs struct{ Serial, Label string } // Label is for Info.Find, here and below
	TouchArgs  struct {
		Serials []string          // of tokens whose serial number says which they are
		Labels  map[string]string // by serial, of the others
	}
	OpenArgs struct {
		Path     string
		InitArgs string // handed to C_Initialize as its reserved argument (NSS)
		Epoch    uint64
		Files    string // the folder in which the module keeps its tokens, if that is known
		Journal  string // the beginning of the paths of the journal's files; none are written if it is empty
		Room     string // calls that write to a token are refused unless there is space in this folder
		Fatal    string // the file to which the child writes a FatalCall

		DeriveIsFatal bool // keys must not prove their identity by key agreement
	}
	TestArgs struct {
		Serial string
		Fatal  FatalSteps
	}
	ProbeArgs struct {
		Fatal FatalSteps
	}
	InitTokenArgs struct {
		Label       string
		OfficerCode []byte
		Code        []byte
	}
	InitTokenReply struct {
		Token TokenInfo // the new one
		Slot  uint      // where it is
		Info  *Info
	}
	CodeArgs struct {
		Serial, Label string
		Code          []byte
	}
	SetCodeArgs struct {
		Serial, Label string
		Old, New      []byte
	}
	ObjectsArgs struct {
		Serial     string
		Generation uint64 // what the caller has; 0 for nothing
		Fresh      bool   // read every attribute again, do not rely on what was read before
	}
	RereadArgs struct {
		Serial     string
		Keys       []Ref
		Generation uint64 // as in ObjectsArgs
	}
	GlanceArgs struct {
		Serial string
		Depth  Depth
		Limit  time.Duration // for comparing known objects; zero: none
	}
	GlanceReply struct { // small, because it is sent several times in a second
		Generation uint64
		Effort     Effort
		More       bool
		Due        time.Time
		Surplus    bool // the token has files for which the module finds no object
		Large      bool // as in Objects
	}
	GenerateArgs struct {
		Serial string
		Spec   KeySpec
		Domain string // see Token.In, here and below
	}
	RefArgs struct {
		Serial string
		Ref    Ref
	}
	KeysArgs struct {
		Serial string
		Keys   []Key // as they were listed
		Domain string
	}
	KeysReply  struct{ Keys []Changed }
	RenameArgs struct {
		Serial string
		Key    Key // as it was listed
		ID     []byte
		Label  string
	}
	AdaptArgs struct {
		Serial string
		Keys   []Adaptation
	}
	SignArgs struct {
		Serial    string
		Ref       Ref
		Mechanism Mechanism
		Data      []byte
		Hash      crypto.Hash // this and the following as in Method
		Salt      int
		Hashes    crypto.Hash
	}
	DecryptArgs struct {
		Serial  string
		Ref     Ref
		Modulus []byte // that the object must have
		Method  Method
		Data    []byte
	}
	RandomArgs struct {
		Serial string
		Length int
	}
	BytesReply struct{ Bytes []byte }
	AgreeArgs  struct {
		Serial string
		Ref    Ref
		Point  []byte // uncompressed, on the key's curve
	}
	StoreArgs struct {
		Serial       string
		Certificates []Certificate
	}
	StoreDataArgs struct {
		Serial string
		Data   []Data
	}
	SweepArgs struct {
		Serial string
		IDs    [][]byte // CKA_IDs of imports that a journal says were begun and not proved
		Settle time.Duration
	}
	SweepReply struct{ Removed int }
	ExportArgs struct {
		Serial string
		Scheme string
		Domain string
	}
	ExportReply struct {
		Session   uint64
		Ephemeral []byte
	}
	AddressArgs struct {
		Session  uint64
		Receiver Receiver
	}
	WrapArgs struct {
		Session uint64
		Keys    []Ref
	}
	WrapReply  struct{ Keys []Wrapped }
	ImportArgs struct {
		Serial     string
		Transport  Ref
		Ephemeral  []byte
		Context    []byte
		PackageKey []byte
		Scheme     string // empty: Scheme
		Domain     string
		NoSecrets  bool   // see Envelope
		Listed     uint64 // see Envelope
	}
	OpenedReply struct{ Session uint64 }
	UnwrapArgs  struct {
		Session   uint64
		Challenge []byte
		Keys      []Incoming
		Rehearse  bool // in OpTry: see Import.Try
	}
	UnwrapReply  struct{ Keys []Arrived }
	MakeLockArgs struct {
		Serial  string
		Need    int
		Holders [][]byte // points
		Copies  []Copy
	}
	OpenLockArgs struct {
		Serial string
		Lock   Lock
	}
	TakeShareArgs struct {
		Session uint64
		Share   int
		Given   Given
		About   []byte
	}
	UseShareArgs struct {
		Session uint64
		Share   int
		Code    []byte // scalar on P-521
	}
	UnwrapForRewrapArgs struct {
		Session    uint64 // of the opened lock
		Ephemeral  []byte
		Context    []byte
		PackageKey []byte
	}
	EndArgs       struct{ Session uint64 }
	SelfTestReply struct{ Abilities []Ability }
	CreatesReply  struct{ Kinds []KeySpec }
	PIVSlotsReply struct{ Slots []PIVSlot }
	PIVWriteArgs  struct {
		Serial              string
		Code, ManagementKey []byte // both are wiped
		ID                  byte
		Contents            string  // of the slot, as it was listed
		Spec                KeySpec // of the key to create, unless there is a Certificate to store
		Certificate         []byte
		Try                 bool // only test the management key
	}
	ProbeReply struct {
		Info       Info
		Missing    []string        // functions
		Mechanisms map[uint][]uint // numbers, by slot
	}
)

// Mechanism names how data is signed, apart from any module's numbers.
type Mechanism string

// The mechanisms that signers and proofs use. Hashes are computed by the caller; the RSA
// ones take the digest (with PSS the salt is as long as the digest).
const (
	ECDSA        Mechanism = "ecdsa"          // data is a digest, the result r||s
	RSAPKCS1     Mechanism = "rsa-pkcs1"      // data is a DigestInfo
	RSAPSSSHA256 Mechanism = "rsa-pss-sha256" // data is a SHA-256 digest
	RSAPSSSHA384 Mechanism = "rsa-pss-sha384" // data is a SHA-384 digest
	RSAPSSSHA512 Mechanism = "rsa-pss-sha512" // data is a SHA-512 digest
	EdDSA        Mechanism = "eddsa"          // data is the message
	CMAC         Mechanism = "cmac"           // AES keys; data is the message
	HMACSHA256   Mechanism = "hmac-sha256"    // generic secrets; data is the message
)
