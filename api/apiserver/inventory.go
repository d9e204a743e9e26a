package apiserver

import (
	"fmt"
	"io"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/csvfile"
	"github.com/keyferry/keyferry/node/status/inventory"
)

func inventoryRoutes() []route {
	return []route{
		handleFile(api.DownloadInventoryCSV, func(c *call, _ api.None) error {
			return sendInventory(c, "csv", api.DownloadInventoryCSV.Produces+"; charset=utf-8", func(inv inventory.Inventory, w io.Writer) error {
				if c.fromPage {
					if err := csvfile.WriteMark(w); err != nil {
						return err
					}
				}
				return inv.WriteCSV(w)
			})
		}),
		handleFile(api.DownloadInventoryCycloneDX, func(c *call, _ api.None) error {
			return sendInventory(c, "cdx.json", api.DownloadInventoryCycloneDX.Produces, inventory.Inventory.WriteCycloneDX)
		}),
	}
}

// sendInventory sends the inventory as a file. No filter sees a file, so it is made only from the caller's view.
func sendInventory(c *call, ending, mediaType string, write func(inventory.Inventory, io.Writer) error) error {
	c.extendDeadline(httpserve.TransferTimeout)
	var unread []string
	for _, s := range c.m.Slots.Here() {
		if _, visible := c.m.State().Slots[s.Label]; !visible || s.State != model.Active {
			continue
		}
		if err := c.m.Keys.Look(c.ctx, s.Label); err != nil {
			c.cfg.Log.Warn("the keys of a slot cannot be listed", "slot", s.Label, "error", err)
			unread = append(unread, s.Label)
		}
	}

	devices := c.m.HSMs.ListFor(c.ctx, c.actor, true)
	inv := inventory.New(c.situation(), devices, c.m.Node().Version())
	for _, t := range inv.Tokens {
		if t.Node == inv.Node && t.Unchecked == "" && slices.Contains(unread, t.Slot) {
			t.Unchecked = "it cannot be read"
		}
	}

	name := fmt.Sprintf("inventory-%s-%s.%s", inv.Node, inv.Time.UTC().Format("20060102-150405"), ending)
	return httpserve.Stream(c.http, c.cfg.Log, name, mediaType, func(w io.Writer) error { return write(inv, w) })
}
