#!/bin/bash
# The part of switch-to-configuration.sh that reads units and plans what to do with
# them. It uses that file's variables.
# shellcheck disable=SC2034,SC2153,SC2154 # see above
# shellcheck disable=SC2004,SC2178 # it takes references to associative arrays for something else

# --- unit files -------------------------------------------------------------------

# defined DIR UNIT: whether DIR defines UNIT and doesn't mask it. Then files has its
# file (its template's when it is an instance) and its drop-ins.
defined() {
  local file=$1/$2 base=${2%%@*} kind=${2##*.}
  [ -e "$file" ] || [ "$base" = "$2" ] || file=$1/$base@.$kind
  [ -e "$file" ] && [ ! "$file" -ef /dev/null ] || return
  files=("$file")
  for file in "$1/$2.d"/*.conf; do
    [ ! -e "$file" ] || files+=("$file")
  done
}

# unit_lines DIR UNIT: sets lines to the lines of these files.
unit_lines() {
  local file
  lines=()
  defined "$1" "$2" || return 0
  for file in "${files[@]}"; do mapfile -t -O "${#lines[@]}" lines <"$file"; done
}

# same_files UNIT: whether the old and the new system have the same text for it.
same_files() {
  local old
  unit_lines "$UNITS" "$1"
  old=${lines[*]@Q}
  unit_lines "$new" "$1"
  [ "$old" = "${lines[*]@Q}" ]
}

# unit_text DIR UNIT: its settings, one "[Section] Key=Value" a line, with those
# left out that need no restart when they change.
unit_text() {
  defined "$1" "$2" || return 0
  awk '
    /^[[:space:]]*([#;]|$)/ { next }
    /^\[/ { section = $0; next }
    section == "[Install]" { next }
    section == "[Unit]" && /^(Description|Documentation|OnFailure|OnSuccess|OnFailureJobMode|IgnoreOnIsolate|StopWhenUnneeded|RefuseManualStart|RefuseManualStop|AllowIsolate|CollectMode|SourcePath)[[:space:]]*=/ { next }
    { print section " " $0 }' "${files[@]}"
}

# unit_flag DIR UNIT SECTION KEY DEFAULT: a boolean setting, true or false.
unit_flag() {
  local line section='' value=''
  unit_lines "$1" "$2"
  for line in "${lines[@]}"; do
    line=${line//[[:space:]]/}
    case $line in
    \[*) section=$line ;;
    "$4="*) [ "$section" != "[$3]" ] || value=${line#*=} ;;
    esac
  done
  case $value in
  1 | yes | true | on) return 0 ;;
  "") [ "$5" = true ] ;;
  *) return 1 ;;
  esac
}

# --- the plan ------------------------------------------------------------------------

declare -A state stop start restart reload skip hidden

# read_units ARRAY: the state of every unit that is not inactive. It asks for the list
# alone, as the real one does: to send all properties of all units keeps systemd busy.
read_units() {
  local -n states=$1
  local id active sub status
  states=()
  while read -r id _ active sub _; do
    [ "$active" != inactive ] || continue # it has a job
    status=0
    [ "$sub" != auto-restart ] || status=$(systemctl show -P ExecMainStatus -- "$id")
    states[$id]="$active $sub $status"
  done < <(systemctl list-units --plain --no-legend --full)
}

# own_units: the running units that are defined in $UNITS.
own_units() {
  local unit candidates=() id=
  for unit in "${!state[@]}"; do
    [[ ${state[$unit]} == active\ * || ${state[$unit]} == activating\ * ]] || continue
    [ ! -e "$UNITS/$unit" ] && [ ! -e "$UNITS/${unit%%@*}@.${unit##*.}" ] || candidates+=("$unit")
  done
  [ ${#candidates[@]} -gt 0 ] || return 0
  while IFS= read -r unit; do
    case $unit in
    Id=*) id=${unit#*=} ;;
    "FragmentPath=$UNITS"/*) echo "$id" ;;
    esac
  done < <(systemctl show -p Id,FragmentPath -- "${candidates[@]}")
}

record() { [ "$action" = dry-activate ] || echo "$2" >>"$LISTS/$1-list"; }

unrecord() {
  local left
  [ "$action" != dry-activate ] && [ -e "$LISTS/$1-list" ] || return 0
  left=$(grep -vxF -- "$2" "$LISTS/$1-list")
  printf '%s' "${left:+$left$'\n'}" >"$LISTS/$1-list"
}

read_list() { # NAME ARRAY
  local -n units=$2
  local unit
  [ ! -e "$LISTS/$1-list" ] || while IFS= read -r unit; do
    [ -z "$unit" ] || units[$unit]=1
  done <"$LISTS/$1-list"
}

plan_changed() { # UNIT: active before, different now
  local unit=$1 socket socket_activated=
  case $unit in
  sysinit.target | basic.target | multi-user.target | graphical.target | *.slice | *.path | *.socket) return ;;
  *.mount)
    restart[$unit]=1
    record restart "$unit"
    return
    ;;
  esac
  if unit_flag "$new" "$unit" Service X-ReloadIfChanged false; then
    if [ -z "${restart[$unit]:-}${stop[$unit]:-}" ]; then
      reload[$unit]=1
      record reload "$unit"
    fi
  elif ! unit_flag "$new" "$unit" Service X-RestartIfChanged true ||
    unit_flag "$new" "$unit" Unit RefuseManualStop false ||
    unit_flag "$new" "$unit" Unit X-OnlyManualStart false; then
    skip[$unit]=1
  elif ! unit_flag "$new" "$unit" Service X-StopIfChanged true; then
    restart[$unit]=1
    record restart "$unit"
    unset "reload[$unit]"
    unrecord reload "$unit"
  else
    socket=${unit%.*}.socket
    if [ "${unit##*.}" = service ] && [ "${state[$socket]%% *}" = active ] && [ -e "$new/$socket" ]; then
      socket_activated=1
      stop[$socket]=1
      start[$socket]=1
      record start "$socket"
    fi
    if [ -z "$socket_activated" ]; then
      start[$unit]=1
      record start "$unit"
    fi
    stop[$unit]=1
    unset "reload[$unit]"
    unrecord reload "$unit"
  fi
}

plan() {
  local unit old_text new_text
  read_list start start
  read_list restart restart
  read_list reload reload
  for unit in $(own_units); do
    defined "$UNITS" "$unit" || continue
    if ! defined "$new" "$unit"; then
      if unit_flag "$UNITS" "$unit" Unit X-StopOnRemoval true; then stop[$unit]=1; fi
    elif [[ $unit == *.target ]]; then
      if ! unit_flag "$new" "$unit" Unit RefuseManualStart false &&
        ! unit_flag "$new" "$unit" Unit X-OnlyManualStart false; then
        start[$unit]=1
        record start "$unit"
        [ "${STC_DISPLAY_ALL_UNITS:-}" = 1 ] || hidden[$unit]=1
      fi
      if unit_flag "$new" "$unit" Unit X-StopOnReconfiguration false; then stop[$unit]=1; fi
    elif ! same_files "$unit"; then
      old_text=$(unit_text "$UNITS" "$unit")
      new_text=$(unit_text "$new" "$unit")
      if [ "$old_text" = "$new_text" ]; then
        continue
      elif [ "$(grep -v '^\[Unit\] X-Reload-Triggers=' <<<"$old_text")" = "$(grep -v '^\[Unit\] X-Reload-Triggers=' <<<"$new_text")" ]; then
        if [ -z "${restart[$unit]:-}" ]; then
          reload[$unit]=1
          record reload "$unit"
        fi
      else
        plan_changed "$unit"
      fi
    fi
  done
}

# sorted ARRAY: its keys, without the hidden, by name; in $shown, ", "-joined.
sorted() {
  local -n units=$1
  local unit visible=()
  for unit in "${!units[@]}"; do
    [ "$1" != reload ] && [ "$1" != restart ] && [ "$1" != skip ] && [ -n "${hidden[$unit]:-}" ] || visible+=("$unit")
  done
  shown=
  [ ${#visible[@]} -gt 0 ] || return 1
  shown=${visible[0]}
  [ ${#visible[@]} = 1 ] || shown=$(printf '%s\n' "${visible[@]}" | sort -f)
  shown=${shown//$'\n'/, }
}

tell() { # TEXT ARRAY
  if sorted "$2"; then say "$1: $shown"; fi
}
