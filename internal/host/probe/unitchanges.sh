# Follows observe, which has printed the failed units, and adds what has happened to the others, and inside containers.
# uses: units.sh containers.sh

unit_changes | grep -E '^(unit|unit-before|across-boot|deaf|units-compared) ' || :
say_containers all
