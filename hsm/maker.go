package hsm

import (
	"regexp"
	"slices"
	"strings"
)

// A Maker is a family of HSMs, with what its users have to know before Keyferry can work with them. Apart from measured ones
// that is what the makers document.
type Maker struct {
	Name     string `json:"name"`
	Measured bool   `json:"measured"`           // Keyferry's own tests run on it
	Guide    string `json:"guide"`              // section of docs/guides/which-hsms.md
	Software bool   `json:"software,omitempty"` // its keys are files

	Tokens  string `json:"tokens,omitempty"`  // who creates them, where Keyferry does not
	Code    string `json:"code,omitempty"`    // what authentication codes look like
	Named   string `json:"named,omitempty"`   // ByUser or ByKey, where they begin with a name
	Send    string `json:"send,omitempty"`    // what has to be switched on before private keys can leave, and what that costs
	Receive string `json:"receive,omitempty"` // the same for keys that come
	Own     string `json:"own,omitempty"`     // how the device itself copies keys

	form  *regexp.Regexp // of codes; any when nil
	cache caching
	words []string // in lower case; one of them is in what its modules and tokens say of themselves
}

// caching is whether a module hides what other programs change after it was initialized.
type caching int

const (
	mayCache caching = iota
	neverCaches
	caches
	cachesOnCard // and a second process could end the card's login, so none is started
)

// sharedNShield has nShield's module look for the objects of other programs. Every child gets it, because the maker is known only
// once the module is initialized.
const sharedNShield = "CKNFAST_ASSUME_SINGLE_PROCESS=0"

func (m *Maker) caching() caching {
	if m == nil {
		return mayCache
	}
	return m.cache
}

// OnCard reports whether the tokens are smart cards, whose login a second process could end. m may be nil.
func (m *Maker) OnCard() bool { return m.caching() == cachesOnCard }

// makers is the table. The first row that fits counts.
var makers = []Maker{
	{Name: "SoftHSM 2", Measured: true, Software: true, Guide: "softhsm-and-nss", cache: neverCaches, words: []string{"softhsm"}},
	{Name: "NSS softoken", Measured: true, Software: true, Guide: "softhsm-and-nss", cache: neverCaches, words: []string{"mozilla"}},
	{Name: "Thales ProtectServer", Guide: "other-devices", words: []string{"protectserver", "protecttoolkit"},
		Own: "ProtectToolkit copies whole tokens."},
	{Name: "Thales Luna", Guide: "thales-luna", words: []string{"chrystoki", "luna"},
		Tokens:  "The HSM's officer creates partitions.",
		Code:    "The first code of a partition has to be changed before anything else works.",
		Send:    "New partitions let private keys go to other Luna HSMs only. To have Keyferry copy keys from here, switch partition policy 1 (private key wrapping) on and 0 (private key cloning) off. This ends HA groups and backups to a Luna Backup HSM. Check in the maker's documentation first which of these changes delete the keys in the partition.",
		Receive: "Partition policies 2 and 6 (unwrapping of private and secret keys) must be on.",
		Own:     "An HA group copies keys between Luna HSMs."},
	{Name: "Entrust nShield", Guide: "entrust-nshield", words: []string{"ncipher", "nshield"},
		Tokens: "The maker's tools create softcards and card sets. Set CKNFAST_LOADSHARING=1, or softcards are not shown.",
		Own:    "HSMs of one security world share their key files; rfs-sync distributes them."},
	{Name: "Utimaco", Guide: "other-devices", words: []string{"utimaco", "cryptoserver"},
		Tokens: "The maker's p11tool2 creates tokens.",
		Send:   "Check the policies for wrapping in the configuration of the slot."},
	{Name: "Securosys Primus", Guide: "securosys-primus", words: []string{"securosys", "primus"},
		Tokens:  "The partition's officer creates it, and sets the code.",
		Code:    "At most 32 characters.",
		Send:    "The partition must allow session objects, key export and key extraction. The maker advises to keep export and extraction off in secure operation.",
		Receive: "The partition must allow session objects and key import.",
		Own:     "All HSMs of a Primus cluster have the partition's keys."},
	{Name: "AWS CloudHSM or Azure Cloud HSM", Guide: "aws-cloudhsm-and-azure-cloud-hsm", words: []string{"cloudhsm", "cloud hsm", "cavium", "marvell", "liquidsecurity"},
		Tokens: "The cluster is one token, which the provider creates.",
		Code:   "User and password of a crypto user, with a colon between them: user:password.",
		Named:  ByUser,
		form:   regexp.MustCompile(`^[^:]+:.`),
		Own:    "The HSMs of a cluster copy keys between them."},
	{Name: "YubiHSM 2", Guide: "yubihsm-2", words: []string{"yubihsm"},
		Tokens:  "The device is one token.",
		Code:    "The number of the authentication key in four hexadecimal digits, and its password: 0001password.",
		Named:   ByKey,
		Send:    "This needs firmware 2.4 or later.",
		Receive: "This needs firmware 2.4 or later.",
		form:    regexp.MustCompile(`^[0-9A-Fa-f]{4}.`),
		Own:     "yubihsm-shell copies keys between devices that have the same wrap key."},
	{Name: "YubiKey PIV", Guide: "other-devices", cache: cachesOnCard, words: []string{"yubikey", "piv library"}},
	{Name: "SmartCard-HSM or Nitrokey HSM 2", Guide: "smartcard-hsm-and-nitrokey-hsm-2", cache: cachesOnCard, words: []string{"smartcard-hsm", "cardcontact"},
		Tokens: "sc-hsm-tool initializes the card.",
		Code:   "6 to 15 characters. Three wrong codes lock the card.",
		Own:    "sc-hsm-tool copies keys between cards that have the same DKEK."},
	{Name: "Nitrokey NetHSM", Guide: "other-devices", words: []string{"nethsm"},
		Own: "The device copies keys by its own backups and clusters."},
	{Name: "Google Cloud KMS", Guide: "other-devices", cache: caches, words: []string{"google"}},
	{Name: "TPM 2.0", Guide: "other-devices", cache: caches, words: []string{"tpm2"}},
	{Name: "openCryptoki", Guide: "other-devices", words: []string{"opencryptoki"},
		Tokens: "pkcsconf creates tokens.",
		Code:   "4 to 8 characters."},
}

// Takes reports whether a code can be right at all. One that cannot is not tried, because it would count as a wrong one.
func (m *Maker) Takes(code []byte) bool { return m == nil || m.form == nil || m.form.Match(code) }

// Makers are all rows of the table.
func Makers() []Maker { return slices.Clone(makers) }

// MakerOf finds the row of a module by what it and its tokens say of themselves; nil where none fits.
func MakerOf(i Info) *Maker {
	texts := []string{i.Manufacturer, i.Description}
	for _, t := range i.Tokens {
		texts = append(texts, t.Manufacturer, t.Model)
	}
	text := strings.ToLower(strings.Join(texts, "\n"))
	for _, m := range makers {
		if slices.ContainsFunc(m.words, func(word string) bool { return strings.Contains(text, word) }) {
			return &m
		}
	}
	return nil
}
