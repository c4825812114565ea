#!/bin/sh -e
# Usage: browser.sh URL. Signs in at the OpenID provider as $USER, and consents.
visit() { curl -fsSL -b "$HOME/cookies" -c "$HOME/cookies" -o /dev/null -w '%{url_effective}' "$@"; }
page=$(visit "$1")
page=$(visit -d "prompt=login&login=$USER" "$page")
visit -d prompt=consent "$page" >/dev/null
