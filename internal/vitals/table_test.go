package vitals

import (
	"strings"
	"testing"
	"time"
)

// tableOf reads a scenario. That has the words for this node, and after each semicolon those for another voter.
func tableOf(t *testing.T, scenario string) Table {
	t.Helper()
	var all Entries
	for words := range strings.SplitSeq(scenario, ";") {
		e := Entry{Report: &Report{Role: "follower", Term: 2, Leader: "n9"}, Answered: true}
		for word := range strings.FieldsSeq(words) {
			switch word {
			case "well":
			case "leads":
				e.Role = "leader"
			case "led": // it said so before this node lost its leader
				e.Role, e.Asker = "leader", &Report{Leader: "n9"}
			case "deposed":
				e.Role, e.Term = "leader", 1
			case "leaderless":
				e.Leader = ""
			case "starting":
				e.Role = "starting"
			case "silent":
				e.Answered = false
			case "unknown":
				e = Entry{}
			case "stalled":
				e.LatestWrite = int64(4 * time.Second)
			case "low":
				e.Disk = uint32(spaceLow)
			case "critical":
				e.Disk = uint32(spaceCritical)
			default:
				t.Fatalf("%q has the unknown word %q", scenario, word)
			}
		}
		if len(all) > 0 && e.Asker == nil {
			e.Asker = all[0].Report
		}
		all = append(all, e)
	}
	return Table{Self: all[0].Report, Others: all[1:]}
}

func TestContact(t *testing.T) {
	for _, c := range []struct{ name, scenario, want string }{
		{"a single node", "leads", ""},
		{"the leader is unreachable", "well; leads silent; well", ""},
		{"no outgoing connections", "well; leads silent; silent", "alone"},

		{"an election", "leaderless; leads silent; well", ""},
		{"an election that began after the last poll", "leaderless; led; well", ""},
		{"a second election soon after the first", "leaderless; deposed; well", ""},
		{"a partition", "leaderless; leads silent; silent", "left out"},
		{"the others have not started", "leaderless; starting; unknown", "left out"},
		{"no incoming connections", "leaderless; leads; well", "left out"},

		{"a spare follower is stalled", "stalled; leads; well", ""},
		{"a former leader is stalled", "deposed stalled; leads; well", ""},
		{"a needed follower is stalled", "leads; stalled; silent", "disks stall"},
		{"the leader is stalled", "well; well; leads stalled", "disks stall"},
		{"without a majority, the disks are not to blame", "leaderless stalled; silent; silent", "left out"},
	} {
		table := tableOf(t, c.scenario)
		for verdict, got := range map[string]bool{"alone": table.IsAlone(), "left out": table.IsLeftOut(), "disks stall": table.DisksStall()} {
			if got != (verdict == c.want) {
				t.Errorf("%s (%s): %q is %t", c.name, c.scenario, verdict, got)
			}
		}
	}
}

func TestSpaceOfAMajority(t *testing.T) {
	for scenario, want := range map[string]Space{
		"low":                             spaceLow,
		"well; low":                       spaceLow,
		"well; critical; well":            spaceOK,
		"critical; well; well":            spaceOK,
		"critical; well; low":             spaceLow,
		"well; well; low; low":            spaceLow,
		"well; critical; well; low; well": spaceOK,
		"well; unknown; unknown":          spaceOK,
		"well; low silent; low silent":    spaceLow,
	} {
		if got := tableOf(t, scenario).Space(); got != want {
			t.Errorf("%s: %v, want %v", scenario, got, want)
		}
	}
}
