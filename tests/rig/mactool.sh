# Is the tool of macOS by whose name it is called: GNU's, without the options that Apple's lacks, and with those of its
# habits that scripts trip over. The options are those of Apple's file_cmds, text_cmds and shell_cmds.
tool=${0##*/} real=/.linux/bin

refuse() {
	echo "$tool: illegal option -- $1" >&2
	exit 64
}

# takes OPTIONS ARG...: refuses other options, also long ones and those behind an operand.
takes() {
	known=$1
	shift
	while getopts ":$known" option; do
		case $option in '?' | :) refuse "$OPTARG" ;; esac
	done
	case $tool in env | xargs | find) return ;; esac
	case " $* " in *' -- '*) return ;; esac
	shift $((OPTIND - 1))
	for word; do case $word in -?*) refuse "$word, which follows an operand" ;; esac; done
}

case $tool in
base64) takes d "$@" ;;
cat) takes benstuv "$@" ;;
chgrp | chown) takes HLPRfhv "$@" ;;
chmod) takes Rfv "$@" ;;
cp) takes HLPRafilnprsvx "$@" ;;
cut) takes b:c:d:f:sn "$@" ;;
date) takes Ru "$@" ;;
df) takes Pahiklm "$@" ;;
du) takes HLPasd:chklmx "$@" ;;
env) takes iu: "$@" ;;
grep) takes A:B:C:EFGHILRUabce:f:hilm:noqrsvwx "$@" ;;
id) takes Ggnru "$@" ;;
install) takes Ccdg:m:o:psv "$@" ;;
ln) takes LPfinsv "$@" ;;
ls) takes 1AFHLRSacdfghiklmnopqrstux "$@" ;;
mkdir) takes m:pv "$@" ;;
mkfifo) takes m: "$@" ;;
mktemp) takes dp:qu "$@" ;;
mv) takes finv "$@" ;;
pwd) takes LP "$@" ;;
readlink) takes fn "$@" ;;
rm) takes dfiIRrv "$@" ;;
rmdir) takes pv "$@" ;;
sort) takes bcCdfghik:Mmno:RrsS:t:T:uVz "$@" ;;
tail) takes Fc:fn:qv "$@" ;;
tee) takes ai "$@" ;;
touch) takes acfhmr:t: "$@" ;;
tr) takes Ccds "$@" ;;
uniq) takes cdif:s:u "$@" ;;
sed) takes Ee:f:nru "$@" && set -- --posix "$@" ;;
xargs) takes 0E:I:L:n:P:s:rtx "$@" && set -- -r "$@" ;;
sync) exit ;; # it takes no notice of its arguments
dd) for word; do case $word in [io]flag=*) refuse "$word" ;; esac; done ;;
find)
	takes HLP "$@"
	last=
	for word; do
		case $last,$word in -perm,/* | *,-printf | *,-xtype | *,-readable | *,-writable | *,-executable | *,-regextype) refuse "$word" ;; esac
		last=$word
	done
	;;
wc)
	takes clmw "$@"
	$real/wc "$@" | $real/sed 's/^/       /'
	exit
	;;
head)
	takes n:c: "$@"
	case $1,$2 in
	-[cn],0 | -[cn],*[!0-9]*) refuse "$1 $2" ;;
	# It reads ahead, as stdio does.
	-c,*) exec $real/perl -e '$left = $ARGV[1]; @ARGV < 3 or open STDIN, "<", $ARGV[2] or die "head: $ARGV[2]: $!\n";
		while ($left and $got = read STDIN, $bytes, $left < 4096 ? $left : 4096) { print $bytes or exit 1; $left -= $got }' -- "$@" ;;
	esac
	;;
stat)
	takes Lf: "$@"
	follow=
	[ "$1" != -L ] || { follow=-L && shift; }
	case $1,$2 in -f,%m) format=%Y ;; -f,%z) format=%s ;; -f,%[iug]) format=$2 ;; *) refuse "$1 $2, which this stand-in lacks" ;; esac
	shift 2
	set -- $follow -c "$format" "$@"
	;;
uname)
	takes mnprs "$@"
	$real/uname "$@" | $real/sed 's/^Linux/Darwin/; s/x86_64$/arm64/; s/aarch64$/arm64/'
	exit
	;;
sw_vers)
	case $1 in -productName) echo macOS ;; -productVersion) echo 15.5 ;; *) refuse "$1" ;; esac
	exit
	;;
sysctl)
	[ "$*" = '-n kern.bootsessionuuid' ] || refuse "$*, which this stand-in lacks"
	exec $real/cat /.linux/boot
	;;
esac
exec "$real/$tool" "$@"
