package model

// The rules that other packages ask for before they make something that the State would then refuse to
// name.

// CheckClusterName tells whether a cluster can have this name, which is for people.
func CheckClusterName(name string) error { return CheckLine("cluster name", name, 64) }

// CheckClusterID tells whether a cluster can have this ID.
func CheckClusterID(id string) error { return CheckName("cluster id", id) }

// CheckNodeName tells whether a node can have this name.
func CheckNodeName(name string) error { return CheckName("node name", name) }

// CheckFactorName tells whether a passkey or a certificate can have this name.
func CheckFactorName(name string) error { return CheckLine("the name", name, MaxFactorName) }
