package base

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/assets"
	"github.com/labstack/echo/v4"
)

// Static is what browsers fetch beside pages, copied to the heap and compressed at first use. The address contains
// a hash of all of it, so browsers may keep it for ever.
type Static struct {
	hash  string
	Files map[string]staticContent
}

type staticContent struct {
	Kind   string
	Plain  func() []byte
	zipped func() []byte // returns nil where that saves nothing
}

// NewStatic reads the embedded static files.
func NewStatic() (*Static, error) {
	s := &Static{Files: map[string]staticContent{}}
	sum := sha256.New()
	files := assets.Static()
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		sum.Write([]byte(name + "\x00" + strconv.Itoa(len(b)) + "\x00"))
		sum.Write(b)
		s.Files[name] = newContent(files, name)
		return nil
	})
	s.hash = hex.EncodeToString(sum.Sum(nil))[:12]
	return s, err
}

func newContent(files fs.FS, name string) staticContent {
	plain := sync.OnceValue(func() []byte {
		b, _ := fs.ReadFile(files, name) // it is embedded, and NewStatic has read it
		return b
	})
	return staticContent{Kind: kinds[path.Ext(name)], Plain: plain, zipped: sync.OnceValue(func() []byte {
		if path.Ext(name) == ".woff2" { // compressed in itself
			return nil
		}
		var z bytes.Buffer
		b := plain()
		w, _ := gzip.NewWriterLevel(&z, gzip.BestCompression) // the level is right
		w.Write(b)
		w.Close()
		if z.Len() >= len(b) {
			return nil
		}
		return z.Bytes()
	})}
}

// kinds are the types of our files, whatever the machine's own table says.
var kinds = map[string]string{
	".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml", ".woff2": "font/woff2", ".txt": "text/plain; charset=utf-8",
}

// URL is the address of a file.
func (s *Static) URL(name string) string { return "/static/" + s.hash + "/" + name }

// staticFile serves a file. An address of an older program answers with what there is now, and is not
// kept.
func staticFile(c *Call) error {
	s := c.Console.Static
	f, ok := s.Files[c.Param("file")]
	if !ok {
		return echo.ErrNotFound
	}
	h := c.Response().Header()
	h.Set("Vary", "Accept-Encoding")
	if c.Param("hash") == s.hash {
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	body := f.Plain()
	if strings.Contains(c.Request().Header.Get("Accept-Encoding"), "gzip") && f.zipped() != nil {
		h.Set("Content-Encoding", "gzip")
		body = f.zipped()
	}
	return c.Blob(http.StatusOK, f.Kind, body)
}
