package api

import (
	"time"

	"github.com/keyferry/keyferry/syncpkg"
)

// Limits of request bodies, in bytes. The console's forms have the same.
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
	// MaxWait is the longest that one request waits for a job or for keys.
	MaxWait = 60 * time.Second

	// MaxPage is the most items that one page of a list has.
	MaxPage = 1000

	// MaxInvitationHours is the longest that an invitation is valid. Package cluster enforces the same limit.
	MaxInvitationHours = 24

	// ReplacementTime is how long the replacement of a node has to join. It may have to be installed first.
	ReplacementTime = MaxInvitationHours * time.Hour
)
