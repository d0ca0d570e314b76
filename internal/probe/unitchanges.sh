# Follows observe, which has printed the failed units, and adds what has happened to the others.
# uses: units.sh

unit_changes | grep -E '^(unit|unit-before|across-boot|deaf|units-compared) ' || :
