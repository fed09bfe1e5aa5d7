# Times the phases of a script that sources this file.

phase_start=$SECONDS

# end_phase NAME: print the time since the previous phase ended.
end_phase() {
  printf 'phase: %5d s  %s\n' "$((SECONDS - phase_start))" "$1"
  phase_start=$SECONDS
}
