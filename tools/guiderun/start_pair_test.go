package guiderun

// pairOfNodes adds node2, the recovery code, and the destination nas.
var pairOfNodes = &Start{
	Name: "pair-of-nodes",
	From: loneNode,
	Prepare: func(w *World) {
		join(w, "node2")
		awaitNodes(w, "node1", "node2")
		backUpToNAS(w.On("node1"))
		backUpToNAS(w.On("node2"))
		w.On("node1").Type("keyferry backup code")
	},
	Resume: func(w *World) { awaitNodes(w, "node1", "node2") },
}
