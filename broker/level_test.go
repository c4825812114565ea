package broker

import (
	"slices"
	"testing"

	"google.golang.org/grpc/codes"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

func TestLevelIsAnnouncedAfterAnUpgrade(t *testing.T) {
	var upgraded bool
	var sent []uint32
	vault := &levelAnnouncer{Vault: useFunc(func(req *hexrv1.UseRequest) (client.Used, error) {
		sent = append(sent, req.GetBrokerLevel())
		switch announced := req.GetBrokerLevel() != 0; {
		case announced && !upgraded:
			return client.Used{}, &client.Error{Code: codes.InvalidArgument}
		case !announced && upgraded:
			return client.Used{}, &client.Error{Code: codes.FailedPrecondition, Reason: "BROKER_TOO_OLD"}
		}
		return client.Used{}, nil
	})}
	for i, want := range [][]uint32{{2, 0}, {0}, {0, 2}, {2}} {
		upgraded, sent = i >= 2, nil
		if _, err := vault.Use(t.Context(), &hexrv1.UseRequest{}); err != nil || !slices.Equal(sent, want) {
			t.Errorf("use %d announced %v, want %v: %v", i, sent, want, err)
		}
	}
}
