package words

import "bytes"

// PaddedCode is added to the refusal of a code for which IsPadded is true. Trying it without the spaces would cost the token an attempt.
const PaddedCode = "Your entry begins or ends with a space, which counts as part of the code."

// IsPadded reports whether a code begins or ends with white space, as it often does when it was pasted.
func IsPadded(code []byte) bool { return len(bytes.TrimSpace(code)) != len(code) }
