package guiderun

import (
	"encoding/binary"
	"io"
	"net"
	"strings"

	"github.com/keyferry/keyferry/tools/hsmcard"
)

const (
	vpcdPort = 35963
	askATR   = 4 // the other messages of one byte switch the card's power
)

// A usbPort is the only reader of a machine's pcscd. A card in the test connects to its driver, vpcd.
type usbPort struct {
	m    *Machine
	card net.Conn
}

// startUSBPort starts a pcscd that sees no real reader.
func startUSBPort(m *Machine) *usbPort {
	m.Write("/root/readers/vpcd", "FRIENDLYNAME \"Nitrokey HSM\"\nDEVICENAME /dev/null:35963\nLIBPATH /usr/lib/pcsc/drivers/serial/libifdvpcd.so")
	m.Must(`test ! -d /dev/bus/usb || mount -t tmpfs tmpfs /dev/bus/usb
		setsid -f pcscd --foreground --config /root/readers $(pcscd --help | grep -o -e --disable-polkit | head -n 1) &>/var/log/pcscd.log`)
	m.Await("opensc-tool --list-readers", "Nitrokey")
	return &usbPort{m: m}
}

func (p *usbPort) plug(card *hsmcard.Card) {
	conn := p.m.Dial(vpcdPort)
	p.card = conn
	go answerAsCard(conn, card)
	p.m.Await("opensc-tool --list-readers", `(?m)^0 +Yes`)
}

func (p *usbPort) unplug() {
	if p.card == nil {
		return
	}

	p.card.(*net.TCPConn).SetLinger(0) // vpcd mistakes an orderly close for an empty response
	p.card.Close()
	p.card = nil
	p.m.Await("opensc-tool --list-readers", `(?m)^0 +No`)
}

func answerAsCard(conn net.Conn, card *hsmcard.Card) {
	for {
		var length uint16
		if binary.Read(conn, binary.BigEndian, &length) != nil {
			return
		}
		message := make([]byte, length)
		if _, err := io.ReadFull(conn, message); err != nil {
			return
		}

		answer := card.ATR()
		if len(message) != 1 {
			answer, _ = card.Transmit(message)
		} else if message[0] != askATR {
			card.Reset()
			continue
		}
		conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
	}
}

// nitrokeys are the devices of the guide, and the ports of its machines.
type nitrokeys struct {
	first, second *hsmcard.Card
	desk, node2   *usbPort
}

func (n *nitrokeys) plugFirst(w *World) {
	n.first = hsmcard.NewCard()
	w.Means("DENK0200570", n.first.Serial)
	n.desk = startUSBPort(w.On("desk"))
	n.desk.plug(n.first)
}

// loadShares sends the card on the desk two shares, as sc-hsm-tool does once it has decrypted them.
func loadShares(w *World) {
	const importShare = "opensc-tool --send-apdu 8052000020"
	w.On("desk").Must(importShare + strings.Repeat("a1", 32) + "00; " + importShare + strings.Repeat("b2", 32) + "00")
}

// another loads the shares into a new device, which has the example as its serial number in the page.
func (n *nitrokeys) another(w *World, example string) *hsmcard.Card {
	card := hsmcard.NewCard()
	w.Means(example, card.Serial)
	n.desk.unplug()
	n.desk.plug(card)
	w.On("desk").Type("sc-hsm-tool --initialize --dkek-shares 2")
	loadShares(w)
	return card
}

func (n *nitrokeys) moveToNodes(w *World) {
	n.second = n.another(w, "DENK0200571")
	startUSBPort(w.On("node1")).plug(n.first)
	n.node2 = startUSBPort(w.On("node2"))
	n.desk.unplug()
	n.node2.plug(n.second)

	appendSettings(w.On("node1"), w.Block("opensc-pkcs11.so"))
	appendSettings(w.On("node2"), w.Block("opensc-pkcs11.so"))
}

func (n *nitrokeys) replaceSecond(w *World) {
	card := n.another(w, "DENK0200572")
	n.desk.unplug()
	n.node2.unplug()
	n.node2.plug(card)
	w.On("node2").Await("keyferry hsm list --refresh", card.Serial)
}

func init() {
	const slowShares = "the password of a share takes half a minute each time; TestSmartCardHSMTools runs these commands"

	var devices nitrokeys
	answers := []Answer{
		{Prompt: "SO-PIN", Text: officerPIN},
		{Prompt: "User-PIN|[Aa]uthentication code", Text: hsmcard.PIN},
	}

	scenarios["small-hsms"] = Scenario{Start: pairOfNodes, Answers: answers, Steps: []Step{
		{Block: "yubihsm-setup ejbca", Skip: noYubiHSM},
		{Block: "yubihsm-setup restore", Skip: noYubiHSM},
		{Block: "--module yubihsm", Skip: noYubiHSM},
		{Block: "--create-dkek-share", Skip: slowShares},
		{Block: "--initialize", On: "desk", Before: devices.plugFirst},
		{Block: "--import-dkek-share", Skip: slowShares},
		{Block: "sc-hsm-tool", On: "desk", Before: loadShares},
		{Block: "systemctl restart", Also: []string{"node2"}, Before: devices.moveToNodes},
		{Block: "hsm list", Until: "(?s)DENK0200570.*DENK0200571", Before: func(w *World) { awaitNodes(w, "node1", "node2") }},
		{Block: "--module opensc", After: func(w *World) {
			const create = "keyferry slots create ca --module opensc --mode stored --open-alone --sync automatic --send-keys --serial "
			w.On("node2").Type(create + devices.second.Serial)
			w.On("node1").Await("keyferry slots wrapping-key ca", `sc-hsm:\w+`)
		}},
		{Block: "slots wrapping-key"},
		{Block: "--holders"},
		{Block: "slots wrapping-key", Until: "(?s)has it.*has it"},
		{Block: "keys create"},
		{Block: "keys list", Until: "present +present"},
		{Block: "backup drill"},
		{Block: "slots remove", Before: devices.replaceSecond},
		{Block: "slots create"},
	}}
}
