package httpserve

import (
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/labstack/echo/v4"
)

// OpenBackup reads an api.BackupForm from the request, and opens the backup to restore keys.
func OpenBackup(c echo.Context, m *node.Member, caller callers.Caller) (restore.Opened, error) {
	var f backupForm
	defer f.close()
	if err := f.read(c, m); err != nil {
		return restore.Opened{}, err
	}
	return m.Restores.Open(c.Request().Context(), caller, f.file, f.size, f.code, f.spares, f.slots...)
}

// StartDrill reads an api.BackupForm from the request, and starts a drill. It returns the job or,
// if smart cards protect the keys, the drill that waits for them.
func StartDrill(c echo.Context, m *node.Member, caller callers.Caller) (*acts.Job, *restore.Opened, error) {
	var f backupForm
	defer f.close()
	if err := f.read(c, m); err != nil {
		return nil, nil, err
	}
	return m.Restores.Drill(c.Request().Context(), caller, f.file, f.size, f.code, f.spares, f.slots...)
}

// RestoreCode reads an api.BackupForm from the request, and restores the authentication code of its slot.
func RestoreCode(c echo.Context, m *node.Member, caller callers.Caller) (slots.View, error) {
	var f backupForm
	defer f.close()
	if err := f.read(c, m); err != nil {
		return slots.View{}, err
	}
	if len(f.slots) != 1 {
		return slots.View{}, httperr.Invalid("Name exactly one slot.")
	}
	if err := m.Restores.RestoreCode(c.Request().Context(), caller, f.file, f.size, f.code, f.slots[0]); err != nil {
		return slots.View{}, err
	}
	return m.Slots.One(f.slots[0])
}

// A backupForm is an api.BackupForm whose backup is on the node's disk.
type backupForm struct {
	file   *os.File
	size   int64
	stored string
	code   []byte
	slots  []string
	spares []spares.File
}

// close clears the recovery code. Closing an uploaded or fetched file deletes it, because it has no name.
func (f *backupForm) close() {
	clear(f.code)
	if f.file != nil {
		f.file.Close()
	}
}

// read reads the form, and gets the stored backup if it names one. It leaves the choices in the request's PostForm, where those of a small
// form are, so that a page can show them again after a refusal.
func (f *backupForm) read(c echo.Context, m *node.Member) (err error) {
	defer func() { c.Request().PostForm = url.Values{"stored": {f.stored}, "slot": f.slots} }()

	ExtendDeadline(c, TransferTimeout)
	for part, err := range Parts(c) {
		if err != nil {
			return err
		}
		if err := f.readPart(m, part); err != nil {
			return err
		}
	}

	switch {
	case f.file != nil && f.stored != "":
		err = httperr.Invalid("Choose either a stored backup or a file, not both.")
	case f.stored == restore.Uploaded:
		f.file, f.size, err = m.Restores.OpenUploaded()
	case f.stored != "":
		f.file, f.size, err = m.Backups.Fetch(c.Request().Context(), f.stored)
	case f.file == nil:
		err = httperr.Invalid("Choose the backup.")
	}

	return err
}

func (f *backupForm) readPart(m *node.Member, part *multipart.Part) (err error) {
	var text []byte
	switch part.FormName() {
	case "file":
		if part.FileName() == "" { // browsers send this if no file was chosen
			return nil
		}
		if f.file != nil {
			return httperr.Invalid("Choose one backup file.")
		}
		f.file, f.size, err = m.Backups.Hold(part)
	case "code":
		clear(f.code)
		f.code, err = readField(part)
	case "stored":
		text, err = readField(part)
		f.stored = string(text)
	case "slot":
		text, err = readField(part)
		f.slots = append(f.slots, string(text))
	case "spare":
		err = f.readSpare(part)
	}

	return err
}

// maxSpareFiles bounds the files of spare cards in one form.
const maxSpareFiles = 32

func (f *backupForm) readSpare(part *multipart.Part) error {
	text, err := io.ReadAll(io.LimitReader(part, spares.MaxFile+1))
	if err != nil || (len(text) == 0 && part.FileName() == "") { // browsers send this if no file was chosen
		return err
	}
	if len(f.spares) == maxSpareFiles {
		return httperr.Invalid("Choose only the files of the spare cards that take part.")
	}

	file, err := spares.Parse(text)
	if err != nil {
		return acts.Refusing(err)
	}
	f.spares = append(f.spares, file)
	return nil
}

// readField reads a short field into a buffer that does not grow, so that a code leaves no copies.
func readField(p *multipart.Part) ([]byte, error) {
	b := make([]byte, 1<<10)
	n, err := io.ReadFull(p, b)
	if err == nil {
		clear(b)
		return nil, httperr.Invalid("A field of the form is too long.")
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, err
	}
	return b[:n], nil
}

// FindDrill returns the verified result of a drill and its JWS. It waits briefly for the node that has them.
func FindDrill(ctx context.Context, m *node.Member, id string) (d syncpkg.Drill, jws string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	d, jws, err = m.Restores.Drilled(ctx, id)
	if err != nil && httperr.Classify(err).Code == api.Internal {
		err = httperr.New(http.StatusServiceUnavailable, api.Unavailable, "the result cannot be shown now: %w", err)
	}
	return d, jws, err
}

// DrillFileName returns the name under which the signed result of a drill is downloaded.
func DrillFileName(d syncpkg.Drill) string {
	return "keyferry-drill-" + d.Node + "-" + d.Time.UTC().Format("20060102T150405Z") + ".jws"
}
