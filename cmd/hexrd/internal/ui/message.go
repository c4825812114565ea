package ui

import (
	"fmt"
	"strings"
)

// phrase is a part of a message. The template escapes both kinds.
type phrase struct {
	Text   string
	IsCode bool
}

// phrases splits an error or a string that was written for a terminal, where backticks enclose commands.
// A message with an unpaired backtick stays as it is.
func phrases(message any) (all []phrase) {
	text := fmt.Sprint(message)
	if strings.Count(text, "`")%2 == 1 {
		return []phrase{{Text: text}}
	}
	for i, part := range strings.Split(text, "`") {
		all = append(all, phrase{Text: part, IsCode: i%2 == 1})
	}
	return all
}
