package httpserve

import (
	"errors"
	"io"
	"iter"
	"mime/multipart"
	"net/http"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/labstack/echo/v4"
)

// MaxParts limits the fields of a form with a file. It allows the file, the code and each slot of the largest backup.
const MaxParts = 1000

// ErrMalformed is the error for a form that cannot be decoded.
var ErrMalformed = httperr.Invalid("the form data is malformed")

// Parts yields the parts of a multipart form as they arrive, and ends at the first error. Unlike ParseMultipartForm, it stores nothing
// in memory or in temporary files. The part of a file that was not chosen has no file name.
func Parts(c echo.Context) iter.Seq2[*multipart.Part, error] {
	return func(yield func(*multipart.Part, error) bool) {
		parts, err := c.Request().MultipartReader()
		if err != nil {
			yield(nil, httperr.Invalid("the form does not contain a file"))
			return
		}

		for n := 0; ; n++ {
			part, err := parts.NextPart()
			_, tooLarge := errors.AsType[*http.MaxBytesError](err)
			switch {
			case err == io.EOF: // a wrapped one means that the form is cut off
				return
			case err != nil && !tooLarge:
				err = ErrMalformed
			case n == MaxParts:
				err = httperr.Invalid("The form has more than %d fields: select fewer items.", MaxParts)
			}
			if !yield(part, err) || err != nil {
				return
			}
		}
	}
}
