package base

import (
	"io"
	"mime"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/labstack/echo/v4"
)

// parseForm reads a small form: its fields into the request's PostForm, and its files into c.Files.
func (c *Call) parseForm() error {
	if err := c.BufferForm(); err != nil {
		return err
	}
	r := c.Request()
	if r.ParseForm() != nil {
		return httpserve.ErrMalformed
	}
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind != echo.MIMEMultipartForm {
		return nil
	}
	c.Files = map[string][]byte{}
	for part, err := range httpserve.Parts(c) {
		if err != nil {
			return err
		}
		switch content, err := io.ReadAll(part); {
		case err != nil:
			return httpserve.ErrMalformed
		case part.FileName() == "":
			r.PostForm.Add(part.FormName(), string(content))
		case c.Files[part.FormName()] == nil:
			c.Files[part.FormName()] = content
		}
	}
	return nil
}

// FileOrText returns the file of a form or, if none was chosen, the text in a field. A confirmation or an approval repeats a file as text.
func (c *Call) FileOrText(f *Form, field string) []byte {
	if file := c.Files["file"]; file != nil {
		return file
	}
	return []byte(f.Text(field))
}
