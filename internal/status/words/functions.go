package words

import (
	"html/template"
	"time"
)

// Functions holds the functions of this package that templates can call.
var Functions = template.FuncMap{
	"ago":             func(t time.Time) template.HTML { return timeTag(t, time.Now()) },
	"lasting":         func(t time.Time) template.HTML { return lastingTag(t, time.Now()) },
	"plural":          Plural,
	"are":             Are,
	"hsmMark":         hsmMark,
	"connectedMark":   connectedMark,
	"escrowMark":      escrowMark,
	"list":            And,
	"duration":        milliseconds,
	"sentence":        Sentence,
	"capital":         capital,
	"stopped":         Stopped,
	"grouped":         Grouped,
	"short":           short,
	"size":            size,
	"date":            dateTag,
	"clock":           clockTag,
	"toneIcon":        toneIcon,
	"jobNoun":         jobNoun,
	"seatMark":        SeatMark,
	"resultMark":      resultMark,
	"jobMark":         JobMark,
	"keyMark":         keyMark,
	"previewMark":     previewMark,
	"packageMark":     packageMark,
	"destroyedMark":   destroyedMark,
	"wayWord":         wayWord,
	"tokenMark":       tokenMark,
	"restartMark":     RestartMark,
	"deliveryWord":    deliveryWord,
	"abilityMark":     AbilityMark,
	"memberMark":      MemberMark,
	"certificateMark": CertificateMark,
	"modeWord":        modeWord,
	"jobWord":         JobWord,
	"actWord":         ActWord,
	"actorWord":       actorWord,
	"byWord":          ByWord,
	"restartWord":     restartWord,
	"requirement":     Requirement,
	"roleWord":        RoleWord,
	"travelWords":     TravelWords,
	"wayMark":         wayMark,
	"deletionMark":    deletionMark,
}
