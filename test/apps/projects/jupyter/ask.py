"""Plays the user: asks JupyterLab for a kernel, and runs a cell in it."""

from pathlib import Path

import requests
from jupyter_client import BlockingKernelClient, find_connection_file

kernel = requests.post("http://localhost:8888/api/kernels?token=login", timeout=120).json()
client = BlockingKernelClient()
client.load_connection_file(find_connection_file(kernel["id"]))
client.start_channels(hb=False)
client.wait_for_ready(timeout=120)
reply = client.execute_interactive(Path("cell.ipy").read_text(), allow_stdin=False)
raise SystemExit(reply["content"]["status"] != "ok")
