package words

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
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
func SeatMark(state model.SeatState, mode string) Mark {
	switch {
	case state == model.Active:
		return Mark{OK, "ok", "Active"}
	case state == model.Down && mode != model.Generated: // it waits for its code
		return Mark{Warn, "wait", "Closed"}
	case state == model.Down:
		return Mark{Bad, "bad", "Closed"}
	}
	return Mark{Bad, "bad", "Not working"}
}

// RestingMark returns the mark of a token that is closed on purpose, which is no reason to warn.
func RestingMark() Mark { return Mark{Mute, "minus", "Closed"} }

// modeWord names an authentication mode.
func modeWord(mode string) string { return cmp.Or(modeWords[mode], mode) }

var modeWords = map[string]string{
	model.Generated: "Generated",
	model.Manual:    "Manual",
	model.Shared:    "Shared",
	"kept":          "Stored",
}

// SyncWords describes how the keys of a slot are synchronized. Pages have their own wording, because that of package model
// is hashed into the audit log and cannot change.
func SyncWords(p model.SyncPolicy) string {
	words := []string{"Keys are synchronized by package file"}
	switch p.Mode {
	case model.Automatic:
		words[0] = "Keys are synchronized automatically"
	case model.OnApproval:
		words[0] = "Keys are synchronized after release by a person"
	case model.ByDevice:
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

	if p.WaitsForBackup() {
		words = append(words, "made non-extractable once all nodes have them and they are backed up")
	} else if p.Seal {
		words = append(words, "made non-extractable once all nodes have them")
	}

	if p.Ready > 0 {
		words = append(words, "ready when on "+Plural(p.Ready, "node"))
	}
	return strings.Join(words, "; ")
}

// wayMark shows how a key gets to a node that lacks it.
func wayMark(s coverage.WayState) Mark {
	return cmp.Or(wayMarks[s], Mark{Bad, "bad", "Cannot be copied"})
}

var wayMarks = map[coverage.WayState]Mark{
	coverage.WayDue:      {OK, "ok", "Copied automatically"},
	coverage.WayGoing:    {OK, "wait", "In progress"},
	coverage.WayReleases: {Warn, "wait", "Awaiting release"},
	coverage.WayRemoved:  {Warn, "none", "Removed there"},
	coverage.WayDeleted:  {Mute, "none", "Deleted there, still on other nodes"},
	coverage.WayByHand:   {Mute, "package", "By package file"},
	coverage.WayByDevice: {Warn, "hsm", "Copied by the HSM"},
	coverage.WayWaits:    {Warn, "slots", "Waiting for the node"},
	keysync.WayOutside:   {Mute, "none", "Not participating"},
	"":                   {Mute, "unknown", "Not known"},
}

// RoleWord returns the display name of a role.
func RoleWord(role string) string { return cmp.Or(roleWords[role], role) }

var roleWords = map[string]string{
	model.SecurityOfficer: "Security Officer",
	model.CryptoOfficer:   "Crypto Officer",
	model.CryptoUser:      "Crypto User",
	model.Auditor:         "Auditor",
	model.BackupOperator:  "Backup Operator",
}

// RolesWords returns the roles of an account, each with its slots.
func RolesWords(roles []model.RoleGrant) []string {
	if len(roles) == 0 {
		return []string{"No role"}
	}
	words := make([]string, len(roles))
	for i, r := range roles {
		words[i] = RoleWord(r.Role)
		if len(r.Slots) > 0 {
			words[i] += " for " + And(r.Slots)
		}
		if r.Group != "" {
			words[i] += " (while in group " + r.Group + ")"
		}
	}
	return words
}

// PresenceMark shows whether a node has a key.
func PresenceMark(p coverage.Presence) Mark {
	return cmp.Or(presenceMarks[p], Mark{Mute, "unknown", string(p)})
}

var presenceMarks = map[coverage.Presence]Mark{
	coverage.Present:        {OK, "check", "Present"},
	coverage.Incomplete:     {Bad, "warn", "Incomplete"},
	coverage.Missing:        {Bad, "missing", "Missing"},
	coverage.Differs:        {Bad, "warn", "Differs"},
	coverage.NotExtractable: {Bad, "none", "Cannot be copied"},
	coverage.SlotDown:       {Mute, "slots", "Slot closed"},
	coverage.Unknown:        {Mute, "unknown", "Unknown"},
	coverage.Removed:        {Bad, "minus", "Removed here"},
	coverage.LeftOut:        {Mute, "none", "Left out"},
}

// destroyedMark shows whether a node has destroyed a key as requested.
func destroyedMark(d model.Destroyed) Mark {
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
	return cmp.Or(resultMarks[result], Mark{Mute, "unknown", result})
}

var resultMarks = map[string]Mark{
	model.Done:    {OK, "ok", "Done"},
	model.Refused: {Warn, "none", "Refused"},
	model.Failed:  {Bad, "bad", "Failed"},
	model.Started: {Mute, "wait", "In progress"},
	needsApproval: {Mute, "wait", "Needs approval"},
}

func packageMark(s coverage.PackageState) Mark {
	return cmp.Or(packageMarks[s], Mark{Mute, "unknown", string(s)})
}

var packageMarks = map[coverage.PackageState]Mark{
	coverage.PackageImported:  {OK, "ok", "Imported"},
	coverage.PackageWaiting:   {Warn, "wait", "Pending"},
	coverage.PackageFailed:    {Bad, "warn", "Partly imported"},
	coverage.PackageRefused:   {Bad, "bad", "Refused"},
	coverage.PackageExpired:   {Mute, "none", "Expired"},
	coverage.PackageGone:      {Bad, "missing", "File missing"},
	coverage.PackageWithdrawn: {Mute, "none", "Withdrawn"},
}

// wayWord says how a package is transferred.
func wayWord(auto bool) string {
	if auto {
		return "automatic"
	}
	return "by package file"
}

// JobMark returns the state of a job.
func JobMark(state string) Mark {
	switch state {
	case acts.JobRunning:
		return Mark{Mute, "wait", "Running"}
	case acts.JobDone:
		return Mark{OK, "ok", "Done"}
	}
	return Mark{Bad, "bad", "Failed"}
}

func JobWord(kind string) string { return cmp.Or(jobWords[kind], kind) }

var jobWords = map[string]string{
	"build":    "Create package",
	"import":   "Import package",
	"restore":  "Restore keys from a backup",
	"recover":  "Recover key from escrow",
	"activate": "Activate slots",
	"restart":  "Restart application",
	"drill":    "Drill",
	"create":   "Create slot",
	"test":     "HSM test",

	// Those for several nodes, by their act.
	"app.restart":      "Restart application on nodes",
	"backup.create":    "Back up nodes",
	"backup.test":      "Test destinations on nodes",
	"custody.request":  "Leave shared mode on nodes",
	"identity.renew":   "Renew identity certificates of nodes",
	"node.configure":   "Reload configuration of nodes",
	"node.protect":     "Protect stored codes of nodes",
	"seat.level":       "Set security level of tokens",
	"seat.remove":      "Remove slot from nodes",
	"slot.activate":    "Activate slot on nodes",
	"slot.change-code": "Change authentication code on nodes",
	"slot.create":      "Create slot on nodes",
	"slot.deactivate":  "Deactivate slot on nodes",
	"slot.prepare":     "Enter authentication code on nodes",
	"slot.rotate":      "Replace authentication code on nodes",
	"slot.set-mode":    "Change mode on nodes",
	"slot.test":        "Test HSM on nodes",
	"slot.try-code":    "Check authentication code on nodes",
	"sync.import":      "Import package on nodes",
	"sync.upload":      "Upload package to nodes",
}

// jobNoun returns the unit that a job counts.
func jobNoun(kind string) string {
	switch kind {
	case "activate":
		return "token"
	case "test":
		return "step"
	case "nodes":
		return "node"
	}
	return "key"
}

// keyMark shows the result of importing a key of a package.
func keyMark(r syncpkg.Result) Mark { return cmp.Or(keyMarks[r], Mark{Bad, "bad", "Failed"}) }

var keyMarks = map[syncpkg.Result]Mark{
	syncpkg.Imported:     {OK, "ok", "Imported"},
	syncpkg.AlreadyThere: {Mute, "check", "Already there"},
	syncpkg.Conflict:     {Warn, "warn", "Conflict"},
}

// previewMark shows what an import would do with a key of a package.
func previewMark(action string) Mark {
	return cmp.Or(previewMarks[action], Mark{Warn, "warn", "Conflict"})
}

var previewMarks = map[string]Mark{
	keysync.ActionImport: {OK, "plus", "Import"},
	keysync.ActionSkip:   {Mute, "check", "Already there"},
	keysync.ActionRefuse: {Warn, "warn", "Refused"},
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
		return Mark{OK, "ok", "Active"}
	case t.Use == modules.UseNone:
		return Mark{Mute, "free", "Not used"}
	}
	return Mark{Warn, "wait", "Closed"}
}

// CertificateMark shows the state of an owner or node certificate.
func CertificateMark(s node.CertState) Mark {
	return cmp.Or(certificateMarks[s], Mark{Bad, "unknown", "None"})
}

var certificateMarks = map[node.CertState]Mark{
	node.CertValid:    {OK, "ok", "Valid"},
	node.CertExpiring: {Warn, "wait", "Expires soon"},
	node.CertExpired:  {Bad, "bad", "Expired"},
	node.CertNotYet:   {Bad, "wait", "Not valid yet"},
	node.CertForeign:  {Bad, "alert", "From another owner"},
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
func MemberMark(n model.Node, seen acts.Seen) Mark {
	switch {
	case n.Status == model.Initializing:
		return Mark{Warn, "wait", "Initializing"}
	case n.Status == model.Connecting:
		return Mark{Warn, "wait", "Connecting"}
	case !seen.Runs():
		return Mark{Bad, "bad", "Offline"}
	case !seen.Answers:
		return Mark{Bad, "bad", "Cut off"}
	}
	return Mark{OK, "ok", "Online"}
}

// deliveryWord says how an application gets the codes of its slots.
func deliveryWord(d model.Delivery) string {
	switch d.Kind {
	case model.DeliverFile:
		return "in files"
	case model.DeliverStdin:
		return "on its restart command’s input"
	}
	return "not from Keyferry"
}

// restartWord says how an application is restarted.
func restartWord(r model.Restart) string {
	switch r.Kind {
	case model.RestartCommand:
		return "command " + r.Target
	case model.RestartSystemd:
		return "systemd unit " + r.Target
	case model.RestartKubernetes:
		return "rollout of " + r.Target
	case model.RestartWebhook:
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

func escrowMark(state model.EscrowVerdict) Mark {
	return cmp.Or(escrowMarks[state], Mark{Warn, "wait", "Not verified"})
}

var escrowMarks = map[model.EscrowVerdict]Mark{
	model.EscrowVerified:     {OK, "ok", "Verified"},
	model.EscrowSelfVerified: {OK, "ok", "Verified by its own node"},
	model.EscrowFailed:       {Bad, "bad", "Failed"},
}

// AllNeeded is the warning for a slot whose threshold equals the number of its custodians.
const AllNeeded = explain.AllNeeded
