#!/bin/sh
# Ends the process groups that are still on its list when its input closes. "+ ID" adds one, and "- ID" takes it off.
groups=' '
while read -r change id; do
    case $change$groups in
    +*) groups="$groups$id " ;;
    -*" $id "*) groups="${groups%%" $id "*} ${groups#*" $id "}" ;;
    esac
done
for id in $groups; do
    kill -s TERM -- "-$id"
done
