// Package words keeps the released names of the words for states and times. The code is in internal/status/words.
package words

import (
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

type Mark = words.Mark

var Functions = words.Functions

func AbilityMark(ok bool) Mark                       { return words.AbilityMark(ok) }
func Absolute(t time.Time) string                    { return words.Absolute(t) }
func ActWord(act string) string                      { return words.ActWord(act) }
func And(names []string) string                      { return words.And(names) }
func Are(n int) string                               { return words.Are(n) }
func BackedUpMark(s catalog.Status) Mark             { return words.BackedUpMark(s) }
func BackupAdvice(c catalog.Cause) string            { return words.BackupAdvice(c) }
func BackupCause(c catalog.Cause) string             { return words.BackupCause(c) }
func ByWord(by string) string                        { return words.ByWord(by) }
func CertificateMark(s node.CertState) Mark          { return words.CertificateMark(s) }
func Grouped(s string) string                        { return words.Grouped(s) }
func InZone(page []byte, zone *time.Location) []byte { return words.InZone(page, zone) }
func JobWord(kind string) string                     { return words.JobWord(kind) }
func LeftOut(list []backup.LeftOut) string           { return words.LeftOut(list) }
func MemberMark(n fsm.Node, seen acts.Seen) Mark     { return words.MemberMark(n, seen) }
func Plural(n int, noun string) string               { return words.Plural(n, noun) }
func PolicyWord(act string) string                   { return words.PolicyWord(act) }
func PresenceMark(p coverage.Presence) Mark          { return words.PresenceMark(p) }
func Relative(t, now time.Time) string               { return words.Relative(t, now) }
func Requirement(r fsm.Requirement) string           { return words.Requirement(r) }
func RestartMark(ok bool) Mark                       { return words.RestartMark(ok) }
func Right(p fsm.Permission) string                  { return words.Right(p) }
func RoleWord(role string) string                    { return words.RoleWord(role) }
func RolesWords(roles []fsm.RoleGrant) []string      { return words.RolesWords(roles) }
func SeatMark(state fsm.SeatState, mode string) Mark { return words.SeatMark(state, mode) }
func Sentence(s string) string                       { return words.Sentence(s) }
func Span(d time.Duration) string                    { return words.Span(d) }
func Stopped(s string) string                        { return words.Stopped(s) }
func TravelWords(p fsm.SyncPolicy) string            { return words.TravelWords(p) }
