# Prints the file $folder/$name, unless it has more than $most bytes.
# uses: place.sh util/standin/files.sh
# input: folder name most
# input: limit - the seconds that this may take

enter || exit
while [ -L "./$name" ]; do
    follow "$name" || exit
    case $target in /*) ;; *) target=$cwd/$target ;; esac
    folder=${target%/*}/ name=${target##*/}
    enter || exit
done
if [ -f "./$name" ]; then
    size=$(stat -c %s "./$name") || exit
    if [ "$size" -gt "$most" ]; then
        echo "it has $size bytes, but the limit for a file that a step gets is $most bytes" >&2
        exit 1
    fi
    content "$limit"
elif [ -e "./$name" ]; then
    echo "it is a $(stat -c %F "./$name")" >&2
    exit 1
else
    echo "it is not there" >&2
    exit 1
fi
