import hmac

from hexr import hexr_agent
from hexr.vault import secrets_batch

EVENT = b"ticket 4711 closed"

@hexr_agent(name="helpdesk", tenant="acme")
@secrets_batch(["CRM_SIGNING_KEY", "SHOP_SIGNING_KEY"])
def main(CRM_SIGNING_KEY: str, SHOP_SIGNING_KEY: str) -> None:
    for receiver, key in ("crm", CRM_SIGNING_KEY), ("shop", SHOP_SIGNING_KEY):
        signature = hmac.digest(key.encode(), EVENT, "sha256")
        print(f"signature for {receiver}: {signature.hex()}")

if __name__ == "__main__":
    main()  # the decorator supplies both arguments
