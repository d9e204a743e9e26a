package demo

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestContainerOpensOnlyWebConf starts no daemon. The tests of the release run the demo's image.
func TestContainerOpensOnlyWebConf(t *testing.T) {
	hsmtest.SoftHSMLibrary(t)
	dir := t.TempDir()
	for _, container := range []bool{true, false} { // the same directory does not remember it
		c, err := NewCluster(Options{Dir: dir, PortBase: 9000, Container: container})
		if err != nil {
			t.Fatal(err)
		}

		for i, n := range c.Nodes {
			address := fmt.Sprint("127.0.0.1:", 9000+i)
			listen := address
			if container {
				listen = strings.TrimPrefix(address, "127.0.0.1")
			}
			if web := n.Config.WebConf; web.Listen != listen || web.URL != "https://"+address || !strings.HasPrefix(n.Config.Peer.Listen, "127.0.0.1:") {
				t.Errorf("container %t: %s has %+v and %+v", container, n.Name, web, n.Config.Peer)
			}
		}
	}
}
