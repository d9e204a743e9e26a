package webconf

import (
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/labstack/echo/v4"
)

// A sentBackup is a form with a backup and the recovery code. The backup was sent, or is from one of the node's own destinations.
type sentBackup struct {
	file  *os.File
	size  int64
	typed []byte
	slots []string
}

// close forgets the recovery code, and the file, which has no name.
func (s *sentBackup) close() {
	clear(s.typed)
	if s.file != nil {
		s.file.Close()
	}
}

// mostBackupFields limits what a form keeps in memory. It is enough for the file, the code and each slot of the largest backup.
const mostBackupFields = 1000

// backupForm reads such a form. The caller closes the result, also after an error.
func (c *call) backupForm() (s *sentBackup, err error) {
	c.patience(uploadTime)
	s = new(sentBackup)
	parts, err := c.Request().MultipartReader()
	if err != nil {
		return s, echo.NewHTTPError(http.StatusBadRequest, "the form does not contain a file")
	}
	stored := ""
	for fields := 0; ; fields++ {
		part, err := parts.NextPart()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return s, echo.NewHTTPError(http.StatusBadRequest, "the form data is malformed")
		}
		if fields == mostBackupFields {
			return s, httperr.Invalid("The form has more than %d fields: name fewer slots, or none for all of them.", mostBackupFields)
		}
		if err := s.take(c, part, &stored); err != nil {
			return s, err
		}
	}
	switch {
	case s.file != nil && stored != "":
		return s, httperr.Invalid("Choose either a stored backup or a file, not both.")
	case stored == restore.Uploaded:
		s.file, s.size, err = c.m.Restores.OpenUploaded()
		return s, err
	case stored != "":
		s.file, s.size, err = c.m.Backups.Fetch(c.Request().Context(), stored)
		return s, err
	case s.file == nil:
		return s, httperr.Invalid("Choose the backup.")
	}
	return s, nil
}

// take reads one field. A browser sends an empty file where none was chosen.
func (s *sentBackup) take(c *call, part *multipart.Part, stored *string) (err error) {
	var text []byte
	switch part.FormName() {
	case "file":
		if part.FileName() == "" {
			return nil
		}
		if s.file != nil {
			return httperr.Invalid("Choose one backup file.")
		}
		s.file, s.size, err = c.m.Backups.Hold(part)
	case "code":
		clear(s.typed)
		s.typed, err = shortField(part)
	case "stored":
		text, err = shortField(part)
		*stored = string(text)
	case "slot":
		text, err = shortField(part)
		s.slots = append(s.slots, string(text))
	}
	return err
}

// listTime is how long a page waits for the destinations.
const listTime = 3 * time.Second

// storedBackups lists the newest backups that this node can read, for a choice on a page. They are followed by the destinations that
// cannot be listed, which have no File.
func (c *call) storedBackups() []backups.Stored { return c.offeredBackups(backups.Newest) }

// offeredBackups is storedBackups with another choice than the newest.
func (c *call) offeredBackups(best func(list []backups.Stored, most int) []backups.Stored) []backups.Stored {
	ctx, cancel := context.WithTimeout(c.Request().Context(), listTime)
	defer cancel()
	list, _ := c.m.Backups.List(ctx) // the list has the errors
	offered := best(list, mostStored)
	return append(offered, slices.DeleteFunc(list, func(s backups.Stored) bool { return s.File != "" })...)
}

// mostStored is how many backups a page offers.
const mostStored = 30
