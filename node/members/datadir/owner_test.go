package datadir

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

func TestRefuseRoot(t *testing.T) {
	if os.Getuid() != 0 {
		hsmtest.Missing(t, "the right to give files away (root)")
	}

	dir := t.TempDir()
	db := dir + "/node.db"
	step := func(name string, refused bool, changes ...error) {
		t.Helper()
		if err := errors.Join(changes...); err != nil {
			t.Fatal(err)
		}
		if err := RefuseRoot(dir); strings.Contains(fmt.Sprint(err), "runuser -u nobody") != refused {
			t.Errorf("%s: %v", name, err)
		}
	}

	step("root's directory", false)
	step("before the first start of the service", true, os.Chown(dir, testenv.Nobody, testenv.Nobody))
	step("root has always run the daemon", false, os.WriteFile(db, nil, 0o600))
	step("the service has run it", true, os.Chown(db, testenv.Nobody, testenv.Nobody))
}
