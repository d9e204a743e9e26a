package clientcmd

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestChangedDelivery(t *testing.T) {
	old := model.Delivery{Kind: model.DeliverFile, Owner: "nginx", Mode: model.ModeGroup, Manual: true}
	for _, c := range []struct {
		flag         string
		wanted, want model.Delivery
	}{
		{"unit", model.Delivery{Kind: model.DeliverNone}, old},
		{"owner", model.Delivery{Kind: model.DeliverNone, Owner: "www"}, model.Delivery{Kind: model.DeliverFile, Owner: "www", Mode: old.Mode, Manual: true}},
		{"codes", model.Delivery{Kind: model.DeliverStdin}, model.Delivery{Kind: model.DeliverStdin, Manual: true}},
		{"codes", model.Delivery{Kind: model.DeliverNone}, model.Delivery{Kind: model.DeliverNone}},
	} {
		if got := changedDelivery(old, c.wanted, func(flag string) bool { return flag == c.flag }); got != c.want {
			t.Errorf("--%s with %+v gives %+v, want %+v", c.flag, c.wanted, got, c.want)
		}
	}
}
