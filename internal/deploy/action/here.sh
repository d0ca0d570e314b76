# Becomes the command in "$@". One stream keeps the order of what it prints.
exec 2>&1
exec "$@"
