package slotpages

import (
	"html/template"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// Routes returns the routes of slots, their codes, custodians and smart cards.
func Routes() []base.Route {
	return slices.Concat(slotRoutes(), codeRoutes(), cardRoutes())
}

func slotRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots", cluster.MayView, base.WithList("/slots", slotsPage)),
		base.Get("/new-slot", cluster.MayManageSlots, newSlotPage).Forwardable(), // not below /slots/, where it could be a label
		base.Post("/new-slot", cluster.MayManageSlots, newSlot).
			Selectable("Create slot", "for", "label", "module", "mode", "sync", "domain", "use", "replace_code", "open_alone", "send_keys"),
		base.Get("/add-slots", cluster.MayManageSlots, addSlotsPage).Forwardable(),
		base.Post("/add-slots", cluster.MayManageSlots, addSlots).Forwardable().Confirms(base.AllKinds...),
		base.Get("/slots/:label", cluster.MayView, slotPage),
		base.Get("/slots/:label/token", cluster.MayView, slotTokenPage).Forwardable(),

		base.Get("/slots/:label/test", cluster.MayManageSlots, slotActionPage("test")).Forwardable(),
		base.Post("/slots/:label/test", cluster.MayManageSlots, testSlot).Selectable("Test slot"),

		base.Get("/slots/:label/remove", cluster.MayManageSlots, slotActionPage("remove")).Forwardable(),
		base.Post("/slots/:label/remove", cluster.MayManageSlots, removeSlot).
			Selectable("Remove slot").
			AskFirst(askBeforeRemoval).
			Confirms(base.LossKinds...),
		base.Get("/slots/:label/forget", cluster.MayManageCodes, forgetPage).Forwardable(),
		base.Post("/slots/:label/forget", cluster.MayManageCodes, forgetSlot).Forwardable().Confirms(base.LossKinds...),

		base.Post("/slots/:label/admit", cluster.MayManageCodes, admitSlot).Forwardable(),
		base.Get("/slots/:label/level", cluster.MayManageCodes, slotActionPage("level")),
		base.Post("/slots/:label/level", cluster.MayManageCodes, setLevel).Forwardable(),
		base.Get("/slots/:label/uses", cluster.MayManageCodes, slotActionPage("uses")),
		base.Post("/slots/:label/uses", cluster.MayManageCodes, setUses).Forwardable(),
		base.Get("/slots/:label/isolation", cluster.MayManageCodes, isolationPage),
		base.Post("/slots/:label/isolation", cluster.MayManageCodes, setIsolation).Confirms(review.Programs),
	}
}

func codeRoutes() []base.Route {
	return []base.Route{
		base.Get("/slots/:label/activate", cluster.MayActivate, slotActionPage("activate")).Forwardable(),
		base.Post("/slots/:label/activate", cluster.MayActivate, activateSlot).Selectable("Activate slot", base.NamePrefix+"code"),
		base.Get("/slots/:label/deactivate", cluster.MayActivate, slotActionPage("deactivate")).Forwardable(),
		base.Post("/slots/:label/deactivate", cluster.MayActivate, deactivateSlot).Selectable("Deactivate slot", "backup"),
		base.Get("/slots/:label/code", cluster.MayManageSlots, slotActionPage("code")).Forwardable(),
		base.Post("/slots/:label/code", cluster.MayManageSlots, changeCode).Selectable("Change the authentication code of slot"),
		base.Get("/slots/:label/rotate", cluster.MayTendCodes, slotActionPage("rotate")).Forwardable(),
		base.Post("/slots/:label/rotate", cluster.MayTendCodes, rotateCode).Selectable("Replace the authentication code of slot"),
		base.Post("/slots/:label/try", cluster.MayTendCodes, tryCode).Selectable("Check the authentication code of slot"),
		base.Post("/slots/:label/rotation", cluster.MayManageCodes, setRotation).Forwardable(),

		base.Get("/slots/:label/wrapping-key", cluster.MayView, wrappingKeyPage).Forwardable(),
		base.Post("/slots/:label/wrapping-key", cluster.MayManageCodes, setWrappingKey).Forwardable(),

		base.Get("/slots/:label/domain", cluster.MayView, domainPage).Forwardable(),
		base.Post("/slots/:label/domain", cluster.MayManageSlots, holdCeremony).Forwardable().Confirms(review.Access),
		base.Post("/slots/:label/domain/spare", cluster.MayManageSlots, newSpareCode).Confirms(review.Access),
		base.Get("/slots/:label/domain/cards/:id", cluster.MayManageSlots, domainCardsPage).Forwardable(),
		base.Post("/slots/:label/domain/cards/:id", cluster.MayManageSlots, submitDomainCard).Forwardable(),

		base.Get("/slots/:label/mode", cluster.MayView, slotActionPage("mode")).Forwardable(),
		base.Post("/slots/:label/mode", cluster.MayManageCodes, setMode).
			Selectable("Change the mode of slot", "mode", base.NamePrefix+"old"),

		base.Get("/slots/:label/custody", cluster.MayView, custodiansPage),
		base.Post("/slots/:label/custody", cluster.MayManageCodes, setCustody),
		base.Post("/slots/:label/custody/withdraw", cluster.MayManageCodes, withdrawCustody),
		base.Post("/slots/:label/custody/leave", cluster.MayManageCodes, leaveCustody).
			Selectable("Ask the custodians to leave shared mode of slot", "mode"),
		base.Post("/slots/:label/prepare", cluster.MayActivate, prepareCode).
			Selectable("Enter the current authentication code of slot"),

		base.Get("/activate", cluster.MayView, activatePage),
		base.Post("/activate", cluster.MayActivate, activateAll),
	}
}

// cardRoutes returns the routes for smart cards. Where MayView suffices, the owner of the card or request is checked later.
func cardRoutes() []base.Route {
	return []base.Route{
		base.Get(base.CardsPath, cluster.MayView, cardsPage),
		base.Post(base.CardsPath, cluster.MayManageBackups, chooseCards).Confirms(review.Access, review.Final),
		base.Post(base.CardsPath+"/request", cluster.MayManageBackups, requestCard),
		base.Get(base.CardsPath+"/requests/:id", cluster.MayManageBackups, backupCardPage),
		base.Post(base.CardsPath+"/requests/:id", cluster.MayManageBackups, addCard),
		base.Post(base.CardsPath+"/answer", cluster.MayManageBackups, addPastedCard),
		base.Post(base.CardsPath+"/remove", cluster.MayManageBackups, removeCard),

		base.Post("/activate/card", cluster.MayActivate, activateWithCard),
		base.Get(cardprompt.RequestsPath+":id", cluster.MayView, cardRequestPage),
		base.Post(cardprompt.RequestsPath+":id", cluster.MayView, answerCardRequest).Limit(base.MaxKeyList).Confirms(base.AllKinds...),

		base.Get(base.PINPath, cluster.MayView, pinPage),
		base.Post(base.PINPath, cluster.MayView, changeCardPIN),
		base.Get("/cards/:card", cluster.MayView, base.WithObject(findCard, cardPage)),
		base.Get("/cards/:card/remove", cluster.MayView, cardDialogPage("remove")),
		base.Post("/cards/:card/remove", cluster.MayView, base.WithObject(findCard, removeCustodianCard)),
		base.Get("/cards/:card/hand-over", cluster.MayManageCodes, cardDialogPage("hand-over")),
		base.Post("/cards/:card/hand-over", cluster.MayManageCodes, base.WithObject(findCard, requestHandOver)),
		base.Get("/cards/:card/spare", cluster.MayManageBackups, cardDialogPage("spare")),
		base.Post("/cards/:card/spare", cluster.MayManageBackups, requestSpare(spareOf)).Confirms(review.Access),
		base.Get("/cards/:card/replace", cluster.MayManageBackups, cardDialogPage("replace")),
		base.Post("/cards/:card/replace", cluster.MayManageBackups, requestSpare(insteadOf)).Confirms(review.Access),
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
