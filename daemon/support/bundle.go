// Package support collects what a bug report needs into one archive, without secrets.
//
// Nothing is read from the data directory or from a file with a secret. Text that may quote a secret passes a Filter.
package support

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// A Part is one file of a bundle. If Err is set, the part is incomplete, or missing if Text is empty.
type Part struct {
	Name  string
	About string
	Text  string
	Err   error
}

// A Bundle is the parts that were collected at one time.
type Bundle struct {
	Time   time.Time
	Filter *Filter
	Parts  []Part
}

// Add adds the result of collect.
func (b *Bundle) Add(name, about string, collect func() (string, error)) {
	text, err := collect()
	b.Parts = append(b.Parts, Part{name, about, text, err})
}

// Gaps returns the reason for each missing or incomplete part.
func (b *Bundle) Gaps() (list []string) {
	for _, p := range b.Parts {
		if p.Err != nil {
			list = append(list, p.Name+": "+strings.TrimSpace(b.Filter.Text(p.Err.Error())))
		}
	}
	return list
}

// Write writes a tar.gz with one directory. Every part is filtered here, so that none can be forgotten.
func (b *Bundle) Write(to io.Writer) error {
	zip := gzip.NewWriter(to)
	archive := tar.NewWriter(zip)
	dir := "keyferry-support-" + Stamp(b.Time) + "/"
	put := func(name, text string) error {
		if err := archive.WriteHeader(&tar.Header{Name: dir + name, Mode: 0o600, Size: int64(len(text)), ModTime: b.Time.Truncate(time.Second)}); err != nil {
			return err
		}
		_, err := io.WriteString(archive, text)
		return err
	}

	if err := put("README.txt", b.readme()); err != nil {
		return err
	}

	for _, p := range b.Parts {
		if p.Text == "" {
			continue
		}
		filter := b.Filter.Text
		if strings.HasSuffix(p.Name, ".json") {
			filter = b.Filter.JSON
		}
		if err := put(p.Name, filter(p.Text)); err != nil {
			return err
		}
	}

	return errors.Join(archive.Close(), zip.Close())
}

// Stamp formats a time for file names.
func Stamp(t time.Time) string { return t.UTC().Format("20060102T150405Z") }

func (b *Bundle) readme() string {
	var s strings.Builder
	fmt.Fprintf(&s, "Keyferry support bundle, created %s\n\nContents\n", b.Time.UTC().Format(time.RFC3339))
	for _, p := range b.Parts {
		if p.Text != "" {
			fmt.Fprintf(&s, "  %-20s %s\n", p.Name, p.About)
		}
	}

	if gaps := b.Gaps(); len(gaps) > 0 {
		s.WriteString("\nNot collected, or incomplete\n")
		for _, gap := range gaps {
			fmt.Fprintf(&s, "  %s\n", strings.ReplaceAll(gap, "\n", "\n    "))
		}
	}

	s.WriteString(`
Left out
  The data directory, and all files with keys, codes, passwords or other secrets.
  Settings and directives of the unit that could be secret, and the paths of URLs: "` + hidden + `" stands in their place.
`)

	if b.Filter.ModuleOutput {
		s.WriteString("\nWARNING: the logs include what PKCS#11 modules have printed. That can contain secrets which Keyferry does not know.\n")
	} else {
		s.WriteString("  What PKCS#11 modules have printed. To include it, use --module-output.\n")
	}

	s.WriteString(`
Read the files before you send them
  They contain the names of nodes, slots, keys, applications and people, host names, IP addresses, file paths and serial
  numbers. They also contain the error messages of restart commands that have failed.
`)
	return s.String()
}
