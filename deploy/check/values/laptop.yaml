# A cluster of one machine, to try it.
spread: ""
example: true
unseal: file:/etc/hexrd/wrapper.key
backup: {to: none, separate: true}
archive: file:/archive/
