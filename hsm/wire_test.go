package hsm

import (
	"bytes"
	"reflect"
	"sync"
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
	code := CodeArgs{Serial: "1", Code: secret}
	plain := BytesReply{bytes.Repeat(secret, 300)}
	failure := &Error{Code: NoKey, Object: "not UTF-8: \xff"}

	var conn keeping
	var mu sync.Mutex
	for _, err := range []error{writeFrame(&conn, &mu, head{Call: 1, Op: OpLogin}, code), writeFrame(&conn, &mu, head{Call: 2, Op: OpDecrypt}, plain),
		writeFrame(&conn, &mu, head{Call: 3, Op: OpSign, Err: failure}, nil)} {
		if err != nil {
			t.Fatal(err)
		}
	}

	for _, frames := range []*frameReader{{from: bytes.NewReader(conn.Bytes())}, {from: iotest.OneByteReader(bytes.NewReader(conn.Bytes()))}} {
		var gotCode CodeArgs
		var gotPlain BytesReply
		for i, body := range []any{&gotCode, &gotPlain, nil} {
			f, err := frames.next()
			if err == nil && body != nil {
				err = f.body(body)
			}
			if err != nil || f.Call != uint64(i+1) || (body == nil && !reflect.DeepEqual(f.Err, failure)) {
				t.Fatalf("frame %d: %+v, %v", i+1, f, err)
			}
			f.wipe()
		}

		if !reflect.DeepEqual(gotCode, code) || !reflect.DeepEqual(gotPlain, plain) {
			t.Errorf("%+v, %q", gotCode, gotPlain.Bytes)
		}

		for _, b := range append(conn.given, frames.buffer[:]) {
			if bytes.Contains(b, secret) {
				t.Error("a buffer was not wiped")
			}
		}
	}
}
