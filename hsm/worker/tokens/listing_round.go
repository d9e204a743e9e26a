// This file plans the polling of known objects. PKCS#11 does not report that another program has changed an object, and its handle
// stays the same. So the worker compares its cached objects with the token in rounds. A round mostly reads only the "names":
// CKA_ID and CKA_LABEL, and for keys also CKA_EXTRACTABLE. It can be spread over several calls; listing_update.go does the
// reading.

package tokens

import (
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// fullReadRounds is the number of rounds in which every object is read in full once. Attributes other than names, such as usages
// and dates, seldom change, and add a tenth to the cost of a round this way.
const fullReadRounds = 64

// companionRounds is the number of rounds in which the names of all public keys, certificates and data objects are compared. Those of a key
// that changed are compared at once, so only a new name of a certificate alone is noticed later.
const companionRounds = 4

// fewObjects is the largest token that is read in full after a write. In SoftHSM that takes 40 ms.
const fewObjects = 256

// A readLevel selects how much of an object is read.
type readLevel int

const (
	readNothing readLevel = iota
	readNames             // the names, and all attributes if those differ
	readFull
)

// A comparisonRound is the queue of known objects that are still to be compared with the token.
type comparisonRound struct {
	number int
	queue  []pkcs11.ObjectHandle
	checks map[pkcs11.ObjectHandle]readLevel // how much to read of each object in the queue
}

// plan begins a round: it queues the objects that a scan of depth d compares, keys first. Those that are already waiting keep
// their place, so that each is reached however often a round is planned.
func (r *comparisonRound) plan(handles []pkcs11.ObjectHandle, known map[pkcs11.ObjectHandle]p11.Object, d ScanDepth) {
	if d == ScanNew || d == scanRoundOnly {
		return
	}
	if len(r.queue) == 0 {
		r.checks = make(map[pkcs11.ObjectHandle]readLevel, len(handles))
	}

	r.number++
	var others []pkcs11.ObjectHandle
	for i, h := range handles {
		o, isKnown := known[h]
		level := readLevelAt(r.number+i, o, d)
		queued := r.checks[h] != readNothing
		if !isKnown || level == readNothing || (queued && d != scanFull) {
			continue
		}

		switch {
		case queued: // it keeps its place, and is now read in full
		case o.IsKey():
			r.queue = append(r.queue, h)
		default:
			others = append(others, h)
		}
		r.checks[h] = level
	}

	r.queue = append(r.queue, others...)
}

// readLevelAt returns how much of an object a round reads. turn is the round's number plus the object's position, so that the
// expensive reads are spread evenly over the rounds.
func readLevelAt(turn int, o p11.Object, d ScanDepth) readLevel {
	switch {
	case turn%fullReadRounds == 0 || d == scanFull:
		return readFull
	case o.IsKey() || d == scanAllNames || turn%companionRounds == 0:
		return readNames
	}
	return readNothing
}

func (r *comparisonRound) next() (pkcs11.ObjectHandle, readLevel) {
	h := r.queue[0]
	c := r.checks[h]
	r.queue = r.queue[1:]
	delete(r.checks, h)
	return h, c
}
