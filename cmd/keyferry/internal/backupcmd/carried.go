package backupcmd

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/spf13/cobra"
)

func backupCarried(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "carried",
		Short: "List the backups that people keep away from the nodes; add and remove their places",
		Long: `List the backup files that people keep away from the nodes, such as on a stick in a safe. Such a file
counts for the keys that a drill has verified in it, on the word of the person who recorded its place.
It stops counting when the recovery code or the smart cards change. More in docs/guides/backups.md.`,
		Example: "  keyferry backup carried",
		Args:    cobra.NoArgs,
		RunE:    base.Call(a, api.ListCarriedBackups, nil, carriedTable),
	}
	c.AddCommand(carriedAdd(a), carriedRemove(a))
	return c
}

func carriedTable(list []catalog.Carried, row func(...any)) {
	if len(list) == 0 {
		row(`No carried backup is recorded. To record a download, run "keyferry backup drill FILE --kept-at PLACE".`)
		return
	}

	row("FILE", "SHA-256", "CREATED", "COUNTS", "KEPT AT", "ON THE WORD OF", "SINCE")
	for _, b := range list {
		counts := "no"
		if b.Counts {
			counts = "for " + base.Count(b.Keys, "key")
		}
		for _, k := range b.Places {
			row(k.File, shortDigest(b), b.Created.UTC().Format(time.RFC3339), counts, k.Place, k.Who(), k.Time.UTC().Format(time.DateOnly))
		}
	}

	for _, b := range list {
		if !b.Counts {
			row("")
			row(fmt.Sprintf("%s (%s) does not count. %s", b.File, shortDigest(b), b.Why()))
		}
	}
}

func shortDigest(b catalog.Carried) string { return fmt.Sprintf("%.16s", b.SHA256) }

// carriedLines confirms that a place was recorded.
func carriedLines(b catalog.Carried, row func(...any)) {
	row(fmt.Sprintf("%s is %s.", b.File, b.Kept()))
	if !b.Counts {
		row("It does not count now. " + b.Why())
		return
	}
	row(fmt.Sprintf(`It counts as a backup of %s. Print the recovery sheet again: "keyferry backup sheet".`, base.Count(b.Keys, "key")))
}

func checkPlace(place string) error {
	if err := model.CheckPlace(strings.TrimSpace(place)); err != nil {
		return base.UsageError("--kept-at must say where the file is kept, in one line: %v", err)
	}
	return nil
}

func carriedAdd(a *base.App) *cobra.Command {
	var q api.AddCarriedBackupRequest
	request := func(_ *cobra.Command, args []string) (api.AddCarriedBackupRequest, error) {
		if q.SHA256 != "" { // a pipe can be read only once
			return q, nil
		}
		if err := checkPlace(q.Place); err != nil {
			return q, err
		}

		var err error
		q.File = filepath.Base(args[0])
		q.SHA256, err = fileDigest(args[0])
		return q, err
	}

	c := &cobra.Command{
		Use:   "add FILE",
		Short: "Record where a backup is kept that has passed a drill",
		Long: `Record a place at which a backup file is kept. FILE must be identical to one in which a drill has
verified keys, so this also checks a copy. It needs no recovery code. If an earlier backup is
recorded with the same file name at the same place, Keyferry assumes that you have overwritten it,
and no longer counts it there.`,
		Example: `  keyferry backup carried add /media/second/root-backup.tar --kept-at "Bank vault, box 12"`,
		Args:    cobra.ExactArgs(1),
		RunE:    base.Call(a, api.AddCarriedBackup, request, carriedLines),
	}

	c.Flags().StringVar(&q.Place, "kept-at", "", "the `place` at which the file is kept (required)")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		q, err := request(c, args)
		if err != nil {
			return nil, err
		}

		list, err := api.ListCarriedBackups.Call(c.Context(), a.Client(), api.Page{})
		return existingPlace(list, q), err
	})
}

func existingPlace(list []catalog.Carried, q api.AddCarriedBackupRequest) *base.Existing {
	for _, b := range list {
		i := slices.IndexFunc(b.Places, func(k model.KeptAt) bool { return k.Place == strings.TrimSpace(q.Place) })
		if b.SHA256 != q.SHA256 || i < 0 {
			continue
		}

		e := &base.Existing{What: fmt.Sprintf("the place %q of this backup", b.Places[i].Place), Value: b, Note: b.Why()}
		base.Compare(e, "its file name", b.Places[i].File, q.File)
		return e
	}
	return nil
}

func fileDigest(path string) (string, error) {
	f, err := files.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()

	digest := sha256.New()
	if _, err := io.Copy(digest, f); err != nil {
		return "", fmt.Errorf("reading %s: %w", path, err)
	}
	return hex.EncodeToString(digest.Sum(nil)), nil
}

func carriedRemove(a *base.App) *cobra.Command {
	var place string
	request := func(c *cobra.Command, args []string) (api.RemoveCarriedBackupRequest, error) {
		q := api.RemoveCarriedBackupRequest{Place: strings.TrimSpace(place)}
		if err := checkPlace(place); c.Flags().Changed("kept-at") && err != nil { // an empty place would remove all
			return q, err
		}

		list, err := api.ListCarriedBackups.Call(c.Context(), a.Client(), api.Page{})
		if err != nil {
			return q, err
		}

		q.SHA256, err = findCarried(list, args[0], q.Place)
		return q, err
	}

	c := &cobra.Command{
		Use:   "remove BACKUP",
		Short: "Remove the record of a carried backup, or one of its places",
		Long: `Remove the record of a carried backup, as when the file is lost or destroyed. BACKUP is its file name,
or at least 8 digits of its SHA-256. No file is read or deleted.`,
		Example: `  keyferry backup carried remove root-backup.tar --kept-at "Bank vault, box 12"`,
		Args:    cobra.ExactArgs(1),
		RunE: base.Call(a, api.RemoveCarriedBackup, request, func(_ api.None, row func(...any)) {
			row(`The record is removed. Print the recovery sheet again: "keyferry backup sheet".`)
		}),
	}

	c.Flags().StringVar(&place, "kept-at", "", "remove only this `place` (default: all)")
	return c
}

// findCarried returns the digest of the carried backup with a file name, or with a digest that begins with name. If place is set, only
// the files there are considered.
func findCarried(list []catalog.Carried, name, place string) (string, error) {
	const fewestDigits = 8
	var found []string
	for _, b := range list {
		byDigest := len(name) >= fewestDigits && strings.HasPrefix(b.SHA256, strings.ToLower(name))
		byName := slices.ContainsFunc(b.Places, func(k model.KeptAt) bool { return k.File == filepath.Base(name) && (place == "" || k.Place == place) })
		if byDigest || byName {
			found = append(found, b.SHA256)
		}
	}

	switch {
	case len(found) > 1:
		return "", fmt.Errorf(`%d carried backups are named %q: give the SHA-256 that "keyferry backup carried" shows`, len(found), name)
	case len(found) == 1:
		return found[0], nil
	case place != "":
		return "", fmt.Errorf(`no carried backup %q is recorded at %q. See "keyferry backup carried"`, name, place)
	}
	return "", fmt.Errorf(`no carried backup %q is recorded. See "keyferry backup carried"`, name)
}
