// This file has the short way to an offline owner key: one file with the requests of all nodes, and one file with the answer.

package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/backupcmd"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node"
)

// exportAuthority is the command that saves the authority for browsers.
const exportAuthority = `"keyferry identity export --authority FILE"`

// savedRequests is the JSON of "gen-csr --file".
type savedRequests struct {
	File        string   `json:"file"`
	Nodes       []string `json:"nodes"`
	Absent      []string `json:"absent,omitempty"` // of those nodes
	Fingerprint string   `json:"fingerprint"`
}

// saveRequests writes the requests of this daemon's cluster, or of its node, to one file.
func saveRequests(ctx context.Context, a *base.App, options api.IdentityCSROptions, file string) error {
	options.AllNodes = !options.NewKey
	answer, err := api.CreateIdentityRequest.Call(ctx, a.Client(), options)
	if err != nil {
		return err
	}

	q, err := identity.DecodeRequests([]byte(answer.Request))
	if err != nil {
		return err
	}
	saved, err := describeRequests(q, file)
	if err != nil {
		return err
	}
	if err := files.SaveBytes(publicOutput(a, file), q.Encode()); err != nil {
		return err
	}

	return a.Print(saved, func(row func(...any)) {
		row("File", saved.File)
		row("Nodes", strings.Join(saved.Nodes, ", "))
		if len(saved.Absent) > 0 {
			row("No answer from", text.And(saved.Absent)+", whose current keys and hosts will be certified")
		}
		row("Fingerprint", text.Grouped(saved.Fingerprint)+" of the requests")
		row("Next", `on the offline machine, run "keyferry identity sign --requests FILE --file ANSWER"`)
	})
}

func describeRequests(q identity.Requests, file string) (savedRequests, error) {
	applicants, err := q.Applicants()
	if err != nil {
		return savedRequests{}, err
	}

	saved := savedRequests{File: file, Nodes: base.Each(applicants, func(n identity.Applicant) string { return n.Name })}
	for _, pic := range q.Absent {
		saved.Absent = append(saved.Absent, pic.Subject.CommonName)
	}
	saved.Fingerprint, err = q.Fingerprint()
	return saved, err
}

// publicOutput describes a file that has no secret.
func publicOutput(a *base.App, file string) files.Output {
	o := a.Output(file)
	o.Mode = 0o644
	return o
}

// readAnswer reads the answer of an offline owner key from one file, or from those that "export" writes.
func readAnswer(names ...string) (identity.Answer, error) {
	var contents [][]byte
	for _, name := range names {
		content, err := files.Read(name, identity.MaxCarried, "certificates")
		if err != nil {
			return identity.Answer{}, err
		}
		contents = append(contents, content)
	}

	answer, err := identity.DecodeAnswer(contents...)
	if err != nil {
		return answer, fmt.Errorf("%s: %w", text.And(names), err)
	}
	return answer, nil
}

// installAnswer gives all nodes their certificates, and leads on to the recovery code if that has to confirm a new owner.
func installAnswer(ctx context.Context, a *base.App, file string, yes bool) error {
	answer, err := readAnswer(file)
	if err != nil {
		return err
	}

	q := api.InstallCertificatesRequest{Certificates: string(answer.Encode()), ReplaceOwner: yes}
	in, err := base.SendConfirmed(a, map[string]*bool{"replace_owner": &q.ReplaceOwner}, "--yes", func() (node.Installation, error) {
		return api.InstallCertificates.Call(ctx, a.Client(), q)
	})
	if err := a.Show(in, err, func(row func(...any)) { installationRows(in, row) }); err != nil {
		return err
	}

	if left := in.Left(); len(left) > 0 {
		names := base.Each(left, func(n node.InstallResult) string { return n.Node })
		return fmt.Errorf("the certificates are not installed on %s. When the cause is gone, run this command again, here or there", text.And(names))
	}
	if next := in.NextStep(); next != "" {
		return errors.New(next)
	}
	return backupcmd.OfferToConfirmOwner(ctx, a)
}

func installationRows(in node.Installation, row func(...any)) {
	row("Owner", in.Owner.Fingerprint)
	for _, n := range in.Nodes {
		switch {
		case n.Request != "":
			row(n.Node, "waiting for the approval of request "+n.Request)
		case n.Problem != "":
			row(n.Node, n.Result+": "+n.Problem)
		default:
			row(n.Node, n.Result)
		}
	}

	if in.Replaces && len(in.Left()) == 0 {
		row("Next", "give programs the new owner.pem, and browsers the new authority: "+exportAuthority)
	}
}
