package hsm

import (
	"bytes"
	"io"
	"reflect"
	"testing"
	"testing/iotest"
)

// keeping is a connection that keeps the memory from which it was written.
type keeping struct {
	bytes.Buffer
	given [][]byte
}

func (k *keeping) Write(b []byte) (int, error) {
	k.given = append(k.given, b)
	return k.Buffer.Write(b)
}

// TestFrames sends both kinds of bodies and an error. Nothing of them may stay in the buffers of either side.
func TestFrames(t *testing.T) {
	secret := []byte("a code or a plain text")
	for _, c := range []struct {
		head      head
		sent, got any
	}{
		{head{Op: OpLogin}, &CodeArgs{Serial: "1", Code: secret}, new(CodeArgs)},
		{head{Op: OpDecrypt, Calls: 7}, &BytesReply{bytes.Repeat(secret, 300)}, new(BytesReply)},
		{head{Op: OpSign, Err: &Error{Code: NoKey, Object: "not UTF-8: \xff"}}, nil, nil},
	} {
		var conn keeping
		var f frame
		if err := f.write(&conn, c.head, c.sent); err != nil {
			t.Fatal(err)
		}

		for _, r := range []io.Reader{bytes.NewReader(conn.Bytes()), iotest.OneByteReader(bytes.NewReader(conn.Bytes()))} {
			err := f.read(r)
			if err == nil && c.got != nil {
				err = f.body(c.got)
			}
			if err != nil || !reflect.DeepEqual(f.head, c.head) || !reflect.DeepEqual(c.got, c.sent) {
				t.Fatalf("%s: %+v with %+v, %v", c.head.Op, f.head, c.got, err)
			}

			buffers := append(conn.given, f.content.Bytes(), f.room[:])
			f.wipe()
			for _, b := range buffers {
				if bytes.Contains(b, secret) {
					t.Errorf("%s: a buffer was not wiped", c.head.Op)
				}
			}
		}
	}
}

func TestFrameOfWrongSize(t *testing.T) {
	for _, message := range []string{"\xff\xff\xff\xff", "\x00\x00\x00\x01more", "\x00\x00\x00\x09less"} {
		if err := new(frame).read(bytes.NewReader([]byte(message))); err == nil {
			t.Errorf("%q was accepted", message)
		}
	}
}
