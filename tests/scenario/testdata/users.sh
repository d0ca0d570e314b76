# Gives a host a user for each way to become root. All of them, and root, have the password in /root/password.
for user in alice free narrow ttyer pty lectured logged locked denied doer hop ops runner; do
    useradd -m -s /bin/bash $user
    cp -r /root/.ssh /home/$user/
    chown -R $user /home/$user/.ssh
    printf '%s:%s\n' $user "$(cat /root/password)"
done | chpasswd
printf 'root:%s\n' "$(cat /root/password)" | chpasswd
rm /root/password
passwd -l locked

cat >/etc/sudoers.d/test <<'END'
alice, ttyer, pty, lectured, logged, locked, ops ALL=(ALL) ALL
free ALL=(ALL) NOPASSWD: ALL
narrow ALL=(root) /bin/sh
denied ALL=(root) /usr/bin/uptime
END
cat >/etc/sudoers.d/defaults <<'END'
Defaults !use_pty
Defaults:ttyer requiretty
Defaults:pty use_pty, timestamp_timeout=0
Defaults:lectured lecture=always, insults, passprompt="%p 的密码："
Defaults:logged, free log_input, log_output, !compress_io
END
cat >/etc/doas.conf <<'END'
permit nopass free
permit doer as root cmd /bin/sh
permit nopass hop as ops cmd /bin/sh
permit alice as ops
END
mkdir -p /etc/polkit-1/rules.d
cat >/etc/polkit-1/rules.d/10-test.rules <<'END'
polkit.addRule(function (action, subject) { return { free: "yes", runner: "auth_self" }[subject.user]; });
END

# PAM counts wrong passwords, and locks an account after three.
cat >/etc/pam.d/common-auth <<'END'
auth requisite pam_faillock.so preauth nodelay
auth [success=1 default=bad] pam_unix.so nodelay
auth [default=die] pam_faillock.so authfail nodelay
auth sufficient pam_faillock.so authsucc nodelay
END

# NixOS has its setuid programs here.
mkdir -p /run/wrappers/bin
mount -t tmpfs -o mode=755 tmpfs /run/wrappers/bin
