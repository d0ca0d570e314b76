#!/bin/sh
# Prints the state of a host as JSON, without any of the program's code. A unit that waits for a deployer to release
# the boot entry changes nothing, so it counts as busy only once it has its script.
last() {
	line=
	[ ! -e "$1" ] || while read -r next; do line=$next; done <"$1"
}
busy=false active=false open=false serial='' boots='' front=''
for unit in /run/systemd/units/invocation:deploy-ssh-*-test.service /run/systemd/units/invocation:deploy-ssh-*-back.service; do
	[ ! -L "$unit" ] || busy=true
done
for unit in /run/systemd/units/invocation:deploy-ssh-*-boot.service; do
	id=${unit#*:deploy-ssh-}
	[ ! -e "/run/deploy-ssh/${id%-boot.service}/boot.sh" ] || busy=true
done
if grep -qszx supervise /proc/[0-9]*/cmdline; then busy=true; fi
case $(systemctl is-system-running) in running | degraded) ;; *) busy=true ;; esac
if [ -e /run/deploy-ssh/lock ] && ! flock -n /run/deploy-ssh/lock true; then busy=true; fi
[ ! -L /run/systemd/units/invocation:shop.service ] || active=true
if [ -e /nix/var/deploy-ssh/steps ] || [ -e /run/deploy-ssh-secrets/.old ]; then open=true; fi
[ ! -e /run/deploy-ssh-secrets/password ] || read -r serial _ </run/deploy-ssh-secrets/password
kept='' kept_for=''
if [ -e /run/deploy-ssh-secrets/.old/text/password ]; then
    read -r kept _ </run/deploy-ssh-secrets/.old/text/password
    read -r kept_for </run/deploy-ssh-secrets/.old/system
fi
while read -r key value; do [ "$key" != default ] || entry=$value; done </boot/loader/loader.conf
while read -r key init _; do [ "$key" != options ] || boots=${init#init=}; done <"/boot/loader/entries/$entry"
[ -x "$boots" ] || boots=
cd -P /run/current-system && runs=$PWD
cd -P /nix/var/nix/profiles/system && profile=$PWD
cd -P /run/booted-system && booted=$PWD
generations=$(printf '%s\n' /nix/var/nix/profiles/system-*-link | sort -V | xargs readlink -f | tr '\n' ' ')
read -r boot </proc/sys/kernel/random/boot_id
last /var/lib/shop && started=$line
last /var/lib/dumps && dumped=$line
[ ! -L /run/systemd/units/invocation:front.service ] || { last /var/lib/front && front=$line; }
# profile LINK HOME: prints what a profile points to, and what was activated.
profile() {
	last "$2/active"
	printf '{"Link": "%s", "Active": "%s"}' "$(readlink -e "$1")" "$line"
}
home=$(profile /home/alice/.local/state/nix/profiles/home-manager /home/alice)
app=$(profile /nix/var/nix/profiles/per-user/root/app /root)
lets_in=false
[ ! -e /root/.ssh/authorized_keys ] || lets_in=true
printf '%s\n' "{\"Boot\": \"$boot\", \"Runs\": \"$runs\", \"Boots\": \"${boots%/init}\", \"Profile\": \"$profile\",
\"Booted\": \"$booted\", \"Generations\": \"$generations\", \"Kept\": \"$kept\", \"KeptFor\": \"$kept_for\",
\"Home\": $home, \"App\": $app, \"LetsIn\": $lets_in,
\"Secret\": \"$serial\", \"Started\": \"$started\", \"Front\": \"$front\", \"Dumped\": \"$dumped\", \"Active\": $active, \"Open\": $open, \"Busy\": $busy}"
