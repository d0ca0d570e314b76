# The locale of commands that change a host.
# optional: LANG LC_CTYPE LOGIN_LC_ALL - as the login has them; see remote.CleanShell

# use_login_locale: gives later commands the login's character set, which programs such as initdb store with their data. The sort
# order stays that of C, as in checks, and so do messages, numbers and dates. Nothing changes if the host lacks the locale, which
# ssh's SendEnv can bring.
use_login_locale() {
    local ctype="${LOGIN_LC_ALL:-${LC_CTYPE:-${LANG:-C}}}"
    case $(env LC_ALL= LANG=C LC_CTYPE="$ctype" LC_COLLATE=C locale 2>&1) in *'Cannot set LC_'*) return 0 ;; esac
    export LANG=C LC_CTYPE="$ctype" LC_COLLATE=C
    unset LC_ALL
}
