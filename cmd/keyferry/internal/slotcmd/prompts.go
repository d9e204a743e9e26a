package slotcmd

import (
	"context"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/hsm"
)

// storedCodePrompt asks for the code of a new token in stored mode.
func storedCodePrompt(label string) string {
	return "Authentication code that the programs of slot " + label + " use"
}

// promptCurrentCode prompts for the current code of a slot's token.
func promptCurrentCode(ctx context.Context, a *base.App, prompt, label string) ([]byte, error) {
	return promptNamedCode(a, prompt, func() (string, error) {
		list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
		for _, v := range list.Here {
			if v.Label == label {
				return v.Named, nil
			}
		}
		return "", err
	})
}

// promptTokenCode prompts for the code of a token that is in no slot yet. An empty module means the first one.
func promptTokenCode(ctx context.Context, a *base.App, prompt, module string) ([]byte, error) {
	return promptNamedCode(a, prompt, func() (string, error) {
		modules, err := api.ListLocalHSMs.Call(ctx, a.Client(), api.None{})
		for i, m := range modules {
			if maker := hsm.MakerOf(m.Info); maker != nil && (m.Name == module || (module == "" && i == 0)) {
				return maker.Named, nil
			}
		}
		return "", err
	})
}

// promptNamedCode prompts for a code that may begin with a name. On a terminal the name is entered first, with echo. A program writes the
// whole code on one line.
func promptNamedCode(a *base.App, prompt string, named func() (string, error)) ([]byte, error) {
	begins := ""
	if a.IsTerminal() {
		var err error
		if begins, err = named(); err != nil {
			return nil, err
		}
	}

	name, known := hsm.CodeNames[begins]
	if !known {
		code, err := a.Secrets(prompt)
		if err != nil {
			return nil, err
		}
		return code[0], nil
	}

	line, err := a.Ask(name.Label + ": ")
	if err != nil {
		return nil, err
	}
	if _, err := hsm.NamedCode(begins, line, nil); err != nil { // before the user types a password
		return nil, err
	}

	password, err := a.Secrets("Password")
	if err != nil {
		return nil, err
	}
	defer clear(password[0])
	return hsm.NamedCode(begins, line, password[0])
}
