// Package weak recognizes passwords and PINs that are among the first guesses of an attacker.
package weak

import (
	"compress/gzip"
	_ "embed"
	"io"
	"slices"
	"strings"
	"unicode"
)

// packedWords are the lists of zxcvbn: 30,000 common passwords, and common words and names. Its packages are not imported, because
// they build megabytes of tables at the start of every process, including each command and each child with a module.
//
//go:embed zxcvbn.txt.gz
var packedWords string

// commonWords returns these words, each between line breaks. New passwords are rare, so the result is not kept.
func commonWords() string {
	var words strings.Builder
	r, err := gzip.NewReader(strings.NewReader(packedWords))
	if err == nil {
		_, err = io.Copy(&words, r)
	}
	if err != nil {
		panic(err) // a test reads the embedded file
	}
	return words.String()
}

// minUnit is how many characters a text needs, so that repeating it is no weakness.
const minUnit = 12

// Reason completes the sentence "It is easy to guess, because it ...". It returns "" for a password that is not.
func Reason(password string) string {
	lower := strings.ToLower(password)
	common := commonWords() + "keyferry\n"
	isCommon := func(word string) bool {
		return !strings.Contains(word, "\n") && strings.Contains(common, "\n"+word+"\n")
	}

	for _, core := range cores(lower) {
		unit := repeatedUnit(core)
		switch {
		case len(unit) < len(core) && len([]rune(unit)) < minUnit && len(core) > len(lower)/2:
			return "only repeats a few characters"
		case isCommon(unit) || isCommon(lookalikes.Replace(unit)):
			return "is a common password, word or name, or one with a few characters added"
		case isSequence(core) && len(core) > len(lower)/2:
			return "is a sequence, as on the keyboard"
		}
	}

	return ""
}

// maxDecoration is how many digits and symbols around a word do not make it hard to guess, as in "Summer2026!!".
const maxDecoration = 6

// cores returns a password, and what is left of it without spaces or without a few digits and symbols at its ends.
func cores(password string) []string {
	list := []string{password, strings.Join(strings.Fields(password), "")}
	decoration := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsMark(r) }
	for _, whole := range slices.Clone(list) {
		for _, core := range []string{strings.TrimRightFunc(whole, decoration), strings.TrimFunc(whole, decoration)} {
			if added := strings.Replace(whole, core, "", 1); core != "" && (len(added) <= maxDecoration || isSequence(strings.TrimFunc(added, unicode.IsPunct))) {
				list = append(list, core)
			}
		}
	}
	return list
}

// repeatedUnit returns the shortest text that s repeats at least twice, or s. The last repetition may be incomplete.
func repeatedUnit(s string) string {
	for n := 1; n <= (len(s)+1)/2 && n < len(s); n++ {
		if s[n:] == s[:len(s)-n] {
			return s[:n]
		}
	}
	return s
}

var lookalikes = strings.NewReplacer("@", "a", "4", "a", "3", "e", "1", "i", "!", "i", "0", "o", "$", "s", "5", "s", "7", "t")

// sequences are the alphabet, the digits, and the rows and columns of the English, German and French keyboards.
const sequences = "abcdefghijklmnopqrstuvwxyz 01234567890 !@#$%^&*() qwertyuiop asdfghjkl zxcvbnm qwertzuiop yxcvbnm azertyuiop qsdfghjklm " +
	"1qaz2wsx3edc4rfv5tgb6yhn7ujm 1q2w3e4r5t6y7u8i9o0p"

// isSequence reports whether s consists of a few long runs, each of one character or of neighbors in either direction.
func isSequence(s string) bool {
	const maxRuns, minAverage = 4, 3
	letters := []rune(s)
	runs := 1
	for i := 1; i < len(letters); i++ {
		a := string(letters[i-1])
		b := string(letters[i])
		if a != b && (a == " " || b == " " || (!strings.Contains(sequences, a+b) && !strings.Contains(sequences, b+a))) {
			runs++
		}
	}
	return runs <= maxRuns && runs*minAverage <= len(letters)
}
