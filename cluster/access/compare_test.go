package access

import "testing"

func TestWidened(t *testing.T) {
	alone := func(node string) Grant { return Grant{Way: Unattended, Node: node, Token: node} }
	code := func(token string) Grant { return Grant{Way: Code, Node: "one", Token: token} }
	shared := func(together int, members ...string) Grant {
		return Grant{Way: Custodians, Name: "1", Members: members, Together: together}
	}

	app := func(terms string, nodes ...string) Grant {
		return Grant{Way: App, Name: "ca", Terms: terms, Members: nodes}
	}

	waiting := code("1")
	removed := code("1")
	waiting.Waits = true
	removed.Removed = true
	for name, c := range map[string]struct {
		before []Grant
		after  Grant
		wider  bool
	}{
		"the same code":                       {[]Grant{code("1")}, code("1"), false},
		"the code of another token":           {[]Grant{code("1")}, code("2"), true},
		"a token that waited":                 {[]Grant{waiting}, code("1"), true},
		"a token that waits":                  {nil, waiting, false},
		"a token that comes back":             {[]Grant{removed}, code("1"), false},
		"a token that was removed":            {nil, removed, false},
		"unattended like all others":          {[]Grant{alone("one")}, alone("two"), false},
		"unattended where people have a code": {[]Grant{alone("one"), code("1")}, alone("two"), true},
		"the first that is unattended":        {nil, alone("two"), true},
		"fewer custodians":                    {[]Grant{shared(2, "a", "b", "c")}, shared(2, "a", "c"), false},
		"another custodian":                   {[]Grant{shared(2, "a", "b", "c")}, shared(2, "a", "d"), true},
		"a lower threshold":                   {[]Grant{shared(3, "a", "b", "c")}, shared(2, "a", "b", "c"), true},
		"some nodes instead of all":           {[]Grant{app("", All)}, app("", "one"), false},
		"all nodes instead of some":           {[]Grant{app("", "one")}, app("", All), true},
		"a file for another user":             {[]Grant{app("ca", All)}, app("carl", All), true},
	} {
		if got := Widened(c.before, []Grant{c.after}); (len(got) > 0) != c.wider {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestEased(t *testing.T) {
	before := []Grant{{Way: Role, Name: "carl", Approvals: 2}}
	changes := Widened(before, []Grant{{Way: Role, Name: "carl", Approvals: 1}, {Way: Role, Name: "dora", Approvals: 2}})
	if len(changes) != 2 || !changes[0].Eased() || changes[1].Eased() {
		t.Errorf("%+v", changes)
	}
}
