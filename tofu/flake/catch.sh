#!/bin/sh
# Runs a command that prints a JSON object. If it fails, this prints an object with its messages instead, and succeeds.
# They are in base64, because a shell can't quote JSON.
if ! { messages=$("$@" 2>&1 >&3); } 3>&1; then
    printf '{"error": "%s"}\n' "$(printf %s "$messages" | base64 | tr -d '\r\n')"
fi
