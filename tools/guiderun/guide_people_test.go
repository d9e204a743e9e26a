package guiderun

func init() {
	scenarios["people-and-approvals"] = Scenario{Start: loneNode, Steps: []Step{
		{Block: "people create otto", Before: func(w *World) {
			w.On("node1").Type("keyferry slots create payments --no-backup; keyferry keys create payments old-key --purpose other --no-certificate")
		}},
		{Block: "people list"},
		{Block: "people disable"},
		{Block: "people create sara", After: func(w *World) {
			w.On("node1").Must("keyferry people change-password sara", w.find(w.seen, temporaryPassword, 1), password)
			w.On("node1").Must("keyferry people change-password sam", w.Seen(temporaryPassword), password)
		}},
		{Block: "set two-person"},
		{Block: "keys destroy", Fails: true, After: func(w *World) { w.Means("k7m2q4xw6b3d5hzat2v7c4nr6e", w.Seen(requestID)) }},
		{Block: "approvals list", After: func(w *World) { approve(w, "sara", "sam") }},
		{Block: "approvals show", After: func(w *World) {
			w.On("node1").Try("keyferry policies remove two-person --yes")
			approve(w, "sara", "sam")
		}},
		{Block: "set policy.set"},
		{Block: "keyferry policies"},
		{Block: "--signed", Skip: "the approvers have no passkeys"},
	}}

	scenarios["restrict-a-slot"] = Scenario{Start: smallPKI, Steps: []Step{
		{Block: "slots purposes", Before: func(w *World) {
			createAccount(w, "anna", "crypto-officer")
			createAccount(w, "bert", "crypto-officer")
			w.On("node1").Type("keyferry slots create payments --node node1 --no-backup")
		}},
		{Block: "slots level IssuingCA"},
		{Block: "slots level IssuingCA 3", Skip: "the machines have no certified HSM"},
		{Block: "people create ida", After: func(w *World) {
			w.On("node1").Must("keyferry people change-password ida", w.Seen(temporaryPassword), password)
		}},
		{Block: "slots isolation"},
		{Block: "--on"},
		{Block: "policies set", Before: func(w *World) {
			createAccount(w, "ivan", "crypto-officer=payments")
			createAccount(w, "iris", "crypto-officer=payments")
		}},
	}}
}
