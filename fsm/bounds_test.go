package fsm_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/fsmtest"
	"github.com/hexrdev/hexrd/seal"
)

// What DESIGN.md says there is at most.
const (
	mostBlocks   = 10_000
	mostTokens   = 1_000
	mostRules    = 4_000
	mostRefused  = 100
	mostMembers  = 64
	mostAdmitted = 4_096
	mostKeys     = 2_048
	mostReports  = 16
	longestPath  = 512

	mostRequests, mostOpenRequests = 500, 20
	longestReason                  = 400
)

// largest are the sizes of each table's largest row.
func (b bench) largest() map[fsm.Table]int {
	sizes := map[fsm.Table]int{}
	for key, row := range b.Machine.(*fsmtest.Model).Rows {
		sizes[fsm.Table(key[0])] = max(sizes[fsm.Table(key[0])], len(row))
	}
	return sizes
}

// TestStagedVersionsLeaveTheHead: an agent stages large metadata again and again, and
// gives it up in each way there is. The record stays as small as one with few versions.
func TestStagedVersionsLeaveTheHead(t *testing.T) {
	b := newCluster(t)
	first := put("k", agentScope, "v")
	first.GetPut().Labels = fullLabels() // each staged version gets them
	b.One(mainID, first, ok)
	generation := uint64(0)
	for i := range 200 {
		if i%5 == 0 {
			b.Now += int64(time.Minute)
			who := []string{mainID, provID}[i/5%2] // each begins where the other's lease has ended
			generation = b.One(who, begin("k", agentScope, time.Minute), ok).GetRotation().GetGeneration()
		}
		who := []string{mainID, provID}[i/5%2]
		pending := b.One(who, stage("k", agentScope, generation, "staged"), ok).GetRotation().GetPending()
		switch i % 20 {
		case 9:
			b.One(who, abort("k", agentScope, generation), ok)
		case 14:
			b.One(who, destroy("k", agentScope, pending), ok)
		}
	}
	if size := b.largest()[fsm.TableHead]; size > 1<<10 {
		t.Errorf("the head of a record with two versions has %d bytes", size)
	}
	list := b.One(mainID, &fsmpb.Access{Op: &fsmpb.Access_Versions{Versions: &fsmpb.Versions{Path: "k"}}}, ok).GetVersionList().GetVersions()
	if n := len(list); n != 2 || list[1].GetVersion() != 201 {
		t.Errorf("%d versions are kept, the newest is %d", n, list[n-1].GetVersion())
	}
}

// TestSiblings: an agent's process is denied what another process of it holds, and not
// told of what none does, however many there were.
func TestSiblings(t *testing.T) {
	b := newCluster(t)
	const many = 300
	scope := func(i int) string { return fmt.Sprintf("spiffe://hexr.cloud/agent/acme/bot/p%d", i) }
	all := func(do func(path, scope string) *fsmpb.Access) {
		for i := range many {
			b.One(mainID, do("k", scope(i)), ok)
		}
	}
	each := func(path, scope string) *fsmpb.Access { return put(path, scope, "v") }
	b.One(writerID, get("k", "", 0), none)
	all(each)
	all(each) // counts once
	b.One(writerID, get("k", "", 0), no)
	b.One(otherID, get("k", "", 0), none)
	if size := b.largest()[fsm.TableSiblings]; size > 11 {
		t.Errorf("a row of siblings has %d bytes", size)
	}
	all(del)
	b.One(writerID, get("k", "", 0), none)
	b.One(mainID, undel("k", scope(7)), ok)
	b.One(writerID, get("k", "", 0), no)
	b.One(mainID, destroy("k", scope(7), 1), ok)
	b.One(mainID, destroy("k", scope(7), 2), ok) // its last version
	b.One(writerID, get("k", "", 0), none)
	all(each) // ends the deletions
	b.One(mainID, destroy("k", scope(0), 0), ok)
	b.One(writerID, get("k", "", 0), no)
}

func fullLabels() map[string]string {
	labels := map[string]string{}
	for i := range 16 {
		labels[fmt.Sprintf("%064d", i)] = strings.Repeat("x", 256)
	}
	return labels
}

// fullBinding is nearly as large as they may be.
func fullBinding() *fsmpb.Binding {
	b := &fsmpb.Binding{}
	for i := range 8 {
		b.Targets = append(b.Targets, &fsmpb.Target{
			Host: fmt.Sprintf("%d.example", i), Prefix: "/" + strings.Repeat("x", 81), Place: fsmpb.Target_PLACE_HEADER, Name: strings.Repeat("x", 147),
		})
	}
	return b
}

// TestLargestRows plays an agent, a provisioner, an operator and nodes that make every
// kind of row as large as they are let. No accepted access makes Apply fail, and no row is
// larger than DESIGN.md says.
func TestLargestRows(t *testing.T) {
	if testing.Short() {
		t.Skip("it makes many large rows")
	}
	b := newCluster(t)
	greedyAgent(b)
	greedyRequests(b)
	greedyBinding(b)
	greedyOperator(b)
	greedyNodes(b)
	most := designedBounds(t)
	grown := b.largest()
	for kind, size := range grown {
		if bound, known := most[kind]; !known || size > bound {
			t.Errorf("a row of table %c has %d bytes; DESIGN.md allows %d", kind, size, bound)
		}
	}
	for _, kind := range []fsm.Table{fsm.TableMembers, fsm.TableTokens, fsm.TableBlocked, fsm.TableIdentity, fsm.TableHead, fsm.TableValue, fsm.TableLabels, tableBinding, fsm.TableDirectory, fsm.TableKeys, fsm.TableSecretRequests, fsm.TableWitnessed} {
		if grown[kind] < most[kind]/3 {
			t.Errorf("table %c: the test grew a row to %d bytes only, of %d", kind, grown[kind], most[kind])
		}
	}
}

var designedRow = regexp.MustCompile("(?m)^\\| ((?:`[a-zA-Z]`,? ?)+) \\| ([0-9,]+) (KiB|MiB) \\|")

// designedBounds reads the table of DESIGN.md.
func designedBounds(t *testing.T) map[fsm.Table]int {
	t.Helper()
	text, err := os.ReadFile("DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	most := map[fsm.Table]int{}
	for _, row := range designedRow.FindAllStringSubmatch(string(text), -1) {
		n, err := strconv.Atoi(strings.ReplaceAll(row[2], ",", ""))
		if err != nil {
			t.Fatal(err)
		}
		for _, kind := range strings.Split(row[1], ", ") {
			most[fsm.Table(kind[1])] = n * map[string]int{"KiB": 1 << 10, "MiB": 1 << 20}[row[3]]
		}
	}
	return most
}

func greedyAgent(b bench) {
	b.Set("versions_kept", "100")
	b.Set("value_max_bytes", strconv.Itoa(1<<20))
	long := func(i int) string { return fmt.Sprintf("%s/%06d", strings.Repeat("p", longestPath-7), i) }
	b.All(ok, b.Access(mainID, &fsmpb.Access{Op: &fsmpb.Access_Put{Put: &fsmpb.Put{
		Path: "large", Scope: agentScope, Sealed: bytes.Repeat([]byte("s"), seal.MaxSealed), Size: seal.MaxValue,
	}}}))
	var accesses []*fsmpb.Access
	for range 150 {
		a := bind(long(0), agentScope, "v", fullBinding())
		a.GetPut().Labels, a.GetPut().Role, a.GetPut().Size = fullLabels(), awsRole("a"), 0
		a.GetPut().Role.Settings["role_arn"] += strings.Repeat("r", 960)
		accesses = append(accesses, b.Access(provID, a))
	}
	for i := range 1000 {
		accesses = append(accesses, b.Access(mainID, put(long(i+1), agentScope, "v")))
	}
	b.All(ok, accesses...)
	rotated := put(long(0), agentScope, "v") // a role is not rotated
	rotated.GetPut().Labels = fullLabels()
	rotated.GetPut().Binding = exchanged(clientCredentials)
	rotated.GetPut().Binding.Targets = fullBinding().GetTargets()[1:]
	rotated.GetPut().Binding.Exchange.Params = map[string]string{"scope": strings.Repeat("s", 4000)}
	b.One(operID, raise(1, uint32(len(b.State().EveryJoin()))), ok)
	b.One(provID, rotated, ok)
	b.One(provID, begin(long(0), agentScope, time.Hour), ok)
	for range 20 {
		b.All(ok, b.Access(provID, stage(long(0), agentScope, 1, "v")))
	}
}

// greedyBinding replaces versions whose binding has as many CA certificates as it may.
func greedyBinding(b bench) {
	b.One(operID, raise(3, uint32(len(b.State().EveryJoin()))), ok)
	for range 101 {
		b.One(provID, putAs(password, trusting(postgres("app"), strings.Repeat(someCA, 10<<10/len(someCA)), false)), ok)
	}
}

// greedyRequests has 25 agents of a tenant ask for as much as they may, with answers as long as they may be.
func greedyRequests(b bench) {
	tenant, text := strings.Repeat("t", 63), strings.Repeat("r", longestReason)
	provisioner := "spiffe://" + td + "/hexr/provisioner/" + tenant + "/p"
	path := func(n int) string { return fmt.Sprintf("%s%03d", strings.Repeat("p", longestPath-3), n) }
	for i := range mostRequests {
		agent := fmt.Sprintf("spiffe://%s/agent/%s/%063d/", td, tenant, i/mostOpenRequests)
		asked := b.One(agent+"main", ask(path(i), text), ok).GetSecretRequest()
		b.One(provisioner, deny(path(i), agent+"*", asked.GetId(), text), ok)
	}
	for i := range mostRequests { // each takes the place of an answer
		b.One(fmt.Sprintf("spiffe://%s/agent/%s/%063d/main", td, tenant, i/mostOpenRequests), ask(path(i+mostRequests), text), ok)
	}
	b.One("spiffe://"+td+"/agent/"+tenant+"/another/main", ask("k", text), full)
}

func greedyOperator(b bench) {
	word := func(i int) string { return fmt.Sprintf("%063d", i) }
	var blocks, tokens []*fsmpb.Access
	for i := range mostBlocks {
		subject := "spiffe://" + td + "/agent/" + word(i) + "/" + word(i) + "/" + word(i)
		blocks = append(blocks, b.Access(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: subject}}}))
	}
	b.All(ok, blocks...)
	b.One(operID, &fsmpb.Access{Op: &fsmpb.Access_Block{Block: &fsmpb.Block{Subject: "agent/one/more"}}}, full)
	token := func(i int) *fsmpb.Access {
		hash := binary.BigEndian.AppendUint64(nil, uint64(i))
		return &fsmpb.Access{Op: &fsmpb.Access_TokenCreate{TokenCreate: &fsmpb.TokenCreate{
			Hash: append(hash, make([]byte, 32-len(hash))...), NodeId: word(i), Ttl: int64(time.Hour),
		}}}
	}
	for i := range mostTokens {
		tokens = append(tokens, b.Access(operID, token(i)))
	}
	b.All(ok, tokens...)
	b.One(operID, token(mostTokens), full)
	rule := func(i int) *fsmpb.Access {
		return identityAdd(&fsmpb.IdentityRule{Id: longID("rule", i), Class: "agent", Tenant: word(i), Agent: word(i), Process: word(i)})
	}
	b.One(operID, raise(4, uint32(len(b.State().EveryJoin()))), ok)
	var rules []*fsmpb.Access
	for i := range mostRules {
		rules = append(rules, b.Access(operID, rule(i)))
	}
	b.All(ok, rules...)
	b.One(operID, rule(mostRules), full)
	b.Set("audit_witnesses", strings.Repeat("w", 8<<10))
	b.One(fsmtest.Witness, &fsmpb.Access{Op: &fsmpb.Access_AuditWitnessed{AuditWitnessed: &fsmpb.AuditWitnessed{
		Checkpoint: bytes.Repeat([]byte("s"), fsm.MaxWitnessed), Size: 1,
	}}}, ok)
}

// longID is a SPIFFE ID of the greatest length.
func longID(kind string, i int) string {
	id := fmt.Sprintf("spiffe://%s/%s/%d/", td, kind, i)
	return id + strings.Repeat("x", fsm.MaxID-len(id))
}

// greedyNodes refuse callers, join and leave until none may, and hold as many keys as there can be.
func greedyNodes(b bench) {
	for i := range 2 * mostRefused {
		b.One(nodeID, &fsmpb.Access{Op: &fsmpb.Access_IdentityRefused{IdentityRefused: &fsmpb.IdentityRefused{Id: longID("refused", i), Count: math.MaxUint64}}}, ok)
	}
	if n := len(b.State().Identities.GetRefused()); n != mostRefused {
		b.T.Errorf("%d refused identities are kept", n)
	}
	b.Set("join_without_token", "true")
	b.Configure("n1")
	name := func(i int) string { return fmt.Sprintf("n%062d", i) }
	join := func(i int) *fsmpb.Access {
		a := b.Access(nodeNamed(name(i)), &fsmpb.Access{Op: &fsmpb.Access_Join{Join: &fsmpb.Join{
			Address: strings.Repeat("a", 255) + ":65535", AuditKey: make([]byte, 32), TokenHash: make([]byte, 32),
		}}})
		a.Node = name(i)
		return a
	}
	joined := 0
	fill := func() {
		var joins []*fsmpb.Access
		for range mostMembers - 1 {
			joins = append(joins, join(joined))
			joined++
		}
		b.All(ok, joins...)
	}
	for joined+2*(mostMembers-1) < mostAdmitted {
		fill()
		b.All(full, join(mostAdmitted))
		var removals []*fsmpb.Access
		for i := joined - (mostMembers - 1); i < joined; i++ {
			removals = append(removals, b.Access(operID, removal(name(i), uint64(i))))
		}
		b.All(ok, removals...)
	}
	var rotations []*fsmpb.Access
	for id := range uint32(mostKeys) {
		rotations = append(rotations, b.Access(operID, keyAdd(storage, id+1)),
			b.Access(nodeID, keyDurable(storage, id+1, printA)), b.Access(nodeID, activate(storage, id+1)))
	}
	b.All(ok, rotations...)
	b.One(operID, keyAdd(storage, mostKeys+1), full)
	fill()
	var reports []*fsmpb.Access
	for i := joined - (mostMembers - 1); i < joined; i++ {
		for first := uint32(1); first < mostKeys; first += mostReports {
			report := &fsmpb.KeyDurable{}
			for id := first; id < first+mostReports; id++ {
				report.Keys = append(report.Keys, &fsmpb.KeyReport{Kind: storage, KeyId: id, Fingerprint: printA})
			}
			reports = append(reports, b.Access(nodeNamed(name(i)), &fsmpb.Access{Op: &fsmpb.Access_KeyDurable{KeyDurable: report}}))
		}
	}
	b.All(ok, reports...)
}
