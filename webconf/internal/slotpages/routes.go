package slotpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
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
		base.Get(paths.Slots, model.MayView, slotsPage),

		base.Get("/new-slot", model.MayManageSlots, newSlotPage).Forwardable(), // not below /slots/, where it could be a label
		base.Post("/new-slot", model.MayManageSlots, newSlot).
			Selectable("Create slot", "for", "label", "module", "serial", "mode", "sync", "protection", "domain", "no_backup",
				"use", "replace_code", "open_alone", "send_keys").
			Performs(model.ActSlotCreate).Lengthy(),
		base.Get("/add-slots", model.MayManageSlots, addSlotsPage).Forwardable(),
		base.Post("/add-slots", model.MayManageSlots, addSlots).Forwardable().
			Unreviewed("it creates several empty tokens, each in the mode that its slot has on the other nodes"),
		base.Get("/slots/:label", model.MayView, slotPage),
		base.Get("/slots/:label/token", model.MayView, slotTokenPage).Forwardable(),

		base.Get("/slots/:label/test", model.MayManageSlots, slotActionPage("test")).Forwardable(),
		base.Post("/slots/:label/test", model.MayManageSlots, testSlot).Selectable("Test slot").Performs("slot.test"),

		base.Get("/slots/:label/remove", model.MayManageSlots, slotActionPage("remove")).Forwardable(),
		base.Post("/slots/:label/remove", model.MayManageSlots, removeSlot).Selectable("Remove slot").Performs(model.ActSeatRemove),
		base.Get("/slots/:label/forget", model.MayManageCodes, forgetPage).Forwardable(),
		base.Post("/slots/:label/forget", model.MayManageCodes, forgetSlot).Forwardable(),

		base.Post("/slots/:label/admit", model.MayManageCodes, admitSlot).Forwardable(),
		base.Get("/slots/:label/level", model.MayManageCodes, slotActionPage("level")),
		base.Post("/slots/:label/level", model.MayManageCodes, setLevel).Forwardable(),
		base.Get("/slots/:label/uses", model.MayManageCodes, slotActionPage("uses")),
		base.Post("/slots/:label/uses", model.MayManageCodes, setUses).Forwardable(),
		base.Get("/slots/:label/isolation", model.MayManageCodes, isolationPage),
		base.Post("/slots/:label/isolation", model.MayManageCodes, setIsolation),
	}
}

func codeRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/activate", model.MayActivate, slotActionPage("activate")).Forwardable(),
		base.Post("/slots/:label/activate", model.MayActivate, activateSlot).
			Selectable("Activate slot", base.NamePrefix+"code").Performs("slot.activate"),
		base.Get("/slots/:label/deactivate", model.MayActivate, slotActionPage("deactivate")).Forwardable(),
		base.Post("/slots/:label/deactivate", model.MayActivate, deactivateSlot).
			Selectable("Deactivate slot", "backup").Performs("slot.deactivate"),
		base.Get("/slots/:label/code", model.MayManageSlots, slotActionPage("code")).Forwardable(),
		base.Post("/slots/:label/code", model.MayManageSlots, changeCode).
			Selectable("Change the authentication code of slot").Performs(model.ActSlotChangeCode),
		base.Get("/slots/:label/rotate", model.MayTendCodes, slotActionPage("rotate")).Forwardable(),
		base.Post("/slots/:label/rotate", model.MayTendCodes, rotateCode).
			Selectable("Replace the authentication code of slot").Performs(model.ActSlotRotate),
		base.Post("/slots/:label/try", model.MayTendCodes, tryCode).
			Selectable("Check the authentication code of slot").Performs("slot.try-code"),
		base.Post("/slots/:label/rotation", model.MayManageCodes, setRotation).Forwardable(),

		base.Get("/slots/:label/wrapping-key", model.MayView, wrappingKeyPage).Forwardable(),
		base.Post("/slots/:label/wrapping-key", model.MayManageCodes, setWrappingKey).Forwardable(),

		base.Get("/slots/:label/domain", model.MayView, domainPage).Forwardable(),
		base.Post("/slots/:label/domain", model.MayManageSlots, holdCeremony).Forwardable(),
		base.Post("/slots/:label/domain/spare", model.MayManageSlots, newSpareCode).Prepares(),
		base.Get("/slots/:label/domain/cards/:id", model.MayManageSlots, domainCardsPage).Forwardable(),
		base.Post("/slots/:label/domain/cards/:id", model.MayManageSlots, submitDomainCard).Forwardable(),

		base.Get("/slots/:label/mode", model.MayView, slotActionPage("mode")).Forwardable(),
		base.Post("/slots/:label/mode", model.MayManageCodes, setMode).
			Selectable("Change the mode of slot", "mode", "domain", base.NamePrefix+"old").Performs(model.ActSlotSetMode),

		base.Get("/slots/:label/custody", model.MayView, custodiansPage),
		base.Post("/slots/:label/custody", model.MayManageCodes, setCustody),
		base.Post("/slots/:label/custody/withdraw", model.MayManageCodes, withdrawCustody),
		base.Post("/slots/:label/custody/leave", model.MayManageCodes, leaveCustody).
			Selectable("Ask the custodians to leave shared mode of slot", "mode").Performs("custody.request"),
		base.Post("/slots/:label/prepare", model.MayActivate, prepareCode).
			Selectable("Enter the current authentication code of slot").Performs("slot.prepare"),

		base.Post("/activate", model.MayActivate, activateAll).StartsJob(),
	}
}

// cardRoutes returns the routes for smart cards. Where MayView suffices, the owner of the card or request is checked later.
func cardRoutes() []base.Route {
	return []base.Route{
		base.Get(base.CardsPath, model.MayView, cardsPage),
		base.Post(base.CardsPath, model.MayManageBackups, chooseCards),
		base.Post(base.CardsPath+"/request", model.MayManageBackups, requestCard),
		base.Get(base.CardsPath+"/requests/:id", model.MayManageBackups, backupCardPage),
		base.Post(base.CardsPath+"/requests/:id", model.MayManageBackups, addCard),
		base.Post(base.CardsPath+"/remove", model.MayManageBackups, removeCard),

		base.Post("/activate/card", model.MayActivate, activateWithCard),
		base.Get(cardprompt.RequestsPath+":id", model.MayView, cardRequestPage),
		base.Post(cardprompt.RequestsPath+":id", model.MayView, answerCardRequest).Limit(base.MaxKeyList).
			Unreviewed("a card answers only once, and the action that asks it has been reviewed"),

		base.Get(base.PINPath, model.MayView, pinPage),
		base.Post(base.PINPath, model.MayView, changeCardPIN),
		base.Get("/cards/:card", model.MayView, base.WithObject(findCard, cardPage)),
		base.Get("/cards/:card/remove", model.MayView, cardDialogPage("remove")),
		base.Post("/cards/:card/remove", model.MayView, base.WithObject(findCard, removeCustodianCard)),
		base.Get("/cards/:card/hand-over", model.MayManageCodes, cardDialogPage("hand-over")),
		base.Post("/cards/:card/hand-over", model.MayManageCodes, base.WithObject(findCard, requestHandOver)),
		base.Get("/cards/:card/spare", model.MayManageBackups, cardDialogPage("spare")),
		base.Post("/cards/:card/spare", model.MayManageBackups, requestSpare(spareOf)),
		base.Get("/cards/:card/file", model.MayManageBackups, downloadSpareFile),
		base.Get("/cards/:card/replace", model.MayManageBackups, cardDialogPage("replace")),
		base.Post("/cards/:card/replace", model.MayManageBackups, requestSpare(insteadOf)),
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
