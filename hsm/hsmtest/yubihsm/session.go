package yubihsm

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"slices"
	"time"
)

const macSize = 8

// A session is a secure channel by GlobalPlatform's SCP03.
type session struct {
	*Device
	user               Object // the authentication key
	enc, mac, replyMAC []byte // keys
	chain              []byte // the MAC of the last message
	proof              []byte // the cryptogram with which the host must authenticate
	counter            uint64 // of the messages; 0 until the host has authenticated
	used               time.Time
}

func (s *session) expired() bool { return s == nil || time.Since(s.used) > 30*time.Second }

func (d *Device) createSession(in *input) []byte {
	user := d.find(AuthKey, in.uint16())
	id := slices.IndexFunc(d.sessions[:], (*session).expired)
	require(user != nil, notFound)
	require(id >= 0, noSessions)
	theirs := in.take(8)
	ours := random(8)
	derive := func(key []byte, purpose, size byte) []byte {
		return cmac(key, make([]byte, 11), []byte{purpose, 0, 0, 8 * size, 1}, theirs, ours)[:size]
	}

	const deviceProof, hostProof, encKey, macKey, replyKey = 0, 1, 4, 6, 7
	s := &session{Device: d, user: *user, chain: make([]byte, 16), used: time.Now(),
		enc: derive(user.Value[:16], encKey, 16), mac: derive(user.Value[16:], macKey, 16), replyMAC: derive(user.Value[16:], replyKey, 16)}
	d.sessions[id], s.proof = s, derive(s.mac, hostProof, 8)
	return slices.Concat([]byte{byte(id)}, ours, derive(s.mac, deviceProof, 8))
}

// receive checks a message of a session, and answers it.
func (d *Device) receive(c Command, in *input) []byte {
	whole := frame(c, *in)
	id := in.byte()
	body := in.allBut(macSize)
	require(int(id) < len(d.sessions) && !d.sessions[id].expired(), badSession)
	s := d.sessions[id]
	chain := cmac(s.mac, s.chain, whole[:len(whole)-macSize])
	// The MAC must be right, and authenticate must be the first message of a session and no other.
	genuine := bytes.Equal(*in, chain[:macSize]) && (c == authenticate) == (s.counter == 0)
	if c == authenticate && !(genuine && bytes.Equal(body, s.proof)) {
		d.sessions[id] = nil
		genuine = false
	}

	require(genuine, badLogin)
	defer func() {
		s.chain = chain
		s.counter++
		s.used = time.Now()
	}()

	if c == authenticate {
		return nil
	}

	require(len(body)%aes.BlockSize == 0, badLength)
	block := must(aes.NewCipher(s.enc))
	iv := be.AppendUint64(make([]byte, 8), s.counter)
	block.Encrypt(iv, iv)
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(body, body)
	reply := pad(answer(body, s.run))
	if Command(reply[0]) != failed {
		d.last = Command(body[0])
	}

	cipher.NewCBCEncrypter(block, iv).CryptBlocks(reply, reply)
	whole = frame(c|response, slices.Concat([]byte{id}, reply, make([]byte, macSize)))
	return slices.Concat([]byte{id}, reply, cmac(s.replyMAC, chain, whole[:len(whole)-macSize])[:macSize])
}

func pad(b []byte) []byte { return slices.Concat(b, []byte{0x80}, make([]byte, 15-len(b)%16)) }

// cmac is RFC 4493, for a message that is not empty.
func cmac(key []byte, parts ...[]byte) []byte {
	block := must(aes.NewCipher(key))
	m := slices.Concat(parts...)
	k := make([]byte, 16)
	sum := make([]byte, 16)

	double := func() {
		high := be.Uint64(k)
		low := be.Uint64(k[8:])
		k = be.AppendUint64(be.AppendUint64(nil, high<<1|low>>63), low<<1^high>>63*0x87)
	}

	block.Encrypt(k, k)
	double()
	if len(m)%16 != 0 {
		m = pad(m)
		double()
	}

	subtle.XORBytes(m[len(m)-16:], m[len(m)-16:], k)
	for b := range slices.Chunk(m, 16) {
		subtle.XORBytes(sum, sum, b)
		block.Encrypt(sum, sum)
	}
	return sum
}
