package coverage

import (
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }
