# Prints the file $folder/$name.
enter || exit
while [ -L "./$name" ]; do
    follow "$name" || exit
    case $target in /*) ;; *) target=$cwd/$target ;; esac
    folder=${target%/*}/ name=${target##*/}
    enter || exit
done
if [ -f "./$name" ]; then
    content "$limit"
elif [ -e "./$name" ]; then
    echo "it is a $(stat -c %F "./$name")" >&2
    exit 1
else
    echo "it is not there" >&2
    exit 1
fi
