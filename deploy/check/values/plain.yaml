# The chart with only the values that it requires.
unseal: file:/etc/hexrd/wrapper.key
backup: {to: "file:/backups/"}
archive: none
