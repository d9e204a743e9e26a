package pivcard

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/internal/tlv"
)

// The instructions of PIV, and from 0xf6 those of Yubico.
const (
	insVerify       = 0x20
	insChange       = 0x24
	insUnblock      = 0x2c
	insGenerate     = 0x47
	insAuthenticate = 0x87
	insSelect       = 0xa4
	insGetResponse  = 0xc0
	insGetData      = 0xcb
	insPutData      = 0xdb
	insMoveKey      = 0xf6
	insMetadata     = 0xf7
	insSerial       = 0xf8
	insAttest       = 0xf9
	insVersion      = 0xfd
	insImport       = 0xfe
	insManagement   = 0xff
)

// Tags of data objects.
const (
	discoveryObject = 0x7e
	holderObject    = 0x5fc102
	attesterObject  = 0x5fff01
)

// personalObjects can be read only after the PIN: fingerprints, face, printed information and iris.
var personalObjects = []int{0x5fc103, 0x5fc108, 0x5fc109, 0x5fc121}

const maxObject = 3072

var (
	yubiKeyATR    = unhex("3bfd1300008131fe158073c021c057597562694b657940")
	otherATR      = unhex("3b024b46")
	pivAID        = unhex("a000000308000010000100")
	managementAID = unhex("a000000527471117") // which ykcs11 selects to end a login
)

// Transmit processes one command. The response is valid only if there is no action.
func (c *Card) Transmit(command []byte) ([]byte, Action) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a, valid := parseAPDU(command)
	if !valid {
		return response(nil, wrongLength), 0
	}

	if a.class == padClass {
		if a, valid = c.fromPad(a); !valid {
			return response(nil, padTimeout), 0
		}
	}

	if a.class&chained != 0 {
		c.received = append(c.received, a.data...)
		return response(nil, ok), 0
	}

	a.data = append(c.received, a.data...)
	c.received = nil
	action := c.countCommand(a)
	if action == PullBefore || action == Hang {
		return nil, action
	}

	data := c.unsent
	s := ok
	if a.instruction != insGetResponse {
		data, s = c.execute(a)
		c.justVerified = s == ok && a.kind() == VerifyPIN
	}

	n := min(len(data), a.expected)
	if c.unsent = data[n:]; len(c.unsent) > 0 {
		s = moreData | status(min(len(c.unsent), 256)%256)
	}
	return response(data[:n], s), action
}

// ATR returns the answer to reset.
func (c *Card) ATR() []byte {
	if c.other {
		return otherATR
	}
	return yubiKeyATR
}

// Reset simulates a loss of power.
func (c *Card) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session = session{}
}

func (c *Card) execute(a apdu) ([]byte, status) {
	switch {
	case c.other:
		return nil, notFound
	case a.instruction == insSelect:
		return c.selectApplication(a)
	case c.elsewhere:
		return nil, notSupported
	case !c.manager && slices.Contains([]byte{insPutData, insGenerate, insImport, insMoveKey, insManagement}, a.instruction):
		return nil, notAllowed
	}

	switch a.instruction {
	case insVersion:
		return c.firmware[:], ok
	case insSerial:
		return c.serial, ok
	case insVerify:
		return nil, c.verify(a)
	case insChange, insUnblock:
		return nil, c.changeByRules(a)
	case insManagement:
		return nil, c.setManagementKey(a)
	case insGetData:
		return c.getData(a)
	case insPutData:
		return nil, c.putData(a)
	case insAuthenticate:
		if a.p2 == managementReference {
			return c.authenticateManager(a)
		}
		return c.useWithTouch(a)
	case insGenerate:
		return c.generate(a)
	case insImport:
		return nil, c.importKey(a)
	case insMoveKey:
		return nil, c.deleteKey(a)
	case insMetadata:
		return c.metadata(a)
	case insAttest:
		return c.attest(a)
	}

	return nil, notSupported
}

// selectApplication keeps the login unless another application is selected, as the standard demands.
func (c *Card) selectApplication(a apdu) ([]byte, status) {
	const providerID = 5 // bytes at the beginning of an AID
	switch {
	case len(a.data) >= providerID && bytes.HasPrefix(pivAID, a.data):
		c.elsewhere = false
		return tlv.Encode(0x61, tlv.Encode(0x4f, pivAID[providerID:]), tlv.Encode(0x79, tlv.Encode(0x4f, pivAID[:providerID]))), ok
	case bytes.Equal(a.data, managementAID):
		c.session = session{elsewhere: true}
		return nil, ok
	}
	return nil, notFound
}

func (c *Card) getData(a apdu) ([]byte, status) {
	tag := number(fields(a.data)[0x5c])
	switch {
	case slices.Contains(personalObjects, tag) && !c.verified:
		return nil, notAllowed
	case c.objects[tag] == nil:
		return nil, notFound
	}
	return c.objects[tag], ok
}

// putData deletes an object that is given no content.
func (c *Card) putData(a apdu) status {
	f := fields(a.data)
	tag := number(f[0x5c])
	content := f[0x53]
	switch {
	case tag>>16 != 0x5f || content == nil:
		return wrongData
	case len(a.data) > maxObject:
		return wrongLength
	case len(content) == 0:
		delete(c.objects, tag)
	default:
		c.objects[tag] = tlv.Encode(0x53, content)
	}

	return ok
}
