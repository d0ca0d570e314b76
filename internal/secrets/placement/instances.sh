# Finds the instances of templates.
# uses: probe/say.sh
# global: instances - set by say_instances

# say_instances FACT UNIT...: prints the units as facts, with the loaded instances in the place of each template, and sets $instances
# to them. In deploy-ssh-secrets.target, systemd lists a template as an instance with the target's name.
say_instances() {
    local fact="$1" unit loaded='' instance
    shift
    instances=''
    for unit; do
        case $unit in
        *@deploy-ssh-secrets.service | *@.service)
            [ -n "$loaded" ] || loaded=$(exec timeout 60 systemctl --all --plain --no-legend --no-pager --full list-units) || return
            while read -r instance _; do
                case $instance in "${unit%%@*}"@*.service) instances="$instances $instance" ;; esac
            done <<END
$loaded
END
            ;;
        *) instances="$instances $unit" ;;
        esac
    done
    for unit in $instances; do say "$fact" "$unit"; done
}
