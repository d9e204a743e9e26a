package backup

import (
	"bufio"
	"crypto/hpke"
	"errors"
	"fmt"
	"io"
)

// A sealed part is one HPKE context: the encapsulated key, then a message for each chunk of the content. The additional
// data of a message says whether it is the last one, so a part that was cut off does not open.
const (
	chunkSize = 1 << 20
	encSize   = 1568 + 97 // ML-KEM-1024 ciphertext and P-384 point
	tagSize   = 16
)

// The additional data of a message: whether more messages follow, or it is the last.
var (
	more = []byte{0}
	last = []byte{1}
)

// sealInfo binds a part to its backup and its name.
func sealInfo(id, part string) []byte { return []byte(Format + " part\n" + id + "\n" + part) }

// A sealer encrypts what is written to it. Close ends the part.
type sealer struct {
	out io.Writer
	to  *hpke.Sender
	buf []byte
}

func newSealer(out io.Writer, public hpke.PublicKey, id, part string) (*sealer, error) {
	enc, to, err := hpke.NewSender(public, hpke.HKDFSHA512(), hpke.AES256GCM(), sealInfo(id, part))
	if err != nil {
		return nil, err
	}
	_, err = out.Write(enc)
	return &sealer{out, to, make([]byte, 0, chunkSize)}, err
}

func (s *sealer) Write(p []byte) (n int, err error) {
	for len(p) > 0 {
		if len(s.buf) == chunkSize { // only now it is known not to be the last one
			if err := s.flush(more); err != nil {
				return n, err
			}
		}
		took := min(len(p), chunkSize-len(s.buf))
		s.buf = append(s.buf, p[:took]...)
		p = p[took:]
		n += took
	}
	return n, nil
}

func (s *sealer) flush(which []byte) error {
	sealed, err := s.to.Seal(which, s.buf)
	clear(s.buf)
	s.buf = s.buf[:0]
	if err == nil {
		_, err = s.out.Write(sealed)
	}
	return err
}

func (s *sealer) Close() error { return s.flush(last) }

// An opener decrypts a sealed part.
type opener struct {
	in    *bufio.Reader
	from  *hpke.Recipient
	chunk []byte // one message
	plain []byte // of it, not yet read
	ended bool
}

var errUnsealed = errors.New("it cannot be decrypted")

func newOpener(in io.Reader, key hpke.PrivateKey, id, part string) (*opener, error) {
	enc := make([]byte, encSize)
	if _, err := io.ReadFull(in, enc); err != nil {
		return nil, fmt.Errorf("part %s is too short: %w", part, err)
	}
	from, err := hpke.NewRecipient(enc, key, hpke.HKDFSHA512(), hpke.AES256GCM(), sealInfo(id, part))
	if err != nil {
		return nil, fmt.Errorf("part %s: %w", part, errUnsealed)
	}
	return &opener{in: bufio.NewReaderSize(in, 64<<10), from: from, chunk: make([]byte, chunkSize+tagSize)}, nil
}

func (o *opener) Read(p []byte) (int, error) {
	for len(o.plain) == 0 {
		if o.ended {
			return 0, io.EOF
		}
		if err := o.next(); err != nil {
			return 0, err
		}
	}
	n := copy(p, o.plain)
	clear(o.plain[:n])
	o.plain = o.plain[n:]
	return n, nil
}

func (o *opener) next() error {
	n, err := io.ReadFull(o.in, o.chunk)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
		return err
	}

	which := more
	if _, err := o.in.Peek(1); err == io.EOF {
		which = last
		o.ended = true
	} else if err != nil {
		return err
	}

	if o.plain, err = o.from.Open(which, o.chunk[:n]); err != nil {
		return errUnsealed
	}
	return nil
}
