package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

func (a *app) syncCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "sync",
		Short: "List, create and import key synchronization packages; release waiting keys",
		Long: `A package carries keys from the HSM of one node to the HSMs of others. It contains only what the
receivers lack. Only they can open it, and the sender's HSM signs it.`,
	}
	c.AddCommand(a.syncBuild(), a.syncInspect(), a.syncVerify(), a.syncExport(), a.syncImport(), a.syncList(), a.syncReceipt(),
		a.syncWaiting(), a.syncRelease(), a.syncRestore(), a.syncKeep(), a.syncFollow())
	return c
}

// A createdPackage is the JSON of "keyferry sync create".
type createdPackage struct {
	File   string         `json:"file"`
	SHA256 string         `json:"sha256"`
	Header syncpkg.Header `json:"header"`
}

func (a *app) syncBuild() *cobra.Command {
	var q api.CreatePackageRequest
	var file string
	c := &cobra.Command{
		Use:     "create SLOT [KEY...] --file FILE",
		Aliases: []string{"build"},
		Short:   "Create a package with keys that other nodes lack",
		Long: `Create a package with the keys of a slot that other nodes lack: all that can be copied, or those
that you name. If a selected key cannot be copied, you get the reason and no package.

--certificates includes only the names and certificates of keys that other nodes have incomplete,
such as a renewed CA certificate. This also works for keys that are not extractable.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			job, err := runJob(c.Context(), a, api.CreatePackage, q)
			if err != nil {
				return err
			}
			cl, ref := a.client(), api.PackageRef{Package: job.Result}
			if err := saveFile(c.Context(), a, api.DownloadPackage, ref, file); err != nil {
				return err
			}
			s, err := api.GetPackage.Call(c.Context(), cl, ref)
			if err != nil {
				return err
			}
			a.result = createdPackage{file, s.SHA256, s.Header}
			what := count(s.Header.Keys, "key")
			if q.Certificates {
				what = "certificates of " + what
			}
			fmt.Fprintf(a.out, "%s: %s for %s, expires %s\nSHA-256 %s\n", file, what, strings.Join(s.Header.Receivers, ", "), s.Header.Expires.UTC().Format(time.RFC3339), s.SHA256)
			return nil
		},
	}
	c.Flags().StringVar(&q.Slot, "slot", "", "`label` of the slot")
	c.Flags().StringSliceVar(&q.To, "to", nil, "`nodes` that receive the package (default: all that lack a key)")
	c.Flags().StringArrayVar(&q.Keys, "key", nil, "`label`, ID or fingerprint of a key; can be repeated (default: all that the receivers lack)")
	c.Flags().BoolVar(&q.Certificates, "certificates", false, "only names and certificates, for nodes that have the keys")
	a.fileFlag(c, &file)
	c.MarkFlagRequired("slot")
	return c
}

func (a *app) syncExport() *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "export PACKAGE --file FILE",
		Short: "Write a package that this node has to a file",
		Long: `Write a package that this node has to a file. Name it by its id or the SHA-256 of its file.
"keyferry sync list" shows the packages.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			err := download(c.Context(), a, api.DownloadPackage, api.PackageRef{Package: args[0]}, file)
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.NotFound {
				return withHint(c, err)
			}
			return err
		},
	}
	a.fileFlag(c, &file)
	return c
}

func (a *app) syncInspect() *cobra.Command {
	var offline bool
	c := &cobra.Command{
		Use:     "show FILE",
		Aliases: []string{"inspect"},
		Short:   "Show the header of a package, and check its signature",
		Long: `Show who created a package, for which nodes, and until when it can be imported. This node checks
that the sender named in the package has signed it. With --offline no daemon is needed, and the
signature is not checked.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			i, err := a.inspect(c.Context(), args[0], offline)
			if err != nil {
				return err
			}
			if err := a.print(i, func(row func(...any)) { inspectionTable(i, offline, row) }); err != nil {
				return err
			}
			if !i.Intact {
				return fmt.Errorf("%s is damaged", args[0])
			}
			if !offline && !i.Verified {
				return errors.New(i.Problem)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&offline, "offline", false, "use no daemon, and do not check the signature")
	return c
}

func (a *app) inspect(ctx context.Context, path string, offline bool) (keysync.Inspection, error) {
	var i keysync.Inspection
	f, err := os.Open(path)
	if err != nil {
		return i, err
	}
	defer f.Close()
	if !offline {
		return api.InspectPackage.Call(ctx, a.client(), api.PackageFile{File: f})
	}
	head, err := syncpkg.ReadHead(bufio.NewReader(f))
	if err != nil {
		return i, err
	}
	if _, err := f.Seek(int64(len(head.Raw)), io.SeekStart); err != nil {
		return i, err
	}
	return keysync.Inspection{Header: head.Header, KeyID: head.KeyID, Digest: head.Digest(), Intact: head.CheckBody(f) == nil,
		Problem: "the signature was not checked"}, nil
}

func inspectionTable(i keysync.Inspection, offline bool, row func(...any)) {
	h := i.Header
	row("Package", h.ID)
	row("Slot", h.Slot)
	row("Created by", h.Source+", "+h.Created.UTC().Format(time.RFC3339))
	row("For", strings.Join(h.Receivers, ", "))
	row("Keys", h.Keys)
	row("Expires", h.Expires.UTC().Format(time.RFC3339))
	row("Body", map[bool]string{true: "intact", false: "damaged"}[i.Intact])
	switch {
	case offline:
		row("Signature", "not checked; signed with the key "+i.KeyID)
	case i.Verified:
		row("Signature", "valid: "+i.Signature)
	default:
		row("Signature", "not accepted: "+i.Problem)
	}
}

func (a *app) syncImport() *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Import the keys of a package",
		Long: `Import the keys of a package into this node's token. Existing keys are skipped, and nothing is
overwritten, so you can repeat an import.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			s, err := api.UploadPackage.Call(c.Context(), a.client(), api.PackageFile{File: f})
			if err != nil {
				return err
			}
			ref := api.PackageRef{Package: s.SHA256}
			if dryRun {
				return a.dryRun(c.Context(), ref)
			}
			job, err := runJob(c.Context(), a, api.ImportPackage, ref)
			if job.Report == nil {
				return err
			}
			if perr := a.print(job.Report, func(row func(...any)) { reportTable(job.Report, row) }); perr != nil {
				return perr
			}
			return err
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "store the package on the node, and show what its import would do")
	return c
}

var previewWords = map[string]string{keysync.ActionImport: "would be imported", keysync.ActionSkip: "would be skipped: exists",
	keysync.ActionConflict: "would be refused: conflict", keysync.ActionRefuse: "would be refused"}

func (a *app) dryRun(ctx context.Context, ref api.PackageRef) error {
	p, err := api.PreviewImport.Call(ctx, a.client(), ref)
	if err != nil {
		return err
	}
	if err := a.print(p, func(row func(...any)) {
		row("KEY", "TYPE", "FINGERPRINT", "RESULT", "")
		for _, k := range p.Keys {
			row(k.Key.Label, k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint), previewWords[k.Action], k.Why)
		}
	}); err != nil {
		return err
	}
	if p.Problem != "" {
		return errors.New(p.Problem)
	}
	return nil
}

func reportTable(r *acts.ImportReport, row func(...any)) {
	resultTable(r.Keys, row)
	row("")
	row("Imported", r.Imported)
	row("Already there", r.There)
	row("Conflicts", r.Conflicts)
	row("Failed", r.Failed)
	if r.Unkept != "" {
		row("Attributes", "this node "+r.Unkept)
	}
	row("Receipt", map[bool]string{true: "signed and sent to the cluster", false: "signed; the cluster gets it later"}[r.Receipt])
	for _, x := range r.Restarts {
		row("Application "+x.App, map[bool]string{true: "restarted", false: "not restarted: " + x.Detail}[x.OK])
	}
}

func (a *app) syncList() *cobra.Command {
	var q api.ListPackagesRequest
	c := &cobra.Command{
		Use:   "list [SLOT]",
		Short: "List packages and their results",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListPackages, fromArgs(func([]string) api.ListPackagesRequest { return q }), func(list []coverage.PackageView, row func(...any)) {
			row("PACKAGE", "SLOT", "FROM", "FOR", "KEYS", "SENT", "STATE", "", "EXPIRES", "FILE")
			for _, v := range list {
				detail := v.Detail
				if v.State == coverage.PackageImported { // its detail begins with the same word
					detail = strings.TrimSpace(strings.TrimPrefix(detail, string(v.State)))
				}
				row(v.ID, v.Slot, v.Source, strings.Join(v.Receivers, ","), v.Keys, map[bool]string{true: "automatically", false: "by file"}[v.Auto],
					v.State, detail,
					v.Expires.UTC().Format(time.RFC3339), map[bool]string{true: "here", false: "-"}[v.Here])
			}
		}),
	}
	c.Flags().StringVar(&q.Slot, "slot", "", "only packages of the slot with this `label`")
	c.Flags().StringVar(&q.State, "state", "", "only packages in this `state`: waiting, imported, failed, refused, expired, gone or withdrawn")
	choices(c, "state", "waiting", "imported", "failed", "refused", "expired", "gone", "withdrawn")
	return c
}
