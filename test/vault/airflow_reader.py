"""Prints an Airflow variable at the start and for each line of input. It keeps one backend, and so one session."""

from airflow.configuration import ensure_secrets_loaded

backend = ensure_secrets_loaded()[0]
while True:
    print("read", backend.get_variable("color"), flush=True)
    input()
