# A folder of texts, links and scripts: see default.nix.
mkdir "$out"

# folder_of PATH: makes the folder that the path is in. Most are there, and a tree has
# hundreds of paths.
folder_of() {
  case $1 in
  */*) [ -d "$out/${1%/*}" ] || mkdir -p "$out/${1%/*}" ;;
  esac
}

printf '%s\n' "$files" | while read -r variable path; do
  [ -n "$variable" ] || continue
  folder_of "$path"
  eval "cp \"\$${variable}Path\" \"\$out/\$path\""
done
# One ln makes all links in bin that have the name of their target, because a system has over a hundred.
set --
while read -r path target; do
  [ -n "$path" ] || continue
  folder_of "$path"
  case $target in
  @out@/*) target=$out/${target#@out@/} ;;
  esac
  if [ "$path" = "bin/${target##*/}" ]; then
    set -- "$@" "$target"
  else
    ln -s "$target" "$out/$path"
  fi
done <<END
$links
END
[ $# = 0 ] || ln -s "$@" "$out/bin"
printf '%s\n' "$executable" | while read -r path; do
  [ -n "$path" ] || continue
  chmod +x "$out/$path"
done
