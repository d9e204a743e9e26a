package apiserver

import (
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A node that has not seen its own change yet still describes the new account.
func TestAddPersonOnALateNode(t *testing.T) {
	slow := *nodetest.Host(t)
	slow.Cluster = nodetest.Late(slow.Cluster)
	c := &call{ctx: t.Context(), actor: nodetest.Console.Actor, m: &node.Member{Accounts: people.New(&slow, people.Deps{WeakHashes: true})}}

	roles := []model.RoleGrant{{Role: model.SecurityOfficer}}
	added, err := addPerson(c, api.AddPersonRequest{Name: "anna", FullName: "Anna", Roles: roles})
	if err != nil || added.Password == "" || added.FullName != "Anna" || !added.MustChange || !reflect.DeepEqual(added.Roles, roles) {
		t.Errorf("%+v, %v", added.Person, err)
	}
}
