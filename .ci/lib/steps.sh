# shellcheck shell=bash
# Runs the steps of .ci/release, and records their results, so that a later run can continue. StepsTest tests it.
#
# A script reads common.sh and this file from the top of a checkout. It defines the array all_steps, a function for each
# step, and the functions "prepare" and "usage". Then it calls run_steps with its arguments.

# Each line has a step, its result, its seconds and the commit. A later line replaces an earlier one of the same commit.
steps_record=target/release-steps.txt

checkout_version() {
  local commit changes
  commit=$(git rev-parse HEAD) && changes=$(git --no-optional-locks status --porcelain --untracked-files=normal) || return
  echo "${commit:0:12}${changes:++changes}"
}

# STEP: prints its last line for this commit, or else its last line.
recorded_step() {
  [ ! -e $steps_record ] || awk -v step="$1" -v version="$steps_version" '
    $1 == step { last = $0; if ($4 == version) own = $0 }
    END { print own ? own : last }' $steps_record
}

has_passed() { [[ $steps_version != *+changes && $(recorded_step "$1") == "$1 passed "*" $steps_version" ]]; }

# RESULT: records it for the step that is running.
record_step() {
  # Later steps use what this one has built, so the mark stays even if the change is undone.
  [ "$(checkout_version)" = "$steps_version" ] || steps_version=${steps_version%+changes}+changes
  mkdir -p "${steps_record%/*}"
  echo "$running_step $1 $((SECONDS - step_started)) $steps_version" >>$steps_record
}

forget_step() {
  [ ! -e $steps_record ] || sed -i "/^$1 /d" $steps_record
}

print_steps() {
  local step result seconds version passed=0 row='%-16s  %-10s  %13s  %s\n'
  # shellcheck disable=SC2059  # all rows have this format
  printf "$row" step result duration commit
  # shellcheck disable=SC2154  # the script defines all_steps
  for step in "${all_steps[@]}"; do
    read -r _ result seconds version <<<"$(recorded_step "$step")"
    if has_passed "$step"; then
      passed=$((passed + 1))
    elif [ "$result" = passed ]; then
      version+=" (does not count)"
    fi
    # shellcheck disable=SC2059
    printf "$row" "$step" "${result:-not run}" "${seconds:+$(duration "$seconds")}" "$version"
  done
  echo "$passed of ${#all_steps[@]} steps have passed on $steps_version"
  [[ $steps_version != *+changes ]] || echo "No result counts, because the checkout has changes, or changed during the run."
}

end_steps() {
  [ -z "$running_step" ] || record_step unfinished
  note results
  print_steps
}

run_steps() {
  local argument mode=continue chosen_steps=() open_steps=() next_step
  for argument in "$@"; do
    case $argument in
      -h | --help) usage; return ;;
      --list) printf '%s\n' "${all_steps[@]}"; return ;;
      --status | --fresh)
        [ $mode = continue ] || { echo "${0##*/}: give only one of --status and --fresh" >&2; return 2; }
        mode=$argument
        ;;
      *)
        printf '%s\n' "${all_steps[@]}" | grep -Fx -e "$argument" >/dev/null ||
          { echo "${0##*/}: no step or option \"$argument\"; the steps are ${all_steps[*]}" >&2; return 2; }
        chosen_steps+=("$argument")
        ;;
    esac
  done
  [ ${#chosen_steps[@]} != 0 ] || chosen_steps=("${all_steps[@]}")
  steps_version=$(checkout_version)
  running_step=

  for next_step in "${chosen_steps[@]}"; do
    [ $mode != --fresh ] || forget_step "$next_step"
    has_passed "$next_step" || open_steps+=("$next_step")
  done
  if [ $mode = --status ] || [ ${#open_steps[@]} = 0 ]; then
    print_steps
    return $((${#open_steps[@]} > 0))
  fi

  [[ $steps_version != *+changes ]] || echo "${0##*/}: the checkout has changes, so no result of this run will count" >&2
  trap end_steps EXIT
  # Without these, the next step would start if the interrupted program ended with an ordinary exit code.
  trap 'exit 130' INT
  trap 'exit 143' TERM
  prepare
  for next_step in "${open_steps[@]}"; do
    note "$next_step"
    running_step=$next_step step_started=$SECONDS
    # This line is what remains if the script is killed.
    record_step unfinished
    if "$next_step"; then record_step passed; else record_step FAILED; fi
    running_step=
  done
  for next_step in "${chosen_steps[@]}"; do has_passed "$next_step" || return 1; done
}
