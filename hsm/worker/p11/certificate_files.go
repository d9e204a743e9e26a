// This file keeps certificates on disk, for tokens that cannot store any. Each certificate has a file and a made-up object handle,
// and the functions that find, read, change and destroy token objects pass such handles on to this file. So listings, imports and
// renewals need not know where a certificate is. certificate_store.go decides which ones come here.

package p11

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/miekg/pkcs11"
)

// certificateFiles holds these certificates, for all tokens of the module.
type certificateFiles struct {
	dir string // next to the module's lock file; empty if there is none, and then no certificate is kept

	mu      sync.Mutex
	objects map[pkcs11.ObjectHandle]certificateFile
	last    pkcs11.ObjectHandle
}

type certificateFile struct {
	name   string          // tokenPrefix, and a random part
	values map[uint][]byte // by attribute; never changed
}

// fileHandles is the upper 32 bits of the made-up handles. It is ASCII text, so no module's pointer or counter has that value.
const fileHandles = 0x4B464345

// InFile reports whether a handle is that of a certificate in a file, which the module does not know.
func InFile(h pkcs11.ObjectHandle) bool { return h>>32 == fileHandles }

const certificateSuffix = ".json"

func tokenPrefix(token string) string {
	sum := sha256.Sum256([]byte(token))
	return fmt.Sprintf("%x-", sum[:16])
}

// openCertificateFiles reads the certificates that earlier workers have written. A file that cannot be read is an error, because
// its certificate would count as deleted.
func openCertificateFiles(prefix string) (*certificateFiles, error) {
	c := &certificateFiles{objects: map[pkcs11.ObjectHandle]certificateFile{}, last: fileHandles << 32}
	if prefix == "" {
		return c, nil
	}

	c.dir = prefix + ".certificates"
	found, err := os.ReadDir(c.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fileError("listing", err)
	}

	for _, entry := range found {
		if strings.HasPrefix(entry.Name(), ".") || !strings.HasSuffix(entry.Name(), certificateSuffix) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(c.dir, entry.Name()))
		if err != nil {
			return nil, fileError("reading", err)
		}

		f := certificateFile{name: entry.Name()}
		if json.Unmarshal(text, &f.values) != nil || f.values == nil { // a damaged file is listed as an incomplete object
			f.values = ValuesOf(Attributes{Attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE), Attr(pkcs11.CKA_TOKEN, true)})
		}
		c.last++
		c.objects[c.last] = f
	}

	return c, nil
}

func fileError(step string, err error) error {
	return &hsm.Error{Code: hsm.Internal, Detail: fmt.Sprintf("%s the certificates that Keyferry keeps for the HSM: %v", step, err),
		Advice: "Check the disk of the data directory"}
}

func ValuesOf(a Attributes) map[uint][]byte {
	values := make(map[uint][]byte, len(a))
	for _, one := range a {
		values[one.Type] = one.Value
	}
	return values
}

// write stores a certificate under a handle. The caller holds c.mu.
func (c *certificateFiles) write(h pkcs11.ObjectHandle, f certificateFile) error {
	text, err := json.Marshal(f.values)
	if err != nil {
		return fileError("encoding", err)
	}

	err = os.Mkdir(c.dir, 0o700)
	if err == nil {
		err = files.SyncDir(filepath.Dir(c.dir))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fileError("writing", err)
	}

	if err := files.Write(filepath.Join(c.dir, f.name), text, 0o600); err != nil {
		return fileError("writing", err)
	}
	c.objects[h] = f
	return nil
}

// create stands in for C_CreateObject.
func (c *certificateFiles) create(token string, template Attributes) (pkcs11.ObjectHandle, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last++
	return c.last, c.write(c.last, certificateFile{tokenPrefix(token) + rand.Text() + certificateSuffix, ValuesOf(template)})
}

// search stands in for C_FindObjects.
func (c *certificateFiles) search(token string, template Attributes) (found []pkcs11.ObjectHandle) {
	c.mu.Lock()
	defer c.mu.Unlock()
	prefix := tokenPrefix(token)
	for h, f := range c.objects {
		if strings.HasPrefix(f.name, prefix) && f.matches(template) {
			found = append(found, h)
		}
	}
	slices.Sort(found)
	return found
}

func (f certificateFile) matches(template Attributes) bool {
	return !slices.ContainsFunc(template, func(a *pkcs11.Attribute) bool {
		value, has := f.values[a.Type]
		return !has || !bytes.Equal(value, a.Value)
	})
}

var errNoFile = pkcs11.Error(pkcs11.CKR_OBJECT_HANDLE_INVALID)

// attributes stands in for C_GetAttributeValue.
func (c *certificateFiles) attributes(h pkcs11.ObjectHandle, types []uint) (map[uint][]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f, there := c.objects[h]
	if !there {
		return nil, errNoFile
	}

	values := make(map[uint][]byte, len(types))
	for _, t := range types {
		if value, has := f.values[t]; has {
			values[t] = value
		}
	}
	return values, nil
}

// template returns all attributes of a certificate.
func (c *certificateFiles) template(h pkcs11.ObjectHandle) (a Attributes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	values := c.objects[h].values
	for _, t := range slices.Sorted(maps.Keys(values)) {
		a = append(a, Attr(t, values[t]))
	}
	return a
}

// set stands in for C_SetAttributeValue.
func (c *certificateFiles) set(h pkcs11.ObjectHandle, a Attributes) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	f, there := c.objects[h]
	if !there {
		return errNoFile
	}

	f.values = maps.Clone(f.values)
	maps.Copy(f.values, ValuesOf(a))
	return c.write(h, f)
}

// destroy stands in for C_DestroyObject.
func (c *certificateFiles) destroy(h pkcs11.ObjectHandle) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	f, there := c.objects[h]
	if !there {
		return errNoFile
	}

	if err := os.Remove(filepath.Join(c.dir, f.name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fileError("removing one of", err)
	}
	delete(c.objects, h)
	if err := files.SyncDir(c.dir); err != nil {
		return fileError("removing one of", err)
	}
	return nil
}
