package api

import (
	"errors"
	"io"
	"mime/multipart"
)

// A form is a request that is sent as multipart/form-data.
type form interface {
	writeForm(*multipart.Writer) error
}

// A BackupForm sends a backup with its recovery code. It has either a file or a stored backup.
type BackupForm struct {
	Code   []byte    `form:"code" json:"-"`   // The recovery code.
	Slots  []string  `form:"slot" json:"-"`   // The slots to read. The default is all.
	Stored string    `form:"stored" json:"-"` // A backup at one of the node's destinations, as DESTINATION/FILE.
	File   io.Reader `form:"file" json:"-"`   // The backup.

	Spares []string `form:"spare" json:"-"` // The content of the file of each spare card that the cluster does not know.
}

func (f BackupForm) writeForm(w *multipart.Writer) error {
	part, err := w.CreateFormField("code")
	if err == nil {
		_, err = part.Write(f.Code)
	}

	for _, slot := range f.Slots {
		err = errors.Join(err, w.WriteField("slot", slot))
	}
	for _, spare := range f.Spares {
		err = errors.Join(err, w.WriteField("spare", spare))
	}
	if err != nil {
		return err
	}

	if f.File == nil {
		return errors.Join(w.WriteField("stored", f.Stored), w.Close())
	}
	if part, err = w.CreateFormFile("file", "backup.tar"); err != nil {
		return err
	}

	if _, err := io.Copy(part, f.File); err != nil {
		return err
	}
	return w.Close()
}
