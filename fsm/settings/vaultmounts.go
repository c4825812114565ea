package settings

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

var mountName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9._-]*$`)

// HasVaultMount reports whether an operator has made name an alias of the mount "secret".
func HasVaultMount(s *fsmpb.Settings, name string) bool {
	for alias := range strings.SplitSeq(s.GetVaultMounts(), ",") {
		if alias == name {
			return name != ""
		}
	}
	return false
}

func checkVaultMounts(list string) error {
	if list == "" {
		return nil
	}
	for name := range strings.SplitSeq(list, ",") {
		switch name {
		case "tenant", "agent", "process", "auth", "sys", "cubbyhole", "identity":
			return fmt.Errorf("vault_mounts: the name %s is reserved", name)
		}
		if !mountName.MatchString(name) {
			return errors.New("vault_mounts must be a list such as airflow,apps: each name starts with a letter, and has only letters, digits and ._-")
		}
	}
	return nil
}
