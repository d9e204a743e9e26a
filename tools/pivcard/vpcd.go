package pivcard

import (
	"encoding/binary"
	"io"
	"net"

	"golang.org/x/sys/unix"
)

// A Chip is what a reader needs of an emulated card. See the methods of [Card].
type Chip interface {
	ATR() []byte
	Transmit(command []byte) ([]byte, Action)
	Reset()
}

// An insertion is a card's connection to vpcd. Each message has a two-byte length prefix. A one-byte message asks for the ATR,
// or switches the power.
type insertion struct {
	conn *net.TCPConn
	done chan struct{}
}

const askATR = 4

func insert(c Chip, conn *net.TCPConn) *insertion {
	in := &insertion{conn, make(chan struct{})}
	conn.SetLinger(0) // vpcd mistakes an orderly close for an empty response
	go func() {
		defer close(in.done)
		defer conn.Close()
		defer c.Reset()
		for in.serve(c) {
		}
	}()
	return in
}

func (in *insertion) pull() {
	in.conn.Close()
	<-in.done
}

// serve handles one message, and reports whether the card is still in the reader.
func (in *insertion) serve(c Chip) bool {
	message, err := in.read()
	if err != nil {
		return false
	}

	answer := c.ATR()
	var action Action
	switch {
	case len(message) != 1:
		answer, action = c.Transmit(message)
	case message[0] != askATR:
		c.Reset()
		return true
	}

	if action == Hang {
		io.Copy(io.Discard, in.conn)
	}
	if action != 0 {
		return false
	}
	_, err = in.conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...))
	return err == nil
}

func (in *insertion) read() ([]byte, error) {
	size := make([]byte, 2)
	if _, err := io.ReadFull(in.conn, size); err != nil {
		return nil, err
	}
	// vpcd sends the rest only once the length is acknowledged, which would otherwise take 40 ms.
	if raw, err := in.conn.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1) })
	}
	message := make([]byte, number(size))
	_, err := io.ReadFull(in.conn, message)
	return message, err
}
