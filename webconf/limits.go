package webconf

import (
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httpserve"
)

// All limits of the package, each with its reason.
const (
	// Forms and files have the limits of the API.
	maxForm    = api.MaxJSON
	maxKeyList = api.MaxKeyList
	maxUpload  = api.MaxPackage
	maxBackup  = api.MaxBackup
	uploadTime = httpserve.TransferTimeout

	// maxKeyCertificates bounds the certificates that come with a private key, in PEM: a chain of ten takes 25 kB. Even if each byte is
	// escaped in the form, they fit into maxKeyList with the key.
	maxKeyCertificates = 128 << 10

	// maxKept bounds the forms that are kept until they are approved: there are 20 open requests of a person at most.
	maxKept = 200

	// maxConnections bounds those of browsers that are open at once: five for each of 200 accounts. With TLS and HTTP/2
	// each takes some 60 kB, and a file descriptor that Raft and the HSM workers need as well.
	maxConnections = 1000

	// maxRequests bounds the requests of one browser that are under way: its windows that keep themselves up to date, and a
	// page with what belongs to it.
	maxRequests = 32

	// headTime is for the handshake and the head of a request, quietTime for a connection that nobody uses, and stuckTime
	// for one that takes no byte of an answer.
	headTime  = 10 * time.Second
	quietTime = 2 * time.Minute
	stuckTime = 30 * time.Second

	// maxHead bounds the head of a request: an address with a filter, and the cookies of a host with several nodes.
	maxHead = 32 << 10

	// peerTime is how long a page waits for what only another node can tell.
	peerTime = 5 * time.Second

	// Pages wait for a token as long as the API does.
	lookTime   = httpserve.ListKeysTimeout
	createTime = httpserve.CreateKeyTimeout

	// briefJob is how long a form waits for the result of its job, before it shows the progress instead.
	briefJob = 5 * time.Second

	// pollSeconds is how often a visible page fetches itself again.
	pollSeconds = 2

	// Streams of news about coverage. All together may not take the connections that others need.
	mostSessionStreams = 6
	mostStreams        = 200
	streamPause        = time.Second      // between two pieces of news
	streamLook         = 2 * time.Second  // how often it is seen which nodes answer, and whether the session goes on
	streamBeat         = 20 * time.Second // after which a sign of life is sent, so that who has gone is noticed
	streamLife         = time.Hour        // the browser asks again by itself

	// Rows of one page: what people scroll through, and what a browser draws at once.
	coverageRows = 100
	historyRows  = 15 // of a key
	mostColumns  = 8  // nodes of the matrix; with more of them, only those that lack a key are named
	mostLacks    = 5  // of those nodes in one row
	auditRows    = 50
	objectRows   = 50  // of people, nodes, applications and signing clients
	offeredKeys  = 30  // of a slot, to select for a signing client
	plannedRows  = 200 // keys to choose from for a package
	mostPackages = 10  // on the page where they are made; packageRows where all are listed
	packageRows  = 50
	mostOffers   = 4 // packages that can be downloaded with one click
	syncSlotRows = 20
	backupRows   = 50 // of nodes, drills and keys in escrow
	slotRows     = 50
	slotNodeRows = 20 // on the page of a slot
	slotKeys     = 5  // likewise
	mostJobs     = 50
	mostJobKeys  = 200 // of one import's report
)
