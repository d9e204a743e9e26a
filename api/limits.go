package api

import (
	"time"

	"github.com/keyferry/keyferry/syncpkg"
)

// Limits of request bodies, in bytes. The forms of WebConf have the same limits.
const (
	// MaxJSON is enough for an application with 1,000 slots, which takes 40 KiB.
	MaxJSON = 64 << 10

	// MaxKeyList is enough for 5,000 fingerprints, which take 340 kB.
	MaxKeyList = 512 << 10

	// MaxPackage is enough for the largest package and a form around it.
	MaxPackage = syncpkg.MaxHead + syncpkg.MaxBody + 64<<10

	// MaxBackup is the limit of a file in a tar archive.
	MaxBackup = 8 << 30
)

const (
	// MaxWait limits how long one request waits for a job or for keys.
	MaxWait = 60 * time.Second

	// MaxPage is the maximum number of items in one page of a list.
	MaxPage = 1000

	// MaxInvitationHours limits the validity of an invitation. Package cluster enforces the same limit.
	MaxInvitationHours = 24

	// ReplacementTime is the time that a node's replacement has to join. It may have to be installed first.
	ReplacementTime = MaxInvitationHours * time.Hour
)
