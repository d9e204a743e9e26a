package words

import "github.com/keyferry/keyferry/node/hsms"

// ModuleMark returns the state of the HSM behind a module, from whether its node is online and the module runs.
func ModuleMark(online, up bool) Mark { return hsmMark(hsms.HSM{Offline: !online, Up: up}) }
