package webconf

import (
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/labstack/echo/v4"
)

// A tableHead is the data of the template "table".
type tableHead struct {
	LabelID  string // of the element that names the table
	Headings []listing.Heading
}

// columns returns the head of a table that is not sorted. A title may be followed by "|" and classes, as in "Keys|num extra".
func columns(labelID string, titles ...string) tableHead {
	head := tableHead{LabelID: labelID}
	for _, t := range titles {
		title, class, _ := strings.Cut(t, "|")
		head.Headings = append(head.Headings, listing.Heading{Title: title, Class: class})
	}
	return head
}

// headings returns the head of a listing.List.
func headings(labelID string, list []listing.Heading) tableHead { return tableHead{labelID, list} }

// listing reads the order and page of the list at a path from the request.
func (c *call) listing(path string) (listing.Request, error) {
	r, err := listing.Parse(path, c.QueryParams())
	if err != nil {
		return r, echo.NewHTTPError(http.StatusBadRequest, err.Error())
	}
	return r, nil
}
