# Has the host stop a command that would otherwise wait for its deployer.
# uses: acting.sh

! is_our_command || true >"$acting"
