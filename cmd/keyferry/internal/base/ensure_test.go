package base

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/keyferry/keyferry/api"
	"github.com/spf13/cobra"
)

func TestEnsure(t *testing.T) {
	equal := &Existing{What: "the key"}
	arriving := &Existing{What: "the key", Arriving: true}
	other := &Existing{What: "the key"}
	Compare(other, "--type", "rsa-2048", "ec-p256")
	CompareSets(other, "--role", []string{"b", "a"}, []string{"a", "b", "a"})
	CompareGiven(other, "--id", "01", "")

	conflict := &api.Error{Code: api.Conflict, Message: "the name is taken"}
	busy := &api.Error{Code: api.Changed, Message: "another node is at it"}
	denied := &api.Error{Code: api.Denied, Message: "denied"}
	for _, c := range []struct {
		name    string
		finds   []*Existing // by call; the last one repeats
		creates []error     // one for each call that is expected
		says    string
	}{
		{"new", []*Existing{nil}, []error{nil}, "Changed:"},
		{"equal", []*Existing{equal}, nil, "Unchanged: the key exists already."},
		{"different", []*Existing{other}, nil, `but --type is "rsa-2048" instead of "ec-p256"` + "\n"},
		{"on its way", []*Existing{arriving, arriving, other}, nil, "but --type"},
		{"never arrives", []*Existing{arriving}, nil, "Unchanged:"},
		{"another node was faster", []*Existing{nil, nil, equal}, []error{conflict}, "Unchanged:"},
		{"with other settings", []*Existing{nil, other}, []error{conflict}, "but --type"},
		{"another node is at it", []*Existing{nil, nil, equal}, []error{busy, busy}, "Unchanged:"},
		{"another node has given up", []*Existing{nil}, []error{busy, nil}, "Changed:"},
		{"another conflict", []*Existing{nil}, []error{conflict}, "the name is taken"},
		{"refused", []*Existing{nil, equal}, []error{denied}, "denied"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var said strings.Builder
			a := New(strings.NewReader("a code\n"), &said, &said, "")
			cmd := AddIfNotExistsFlag(&cobra.Command{})
			cmd.SetContext(t.Context())
			if err := cmd.Flags().Set(IfNotExistsFlag, "true"); err != nil {
				t.Fatal(err)
			}

			finds := 0
			creates := 0
			err := a.Ensure(cmd, func() (*Existing, error) {
				finds++
				return c.finds[min(finds, len(c.finds))-1], nil
			}, func() error {
				creates++
				if _, err := a.Secrets("Code"); err != nil || creates > len(c.creates) {
					return errors.Join(err, errors.New("this attempt is not expected"))
				}
				return c.creates[creates-1]
			})
			if err != nil {
				said.WriteString(err.Error() + "\n")
			}

			result, _ := a.Result.(Ensured)
			if !strings.Contains(said.String(), c.says) || creates != len(c.creates) || result.Changed != (c.says == "Changed:") {
				t.Errorf("%s: after %d attempts, %+v: %s", c.name, creates, a.Result, &said)
			}
		})
	}
}

func TestFound(t *testing.T) {
	var said strings.Builder
	a := New(nil, nil, &said, "")
	c := AddCheckFlag(&cobra.Command{}, "a key is missing")
	for _, command := range []*cobra.Command{c, {}} {
		if err := a.Found(command, "a key is missing"); ExitStatus(err) != ExitNo || said.Len() > 0 {
			t.Errorf("by default: %v, %q", err, &said)
		}
	}

	if err := c.Flags().Set(checkFlag, "false"); err != nil {
		t.Fatal(err)
	}
	if err := a.Found(c, "%d keys are missing", 2); err != nil || said.String() != "Warning: 2 keys are missing.\n" {
		t.Errorf("with --check=false: %v, %q", err, &said)
	}
}
