package readiness

// A kind defines an item. Its ID is stored in acceptances, so it never changes.
type kind struct {
	id, title string
	risk      string // one sentence
	examine   func(*survey) finding
	online    bool // it does not apply to an offline machine
}

// kinds has the items in the best order. A drill also tests the accounts of the officers, so it follows them.
// Policies come last, because the other steps need approval from then on.
var kinds = []kind{
	{id: "nodes", title: "Three nodes", examine: (*survey).nodes, online: true,
		risk: "If one node fails, nothing can be changed any more."},
	{id: "recovery-code", title: "A recovery code", examine: (*survey).recoveryCode,
		risk: "Without it there are no backups, so keys are lost with their HSMs."},
	{id: "stored-codes", title: "Protected authentication codes", examine: (*survey).storedCodes,
		risk: "Anyone who gets a copy of a node's disk can read the authentication codes that it stores."},
	{id: "owner-key", title: "An offline owner key", examine: (*survey).ownerKey, online: true,
		risk: "Root on the node with the owner key can get certificates in other nodes' names, and forge an audit log."},
	{id: "slot", title: "A slot", examine: (*survey).slot,
		risk: "A node without a slot can neither keep nor use keys."},
	{id: "hardware", title: "Keys in hardware", examine: (*survey).hardware,
		risk: "Anyone who gets the files of a software token and its authentication code has its keys."},
	{id: "key-domain", title: "Key domains for CAs", examine: (*survey).keyDomain,
		risk: "Anyone who knows the authentication code can take a CA's private key, without approval or audit entry."},
	{id: "spare-code", title: "A spare code", examine: (*survey).spareCode,
		risk: "If the recovery code is lost, the keys of a key domain reach no new backup or token."},
	{id: "backup-cards", title: "Smart cards for backups", examine: (*survey).backupCards,
		risk: "One person with a backup and the recovery code can get its keys in plaintext."},
	{id: "key", title: "A key", examine: (*survey).key,
		risk: "Until a key has been created and copied, nothing shows that the keys of a slot survive the loss of a node."},
	{id: "backup", title: "A backup on another machine", examine: (*survey).backup, online: true,
		risk: "Backups on the nodes are lost together with the nodes."},
	{id: "recipient", title: "A recipient for alerts", examine: (*survey).recipient, online: true,
		risk: "A node that reaches no recipient cannot report problems, or signs of an attack."},
	{id: "officers", title: "A second security officer", examine: (*survey).secondOfficer,
		risk: "One security officer alone can be locked out, and has nobody to approve."},
	{id: "second-factor", title: "A second factor", examine: (*survey).secondFactor,
		risk: "Anyone who learns the password of a security officer can log in as that officer."},
	{id: "drill", title: "A drill", examine: (*survey).drill, online: true,
		risk: "You may learn only after a loss that the backups do not restore the keys."},
	{id: "two-person", title: "The two-person rule", examine: (*survey).twoPersonRule,
		risk: "One security officer, or root on one node, can give away or destroy any key."},
	{id: "passkeys", title: "Approvals with passkeys", examine: (*survey).passkeys, online: true,
		risk: "Root on a node can approve as anybody whose password it has seen or guessed."},
	{id: "forwarding", title: "No certificates through other nodes", examine: (*survey).forwarding, online: true,
		risk: "Root on a node without the slot of a CA can have that CA sign certificates."},
}

// IDs returns the IDs of all items, also of those that apply only to some clusters.
func IDs() (list []string) {
	for _, k := range kinds {
		list = append(list, k.id)
	}
	return list
}
