package words

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/syncpkg"
)

// The tones of a Mark. Each is also a class in the style sheet.
const (
	OK   = "ok"
	Warn = "warn"
	Bad  = "bad"
	Mute = "mute"
	Info = "info"
)

// A Mark shows a state as a tone, an icon and a word, so that color is never the only sign.
type Mark struct {
	Tone string
	Icon string // name in the sprite
	Word string
}

// toneIcon returns the icon of a banner.
func toneIcon(tone string) string {
	switch tone {
	case OK, Warn:
		return tone
	case Bad:
		return "alert"
	}
	return "info"
}

// SeatMark returns the mark for the state of a node's token in a slot.
func SeatMark(state cluster.SeatState, mode string) Mark {
	switch {
	case state == cluster.Active:
		return Mark{OK, "ok", "Active"}
	case state == cluster.Down && mode != cluster.Generated: // it waits for its code
		return Mark{Warn, "wait", "Closed"}
	case state == cluster.Down:
		return Mark{Bad, "bad", "Closed"}
	}
	return Mark{Bad, "bad", "Not working"}
}

// modeWord names an authentication mode.
func modeWord(mode string) string {
	switch mode {
	case cluster.Generated:
		return "Generated"
	case cluster.Manual:
		return "Manual"
	case cluster.Shared:
		return "Shared"
	case "kept":
		return "Kept"
	}
	return mode
}

// TravelWords describes how the keys of a slot are synchronized. Pages have their own wording, because that of package cluster
// is hashed into the audit log and cannot change.
func TravelWords(p cluster.SyncPolicy) string {
	words := []string{"Keys are synchronized by package file"}
	switch p.Mode {
	case cluster.Automatic:
		words[0] = "Keys are synchronized automatically"
	case cluster.OnApproval:
		words[0] = "Keys are synchronized after release by a person"
	case cluster.ByDevice:
		words[0] = "The HSMs copy keys themselves"
	}
	if len(p.Nodes) > 0 {
		words = append(words, "to "+And(p.Nodes)+" only")
	}
	if len(p.Types) > 0 {
		words = append(words, "only "+And(p.Types)+" keys")
	}
	if p.Most > 0 {
		words = append(words, fmt.Sprintf("more than %s at once wait for release", Plural(p.Most, "key")))
	}
	if p.Data {
		words = append(words, "with public data objects")
	}
	if p.Certificates {
		words = append(words, "with certificates that belong to no key")
	}
	if p.Deletions > 0 {
		words = append(words, p.DeletionWords())
	}
	if p.BackupFirst {
		words = append(words, "sealed once all nodes have them and they are backed up")
	} else if p.Seal {
		words = append(words, "sealed once all nodes have them")
	}
	if p.Ready > 0 {
		words = append(words, "ready when on "+Plural(p.Ready, "node"))
	}
	return strings.Join(words, "; ")
}

// wayMark shows how a key gets to a node that lacks it.
func wayMark(s coverage.WayState) Mark {
	switch s {
	case coverage.WayDue:
		return Mark{OK, "ok", "Copied automatically"}
	case coverage.WayGoing:
		return Mark{OK, "wait", "In progress"}
	case coverage.WayReleases:
		return Mark{Warn, "wait", "Awaiting release"}
	case coverage.WayRemoved:
		return Mark{Warn, "none", "Removed there"}
	case coverage.WayDeleted:
		return Mark{Mute, "none", "Deleted there, still on other nodes"}
	case coverage.WayByHand:
		return Mark{Mute, "package", "By package file"}
	case coverage.WayByDevice:
		return Mark{Warn, "hsm", "Copied by the HSM"}
	case coverage.WayWaits:
		return Mark{Warn, "slots", "Waiting for the node"}
	case keysync.WayOutside:
		return Mark{Mute, "none", "Not participating"}
	case "":
		return Mark{Mute, "unknown", "Not known"}
	}
	return Mark{Bad, "bad", "Cannot be copied"}
}

// RoleWord returns the display name of a role.
func RoleWord(role string) string {
	switch role {
	case cluster.SecurityOfficer:
		return "Security Officer"
	case cluster.CryptoOfficer:
		return "Crypto Officer"
	case cluster.CryptoUser:
		return "Crypto User"
	case cluster.Auditor:
		return "Auditor"
	case cluster.BackupOperator:
		return "Backup Operator"
	}
	return role
}

// RolesWords returns the roles of an account, each with its slots.
func RolesWords(roles []cluster.RoleGrant) []string {
	if len(roles) == 0 {
		return []string{"No role"}
	}
	words := make([]string, len(roles))
	for i, r := range roles {
		words[i] = RoleWord(r.Role)
		if len(r.Slots) > 0 {
			words[i] += " for " + And(r.Slots)
		}
	}
	return words
}

// PresenceMark shows whether a node has a key.
func PresenceMark(p coverage.Presence) Mark {
	switch p {
	case coverage.Present:
		return Mark{OK, "check", "Present"}
	case coverage.Incomplete:
		return Mark{Bad, "warn", "Incomplete"}
	case coverage.Missing:
		return Mark{Bad, "missing", "Missing"}
	case coverage.Differs:
		return Mark{Bad, "warn", "Differs"}
	case coverage.NotExtractable:
		return Mark{Bad, "none", "Cannot be copied"}
	case coverage.SlotDown:
		return Mark{Mute, "slots", "Slot closed"}
	case coverage.Unknown:
		return Mark{Mute, "unknown", "Unknown"}
	case coverage.Removed:
		return Mark{Bad, "minus", "Removed here"}
	case coverage.LeftOut:
		return Mark{Mute, "none", "Left out"}
	}
	return Mark{Mute, "unknown", string(p)}
}

// destroyedMark shows whether a node has destroyed a key as requested.
func destroyedMark(d cluster.Destroyed) Mark {
	switch {
	case !d.Time.IsZero():
		return Mark{OK, "ok", "Destroyed"}
	case d.Problem != "":
		return Mark{Bad, "bad", "Not destroyed"}
	}
	return Mark{Warn, "warn", "Not yet"}
}

// resultMark shows the result of an action in the audit log.
func resultMark(result string) Mark {
	switch result {
	case cluster.Done:
		return Mark{OK, "ok", "Done"}
	case cluster.Refused:
		return Mark{Warn, "none", "Refused"}
	case cluster.Failed:
		return Mark{Bad, "bad", "Failed"}
	case cluster.Started:
		return Mark{Mute, "wait", "In progress"}
	}
	return Mark{Mute, "unknown", result}
}

func packageMark(s coverage.PackageState) Mark {
	switch s {
	case coverage.PackageImported:
		return Mark{OK, "ok", "Imported"}
	case coverage.PackageWaiting:
		return Mark{Warn, "wait", "Pending"}
	case coverage.PackageFailed:
		return Mark{Bad, "warn", "Partly imported"}
	case coverage.PackageRefused:
		return Mark{Bad, "bad", "Refused"}
	case coverage.PackageExpired:
		return Mark{Mute, "none", "Expired"}
	case coverage.PackageGone:
		return Mark{Bad, "missing", "File missing"}
	case coverage.PackageWithdrawn:
		return Mark{Mute, "none", "Withdrawn"}
	}
	return Mark{Mute, "unknown", string(s)}
}

// wayWord says how a package is transferred.
func wayWord(auto bool) string {
	if auto {
		return "automatic"
	}
	return "by package file"
}

func jobMark(state string) Mark {
	switch state {
	case acts.JobRunning:
		return Mark{Mute, "wait", "Running"}
	case acts.JobDone:
		return Mark{OK, "ok", "Done"}
	}
	return Mark{Bad, "bad", "Failed"}
}

func JobWord(kind string) string {
	switch kind {
	case "build":
		return "Create package"
	case "import":
		return "Import package"
	case "restore":
		return "Restore keys from a backup"
	case "recover":
		return "Recover key from escrow"
	case "activate":
		return "Activate slots"
	case "restart":
		return "Restart application"
	case "drill":
		return "Drill"
	}
	return kind
}

// jobNoun returns the unit that a job counts.
func jobNoun(kind string) string {
	if kind == "activate" {
		return "token"
	}
	return "key"
}

// keyMark shows the result of importing a key of a package.
func keyMark(r syncpkg.Result) Mark {
	switch r {
	case syncpkg.Imported:
		return Mark{OK, "ok", "Imported"}
	case syncpkg.AlreadyThere:
		return Mark{Mute, "check", "Already there"}
	case syncpkg.Conflict:
		return Mark{Warn, "warn", "Conflict"}
	}
	return Mark{Bad, "bad", "Failed"}
}

// previewMark shows what an import would do with a key of a package.
func previewMark(action string) Mark {
	switch action {
	case keysync.ActionImport:
		return Mark{OK, "plus", "Import"}
	case keysync.ActionSkip:
		return Mark{Mute, "check", "Already there"}
	case keysync.ActionRefuse:
		return Mark{Warn, "warn", "Refused"}
	}
	return Mark{Warn, "warn", "Conflict"}
}

func tokenMark(t modules.TokenView) Mark {
	switch {
	case t.Use == modules.UseSlot && !t.LoggedIn && !t.CodeLocked && !t.CodeFinalTry:
		return Mark{Warn, "wait", "Closed"}
	case t.Problem != "":
		return Mark{Bad, "alert", "Needs attention"}
	case t.Use == modules.UseFree:
		return Mark{Mute, "free", "Free"}
	case t.LoggedIn:
		return Mark{OK, "ok", "Open"}
	case t.Use == modules.UseNone:
		return Mark{Mute, "free", "Not used"}
	}
	return Mark{Warn, "wait", "Closed"}
}

// CertificateMark shows the state of an owner or node certificate.
func CertificateMark(s node.CertState) Mark {
	switch s {
	case node.CertValid:
		return Mark{OK, "ok", "Valid"}
	case node.CertExpiring:
		return Mark{Warn, "wait", "Expires soon"}
	case node.CertExpired:
		return Mark{Bad, "bad", "Expired"}
	case node.CertNotYet:
		return Mark{Bad, "wait", "Not valid yet"}
	case node.CertForeign:
		return Mark{Bad, "alert", "From another owner"}
	}
	return Mark{Bad, "unknown", "None"}
}

func RestartMark(ok bool) Mark {
	if ok {
		return Mark{OK, "ok", "Restarted"}
	}
	return Mark{Bad, "bad", "Not restarted"}
}

func AbilityMark(ok bool) Mark {
	if ok {
		return Mark{OK, "check", "Yes"}
	}
	return Mark{Mute, "missing", "No"}
}

// MemberMark shows whether a node is joining, online or offline.
func MemberMark(n cluster.Node, seen acts.Seen) Mark {
	switch {
	case n.Status == cluster.Initializing:
		return Mark{Warn, "wait", "Initializing"}
	case n.Status == cluster.Connecting:
		return Mark{Warn, "wait", "Connecting"}
	case !seen.Answers:
		return Mark{Bad, "bad", "Offline"}
	}
	return Mark{OK, "ok", "Online"}
}

// deliveryWord says how an application gets the codes of its slots.
func deliveryWord(d cluster.Delivery) string {
	switch d.Kind {
	case cluster.DeliverFile:
		return "in files"
	case cluster.DeliverStdin:
		return "on its restart command’s input"
	}
	return "not from Keyferry"
}

// restartWord says how an application is restarted.
func restartWord(r cluster.Restart) string {
	switch r.Kind {
	case cluster.RestartCommand:
		return "command " + r.Target
	case cluster.RestartSystemd:
		return "systemd unit " + r.Target
	case cluster.RestartKubernetes:
		return "rollout of " + r.Target
	case cluster.RestartWebhook:
		return "webhook " + r.Target
	}
	return "not restarted by Keyferry"
}

// deletionMark shows what happens next to a key that a program has deleted on one node.
func deletionMark(d coverage.Deletion) Mark {
	if d.Undecided() {
		return Mark{Bad, "bad", "Awaiting your decision"}
	}
	return Mark{Warn, "wait", "Other nodes will follow"}
}

func hsmMark(h hsms.HSM) Mark {
	switch {
	case h.Offline:
		return Mark{Mute, "unknown", "Node offline"}
	case h.Disabled:
		return Mark{Mute, "none", "Disabled"}
	case !h.Up:
		return Mark{Bad, "bad", "Not connected"}
	}
	return Mark{OK, "ok", "Connected"}
}

// connectedMark shows whether a token is connected and active.
func connectedMark(h hsms.HSM, t hsms.Token) Mark {
	switch {
	case h.Offline:
		return Mark{Mute, "unknown", "Unknown"}
	case !t.Connected:
		return Mark{Bad, "bad", "Not connected"}
	case t.Open:
		return Mark{OK, "ok", "Connected, active"}
	case t.Slot == "" && !t.Admin:
		return Mark{Mute, "free", "Connected, not used"}
	}
	return Mark{Warn, "wait", "Connected, closed"}
}

func escrowMark(state cluster.EscrowVerdict) Mark {
	switch state {
	case cluster.EscrowVerified:
		return Mark{OK, "ok", "Verified"}
	case cluster.EscrowSelfVerified:
		return Mark{OK, "ok", "Verified by its own node"}
	case cluster.EscrowFailed:
		return Mark{Bad, "bad", "Failed"}
	}
	return Mark{Warn, "wait", "Not verified"}
}
