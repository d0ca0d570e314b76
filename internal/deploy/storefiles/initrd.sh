# Prints "file NAME" for those files in the initrd $initrd that package danger looks at, "line TEXT" for their lines about encrypted
# devices, and last "end", "unknown" if it is no archive, or "failed". It writes nothing, and needs no cpio.
# input: initrd
# global: offset - how far unpack has read

LC_ALL=C
export LC_ALL
rest() { tail -c +$((offset + 1)) "$initrd"; }

# unpack: prints the archives. Uncompressed ones with microcode may come first, with zeros between them.
unpack() {
    local trailer next program
    offset=0
    [ -r "$initrd" ] || return 1
    while :; do
        case $(rest | od -An -tx1 -N4 | tr -d ' ') in
        '') return 0 ;;
        30373037)
            trailer=$(rest | grep -abo -m 1 '0000000[bB]00000000TRAILER!!!' | sed 's/:.*//; q')
            [ -n "$trailer" ] || return 1
            rest | head -c $((trailer + 27))
            offset=$((offset + trailer + 27))
            continue
            ;;
        00*)
            next=$(rest | od -An -v -tx1 -w1 | grep -nv -m 1 00) || return 0
            offset=$((offset + ${next%%:*} - 1))
            continue
            ;;
        28b52ffd) program=zstd ;;
        1f8b*) program=gzip ;;
        fd377a58 | 5d00*) program=xz ;;
        425a68*) program=bzip2 ;;
        02214c18) program=lz4 ;;
        894c5a4f) program=lzop ;;
        *) return $((offset == 0 ? 2 : 1)) ;;
        esac
        rest | "$program" -dc || return 1
        return 0
    done
}

{
    unpack 2>/dev/null
    printf '\nunpacked %s\n' $?
} | tr -s '\000' '\n' | grep -aE '070701|cryptsetup luksOpen | /dev/| (PART)?(UUID|LABEL)=|^unpacked ' | sed -E 's/.*070701[0-9A-Fa-f]{96}00000000/file /' | awk '
    { last = $0 }
    /^file / { name = $0; if (/\.ko(\.[a-z]+)?$|\.link$|bin\/sshd$|crypttab$|stage-1-init\.sh$|modules\.dep$/) print; next }
    name ~ /crypttab$/ || (name ~ /stage-1-init\.sh$/ && /luksOpen/) { print "line " $0 }
    END { print (last == "unpacked 0" ? "end" : last == "unpacked 2" ? "unknown" : "failed") }'
