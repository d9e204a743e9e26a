package base

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/status/words"
)

// ApprovalMark is how far a request has come.
func ApprovalMark(a approvals.View) words.Mark {
	switch {
	case a.Ready() && a.Mine:
		return words.Mark{Tone: words.Warn, Icon: "alert", Word: "Approved: ready to run"}
	case a.Ready():
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Approved, not run yet"}
	case a.Outdated:
		return words.Mark{Tone: words.Warn, Icon: "alert", Word: "Outdated"}
	case a.State == model.ApprovalWaiting && a.Needs == 0:
		return words.Mark{Tone: words.Mute, Icon: "info", Word: "Not needed, or no longer possible"}
	case a.State == model.ApprovalWaiting:
		p := a.Progress()
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: fmt.Sprintf("Waiting: %d of %d", p.Has, p.Needs)}
	case a.State == model.ApprovalUsed:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Done"}
	case a.State == model.ApprovalFailed:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Failed"}
	case a.State == model.ApprovalRejected:
		return words.Mark{Tone: words.Bad, Icon: "none", Word: "Rejected"}
	case a.State == model.ApprovalWithdrawn:
		return words.Mark{Tone: words.Mute, Icon: "none", Word: "Withdrawn"}
	}
	return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Expired"}
}

// PolicyWord is an act that a policy can be about, in words.
func PolicyWord(act string) string { return words.PolicyWord(act) }

// ObjectName returns the name in an object such as "slot/CA". It shortens IDs.
func ObjectName(object string) string {
	noun, name, found := strings.Cut(object, "/")
	if !found {
		return object
	}
	if noun == "package" || noun == "cluster" || noun == "drill" {
		return name[:min(len(name), 8)]
	}
	if noun == "policy" {
		return model.PlainAct(name)
	}
	return name
}

// NodesSee begins a sentence about what nodes see.
func NodesSee(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0] + " sees"
	}
	return words.And(nodes) + " see"
}

// ProtectorWord is what protects a node key.
func ProtectorWord(protector string) string {
	switch protector {
	case model.ByFile:
		return "a file on the node"
	case model.ByPassphrase:
		return "a passphrase"
	case model.ByCredential:
		return "a passphrase from a file"
	case model.ByTPM:
		return "the TPM of the machine"
	}
	return "unknown protection"
}

// UseWords holds the display names of the uses of slots.
var UseWords = map[string]string{
	model.UseNewCA: "New CA keys", model.UseNewOCSP: "New OCSP responder keys", model.UseNewOther: "Other new keys",
	model.UseCA: "Existing CA keys", model.UseOCSP: "Existing OCSP responder keys", model.UseOther: "Other existing keys",
	model.UseEscrow: "Key escrow",
}

// KindWords holds the names of key purposes in forms.
var KindWords = map[string]string{model.UseCA: "CA", model.UseOCSP: "OCSP responder", model.UseOther: "Something else, such as TLS or code signing"}

// PurposeWords holds the names of key purposes in text.
var PurposeWords = map[string]string{model.UseCA: "CA", model.UseOCSP: "OCSP responder",
	model.UseOther: "other purposes", model.UseEscrow: "key escrow"}

// UseList names the uses that a slot allows.
func UseList(p model.SlotSettings) string {
	var allowed []string
	for _, use := range model.Uses() {
		switch text := UseWords[use]; {
		case !p.Allows(use):
		case len(allowed) == 0:
			allowed = append(allowed, text)
		default:
			allowed = append(allowed, strings.ToLower(text[:1])+text[1:])
		}
	}
	return strings.Join(allowed, ", ")
}

// Clipped is the beginning of a name that would be wider than its box.
func Clipped(name string, most int) string {
	if r := []rune(name); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return name
}
