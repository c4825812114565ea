apiVersion: v2
name: hexrd
description: Keeps the credentials of AI agents
type: application
# deploy/version.sh writes both versions.
version: "0.11.0"
appVersion: "0.11.0"
kubeVersion: ">=1.29.0-0" # the example's sidecar starts before its agent
home: https://github.com/hexrdev/hexrd
