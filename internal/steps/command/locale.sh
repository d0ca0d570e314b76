# The locale of commands that change a host.
# optional: LANG LC_CTYPE LC_COLLATE LOGIN_LC_ALL - as the login has them; see remote.CleanShell

# use_login_locale: gives later commands the login's character set and sort order, which programs such as initdb store with their
# data. Messages, numbers and dates stay those of C. So does everything if the host lacks the locale, which ssh's SendEnv can bring.
use_login_locale() {
    local ctype="${LOGIN_LC_ALL:-${LC_CTYPE:-${LANG:-C}}}" collate="${LOGIN_LC_ALL:-${LC_COLLATE:-${LANG:-C}}}"
    case $(env LC_ALL= LANG=C LC_CTYPE="$ctype" LC_COLLATE="$collate" locale 2>&1) in *'Cannot set LC_'*) return 0 ;; esac
    export LANG=C LC_CTYPE="$ctype" LC_COLLATE="$collate"
    unset LC_ALL
}
