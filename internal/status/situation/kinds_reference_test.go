package situation

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

var update = flag.Bool("update", false, "write the reference of alerts")

// usualRemedies continues Kind.remedy in the reference, for the kinds whose detector words the remedy for each case.
var usualRemedies = map[*Kind]string{
	addressChanged: "The nodes that it reaches follow it within seconds, unless another machine answers at the old address. " +
		`If they have moved too, run "keyferry nodes locate NODE ADDRESS" on it for each of them.`,
	adminClosed: "The node cannot sign. Check that the right HSM is connected. " +
		`If the token rejects the stored code, enter the current one with "keyferry hsm admin-code". ` +
		"If the token is gone or empty, keep the data directory, and [replace the HSM](../guides/change-nodes.md#replace-the-hsm-of-a-node).",
	appLacksCode: "Do not restart it yet. A slot in generated mode needs a code delivery (`--codes`), and other codes are delivered only with `--manual-codes`. " +
		"If it gets such a code in another way, list that slot under an application without code delivery.",
	approvalWaiting: "Approve or reject it under Approvals. This kind occurs only in notifications.",
	backupFails:     `The alert names the cause. Correct it, and run "keyferry backup test". Also check that the node is running and that its clock is right.`,
	backupsLocal:    "It is a warning as soon as the cluster has a key.",
	catchingUp:      "If no other node has the data, [start over](../guides/machines.md#start-over).",
	certificateInvalid: "Check the clocks first. A node with an active admin token renews its TLS certificate itself. " +
		"You have to [renew an identity certificate](../guides/identity.md#if-it-has-expired).",
	certificateLacking: "Create the certificates, or import them when the CA has signed them.",
	clientNotRenewed: "Check that keyferry-client runs on its machine and reaches a node. " +
		"If the certificate has expired, create a new enrollment code, or revoke the client.",
	clientSuspended: `After a restore or a forced recovery, check that the client is still wanted, and run "keyferry clients open". ` +
		`To keep it closed without this alert, run "keyferry clients close". ` +
		"After the theft of a node, its client secret has ended: revoke the client, and add it again.",
	clockWrong:      "Correct the clock that is wrong, and use the same time source on all nodes. They connect again within a minute.",
	consoleExpires:  "Renew the certificate. If a program should do that, check its log.",
	consoleNoIssuer: "Append the issuer's certificate to the file. With certbot, use fullchain.pem.",
	consoleRefused:  "The alert names the cause. Correct the files, and the node uses them automatically.",
	credentialDue: "If the alert says that copies still use the previous credential, put the new file into the secret. " +
		`Otherwise create a new enrollment code, run "keyferry-client credential replace", and update the secret. ` +
		`An expired credential needs "keyferry-client credential create" instead.`,
	dataDiffers: "Probably machines were returned to a snapshot. " +
		"[Compare both sides, and let one rejoin](../guides/machines.md#most-machines-returned-to-a-snapshot). " +
		"The side that you give up loses its changes, including revocations.",
	drillFailed: "The result of the drill names the keys. No backup counts for a key that has failed, until a drill verifies it in its slot. " +
		`If keys were only missing, run a drill with the backup that "keyferry backup coverage" names for these keys.`,
	escrowFailed:     "Do not rely on them. Add each key to escrow again, on a node that has it.",
	escrowUnverified: "The alert says what the check waits for, such as the activation of the master escrow key's slot.",
	expiryUnknown:    "Activate the slot once, on a node that has its keys. All nodes then know the expiry, also after the slot is closed again.",
	hsmLimits:        "The alert says what the HSM refuses, and whether a setting changes that. After you have changed the HSM, test the slot again.",
	hsmsDiffer: "The HSMs have no way of wrapping keys in common. The alert names the nodes and the reason. " +
		"See [which HSMs work together](which-hsms.md).",
	identityExpires: "Once it has expired, the other nodes reject its packages and connections. Renew it on that node before that day. " +
		"Afterwards, a renewal [takes more steps](../guides/identity.md#if-it-has-expired).",
	keysAlone:      "Copy them to a second node, or include them in a backup of that HSM.",
	keysBackupOld:  "The alert names the keys, the cause and its remedy.",
	keysIncomplete: "Applications there may not find a key, or may use an outdated certificate. The page of each key shows what differs and what to do.",
	keysMissing: "Applications on a node without a key fail when they need it. " +
		"The page of each key shows whether it is copied automatically, after release or by package file.",
	keysNotBackedUp: "The alert names the keys and the cause. Some keys only wait, for example for the activation of their slot. " +
		"Keyferry cannot copy others from their HSM, and never backs them up: use the HSM's own tools for those.",
	keysStuck: "If their HSM fails without a backup, they are lost. Create new keys that can be copied, and use those. " +
		"Or back up the HSM with its own tools, and [accept that they stay there](../guides/key-coverage.md#accept-that-a-key-stays-in-its-hsm).",
	keysUnnoticed: "The alert says why the module does not show the keys that other programs create, and what to do.",
	keysVanished: `Restore them with "keyferry keys restore", or recover them from escrow. ` +
		"Otherwise try a downloaded backup, or the tools of the HSM. " +
		"Confirm a loss only for a key that you give up, because its last backup may then be deleted.",
	leftBehind: "It activates no slots, and its keys were not changed. " +
		"Keep its data directory, and [let it join again](../guides/lost-quorum.md#5-when-an-old-node-comes-back).",
	listFull:      "The alert names the list, and says how to make room.",
	moduleStopped: "Keyferry restarts it automatically. If that fails, check that the device is connected and its library is installed.",
	noBackups:     "A security officer can create the recovery code. Nodes then create backups automatically.",
	nodeRemoved: "It activates no slots, and its keys were not changed. " +
		"Keep its data directory if you [want it back](membership.md#removed-and-replaced-nodes).",
	noMajority: "Start or reconnect the other nodes. If another alert names a cause, correct that. " +
		"[Continue with one node alone](../guides/lost-quorum.md) only if the others are lost for good, because that can cost keys.",
	notAdmitted:   `It gets no keys until a security officer has run "keyferry slots admit". In shared mode, the custodians admit it under Slots.`,
	reportOverdue: "Pages show old data for it. The alert names the cause: the HSM, the disk, or the connection to the other nodes.",
	restartFailed: "The alert has the error, and says whether Keyferry tries again. Fix the problem, then restart the application from its page.",
	restartPostponed: "The alert says what the restart waits for. " +
		`To restart it anyway, use its page or "keyferry applications restart" on the node.`,
	restoreUnfinished: `Work through the open items of "keyferry backup checklist". Keep all older backups until it is finished.`,
	slotClosed: "If the alert says that the HSM did not show the token, first check that the right HSM is connected. " +
		`Enter the authentication code under Slots or with "keyferry slots activate". In shared mode, enough custodians must take part.`,
	syslogFails: "The alert has the error. The entries wait on the disk until the server accepts them, [up to a limit](audit-log.md#syslog).",
	twoClusters: "See [If there are two clusters](node-recovery.md#if-there-are-two-clusters).",
}

func TestAlertReference(t *testing.T) {
	command := regexp.MustCompile(`"(keyferry[^"]*)"`)
	var b strings.Builder
	for _, listed := range Kinds() {
		k := kinds[listed.Code]
		remedy := strings.TrimSpace(expand(k.remedy, "*node*", "*subject*") + " " + usualRemedies[k])
		if remedy == "" {
			t.Errorf("%s needs a remedy, in its declaration or in usualRemedies", k.Code)
		}
		messages := "only the first sentence"
		if k.Plain {
			messages = "the full text"
		}
		fmt.Fprintf(&b, "\n### %s\n**%s** %s\n\nSeverity: %s. Notifications have %s.\n",
			k.Code, k.Sentence("_node_", "_subject_"), command.ReplaceAllString(remedy, "`$1`"), severityNames[k.severity], messages)
	}

	hsmtest.Passage{Path: "../../../docs/reference/alerts.md", By: "make docs, from internal/status/situation"}.Check(t, b.String(), *update)
}

var severityNames = map[string]string{Bad: "Urgent", Warn: "Warning", Info: "Note"}
