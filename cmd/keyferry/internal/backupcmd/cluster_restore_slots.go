package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/status/words"
)

// A codeQuestion is asked once for all nodes.
type codeQuestion struct {
	slot string
	need restoreflow.Need
}

// restoreSlots follows the steps of the nodes, and answers what it can.
func (r *guidedRestore) restoreSlots(ctx context.Context) error {
	v, err := r.start(ctx)
	if err == nil {
		v, err = r.follow(ctx, v)
	}
	if api.CodeOf(err) == api.NotFound { // the restore has ended, because its checklist had no other open item
		return r.Print(restoreflow.View{Restored: true}, func(row func(...any)) { row("The restore is finished.") })
	}

	if err := r.Show(v, err, func(row func(...any)) { progressRows(v, row) }); err != nil {
		return err
	}

	r.warnOfUnusedCodes(v)
	others := r.checkOthers(v)
	if !v.Complete() {
		return fmt.Errorf("%d of %s finished. The node continues automatically when others have acted. "+
			"For anything else, run \"keyferry cluster restore\" again",
			v.Count(restoreflow.Done), base.Count(len(v.Steps), "slot"))
	}
	if others != nil {
		return others
	}

	list, err := api.GetChecklist.Call(ctx, r.Client(), api.None{})
	r.Note(`This node has its keys. "keyferry backup checklist" explains what is left.`)
	for _, item := range list.Items {
		if item.State == checklist.Open {
			fmt.Fprintln(r.Err, base.Printable("- "+item.Title+": "+item.Summary))
		}
	}
	return err
}

// start continues the flow. It sends the codes at once, so that each backup is opened once for all slots.
func (r *guidedRestore) start(ctx context.Context) (restoreflow.View, error) {
	v, err := api.GetRestore.Call(ctx, r.Client(), api.None{})
	if err != nil {
		return v, err
	}
	if err := r.chooseNodes(v); err != nil {
		return v, err
	}

	for slot := range r.slotCodes {
		if !slices.ContainsFunc(append(r.otherSteps(v), v.Steps...), func(s restoreflow.Step) bool { return s.Slot == slot }) {
			fmt.Fprintf(r.Err, "Warning: --code-file names the slot %q, which this node does not restore.\n", slot)
		}
	}

	answers, err := r.withSlotCodes(v)
	if err != nil {
		return v, err
	}

	r.addCodesForLater(&answers, v)
	return api.ContinueRestore.Call(ctx, r.Client(), answers)
}

// follow returns the progress once no node works, and the command has no further answer.
func (r *guidedRestore) follow(ctx context.Context, v restoreflow.View) (_ restoreflow.View, err error) {
	shown := map[string]bool{}
	show := func(prefix string, steps []restoreflow.Step) {
		for _, s := range steps {
			if line := base.Printable(prefix + s.Slot + ": " + s.Text); s.State == restoreflow.Working && !shown[line] {
				shown[line] = true
				fmt.Fprintln(r.Err, line)
			}
		}
	}

	for more := true; err == nil && more; {
		working := v.Count(restoreflow.Working) > 0
		show("", v.Steps)
		for _, n := range r.otherNodes(v) {
			working = working || n.State == restoreflow.Working
			show(n.Node+", ", n.Steps)
		}

		if working {
			err = retry.Sleep(ctx, 300*time.Millisecond)
		} else {
			more, err = r.answer(ctx, v)
		}
		if err == nil && more {
			v, err = api.GetRestore.Call(ctx, r.Client(), api.None{})
		}
	}
	return v, err
}

// warnOfUnusedCodes names the files whose code a token has not got, because it already had one. That may be from the flow of another node.
func (r *guidedRestore) warnOfUnusedCodes(v restoreflow.View) {
	for _, s := range v.Steps {
		_, given := r.slotCodes[s.Slot]
		used := r.settled[codeQuestion{s.Slot, restoreflow.Code}] || r.settled[codeQuestion{s.Slot, restoreflow.NewCode}]
		if given && !used && s.State == restoreflow.Done && len(r.otherNodes(v)) == 0 {
			fmt.Fprintf(r.Err, "Warning: --code-file for the slot %q was not used. Its token keeps the code that it already had.\n", s.Slot)
		}
	}
}

// answer gives the node the codes or cards that it waits for, and reports whether there were any.
func (r *guidedRestore) answer(ctx context.Context, v restoreflow.View) (answered bool, err error) {
	answers, err := r.withSlotCodes(v)
	steps := slices.Concat(v.Steps, r.otherSteps(v))
	locked := slices.IndexFunc(steps, func(s restoreflow.Step) bool { return s.Need == restoreflow.RecoveryCode })
	switch {
	case err != nil:
	case len(answers.Codes) > 0 || (answers.Others != nil && len(answers.Others.Codes) > 0):
		_, err = api.ContinueRestore.Call(ctx, r.Client(), answers)
	case v.Cards != nil:
		_, err = slotcmd.CollectCards(ctx, r.App, r.Client(), api.AnswerBackupCard, *v.Cards, r.cards, r.reader)
		if e, ok := errors.AsType[slotcmd.NoAnswerError](err); ok { // other files may be restored, so the steps say what is left
			fmt.Fprintln(r.Err, base.Printable(words.Sentence(e.Cause.Error())))
			return false, nil
		}
	case locked >= 0 && r.IsTerminal():
		r.introduce(steps[locked])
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
	if answers.Others != nil {
		answers.Others = &restoreflow.Others{Nodes: answers.Others.Nodes}
	}

	others := r.otherSteps(v)
	asked := map[codeQuestion]bool{}
	for _, s := range slices.Concat(v.Steps, others) {
		q := codeQuestion{s.Slot, s.Need}
		if asked[q] || (s.Need != restoreflow.Code && s.Need != restoreflow.NewCode) {
			continue
		}
		asked[q] = true

		code, err := r.slotCode(s)
		if err != nil {
			return answers, err
		}
		if len(code) == 0 {
			continue
		}

		if slices.ContainsFunc(v.Steps, q.isOf) {
			answers.Codes = append(answers.Codes, restoreflow.SlotCode{Slot: s.Slot, Code: code})
		}
		if isNew := s.Need == restoreflow.NewCode; answers.Others != nil && (isNew || slices.ContainsFunc(others, q.isOf)) {
			answers.Others.Codes = append(answers.Others.Codes, restoreflow.OtherCode{Slot: s.Slot, Code: code, New: isNew})
		}
	}
	return answers, nil
}

func (q codeQuestion) isOf(s restoreflow.Step) bool { return s.Slot == q.slot && s.Need == q.need }

// addCodesForLater adds the codes from files that no step has asked for, if an included node has not shown its steps yet.
func (r *guidedRestore) addCodesForLater(answers *restoreflow.Answers, v restoreflow.View) {
	if !slices.ContainsFunc(r.otherNodes(v), func(n restoreflow.NodeView) bool { return len(n.Steps) == 0 }) {
		return
	}

	for slot, code := range r.slotCodes {
		if !r.settled[codeQuestion{slot, restoreflow.NewCode}] {
			answers.Others.Codes = append(answers.Others.Codes, restoreflow.OtherCode{Slot: slot, Code: []byte(code), New: true})
		}
	}
}

// slotCode returns the authentication code for a step, or nothing. One from a file is used once for new tokens, and once for existing ones.
func (r *guidedRestore) slotCode(s restoreflow.Step) (code []byte, err error) {
	q := codeQuestion{s.Slot, s.Need}
	if r.settled[q] {
		return nil, nil
	}
	if given, known := r.slotCodes[s.Slot]; known || !r.IsTerminal() {
		r.settled[q] = true
		return []byte(given), nil
	}

	r.introduce(s)
	if s.Need == restoreflow.NewCode {
		code, err = r.newSlotCode()
	} else {
		code, err = r.ReadSecret("Authentication code")
	}

	r.settled[q] = len(code) == 0
	return code, err
}

// newSlotCode asks until the two entries are the same.
func (r *guidedRestore) newSlotCode() ([]byte, error) {
	for {
		code, err := r.NewSecret("Authentication code")
		if !errors.Is(err, base.ErrEntriesDiffer) {
			return code, err
		}
		fmt.Fprintln(r.Err, "The two entries differ. Enter the code again.")
	}
}

// introduce prints what a step waits for, before the prompt for it.
func (r *guidedRestore) introduce(s restoreflow.Step) {
	fmt.Fprintln(r.Err)
	for _, line := range append(slices.Clone(s.Problems), s.Text+" To skip this, enter nothing.") {
		fmt.Fprintln(r.Err, base.Printable("Slot "+s.Slot+": "+line))
	}
}
