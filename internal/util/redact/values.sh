# Finds the values in a secret that is a file of settings, because a program reads such a file and then prints one value alone.
# global: find_values - for the awk program that masks them

# find_values has the awk function add_line, which calls remember for a line and for each value in it. It doesn't know the file's
# format, so it reads a line in all the usual ways. A wrong reading only adds a string that no program prints. Each way takes time
# in proportion to the line, which can be a megabyte of JSON. A name comes with the punctuation that follows it.
# shellcheck disable=SC2016 # patterns
find_values='
function is_secret_name(name) { return name ~ /(pass|passwd|password|passphrase|pw|pwd|secret|token|key|psk|pin|bearer|masterauth)[^a-z0-9]*$/ }

# Masking a path, a common word or the name of a user would hide ordinary output, and protect nothing.
function is_worth_masking(name, value) {
    if (value ~ /^(true|false|null|enabled|disabled)[],;}]*$/) return 0
    if (value ~ /^\/(etc|home|nix|opt|run|srv|usr|var)\/[-A-Za-z0-9\/._]*$/) return 0
    if (is_secret_name(name)) return length(value) >= shortest
    if (length(value) < 8 || value ~ /^(localhost|127[.]0[.]0[.]1|production|development)$/) return 0
    if (value !~ /^[a-z]+$/ || length(value) > 12) return 1
    return name !~ /(user|name|database|db|host|engine|driver|backend|provider|type|mode|level|env|environment|stage)("[ \t]*:|[ \t]*=|:[ \t])[ \t]*$/
}

function add_value(name, value) {
    if (length(value) < shortest) return
    sub(/^[ \t]+/, "", value)
    sub(/[ \t\r]+$/, "", value)
    if (is_worth_masking(tolower(name), value)) remember(value)
}

# What follows each of the first separators: NAME=VALUE, name: value, the fields of a .pgpass, or the password in a URL.
function add_assigned(text,    count, name) {
    while (count++ < 6 && match(text, /[=:][ \t]*/)) {
        name = substr(text, 1, RSTART + RLENGTH - 1)
        text = substr(text, RSTART + RLENGTH)
        if (text ~ /^("[^"]*"|\047[^\047]*\047)[,;]?$/) return
        add_value(name, text)
        if (name ~ /^\/\// && match(text, /^[^\/ ]*@/)) add_value("password", substr(text, 1, RLENGTH - 1))
    }
}

# Several settings on a line, the items of a list, the text of an XML element, and a value after a space as in a .netrc.
function add_unquoted(text,    count, field, i, has_name, looks_random) {
    if (length(text) < shortest) return
    count = split(text, field, /[][{},;]/)
    if (count > 1) for (i = 1; i <= count; i++) {
        if (field[i] ~ /[=:]/) add_assigned(field[i])
        else add_value("", field[i])
    }
    count = split(text, field, /[ \t;&?]+/)
    if (count > 1) for (i = 1; i <= count; i++) {
        if (field[i] ~ /[=:]/) add_assigned(field[i])
        has_name = field[i] ~ /:$|=[^=]/ || field[i + 1] == "="
        looks_random = field[i] ~ /[0-9]/ && field[i] ~ /[A-Za-z]/ && field[i] !~ /=$/
        if (!has_name && (looks_random || is_secret_name(tolower(field[i - 1])))) add_value(field[i - 1], field[i])
    }
    if (text ~ /<\//) for (i = split(text, field, /[<>]/); i > 2; i--) if (field[i] ~ /^\//) add_value(field[i - 2], field[i - 1])
}

function utf8(hex,    code, i) {
    for (i = 1; i <= 4; i++) code = code * 16 + index("123456789abcdef", tolower(substr(hex, i, 1)))
    if (code < 128) return sprintf("%c", code)
    if (code < 2048) return sprintf("%c%c", 192 + int(code / 64), 128 + code % 64)
    return sprintf("%c%c%c", 224 + int(code / 4096), 128 + int(code / 64) % 64, 128 + code % 64)
}

function unquote(quoted,    text, count, part, i, escape) {
    text = substr(quoted, 2, length(quoted) - 2)
    if (quoted ~ /^\047/) gsub(/\047\047/, "\047", text)
    if (quoted ~ /^\047/ || !gsub(/\\(u....|.)/, "\n&\n", text)) return text
    count = split(text, part, "\n")
    text = part[1]
    for (i = 2; i < count; i += 2) {
        escape = substr(part[i], 2)
        if (escape ~ /^u./) escape = utf8(substr(escape, 2))
        else if (escape ~ /[nrt]/) escape = substr("\n\r\t", index("nrt", escape), 1)
        text = text escape part[i + 1]
    }
    return text
}

# A string in quotes can have lines and settings of its own.
function add_quoted(name, quoted,    lines, i) {
    if (index(quoted, "\\")) add_value(name, substr(quoted, 2, length(quoted) - 2))
    for (i = split(unquote(quoted), lines, "\n"); i > 0; i--) add_line(name, lines[i])
}

function add_line(name, line,    count, part, i) {
    if (length(line) < shortest) return
    sub(/^[ \t]+/, "", line)
    sub(/[ \t\r]+$/, "", line)
    # Headings and brackets hold no value.
    if (name == "" && line ~ /^("?[a-z_-]+"?:( +[[{|>-]+)?|\[+[A-Za-z_. -]+\]+|[][{}, =#-]+)$/) return
    add_value(name, line)
    # A single word, a comment or a piece of a binary file counts only as a whole.
    if (line !~ /[][ \t=:,;"\047<]/ || line ~ /^# |[\001-\010\016-\037]/) return
    add_assigned(line)
    # The even parts are in quotes. Such a part is a name if a separator follows.
    gsub(/"([^"\\]|\\.)*"|\047([^\047]|\047\047)*\047/, "\n&\n", line)
    count = split(line, part, "\n")
    for (i = 2; i < count; i += 2) if (part[i + 1] !~ /^[ \t]*[=:]/) add_quoted(part[i - 2] part[i - 1], part[i])
    # A value without its comment, and the item of a list in YAML.
    if (sub(/[ \t]+[#;].*/, "", part[count])) add_assigned(part[count])
    if (sub(/^- +/, "", part[1]) && part[1] !~ /: |:$/) add_value("", part[1])
    for (i = 1; i <= count; i += 2) add_unquoted((part[i] ~ /^ *[=:] *[^ ]/ ? part[i - 1] : "") part[i])
}'
