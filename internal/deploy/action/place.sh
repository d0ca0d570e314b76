# $folder/$name is the path of a file; $key stands for it in $state/old. Another user may own the folder, or
# one on the way to it, and exchange what is in there at any moment. So the scripts stay in folders that they
# have entered, and nobody else can enter the one where they make a file. That protects root's rights, so a user who isn't
# root goes without it. It needs Linux: elsewhere, root stays in folders that only root can change.
# uses: util/standin/timeout.sh util/standin/files.sh
# input: folder name
# optional: key - for workshop
# global: cwd - set by arrive
# global: target links - set by follow
# global: work - set by workshop

if [ "$(id -u)" = 0 ]; then wary=1; else wary=; fi

# arrive FOLDER: goes there, and fails if a link has led elsewhere. It asks the kernel: bash works out $PWD apart from
# its chdir(2), and misses a link that is there only for that moment. cwd is the present folder, and empty for /.
# The path counts only on a mount of ours: a link to /proc/PID/root leads into a user's own mount namespace, where any
# folder can have any path. mountinfo lacks the mount of / in a chroot.
arrive() {
    local mount
    cd -P "${1:-/}" || return
    [ -z "$wary" ] || [ "$(env pwd -P && echo .)" = "$(printf '%s\n.' "${1:-/}")" ] || return
    if [ -n "$wary" ] && on_linux; then
        mount=$(mount_of .) && [ -n "$mount" ] || return
        grep -q "^$mount " /proc/self/mountinfo || [ "$mount" = "$(mount_of /)" ] || return
    fi
    cwd=${1%/}
}

# mount_of FOLDER: prints the id of its mount, which no mount of another namespace has.
mount_of() { ! on_linux || sed -n 's/^mnt_id:[[:space:]]*//p' /proc/self/fdinfo/0 <"$1"; }

# exchanged PATH: fails with that reason.
exchanged() {
    echo "$1 was exchanged just now" >&2
    return 1
}

# guarded: whether only root, Nix or the kernel can make links in the present folder, and give it its path. The owner
# of a folder above could rename any of root's to that. From the top down, each folder that passes stays where it is.
guarded() {
    local below above
    [ -n "$wary" ] || return 0
    case $cwd in /nix/store | /proc) return 0 ;; esac
    on_linux || case $cwd in /nix/store/*) return 0 ;; esac
    below=$cwd/ above=
    while [ -n "$below" ]; do
        above=${above%/}/${below%%/*} below=${below#*/}
        [ -n "$(find "$above" -maxdepth 0 -type d -user 0 \( ! -perm -020 ! -perm -002 -o -perm -1000 \))" ] || return
    done
    [ -n "$(find . -maxdepth 0 -samefile "$above" ! -perm -020 ! -perm -002)" ]
}

# follow LINK: sets target to where a link in the present folder leads. Another user's link could lead root astray.
links=0
follow() {
    if ! guarded; then
        echo "$cwd/$1 is a link that another user can change; name the path that it leads to" >&2
        return 1
    elif [ "$((links += 1))" -gt 40 ]; then
        echo "$cwd/$1 leads through more than 40 links" >&2
        return 1
    fi
    case $cwd/$1 in
    /proc/self | /proc/thread-self) target=$$ ;; # readlink would name itself, and be gone
    *) target=$(readlink "./$1") ;;
    esac
}

# enter: goes to $folder.
enter() {
    walk || return
    on_linux || guarded || {
        echo "another user can change $cwd or a folder above it, and only on Linux can root work safely there" >&2
        return 1
    }
}

# walk: goes there, through the links that can be trusted.
walk() {
    local rest next
    if [ ! -d "$folder" ]; then
        echo "there is no folder $folder" >&2
        return 1
    fi
    arrive "$folder" && return
    arrive / || return
    rest=$folder/
    while [ -n "$rest" ]; do
        next=${rest%%/*} rest=${rest#*/}
        case $next in
        '' | .) ;;
        ..) arrive "${cwd%/*}" || exchanged "${cwd%/*}" || return ;;
        *)
            if [ -L "./$next" ]; then
                follow "$next" || return
                rest=$target/$rest
                case $target in /*) arrive / || return ;; esac
            else
                arrive "$cwd/$next" || exchanged "$cwd/$next" || return
            fi
            ;;
        esac
    done
}

# identity FOLDER: prints what tells it from one that has taken its name, and perhaps its inode. It outlasts a reboot.
identity() { stat -c '%i,%.9W' "$1"; }

# which_folder FOLDER: prints the same with its mount, which holds only for now.
which_folder() { mount_of "$1" && identity "$1"; }

# replaceable: fails with a reason if $name is there and neither a file nor a link.
replaceable() {
    [ ! -e "./$name" ] || [ -f "./$name" ] || [ -L "./$name" ] || {
        echo "$folder/$name is a $(stat -c %F "./$name"), which no file replaces" >&2
        return 1
    }
}

# content SECONDS: prints the file $name, which may have become a link, a FIFO or endless since anybody has looked.
content() {
    if on_linux; then timeout "$1" dd if="./$name" iflag=nofollow,nonblock bs=128K status=none; else timeout "$1" cat "./$name"; fi
}

# digest SECONDS: prints the digest of $name, where it leads if it is a link, and "none" if it isn't there.
digest() {
    if [ -L "./$name" ]; then
        echo "link $(readlink "./$name")"
    elif [ -f "./$name" ]; then
        content "$1" | sha256sum | cut -d ' ' -f 1
    else
        echo none
    fi
}

# workshop: enters a new folder in the present one, which only root can enter. A killed script has
# perhaps left one. The file in it is called $work, too, as no file of anybody else is. It is empty.
workshop() {
    local here around
    work=.deploy-ssh-${key:-} here=$cwd
    # Never rm -r: the folder's owner can give this name to a tree that only root could remove.
    if [ -d "./$work" ] && [ ! -L "./$work" ]; then
        (arrive "$here/$work" && rm -f "$work")
    fi
    rm -df "./$work" && mkdir -m 700 "./$work" || return
    around=$(which_folder .) || return # only now: an overlay copies a folder at its first change
    # The folder's owner could have put another one in its place, also one of root's, or a link. The path can also lead
    # through another folder by now. Only root can move the workshop to another one, so .. stays what it is.
    if ! arrive "$here/$work" || [ "$(which_folder ..)" != "$around" ] ||
        [ -z "$(find . -maxdepth 0 -user "$(id -u)" ! -perm -020 ! -perm -002 -empty)" ]; then
        exchanged "$here/$work"
        return
    fi
    trap 'rm -f "$work"; rmdir "../$work"' EXIT
    # install drops the ACL that a new file inherits, by which the folder's owner could read it.
    install -m 600 /dev/null "$work"
}

# swap: puts the file $work in the place of $name, at once and for good.
swap() {
    [ -L "$work" ] || sync "$work" || return
    # shellcheck disable=SC2016 # Perl expands it
    if on_linux; then mv -fT "$work" "../$name"; else perl -e 'rename $ARGV[0], $ARGV[1] or die "$ARGV[1]: $!\n"' "$work" "../$name"; fi && sync ..
}
