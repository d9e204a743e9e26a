package main

// This file has the words that people try for our commands. commands_guesses.go reads command lines with them.

// nouns maps a noun to other words for it, in the singular. A noun that is no command, such as "csr", needs entries in the tables below.
var nouns = map[string]string{
	"alerts":                   "alarm warning problem issue error",
	"api-tokens":               "api-key apikey apitoken",
	"approvals":                "request pending",
	"audit":                    "audit-log auditlog",
	"backup":                   "snapshot",
	"backup destinations":      "destination target repository",
	"card":                     "smartcard smart-card yubikey reader",
	"certificates":             "crt x509",
	"clients":                  "consumer",
	"custodians":               "shareholder",
	"domains":                  "key-domain",
	"hsm":                      "device",
	"hsm modules":              "module driver library provider",
	"jobs":                     "task",
	"keys":                     "keypair key-pair object",
	"keys crl":                 "crl revocation",
	"nodes":                    "member peer host server machine appliance",
	"notifications":            "notify",
	"notifications recipients": "recipient webhook",
	"people":                   "admin administrator operator officer",
	"policies":                 "rule",
	"slots":                    "partition",
	"sync":                     "package synchronization replication",

	"ca":       "authority issuer",
	"config":   "configuration conf setting",
	"csr":      "req",
	"log":      "event history trail",
	"password": "passwd",
	"pin":      "code",
	"role":     "permission",
}

// within has the nouns that people put after another one, as in "cluster members". Elsewhere, the second noun must be a command below the first.
var within = map[string][]string{
	"cluster":      {"nodes", "config", "alerts", "log"},
	"audit":        {"log"},
	"hsm":          {"slots", "keys"},
	"certificates": {"csr", "keys crl"},
	"ca":           {"csr", "keys crl"},
}

// views has the words that show something without a verb. People may put one before them.
const views = "status health version forecast coverage"

// A verb is a kind of action. A word for it leads to the command of a noun that has one of our names for it.
type verb struct {
	ours   string // the first one names the kind
	others string
}

// verbs has no other word for "destroy", so no guess leads there.
var verbs = []verb{
	{"list", "ls all search find"},
	{"show", "get describe view info status state inspect display details print cat read"},
	{"create add", "new generate gen make register init initialize"},
	{"remove", "delete del rm unregister"},
	{"change set", "update edit modify"},
	{"rename", "relabel"},
	{"test verify", "check validate"},
	{"activate enable open", "unlock resume"},
	{"deactivate disable close", "lock suspend"},
	{"export", "download save dump"},
	{"import", "upload install load"},
	{"restore", "recover undelete"},
}

// A phrase is a noun with kinds of verbs or single verbs, and the commands for it. "-" stands for no noun, or no verb.
type phrase struct{ noun, verbs, commands string }

// meanings has the phrases that can mean only one command, which is run.
var meanings = []phrase{
	{"-", "show test health ping overview doctor", "status"},
	{"-", "version", "version"},
	{"-", "forecast", "forecast"},
	{"-", "coverage", "keys list"},
	{"-", "whoami", "api-tokens show"},
	{"-", "activate", "slots activate"},
	{"-", "deactivate", "slots deactivate"},
	{"-", "keygen genkey", "keys create"},
	{"-", "gencrl", "keys crl sign"},
	{"-", "drill", "backup drill"},
	{"-", "invite", "nodes invite"},
	{"alerts", "show", "alerts"},
	{"approvals", "waiting", "approvals list"},
	{"approvals", "cancel", "approvals withdraw"},
	{"audit", "tail", "audit list"},
	{"backup", "run start take", "backup create"},
	{"backup", "schedule", "backup plan"},
	{"backup", "history", "backup list"},
	{"ca", "- list", "keys crl list"},
	{"ca", "show", "keys certificate"},
	{"ca", "sign issue", "keys sign-request"},
	{"ca", "revoke", "keys crl revoke"},
	{"certificates", "create renew selfsign self-sign", "keys certify"},
	{"certificates", "request", "keys request"},
	{"certificates", "sign", "keys sign-request"},
	{"certificates", "import", "keys import-certificate"},
	{"certificates", "export", "keys certificate"},
	{"certificates", "revoke", "keys crl revoke"},
	{"certificates", "expiring expiry expires", "certificates list"},
	{"certificates", "check", "certificates list --check"},
	{"certificates", "search find", "certificates list --text"},
	{"certificates", "history", "keys certificate-history"},
	{"cluster", "create", "init"},
	{"cluster", "join", "join"},
	{"cluster", "list", "nodes list"},
	{"cluster", "test health ping leader", "status"},
	{"config", "- list show change", "cluster settings"},
	{"config", "test", "serve --check"},
	{"config", "reload", "reload"},
	{"csr", "create", "keys request"},
	{"csr", "sign issue", "keys sign-request"},
	{"hsm", "add register", "hsm modules add"},
	{"hsm", "token tokens health", "hsm show"},
	{"keys", "csr req", "keys request"},
	{"keys", "search find", "keys list --text"},
	{"keys", "revoke", "keys crl revoke"},
	{"keys crl", "create update renew issue refresh", "keys crl sign"},
	{"keys crl", "export", "keys crl download"},
	{"log", "- list show tail", "audit list"},
	{"log", "export", "audit export"},
	{"log", "verify", "audit verify"},
	{"nodes", "join", "join"},
	{"nodes", "test health ping", "nodes show"},
	{"notifications", "create", "notifications recipients create"},
	{"notifications", "remove", "notifications recipients remove"},
	{"notifications recipients", "test", "notifications test"},
	{"password", "change", "people change-password"},
	{"password", "reset", "people reset-password"},
	{"people", "passwd", "people change-password"},
	{"people", "role grant", "people roles"},
	{"people", "activate", "people enable"},
	{"role", "- list", "people list"},
	{"role", "show", "people show"},
	{"slots", "change-pin set-pin change-password changepw passwd", "slots change-code"},
	{"slots", "key keys", "keys list"},
	{"slots", "health", "slots list"},
	{"slots", "login", "slots activate"},
	{"slots", "logout", "slots deactivate"},
	{"sync", "show", "keys list"},
	{"sync", "pending", "sync waiting"},
}

// candidates has the phrases that can mean several commands, or whose command does something else than people may expect. They are only suggested.
var candidates = []phrase{
	{"-", "list", "keys list, slots list, nodes list, certificates list"},
	{"-", "revoke", "keys crl revoke, clients remove, api-tokens remove"},
	{"-", "restore", "keys restore, backup restore, cluster restore"},
	{"-", "recovery-code", "backup code"},
	{"-", "sign", "keys sign-request, keys crl sign"},
	{"-", "start run daemon", "serve"},
	{"-", "login", "slots activate, api-tokens create"},
	{"-", "unlock", "slots activate, unseal, people unlock"},
	{"-", "stop logout", "slots deactivate, clients close"},
	{"api-tokens", "init initialize", "slots create, api-tokens create"},
	{"approvals", "create sign", "keys request, keys sign-request"},
	{"backup", "export", "backup create --file FILE"},
	{"backup", "import", "backup restore"},
	{"ca", "create", "keys create, keys certify"},
	{"card", "change-pin set-pin", "card pin"},
	{"card", "create", "card prepare"},
	{"certificates", "issue", "keys sign-request, keys certify"},
	{"certificates", "add", "keys import-certificate, keys certify"},
	{"cluster", "add register", "nodes invite"},
	{"config", "edit init", "configure, cluster settings"},
	{"csr", "- list show", "keys request, keys sign-request, keys certificate-history"},
	{"domains", "list show", "slots list, domains show"},
	{"escrow", "activate", "escrow create-master-key, escrow add"},
	{"escrow", "restore", "keys restore --escrow"},
	{"hsm", "test", "slots test, hsm probe"},
	{"hsm", "create", "slots create, hsm modules add"},
	{"hsm", "activate login", "slots activate"},
	{"hsm", "deactivate logout", "slots deactivate"},
	{"keys", "sign issue", "keys sign-request, keys certify"},
	{"keys", "rotate renew", "keys create, keys certify"},
	{"keys", "backup copy clone wrap sync download save dump", "sync create, backup create, keys export"},
	{"keys crl", "add register", "keys crl revoke, keys crl enable"},
	{"keys crl", "change init initialize", "keys crl enable, keys crl sign"},
	{"nodes", "start", "serve"},
	{"password", "-", "people change-password, people reset-password"},
	{"people", "change", "people roles, people change-password"},
	{"pin", "- change reset", "slots change-code, card pin"},
	{"role", "create remove change assign grant", "people roles"},
	{"slots", "change", "slots mode, slots sync, slots purposes"},
	{"sync", "now run start push", "sync create, sync release"},
}

// remarks has what people should know who have reached a command by a word that can also mean something else. The words are in the singular,
// and the commands lack the verb "list".
var remarks = []struct{ words, command, text string }{
	{"token", "api-tokens", `These are API tokens. For the tokens of HSMs, see "keyferry slots list" and "keyferry hsm show".`},
	{"log", "audit", `This is the audit log. For the messages of the daemon, see "journalctl -u keyferry".`},
	{"config configuration conf", "cluster settings", `These are the settings of the cluster. "keyferry serve --check" checks this node's configuration file.`},
	{"sync replication synchronization", "keys", `"keyferry sync waiting" lists the keys that wait for a decision, and "keyferry sync list" the packages.`},
}
