package argonproof

import (
	"encoding/binary"
	"math/bits"
	"slices"
)

// This file fills the memory of argon2id, as sections 3.2 to 3.6 of RFC 9106 describe it.

const (
	blockWords    = Size / 8
	slicesPerPass = 4
)

type block [blockWords]uint64

// A memory has one lane of blocks for each thread. Each lane has one segment for each slice.
type memory struct {
	blocks                  []block
	passes                  uint32
	lanes, columns, segment uint32
}

// A position names a segment in one pass.
type position struct{ pass, slice, lane uint32 }

func newMemory(p Params) *memory {
	m := &memory{passes: p.Passes, lanes: uint32(p.Threads)}
	m.segment = max(p.Memory/(slicesPerPass*m.lanes), 2)
	m.columns = slicesPerPass * m.segment
	m.blocks = make([]block, m.lanes*m.columns)
	return m
}

func (m *memory) at(lane, column uint32) *block { return &m.blocks[lane*m.columns+column%m.columns] }

// start computes the first two blocks of each lane.
func (m *memory) start(initial []byte) {
	for lane := range m.lanes {
		for column := range uint32(2) {
			input := binary.LittleEndian.AppendUint32(slices.Clip(initial), column)
			data := longHash(Size, binary.LittleEndian.AppendUint32(input, lane))
			for i := range blockWords {
				m.at(lane, column)[i] = binary.LittleEndian.Uint64(data[8*i:])
			}
		}
	}
}

func (m *memory) fill() {
	for pass := range m.passes {
		for slice := range uint32(slicesPerPass) {
			for lane := range m.lanes {
				m.fillSegment(position{pass, slice, lane})
			}
		}
	}
}

func (m *memory) fillSegment(p position) {
	var first uint32
	if p.pass == 0 && p.slice == 0 {
		first = 2 // see start
	}

	var addresses block
	for i := first; i < m.segment; i++ {
		column := p.slice*m.segment + i
		previous := m.at(p.lane, column+m.columns-1)

		random := previous[0]
		if p.pass == 0 && p.slice < slicesPerPass/2 { // these references must not depend on the password
			if i == first || i%blockWords == 0 {
				addresses = m.addresses(p, i/blockWords+1)
			}
			random = addresses[i%blockWords]
		}

		m.at(p.lane, column).mixIn(previous, m.reference(p, i, random))
	}
}

// addresses returns the nth block of pseudo-random numbers for a segment (section 3.4.1.2).
func (m *memory) addresses(p position, n uint32) block {
	const argon2id = 2
	input := block{uint64(p.pass), uint64(p.lane), uint64(p.slice), uint64(len(m.blocks)), uint64(m.passes), argon2id, uint64(n)}

	var zero, once, twice block
	once.mixIn(&zero, &input)
	twice.mixIn(&zero, &once)
	return twice
}

// reference chooses the earlier block that goes into block i of a segment (section 3.4.2).
func (m *memory) reference(p position, i uint32, random uint64) *block {
	lane := uint32(random>>32) % m.lanes
	if p.pass == 0 && p.slice == 0 {
		lane = p.lane
	}

	var oldest uint32
	candidates := p.slice * m.segment
	if p.pass > 0 {
		oldest = (p.slice + 1) * m.segment
		candidates = m.columns - m.segment
	}
	if lane == p.lane {
		candidates += i
	}
	if lane == p.lane || i == 0 {
		candidates--
	}

	low := uint64(uint32(random))
	back := uint32((uint64(candidates) * ((low * low) >> 32)) >> 32)
	return m.at(lane, oldest+candidates-1-back)
}

// finalBlock is the XOR of the last blocks of all lanes.
func (m *memory) finalBlock() []byte {
	final := make([]byte, 0, Size)
	for i := range blockWords {
		var word uint64
		for lane := range m.lanes {
			word ^= m.at(lane, m.columns-1)[i]
		}
		final = binary.LittleEndian.AppendUint64(final, word)
	}
	return final
}

// mixIn XORs the compression function G of x and y into b (section 3.5).
func (b *block) mixIn(x, y *block) {
	var z block
	for i := range z {
		z[i] = x[i] ^ y[i]
		b[i] ^= z[i]
	}

	for row := range 8 {
		z.permute(16*row, 2)
	}
	for column := range 8 {
		z.permute(2*column, 16)
	}

	for i := range z {
		b[i] ^= z[i]
	}
}

// permute applies the permutation P to eight pairs of words, which begin at first and are step words apart (section 3.6).
func (b *block) permute(first, step int) {
	var v [16]uint64
	for i := range 8 {
		v[2*i] = b[first+i*step]
		v[2*i+1] = b[first+i*step+1]
	}

	v[0], v[4], v[8], v[12] = quarterRound(v[0], v[4], v[8], v[12])
	v[1], v[5], v[9], v[13] = quarterRound(v[1], v[5], v[9], v[13])
	v[2], v[6], v[10], v[14] = quarterRound(v[2], v[6], v[10], v[14])
	v[3], v[7], v[11], v[15] = quarterRound(v[3], v[7], v[11], v[15])

	v[0], v[5], v[10], v[15] = quarterRound(v[0], v[5], v[10], v[15])
	v[1], v[6], v[11], v[12] = quarterRound(v[1], v[6], v[11], v[12])
	v[2], v[7], v[8], v[13] = quarterRound(v[2], v[7], v[8], v[13])
	v[3], v[4], v[9], v[14] = quarterRound(v[3], v[4], v[9], v[14])

	for i := range 8 {
		b[first+i*step] = v[2*i]
		b[first+i*step+1] = v[2*i+1]
	}
}

// quarterRound is GB of section 3.6.
func quarterRound(a, b, c, d uint64) (uint64, uint64, uint64, uint64) {
	a = add(a, b)
	d = bits.RotateLeft64(d^a, -32)
	c = add(c, d)
	b = bits.RotateLeft64(b^c, -24)

	a = add(a, b)
	d = bits.RotateLeft64(d^a, -16)
	c = add(c, d)
	b = bits.RotateLeft64(b^c, -63)
	return a, b, c, d
}

func add(x, y uint64) uint64 { return x + y + 2*uint64(uint32(x))*uint64(uint32(y)) }
