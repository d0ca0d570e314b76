# Reads only which units have failed.
# uses: units.sh failures.sh
# global: scope - for units

scope=recent
units
failures
