package base

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// An action on an HSM that needs approval does not run when it is approved: its requester must send the same request again. The form is
// therefore kept in memory, so that this takes one click. Forms with codes are not kept, and the requester fills them in again.

// A SavedForm is a form without secrets that its sender can repeat once it is approved.
type SavedForm struct {
	Path   string // the address that the form was sent to
	Fields []Given
}

// savedForms holds the forms of open requests, by request ID.
type savedForms struct {
	mu    sync.Mutex
	Forms map[string]SavedForm
}

// Save stores the form of a call that needs approval. It drops the forms of requests that no longer wait in s.
func (k *savedForms) Save(s *state.State, id string, path string, f *Form) {
	if f == nil || slices.ContainsFunc(slices.Collect(maps.Values(f.secrets)), func(v []string) bool { return strings.Join(v, "") != "" }) {
		return
	}

	form := SavedForm{Path: path}
	size := 0
	for _, name := range slices.Sorted(maps.Keys(withoutSelection(f.Values))) {
		for _, v := range f.Values[name] {
			form.Fields = append(form.Fields, Given{name, v})
			size += len(name) + len(v)
		}
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.Forms, func(id string, _ SavedForm) bool { return s.Approvals[id].State != model.ApprovalWaiting })
	if size > MaxForm || len(k.Forms) >= maxKept {
		return
	}
	if k.Forms == nil {
		k.Forms = map[string]SavedForm{}
	}
	k.Forms[id] = form
}

// Get returns the form that waits for a request, or the zero form.
func (k *savedForms) Get(id string) SavedForm {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.Forms[id]
}
