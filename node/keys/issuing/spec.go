package issuing

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/pki/certs"
)

// CertificateSpec says what a certificate is to contain. In a renewal, fields that are empty or equal to the current certificate stay as
// they are.
type CertificateSpec struct {
	Use          string   `json:"use"`         // ForCA, ForTLS, ForOCSP or ForCode; by default as before, as stated for the key, or ForTLS with hosts
	Name         string   `json:"common_name"` // the common name (CN), up to 64 characters; at first by default the first host, or the label
	Organization string   `json:"organization,omitempty"`
	Unit         string   `json:"organizational_unit,omitempty"`
	Locality     string   `json:"locality,omitempty"`
	State        string   `json:"state,omitempty"`
	Country      string   `json:"country,omitempty"`
	Hosts        []string `json:"alternative_names,omitempty"` // host names, IP addresses and e-mail addresses
	// Days is the validity, up to 14600 days. By default a renewal keeps it; otherwise it is 7300 for a root CA, 397 for ForTLS,
	// 365 for ForOCSP and 1095 for ForCode. Another CA gets half the lifetime of its issuer, and at most 3650. A certificate ends no later
	// than its issuer.
	Days int `json:"days,omitempty"`
	// Like is the fingerprint of another key of the slot, for a rollover. The first certificate or request then starts from the
	// certificate of that key, as a renewal would: it has the same subject, extensions, number of days and issuer.
	Like string `json:"like,omitempty"`
	Terms
}

// Terms holds the issuer's choices for a certificate, besides its use and its lifetime.
type Terms struct {
	PathLength *int     `json:"path_length,omitempty"`     // levels of CAs allowed below a CA: 0 to 10, or NoLimit for any number
	Permitted  []string `json:"permitted_names,omitempty"` // names that a CA may certify, such as example.com, 10.0.0.0/8 or email:example.com
	Excluded   []string `json:"excluded_names,omitempty"`  // names that a CA may not certify, written like Permitted
	Policies   []string `json:"policies,omitempty"`        // object identifiers of certificate policies
	CRLs       []string `json:"crl_urls,omitempty"`        // URLs of the CRL distribution points; by default those that the issuer has used last
	IssuerURLs []string `json:"issuer_urls,omitempty"`     // URLs of the issuer's certificate
	OCSPURLs   []string `json:"ocsp_urls,omitempty"`       // URLs of OCSP responders
	Remove     []string `json:"remove,omitempty"`          // parts of the subject and lists to leave empty, such as "country" or "crl_urls"

	// Confirm signs even if that may break what a CA has issued, or gives a certificate that programs may reject. The digest of a preview,
	// which has these warnings, confirms them too.
	Confirm bool `json:"confirm,omitempty"`
}

// NoLimit is the path length of a CA that may have any number of CAs below it.
const NoLimit = certs.Unlimited

const (
	maxDays       = 40 * 365
	maxPathLength = 10
	maxListed     = 100 // names or addresses in one list
)

// A namePart is a field of CertificateSpec in the subject.
type namePart struct {
	field, displayName string
	kind               certs.OID
	maxLen             int // characters (RFC 5280, appendix A.1)
	text               *string
}

func (spec *CertificateSpec) nameParts() []namePart {
	return []namePart{
		{"country", "country", certs.Country, 2, &spec.Country},
		{"state", "state", certs.State, 128, &spec.State},
		{"locality", "city", certs.Locality, 128, &spec.Locality},
		{"organization", "organization", certs.Organization, 64, &spec.Organization},
		{"organizational_unit", "unit", certs.Unit, 64, &spec.Unit},
		{"common_name", "name", certs.CommonName, maxCommonName, &spec.Name},
	}
}

// A listPart is a field of CertificateSpec in an extension.
type listPart struct {
	field string
	list  certs.List
	texts *[]string
	ca    bool // only CAs have it
}

func (spec *CertificateSpec) listParts() []listPart {
	return []listPart{
		{"alternative_names", certs.Hosts, &spec.Hosts, false},
		{"permitted_names", certs.Permitted, &spec.Permitted, true},
		{"excluded_names", certs.Excluded, &spec.Excluded, true},
		{"policies", certs.PolicyIDs, &spec.Policies, false},
		{"crl_urls", certs.CRLs, &spec.CRLs, false},
		{"issuer_urls", certs.IssuerURLs, &spec.IssuerURLs, false},
		{"ocsp_urls", certs.OCSPURLs, &spec.OCSPURLs, false},
	}
}

// fillLists takes the lists with these fields from defaults, unless spec sets or removes them.
func (spec *CertificateSpec) fillLists(defaults CertificateSpec, fields ...string) {
	for at, p := range spec.listParts() {
		if slices.Contains(fields, p.field) && len(*p.texts) == 0 && !slices.Contains(spec.Remove, p.field) {
			*p.texts = *defaults.listParts()[at].texts
		}
	}
}

// Removable returns the names that Terms.Remove accepts.
func Removable() (fields []string) {
	var spec CertificateSpec
	for _, p := range spec.nameParts() {
		fields = append(fields, p.field)
	}
	for _, p := range spec.listParts() {
		fields = append(fields, p.field)
	}
	return fields
}

// wantedBy returns the fields as a certificate has them.
func wantedBy(c *certs.Certificate) CertificateSpec {
	spec := wantedIn(c.Subject)
	spec.Use = useOf(c)
	spec.Days = daysBetween(c.NotBefore, c.NotAfter)
	for _, p := range spec.listParts() {
		*p.texts = p.list.Get(c.Extensions)
	}
	if c.IsCA() {
		spec.PathLength = new(c.Extensions.PathLength())
	}
	return spec
}

// daysBetween returns a lifetime in whole days, and at least 1.
func daysBetween(from, until time.Time) int {
	const day = 24 * 60 * 60 // seconds: a Duration does not reach the year 9999
	return max(1, int((until.Unix()-from.Unix()+day/2)/day))
}

// wantedIn returns the fields of a subject as a form sends them back: trimmed, and without control characters.
func wantedIn(n certs.Name) (spec CertificateSpec) {
	for _, p := range spec.nameParts() {
		*p.text = strings.TrimSpace(strings.Map(func(r rune) rune {
			if unicode.IsControl(r) {
				return -1
			}
			return r
		}, n.Get(p.kind)))
	}
	return spec
}

// edit changes an unsigned certificate where w differs from it, and checks only what changes: an existing certificate need not follow the
// rules for new ones. was is the certificate's use so far, or "". pathLength is the default for a new CA.
func (spec CertificateSpec) edit(c *certs.Certificate, was string, pathLength int) error {
	use, err := useNamed(cmp.Or(spec.Use, was))
	if err != nil {
		return err
	}

	for _, field := range spec.Remove {
		if !slices.Contains(Removable(), field) {
			return fieldError{"remove", invalid("%.40q cannot be removed: choose from %s", field, strings.Join(Removable(), ", "))}
		}
	}

	before := wantedBy(c)
	if use.Name != was {
		c.Extensions = withProfile(c.Extensions, use.Name, pathLength)
	}
	if err := spec.editLists(c, before, use.Name == ForCA); err != nil {
		return err
	}
	if err := spec.editPathLength(c, before, use.Name == ForCA); err != nil {
		return err
	}
	if (use.Name == ForCA && !c.IsCA()) || (use.Name == ForCA && c.Version == 1 && len(c.Extensions) > 0) { // a version 1 root has to say so now
		c.Extensions = withProfile(c.Extensions, ForCA, c.Extensions.PathLength())
	}

	// A TLS certificate needs a host name, unless it renews one that had none.
	if use.Name == ForTLS && !c.Extensions.Has(certs.AlternativeNames) && (use.Name != was || len(before.Hosts) > 0) {
		return errNeedsHost
	}
	return spec.editSubject(c, before)
}

var errNeedsHost = fieldError{"alternative_names",
	invalid("enter at least one host name or IP address (--host): programs compare the server's address with it")}

func (spec CertificateSpec) editLists(c *certs.Certificate, before CertificateSpec, ca bool) error {
	for at, p := range spec.listParts() {
		var texts []string
		for _, text := range *p.texts {
			if text = strings.TrimSpace(text); text != "" {
				texts = append(texts, text)
			}
		}

		switch removed := slices.Contains(spec.Remove, p.field); {
		case removed && len(texts) > 0:
			return fieldError{p.field, invalid("%s is both set and removed: leave out one of them", p.field)}
		case !removed && len(texts) == 0, slices.Equal(texts, *before.listParts()[at].texts):
			continue
		case p.ca && !ca && !removed:
			return fieldError{p.field, invalid("only a CA certificate has name constraints: leave them empty")}
		case len(texts) > maxListed:
			return fieldError{p.field, invalid("enter at most %d names or addresses in one list, not %d", maxListed, len(texts))}
		}

		var err error
		if c.Extensions, err = p.list.Set(c.Extensions, texts); err != nil {
			return fieldError{p.field, invalid("%v", err)}
		}
	}

	return nil
}

func (spec CertificateSpec) editPathLength(c *certs.Certificate, before CertificateSpec, ca bool) error {
	switch n := spec.PathLength; {
	case n == nil || (before.PathLength != nil && *n == *before.PathLength):
	case !ca:
		return fieldError{"path_length", invalid("only a CA certificate has a path length: leave it empty")}
	case *n < NoLimit || *n > maxPathLength:
		return fieldError{"path_length", invalid("the path length is a number from 0 to %d, or \"none\" for no limit", maxPathLength)}
	default:
		c.Extensions = c.Extensions.With(certs.NewBasicConstraints(true, *n))
	}
	return nil
}

func (spec CertificateSpec) editSubject(c *certs.Certificate, before CertificateSpec) error {
	for at, p := range spec.nameParts() {
		text := strings.TrimSpace(*p.text)
		old := *before.nameParts()[at].text
		if p.kind == certs.Country && text != old {
			text = strings.ToUpper(text)
		}

		switch removed, n := slices.Contains(spec.Remove, p.field), utf8.RuneCountInString(text); {
		case removed && text != "":
			return fieldError{p.field, invalid("%s is both set and removed: leave out one of them", p.field)}
		case text == old || (text == "" && !removed):
			continue
		case p.kind == certs.Country && text != "" && (n != p.maxLen || strings.Trim(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != ""):
			return fieldError{p.field, invalid("enter the country as two letters, such as DE or US")}
		case n > p.maxLen:
			return fieldError{p.field, invalid("the %s has %d characters; certificates allow %d", p.displayName, n, p.maxLen)}
		case !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }):
			return fieldError{p.field, invalid("the %s has characters that cannot be printed", p.displayName)}
		}

		c.Subject = c.Subject.With(p.kind, text)
	}

	return nil
}

// lifetime returns the days for which a certificate is to be valid. old is the one that it renews, or nil.
func (spec CertificateSpec) lifetime(use string, old *certs.Certificate) (int, error) {
	if old != nil {
		if before := wantedBy(old); spec.Days == before.Days || (spec.Days == 0 && use == before.Use) {
			return before.Days, nil
		}
	}
	if spec.Days < 0 || spec.Days > maxDays {
		return 0, fieldError{"days", invalid("a certificate is valid for 1 to %d days", maxDays)}
	}
	u, err := useNamed(use)
	return cmp.Or(spec.Days, u.Days), err
}
