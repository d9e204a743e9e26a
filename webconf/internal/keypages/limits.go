package keypages

import (
	"time"

	"github.com/keyferry/keyferry/api/httpserve"
)

// lookTime is how long a page waits for a token to list its keys: as long as the API does.
const lookTime = httpserve.ListKeysTimeout

// MaxKeyCertificates bounds the certificates that come with a private key, in PEM: a chain of ten takes 25 kB. Even if each byte is
// escaped in the form, they fit into base.MaxKeyList with the key.
const MaxKeyCertificates = 128 << 10

// peerTime is how long a page waits for what only another node can tell.
const peerTime = 5 * time.Second

// The pace of the news about coverage.
const (
	streamPause = time.Second      // between two pieces of news
	streamLook  = 2 * time.Second  // how often it is seen which nodes answer, and whether the session goes on
	streamBeat  = 20 * time.Second // after which a sign of life is sent, so that who has gone is noticed
	streamLife  = time.Hour        // the browser asks again by itself
)

// Rows of one page: what people scroll through, and what a browser draws at once.
const (
	historyRows  = 15  // of a key
	MostColumns  = 8   // nodes of the matrix; with more of them, only those that lack a key are named
	mostLacks    = 5   // of those nodes in one row
	PlannedRows  = 200 // keys to choose from for a package
	mostPackages = 10  // on the page where they are made; packageRows where all are listed
	packageRows  = 50
	mostOffers   = 4 // packages that can be downloaded with one click
	syncSlotRows = 20
)
