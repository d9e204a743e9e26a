package hsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A call into a module is fatal if the child ends in it: the module crashes or exits, or a proxy reports that its server is gone.
// As its last act, the child writes that call to a file in memory (worker/p11/fatal.c).

// Functions are the names of the functions of PKCS#11 2.40, in the order of CK_FUNCTION_LIST.
var Functions = strings.Fields(`C_Initialize C_Finalize C_GetInfo C_GetFunctionList C_GetSlotList C_GetSlotInfo C_GetTokenInfo
	C_GetMechanismList C_GetMechanismInfo C_InitToken C_InitPIN C_SetPIN C_OpenSession C_CloseSession C_CloseAllSessions C_GetSessionInfo
	C_GetOperationState C_SetOperationState C_Login C_Logout C_CreateObject C_CopyObject C_DestroyObject C_GetObjectSize C_GetAttributeValue
	C_SetAttributeValue C_FindObjectsInit C_FindObjects C_FindObjectsFinal C_EncryptInit C_Encrypt C_EncryptUpdate C_EncryptFinal
	C_DecryptInit C_Decrypt C_DecryptUpdate C_DecryptFinal C_DigestInit C_Digest C_DigestUpdate C_DigestKey C_DigestFinal C_SignInit C_Sign
	C_SignUpdate C_SignFinal C_SignRecoverInit C_SignRecover C_VerifyInit C_Verify C_VerifyUpdate C_VerifyFinal C_VerifyRecoverInit
	C_VerifyRecover C_DigestEncryptUpdate C_DecryptDigestUpdate C_SignEncryptUpdate C_DecryptVerifyUpdate C_GenerateKey C_GenerateKeyPair
	C_WrapKey C_UnwrapKey C_DeriveKey C_SeedRandom C_GenerateRandom C_GetFunctionStatus C_CancelFunction C_WaitForSlotEvent`)

// A FatalCall is the call in which a child has ended.
type FatalCall struct {
	Function string
	Lost     bool   // the module is a proxy whose server is gone
	Step     string // of the test or probe that has made it; empty for other work
}

func (c FatalCall) String() string {
	if c.Lost {
		return "the module lost its connection in " + c.Function
	}
	return "the module crashed in " + c.Function
}

// fatalRecord is a FatalCall as the child writes it.
type fatalRecord struct {
	Function, Lost uint32
	Step           [248]byte // ends with a zero
}

func newFatalFile() (*os.File, error) {
	fd, err := unix.MemfdCreate("fatal-call", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("a file in memory for the HSM worker: %w", err)
	}
	return os.NewFile(uintptr(fd), "fatal-call"), nil
}

// readFatalCall returns the call that a child has written to f, or zero if it has ended in another way.
func readFatalCall(f io.Reader) FatalCall {
	var r fatalRecord
	if err := binary.Read(f, binary.NativeEndian, &r); err != nil || int(r.Function) >= len(Functions) {
		return FatalCall{}
	}

	step, _, _ := bytes.Cut(r.Step[:], []byte{0})
	return FatalCall{Function: Functions[r.Function], Lost: r.Lost != 0, Step: string(step)}
}

// nameFatalCall returns the error of a call during which the child has ended, with the cause if the child has left one.
func (p *process) nameFatalCall(op string, err error) error {
	fatal := p.fatalCall()
	if fatal.Function == "" {
		return err
	}
	return &Error{Code: Down, Object: op, Detail: fatal.String() + "; what was asked for may or may not have been done", fatal: fatal}
}

// fatalCallOf returns the call in which the child has ended, if err names one.
func fatalCallOf(err error) FatalCall {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.fatal
	}
	return FatalCall{}
}

// deriveIsFatal reports whether children have repeatedly ended in C_DeriveKey. A listing calls that for each key that may only
// derive, such as a node's transport key, so the token could never be listed.
func (m *Module) deriveIsFatal() bool { return m.endsInDerive.Load() > 1 }

// FatalSteps are the calls that have ended children in one test or probe. The next child does not run their steps again.
type FatalSteps []FatalCall

// Of returns the fatal call of a step.
func (s FatalSteps) Of(step string) (call FatalCall, found bool) {
	i := slices.IndexFunc(s, func(c FatalCall) bool { return c.Step == step })
	if i < 0 {
		return call, false
	}
	return s[i], true
}

// crashes records how children have ended during one test or probe.
type crashes struct {
	functions []string // in which one has ended, with "" for an end outside the steps
	steps     FatalSteps
}

// retry records an error with the code Down, and reports whether to begin again. One end may be an accident, such as the restart
// of a proxy's server. So a step counts as fatal only if a child has ended in the same function before.
func (c *crashes) retry(err error) bool {
	fatal := fatalCallOf(err)
	if fatal.Step == "" {
		fatal.Function = ""
	}
	if !slices.Contains(c.functions, fatal.Function) {
		c.functions = append(c.functions, fatal.Function)
		return true
	}

	if _, known := c.steps.Of(fatal.Step); known || fatal.Step == "" {
		return false
	}
	c.steps = append(c.steps, fatal)
	return true
}
