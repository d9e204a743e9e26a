package hsm

import "time"

// Sizes that parent and child hold each other to. Each is far above what real tokens hold and far
// below what would hurt.
const (
	// MaxFrame bounds one message between parent and child: a listing of 5,000 keys with their public
	// keys takes 4 MiB.
	MaxFrame = 64 << 20
	// MaxWrapped bounds one wrapped key: RSA 16384 in PKCS#8 is 9.3 KiB.
	MaxWrapped = 16 << 10
	// MaxPackageKey bounds a wrapped package key: RSA 4096 makes 512 bytes of it.
	MaxPackageKey = 512
	// MaxBatch bounds the keys of one export or import call, so that a call ends well within its deadline.
	MaxBatch = 64
	// MaxLabel bounds labels and IDs that people give: PKCS#11 sets no limit, modules keep at least 255 bytes.
	MaxLabel = 255
	// MaxName bounds those that programs have given.
	MaxName = 4 << 10
	// MaxCertificate bounds one certificate object.
	MaxCertificate = 64 << 10
	// MaxData bounds the value of a data object that travels. They are for small facts; a few hundred go in one listing.
	MaxData = 4 << 10
	// MaxCode bounds a code before it is handed to a module: SoftHSM takes 255 bytes, NSS 500.
	MaxCode = 512
	// MaxMechanisms bounds CKA_ALLOWED_MECHANISMS: SoftHSM knows 70.
	MaxMechanisms = 64
	// SignSessions is how many sessions are kept for signatures on each open token: some devices have 16 for all programs.
	SignSessions = 8
	// networkSessions replaces SignSessions where sessions mostly wait for the network.
	networkSessions = 32
	// networkLanes is how many of them work on many objects.
	networkLanes = 8
	// MaxSign bounds what is signed in one call. Ed25519 and ML-DSA sign whole messages, such as a CRL.
	MaxSign = 16 << 20
	// MaxOAEPLabel bounds the label of RSA-OAEP. Protocols use a few words.
	MaxOAEPLabel = 1 << 10
	// MaxRandom bounds the random bytes of one call.
	MaxRandom = 32 << 10
)

// Deadlines after which a module counts as hung and its child is ended. A network HSM under load may
// take seconds; a person waits for most of these.
const (
	openDeadline   = 60 * time.Second // loading a library, finding its tokens
	listDeadline   = 60 * time.Second // 5,000 objects take SoftHSM 2 s
	codeDeadline   = 30 * time.Second // logging in, changing a code: slow hash on purpose
	keyDeadline    = 30 * time.Second // one signature, one derivation
	makeDeadline   = 5 * time.Minute  // RSA 4096 on a smart card
	batchDeadline  = 3 * time.Minute  // MaxBatch keys at 2 s each
	selfDeadline   = 5 * time.Minute
	drainDeadline  = 20 * time.Second // waiting for calls to end before a restart
	restartBackoff = 100 * time.Millisecond
	restartMost    = 10 * time.Second
)
