package hexrv1

// PlaceholderMark is in every placeholder: the text that a program gets in place of a hidden value. A binding's lead may precede it.
const PlaceholderMark = "hexr~"
