package acts

import (
	"encoding/json"
	"net/http"
)

// Respond writes v as the JSON response to another node.
func Respond(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(v)
}

// MaxQuestion limits the size of requests between nodes. It fits a certificate, or a list of 100 nodes.
const MaxQuestion = 64 << 10
