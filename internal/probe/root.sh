# Lets functions read another tree than the host's own, such as the disk of a test machine.
# optional: root
# global: root - goes in front of paths; empty on a host

root=${root:-}
