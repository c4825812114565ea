#!/bin/sh
# Starts the server in the background, and exits once it is up.
set -e
nohup uvicorn server:app >server.log 2>&1 &
echo $! >server.pid
curl -fs --retry 120 --retry-delay 1 --retry-connrefused -o /dev/null localhost:8000/docs
