// This file answers files with requests on the offline machine: with --module directly, and otherwise through the daemon.

package nodecmd

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/spf13/cobra"
)

// signFlags are those of "sign --requests".
type signFlags struct {
	requests      []string
	file, cluster string
	newOwner      bool
}

func (s *signFlags) add(c *cobra.Command) {
	c.Flags().StringSliceVar(&s.requests, "requests", nil, "`files` with the requests of a cluster, or of new nodes")
	c.Flags().StringVar(&s.file, "file", "", "`file` to write the answer to")
	c.Flags().StringVar(&s.cluster, "cluster", "", "`name` of the cluster that new nodes create or join")
	c.Flags().BoolVar(&s.newOwner, "new-owner", false, "create another owner key, even if this HSM has one for the cluster")
	c.MarkFlagsRequiredTogether("requests", "file")
}

// A signer has chosen the owner for some requests, and signs them with the code of its token.
type signer struct {
	proposal identity.Proposal
	sign     func(code []byte) (api.SignedRequests, error)
}

// run shows what would be certified, asks, and writes the answer.
func (s *signFlags) run(c *cobra.Command, a *base.App, f *identFlags) error {
	ctx := c.Context()
	order := identity.Order{Cluster: s.cluster, NewOwner: s.newOwner}
	for _, file := range s.requests {
		q, err := readRequests(file)
		if err != nil {
			return err
		}
		order.Files = append(order.Files, q)
	}
	if c.Flags().Changed("token") {
		order.Labels = []string{f.label}
	}

	t, err := openIdent(ctx, a, f, 0)
	if err != nil {
		return err
	}
	defer t.close()

	var by signer
	if t.module != nil {
		by, err = moduleSigner(ctx, t.module, order)
	} else {
		by, err = daemonSigner(ctx, a, order)
	}
	if err != nil {
		return err
	}

	var signed api.SignedRequests
	err = files.Save(publicOutput(a, s.file), func(out *os.File) error {
		if signed, err = s.confirmAndSign(a, by, f.yes); err != nil {
			return err
		}
		_, err := out.WriteString(signed.Certificates)
		return err
	})
	return a.Show(signed, err, func(row func(...any)) { signedRows(signed.Proposal, s.file, row) })
}

func readRequests(file string) (identity.Requests, error) {
	content, err := files.Read(file, identity.MaxCarried, "certificate requests")
	if err != nil {
		return identity.Requests{}, err
	}

	q, err := identity.DecodeRequests(content)
	if err != nil {
		return q, fmt.Errorf("%s: %w", file, err)
	}
	return q, nil
}

func moduleSigner(ctx context.Context, module *hsm.Module, order identity.Order) (signer, error) {
	if order.Labels == nil {
		order.Labels = []string{identity.OwnerLabel, identity.AdminLabel} // "gen-owner" uses the second
	}

	s, err := identity.Prepare(ctx, module, order)
	if err != nil {
		return signer{}, err
	}

	return signer{s.Proposal, func(code []byte) (api.SignedRequests, error) {
		answer, err := s.Sign(ctx, code, time.Now())
		if err != nil {
			return api.SignedRequests{}, err
		}
		return api.SignedRequests{Proposal: s.Proposal, Certificates: string(answer.Encode())}, nil
	}}, nil
}

func daemonSigner(ctx context.Context, a *base.App, order identity.Order) (signer, error) {
	q := api.SigningOrder{Cluster: order.Cluster, NewOwner: order.NewOwner}
	for _, file := range order.Files {
		q.Requests = append(q.Requests, string(file.Encode()))
	}
	if order.Labels != nil {
		q.Token = order.Labels[0]
	}

	proposal, err := api.PreviewIdentityRequests.Call(ctx, a.Client(), q)
	if err != nil {
		return signer{}, fmt.Errorf("without --module, the daemon signs: %w", err)
	}

	return signer{proposal, func(code []byte) (api.SignedRequests, error) {
		return api.SignIdentityRequests.Call(ctx, a.Client(), api.SignIdentityRequestsRequest{SigningOrder: q, Code: code})
	}}, nil
}

func (s *signFlags) confirmAndSign(a *base.App, by signer, yes bool) (api.SignedRequests, error) {
	if a.Format == base.FormatJSON {
		for _, fingerprint := range by.proposal.Fingerprints {
			a.Note("Fingerprint of the requests: " + text.Grouped(fingerprint))
		}
	} else if err := a.PrintTable(func(row func(...any)) { proposalRows(by.proposal, s.requests, row) }); err != nil {
		return api.SignedRequests{}, err
	}
	if err := a.Confirm(yes, "Anyone can create requests. Has the node shown the same fingerprint?"); err != nil {
		return api.SignedRequests{}, err
	}

	code, err := askOwnerCode(a, by.proposal.Token)
	if err != nil {
		return api.SignedRequests{}, err
	}
	defer clear(code)
	return by.sign(code)
}

// askOwnerCode asks for the code of a token, or without one for that of a new token.
func askOwnerCode(a *base.App, token string) ([]byte, error) {
	if token != "" {
		return a.ReadSecret("Authentication code of the owner's token " + token)
	}

	a.Note("The owner key gets its own token. Keep its code in a safe: nobody can reset it.")
	code, err := a.NewSecret("New authentication code of the owner's token")
	if err != nil {
		return nil, err
	}
	return code, tokens.CheckCode(code, 0, 0)
}

func proposalRows(p identity.Proposal, names []string, row func(...any)) {
	row("Cluster", p.Cluster)
	row("Owner key", ownerKeyWords(p))
	for _, n := range p.Nodes {
		hosts := "any host"
		if len(n.Hosts) > 0 {
			hosts = strings.Join(n.Hosts, ", ")
		}
		row("Node", n.Name+", for "+hosts)
	}
	for i, fingerprint := range p.Fingerprints {
		row("Fingerprint", text.Grouped(fingerprint)+" of the requests in "+names[i])
	}
}

func ownerKeyWords(p identity.Proposal) string {
	key := "is created now"
	if p.Owner != "" {
		key = "is in this HSM"
	}

	switch {
	case p.Replaces:
		return key + ", and will replace the current one"
	case p.Founder != "":
		return key + ", for a new cluster"
	}
	return key
}

func signedRows(p identity.Proposal, file string, row func(...any)) {
	row("Answer", file)
	row("Owner", p.Owner)
	switch {
	case p.Founder != "":
		row("Next", fmt.Sprintf(`run "keyferry init --identity ANSWER" on %s, and "keyferry join --identity ANSWER" on further nodes`, p.Founder))
	case p.Running:
		row("Next", `on any node, run "keyferry identity store-identity ANSWER"`)
	default:
		row("Next", `run "keyferry join --identity ANSWER" on a new node, or "keyferry identity renew --new-key --identity ANSWER" for a new key`)
	}
}
