package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/checklist"
	"github.com/keyferry/keyferry/internal/backups/restoreflow"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/sys/retry"
)

// restoreSlots follows the node's steps, and answers what it can.
func (r *guidedRestore) restoreSlots(ctx context.Context) error {
	cl := r.Client()
	shown := map[string]bool{}
	v, err := api.GetRestore.Call(ctx, cl, api.None{})
	for slot := range r.slotCodes {
		if err == nil && !slices.ContainsFunc(v.Steps, func(s restoreflow.Step) bool { return s.Slot == slot }) {
			fmt.Fprintf(r.Err, "Warning: --code-file names the slot %q, which this node does not restore.\n", slot)
		}
	}

	var answers restoreflow.Answers
	if err == nil { // send the codes first, so that each backup is opened once for all slots
		answers, err = r.withSlotCodes(v)
	}
	if err == nil {
		v, err = api.ContinueRestore.Call(ctx, cl, answers)
	}

	for more := true; err == nil && more; {
		for _, s := range v.Steps {
			if line := base.Printable(s.Slot + ": " + s.Text); s.State == restoreflow.Working && !shown[line] {
				shown[line] = true
				fmt.Fprintln(r.Err, line)
			}
		}

		if v.Count(restoreflow.Working) > 0 {
			err = retry.Sleep(ctx, 300*time.Millisecond)
		} else {
			more, err = r.answer(ctx, v)
		}
		if err == nil && more {
			v, err = api.GetRestore.Call(ctx, cl, api.None{})
		}
	}
	if api.CodeOf(err) == api.NotFound { // the restore has ended, because its checklist had no other open item
		return r.Print(restoreflow.View{Restored: true}, func(row func(...any)) { row("The restore is finished.") })
	}

	if err := r.Show(v, err, func(row func(...any)) { stepRows(v, row) }); err != nil {
		return err
	}
	if !v.Complete() {
		return fmt.Errorf("%d of %s finished. The node continues automatically when others have acted. For anything else, run \"keyferry cluster restore\" again",
			v.Count(restoreflow.Done), base.Count(len(v.Steps), "slot"))
	}

	list, err := api.GetChecklist.Call(ctx, cl, api.None{})
	r.Note(`This node has its keys. "keyferry backup checklist" explains what is left.`)
	for _, item := range list.Items {
		if item.State == checklist.Open {
			fmt.Fprintln(r.Err, base.Printable("- "+item.Title+": "+item.Summary))
		}
	}
	return err
}

// answer gives the node the codes or cards that it waits for, and reports whether there were any.
func (r *guidedRestore) answer(ctx context.Context, v restoreflow.View) (answered bool, err error) {
	answers, err := r.withSlotCodes(v)
	// locked is the first step that waits for the recovery code.
	locked := slices.IndexFunc(v.Steps, func(s restoreflow.Step) bool { return s.Need == restoreflow.RecoveryCode })
	switch {
	case err != nil:
	case len(answers.Codes) > 0:
		_, err = api.ContinueRestore.Call(ctx, r.Client(), answers)
	case v.Cards != nil:
		_, err = slotcmd.CollectCards(ctx, r.App, r.Client(), api.AnswerBackupCard, *v.Cards, r.cards, r.reader)
		if e, ok := errors.AsType[slotcmd.NoAnswerError](err); ok { // other files may be restored, so the steps say what is left
			fmt.Fprintln(r.Err, base.Printable(words.Sentence(e.Cause.Error())))
			return false, nil
		}
	case locked >= 0 && r.IsTerminal():
		r.introduce(v.Steps[locked])
		if _, err = r.unlock(ctx); errors.Is(err, errNoRecoveryCode) {
			return false, nil
		}
	default:
		return false, nil
	}

	return true, err
}

// withSlotCodes returns the answers of the flags, with the authentication codes that the steps ask for.
func (r *guidedRestore) withSlotCodes(v restoreflow.View) (restoreflow.Answers, error) {
	answers := r.answers
	for _, s := range v.Steps {
		if s.Need != restoreflow.Code && s.Need != restoreflow.NewCode {
			continue
		}
		if code, err := r.slotCode(s); err != nil {
			return answers, err
		} else if len(code) > 0 {
			answers.Codes = append(answers.Codes, restoreflow.SlotCode{Slot: s.Slot, Code: code})
		}
	}
	return answers, nil
}

// slotCode returns the authentication code for a step, or nothing. One from a file is used once.
func (r *guidedRestore) slotCode(s restoreflow.Step) (code []byte, err error) {
	if given, known := r.slotCodes[s.Slot]; known || !r.IsTerminal() {
		r.slotCodes[s.Slot] = ""
		return []byte(given), nil
	}

	r.introduce(s)
	if s.Need == restoreflow.NewCode {
		code, err = r.NewSecret("Authentication code")
	} else {
		code, err = r.ReadSecret("Authentication code")
	}

	if len(code) == 0 {
		r.slotCodes[s.Slot] = ""
	}
	return code, err
}

// introduce prints what a step waits for, before the prompt for it.
func (r *guidedRestore) introduce(s restoreflow.Step) {
	fmt.Fprintln(r.Err)
	for _, line := range append(slices.Clone(s.Problems), s.Text+" To skip this, enter nothing.") {
		fmt.Fprintln(r.Err, base.Printable("Slot "+s.Slot+": "+line))
	}
}
