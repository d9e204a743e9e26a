package slotpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// Routes returns the routes of slots, their codes, custodians and smart cards.
func Routes() []base.Route {
	return slices.Concat(slotRoutes(), codeRoutes(), cardRoutes())
}

func slotRoutes() []base.Route {
	return []base.Route{
		base.Get(paths.Slots, fsm.MayView, slotsPage),

		base.Get("/new-slot", fsm.MayManageSlots, newSlotPage).Forwardable(), // not below /slots/, where it could be a label
		base.Post("/new-slot", fsm.MayManageSlots, newSlot).
			Selectable("Create slot", "for", "label", "module", "serial", "mode", "sync", "domain", "use", "replace_code", "open_alone", "send_keys").
			Lengthy("slot.create"),
		base.Get("/add-slots", fsm.MayManageSlots, addSlotsPage).Forwardable(),
		base.Post("/add-slots", fsm.MayManageSlots, addSlots).Forwardable().
			Unreviewed("it creates several empty tokens, each in the mode that its slot has on the other nodes"),
		base.Get("/slots/:label", fsm.MayView, slotPage),
		base.Get("/slots/:label/token", fsm.MayView, slotTokenPage).Forwardable(),

		base.Get("/slots/:label/test", fsm.MayManageSlots, slotActionPage("test")).Forwardable(),
		base.Post("/slots/:label/test", fsm.MayManageSlots, testSlot).Selectable("Test slot"),

		base.Get("/slots/:label/remove", fsm.MayManageSlots, slotActionPage("remove")).Forwardable(),
		base.Post("/slots/:label/remove", fsm.MayManageSlots, removeSlot).Selectable("Remove slot"),
		base.Get("/slots/:label/forget", fsm.MayManageCodes, forgetPage).Forwardable(),
		base.Post("/slots/:label/forget", fsm.MayManageCodes, forgetSlot).Forwardable(),

		base.Post("/slots/:label/admit", fsm.MayManageCodes, admitSlot).Forwardable(),
		base.Get("/slots/:label/level", fsm.MayManageCodes, slotActionPage("level")),
		base.Post("/slots/:label/level", fsm.MayManageCodes, setLevel).Forwardable(),
		base.Get("/slots/:label/uses", fsm.MayManageCodes, slotActionPage("uses")),
		base.Post("/slots/:label/uses", fsm.MayManageCodes, setUses).Forwardable(),
		base.Get("/slots/:label/isolation", fsm.MayManageCodes, isolationPage),
		base.Post("/slots/:label/isolation", fsm.MayManageCodes, setIsolation),
	}
}

func codeRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/activate", fsm.MayActivate, slotActionPage("activate")).Forwardable(),
		base.Post("/slots/:label/activate", fsm.MayActivate, activateSlot).Selectable("Activate slot", base.NamePrefix+"code"),
		base.Get("/slots/:label/deactivate", fsm.MayActivate, slotActionPage("deactivate")).Forwardable(),
		base.Post("/slots/:label/deactivate", fsm.MayActivate, deactivateSlot).Selectable("Deactivate slot", "backup"),
		base.Get("/slots/:label/code", fsm.MayManageSlots, slotActionPage("code")).Forwardable(),
		base.Post("/slots/:label/code", fsm.MayManageSlots, changeCode).Selectable("Change the authentication code of slot"),
		base.Get("/slots/:label/rotate", fsm.MayTendCodes, slotActionPage("rotate")).Forwardable(),
		base.Post("/slots/:label/rotate", fsm.MayTendCodes, rotateCode).Selectable("Replace the authentication code of slot"),
		base.Post("/slots/:label/try", fsm.MayTendCodes, tryCode).Selectable("Check the authentication code of slot"),
		base.Post("/slots/:label/rotation", fsm.MayManageCodes, setRotation).Forwardable(),

		base.Get("/slots/:label/wrapping-key", fsm.MayView, wrappingKeyPage).Forwardable(),
		base.Post("/slots/:label/wrapping-key", fsm.MayManageCodes, setWrappingKey).Forwardable(),

		base.Get("/slots/:label/domain", fsm.MayView, domainPage).Forwardable(),
		base.Post("/slots/:label/domain", fsm.MayManageSlots, holdCeremony).Forwardable(),
		base.Post("/slots/:label/domain/spare", fsm.MayManageSlots, newSpareCode).Prepares(),
		base.Get("/slots/:label/domain/cards/:id", fsm.MayManageSlots, domainCardsPage).Forwardable(),
		base.Post("/slots/:label/domain/cards/:id", fsm.MayManageSlots, submitDomainCard).Forwardable(),

		base.Get("/slots/:label/mode", fsm.MayView, slotActionPage("mode")).Forwardable(),
		base.Post("/slots/:label/mode", fsm.MayManageCodes, setMode).
			Selectable("Change the mode of slot", "mode", base.NamePrefix+"old"),

		base.Get("/slots/:label/custody", fsm.MayView, custodiansPage),
		base.Post("/slots/:label/custody", fsm.MayManageCodes, setCustody),
		base.Post("/slots/:label/custody/withdraw", fsm.MayManageCodes, withdrawCustody),
		base.Post("/slots/:label/custody/leave", fsm.MayManageCodes, leaveCustody).
			Selectable("Ask the custodians to leave shared mode of slot", "mode"),
		base.Post("/slots/:label/prepare", fsm.MayActivate, prepareCode).
			Selectable("Enter the current authentication code of slot"),

		base.Post("/activate", fsm.MayActivate, activateAll),
	}
}

// cardRoutes returns the routes for smart cards. Where MayView suffices, the owner of the card or request is checked later.
func cardRoutes() []base.Route {
	return []base.Route{
		base.Get(base.CardsPath, fsm.MayView, cardsPage),
		base.Post(base.CardsPath, fsm.MayManageBackups, chooseCards),
		base.Post(base.CardsPath+"/request", fsm.MayManageBackups, requestCard),
		base.Get(base.CardsPath+"/requests/:id", fsm.MayManageBackups, backupCardPage),
		base.Post(base.CardsPath+"/requests/:id", fsm.MayManageBackups, addCard),
		base.Post(base.CardsPath+"/remove", fsm.MayManageBackups, removeCard),

		base.Post("/activate/card", fsm.MayActivate, activateWithCard),
		base.Get(cardprompt.RequestsPath+":id", fsm.MayView, cardRequestPage),
		base.Post(cardprompt.RequestsPath+":id", fsm.MayView, answerCardRequest).Limit(base.MaxKeyList).
			Unreviewed("a card answers only once, and the action that asks it has been reviewed"),

		base.Get(base.PINPath, fsm.MayView, pinPage),
		base.Post(base.PINPath, fsm.MayView, changeCardPIN),
		base.Get("/cards/:card", fsm.MayView, base.WithObject(findCard, cardPage)),
		base.Get("/cards/:card/remove", fsm.MayView, cardDialogPage("remove")),
		base.Post("/cards/:card/remove", fsm.MayView, base.WithObject(findCard, removeCustodianCard)),
		base.Get("/cards/:card/hand-over", fsm.MayManageCodes, cardDialogPage("hand-over")),
		base.Post("/cards/:card/hand-over", fsm.MayManageCodes, base.WithObject(findCard, requestHandOver)),
		base.Get("/cards/:card/spare", fsm.MayManageBackups, cardDialogPage("spare")),
		base.Post("/cards/:card/spare", fsm.MayManageBackups, requestSpare(spareOf)),
		base.Get("/cards/:card/file", fsm.MayManageBackups, downloadSpareFile),
		base.Get("/cards/:card/replace", fsm.MayManageBackups, cardDialogPage("replace")),
		base.Post("/cards/:card/replace", fsm.MayManageBackups, requestSpare(insteadOf)),
	}
}

// Functions returns what this package adds to the functions of templates.
func Functions() template.FuncMap {
	return template.FuncMap{
		"guestWords":  waitReason,
		"levelWord":   levelWord,
		"purposeWord": purposeWord,
		"shareWord":   shareWord,
	}
}
