package health

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestAdviceAfterAReplacementUnderANewName: n3 is dead, and n4 has joined instead. The cluster can lose a node again only once n3 is removed.
func TestAdviceAfterAReplacementUnderANewName(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.Start(t, 3)
	c.Stop("n3")
	c.Join("n4")
	operator := c.Client("/hexr/operator/ann", "n1")
	awaitAdvice := func(voters, canLose uint32) (advice string) {
		testcluster.Until(t, "the voters to change", func() bool {
			s, err := operator.Status(t.Context())
			m, _ := operator.Members(t.Context())
			advice = strings.Join(Problems(s, m, Details{}), "\n")
			return err == nil && Of(s, m).HasQuorum() && m.GetVoters() == voters && m.GetFailuresBorne() == canLose
		})
		return advice
	}
	if advice := awaitAdvice(4, 0); !strings.Contains(advice, "`hexrd members remove n3`") {
		t.Fatalf("the advice is %q", advice)
	}
	testcluster.Until(t, "the removal", func() bool { return operator.RemoveMember(t.Context(), "n3") == nil })
	if advice := awaitAdvice(3, 1); strings.Contains(advice, "members remove") {
		t.Errorf("afterwards, the advice is %q", advice)
	}
}
