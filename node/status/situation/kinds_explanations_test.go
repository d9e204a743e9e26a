package situation

// explanations has the text that follows the sentence of a kind in docs/reference/alerts.md. Kind.remedy is written to follow the exact
// text of a problem, which the reader of the reference does not see. A kind that is not listed here gets its remedy.
var explanations = map[*Kind]string{
	accountLocked: "After ten wrong passwords in a row, a node refuses the account's password for an hour. " +
		"Ask the account's owner whether they entered these passwords. If not, somebody may be guessing the password. " +
		"To end the lock earlier, a security officer can [unlock the account](../guides/people-and-approvals.md#when-somebody-is-locked-out).",
	accountsDisabled: "A restore disables all accounts except those of the people who restore, because the backup may have accounts that were removed " +
		"later. [Enable the accounts that are still needed](../guides/restore-from-a-backup.md#4-finish-the-checklist), and remove the others.",
	addressChanged: "*node* has [moved to another address](../guides/recover-a-node.md#a-node-has-a-new-address), and reaches no majority of the cluster, " +
		"which is needed to record that address. " +
		"Each node that *node* can reach starts to use the new address about ten seconds after the old one has stopped answering. " +
		"That does not happen while another machine answers at the old address. If other nodes have moved too, *node* does not know where they are. " +
		"Then run `keyferry nodes locate NODE HOST:PORT` on *node*, once for each other node that has moved.",
	addressRefused: "This recipient of notifications has several mail addresses, and the addresses that the server accepts still get the messages. " +
		"The Notifications page of WebConf shows which address is refused. Correct or remove that address, and send a test message. " +
		"See [how mail is sent](notification-formats.md#mail).",
	adminClosed: "The admin token holds the node's own keys, and *node* cannot log in to it, or does not find its identity key there. " +
		"So the node cannot sign with its identity key, and cannot create or import packages of keys. Check that the right HSM is connected. " +
		"If the admin token rejects the authentication code that the node has stored, enter the token's current code with `keyferry hsm admin-code`. " +
		"If the token is locked, unlock it with the HSM's tools, and run that command with `--stored`. If the token is gone or empty, and you have no " +
		"current backup of it, keep the node's data directory, and [replace the HSM](../guides/change-nodes.md#replace-the-hsm-of-a-node).",
	appLacksCode: "Keyferry does not give this application the code of one of its slots, so the application may be unable to log in after a restart. " +
		"Do not restart the application until it gets the code. If the slot is in generated mode, only the node knows the code: choose with the " +
		"application's option `--codes` [how Keyferry delivers the code](../guides/applications.md#how-the-application-gets-the-codes), " +
		"for example in a file. " +
		"If the slot is in another mode, Keyferry delivers its code only if the application also has the option `--manual-codes`. " +
		"If the application gets that code in another way, such as from its own configuration, take the slot out of this application's settings. " +
		"Then add a second application for that slot, without `--codes`.",
	clientNotServed: "The client [runs on the nodes](clients.md#clients-on-the-nodes), and *node* has failed to connect it. The alert names the cause, " +
		"such as a missing user or an agent that is not running. Remove that cause: the node tries again every few seconds.",
	approvalWaiting: "Somebody has started an action for which a policy requires approval. " +
		"[Approve or reject the request](../guides/people-and-approvals.md#request-and-approve) in WebConf, under \"Approvals\". " +
		"You get this kind only as a notification: the list of alerts does not show it.",
	auditDamaged: "The node checks its copy of the audit log, and has found a fault. Somebody may have tampered with the cluster's data. " +
		"Before you do anything else, export the audit log on every node. " +
		"[Verify each exported file](../guides/audit.md#verify-it) with `keyferry audit verify`, and compare the files of the nodes with each other.",
	auditFileDamaged: "The node keeps the damaged file as `NAME.damaged`, and [tries to get the file's entries " +
		"again](audit-log.md#gaps-and-damaged-files). Check the node's disk, and find out whether somebody has changed the file. " +
		"Then move the damaged file out of its directory, which ends the alert.",
	auditFileDeleted: "The node [tries to get the file's entries again](audit-log.md#gaps-and-damaged-files). " +
		"The alert is only a note unless entries are still missing. Find out who deleted the file. If the aim was to save disk space, set " +
		"`audit.keep_days` or `audit.max_size_mb` in the configuration file instead, so that the node " +
		"[deletes old files itself](audit-log.md#size-and-retention). The alert ends after 24 hours.",
	auditGap: "None of the nodes that are online has these entries. If an offline node may have them, start that node. Otherwise import the entries from " +
		"[the audit files that nodes store with their backups](audit-log.md#with-the-backups), with `keyferry audit import DIRECTORY`. " +
		"If no copy of the entries is left anywhere, run `keyferry audit accept-gap` on *node* to end the alert.",
	auditNotArchived: "Check the node's disk and the permissions of the directory that the alert names. " +
		"Also check that the node's admin token is active. The node tries again automatically. " +
		"The data that the nodes share holds only the latest audit entries. " +
		"So an entry is lost if no node has written it to a file by the time that 90,000 newer entries exist. " +
		"See [the files of the audit log](audit-log.md#files).",
	auditNotBackedUp: "Each node stores [encrypted copies of its audit files](audit-log.md#with-the-backups) in its backup destinations, and that has " +
		"failed for one destination. Correct the error that the alert shows, and run `keyferry backup create`. " +
		"If the destination restricts the names of files, it must allow names that end in `.sealed`, as those of these copies do.",
	cardLost: "Somebody has removed this card as a custodian's card, with \"Remove lost card\" or `keyferry custodians cards remove`. " +
		"The same card is also one of those that protect the backups, and removing it for slots does not change that. A security officer has to choose " +
		"\"Replace lost card\" on the card's page: see [Replace a lost card](../guides/smart-cards.md#replace-a-lost-card).",
	backupFails: "The node's last attempt to store a backup in this destination has failed, or its backups there are too old, are dated in the future, " +
		"or cannot be verified. " +
		"Correct the cause that the alert names, and [test the destination](backup-details.md#when-a-destination-fails) with `keyferry backup test`. " +
		"Also check that the node is running and that its clock is right.",
	backupsLocal: "All backups are on the nodes' own machines, so a backup is lost together with its node. Add a network directory, an S3 store or an " +
		"SFTP server as a [destination for backups](../guides/backups.md#2-add-a-destination-on-another-machine). You can do that in WebConf under " +
		"\"Backups\", \"Destinations\", with `keyferry backup destinations create`, or in a `[[backup]]` section of the configuration file. " +
		"Keyferry recognizes that a directory is on another machine if the directory is on NFS, SMB or CephFS. " +
		"For a directory on another kind of remote disk, set `other_machine` in the destination's settings. " +
		"Instead of adding a destination, you can [download a backup and carry it away](../guides/backups.md#carry-a-backup-away). " +
		"Then test the downloaded file and record where you keep it, with `keyferry backup drill FILE --kept-at PLACE`. " +
		"If the alert says that a carried backup no longer counts, repeat these steps with a new backup. " +
		"This alert is a note while the cluster has no keys, and a warning once it has one.",
	cardStray: "The slot is in shared mode, and a card that opens a custodian's share is no longer registered for that custodian, for example after " +
		"\"Remove lost card\". Somebody who has that card, its PIN and the disk of a node can still act as one of the slot's custodians. To make the " +
		"card useless, [give the slot a new authentication code](../guides/smart-cards.md#replace-a-lost-card) on all nodes that have the slot.",
	catchingUp: "That happens, for example, after you have repaired the node's damaged files. Until the data has arrived, *node* activates no slots. " +
		"The data arrives automatically once the other nodes have elected a leader, and that leader can reach *node*. " +
		"If the alert names nodes that do not answer, start them. If *node* has been removed from the cluster, or no other node has the cluster's data, " +
		"let *node* [start over](../guides/recover-a-node.md#start-over) as a new node.",
	certificateExpires: "Programs reject the certificate once it has expired. " +
		"[Renew the certificate](../guides/renew-a-certificate.md) on its page in WebConf. The new certificate is for the same key.",
	expiryUnknown: "A node can read a slot's certificates only while the slot is active, and no node has reported these certificates yet. " +
		"So Keyferry cannot warn you before they expire. " +
		"[Activate the slot](../guides/slots-and-codes.md#activate-a-slot) once, on a node that has its keys. " +
		"All nodes then know when the certificates expire, even after the slot is closed again.",
	historyFills: "When a client removes a key's certificate, the cluster keeps that certificate in the key's " +
		"[history](certificates.md#certificates-that-a-client-has-removed), so that you can put it back. " +
		"The alert appears when 80% of the room for such certificates is used. " +
		"Once all of it is used, a client can no longer remove a key's first certificate, or one that did not come from a client. " +
		"To make room, destroy keys that are no longer used, which also deletes their histories.",
	certificateLacking: "[Create a certificate](../guides/keys-and-certificates.md) for each key that the alert names. If you have sent a certificate " +
		"request to a CA, [import the certificate](../guides/renew-a-certificate.md#import-a-certificate) when the CA has signed it.",
	certificateForeign: "The certificate has the key's ID, but is not for that key. Programs such as Java pair keys and certificates by their IDs, " +
		"so they may not find the key, or make signatures that do not verify. `keyferry keys show` and the key's page name the certificate. " +
		"If it is left over from a lost key, give the present key another ID with `keyferry keys rename`. " +
		"If it is that of the key's CA, and your programs do not expect it there, give it another ID on each token with the tools of your HSM.",
	issuerRevoked: "A CA in the chain of the key's certificate was revoked, or its key is compromised. " +
		"Programs reject all certificates below that CA once they have the CRL. Have another CA certify the key, or destroy the key.",
	watchedExpires: "Programs that check this CRL reject all certificates below its CA once it has expired. Have the CA sign a new CRL, and publish it. " +
		"If the slot [watches the CRL](../guides/revocation-lists.md#watch-the-crl-of-an-issuer) as a file, give the new file to `keyferry keys crl watch`.",
	watchedUnfetched: "The node has failed twice in a row to get a valid CRL from the [watched " +
		"address](../guides/revocation-lists.md#watch-the-crl-of-an-issuer). " +
		"So it would not learn of a revocation, and programs may get no CRL either. The alert names the cause.",
	issuerUnwatched: "The certificate of a CA key names a CRL that is signed elsewhere, as by an offline root. " +
		"[Have the slot watch that CRL](../guides/revocation-lists.md#watch-the-crl-of-an-issuer), so that you get an alert before it expires.",
	crlEnds: "No node has the key any more, so nobody can renew its CRL. Certificates that the key has signed are valid for longer, " +
		"and programs that check the CRL will reject them. Replace those that are in use. Then end the alert with `keyferry keys crl disable`.",
	certificateRevoked: "Programs reject the certificate once they have a CRL that lists it. " +
		"Give the key a new certificate, or [destroy the key](../guides/keys-and-certificates.md#destroy-a-key). " +
		"A key that was revoked as compromised gets no new certificate.",
	certificateUnreadable: "Keyferry does not support the certificate's format, and cannot warn you before the certificate expires. " +
		"Check the certificate with the program that stored it on the token. " +
		"[Replace the certificate](../guides/renew-a-certificate.md#import-a-certificate) only if that program cannot read it either.",
	certificateVanished: "Some programs, such as those in Java, may not find a key that has no certificate. " +
		"[Import the certificate from a file](../guides/renew-a-certificate.md#a-certificate-has-vanished), or create a new one. " +
		"If `keyferry keys certificate-history` lists the vanished certificate, you can instead bring it back with that command's option `--put-back`. " +
		"`keyferry backup restore` takes it from a backup. " +
		"If the key needs no certificate, end the alert with `keyferry keys confirm-loss --certificate`. " +
		"The alert also appears, for 7 days, if the certificate of an issuer has vanished from a key's chain. " +
		"If programs read the chain from the slot, import that certificate with `keyferry keys import-certificate`.",
	clientNotRenewed: "The client's machine identifies itself to the nodes with a certificate, which the service `keyferry-client` on that machine " +
		"normally renews. That certificate now has less than 20 days left, or has expired. " +
		"Check that `keyferry-client` is running, and can reach a node. " +
		"If the certificate has already expired, create a new enrollment code, and [enroll the machine again](clients.md#enroll-again). " +
		"If the client is no longer needed, revoke it.",
	changeFails: "The client has changed a certificate, or an attribute of a key, and each node has to make the same change on its own " +
		"token. Until *node* succeeds, the certificate or attribute on its token differs from that on the other nodes. The node keeps trying, unless " +
		"its HSM has [refused to take a usage from a key](pkcs11-module.md#changing-attributes). " +
		"The alert shows the error of the last attempt, and the audit log names the objects that the client has changed. If that error says that the HSM " +
		"cannot change an existing key, first make sure that another node has the key, and that the key can still be copied. Then " +
		"[remove the key from *node*](../guides/keys-and-certificates.md#remove-it-from-one-node-only) with `keyferry keys remove`, and have it copied " +
		"back with `keyferry keys restore`.",
	credentialDue: "[Replicas](clients.md#replicas) are copies of a program, such as pods in Kubernetes, that all identify themselves with the same " +
		"file, the *credential*. " +
		"The alert appears when the credential expires soon or has expired, or when it has the current addresses of too few nodes. If the alert says " +
		"that replicas still use the previous credential, you have already created a new file: put that file where the replicas read it, such as into " +
		"their Kubernetes secret. Otherwise create a new enrollment code, run `keyferry-client credential replace`, and " +
		"[give the replicas the new file](../guides/pkcs11-replicas.md#replace-the-credential). " +
		"If the credential has already expired, run `keyferry-client credential create` instead of `replace`.",
	clockDiffers: "While the clocks of nodes differ by more than [the limit](troubleshooting.md#clocks), which is 30 seconds by default, no new node can " +
		"join the cluster. If the clocks of two nodes differ by five minutes or more, those nodes send each other no keys. " +
		"Correct the clock that is wrong, and use the same time source (NTP) on all nodes. On an offline machine, the alert is urgent, because " +
		"certificates and CRLs would get wrong dates: [set the clock](../guides/two-tier-pki.md#check-the-clock), and restart the daemon.",
	clockWrong: "Nodes check each other's certificates when they connect, and by the wrong clock these are expired or not yet valid. " +
		"[Correct the clock that is wrong](troubleshooting.md#clocks), and use the same time source (NTP) on all nodes. " +
		"The nodes then connect again within a minute.",
	codeNotChanged: "That happens, for example, if *node* was offline during the change. " +
		"The slot's token on *node* still has the earlier code, and entering the new code there counts as a wrong PIN, which can lock the token. Run " +
		"`keyferry slots change-code SLOT` on *node*, and [change the code](../guides/slots-and-codes.md#change-the-code) from the earlier one to the " +
		"new one.",
	deliveryFailed: "Keyferry has failed to hand the application the code of a slot, so the application cannot log in to that slot. " +
		"Do not restart the application until it gets the code. The alert shows the error. " +
		"Check the owner and group that the application's settings name for its codes. " +
		"Also check [the directory into which *node* writes the codes](../guides/applications.md#code-files), usually `/run/keyferry/codes`.",
	codesNotBackedUp: "The alert names the nodes that store an authentication code which none of their backups has, for example after the code was " +
		"changed. Each of them [creates a backup automatically](backup-details.md#when-backups-are-created) after such a change. " +
		"If the alert stays, check that these nodes are running, and read their logs. " +
		"If one of their tokens [rejects the code that the node has stored](#stored_code_rejected), first give the node the current code.",
	consoleExpires: "This is the certificate that you have [given WebConf in a file](../guides/console-certificate.md). " +
		"Renew the certificate. If a program such as certbot should renew it automatically, check that program's log.",
	consoleNoIssuer: "If the issuer is an intermediate CA, some browsers and programs cannot verify WebConf's certificate without the issuer's. " +
		"Append the issuer's certificate to the file. If certbot provides the certificate, give WebConf certbot's file `fullchain.pem`, which has both. " +
		"See [Get the certificate](../guides/console-certificate.md#1-get-the-certificate).",
	consoleUnnamed: "The certificate that you have given WebConf in a file lacks the host name from the setting `webconf.url`. " +
		"So browsers that use this host name [get the node's own certificate instead](../guides/console-certificate.md#who-gets-which-certificate), " +
		"which they may not trust. " +
		"Get a certificate that includes the host name, or change `webconf.url`.",
	consoleRefused: "The alert says what is wrong with the certificate or its key. " +
		"WebConf keeps the previous certificate until that expires or the daemon restarts, and then shows the node's own, which browsers may reject. " +
		"Replace the files with [ones that the node can use](../guides/console-certificate.md#certificate-files). " +
		"The node then loads them automatically, without a restart.",
	crlExpires: "Programs that check revocations reject all certificates of a CA if they have no valid CRL of that CA. " +
		"The alert says [why a new CRL is due](../guides/revocation-lists.md#when-a-new-crl-is-due). " +
		"If it says that the key had its CRL in another slot, first [switch CRLs on](../guides/revocation-lists.md#switch-crls-on) in this slot. " +
		"Sign a new CRL with `keyferry keys crl sign`, and [publish the CRL](../guides/revocation-lists.md#publish-the-crl).",
	crlIncomplete: "A certificate was revoked in Keyferry, but the CA key has not signed a CRL with that revocation yet. " +
		"Programs accept the revoked certificate until they get a CRL that lists it. " +
		"Sign a new CRL with `keyferry keys crl sign`, and [publish it](../guides/revocation-lists.md#publish-the-crl). " +
		"The alert becomes urgent 24 hours after the revocation.",
	crlUnconfirmed: "The cluster may have lost its latest changes, as in a restore from a backup. " +
		"Or another program may have signed CRLs, because the CA began elsewhere, or its CRLs were switched off for a time. " +
		"A CRL that Keyferry signs now could therefore lack revocations that you have already published. " +
		"So Keyferry neither signs nor serves CRLs of this key for now. " +
		"[Import the last CRL that was published](../guides/revocation-lists.md#after-a-restore-or-a-forced-recovery). " +
		"If the cluster already has that CRL, say so with `keyferry keys crl confirm`.",
	custodiansLacking: "The slot is in shared mode, in which a minimum number of custodians must give their shares of the authentication code. " +
		"Some custodians can no longer do that, because they have lost their account, role or smart card. " +
		"So once the slot is closed, for example by a restart, nobody can activate it, and its keys are lost. " +
		"[Give these custodians their accounts and roles back](custodians-and-cards.md#problems-of-custodians), or have them register their smart cards " +
		"again. If that is not possible, copy the keys while the slot is still active, to a node on which the slot is not in shared mode.",
	dataDiffers: "All nodes should have the same accounts, policies and other data of the cluster, but there are now two versions of " +
		"that data. The probable cause is that some machines were returned to a snapshot. " +
		"[Compare the two versions, and decide which to keep](../guides/recover-a-cluster.md#most-machines-returned-to-a-snapshot). " +
		"The nodes with the other version then *rejoin*: they replace their data with the version that you keep. " +
		"Changes that only those nodes knew are lost, including revocations.",
	deletionDue: "A program has deleted these keys, and their slot is set to [repeat deletions on the other " +
		"nodes](../guides/key-coverage.md#let-deletions-follow) after a delay. " +
		"If the deletion was a mistake, keep the keys before the delay ends, under \"Approvals\" or with `keyferry keys restore`. " +
		"The keys are then copied back to the node on which they were deleted.",
	deletionPostponed: "A program has deleted keys or certificates on one node, and the slot is set to " +
		"[repeat deletions on the other nodes](../guides/key-coverage.md#let-deletions-follow) after a delay. " +
		"But when the delay ended, that node was offline, the slot was closed on that node, or a restore was unfinished. " +
		"So the other nodes keep these keys and certificates until a crypto officer decides under \"Approvals\" whether to keep or delete them. " +
		"On the command line, `keyferry keys restore` keeps the keys, and `keyferry sync follow` deletes them on all nodes.",
	destructionOpen: "When you [destroy a key](../guides/keys-and-certificates.md#destroy-a-key), each node deletes its own copy, which it can do only " +
		"while it is online and the key's slot is active on it. Start the nodes that the alert names, and activate the slot there. " +
		"As long as no node has deleted its copy, you can still withdraw the order to destroy the key, with `keyferry keys restore --destroyed`.",
	diskFails: "The node cannot store the cluster's changes, and cannot be the cluster's leader. " +
		"Check the disk that holds the node's data directory (`data_dir`), and whether its file system is frozen or read-only. " +
		"The node continues automatically when the disk works again.",
	diskFull: "The node cannot send or receive keys, and cannot store the cluster's changes. " +
		"Free some space on the disk that holds the node's data directory (`data_dir`). The node then continues automatically. " +
		"See [A full disk](troubleshooting.md#a-full-disk).",
	domainLocked: "The slot's domain key is stored encrypted for the recovery code or the smart cards of the backups, and you have replaced that code or " +
		"those cards. Keep the previous code and cards for now. " +
		"Without them or the domain's spare code, the slot's keys could no longer be restored, or copied to a new token. To " +
		"[encrypt the domain key for the new code or cards](../guides/key-domains.md#replace-the-recovery-code-or-the-smart-cards), run `keyferry " +
		"domains relock` on the node on which you replaced them. " +
		"If the previous code or cards are lost, add `--spare` to that command, and enter the domain's spare code.",
	drillDue: "A [drill](../guides/backups.md#5-run-a-drill) opens a backup and tests its keys, without restoring them. " +
		"A drill is due when a key has not been verified by one for 180 days. Run one on a node where the slots are active. " +
		"You need the recovery code for that, and the smart cards if they protect the backups.",
	drillFailed: "A *drill* is a test of a backup, and its result names the keys that have failed or were not in the backup. " +
		"Keyferry shows a key that has failed as not backed up, until a later drill has verified the key in its slot: " +
		"see [After a failed drill](backup-details.md#after-a-failed-drill). " +
		"If keys were only missing from the tested backup, run another drill, with the backup that `keyferry backup coverage` names for these keys.",
	escrowFailed: "Keyferry tests whether each copy in [escrow](../guides/escrow.md) can be recovered, and these copies have " +
		"[failed that test](../guides/escrow.md#states-of-a-copy). Do not rely on these copies. " +
		"Add each of the keys to escrow again, on a node that still has the key.",
	masterLost: "The copies of keys in [escrow](../guides/escrow.md) are wrapped for a master escrow key, and cannot be recovered without that key. " +
		"[Restore the master escrow key](../guides/restore-from-a-backup.md#if-no-node-has-it) to slot *subject* from a backup.",
	escrowUnverified: "Keyferry has not yet been able to [test](../guides/escrow.md#states-of-a-copy) whether these copies in " +
		"[escrow](../guides/escrow.md) can be recovered. The alert says what the test is waiting for. " +
		"For example, you may have to activate the slot that has the master escrow key.",
	foreignBackup: "[A second cluster](../guides/recover-a-cluster.md#there-are-two-clusters) is using this backup destination: " +
		"either one that was restored from " +
		"this cluster's backup, or an old node from before a restore. " +
		"That second cluster has this cluster's keys, but does not learn of this cluster's revocations. " +
		"Also, you could later restore one of its backups by mistake. Find the machine that has stored the backup, and switch it off. " +
		"Move its backups out of the destination, but do not delete them, because they may have keys that you need. " +
		"If you leave these backups in the destination, the alert ends 30 days after the last of them was found.",
	hsmLimits: "The HSM refuses to let private keys out, to take them in from other nodes, or both. " +
		"The alert says what the HSM refuses, and whether a setting of the HSM would allow it. " +
		"After you have changed such a setting, test the HSM again with `keyferry slots test`. " +
		"See [what works with each HSM](which-hsms.md#what-works-with-each-hsm).",
	hsmsDiffer: "To copy a key, the sending and the receiving HSM need a common method of wrapping it, and these HSMs have none. " +
		"The alert names the nodes and the reason. See [which HSMs work together](which-hsms.md#copies-between-different-hsms).",
	identityExpires: "Once the certificate has expired, the other nodes reject connections and packages from *node*, and an offline machine creates no " +
		"backups. Before that day, [renew the certificate](../guides/identity.md#renew-a-certificate) on *node*. " +
		"If the certificate has already expired, renewing it [takes more steps](../guides/identity.md#if-it-has-expired).",
	identityUnnamed: "Browsers that get the node's own certificate under that host name show a warning. " +
		"[Renew the identity certificate](../guides/identity.md#renew-a-certificate) on *node*. The new certificate includes the node's current host names.",
	importFails: "The node could not store keys from other nodes in its HSM, or could not give its copies their new names or certificates. " +
		"The node tries again automatically, at least every half hour. The alert shows the error for one key. " +
		"To see the others, run `keyferry jobs` on that node, or [list the gaps](../guides/key-coverage.md#find-the-gaps).",
	keysBackupLocal: "Such a backup is lost together with the node that stores it. " +
		"Activate the keys' slot on a node that has a backup destination on another machine, so that this node's next backup has the keys. " +
		"Or take a backup file that has the keys, and copy it to a destination on another machine that the file's node uses. If backups leave the nodes " +
		"only when you [carry them away](../guides/backups.md#carry-a-backup-away), the alert means that no carried backup has these keys as they are " +
		"now. Then download and test a new one.",
	keysBackupOld: "These keys were renamed, or got other certificates, after their last backup. " +
		"A restore would bring the keys back as they were before that change. " +
		"The alert names these [outdated](backup-details.md#backup-state-of-a-key) keys, and says how to get a newer backup of them.",
	keysUnreleased: "Either their slot has the synchronization mode `approval`, or a node lacks more keys than the slot allows to be copied at once. " +
		"Until the keys are released, they are not copied. " +
		"A crypto officer has to [release the keys](../guides/key-coverage.md#release-keys), under \"Approvals\" or with `keyferry sync release`.",
	keysConflict: "For example, two nodes each have a key with the same ID, but these are not the same key. " +
		"An application that asks for that name then gets a different key depending on its node, and Keyferry cannot correct that by copying. " +
		"Give one of the two keys a new [label and ID](keys.md#labels-and-ids) with `keyferry keys rename`, or destroy one of them. " +
		"To tell the keys apart, get their fingerprints with `keyferry keys list --show differs --why`. " +
		"The alert is only a note if two keys have the same ID on one token, as some programs intend. Both keys are then copied.",
	keysExposed: "Somebody with the slot's authentication code may be able to copy the unprotected keys from the token. " +
		"If a program has just created such a key, [the node protects the key](../guides/key-domains.md#keys-of-other-programs) within seconds, " +
		"and the alert ends. " +
		"If the alert stays, the node's log names the key that it could not protect. " +
		"Replace that key with a new one that has the attribute `CKA_WRAP_WITH_TRUSTED`.",
	keysIncomplete: "These nodes have the keys, but with an earlier label or ID, or without the current certificates. " +
		"Applications on these nodes may not find such a key, or may use an outdated certificate. " +
		"Each key's page in WebConf shows what differs, and what to do. " +
		"Most changes are copied automatically, but [some need your help](synchronization.md#changes-that-leave-a-key-incomplete).",
	keysMissing: "An application on such a node fails when it needs one of the missing keys. Each key's page in WebConf shows how the key gets to those " +
		"nodes: automatically, after a crypto officer has released it, or in a package file that you carry there. " +
		"The alert also says if a node's HSM cannot take a type of key, such as ML-DSA. See [Find the gaps](../guides/key-coverage.md#find-the-gaps).",
	keysNotBackedUp: "No backup has these keys, or none that [counts](backup-details.md#backup-state-of-a-key). " +
		"The alert names the keys, and gives the remedy for the cause. " +
		"Some causes are temporary: for example, the keys of a closed slot are backed up once you activate the slot. " +
		"But Keyferry cannot back up a key that its HSM does not let out. Back up such a key with the HSM's own tools, and " +
		"[accept that it stays in its HSM](../guides/key-coverage.md#accept-that-a-key-stays-in-its-hsm).",
	keysStuck: "Their HSM does not let these keys out, usually because they were not created as extractable. " +
		"If that HSM fails and has no backup of its own, the keys are lost. There are [three ways out](../guides/existing-ca.md): " +
		"adopt a clone of the token that the HSM's own tools have made, import the original key file, or roll over to a new key. " +
		"If none is possible, back up the HSM with its own tools, and end the alert by [accepting that the keys stay in that " +
		"HSM](../guides/key-coverage.md#accept-that-a-key-stays-in-its-hsm).",
	keysStillExtractable: "A program has asked for a non-extractable key, or somebody has imported the file of such a key. " +
		"The key has an [order to become non-extractable](../guides/key-coverage.md#what-an-order-waits-for), " +
		"and until that has run, anyone with an authentication code of the slot can take the key. " +
		"The alert says what the order waits for, which is often a destination for backups on another machine. " +
		"It appears after one minute if a person has to act, and otherwise after ten minutes. " +
		"Provide what is missing, or [withdraw the order](../guides/key-coverage.md#withdraw-an-order).",
	programLocksKeys: "A non-extractable key has appeared on a token after the slot was created. " +
		"Most programs create such keys if they load the HSM's own module, so the program's next key would stay on one node too. " +
		"[Connect the program](../guides/connect-a-program.md) through Keyferry's module, and its new keys reach every node. " +
		"The alert ends when the slot gets a client that may create keys, or when [the alert about these keys](#keys_not_copyable) ends.",
	keysUnusable: "Each node that has these keys is offline, or its slot is closed or does not work, so programs that need the keys fail. " +
		"Bring one of these nodes back, or activate or repair its slot. Otherwise, " +
		"[restore the keys](../guides/restore-from-a-backup.md#restore-one-key) on another node. " +
		"The alert names the keys, also those that you have accepted. [Some cases](../guides/key-coverage.md#keys-that-no-node-can-use) raise no alert.",
	keysAlone: "Each of these keys has only one copy, even if several nodes see the token with that copy. " +
		"`keyferry keys list --show alone` [lists these keys](../guides/key-coverage.md#find-the-gaps). Copy the keys to a node with another HSM. " +
		"If no such node has the slot, create the slot there first. Until then, make sure that a backup has them.",
	keysRemoved: "Keyferry [does not copy such keys back](synchronization.md#when-a-key-was-deleted-on-one-node) until a person has decided. " +
		"To copy them back, restore them under \"Approvals\" in WebConf, or with `keyferry keys restore`. " +
		"To delete them on all nodes, run `keyferry keys destroy`, but only if you know who removed them, and why. " +
		"Keys can also be missing by accident, as when a machine was returned to a snapshot. " +
		"If the alert says that a token was erased, find out why before you restore the keys, because an HSM also erases itself after tampering.",
	keysVanished: "The last copy of each key is gone, although nobody has removed or destroyed the key in Keyferry. " +
		"Restore the keys from a stored backup with `keyferry keys restore`, or recover them from [escrow](../guides/escrow.md). " +
		"If neither has the keys, try a backup that you have downloaded, or the HSM's own tools. " +
		"[Confirming the loss](../guides/key-coverage.md#a-key-has-vanished) of a key with `keyferry keys confirm-loss` also ends the alert. " +
		"Do that only for a key that you no longer need, because Keyferry then keeps the key's last backup for only 14 more days.",
	leftBehind: "Somebody has made another node continue alone, in a forced recovery, which has removed *node* from the cluster. " +
		"*node* no longer activates slots, but the keys in its HSM are unchanged. " +
		"Keep the node's data directory, and [let the node join again](../guides/recover-a-cluster.md#when-an-old-node-comes-back).",
	listFull: "The cluster can store only a [limited number](../limits.md#hard-limits) of each kind of record, and refuses new records of a kind that " +
		"has reached its limit. The alert appears when 80% of a limit is used. " +
		"It names the kind of record, and says [how to make room](troubleshooting.md#a-list-is-almost-full).",
	listingIncomplete: "When Keyferry searches the token, the HSM's module returns only some of the objects. " +
		"Keyferry still finds the keys that it already knows, by searching for their names. " +
		"It does not take an unlisted key for a deleted one, so no key is deleted on other nodes. " +
		"But Keyferry may miss a key that another program creates, and then neither copies that key nor backs it up. " +
		"Raise the module's limit on the number of search results, or keep fewer keys in the slot.",
	moduleStopped: "The node cannot use that module's HSM. Keyferry restarts the module automatically. " +
		"If the alert stays, check that the HSM is connected, and that its PKCS#11 library is installed. " +
		"The daemon's log has [the module's own messages](troubleshooting.md#hsms-and-tokens).",
	keysUnnoticed: "If another program creates a key on this token, the HSM's module [may not show that key to " +
		"Keyferry](which-hsms.md#modules-that-cache-their-objects). The alert says why, and what to do.",
	noBackups: "Backups are encrypted for the recovery code, and the cluster has none yet. " +
		"Once a security officer has [created the recovery code](../guides/backups.md#1-create-the-recovery-code), the nodes create backups automatically.",
	noMajority: "On this node, you can still view everything, activate slots and import package files, and programs can still use " +
		"their keys. Changes to the cluster, such as new packages, codes and accounts, have to wait until the majority is back. " +
		"Start the other nodes, or repair the network between the nodes. If another alert names a cause, such as a wrong clock, correct that cause. " +
		"[Continue with one node alone](../guides/recover-a-cluster.md#the-majority-is-lost-for-good) only if the other nodes are lost for good, " +
		"because you can lose keys that way.",
	certificateInvalid: "Nodes check each other's TLS and identity certificates when they connect. " +
		"First check the nodes' clocks, because a wrong clock makes a valid certificate look expired. " +
		"If a node's TLS certificate has expired, the node renews it automatically, provided that its admin token is active. " +
		"If a node's identity certificate has expired, you have to [renew it](../guides/identity.md#if-it-has-expired).",
	nodeCloned: "The node's machine was probably cloned, as a virtual machine can be. " +
		"The cluster keeps working with the machine that was connected first, and treats the other as the clone. " +
		"[Switch off the clone](../guides/recover-a-node.md#a-machine-was-cloned), because it has the keys and authentication codes of *node*. " +
		"If you do not know who created the clone, [declare *node* stolen](../guides/recover-a-node.md#a-node-is-stolen).",
	nodeDisplaced: "A restored cluster has the ID of the original, so one of the two clusters was probably restored from a backup of the " +
		"other. Both clusters have the same keys, and neither sees the revocations and other changes of the other. " +
		"[Decide which cluster to keep](../guides/recover-a-cluster.md#there-are-two-clusters). " +
		"On each node of the cluster that you give up, stop the daemon, and run `keyferry repair --two-clusters`. " +
		"Then let those nodes join the cluster that you keep.",
	nodeOffline: "Until the node is back, the other nodes cannot tell which keys it has now, or which of its slots are active. " +
		"Check that the node's daemon is running, and that the nodes can reach each other over the network. " +
		"If the node has a passphrase, somebody has to [unseal it](../guides/recover-a-node.md#unseal-the-nodes-that-need-it) after each start. " +
		"If it is lost for good, [replace it](../guides/change-nodes.md#replace-a-broken-node).",
	nodeRemoved: "The removed node no longer activates slots, but the keys in its HSM are unchanged. " +
		"If you may want the node to [join the cluster again](../guides/change-nodes.md#use-a-removed-node-again), keep its data directory.",
	nodeSealed: "The node's daemon is running, but the node key, which encrypts the stored authentication codes, is still locked. " +
		"Until that key is unlocked, the node's slots are closed, and the node takes no part in the cluster. " +
		"[Unseal the node](../guides/recover-a-node.md#unseal-the-nodes-that-need-it) with `keyferry unseal`, which asks for the passphrase unless " +
		"a TPM protects the key.",
	nodeStolen: "The thief may be able to use the keys that were in this node's HSM. " +
		"[Replace these keys](../guides/recover-a-node.md#3-replace-the-keys), and revoke their certificates. " +
		"Then mark each key as resolved on the page \"Stolen nodes\" in WebConf. The alert ends when all keys are marked.",
	nodeTooOld: "The node is not lost, so do not force another node to continue without it. " +
		"[Stop all nodes, upgrade them together](../guides/upgrade.md#from-a-version-before-120), and start them again.",
	nodeUnreachable: "Connections from *node* to the other nodes work, but not those in the other direction. " +
		"Check that no firewall blocks the port on which *node* listens for other nodes. Also check the settings `peer.listen` and `peer.address` in the " +
		"configuration file of *node*, and [change its address](../guides/recover-a-node.md#a-node-has-a-new-address) if that is wrong.",
	objectsLacking: "These PKCS#11 objects lack essential attributes, such as the modulus of an RSA key. " +
		"Probably a program is still creating a key, or was interrupted while it did. Keyferry does not copy incomplete objects to other nodes. " +
		"If the alert stays, use the HSM's tools to find out which program has created the objects. " +
		"Do that before you delete them, because that program may still need them.",
	objectsUnsupported: "Keyferry cannot tell what these objects are, so it neither copies them nor backs them up. " +
		"Find out with the HSM's own tools what the objects are. " +
		"If some of them are keys, back those up with the HSM's tools, and keep them on a token that belongs to no slot of Keyferry.",
	oldNodeRuns: "So there are now [two clusters](../guides/recover-a-cluster.md#there-are-two-clusters): the restored one, " +
		"and the old nodes that were thought to " +
		"be lost. Both clusters have the same keys, and neither sees the revocations and other changes of the other. " +
		"First check whether the old nodes have keys or changes that you need. " +
		"Then stop the daemon on each old node, and run `keyferry repair --two-clusters` there. Afterwards, let the old nodes join the restored cluster.",
	outsideDomain: "Until the token is in the slot's [key domain](../guides/key-domains.md), it gets no private keys from other nodes, and Keyferry " +
		"creates none on it. If the alert says that the token lacks the domain key, " +
		"[let the token join the domain](../guides/key-domains.md#joining-a-domain): on the " +
		"slot's page in WebConf, or with `keyferry domains join` on *node*. " +
		"If the token has failed Keyferry's test of whether it protects the keys, correct the cause that the alert names. " +
		"The node then tests the token again.",
	ownerExpires: "The owner key certifies the identities of all nodes. " +
		"So when its certificate expires, all identity certificates become invalid, and the nodes reject each other's connections and packages. " +
		"Before that day, [replace the owner key and its certificate](../guides/identity.md#replace-the-owner).",
	recipientFails: "Keyferry keeps the undelivered messages, and [tries again](notification-formats.md#when-a-delivery-fails) to send them to this " +
		"recipient. The Notifications page of WebConf shows why the attempts fail.",
	recipientUnusable: "Either *node* is not [allowed to connect](../guides/configure.md#allow-the-servers-for-backups-and-notifications) to this " +
		"recipient's address, or the node " +
		"[lacks a secret](../guides/configure.md#secrets-of-destinations-and-recipients) that it needs for this recipient, such as a password. " +
		"The Notifications page of WebConf shows the cause.",
	codeOutdated: "After you [replace the owner key](../guides/identity.md#replace-the-owner), the recovery code has to confirm the new one. " +
		"Until a security officer has entered the recovery code with `keyferry backup code --again`, the nodes create no backup that can be restored.",
	recoveryUnchecked: "In a forced recovery, a rollback to a snapshot or a rejoin, the cluster can lose changes, such as the removal of an " +
		"account. Run `keyferry backup checklist`, " +
		"and deal with each open item of [that checklist](../guides/recover-a-cluster.md#the-checklist-after-lost-changes).",
	reloadFailed: "The node [keeps running with its earlier settings](../guides/configure.md#change-the-configuration-of-a-running-node). " +
		"To see the error, run `keyferry reload` on the node. " +
		"Correct the error, and run that command again. Until you have corrected the error, the daemon may also fail to start after a restart.",
	reportOverdue: "For example, the node cannot list the keys of a slot, or cannot tell the other nodes that a slot was closed. " +
		"WebConf therefore shows old data for this node. " +
		"The alert names the cause, which is usually the node's HSM, its disk, or its connection to the other nodes. This alert also appears when the " +
		"node refuses clients because it [cannot record their uses of keys](audit-log.md#the-record-of-each-use), for example at the daily limit of such " +
		"records.",
	restartFailed: "Keyferry [restarts an application](../guides/applications.md#when-the-application-is-restarted) when its keys or authentication " +
		"codes change, or " +
		"its slots are active again, and such a restart has failed. The alert shows the error, and says whether Keyferry will try again. " +
		"Correct the cause, and then restart the application from its page in WebConf.",
	restartNeeded: "You have changed settings in the node's configuration file that [take effect only when the daemon " +
		"starts](../guides/configure.md#change-the-configuration-of-a-running-node). " +
		"Before you restart the daemon, test the new settings with `keyferry serve --check`. " +
		"Also run `keyferry forecast`, which shows the slots that would stay closed after the restart.",
	restartPostponed: "Keyferry should restart the application because its keys, certificates or authentication codes have changed. " +
		"Until that restart, the application may not see the change. " +
		"The alert says [what the restart is waiting for](../guides/applications.md#one-node-after-the-other). " +
		"To restart the application without waiting, use its page in WebConf, or run `keyferry applications restart` on the node.",
	restoreBlocked: "For example, a policy requires more [approvers for a restore](../guides/restore-from-a-backup.md#who-has-to-take-part) than the " +
		"cluster has, or too many " +
		"of the smart cards for backups are lost. If people are missing, create accounts for them, and have them replace their temporary passwords. " +
		"Or change the policy so that it requires fewer people. " +
		"If cards are missing, choose the smart cards for backups again, with `keyferry backup cards use`. " +
		"After such a change, the nodes create a new backup automatically.",
	restoreUnfinished: "The cluster was restored from a backup, and some steps remain, such as restoring the keys. " +
		"Run `keyferry backup checklist`, and [deal with each open item](../guides/restore-from-a-backup.md#4-finish-the-checklist). " +
		"Until all items are done, keep all backups from before the restore.",
	revocationWaits: "Somebody has asked to revoke a certificate and sign a new CRL in one step, and such a request " +
		"[does not run automatically after its approval](../guides/revocation-lists.md#approvals). So programs still accept the certificate. " +
		"Before the request expires, the person who made it has to repeat their command, or run the action from the request's page in WebConf.",
	crlMissesRevocation: "Programs still accept that certificate, because no CRL tells them of the revocation. " +
		"One cause is that CRLs are switched off for the CA key: [switch them on](../guides/revocation-lists.md#switch-crls-on), and sign a CRL. " +
		"The other cause is that the CA had another name when it issued the certificate. In that case, " +
		"[put the CA's earlier certificate back](../guides/renew-a-certificate.md#put-an-earlier-certificate-back), and sign a new CRL, which then has " +
		"the earlier name.",
	rolledBack: "Probably all machines were [returned to a snapshot](../guides/recover-a-cluster.md#all-machines-returned-to-a-snapshot), " +
		"so the cluster has forgotten the changes " +
		"that were made after the snapshot. Clients that you had closed or revoked, and accounts that you had removed, may work again. Keyferry signs no " +
		"CRL for a CA key until you have [imported or confirmed the last CRL that was " +
		"published](../guides/revocation-lists.md#after-a-restore-or-a-forced-recovery). " +
		"Keep the backup that the alert names, " +
		"and deal with each open item of [the checklist](../guides/recover-a-cluster.md#the-checklist-after-lost-changes), which `keyferry backup " +
		"checklist` shows.",
	securityAlerts: "A security alert is an entry in the audit log. " +
		"It records that somebody tried to do something without permission, that a security check failed, or that an HSM has reported a danger. " +
		"[Read these entries](../guides/audit.md#read-it) with `keyferry audit list --alerts`, and find out what caused them.",
	selfTestUnfinished: "The [self-test](which-hsms.md#for-all-hsms) is Keyferry's automatic test of what the HSM allows, such as wrapping " +
		"keys. The node starts the test again every minute. Check that the HSM is connected, and has room for a few test keys.",
	clientExpires: "The client expires within 10 days, and was used in the last 7. Once it has expired, its program can no longer use keys. " +
		"[Give the client a later expiry](clients.md#change-a-client), or add a new client for that program.",
	clientClosedByEvent: "After a forced recovery, Keyferry [closes the clients](clients.md#after-a-restore-or-a-forced-recovery), because the cluster may " +
		"have forgotten that you had revoked one. If this client should still have access, run `keyferry clients open`. " +
		"To keep the client closed and end this alert, run `keyferry clients close`. " +
		"A restore also closes the clients, but lists them on its checklist instead of raising this alert. " +
		"The alert also appears after you have declared a node stolen, which makes all client secrets invalid. " +
		"In that case, revoke the client, and add it again to get a new secret.",
	slotBroken: "Applications on *node* cannot use the slot's keys. " +
		"The alert shows the error, and [HSMs and tokens](troubleshooting.md#hsms-and-tokens) has the remedies for common ones. " +
		"If the node's token is lost for good, remove the slot from that node, on the slot's page in WebConf.",
	slotClosed: "The node is not logged in to the slot's token, so applications on that node may be unable to use the slot's keys. " +
		"If the alert says that the HSM did not show the token, first check that the right HSM is connected. " +
		"If the node stores the authentication code, it activates the slot as soon as the token is back. Otherwise, to " +
		"[activate the slot](../guides/slots-and-codes.md#activate-a-slot), enter its authentication code in WebConf under \"Slots\", or with `keyferry " +
		"slots activate`. " +
		"If the slot is in shared mode, enough of its custodians must [give their shares of the code](../guides/m-of-n.md#activate-the-slot) instead. " +
		"The alert is only a note if a person has deactivated the slot, or if it is the slot of a root CA that no program uses.",
	keysUnlisted: "Keyferry handles only a [limited number of keys in a slot](../limits.md#how-large-a-cluster-can-be). " +
		"The keys beyond that limit are not shown, and are not copied to other nodes. " +
		"Delete keys that are no longer needed, or create new keys in another slot.",
	snapshotFails: "From time to time, each node saves the data that all nodes share as a *snapshot*, and then deletes its record of the earlier " +
		"changes. Until that works again, the node keeps all changes, so it needs more and more disk space. The alert names the cause. " +
		"If the data is [too large for a snapshot](../limits.md#hard-limits), remove slots or nodes that are no longer used. " +
		"Otherwise, check the disk that holds the node's data directory (`data_dir`). The alert ends when a later attempt succeeds.",
	stateNotBackedUp: "If you restored the cluster now, these changes would be lost. " +
		"The nodes [create a backup automatically](backup-details.md#when-backups-are-created) after such a change. " +
		"If the alert stays, check that the nodes are running, and read their logs. If the alert says that the carried backup lacks a change, no " +
		"automatic backup helps: [carry a new backup away](../guides/backups.md#carry-a-backup-away).",
	codeRefused: "Either another program has changed the token's authentication code, or the token is locked. " +
		"The slot is still active, but will stay closed after the node's next restart. " +
		"If the code was changed, [enter the current code](slots.md#if-another-program-changed-the-code). " +
		"If the token is locked, unlock it, and [have the node try its stored code again](slots.md#if-the-token-was-locked).",
	swapping: "The machine has swap space, and the daemon could not lock its memory to keep it out of that space. Allow the daemon to lock its memory, " +
		"as [the systemd unit of the package](installation.md#the-sandbox-of-the-daemon) does, or turn swap off on that machine. Then restart the daemon.",
	syslogFails: "The alert shows the error. " +
		"The node keeps the unsent entries on its disk, [up to a limit](audit-log.md#syslog), and sends them when the server accepts entries again.",
	tlsExpires: "Once this certificate has expired, the other nodes refuse connections from *node*. " +
		"The node renews the certificate automatically, but needs its admin token for that. " +
		"So check whether [the admin token is closed](#admin_token_closed).",
	keysLost: "Keyferry takes [so many deletions at once](synchronization.md#when-a-key-was-deleted-on-one-node) for damage to the token, so the other " +
		"nodes do not repeat them. " +
		"The other nodes keep their copies of these keys until a crypto officer decides under \"Approvals\" whether to keep or delete them. " +
		"On the command line, `keyferry keys restore` keeps the keys, and `keyferry sync follow` deletes them on all nodes.",
	notAdmitted: "The node's token is new in this slot, and neither gets nor sends keys until a person allows that. " +
		"A security officer [admits the token](slots.md#admit-a-new-token) with `keyferry slots admit`. " +
		"If the slot is in shared mode, its custodians admit the token instead, by giving their shares in WebConf under \"Slots\".",
	twoClusters: "Somebody has made that other node continue alone, in a forced recovery, but *node* is still running with a majority " +
		"of the original cluster. Neither cluster sees the changes that are made in the other. " +
		"[Decide which cluster to keep](../guides/recover-a-cluster.md#there-are-two-clusters), and let the nodes of the other cluster join it.",
	upgrading: "The cluster keeps working as it did with the older version. " +
		"The functions of the new version become available once you have [upgraded every node](../guides/upgrade.md#on-each-node). " +
		"Until then, you can still [return an upgraded node to the older version](../guides/upgrade.md#go-back). " +
		"If a node has last run [a version before 1.2.0](../guides/upgrade.md#from-a-version-before-120), the alert is urgent instead: " +
		"nothing can be changed until you have upgraded and started that node, or removed it. " +
		"Meanwhile you can activate and deactivate slots, but pages show old data, and new audit entries wait on their nodes.",
}
