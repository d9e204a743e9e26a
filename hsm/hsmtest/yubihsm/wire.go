package yubihsm

import (
	"encoding/binary"
	"strings"
)

var be = binary.BigEndian

// A Command is the first byte of a message.
type Command byte

// The commands. Tests can wait for those that change the device or export a key.
const (
	echo           Command = 0x01
	createSession  Command = 0x03
	authenticate   Command = 0x04
	sessionMessage Command = 0x05
	deviceInfo     Command = 0x06
	closeSession   Command = 0x40
	getOpaque      Command = 0x43
	signPKCS1      Command = 0x47
	listObjects    Command = 0x48
	decryptPKCS1   Command = 0x49
	objectInfo     Command = 0x4e
	getRandom      Command = 0x51
	signHMAC       Command = 0x53
	getPublicKey   Command = 0x54
	signPSS        Command = 0x55
	signECDSA      Command = 0x56
	deriveECDH     Command = 0x57
	decryptOAEP    Command = 0x59
	signEdDSA      Command = 0x6a
	decryptECB     Command = 0x6f
	encryptECB     Command = 0x70
	decryptCBC     Command = 0x71
	encryptCBC     Command = 0x72
	failed         Command = 0x7f
	response       Command = 0x80 // added to the command

	PutOpaque          Command = 0x42 // a certificate, or names that do not fit into an object
	PutAuthKey         Command = 0x44
	PutPrivateKey      Command = 0x45
	GeneratePrivateKey Command = 0x46
	PutWrapKey         Command = 0x4c
	PutHMACKey         Command = 0x52
	DeleteObject       Command = 0x58
	GenerateHMACKey    Command = 0x5a
	GenerateWrapKey    Command = 0x5b
	PutAESKey          Command = 0x6d
	GenerateAESKey     Command = 0x6e
	PutPublicWrapKey   Command = 0x73 // this and the higher numbers need firmware 2.4
	ExportObject       Command = 0x4a
	ImportObject       Command = 0x4b
	ExportKey          Command = 0x74
	ImportKey          Command = 0x75
)

// Writes reports whether the command creates or deletes an object.
func (c Command) Writes() bool {
	_, creates := creators[c]
	return creates || c == ImportKey || c == ImportObject || c == DeleteObject
}

// A refusal is an error code of the device. A command ends by panicking with it, and try recovers.
type refusal byte

const (
	badCommand refusal = 1
	badData    refusal = 2
	badSession refusal = 3
	badLogin   refusal = 4
	noSessions refusal = 5
	full       refusal = 7
	badLength  refusal = 8
	forbidden  refusal = 9
	notFound   refusal = 11
	exists     refusal = 17
)

func require(ok bool, otherwise refusal) {
	if !ok {
		panic(otherwise)
	}
}

func must[T any](v T, err error) T {
	require(err == nil, badData)
	return v
}

func try(f func()) (code refusal) {
	defer func() {
		r := recover()
		if code, _ = r.(refusal); r != nil && code == 0 {
			panic(r)
		}
	}()
	f()
	return 0
}

func frame(c Command, body []byte) []byte {
	return append(be.AppendUint16([]byte{byte(c)}, uint16(len(body))), body...)
}

// answer runs the command in a frame, and returns the frame with its result or refusal.
func answer(message input, run func(Command, *input) []byte) (reply []byte) {
	if code := try(func() {
		c := Command(message.byte())
		body := input(message.take(int(message.uint16())))
		reply = frame(c|response, run(c, &body))
	}); code != 0 {
		return frame(failed, []byte{byte(code)})
	}
	return reply
}

// input is the unread part of a message.
type input []byte

func (in *input) take(n int) (b []byte) {
	require(0 <= n && n <= len(*in), badLength)
	b = (*in)[:n]
	*in = (*in)[n:]
	return b
}

func (in *input) allBut(n int) []byte      { return in.take(len(*in) - n) }
func (in *input) byte() byte               { return in.take(1)[0] }
func (in *input) uint16() uint16           { return be.Uint16(in.take(2)) }
func (in *input) typ() Type                { return Type(in.byte()) }
func (in *input) algorithm() Algorithm     { return Algorithm(in.byte()) }
func (in *input) capabilities() Capability { return Capability(be.Uint64(in.take(8))) }
func (in *input) label() string            { return strings.TrimRight(string(in.take(labelSize)), "\x00") }

// object reads the description of a new object.
func (in *input) object(t Type) *Object {
	return &Object{Type: t, ID: in.uint16(), Label: in.label(), Domains: in.uint16(), Can: in.capabilities(), Algorithm: in.algorithm()}
}
