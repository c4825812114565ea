# Every role of the helpdesk works on tickets.
vault.put("TICKETS_TOKEN", "example-tickets")

# Only one role pays money back. The others get AccessDeniedError.
vault.put("PAYMENTS_TOKEN", "example-payments", scope="refunds")
