package hsm

import "regexp"

// A Maker is a family of HSMs, with what its users need to know to use it with Keyferry. It is the visible part of a Profile.
type Maker struct {
	Name     string `json:"name"`
	Measured bool   `json:"measured"`           // Keyferry's own tests run on it
	Guide    string `json:"guide"`              // section of docs/reference/which-hsms.md
	Software bool   `json:"software,omitempty"` // its keys are files

	Tokens  string `json:"tokens,omitempty"`  // who creates the tokens, if Keyferry cannot
	Code    string `json:"code,omitempty"`    // what authentication codes look like
	Named   string `json:"named,omitempty"`   // ByUser or ByKey, if authentication codes begin with the name of a user or the number of a key
	Send    string `json:"send,omitempty"`    // what has to be switched on before private keys can leave, and what that costs
	Receive string `json:"receive,omitempty"` // the same for receiving keys
	Own     string `json:"own,omitempty"`     // how the maker's own features or tools copy keys, without Keyferry

	form *regexp.Regexp // the format of authentication codes; nil allows any
}

// Takes reports whether a code has a valid format. Other codes are not tried, because they would count as wrong.
func (m *Maker) Takes(code []byte) bool { return m == nil || m.form == nil || m.form.Match(code) }

// Makers returns the makers of all profiles.
func Makers() []Maker {
	makers := make([]Maker, len(profiles))
	for i, p := range profiles {
		makers[i] = p.Maker
	}
	return makers
}

// MakerOf returns the maker in the profile of a module; nil where the module is not known.
func MakerOf(i Info) *Maker { return ProfileOf(i).maker() }

func (p Profile) maker() *Maker {
	if p.Name == "" {
		return nil
	}
	return &p.Maker
}
