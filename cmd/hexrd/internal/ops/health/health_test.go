package health

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

func ago(d time.Duration) *timestamppb.Timestamp { return timestamppb.New(time.Now().Add(-d)) }

func TestStatusNamesIssuersWhoseLoginsWillFail(t *testing.T) {
	t.Parallel()
	for want, confirmed := range map[string]*timestamppb.Timestamp{
		"": ago(62 * time.Minute), "no keys yet": nil, "has stopped": ago(2 * time.Hour), "have expired": ago(8 * 24 * time.Hour),
	} {
		sets := []*hexrv1.OIDCKeySet{{ConfirmedAt: confirmed}}
		got := strings.Join(issuerProblems([]*hexrv1.OIDCIssuer{{Name: "k8s", KeySets: sets}, {Name: "fixed", StaticKeys: true, KeySets: sets}}), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "fixed") {
			t.Errorf("want %q, got %q", want, got)
		}
	}
}

func TestStatusNamesExpiredCertificates(t *testing.T) {
	t.Parallel()
	m := &hexrv1.MembersResponse{ExpiringCertificates: []*hexrv1.ExpiringCertificate{{SpiffeId: "ID", ExpiresAt: ago(time.Hour)}}}
	if out := strings.Join(Problems(&hexrv1.StatusResponse{Node: "n1"}, m, nil), "\n"); !strings.Contains(out, "the certificate of ID expired at") {
		t.Error(out)
	}
}
