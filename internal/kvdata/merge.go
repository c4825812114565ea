package kvdata

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
)

// Merge returns the result of a JSON merge patch (RFC 7396). Both objects are sorted, so it reads each once.
func (o Object) Merge(patch Object) (Object, error) {
	m := merger{old: cursor{reader: newReader(o)}, patch: cursor{reader: newReader(patch)}, out: make([]byte, 0, len(o)+len(patch))}
	m.object(true)
	return m.out, cmp.Or(m.old.err, m.patch.err)
}

type merger struct {
	old, patch cursor
	out        []byte
}

// cursor is a reader that remembers the name of its current field.
type cursor struct {
	reader
	quoted, name []byte
}

// next moves to the value of the next field. At the end of the object it moves past it, and reports false.
func (c *cursor) next() bool {
	if !c.more() {
		c.skip()
		return false
	}
	c.quoted = append(c.quoted[:0], c.raw()...)
	c.name, _ = jsontext.AppendUnquote(c.name[:0], c.quoted) // the reader has checked it
	return true
}

// first enters an object, and is otherwise like next.
func (c *cursor) first() bool {
	c.skip()
	return c.next()
}

// object merges the patch's next object into the old one, or into an empty one.
func (m *merger) object(hasOld bool) {
	m.out = append(m.out, '{')
	inOld, inPatch := hasOld && m.old.first(), m.patch.first()
	for inOld || inPatch {
		switch order := bytes.Compare(m.old.name, m.patch.name); {
		case !inPatch, inOld && order < 0:
			m.copyField(&m.old)
			inOld = m.old.next()
		case inOld && order == 0:
			m.change(true)
			inOld, inPatch = m.old.next(), m.patch.next()
		default:
			m.change(false)
			inPatch = m.patch.next()
		}
	}
	m.out = append(m.out, '}')
}

// change applies the patch's current field. If hasOld is set, it also consumes the old value.
func (m *merger) change(hasOld bool) {
	kind := m.patch.PeekKind()
	if hasOld && (kind != '{' || m.old.PeekKind() != '{') {
		m.old.raw()
		hasOld = false
	}
	switch kind {
	case 'n':
		m.patch.skip()
	case '{':
		m.copyName(&m.patch)
		m.object(hasOld)
	default:
		m.copyField(&m.patch)
	}
}

func (m *merger) copyName(from *cursor) { m.out = append(append(separate(m.out), from.quoted...), ':') }

func (m *merger) copyField(from *cursor) {
	m.copyName(from)
	m.out = append(m.out, from.raw()...)
}
