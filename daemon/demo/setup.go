package demo

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots"
)

// JoinNodes creates the cluster on the first node, lets the others join, and waits until all are connected.
func (c *Cluster) JoinNodes(ctx context.Context) error {
	first := c.Nodes[0]
	for _, n := range c.Nodes {
		s, err := n.api.status(ctx)
		switch {
		case err != nil:
			return err
		case s.Member:
		case n == first:
			if err := n.api.initCluster(ctx, "demo"); err != nil {
				return err
			}
		default:
			invitation, err := first.api.invite(ctx, n.Name)
			if err != nil {
				return err
			}
			if err := n.api.join(ctx, invitation); err != nil {
				return err
			}
		}
	}

	for _, n := range c.Nodes {
		err := n.Await(ctx, "all nodes are connected", func() (bool, error) {
			s, err := n.api.status(ctx)
			ready := err == nil && s.Quorum && len(s.Nodes) == len(c.Nodes)
			for _, o := range s.Nodes {
				ready = ready && o.Answers && o.Status == string(model.Connected)
			}
			return ready, nil
		})
		if err != nil {
			return err
		}
	}

	return nil
}

// OpenSlots creates the two slots on every node, and activates the manual one. A slot that the user has changed
// so that it cannot be activated is reported and stays closed.
func (c *Cluster) OpenSlots(ctx context.Context) error {
	c.closed = map[seat]bool{}
	for _, n := range c.Nodes {
		list, err := api.ListSlots.Call(ctx, n.api.api, api.None{})
		if err != nil {
			return err
		}

		here := map[string]slots.View{}
		for _, v := range list.Here {
			here[v.Label] = v
		}

		for _, s := range []slots.NewSlot{{Label: ManualSlot, Mode: model.Manual, Code: []byte(c.saved.PIN), Sync: c.opts.Sync},
			{Label: GeneratedSlot, Mode: model.Generated, Sync: c.opts.Sync}} {
			v, ok := here[s.Label]
			c.codeChanged = c.codeChanged || (ok && s.Label == ManualSlot && v.Mode != model.Manual)
			var err error
			switch {
			case !ok:
				_, err = api.CreateSlot.Call(ctx, n.api.api, c.slotRequest(s))
			case v.State == model.Active:
			case v.Mode == model.Manual && s.Label == ManualSlot:
				_, err = api.ActivateSlot.Call(ctx, n.api.api, api.CodeRequest{SlotRef: api.SlotRef{Slot: s.Label}, Code: []byte(c.saved.PIN)})
			case v.Mode == model.Shared:
				err = errors.New("its custodians have to activate it")
			case v.Mode != model.Generated:
				err = errors.New("its code was changed")
			}
			if ok && err != nil {
				fmt.Fprintf(c.opts.Out, "%s: slot %s stays closed: %v\n", n.Name, s.Label, err)
				c.closed[seat{s.Label, n.Name}] = true
			} else if err != nil {
				return fmt.Errorf("%s: slot %s: %w", n.Name, s.Label, err)
			}
		}
	}

	return nil
}

// slotRequest returns the request for a slot of the demo. A demo with examples has the defaults of a real cluster, so its CA keys are in
// a key domain. In one without, the visitor creates the recovery code, and can try exports and escrow on both slots.
func (c *Cluster) slotRequest(n slots.NewSlot) slots.Request {
	if c.saved.Examples {
		return slots.Request{NewSlot: n}
	}
	return slots.Request{NewSlot: n, OnlyHere: true, NoBackup: true, WithDomain: new(false)}
}

// AwaitSlots waits until every node knows that the demo's slots are active everywhere and can receive packages,
// and has reported which keys it holds.
func (c *Cluster) AwaitSlots(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.Await(ctx, "the slots are active everywhere", func() (bool, error) { return c.slotsReady(ctx, n), nil }); err != nil {
			return err
		}
	}
	return nil
}

// slotsReady reports whether n sees the slots as AwaitSlots requires.
func (c *Cluster) slotsReady(ctx context.Context, n *Node) bool {
	list, err := api.ListSlots.Call(ctx, n.api.api, api.None{})
	if err != nil {
		return false
	}

	ready := map[seat]bool{}
	for _, s := range list.Slots {
		for name, st := range s.Seats {
			ready[seat{s.Label, name}] = st.State == model.Active && st.Receiver != ""
		}
	}

	for _, v := range list.Here {
		here := seat{v.Label, n.Name}
		ready[here] = ready[here] && !v.Listed.IsZero()
	}

	for _, label := range []string{ManualSlot, GeneratedSlot} {
		for _, o := range c.Nodes {
			if at := (seat{label, o.Name}); !ready[at] && !c.closed[at] {
				return false
			}
		}
	}
	return true
}

// createAdmin creates the first administrator through the setup page.
func (c *Cluster) createAdmin(ctx context.Context) error {
	first := c.Nodes[0]
	code, err := first.api.firstCode(ctx)
	if api.CodeOf(err) == api.Refused {
		return nil // there is one already
	}
	if err != nil {
		return err
	}

	browser, err := c.browser()
	if err != nil {
		return err
	}

	form := url.Values{"code": {code}, "name": {AdminUser}, "password": {c.saved.Password}, "again": {c.saved.Password}}
	resp, err := postForm(ctx, browser, first.Config.WebConf.URL+"/setup", form)
	if err != nil {
		return fmt.Errorf("creating the administrator: %w", err)
	}
	defer resp.Body.Close()

	if resp.StatusCode != http.StatusSeeOther {
		return fmt.Errorf("creating the administrator: WebConf answers %s", resp.Status)
	}
	return nil
}

func (c *Cluster) caFile() string { return filepath.Join(c.Nodes[0].Config.DataDir, "owner.pem") }

// browser returns an HTTP client that trusts only the cluster's owner certificate.
func (c *Cluster) browser() (*http.Client, error) {
	pem, err := os.ReadFile(c.caFile())
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return &http.Client{
		Timeout:       longestWait,
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// postForm is http.Client.PostForm, which the user can interrupt.
func postForm(ctx context.Context, browser *http.Client, address string, form url.Values) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return browser.Do(request)
}
