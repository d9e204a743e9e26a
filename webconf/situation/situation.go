// Package situation keeps the released names of the problems of a cluster. The code is in internal/status/situation.
package situation

import (
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/modules"
)

type (
	Alert                    = situation.Alert
	AloneOnNode              = situation.AloneOnNode
	AppState                 = situation.AppState
	BackupRow                = situation.BackupRow
	Backups                  = situation.Backups
	Decision                 = situation.Decision
	Identity                 = situation.Identity
	KeyChoice                = situation.KeyChoice
	KeyCount                 = situation.KeyCount
	KeyFilter                = situation.KeyFilter
	Kind                     = situation.Kind
	Lack                     = situation.Lack
	Offer                    = situation.Offer
	Problem                  = situation.Problem
	Situation                = situation.Situation
	SlotCopies               = situation.SlotCopies
	SomeNodes                = situation.SomeNodes
	Source                   = situation.Source
	Token                    = situation.Token
	TokenGroup[T comparable] = situation.TokenGroup[T]
	Tokens                   = situation.Tokens
)

const (
	Bad       = situation.Bad
	Info      = situation.Info
	ShowAlone = situation.ShowAlone
	ShowGaps  = situation.ShowGaps
	Warn      = situation.Warn
)

var (
	KeyChoices = situation.KeyChoices
	Severities = situation.Severities
)

func Clip(text string) string                         { return situation.Clip(text) }
func KeyMatches(k coverage.KeyName, text string) bool { return situation.KeyMatches(k, text) }
func KeyName(k coverage.KeyName) string               { return situation.KeyName(k) }
func KindOf(code string) Kind                         { return situation.KindOf(code) }
func Kinds() (list []Kind)                            { return situation.Kinds() }
func LimitWords(node, slot string, limits []modules.KeyLimit) (text, remedy string) {
	return situation.LimitWords(node, slot, limits)
}
func NewBackups(v *Situation) Backups { return situation.NewBackups(v) }
func NewKeyFilter(slot, show, node, text string) (KeyFilter, error) {
	return situation.NewKeyFilter(slot, show, node, text)
}
func Request(id string) Identity              { return situation.Request(id) }
func Sealed(node string) Problem              { return situation.Sealed(node) }
func Separate(list []Problem) (all []Problem) { return situation.Separate(list) }
