package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
)

// keyTraits holds the properties of a key that affect the sentence for a grant.
type keyTraits struct {
	keys           string // "the key" or "the keys"
	secret         bool   // it is a secret key, which signs no certificates
	nonExtractable bool   // no token exports it, so new backups lack it
	wrapped        bool   // its slot has or had a wrapping key

	taking *copies // set in a slot with a key domain, where using a key and taking it differ

	imported []string // the nodes whose tokens have an import key that opens it
}

// takes returns an additional sentence on whether the holder of a token's code can also take the key.
func (w keyTraits) takes(g access.Grant) string {
	c := w.taking
	switch root := g.Way == access.Node || g.Way == access.Unattended; {
	case c == nil || g.Lacks || g.ViaEscrow || g.Way.IsLimit():
		return ""
	case slices.Contains(c.exposed, g.Node), g.Node == "" && len(c.exposed) > 0:
		return " Can also take it."
	case root && slices.Contains(c.files, g.Node):
		return " Can also take it from the files of the software HSM."
	case slices.Contains(w.imported, g.Node), g.Node == "" && len(w.imported) > 0:
		return " Can also take it with a file that was wrapped for an import key."
	case len(c.files) > 0 && !root:
		return " Cannot take it without the files of a software HSM."
	}
	return " Cannot take it."
}

const manyKeys = "the keys"

// describe returns the phrase for a grant, and the names that it adds to the line.
func (w keyTraits) describe(g access.Grant) (phrase, []string) {
	use := "use " + w.keys
	if g.ViaEscrow {
		use = "open the copy in escrow"
	}
	if g.Removed && g.Node != "" {
		return w.describeRemovedToken(g, use)
	}
	p, names := w.describeGrant(g, use)
	if g.Waits {
		p.how += " The token is not admitted yet, so it has only the keys that it came with."
	}
	return p, names
}

func (w keyTraits) describeGrant(g access.Grant, use string) (phrase, []string) {
	name := []string{g.Name}
	node := []string{g.Node}
	switch g.Way {
	case access.Role:
		if g.Barred {
			return phrase{who: "As crypto officer, once the slot admits them: %s", noun: "account",
				how: "Have the role for the slot. Only its list of accounts keeps them out."}, name
		}
		how := "Can work with " + w.keys + " through Keyferry."
		if !w.secret {
			how += " Signing a certificate needs " + approvals(g.Approvals) + "."
		}
		return phrase{who: "As crypto officer: %s", noun: "account", how: how}, name
	case access.Officer:
		return phrase{who: "As security officer: %s", noun: "account",
			how: "Can give themselves access by changing roles, authentication codes or nodes. The easiest way needs " + approvals(g.Approvals) + "."}, name
	case access.APIRole, access.APIOfficer:
		return w.apiToken(g)
	case access.Node:
		return phrase{who: "Root on %s", noun: "node",
			how: "Can " + use + " whenever the slot is active there, and could keep the authentication code for later."}, node
	case access.Unattended:
		return phrase{who: "Root on %s", noun: "node", how: "Can " + use + " at any time, because the node stores the authentication code."}, node
	case access.Code:
		return phrase{who: "Anyone who knows the authentication code on %s", noun: "node",
			how: "Can " + use + " alone with any program that reaches the token, even while the slot is closed."}, node
	case access.Custodians:
		if g.Token != "" {
			return phrase{who: "The custodians of the authentication code on %s", noun: "node", how: "Can " + use + " together. " +
				"Keyferry does not know who they are."}, node
		}
		return phrase{who: describeQuorum(g), noun: "custodian",
			how: "Can rebuild the shared code" + describeRebuild(g) + ", and " + use + " with it."}, g.Members
	case access.Copy:
		return phrase{who: "Synchronization to %s", noun: "node",
			how: "Keys that can leave their HSM are copied there automatically from " + nodes(g.Members) + "."}, node
	case access.App:
		return phrase{who: "As application: %s", noun: "application",
			how: "Gets the authentication code on " + nodes(g.Members) + " if it is a generated one, and can " + use + " with it."}, name
	case access.AppManual:
		return phrase{who: "As application: %s", noun: "application",
			how: "Gets the authentication code on " + nodes(g.Members) + ", even one that people enter, and can " + use + " with it."}, name
	case access.FormerApp:
		if g.Name == model.UnnamedApp {
			name = []string{"one that was removed before the upgrade"}
		}
		return phrase{who: "As former application: %s", noun: "application",
			how: "Knows the authentication code on " + g.Node + ", and can " + use + " with it until the code is changed."}, name
	case access.Client:
		return describeClientWithRecord(g)
	case access.RecoveryCode:
		return phrase{who: "Anyone with the recovery code (check value %s)",
			how: "Can read the authentication codes that nodes store from a backup, and " + use + " on those tokens."}, name
	case access.BackupKey:
		return phrase{who: "Anyone with the recovery code (check value %s)",
			how: w.restores() + " alone and " + w.anyHSM() + ". Can read the authentication codes that nodes store from any backup."}, name
	case access.Cards:
		return phrase{who: fmt.Sprintf("Any %d of the smart cards of %%s", g.Together), noun: "holder",
			how: w.restores() + " " + w.anyHSM() + ", together with the recovery code. " +
				"Backups from before these cards were chosen still open as they did then, possibly with the recovery code alone."}, g.Members
	case access.SpareCode:
		how := "With a copy of the cluster's data, can open the key domain and its SO PINs, without the recovery code or smart cards. " +
			"Can then take extractable keys from a token of the slot."
		if g.Name == "" {
			return phrase{who: "Anyone with the new spare code", how: how}, nil
		}
		return phrase{who: "Anyone with the spare code (check value %s)", how: how}, name
	case access.WrappingKey:
		how := "Together, can take a key that is wrapped under it, without an HSM or smart cards. " +
			"They get that from a backup with the recovery code, or from a token with its authentication code."
		if g.Removed {
			how += " The slot no longer uses it, but earlier backups and the devices may."
		}
		return phrase{who: "Holders of the shares of the wrapping key " + g.Name + ": %s", how: how}, g.Members
	case access.ImportKey:
		return w.describeImportKey(g)
	case access.Escrow:
		return describeEscrow(g)
	case access.Export, access.Exported:
		return w.describeExport(g)
	case access.Trust:
		return phrase{who: "Root on " + some(g.Members, "node"), how: "Can send key packages and forms to " + g.Node + ", which trusts that node."}, nil
	case access.Extractable:
		return describeExtractable(g, w.keys)
	}

	return describeLimit(g)
}

// describeExtractable describes who can take keys that were, or were to become, non-extractable.
func describeExtractable(g access.Grant, keys string) (phrase, []string) {
	p := phrase{who: "Anyone who can log in to a token of slot %s"}
	switch g.Name {
	case access.PromiseWithdrawn:
		p.who = "Anyone who later gets an authentication code of slot %s"
		p.how = "Can take a copy of " + keys + ", created as non-extractable, unless a key domain prevents that."
	case access.CopyImported:
		p.how = "Can take the new copies of " + keys + " for as long as they are extractable."
	default:
		p.how = "Can still take a copy of " + keys + ", which will stay extractable. For private keys, a key domain prevents that."
	}
	return p, []string{g.Slot}
}

// restores returns the beginning of a sentence on what the holder of a backup's secrets can restore.
func (w keyTraits) restores() string {
	switch {
	case w.nonExtractable:
		return "Only if a backup was created while the key was extractable: can restore it from that backup"
	case w.keys == manyKeys:
		return "Can restore the keys that can leave their HSM from a backup"
	}
	return "Can restore " + w.keys + " from a backup"
}

func (w keyTraits) anyHSM() string {
	if w.wrapped {
		return "on any HSM (unless the backup needs a wrapping key)"
	}
	return "on any HSM"
}

func describeClient(g access.Grant) (phrase, []string) {
	names := []string{g.Name + " (until " + g.Until.UTC().Format(time.DateOnly) + ")"}
	rights := clientRights(g.Rights)
	p := phrase{who: "As client: %s", noun: "client", how: "Can " + rights + ", without approval, on nodes where the slot is active."}
	if g.Replicas {
		p.who = "Everyone who can read the secret of the replicas: %s"
		p.how = "With its credential and PIN, can " + rights + " from any machine, without approval, on nodes where the slot is active."
	}

	if g.OnNodes {
		p.who = "As client on each node of the slot: %s"
		p.how = "Each user there who knows its PIN can " + rights + ", without approval, on nodes where the slot is active. " +
			"The file with the PIN is for " + model.PINReaders(g.Owner) + "."
	}

	switch {
	case g.Closed:
		p.how = "Is closed. Once opened, can " + rights + "."
	case !g.OpenUntil.IsZero():
		p.how += " Is open until " + g.OpenUntil.UTC().Format("2006-01-02 15:04 UTC") + "."
	}
	return p, names
}

func clientRights(rights []string) string {
	var can []string
	for _, right := range (model.Client{Rights: rights}).Granted() {
		if words := rightWords[right]; words != "" {
			can = append(can, words)
		}
	}
	return text.And(can)
}

var rightWords = map[string]string{
	model.RightSign: "have anything signed", model.RightDecrypt: "have anything decrypted", model.RightCreate: "create keys",
	model.RightAES: "encrypt and decrypt with AES", model.RightHMAC: "have any HMAC computed",
	model.RightDerive: "have any shared secret derived", model.RightWrap: "wrap data keys and use wrapped ones",
	model.RightCertificates: "replace certificates", model.RightRename: "rename keys", model.RightDelete: "destroy keys (unless a policy covers that)",
}

// apiToken describes an API token like an account with its role.
func (w keyTraits) apiToken(g access.Grant) (phrase, []string) {
	role := "security officer"
	can := "Can give access by changing roles, authentication codes or nodes. The easiest way needs " + approvals(g.Approvals) + "."
	if g.Way == access.APIRole {
		g.Way = access.Role
		ofAccount, _ := w.describeGrant(g, "")
		role = "crypto officer"
		can = ofAccount.how
	}
	if g.Barred {
		can = "Only the slot's list of accounts keeps it out."
	}

	how := fmt.Sprintf("Acts for %s as %s until %s. %s", text.And(g.Members), role, g.Until.UTC().Format(time.DateOnly), can)
	return phrase{who: "As API token: %s", noun: "token", how: how}, []string{g.Name}
}

func describeRebuild(g access.Grant) (how string) {
	if g.Together > 1 {
		how = " together"
	}
	if g.Cards {
		how += " with smart card and PIN"
	}
	return how
}

// describeQuorum describes who must act together, with %s for the members.
func describeQuorum(g access.Grant) string {
	if len(g.Members) == 1 && g.Way == access.Custodians {
		return "%s"
	}
	if g.Together == len(g.Members) {
		return "All of %s"
	}
	return fmt.Sprintf("Any %d of %%s", g.Together)
}

func describeEscrow(g access.Grant) (phrase, []string) {
	kept := fmt.Sprintf("The copy in escrow is wrapped for the master escrow key %q.", g.Name)
	switch {
	case g.Approvals == 0:
		return phrase{who: "Nobody can request a recovery yet", how: kept + " A security officer first has to set a policy that says who approves one."}, nil
	case len(g.Members) < g.Approvals:
		return phrase{who: "Too few people can approve a recovery",
			how: fmt.Sprintf("%s A recovery needs %s, and %d can be given.", kept, approvals(g.Approvals), len(g.Members))}, nil
	}
	return phrase{who: fmt.Sprintf("An officer, approved by %d of %%s", g.Approvals), noun: "account",
		how: "Can recover the copy into a slot. " + kept}, g.Members
}

// describeRemovedToken describes the state in which a token left its slot, since Keyferry no longer sees it.
func (w keyTraits) describeRemovedToken(g access.Grant, use string) (phrase, []string) {
	if g.NowIn != "" {
		return phrase{who: "The token on %s", noun: "node", how: "Is now in slot " + g.NowIn + ", whose protections apply to it."},
			[]string{g.Node + " (" + g.Token + ")"}
	}

	p := phrase{noun: "token", how: "Can " + use + " if it is still on the token."}
	if w.keys == manyKeys && !g.ViaEscrow {
		p.how = "Can use the keys that are still on the token."
	}

	switch g.Way {
	case access.Code:
		p.who = "Anyone who knows the authentication code on %s"
	case access.Custodians:
		p.who = "The former custodians of the authentication code on %s"
	default:
		p.who = "Root on %s"
		p.how += " The node may still store the authentication code."
	}

	if g.Lost {
		return p, []string{g.Node + " (lost token)"}
	}
	if g.Token == "" {
		return p, []string{g.Node + " (token initialized again since)"}
	}
	return p, []string{g.Node + " (token " + g.Token + ")"}
}

var (
	useWords = map[string]string{
		model.UseNewCA: "new CA keys", model.UseNewOCSP: "new OCSP responder keys", model.UseNewOther: "other new keys",
		model.UseCA: "existing CA keys", model.UseOCSP: "existing OCSP responder keys", model.UseOther: "other existing keys", model.UseEscrow: "key escrow",
	}
	purposeWords = map[string]string{model.UseCA: "CA", model.UseOCSP: "OCSP responder", model.UseOther: "other purposes"}
)

// describeLimit describes a limit on all access. A way without a sentence is shown by its name, never omitted.
func describeLimit(g access.Grant) (phrase, []string) {
	switch g.Way {
	case access.Accounts:
		if slices.Contains(g.Members, access.All) {
			return phrase{who: "Accounts: all", how: "The slot admits every crypto officer whose role covers it."}, nil
		}
		return phrase{who: "Accounts: %s", noun: "account", how: "The slot admits only these as crypto officers."}, g.Members
	case access.Use:
		return phrase{who: "Allowed purposes: %s", how: "Keyferry refuses other purposes. Programs that have the authentication code are not limited."},
			[]string{cmp.Or(useWords[g.Name], g.Name)}
	case access.Travel:
		return phrase{who: "Copied automatically: %s keys",
			how: "Between the tokens of the slot on " + nodes(g.Members) + ", without approval, if they can leave their HSM."}, []string{g.Name}
	case access.Purpose:
		return phrase{who: "Purpose: %s", how: "Clients for this purpose can be given the key."}, []string{cmp.Or(purposeWords[g.Name], g.Name)}
	case access.Level:
		p := phrase{who: "Security level " + g.Name, how: "Keys can be copied from there to tokens of this level or a higher one."}
		if g.Name == "0" {
			p = phrase{who: "No security level", how: "Keys can be copied from there to any token of the slot."}
		}
		if g.Node == "" {
			return p, nil
		}
		p.who += " on %s"
		p.noun = "node"
		return p, []string{g.Node}
	}

	return phrase{who: "%s", how: "Has access as " + string(g.Way) + "."}, []string{cmp.Or(g.Name, g.Node)}
}

func approvals(n int) string {
	if n == 0 {
		return "no approval"
	}
	return text.Plural(n, "approval")
}

func nodes(names []string) string {
	if slices.Contains(names, access.All) {
		return "every node"
	}
	return some(names, "node")
}

// includedIn names, for some ways, the way whose sentence says more about the same holder.
var includedIn = map[access.Way]access.Way{access.Node: access.Unattended, access.App: access.AppManual, access.RecoveryCode: access.BackupKey}

// distinct returns the items whose grants are not included in the sentence for another one.
func distinct[T any](items []T, grant func(T) access.Grant) []T {
	type holder struct {
		way                      access.Way
		name, slot, node, token  string
		removed, lost, viaEscrow bool
	}
	of := func(g access.Grant, way access.Way) holder {
		return holder{way, g.Name, g.Slot, g.Node, g.Token, g.Removed, g.Lost, g.ViaEscrow}
	}

	there := map[holder]bool{}
	for _, item := range items {
		g := grant(item)
		there[of(g, g.Way)] = true
	}

	return slices.DeleteFunc(slices.Clone(items), func(item T) bool {
		g := grant(item)
		return there[of(g, includedIn[g.Way])]
	})
}
