package vaultapi

import (
	"context"
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// levelThree is a node of a cluster that cannot delete single versions. It has one secret.
type levelThree struct {
	Node
	versions []*hexrv1.VersionInfo
	hidden   error // refuses to list the versions
	deleted  bool
}

var errLevel = refusal.UpgradeNeeded.With("an operator must run `hexrd upgrade finish`")

func (*levelThree) DeleteVersion(context.Context, string, string, uint64) error   { return errLevel }
func (*levelThree) UndeleteVersion(context.Context, string, string, uint64) error { return errLevel }

func (n *levelThree) Call(_ context.Context, method string, _ proto.Message) (proto.Message, error) {
	if method == hexrv1.Vault_Versions_FullMethodName {
		return &hexrv1.VersionsResponse{Versions: n.versions}, n.hidden
	}
	n.deleted = method == hexrv1.Vault_Delete_FullMethodName
	return nil, nil
}

func TestDeleteBelowLevel4(t *testing.T) {
	type versions = []*hexrv1.VersionInfo
	current := &hexrv1.VersionInfo{Version: 2, Current: true}
	for name, c := range map[string]struct {
		node levelThree
		want error
	}{
		"one version":              {levelThree{versions: versions{current}}, nil},
		"a destroyed earlier one":  {levelThree{versions: versions{{Version: 1, Destroyed: true}, current}}, nil},
		"a pending one":            {levelThree{versions: versions{current, {Version: 3, Pending: true}}}, nil},
		"an earlier one":           {levelThree{versions: versions{{Version: 1}, current}}, errLevel},
		"versions it may not list": {levelThree{hidden: errDenied}, errDenied},
	} {
		r := &Request{node: &c.node, path: "k", mount: mount{scope: "writer"}}
		_, err := r.deleteLatest(t.Context())
		if !errors.Is(err, c.want) || c.node.deleted != (err == nil) || err != nil && !strings.Contains(err.Error(), "hexrd upgrade finish") {
			t.Errorf("%s: %v, deleted: %t", name, err, c.node.deleted)
		}
		if err := r.undelete(t.Context(), 2); err != nil || c.node.deleted {
			t.Errorf("%s: the undelete failed: %v", name, err)
		}
	}
}
