// Package description has the file that describes a cluster: its types, its TOML form, and the comparison of its objects.
// docs/reference/description.md explains it to users.
//
// Each setting is a pointer, and nil if the file leaves it out. The node then chooses it for a new object, and an existing object keeps
// it. A setting with the tag compare:"no" is used only to create or change its object.
package description

// A Description has the objects of a cluster by their names. A map is nil if the file lacks its table.
type Description struct {
	Settings     Settings               `toml:"settings"`
	Slots        map[string]Slot        `toml:"slots"`
	People       map[string]Person      `toml:"people"`
	Clients      map[string]Client      `toml:"clients"`
	Applications map[string]Application `toml:"applications"`
	Destinations map[string]Destination `toml:"destinations"`
	Recipients   map[string]Recipient   `toml:"recipients"`
	Policies     map[string]Policy      `toml:"policies"`

	// End is the last line of a whole file. TOML itself does not show that a file was cut off.
	End *struct{} `toml:"end"`
}

// Settings are those of "keyferry cluster settings".
type Settings struct {
	ClockLimit     *Setting `toml:"clock_limit"`
	SessionIdle    *Setting `toml:"session_idle"`
	PackageLife    *Setting `toml:"package_life"`
	Notice         *Setting `toml:"notice"`
	RequirePasskey *Setting `toml:"require_passkey"`
	Offline        *Setting `toml:"offline"`
}

// ByKey returns the fields by the names that the API has for them.
func (s *Settings) ByKey() map[string]**Setting {
	return map[string]**Setting{
		"clock_limit":     &s.ClockLimit,
		"session_idle":    &s.SessionIdle,
		"package_life":    &s.PackageLife,
		"notice":          &s.Notice,
		"require_passkey": &s.RequirePasskey,
		"offline":         &s.Offline,
	}
}

// A Setting is a value as the API takes it. The empty one is the default.
type Setting string

// UnmarshalText lets a file have a number or a boolean in place of a string.
func (s *Setting) UnmarshalText(text []byte) error {
	*s = Setting(text)
	return nil
}

// A Slot has the settings that all its tokens share, its keys and its own policies.
type Slot struct {
	For      *string `toml:"for" compare:"no"`
	NoBackup *bool   `toml:"no_backup" compare:"no"`
	AllNodes *bool   `toml:"all_nodes"`
	Mode     *string `toml:"mode"`
	Domain   *bool   `toml:"domain"`

	Purposes
	Sync
	RotateDays *int `toml:"rotate_days"`
	Accounts
	Isolated *bool `toml:"isolated"`

	Keys     map[string]Key    `toml:"keys,omitempty"`
	Policies map[string]Policy `toml:"policies"`
}

// Purposes say what a slot is for.
type Purposes struct {
	Name  *string   `toml:"name"`
	Allow *[]string `toml:"allow"`
}

// Sync says how the keys of a slot are synchronized.
type Sync struct {
	SyncMode       *string   `toml:"sync"`
	Types          *[]string `toml:"sync_types"`
	Most           *int      `toml:"sync_most"`
	Ready          *int      `toml:"sync_ready"`
	Data           *bool     `toml:"sync_data"`
	Certificates   *bool     `toml:"sync_certificates"`
	DeletionsAfter *int      `toml:"sync_deletions_after"`
	NonExtractable *bool     `toml:"non_extractable"`
	BackupFirst    *bool     `toml:"backup_first"`
}

// Accounts say who may work with the keys of a slot.
type Accounts struct {
	Which    *string   `toml:"accounts"`
	Selected *[]string `toml:"selected"`
}

// A Key is named by its label.
type Key struct {
	KeyMaterial
	Purpose       *string `toml:"purpose"`
	NoCertificate *bool   `toml:"no_certificate" compare:"no"`
}

// KeyMaterial has the settings of a key that never change.
type KeyMaterial struct {
	Type           *string `toml:"type"`
	Decrypt        *bool   `toml:"decrypt"`
	NonExtractable *bool   `toml:"non_extractable"`
}

// A Person is an account.
type Person struct {
	FullName *string   `toml:"full_name"`
	Roles    *[]string `toml:"roles"` // each is ROLE or ROLE=SLOT
	Disabled *bool     `toml:"disabled"`

	CompanyLogin *bool     `toml:"company_login"`
	Groups       *[]string `toml:"groups"` // each is ROLE=GROUP
}

// The kinds of clients.
const (
	HTTPS    = "https"
	PKCS11   = "pkcs11"
	Replicas = "replicas"
	OnNodes  = "on-nodes"
)

// A Client is a program that uses keys through Keyferry.
type Client struct {
	Kind      *string   `toml:"kind"`
	Slot      *string   `toml:"slot"`
	Keys      *[]string `toml:"keys"`
	AllKeys   *bool     `toml:"all_keys"`
	OwnKeys   *bool     `toml:"own_keys"`
	Purposes  *[]string `toml:"purposes"`
	Rights    *[]string `toml:"rights"`
	NewKeys   *string   `toml:"new_keys"`
	PerMinute *int      `toml:"per_minute"`
	Record    *bool     `toml:"record"`
	Owner     *string   `toml:"owner"`
	Days      *int      `toml:"days" compare:"no"`
	Closed    *bool     `toml:"closed" compare:"no"` // people open and close a client, and a file must not undo that
}

// An Application is a program on the nodes that loads the module of the HSM.
type Application struct {
	Slots         *[]string `toml:"slots"`
	AllNodes      *bool     `toml:"all_nodes"`
	After         *[]string `toml:"after"`
	Restart       *string   `toml:"restart"`
	RestartTarget *string   `toml:"restart_target"`
	Codes         *string   `toml:"codes"`
	Owner         *string   `toml:"owner"`
	Group         *string   `toml:"group"`
	Mode          *string   `toml:"mode"`
	ManualCodes   *bool     `toml:"manual_codes"`
	Domain        *bool     `toml:"domain" compare:"no"`
}

// A Destination is a place for the backups of all nodes.
type Destination struct {
	Address *string `toml:"address"`
	Region  *string `toml:"region"`
	HostKey *string `toml:"host_key"`
	Issuers *string `toml:"issuers,multiline"`
}

// A Recipient gets the notifications of all nodes.
type Recipient struct {
	Kind      *string   `toml:"kind"`
	To        *[]string `toml:"to"`
	From      *string   `toml:"from"`
	SMTP      *string   `toml:"smtp"`
	User      *string   `toml:"user"`
	TLS       *string   `toml:"tls"`
	Issuers   *string   `toml:"issuers,multiline"`
	Severity  *string   `toml:"severity"`
	Approvals *bool     `toml:"approvals"`
	KeyLabels *bool     `toml:"key_labels"`
}

// A Policy is named by its action, or by a set of policies. A set has only Signed.
type Policy struct {
	Needs  *int    `toml:"needs"`
	Role   *string `toml:"role"`
	Signed *bool   `toml:"signed"`
}
