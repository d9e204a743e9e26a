package backupcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/spf13/cobra"
)

func cardsCopy(a *base.App) *cobra.Command {
	var q slotcmd.CardSourceFlags
	var backups []string
	c := q.AddFlags(&cobra.Command{
		Use:   "copy CARD SPARE",
		Short: "Let a spare card open the backups that its original opens",
		Long: `Let a spare card open the backups that its original opens. First register the spare for the same
person, with "keyferry backup cards add". Name both cards by the check values that "keyferry backup
cards" lists. The original card then answers a request, which copies its shares to the spare. Both
cards together count as one.

Each "keyferry backup cards use" creates a new backup key. The spare gets the original's share of
the current backup key, and of the keys of the backups in this node's destinations. For any other
backup key, name one of its backups with --backup.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			locks, err := locksIn(backups)
			if err != nil {
				return err
			}

			cl := a.Client()
			r, err := api.CreateCardCopyRequest.Call(c.Context(), cl, api.CardCopy{Card: args[0], Spare: args[1], Locks: locks})
			if err != nil {
				return err
			}

			answer, err := slotcmd.GetCardAnswer(a, q, r)
			if err != nil {
				return err
			}

			cards, err := api.CopyCard.Call(c.Context(), cl, api.CardAnswer{Answer: answer})
			if err := showCards(a, cards, err); err != nil {
				return err
			}

			a.Note(fmt.Sprintf("Keep the spare's file with it: keyferry backup cards download %q --file FILE", args[1]))
			afterChange(c.Context(), a)
			return nil
		},
	})

	c.Flags().StringArrayVar(&backups, "backup", nil, "an older backup `file` that the spare must open too; can be repeated")
	return c
}

// locksIn returns the locks of backups that need smart cards.
func locksIn(paths []string) (locks [][]byte, err error) {
	for _, path := range paths {
		f, size, err := files.OpenSeekable(path)
		if err != nil {
			return nil, err
		}

		b, err := backup.Read(f, size)
		f.Close()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if b.Manifest.Level != backup.LevelCards {
			return nil, fmt.Errorf("%s needs no smart cards: leave it out", path)
		}
		locks = append(locks, b.Manifest.Lock)
	}
	return locks, nil
}

func cardsDownload(a *base.App) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "download SPARE --file FILE",
		Short: "Save the file that is kept with a spare card",
		Long: `Save the file that is kept with a spare card. With that file, the spare can stand in for its
original in backups that are older than the spare, even if the cluster and all later backups are
lost. Without the card, the file opens nothing.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := base.SaveFile(c.Context(), a, api.DownloadSpareFile, api.SpareCardRef{Card: args[0]}, file); err != nil {
				return err
			}
			return a.Print(savedSpareFile{file}, func(row func(...any)) { row("Saved", file) })
		},
	}

	base.FileFlag(c, &file)
	return c
}

type savedSpareFile struct {
	File string `json:"file"`
}

// addSpareFileFlag adds --spare-file to a command that opens one backup with smart cards.
func addSpareFileFlag(c *cobra.Command, paths *[]string) {
	c.Flags().StringArrayVar(paths, "spare-file", nil, "the `file` of a spare card that this cluster does not know; can be repeated")
}

// readSpareFiles reads the files of spare cards, so that a wrong one is found before anybody enters a code.
func readSpareFiles(paths []string) (contents []string, err error) {
	for _, path := range paths {
		content, err := files.Read(path, spares.MaxFile, "the file of a spare card")
		if err != nil {
			return nil, err
		}
		if _, err := spares.Parse(content); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		contents = append(contents, string(content))
	}
	return contents, nil
}
