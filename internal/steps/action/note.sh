one_at_a_time && note "$line"
