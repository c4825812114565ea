package hexrv1

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Printable makes a text safe to print on a terminal as one line. It replaces every invisible character, such as ESC or a
// right-to-left override, with a JSON escape like \u001b. So a JSON text stays the same JSON.
func Printable(s string) string {
	if !strings.ContainsFunc(s, invisible) {
		return s
	}
	var out strings.Builder
	for _, r := range s {
		if !invisible(r) {
			out.WriteRune(r)
			continue
		}
		for _, unit := range utf16.Encode([]rune{r}) {
			_, _ = fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	return out.String()
}

func invisible(r rune) bool {
	if r < unicode.MaxASCII { // most text, which needs no tables
		return r < ' '
	}
	const brailleBlank = '\u2800'
	return r == brailleBlank || !unicode.IsGraphic(r) || unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}
