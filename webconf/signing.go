package webconf

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/words"
)

// signingPath is the page of the programs that request signatures.
const signingPath = "/signing-clients"

type signingView struct {
	Clients   []signingRow
	Suspended []string // by a restore
	Slots     []string
	URL       string
	Made      *addedClient // just now, with its access token
	Add       *form        // what the form for a new one shows
}

// A signingRow is one program.
type signingRow struct {
	cluster.SigningClient
	cluster.Signed          // by all nodes
	For            []string // what the keys are for, in words
	Expired        bool
}

// Kinds are what the keys of a new client can be for.
func (v signingView) Kinds() (list []choice) {
	for _, kind := range cluster.KeyKinds() {
		list = append(list, choice{kind, kindWords[kind], v.Add.Has("uses", kind)})
	}
	return list
}

func newSigningView(s *cluster.State, now time.Time, url string) signingView {
	v := signingView{Suspended: s.SuspendedClients(), Slots: slices.Sorted(maps.Keys(s.Slots)), URL: url + api.Prefix + api.Sign.Path}
	v.Add = newForm("client", map[string]string{"uses": cluster.UseOther, "per_minute": strconv.Itoa(signing.DefaultPerMinute), "days": "365"})
	for _, name := range slices.Sorted(maps.Keys(s.SigningClients)) {
		c := s.SigningClients[name]
		row := signingRow{SigningClient: c, Signed: c.Total(), Expired: !now.Before(c.Until)}
		for _, kind := range c.Uses {
			row.For = append(row.For, purposeWords[kind])
		}
		v.Clients = append(v.Clients, row)
	}
	return v
}

func signingClientsPage(c *call) error {
	return showSigning(c, nil, nil)
}

func showSigning(c *call, f *form, made *addedClient) error {
	v := newSigningView(c.m.State(), time.Now(), c.m.Node().WebURL())
	v.Made = made
	if f.Of("client") != nil {
		v.Add = f
	}
	return c.show(page{Name: "signing", Title: "Signing clients", Nav: signingPath, Form: f, Data: v})
}

func addSigningClient(c *call) error {
	f := c.readForm("client")
	n := signing.NewClient{Name: f.text("name"), Slot: f.text("slot"), Uses: f.Values["uses"], Certificate: []byte(f.text("certificate"))}
	for line := range strings.Lines(f.Values.Get("keys")) {
		if key := strings.TrimSpace(line); key != "" {
			n.Keys = append(n.Keys, key)
		}
	}
	for field, to := range map[string]*int{"days": &n.Days, "per_minute": &n.PerMinute} {
		var err error
		if *to, err = strconv.Atoi(f.text(field)); err != nil || *to < 1 {
			f.fail(field, "Enter a number of at least 1.")
		}
	}
	if len(n.Uses) == 0 {
		f.fail("", "Select what the keys may be used for.")
	}
	show := func(c *call, f *form) error { return showSigning(c, f, nil) }
	if !f.ok() {
		return show(c, f)
	}
	made, err := added(c.m.Signing.Add(c.Request().Context(), c.actor, n))
	if err != nil {
		return c.again(f, cluster.FieldOf(err), err, show)
	}
	if made.Token == "" {
		return c.done(signingPath, fmt.Sprintf("The signing client %s has been added.", made.Name))
	}
	return showSigning(c, nil, &made)
}

func revokeSigningClient(c *call) error {
	f := c.readForm("revoke")
	name := f.text("name")
	if err := c.m.Signing.Revoke(c.Request().Context(), c.actor, name); err != nil {
		return c.again(f, "name", err, func(c *call, f *form) error { return showSigning(c, f, nil) })
	}
	return c.done(signingPath, fmt.Sprintf("The signing client %s has been revoked on all nodes.", name))
}

func resumeSigningClient(c *call) error {
	f := c.readForm("resume")
	name := f.text("name")
	if err := c.m.Signing.Resume(c.Request().Context(), c.actor, name); err != nil {
		return c.again(f, "", err, func(c *call, f *form) error { return showSigning(c, f, nil) })
	}
	return c.done(signingPath, fmt.Sprintf("The signing client %s has been resumed.", name))
}

// An addedClient is a program that was registered, with its access token if it has one.
type addedClient struct {
	signing.Added
	Waits string // for whose approval; until then the token cannot be used
}

// added answers with a program, also with one that waits for an approval: its token is shown now or never.
func added(a signing.Added, err error) (addedClient, error) {
	if a.Token != "" && httperr.Approval(err) != "" {
		return addedClient{a, words.Sentence(httperr.Classify(err).Message)}, nil
	}
	return addedClient{Added: a}, err
}
