# Reads the output of iptables-save and ip6tables-save, and prints its rules in the form that packets.sh describes.

# read_iptables FILE 4|6
read_iptables() {
    awk -v family="$2" '
        function direction(name) { return name ~ /^(INPUT|PREROUTING)$/ ? "in" : name ~ /^(OUTPUT|POSTROUTING)$/ ? "out" : "" }
        function learn(field, options,    option, i) { for (i = split(options, option, " "); i > 0; i--) field_of[option[i]] = field }
        BEGIN {
            OFS = "\t"
            learn("src", "-s --src-range"); learn("dst", "-d --dst-range"); learn("peer", "--ctorigsrc --ctrepldst")
            learn("sport", "--sport --sports"); learn("dport", "--dport --dports")
            learn("srctype", "--src-type"); learn("dsttype", "--dst-type")
            learn("in", "-i"); learn("out", "-o"); learn("protocol", "-p"); learn("state", "--state --ctstate"); learn("user", "--uid-owner --gid-owner")
            learn("some-peers", "--match-set --mac-source --rcheck --update --src-cc --dst-cc --source-country --destination-country")
        }
        /^\*/ { table = substr($1, 2) }
        /^:/ && $2 == "DROP" {
            name = substr($1, 2)
            print table " " name, direction(name), "-P " name " DROP", "-P " name " ACCEPT", "policy", "", "family=" family
        }
        $1 == "-A" {
            rule = $0
            gsub(/"([^"\\]|\\.)*"/, "text")
            conditions = "family=" family
            for (i = 3; i <= NF && $i != "-j" && $i != "-g"; i++) {
                if ($i !~ /^-/ || $i == "-m" || $i == "--comment") continue
                conditions = conditions " " ($(i - 1) == "!" ? "!" : "") ($i in field_of ? field_of[$i] "=" $(i + 1) : "unknown=" $i $(i + 1))
            }
            target = $(i + 1)
            if (target == "ACCEPT" || target == "RETURN") verdict = tolower(target)
            else if (target == "DROP" || target == "REJECT") verdict = "drop"
            else verdict = $i == "-g" ? "goto" : "jump"
            print table " " $2, direction($2), rule, "-D" substr(rule, 3), verdict, table " " target, conditions
        }' "$1"
}
