# The file system that has $path.
# uses: say.sh
# optional: path - from the environment

needs Linux test -d /proc/self
shown=$(df -B1 --output=fstype,size,used,avail,pcent,target -- "$path") || exit
read -r type size used free percent mount <<END
${shown##*
}
END
say mount "$mount"
say type "$type"
say size "$size"
say used "$used"
say free "$free"
say usedPercent "${percent%\%}"
