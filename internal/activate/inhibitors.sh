# name_inhibitors: prints who blocks a shutdown, and why. systemctl says that only on a terminal. Each inhibitor is
# [WHAT, WHO, WHY, MODE, UID, PID]; see ListInhibitors in org.freedesktop.login1(5).
name_inhibitors() {
    local string='("([^"\\]|\\.)*")' inhibitor
    inhibitor='\["[a-z:-]*shutdown[a-z:-]*",'$string,$string',"block",[0-9]+,([0-9]+)]'
    busctl --timeout=10 --json=short call org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager ListInhibitors 2>/dev/null |
        grep -Eo "$inhibitor" | sed -E "s/$inhibitor/"'\1 (process \5) holds a shutdown inhibitor: \3/'
}
