package words

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Mark is a state for the eye: a tone, an icon and a word, never the tone alone.
type Mark struct {
	Tone string // ok, warn, bad or mute
	Icon string // name in the sprite
	Word string
}

// toneIcon is the icon of a banner.
func toneIcon(tone string) string {
	switch tone {
	case "ok", "warn":
		return tone
	case "bad":
		return "alert"
	}
	return "info"
}

// SeatMark is the state of a node's token in a slot.
func SeatMark(state cluster.SeatState, mode string) Mark {
	switch {
	case state == cluster.Active:
		return Mark{"ok", "ok", "Active"}
	case state == cluster.Down && mode != cluster.Generated: // it waits for people
		return Mark{"warn", "wait", "Closed"}
	case state == cluster.Down:
		return Mark{"bad", "bad", "Closed"}
	}
	return Mark{"bad", "bad", "Not working"}
}

// modeWord is who keeps the code of a slot.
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

// TravelWords say how the keys of a slot are synchronized. The words that the cluster has for a policy stand in the audit
// trail, which all versions compute alike, so pages have their own.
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

// wayMark is what becomes of a key that a node lacks.
func wayMark(s coverage.WayState) Mark {
	switch s {
	case coverage.WayDue:
		return Mark{"ok", "ok", "Copied automatically"}
	case coverage.WayGoing:
		return Mark{"ok", "wait", "In progress"}
	case coverage.WayReleases:
		return Mark{"warn", "wait", "Awaiting release"}
	case coverage.WayRemoved:
		return Mark{"warn", "none", "Removed there"}
	case coverage.WayDeleted:
		return Mark{"mute", "none", "Deleted there, still on other nodes"}
	case coverage.WayByHand:
		return Mark{"mute", "package", "By package file"}
	case coverage.WayByDevice:
		return Mark{"warn", "hsm", "Copied by the HSM"}
	case coverage.WayWaits:
		return Mark{"warn", "slots", "Waiting for the node"}
	case keysync.WayOutside:
		return Mark{"mute", "none", "Not participating"}
	case "":
		return Mark{"mute", "unknown", "Not known"}
	}
	return Mark{"bad", "bad", "Cannot be copied"}
}

// RoleWord is the name of a role.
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

// RolesWords are the roles of an account, each with the slots it is for.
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

// PresenceMark is whether a node has a key.
func PresenceMark(p coverage.Presence) Mark {
	switch p {
	case coverage.Present:
		return Mark{"ok", "check", "Present"}
	case coverage.Incomplete:
		return Mark{"bad", "warn", "Incomplete"}
	case coverage.Missing:
		return Mark{"bad", "missing", "Missing"}
	case coverage.Differs:
		return Mark{"bad", "warn", "Differs"}
	case coverage.NotExtractable:
		return Mark{"bad", "none", "Cannot be copied"}
	case coverage.SlotDown:
		return Mark{"mute", "slots", "Slot closed"}
	case coverage.Unknown:
		return Mark{"mute", "unknown", "Unknown"}
	case coverage.Removed:
		return Mark{"bad", "minus", "Removed here"}
	case coverage.LeftOut:
		return Mark{"mute", "none", "Left out"}
	}
	return Mark{"mute", "unknown", string(p)}
}

// destroyedMark is whether a node has destroyed a key by order.
func destroyedMark(d cluster.Destroyed) Mark {
	switch {
	case !d.Time.IsZero():
		return Mark{"ok", "ok", "Destroyed"}
	case d.Problem != "":
		return Mark{"bad", "bad", "Not destroyed"}
	}
	return Mark{"warn", "warn", "Not yet"}
}

// resultMark is how an act in the audit trail ended.
func resultMark(result string) Mark {
	switch result {
	case cluster.Done:
		return Mark{"ok", "ok", "Done"}
	case cluster.Refused:
		return Mark{"warn", "none", "Refused"}
	case cluster.Failed:
		return Mark{"bad", "bad", "Failed"}
	case cluster.Started:
		return Mark{"mute", "wait", "In progress"}
	}
	return Mark{"mute", "unknown", result}
}

// packageMark is how far a package has come.
func packageMark(s coverage.PackageState) Mark {
	switch s {
	case coverage.PackageImported:
		return Mark{"ok", "ok", "Imported"}
	case coverage.PackageWaiting:
		return Mark{"warn", "wait", "Pending"}
	case coverage.PackageFailed:
		return Mark{"bad", "warn", "Partly imported"}
	case coverage.PackageRefused:
		return Mark{"bad", "bad", "Refused"}
	case coverage.PackageExpired:
		return Mark{"mute", "none", "Expired"}
	case coverage.PackageGone:
		return Mark{"bad", "missing", "File missing"}
	case coverage.PackageWithdrawn:
		return Mark{"mute", "none", "Withdrawn"}
	}
	return Mark{"mute", "unknown", string(s)}
}

// wayWord is who carries a package.
func wayWord(auto bool) string {
	if auto {
		return "automatic"
	}
	return "by package file"
}

func jobMark(state string) Mark {
	switch state {
	case acts.JobRunning:
		return Mark{"mute", "wait", "Running"}
	case acts.JobDone:
		return Mark{"ok", "ok", "Done"}
	}
	return Mark{"bad", "bad", "Failed"}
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

// jobNoun is what a job counts.
func jobNoun(kind string) string {
	if kind == "activate" {
		return "token"
	}
	return "key"
}

// keyMark is what became of a key of a package.
func keyMark(r syncpkg.Result) Mark {
	switch r {
	case syncpkg.Imported:
		return Mark{"ok", "ok", "Imported"}
	case syncpkg.AlreadyThere:
		return Mark{"mute", "check", "Already there"}
	case syncpkg.Conflict:
		return Mark{"warn", "warn", "Conflict"}
	}
	return Mark{"bad", "bad", "Failed"}
}

// previewMark is what would become of a key of a package.
func previewMark(action string) Mark {
	switch action {
	case keysync.ActionImport:
		return Mark{"ok", "plus", "Import"}
	case keysync.ActionSkip:
		return Mark{"mute", "check", "Already there"}
	case keysync.ActionRefuse:
		return Mark{"warn", "warn", "Refused"}
	}
	return Mark{"warn", "warn", "Conflict"}
}

// tokenMark is what a token is used for.
func tokenMark(t modules.TokenView) Mark {
	switch {
	case t.Use == modules.UseSlot && !t.LoggedIn && !t.CodeLocked && !t.CodeFinalTry:
		return Mark{"warn", "wait", "Closed"}
	case t.Problem != "":
		return Mark{"bad", "alert", "Needs attention"}
	case t.Use == modules.UseFree:
		return Mark{"mute", "free", "Free"}
	case t.LoggedIn:
		return Mark{"ok", "ok", "Open"}
	case t.Use == modules.UseNone:
		return Mark{"mute", "free", "Not used"}
	}
	return Mark{"warn", "wait", "Closed"}
}

// CertificateMark is how the certificate of an owner or a node stands.
func CertificateMark(s node.CertState) Mark {
	switch s {
	case node.CertValid:
		return Mark{"ok", "ok", "Valid"}
	case node.CertExpiring:
		return Mark{"warn", "wait", "Expires soon"}
	case node.CertExpired:
		return Mark{"bad", "bad", "Expired"}
	case node.CertNotYet:
		return Mark{"bad", "wait", "Not valid yet"}
	case node.CertForeign:
		return Mark{"bad", "alert", "From another owner"}
	}
	return Mark{"bad", "unknown", "None"}
}

func RestartMark(ok bool) Mark {
	if ok {
		return Mark{"ok", "ok", "Restarted"}
	}
	return Mark{"bad", "bad", "Not restarted"}
}

func AbilityMark(ok bool) Mark {
	if ok {
		return Mark{"ok", "check", "Yes"}
	}
	return Mark{"mute", "missing", "No"}
}

// MemberMark is how far a node has come in joining, and whether it answers.
func MemberMark(n cluster.Node, seen acts.Seen) Mark {
	switch {
	case n.Status == cluster.Initializing:
		return Mark{"warn", "wait", "Initializing"}
	case n.Status == cluster.Connecting:
		return Mark{"warn", "wait", "Connecting"}
	case !seen.Answers:
		return Mark{"bad", "bad", "Offline"}
	}
	return Mark{"ok", "ok", "Online"}
}

// deliveryWord is how an application gets the codes of its slots.
func deliveryWord(d cluster.Delivery) string {
	switch d.Kind {
	case cluster.DeliverFile:
		return "in files"
	case cluster.DeliverStdin:
		return "on its restart command’s input"
	}
	return "not from Keyferry"
}

// restartWord is how an application is restarted.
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

// deletionMark is what becomes of a key that a program has deleted on one node.
func deletionMark(d coverage.Deletion) Mark {
	if d.Undecided() {
		return Mark{"bad", "bad", "Awaiting your decision"}
	}
	return Mark{"warn", "wait", "Other nodes will follow"}
}
