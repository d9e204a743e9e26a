package base

import (
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/labstack/echo/v4"
)

// A TableHead is the data of the template "table".
type TableHead struct {
	LabelID  string // of the element that names the table
	Headings []listing.Heading
}

// Columns returns the head of a table that is not sorted. A title may be followed by "|" and classes, as in "Keys|num extra".
func Columns(labelID string, titles ...string) TableHead {
	head := TableHead{LabelID: labelID}
	for _, t := range titles {
		title, class, _ := strings.Cut(t, "|")
		head.Headings = append(head.Headings, listing.Heading{Title: title, Class: class})
	}
	return head
}

// headings returns the head of a listing.List.
func headings(labelID string, list []listing.Heading) TableHead { return TableHead{labelID, list} }

// Listing reads the order and page of the list at a path from the request.
func (c *Call) Listing(path string) (listing.Request, error) {
	r, err := listing.Parse(path, c.QueryParams())
	if err != nil {
		return r, echo.NewHTTPError(http.StatusBadRequest, err.Error())
	}
	return r, nil
}
