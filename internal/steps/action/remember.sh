one_at_a_time && { [ ! -f "$state/steps" ] || note_failed; }
