WITH RECURSIVE envelopes AS (
    SELECT kafka_partition, kafka_offset, kafka_timestamp, kafka_key, kafka_tombstone, {envelope} AS envelope,
      {key} AS key
    FROM {records}, (
      SELECT highwater_has_schema_ids(kafka_key, is_decoded) AS has_schema_ids,
        bool_and(is_decoded OR highwater_is_object(kafka_key)) AS are_keys_decoded
      FROM (SELECT kafka_key, {is_key_decoded} AS is_decoded FROM {records} WHERE kafka_key IS NOT NULL))
  ), events AS MATERIALIZED (
    SELECT kafka_partition, kafka_offset, kafka_timestamp, key,
      if(kafka_tombstone, 'd', envelope.op) AS op, kafka_tombstone,
      {log_order} AS log_order,
      [envelope.source.db, envelope.source.schema, envelope.source.table] AS source_table,
      highwater_position(envelope.source) AS source_position,
      highwater_commit_time(envelope.source) AS commit_time
    FROM envelopes WHERE kafka_key IS NOT NULL OR NOT kafka_tombstone
  ), changes AS (
    SELECT * FROM events WHERE op IN ('c', 'r', 'u', 'd')
    -- The tombstone after a deletion says nothing new, and has no position.
    QUALIFY NOT kafka_tombstone OR lag(op, 1, '') OVER (PARTITION BY key, kafka_partition ORDER BY log_order) <> 'd'
  ),

  -- 1. Keys. After a table has got another primary key, its older rows are known by their cells in the new key's columns.
  newest_keys AS (
    SELECT source_table, arg_max(key.names, (commit_time, kafka_timestamp, kafka_offset)) AS newest_names
    FROM changes WHERE NOT kafka_tombstone GROUP BY source_table
  ), former_keys AS (
    SELECT * FROM changes JOIN newest_keys USING (source_table) WHERE key.names <> newest_names AND key.names <> []
  ), replaced_keys AS (
    SELECT key, arg_max(
      if(former_keys.op = 'd', key.names || key.cells,
        [coalesce(key.cells[list_position(key.names, name)], {key_cell}) FOR name IN newest_names]),
      (commit_time, log_order)) AS new_cells
    FROM former_keys JOIN (SELECT kafka_partition, kafka_offset, {row_source} FROM {records}) USING (kafka_partition, kafka_offset)
    GROUP BY key HAVING len(new_cells) > 0 AND list_count(new_cells) = len(new_cells)
  ), keyed AS (
    SELECT changes.* EXCLUDE (key), to_json(coalesce(new_cells, key.cells,
      error('a change event has no key: give the table a primary key, or set message.key.columns')))::VARCHAR AS row_key
    FROM changes LEFT JOIN replaced_keys USING (key)
  ),

  -- 2. Order. An event is late if it arrives after one with a higher position, unless the source has committed it later: positions
  -- begin again on another server. A snapshot makes no event late, since it lacks the transactions that were open at its position.
  arrived AS (
    SELECT *, (max(coalesce(kafka_timestamp, '-infinity')) OVER in_partition, max(source_position) OVER in_partition,
      kafka_partition, log_order) AS arrival
    FROM keyed WINDOW in_partition AS (PARTITION BY row_key, kafka_partition ORDER BY log_order ROWS UNBOUNDED PRECEDING)
  ), compared AS (
    SELECT *,
      (source_position = max(source_position) OVER by_arrival) IS TRUE AS is_highest,
      (source_position < max(if(op = 'r', NULL, source_position)) OVER by_arrival
        AND commit_time || source_position < max(if(op = 'r', NULL, commit_time || source_position)) OVER by_arrival) IS TRUE AS is_late
    FROM arrived WINDOW by_arrival AS (PARTITION BY row_key ORDER BY arrival ROWS UNBOUNDED PRECEDING)
  ), trusted AS (
    SELECT *, bool_and(is_highest OR is_late) OVER (PARTITION BY row_key) AS positions_decide
    FROM compared QUALIFY positions_decide OR NOT is_late
  ), ordered AS MATERIALIZED (
    -- A generation is what one key has held from an insertion to a deletion.
    SELECT * EXCLUDE (arrival), row_number() OVER in_order AS rank, lead(op) OVER in_order IS NULL AS is_newest,
      sum((op IN ('c', 'd'))::INTEGER) OVER in_order - (op = 'd')::INTEGER AS generation
    FROM trusted
    WINDOW in_order AS (PARTITION BY row_key ORDER BY if(positions_decide, source_position, ''), arrival ROWS UNBOUNDED PRECEDING)
  ),

  -- 3. Truncations. Each ends the earlier rows of its own table.
  truncations AS (
    SELECT * FROM events WHERE op = 't'
    QUALIFY row_number() OVER (
      PARTITION BY source_table, kafka_partition ORDER BY commit_time DESC, source_position DESC, log_order DESC) = 1
  ), survivors AS (
    SELECT row_key, generation
    FROM (SELECT * FROM ordered WHERE is_newest AND op <> 'd') AS newest LEFT JOIN truncations USING (source_table)
    GROUP BY ALL HAVING NOT coalesce(bool_or(truncations.op IS NOT NULL AND highwater_is_before(newest, truncations)),
      error('a row and a truncation have the same time, and no position in source tells their order: take a new snapshot'))
  ),

  -- 4. Cells. An update leaves out long values, which are then in the row's earlier events. An update of the key is a deletion
  -- and an insertion at one position, so those events may have other keys.
  key_updates AS MATERIALIZED (
    SELECT source_position,
      min(row_key) FILTER (op = 'd') AS old_key, min(generation) FILTER (op = 'd') AS old_generation,
      max(row_key) FILTER (op = 'c') AS new_key, max(generation) FILTER (op = 'c') AS new_generation
    FROM ordered WHERE op IN ('c', 'd') AND source_position IS NOT NULL
    GROUP BY source_table, source_position HAVING count(DISTINCT (op, row_key)) = 2 AND old_key <> new_key
  ), ancestors AS (
    SELECT row_key AS survivor, row_key, generation, 0 AS depth FROM survivors
    UNION ALL
    SELECT survivor, old_key, old_generation, depth + 1
    FROM ancestors JOIN key_updates ON new_key = row_key AND new_generation = generation
    WHERE depth < {max_key_updates}
  )
  SELECT survivor, rank - (depth::BIGINT << 40) AS recency, {row_source}
  FROM ancestors JOIN ordered USING (row_key, generation)
    JOIN (SELECT kafka_partition, kafka_offset, kafka_timestamp, {row_source} FROM {records}) AS records
    USING (kafka_partition, kafka_offset)
  WHERE op <> 'd' AND ordered.kafka_timestamp IS NOT DISTINCT FROM records.kafka_timestamp
