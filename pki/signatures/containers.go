package signatures

import (
	"archive/zip"
	"bytes"
	"io"
	"regexp"
	"slices"
)

const zipMagic = "PK\x03\x04"

// Limits on what is unpacked from a JAR.
const (
	maxBlocks    = 16
	maxBlockSize = 1 << 20
)

var blockName = regexp.MustCompile(`(?i)^META-INF/[^/]+\.(RSA|EC|DSA)$`)

// signatureBlocks returns the PKCS #7 signatures of a JAR. It returns none if one cannot be read, so that no search covers only some signers.
func signatureBlocks(file []byte) (blocks [][]byte) {
	archive, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil
	}

	for _, member := range archive.File {
		if !blockName.MatchString(member.Name) {
			continue
		}

		block, err := readBlock(member)
		if err != nil || len(parseSigned(block)) == 0 || len(blocks) == maxBlocks {
			return nil
		}
		blocks = append(blocks, block)
	}
	return blocks
}

func readBlock(member *zip.File) ([]byte, error) {
	in, err := member.Open()
	if err != nil {
		return nil, err
	}
	defer in.Close()

	return io.ReadAll(io.LimitReader(in, maxBlockSize))
}

// containerMagics begin other files that can have a signature inside. They are long enough that a bare signature hardly ever begins so.
var containerMagics = []string{"\x7fELF", "MZ\x90\x00", "%PDF-", "!<arch>", "\xed\xab\xee\xdb"}

func isContainer(file []byte) bool {
	return slices.ContainsFunc(containerMagics, func(magic string) bool { return bytes.HasPrefix(file, []byte(magic)) })
}
