from secrets import token_hex

from hexr import hexr_agent
from hexr.vault import VaultClient

@hexr_agent(name="helpdesk", tenant="acme")
def main() -> None:
    vault = VaultClient()
    generated = token_hex(32)
    version = vault.put("CRM_SIGNING_KEY", generated)  # each run adds a version
    if vault.get("CRM_SIGNING_KEY") == generated:
        print(f"version {version} is current")

if __name__ == "__main__":
    main()
