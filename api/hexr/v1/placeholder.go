package hexrv1

// PlaceholderMark begins every placeholder: the text that a program gets in place of a brokered value.
const PlaceholderMark = "hexr~"
