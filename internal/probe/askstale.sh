# Reads only which services are stale.
# uses: stale.sh
say_stale
