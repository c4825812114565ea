package fsm

import (
	"encoding/hex"
	"strings"
)

// One directory holds the overdue secrets of all scopes, by the keys of their records. An operator who is alerted to one knows
// neither its tenant nor its process, and no call lists those.

func overdueKey(r Rows) []byte { return r.Opaque("overdue") }

// setOverdue marks a record, or takes the mark away. The caller saves the record.
func (x *access) setOverdue(r *record, overdue bool) {
	all, entry := directory{x.t, overdueKey(x.t)}, hex.EncodeToString(r.key)
	if r.head.Overdue = overdue; overdue {
		x.st.Overdue++
		all.add(entry)
	} else {
		x.st.Overdue--
		all.remove(entry)
	}
}

// listOverdue reads one page of the overdue secrets of all scopes. Their order means nothing.
func listOverdue(rows Rows, q ListQuery) (page ListPage) {
	last := q.After
	scan(rows, overdueKey(rows), 0, q.After, func(entry string) bool {
		if entry == q.After {
			return true
		}
		if len(page.Secrets) == q.Limit || page.Looked >= maxListLooks {
			page.Next = last
			return false
		}
		last = entry
		page.Looked++
		key, _ := hex.DecodeString(entry)
		if r := readRecord(rows, key, q.TrustDomain); r != nil && strings.HasPrefix(r.path, q.Prefix) {
			page.Secrets = append(page.Secrets, r.metadata(rows, q.Now))
		}
		return true
	})
	return page
}
