# The script in front has printed the failed units already.
unit_changes | grep -E '^(unit|unit-before|across-boot|deaf|units-compared) ' || :
