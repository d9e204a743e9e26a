// Package listing sorts and pages the rows of a table. The order and the page are in the address, so they need no script.
package listing

import (
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// A Request is the order and the page that an address asks for. The zero value is the first page in the given order.
type Request struct {
	path  string
	query url.Values // such as a filter, which links keep
	sort  string     // the key of a column, after a minus for descending order
	page  int
	id    string // of the element that links lead to; empty: the top of the page
}

// Parse reads the parameters "sort" and "page". Links lead to path, with the rest of the query.
func Parse(path string, query url.Values) (Request, error) {
	r := Request{path: path, query: query, sort: query.Get("sort")}
	if text := query.Get("page"); text != "" {
		n, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return r, errors.New("the page must be a positive whole number")
		}
		r.page = int(min(n, 1<<30))
	}
	return r, nil
}

// First returns the request for the first page in the given order. Links lead to path, with the query.
func First(path string, query url.Values) Request { return Request{path: path, query: query} }

// At returns the request with links that lead to the element with an ID, for a table further down on its page.
func (r Request) At(id string) Request {
	r.id = id
	return r
}

func (r Request) link(sort string, page int) string {
	q := url.Values{}
	maps.Copy(q, r.query)
	q.Del("sort")
	q.Del("page")
	if sort != "" {
		q.Set("sort", sort)
	}
	if page > 1 {
		q.Set("page", strconv.Itoa(page))
	}

	link := strings.TrimSuffix(r.path+"?"+q.Encode(), "?")
	if r.id != "" {
		link += "#" + r.id
	}
	return link
}

// A Column is one column of a table with rows of type T.
type Column[T any] struct {
	Title   string
	Class   string           // of its heading
	Key     string           // names it in addresses
	Compare func(a, b T) int // nil: the table cannot be sorted by it
}

// A Heading is the head of a column.
type Heading struct {
	Title, Class string
	Link         string // sorts by the column, or reverses its order; empty if it cannot be sorted
	Order        string // "ascending" or "descending" if the table is sorted by it, as in aria-sort
}

// A Pager says which rows a page has, and links to its neighbors.
type Pager struct {
	First, Last, Total int // First counts from 1
	Page, Pages        int
	Previous, Next     string // empty at the ends
}

// A List is one page of a table.
type List[T any] struct {
	Rows     []T
	Headings []Heading
	Pager
}

// New returns the page of rows that r asks for, or the last one. Rows keep their order where the column compares equal, and if r names
// no column. It does not change rows.
func New[T any](r Request, rows []T, size int, columns ...Column[T]) List[T] {
	var l List[T]
	key, descending := strings.CutPrefix(r.sort, "-")
	for _, c := range columns {
		h := Heading{Title: c.Title, Class: c.Class}
		switch {
		case c.Compare == nil:
		case c.Key != key:
			h.Link = r.link(c.Key, 1)
		case descending:
			h.Link = r.link(c.Key, 1)
			h.Order = "descending"
			rows = sorted(rows, func(a, b T) int { return c.Compare(b, a) })
		default:
			h.Link = r.link("-"+c.Key, 1)
			h.Order = "ascending"
			rows = sorted(rows, c.Compare)
		}

		l.Headings = append(l.Headings, h)
	}

	l.Total = len(rows)
	l.Pages = max(1, (len(rows)+size-1)/size)
	l.Page = min(max(r.page, 1), l.Pages)
	l.First, l.Last = (l.Page-1)*size+1, min(l.Page*size, l.Total)
	l.Rows = rows[l.First-1 : l.Last]
	if l.Page > 1 {
		l.Previous = r.link(r.sort, l.Page-1)
	}
	if l.Page < l.Pages {
		l.Next = r.link(r.sort, l.Page+1)
	}
	return l
}

// sorted returns a stably sorted copy. It sorts indexes, because rows can be large.
func sorted[T any](rows []T, compare func(a, b T) int) []T {
	order := make([]int, len(rows))
	for i := range order {
		order[i] = i
	}

	slices.SortFunc(order, func(i, j int) int {
		if c := compare(rows[i], rows[j]); c != 0 {
			return c
		}
		return i - j
	})

	list := make([]T, len(rows))
	for i, from := range order {
		list[i] = rows[from]
	}
	return list
}

// Map returns the same page with other rows, so that expensive values are computed only for the rows that are shown.
func Map[T, U any](l List[T], f func(T) U) List[U] {
	m := List[U]{Headings: l.Headings, Pager: l.Pager}
	for _, row := range l.Rows {
		m.Rows = append(m.Rows, f(row))
	}
	return m
}
