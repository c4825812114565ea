"""Keeps the roles of one process apart: code that declares a role runs as that role, or raises."""
