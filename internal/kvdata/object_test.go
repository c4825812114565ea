package kvdata

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
)

func nested(depth int) string {
	return strings.Repeat(`{"b":"\n","a":`, depth) + "0" + strings.Repeat("}", depth)
}

func TestNormalizeRefuses(t *testing.T) {
	for _, bad := range []string{
		``, `{`, `{"a"}`, `{"a":}`, `{"a":1,}`, `{1:2}`, `[1}`, `[1 2]`, `}`, `{} {}`, `{} "`, `{"a":01}`, nested(maxDepth + 1),
		`{"a":1,"b":2,"\u0061":3}`, `[{"a":1,"a":1}]`, `{"a":"\ud800"}`, `{"\ud800":1}`, "{\"a\":\"\xff\"}",
	} {
		if got, err := Normalize([]byte(bad)); err == nil {
			t.Errorf("%q was accepted as %q", bad, got)
		}
	}
}

func TestCutData(t *testing.T) {
	data, rest, err := CutData([]byte(`{"z": {"data": {}}, "data": {"data": {}, "a": "\u2028"}, "a": 1}`))
	if string(data) != `{"a":"\u2028","data":{}}` || string(rest) != `{"a":1,"data":null,"z":{"data":{}}}` || err != nil {
		t.Errorf("got %s, %s, %v", data, rest, err)
	}
}

func TestObjectsAreNeverDecoded(t *testing.T) {
	text := []byte(`{"a":[` + strings.Repeat(nested(maxDepth-2)+",", 100) + `0]}`)
	if allocations := testing.AllocsPerRun(1, func() {
		o, err := Normalize(text)
		if err == nil {
			_, err = Object(o).Merge(o)
		}
		if err != nil {
			t.Fatal(err)
		}
	}); allocations > 500 {
		t.Errorf("%v allocations for 9,800 objects", allocations)
	}
}

func TestObjectAgreesWithData(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 3000 {
		if old, patch := randomObject(random, 3), randomObject(random, 3); !compareWithData(t, old, patch) {
			t.Fatalf("%s or %s was refused", old, patch)
		}
	}
}

func FuzzObject(f *testing.F) {
	for _, c := range cases {
		f.Add(c.data, `{"a":{"z":null,"c":{"d":null}}}`)
	}
	f.Fuzz(func(t *testing.T, old, patch string) { compareWithData(t, old, patch) })
}

func randomObject(random *rand.Rand, depth int) string {
	names := []string{`""`, `"\u0061"`, `"a!"`, `"\n"`, `"value"`, `"value_base64"`, `"\uffff"`, `"\ud83d\ude00"`, `"\u2028"`}
	values := []string{`null`, `true`, `-0`, `1.50E+3`, `"\/w=="`, `"{<\u2029\b\u001F\"["`, `[ ]`, `[null, {"b":null, "a":[1]}]`}
	var fields []string
	for _, i := range random.Perm(len(names))[:random.IntN(6)] {
		value := values[random.IntN(len(values))]
		if depth > 0 && random.IntN(3) == 0 {
			value = randomObject(random, depth-1)
		}
		fields = append(fields, names[i]+" : "+value)
	}
	return "{ " + strings.Join(fields, ", ") + "}"
}

// compareWithData checks that a write and a patch store the same bytes as maps would. It reports whether both texts were accepted.
func compareWithData(t *testing.T, old, patch string) bool {
	same := func(o Object, d Data) {
		got, gotObject, err := o.Value()
		if want, object, _ := d.Value(); err != nil || !bytes.Equal(got, want) || gotObject != object {
			t.Fatalf("%s with %s: got %s, %v; want %s", old, patch, got, err, want)
		}
	}
	var objects [2]Object
	var data [2]Data
	for i, text := range []string{old, patch} {
		o, err := Normalize([]byte(text))
		if err != nil || o[0] != '{' {
			return false
		}
		if objects[i] = o; json.Unmarshal([]byte(text), &data[i]) != nil {
			t.Fatalf("%q was accepted", text)
		}
		same(o, data[i])
	}
	merged, err := objects[0].Merge(objects[1])
	if err != nil {
		t.Fatal(err)
	}
	same(merged, mergeMaps(data[0], data[1]))
	return true
}

// mergeMaps is the algorithm of RFC 7396.
func mergeMaps(target, patch map[string]any) map[string]any {
	if target == nil {
		target = map[string]any{}
	}
	for name, change := range patch {
		switch change := change.(type) {
		case nil:
			delete(target, name)
		case map[string]any:
			inner, _ := target[name].(map[string]any)
			target[name] = mergeMaps(inner, change)
		default:
			target[name] = change
		}
	}
	return target
}
