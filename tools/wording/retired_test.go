package wording

import "regexp"

// A rule names words to avoid, as a regular expression that matches whole words in any case, and what to write instead.
type rule struct{ avoid, write string }

// retired has the words that the glossary has replaced.
var retired = []rule{
	{`consoles?`, `"WebConf", or "command line"`},
	{`slot('s)? (code|PIN)s?`, `"authentication code"`},
	{`(one-time|first) codes?`, `"setup code", "invitation code" or "enrollment code"`},
	{`one-time passwords?`, `"authenticator code"`},
	{`seats?`, `"token"`},
	{`(access|signing) tokens?`, `"client secret"`},
	{`metrics tokens?`, `"metrics secret"`},
	{`signing clients?`, `"client", "PKCS#11 client" or "HTTPS client"`},
	{`(the|this|its) manual([.,:;]|$| (is|has|says|describes))`, `"the guides"`},
	{`manual (synchronization|sync)|(synchronized|copied) manually`, `"by package file"`},
	{`kept (mode|slots?)|mode kept`, `"stored mode"`},
	{`seal(s|ing)?|sealed (keys?|packages?|files?|shares?|secrets?|once|to|for|with|by|under)|` +
		`(keys?|packages?|entry|entries|shares?)( (is|are|be|was|were|not|then|never|cannot))+ sealed`,
		`"made non-extractable", "encrypted" or "signed"; only a node is sealed`},
	{`(synchronization|sync) polic(y|ies)`, `"synchronization mode" or "synchronization settings"`},
	{`allowed uses?|uses and accounts`, `"allowed purposes"`},
	{`open(s|ed|ing)? (the |a |its |their |all |no )?slots?|(slots?( %[sq]| …)?|admin token) (is|are|was|be|stays?)( not| already)? open(ed)?|slots? opens?`,
		`"activate", "active" or "closed"`},
	{`partitions?`, `"slot" or "slot settings"`},
	{`slots? (is |are )?(down|inactive)|inactive slots?`, `"closed"`},
	{`(signs?|signed|signing|publish(es)?|imports?|renews?) (a|the|its|no|each|one)( new| next| last| current| first)? lists?([.,:;]|$)|lists? numbers?`,
		`"CRL"`},
	{`severity( is| of)? (bad|warn|info)|(bad|warn|info) (alerts?|problems?)|warnings,? (and|or) notices|critical (alerts?|problems?)`,
		`"urgent", "warning" or "note"`},
	{`audit trails?`, `"audit log"`},
	{`quorum`, `"majority"`},
	{`backup targets?`, `"destination"`},
	{`suspended clients?|clients? (is|are|was) suspended`, `"closed"`},
	{`thumbprints?`, `"fingerprint"`},
	{`guard(s|ed)?`, `"protections", or name them`},
	{`PO[KC]|PI[KC]`, `"owner key", "owner certificate", "identity key" or "identity certificate"`},
}

// oddPhrases has turns that no text of the product needs.
var oddPhrases = []rule{
	{`by (itself|themselves)`, `"automatically"`},
	{`whoever`, `"anyone who"`},
	{`anew`, `"again, or a verb with re-"`},
	{`is none (that|any)`, `"there is no, is not a"`},
	{`good for nothing`, `"cannot be used"`},
	{`good (for|until)`, `"valid for, valid until"`},
	{`in strange hands`, `"compromised"`},
	{`(what )?(became|becomes|came) of`, `"the result"`},
	{`present (code|key|password|passphrase|owner|custodians?|one)`, `"current"`},
	{`(is|are) told`, `"sees, is reported"`},
	{`meanwhile`, `"during this time"`},
	{`(stands?|lies) beside`, `"is stored with"`},
	{`forced? [^ ]* ?to rule`, `"continue alone"`},
	{`just being`, `"being"`},
	{`shall`, `"should"`},
	{`look again`, `"refresh"`},
	{`mend`, `"fix"`},
	{`within a blink`, `"within milliseconds"`},
	{`does not get on`, `"makes no progress"`},
	{`(keys?|certificates?|it|they|them|cannot|never|may) travels?`, `"copy, synchronize"`},
	{`(make|made) (a|an|the) (slot|package|invitation|cluster|account|policy)`, `"create"`},
	{`(the )?ticked`, `"selected"`},
	{`(slots|codes|keys|accounts|nodes)\.manage`, `"the role that is needed"`},
}

// plainSpoken matches the files that are checked for oddPhrases.
var plainSpoken = regexp.MustCompile(`^(assets|cmd/keyferry|identity|node|webconf|internal/(access|console|daemon|keys/domains|status))/`)

// An exception allows what is part of a phrase, in the files that begin with path. An empty phrase allows everything.
type exception struct{ path, phrase, reason string }

const hashed = "is in the hash chain of the audit log"

var exceptions = []exception{
	{"docs/concepts/glossary.md", "", "gives the other names"},
	{"docs/concepts/other-products.md", "", "gives the names that other products use"},
	{"webconf/internal/daemonpages/search.go", "token partition", "finds a task by another name"},
	{"hsm/profiles.go", "partition", "is the term of these vendors"},
	{"docs/reference/which-hsms.md", "partition", "is the term of these vendors"},
	{"cmd/keyferry/internal/nodecmd/identity.go", "POK, POC", "are the names that users of ProtectServer know"},
	{"cmd/keyferry/internal/nodecmd/identity.go", "PIK, PIC", "are the names that users of ProtectServer know"},
	{"node/members/nodekey/tpm.go", "seal the node key", "is the term of the TPM"},
	{"", "force %s to rule without %s", "has to be typed, and scripts have it"},
	{"docs/api/", `"console"`, "is a released value"},
	{"docs/api/", `"slot down"`, "is a released value"},
	{"node/coverage/coverage.go", "slot down", "is a released value"},
	{"syncpkg/jws.go", "thumbprint", "is the term of RFC 7638"},
	{"webconf/internal/daemonpages/search.go", "quorum", "finds a page by another name"},
	{"cluster/fsm/snapshot_check.go", "audit trail/", "names a part of the state"},
	{"syncpkg/header.go", "keyferry-sync-package/1 seal", "is part of the format"},
	{"node/members/forward/key.go", "keyferry sealing key v1", "is signed"},
	{"node/coverage/catalog/basis.go", "seat %q", "is hashed"},

	{"cluster/earlier/sentences.go", "", hashed},
	{"cluster/commands/audit.go", "audit trail", hashed},
	{"node/base/acts/acts.go", "without a quorum", "is in audit entries, which people search for"},
	{"cluster/state/signing.go", "seals its keys", hashed},

	// words.Detail rewords these where they are shown.
	{"cluster/commands/accounts.go", "one-time passwords removed", hashed},
	{"cluster/commands/factors.go", "one-time passwords added", hashed},
	{"cluster/model/nodes.go", "console address", hashed},
	{"cluster/commands/slots.go", "the guards of its removed tokens", hashed},
	{"cluster/model/sync.go", "sealed once all have them", hashed},
	{"node/status/words/details.go", "", "rewords what is in the hash chain"},
}
