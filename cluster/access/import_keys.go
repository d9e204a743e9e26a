package access

// ImportKey is the way of an import key: on the nodes in Members, the code of the token and a file that was wrapped for the import key
// Name yield the Keys, or any key of the slot if none is named. The node destroys the import key from Until on.
const ImportKey Way = "import-key"
