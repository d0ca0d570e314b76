# Finds out which boot loader starts this host, and which system it starts. Scripts in nixpkgs write the loaders' files; see
# nixos/modules/system/boot/loader. The system in the profile says which loader it installs and where. Only those files can show
# that another system starts. Not the newest files, because any loader that the host once had has left some.
# uses: root.sh say.sh installer.sh bootmount.sh
# input: in_profile - the system in the profile
# global: system_of - an awk function
# global: loader_places - set by find_loaders
# global: loader_answer - set by read_loader
# global: efi_value - set by efi_variable

# boot_entry: prints "loader NAME" and "boot-entry TOPLEVEL", or nothing where we can't judge that. "boot-once yes" says that this
# entry was chosen for the next boot only, and "boot-variable NAME" which variable has chosen it.
boot_entry() {
    local proof='' doubt='' reader folder entries
    if lacks_boot_partition "$in_profile"; then say boot-unmounted "$unmounted" && return; fi
    find_loaders
    [ -n "$loader_places" ] || return 0
    # With mirrors the firmware may start any, so one that leads elsewhere decides.
    while IFS='|' read -r reader folder entries; do
        read_loader "$reader" "$root$folder" "$root$entries"
        if [ -z "$loader_answer" ]; then doubt=1
        elif leads_to_profile; then proof=$loader_answer
        else proof=$loader_answer doubt='' && break
        fi
    done <<END
$loader_places
END
    [ -n "$doubt" ] || printf '%s\n' "$proof"
}

# find_loaders: sets $loader_places to where this host has its boot loader, in the form of installed_loaders.
find_loaders() {
    local esp
    read_installer "$in_profile"
    loader_places=$installer_facts
    [ -z "$loader_places" ] || return 0
    # An installer that we don't know may still write the usual files. Those that start its system are no leftovers.
    for esp in /boot /efi /boot/efi; do
        proves systemd_boot $esp /boot && return
        [ $esp = /boot ] || ! proves systemd_boot $esp $esp || return 0
    done
    proves grub /boot || proves extlinux /boot || proves init_script /sbin || :
}

proves() { read_loader "$1" "$root$2" "$root${3:-}" && leads_to_profile && loader_places="$1|$2|${3:-}"; }

# read_loader READER FOLDER ENTRIES: sets loader_answer to what one of the functions below says of the loader's file in FOLDER.
read_loader() {
    local file
    case $1 in
    systemd_boot | lanzaboote) file=$2/loader/loader.conf ;;
    grub) file=$2/grub/grub.cfg ;;
    extlinux) file=$2/extlinux/extlinux.conf ;;
    limine) file=$2/limine/limine.conf ;;
    init_script) file=$2/init ;;
    esac
    loader_answer=
    [ ! -r "$file" ] || loader_answer=$("$1" "$file" "$3")
    case $loader_answer in *"${newline}program "*) loader_answer=$(printf '%s\n' "$loader_answer" | follow_program) ;; esac
}

# follow_program: replaces the fact "program FILE" in its input by the system whose command line is built into that EFI program.
follow_program() {
    local fact found
    while read -r fact found; do
        if [ "$fact" = program ]; then
            LC_ALL=C tr -c '!-~' '\n' <"$found" | sed -n '/^init=\(.*\)\/init$/{s//boot-entry \1/p;q;}'
        else
            say "$fact" "$found"
        fi
    done
}

leads_to_profile() {
    case $loader_answer in *"boot-entry $in_profile" | *"boot-entry $in_profile"[[:space:]]*) return 0 ;; esac
    return 1
}

# system_of is an awk function for all loaders: in a kernel command line the toplevel stands before
# /init. Without awk on the host, the boot entry stays unknown.
system_of='function system_of(options) {
    if (!match(" " options " ", /[ \t]init=[^ \t]*\/init[ \t]/)) return ""
    return substr(options, RSTART + 5, RLENGTH - 12)
}'

# efi_variable NAME: sets efi_value to a variable of the firmware that systemd-boot reads. It has four bytes of
# attributes and then UTF-16. Given such a file itself, tail would seek in it, which efivarfs refuses.
efi_variable() {
    local file="$root/sys/firmware/efi/efivars/$1-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f"
    if [ -r "$file" ]; then efi_value=$(tr '\0' '\n' <"$file" | tail -c +5 | tr -d '\n'); else efi_value=; fi
}

# systemd_boot LOADER.CONF XBOOTLDR: chooses like systemd-boot 262 (src/boot/boot.c). Each choice is a pattern
# for an entry's ID, which is its file's name without the boot counter. Of the entries that fit, the
# first one in the menu starts. "preferred" skips entries without tries left. An entry without its
# kernel is not in the menu, and one without its initrd starts nothing. Unified kernel images can be
# entries, too, and so can systems that the loader finds by itself, such as Windows. We can't read what
# these start, so this prints nothing when the choice could be one of them. An entry
# that starts an EFI program leads to the system whose command line is built into it, as Xen's has it
# (xen-boot-builder.sh). With a third argument, so do the images of NixOS's generations.
systemd_boot() {
    local esp xbootldr once preferred default saved stubs
    esp=${1%/loader/loader.conf} xbootldr=$2 stubs=${3:-}
    set -- "$1" "$esp"/loader/entries/*.conf "$esp"/EFI/Linux/*.efi
    if [ "$esp" != "$xbootldr" ]; then
        # It may not be mounted, or not be ours to read.
        [ -r "$xbootldr/loader/entries" ] || return 0
        set -- "$@" "$xbootldr"/loader/entries/*.conf "$xbootldr"/EFI/Linux/*.efi
    fi
    efi_variable LoaderEntryOneShot && once=$efi_value
    efi_variable LoaderEntryPreferred && preferred=$efi_value
    efi_variable LoaderEntryDefault && default=$efi_value
    efi_variable LoaderEntryLastBooted && saved=$efi_value
    STUBS=$stubs ONCE=$once PREFERRED=$preferred DEFAULT=$default SAVED=$saved LC_ALL=C awk "$system_of"'
    # newer(a, b): above 0 when version a is newer, by the rules of strverscmp_improved().
    function newer(a, b,   i, mark, x, y) {
        for (;;) {
            sub(/^[^0-9A-Za-z~^.-]+/, "", a); sub(/^[^0-9A-Za-z~^.-]+/, "", b)
            for (i = 1; i <= 4; i++) {
                if (i == 2 && (a == "" || b == "")) return (a != "") - (b != "")
                mark = substr("~-^.", i, 1)
                x = substr(a, 1, 1) == mark; y = substr(b, 1, 1) == mark
                if (x != y) return y - x
                if (x) { a = substr(a, 2); b = substr(b, 2) }
            }
            if (a ~ /^[0-9]/ || b ~ /^[0-9]/) {
                match(a, /^[0-9]*/); x = substr(a, 1, RLENGTH); a = substr(a, RLENGTH + 1)
                match(b, /^[0-9]*/); y = substr(b, 1, RLENGTH); b = substr(b, RLENGTH + 1)
                if (x == "" || y == "") return (x != "") - (y != "")
                sub(/^0+/, "", x); sub(/^0+/, "", y)
                if (length(x) != length(y)) return length(x) - length(y)
            } else {
                match(a, /^[A-Za-z]*/); x = substr(a, 1, RLENGTH); a = substr(a, RLENGTH + 1)
                match(b, /^[A-Za-z]*/); y = substr(b, 1, RLENGTH); b = substr(b, RLENGTH + 1)
            }
            if (x != y) return x > y ? 1 : -1
        }
    }
    # above(a, b): whether entry a stands above b in the menu.
    function above(a, b,   way) {
        if (spent[a] != spent[b]) return spent[b]
        if ((key[a] == "") != (key[b] == "")) return key[a] != ""
        if (key[a] != key[b]) return key[a] < key[b]
        if (key[a] != "") {
            if (machine[a] != machine[b]) return machine[a] < machine[b]
            way = newer(version[a], version[b])
            if (way) return way > 0
        }
        return newer(id[a], id[b]) > 0
    }
    function fits(name, pattern,   i, c, all) {
        for (i = 1; i <= length(pattern); i++) {
            c = substr(pattern, i, 1)
            all = all (c == "*" ? ".*" : c == "?" ? "." : c ~ /[.+(){}|$]/ ? "[" c "]" : c == "^" ? "\\^" : c)
        }
        return name ~ ("^" all "$")
    }
    # choose(pattern, assess): sets chosen to the first entry that fits, and reports whether there is one.
    function choose(pattern, assess,   i) {
        if (pattern == "@saved") pattern = ENVIRON["SAVED"]
        if (pattern == "") return 0
        if (tolower(pattern) ~ /^auto-/) return unknown = 1
        chosen = 0
        for (i = 1; i <= entries; i++) {
            if (!fits(id[i], tolower(pattern))) continue
            if (assess && spent[i]) passed = passed == "" ? path[i] : passed
            else if (image[i] && program[i] == "") unknown = 1
            else if (!chosen || above(i, chosen)) chosen = i
        }
        return chosen || unknown
    }
    BEGIN {
        while ((getline line < ARGV[1]) > 0) {
            sub(/\r$/, "", line); split(line, word)
            if (word[1] == "preferred" || word[1] == "default") conf[word[1]] = word[2]
        }
        for (i = 2; i < ARGC; i++) {
            if (ARGV[i] ~ /\/\*\.[a-z]+$/) continue # there are none
            name = tolower(ARGV[i]); sub(/.*\//, "", name)
            n = ++entries; path[n] = ARGV[i]; image[n] = name ~ /\.efi$/
            spent[n] = name ~ /\+0+(-[0-9]+)?\.(conf|efi)$/
            if (match(name, /\+[0-9]+(-[0-9]+)?\.(conf|efi)$/)) name = substr(name, 1, RSTART - 1) (image[n] ? ".efi" : ".conf")
            id[n] = name; key[n] = machine[n] = version[n] = options[n] = program[n] = kernel = initrds = ""
            if (image[n] && ENVIRON["STUBS"] && match(name, /^nixos-generation-[0-9]+/)) {
                program[n] = path[n]; key[n] = "lanza"
                version[n] = substr(name, 1, RLENGTH) (name ~ /-specialisation-/ ? substr(name, RLENGTH + 1) : ", 0")
            }
            if (image[n]) continue
            while ((getline line < ARGV[i]) > 0) {
                sub(/[ \t\r]+$/, "", line); split(line, word)
                value = line; sub(/^[ \t]*[^ \t]+[ \t]+/, "", value)
                if (word[1] == "sort-key") key[n] = value
                if (word[1] == "machine-id") machine[n] = value
                if (word[1] == "version") version[n] = value
                if (word[1] == "options") options[n] = options[n] " " value
                if (word[1] == "linux" || word[1] == "efi") kernel = value
                if (word[1] == "efi") program[n] = value
                if (word[1] == "initrd") initrds = initrds "\n" value
            }
            partition = ARGV[i]; sub(/loader\/entries\/[^\/]*$/, "", partition)
            if (program[n] != "") program[n] = partition program[n]
            if (kernel != "" && (getline line < (partition kernel)) < 0) entries--
            # It stays in the menu without its initrd, and starts nothing.
            for (k = split(initrds, initrd, "\n"); k > 1; k--) if ((getline line < (partition initrd[k])) < 0) options[n] = ""
        }
        once = choose(ENVIRON["ONCE"])
        if (once) variable = "LoaderEntryOneShot"
        else if (choose(ENVIRON["PREFERRED"], 1)) variable = "LoaderEntryPreferred"
        else if (choose(conf["preferred"], 1)) variable = ""
        else if (choose(ENVIRON["DEFAULT"])) variable = "LoaderEntryDefault"
        else if (!choose(conf["default"])) choose("*")
        if (unknown) exit
        print "loader systemd-boot"
        if (chosen && (toplevel = system_of(options[chosen])) != "") print "boot-entry " toplevel
        else if (program[chosen] != "") print "program " program[chosen]
        if (once) print "boot-once yes"
        if (variable != "") print "boot-variable " variable
        if (passed != "") print "boot-spent " passed
    }' "$@"
}

# lanzaboote LOADER.CONF ESP: it installs systemd-boot, and a signed image for each generation. Their names give the same order as the
# versions inside them: the newest first, and a base before its specialisations (rust/tool/shared/src/os_release.rs).
lanzaboote() { systemd_boot "$1" "$2" stubs; }

# grub GRUB.CFG: the default is a number or a title, with ">" between submenus and their entries. When
# nothing fits, it is the first entry. Where the file says so, grubenv decides, which grub-reboot and
# entries that save themselves write. See grub-core/normal/menu.c. An entry without its kernel or
# initrd starts nothing; those that were copied are in one folder.
grub() {
    KERNELS=${1%/*/*}/kernels/ ENVIRONMENT=${1%/*}/grubenv LC_ALL=C awk "$system_of"'
    function unquoted(text) { gsub(/^["\047]|["\047]$/, "", text); return text }
    /^[ \t]*set default=/ { sub(/^[^=]*=/, ""); wish = unquoted($0) }
    /^[ \t]*(menuentry|submenu)[ \t]/ {
        n++; up[n] = inside[depth]; number[n] = count[up[n]]++
        if (match($0, /"[^"]*"|\047[^\047]*\047/)) title[n] = unquoted(substr($0, RSTART, RLENGTH))
        if ($0 ~ /\{[ \t]*$/) { inside[++depth] = n; next }
    }
    /\{[ \t]*$/ { depth++; inside[depth] = inside[depth - 1] }
    /^[ \t]*\}[ \t]*$/ { depth-- }
    inside[depth] && !(inside[depth] in starts) && system_of($0) != "" { starts[inside[depth]] = system_of($0) }
    /^[ \t]*(linux|initrd)[ \t]/ && $2 ~ /\/kernels\/[^\/]+$/ {
        file = $2; sub(/.*\//, "", file)
        if ((getline line < (ENVIRON["KERNELS"] file)) < 0) lacks[inside[depth]] = 1
    }
    END {
        while ((getline line < ENVIRON["ENVIRONMENT"]) > 0)
            if (match(line, /^[a-z_]+=/)) saved[substr(line, 1, RLENGTH - 1)] = substr(line, RLENGTH + 1)
        if (wish == "${saved_entry}") variable = "saved_entry"
        if (saved["next_entry"] != "") variable = "next_entry"
        if (variable != "") wish = saved[variable]
        menu = ""
        do {
            part = wish; wish = ""
            if (i = index(part, ">")) { wish = substr(part, i + 1); part = substr(part, 1, i - 1) }
            first = chosen = 0
            for (i = n; i > 0; i--) {
                if (up[i] != menu) continue
                first = i
                if (part ~ /^[0-9]/ ? number[i] == part + 0 : title[i] == part) chosen = i
            }
            if (!chosen) { chosen = first; wish = "" }
            menu = chosen
        } while (chosen && !(chosen in starts))
        print "loader grub"
        if (chosen && !lacks[chosen]) print "boot-entry " starts[chosen]
        if (saved["next_entry"] != "") print "boot-once yes"
        if (saved[variable] != "") print "boot-variable " variable
    }' "$1"
}

# extlinux EXTLINUX.CONF: an entry names files beside the folder of this one.
extlinux() {
    FOLDER=${1%/*}/ awk "$system_of"'
    BEGIN { print "loader extlinux" }
    $1 == "DEFAULT" { wish = $2 }
    $1 == "LABEL" { label = $2 }
    ($1 == "LINUX" || $1 == "INITRD") && label == wish && $2 ~ /^\.\.\// && (getline line < (ENVIRON["FOLDER"] $2)) < 0 { exit }
    $1 == "APPEND" && label == wish && system_of($0) != "" { print "boot-entry " system_of($0); exit }' "$1"
}

# limine LIMINE.CONF: default_entry counts the lines of the menu, folders too, but not what closed folders
# hold or what this firmware can't start (common/menu.c). A folder starts nothing. Of an option the first
# value counts. This prints nothing where limine looks at another file first (common/lib/config.c), where its
# versions choose differently (by the firmware's variables, by a path), and for Xen as an EFI program.
limine() {
    local esp foreign first
    esp=${1%/limine/limine.conf} foreign=efi
    for first in efi/limine efi/boot boot/limine boot; do
        [ ! -e "$esp/$first/limine.conf" ] || return 0
    done
    efi_variable LoaderEntryOneShot && [ -z "$efi_value" ] && efi_variable LoaderEntryDefault && [ -z "$efi_value" ] || return 0
    [ ! -d "$root/sys/firmware/efi" ] || foreign=bios
    ESP=$esp FOREIGN=$foreign LC_ALL=C awk "$system_of"'
    BEGIN { n = 0 }
    { sub(/^[ \t]+/, ""); sub(/[ \t\r]+$/, "") }
    match($0, /^\/+/) { depth[++n] = RLENGTH; open[n] = substr($0, RLENGTH + 1, 1) == "+"; next }
    match($0, /^[A-Za-z_]+:/) {
        key = tolower(substr($0, 1, RLENGTH - 1)); value = substr($0, RLENGTH + 1); sub(/^[ \t]+/, "", value)
        if (!((n, key) in option)) option[n, key] = value
        if (key ~ /^(kernel_)?cmdline$|^module_string$/ && starts[n] == "") starts[n] = system_of(value)
        if (key ~ /^(kernel_|module_)?path$/ && sub(/^boot\(\):/, "", value)) { sub(/#.*/, "", value); files[n] = files[n] "\n" value }
    }
    END {
        wish = option[0, "default_entry"]
        if (wish !~ /^[0-9]*$/ || (tolower(option[0, "remember_last_entry"]) == "yes" && ENVIRON["FOREIGN"] == "bios")) exit
        for (i = 1; i <= n; i++) {
            if (closed && depth[i] > closed) continue
            folder[i] = i < n && depth[i + 1] > depth[i]
            closed = folder[i] && !open[i] ? depth[i] : 0
            if (folder[i] || option[i, "protocol"] !~ ("^u?" ENVIRON["FOREIGN"])) menu[++lines] = i
        }
        chosen = menu[wish + 0 >= 1 && wish + 0 <= lines ? wish + 0 : 1]
        if (starts[chosen] == "" && files[chosen] ~ /\n\/limine\/xen\//) exit
        print "loader limine"
        for (i = split(files[chosen], file, "\n"); i > 1; i--) if ((getline line < (ENVIRON["ESP"] file[i])) < 0) exit
        if (!folder[chosen] && starts[chosen] != "") print "boot-entry " starts[chosen]
    }' "$1"
}

# init_script INIT: this script ends by starting the init of the system; see init-script-builder.sh.
init_script() {
    local start system
    # On other hosts this is a program.
    IFS= read -r start <"$1"
    case $start in '#!'*) ;; *) return 0 ;; esac
    system=$(sed -n 's/^exec \(.*\)\/init$/\1/p' "$1")
    [ -n "$system" ] || return 0
    say loader init-script
    say boot-entry "$system"
}
