package words

import "github.com/keyferry/keyferry/cluster/model"

// SealOrdered says who has ordered a key to become non-extractable, how and when. It is empty for the zero value.
func SealOrdered(o model.SealOrder) string {
	by := "by " + ByWord(o.By)
	switch {
	case o.Cause == "":
		return ""
	case o.Cause == model.SealForClient:
		by += ", which has created the key"
	case o.Cause == model.SealForImport:
		by += ", through the import of a key that was non-extractable"
	case o.Cause == model.SealForRestore:
		by += ", through the restore of a key that was non-extractable or about to become so"
	case o.By == "":
		by = "by the synchronization settings of the slot"
	default:
		by += ", through the synchronization settings of the slot"
	}

	if o.Time.IsZero() {
		return by
	}
	return by + " (" + o.Time.UTC().Format("2006-01-02 15:04 UTC") + ")"
}
