package signatures

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"testing"
)

func zipped(t *testing.T, name string, content []byte) []byte {
	t.Helper()
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	member, err := archive.Create(name)
	if err != nil {
		t.Fatal(err)
	}

	if _, err := member.Write(content); err != nil {
		t.Fatal(err)
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func TestSignedJAR(t *testing.T) {
	signature := bytes.Repeat([]byte{7}, 64)
	found, err := Read(zipped(t, "META-INF/RELEASE.EC", pkcs7(signature)))
	if err != nil || len(found) != 1 || !slices.Contains(found[0].Hashes, fmt.Sprintf("%x", sha256.Sum256(signature))) {
		t.Errorf("the JAR has %v, %v", found, err)
	}
}

func TestSmallContainerIsNoBareSignature(t *testing.T) {
	for name, file := range map[string][]byte{
		"an unsigned JAR": zipped(t, "Main.class", make([]byte, 100)),
		"a damaged JAR":   zipped(t, "META-INF/RELEASE.EC", make([]byte, 100)),
		"a program":       append([]byte("\x7fELF"), make([]byte, 500)...),
	} {
		if found, err := Read(file); !errors.Is(err, ErrUnknown) {
			t.Errorf("%s: %v, %v", name, found, err)
		}
	}
}
