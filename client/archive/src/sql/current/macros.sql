-- The bytes are a big-endian number with a sign.
CREATE OR REPLACE TEMP MACRO highwater_unscaled(digits) AS if(len(digits) > 32,
  error('a decimal has more than 38 digits: set decimal.handling.mode=string, and take a snapshot'),
  unhex(repeat(if(digits >= '8', 'F', '0'), 32 - len(digits)) || digits)::BIT::HUGEINT);
CREATE OR REPLACE TEMP MACRO highwater_decimal(base64, scale) AS [
  if(scale <= 0, number || repeat('0', -scale),
    if(number < 0, '-', '') || coalesce(nullif(left(abs(number)::VARCHAR, -scale), ''), '0')
      || '.' || lpad(right(abs(number)::VARCHAR, scale), scale, '0'))
  FOR number IN [highwater_unscaled(hex(from_base64(base64)))]
][1];
CREATE OR REPLACE TEMP MACRO highwater_micros(number, name) AS
  CASE WHEN name LIKE '%.Nano%' THEN number // 1000 WHEN name LIKE '%.Micro%' THEN number ELSE number * 1000 END;
-- The large numbers are how PostgreSQL's infinities arrive. That of a date has overflowed.
CREATE OR REPLACE TEMP MACRO highwater_time(number, name) AS CASE
  WHEN name LIKE '%Time' THEN to_microseconds(highwater_micros(number, name))::VARCHAR
  WHEN number > 9.22e18 OR name LIKE '%Date' AND number = -2147472692 THEN 'infinity'
  WHEN number < -9.22e18 OR name LIKE '%Date' AND number < -2e9 THEN '-infinity'
  WHEN name LIKE '%Date' THEN (DATE '1970-01-01' + number::INTEGER)::VARCHAR
  ELSE make_timestamp(highwater_micros(number, name))::VARCHAR END;
-- A value as a database prints it, by the schema of its own event. So it can be cast to the type that its column has now.
CREATE OR REPLACE TEMP MACRO highwater_text(cell, field) AS CASE
  WHEN field.name IS NULL THEN cell ->> '$'
  WHEN field.name LIKE '%.Decimal' AND json_type(cell) = 'VARCHAR' AND NOT contains(cell, '.')
    THEN highwater_decimal(cell ->> '$', field.parameters.scale)
  WHEN field.name LIKE '%.VariableScaleDecimal' THEN highwater_decimal(cell ->> 'value', (cell ->> 'scale')::INTEGER)
  WHEN regexp_matches(field.name, '\.(Date|(Micro|Nano)?Time(stamp)?)$') THEN highwater_time((cell ->> '$')::BIGINT, field.name)
  ELSE cell ->> '$' END;
CREATE OR REPLACE TEMP MACRO highwater_open_decimal(cell) AS
  if(json_type(cell) = 'OBJECT', highwater_decimal(cell ->> 'value', (cell ->> 'scale')::INTEGER), cell ->> '$');

-- These fail at a cell that would be wrong.
CREATE OR REPLACE TEMP MACRO highwater_unrounded(text, scale, name) AS [if(
  len(regexp_extract(exact, '\.(\d*[1-9])', 1)) - coalesce(try_cast(regexp_extract(exact, '[eE](.+)', 1) AS INTEGER), 0) > scale,
  error('the column ' || name || ' has ' || exact || ', which its type would round: read it from the topic''s column value'), exact)
  FOR exact IN [text]
][1];
CREATE OR REPLACE TEMP MACRO highwater_short(text, name) AS if(regexp_matches(replace(text, '.', ''), '[1-9]\d{16}0*[1-9]'),
  error('the column ' || name || ' has ' || text || ', which a double would round: read it from the topic''s column value'), text);
CREATE OR REPLACE TEMP MACRO highwater_no_number(cell, name) AS if(json_type(cell) IN ('BIGINT', 'UBIGINT', 'DOUBLE'),
  error('the column ' || name || ' has the number ' || cell || ', and only nulls in the newer events: '
    || 'read it from the topic''s column value'), cell);
CREATE OR REPLACE TEMP MACRO highwater_fitting(cell, name, errors) AS
  if(contains(errors, 'column after.' || name || ':') OR contains(errors, 'column after.' || name || '['),
    error('the column ' || name || ' lacks a value: leave it out, or query the topic without a table, whose types are fixed: '
      || errors), cell);

-- Debezium's placeholder for an unchanged long value: as text or hstore, in base64, and in an array of UUIDs, integers or dates.
CREATE OR REPLACE TEMP MACRO highwater_is_placeholder(cell) AS regexp_full_match(cell::VARCHAR,
  '[\[{"\\]*((__debezium_unavailable_value[\\":=]*){1,2}'
  '|X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=='
  '|b68a35a7-17ad-35b3-af2a-ae46edb4545a'
  '|95, ?95, ?100, ?101, ?98, ?101, ?122, ?105, ?117, ?109, ?95, ?117[\d, ]*'
  '|1970-04-06, 1970-04-06, 1970-04-11, 1970-04-12, 1970-04-09, 1970-04-12, 1970-05-03[-\d, ]*)[\]}"]*');
CREATE OR REPLACE TEMP MACRO highwater_newest(cell, recency) AS
  arg_max_null(cell, if(highwater_is_placeholder(cell), -9223372036854775807, recency));
CREATE OR REPLACE TEMP MACRO highwater_known(cell, name, typed) AS if(highwater_is_placeholder(cell),
  error('the column ' || name || ' lacks a long value that no event of its row has: '
    || 'set REPLICA IDENTITY FULL, and take a snapshot'), typed);

-- DuckDB reads each fraction of JSON as a double. These put fractions into quotes first. JSON has no bare control characters.
CREATE OR REPLACE TEMP MACRO highwater_marked_fractions(json) AS replace(
  regexp_replace(json, '("(?:[^"\\]|\\.)*")|(-?\d+\.[-+eE\d]+)', '\1' || chr(1) || '\2' || chr(2), 'g'), chr(1) || chr(2), '');
CREATE OR REPLACE TEMP MACRO highwater_quoted(marked) AS replace(replace(marked, chr(1), '"'), chr(2), '"');
CREATE OR REPLACE TEMP MACRO highwater_exact(json) AS
  if(regexp_matches(json, '[:,\[]\s*-?\d+\.'), highwater_quoted(highwater_marked_fractions(json)), json);

-- The parts of an event in JSON.
CREATE OR REPLACE TEMP MACRO highwater_source(json) AS from_json(json, '{"db":"VARCHAR","schema":"VARCHAR","table":"VARCHAR",
  "ts_ms":"VARCHAR","sequence":"VARCHAR","lsn":"VARCHAR","file":"VARCHAR","pos":"VARCHAR",
  "commit_lsn":"VARCHAR","change_lsn":"VARCHAR","scn":"VARCHAR"}');
CREATE OR REPLACE TEMP MACRO highwater_envelope(json) AS [
  {op: coalesce(parts[1], parts[2]), source: highwater_source(try_cast(coalesce(parts[3], parts[4]) AS JSON))}
  FOR parts IN [json_extract_string(json, ['/payload/op', '/op', '/payload/source', '/source'])]
][1];
CREATE OR REPLACE TEMP MACRO highwater_after(json) AS
  [part FOR part IN json_extract(json, ['/payload/after', '/after']) IF part IS NOT NULL][1];
CREATE OR REPLACE TEMP MACRO highwater_pointer(name) AS '/' || replace(replace(name, '~', '~0'), '/', '~1');
CREATE OR REPLACE TEMP MACRO highwater_field(json) AS
  from_json(json, '{"field":"VARCHAR","name":"VARCHAR","parameters":{"scale":"INTEGER"}}');
CREATE OR REPLACE TEMP MACRO highwater_fields(json) AS [highwater_field(item) FOR item IN json_extract(json, '$[*]')];
CREATE OR REPLACE TEMP MACRO highwater_row_fields(json) AS highwater_fields(json_extract(json, '/schema/fields/1/fields'));

-- A key has the names of its columns, and its cells as text. The zeros at the end of a fraction change with its scale.
CREATE OR REPLACE TEMP MACRO highwater_without_zeros(text) AS regexp_replace(text, '\.0+$|(\.\d*[1-9])0+$', '\1');
CREATE OR REPLACE TEMP MACRO highwater_key_text(json) AS if(regexp_matches(json, ':\s*-?\d+\.'),
  highwater_quoted(regexp_replace(highwater_marked_fractions(json), '(?:\.0+|(\.\d*[1-9])0+)(\x02)', '\1\2', 'g')), json);
-- A decimal that is too long to decode stays as it is.
CREATE OR REPLACE TEMP MACRO highwater_key_cell(object, fields, name) AS [
  if(part.field.name LIKE '%Decimal' AND len(coalesce(part.cell ->> 'value', part.cell ->> '$')) <= 20,
    highwater_without_zeros(highwater_text(part.cell, part.field)), part.cell ->> '$')
  FOR part IN [{cell: json_extract(object, highwater_pointer(name)), field: [own FOR own IN fields IF own.field = name][1]}]
][1];
CREATE OR REPLACE TEMP MACRO highwater_object_key(object, fields) AS
  {names: json_keys(object), cells: [highwater_key_cell(object, fields, column_name) FOR column_name IN json_keys(object)]};
CREATE OR REPLACE TEMP MACRO highwater_key_without_nulls(all_names, all_cells) AS {
  names: list_where(all_names, [cell IS NOT NULL FOR cell IN all_cells]), cells: [cell FOR cell IN all_cells IF cell IS NOT NULL]};
CREATE OR REPLACE TEMP MACRO highwater_is_object(bytes) AS bytes[1:1] = '{'::BLOB;
CREATE OR REPLACE TEMP MACRO highwater_key(bytes, has_schema_ids) AS [CASE
  WHEN bytes IS NULL THEN NULL
  WHEN has_schema_ids THEN {names: [], cells: [hex(bytes[6:])]}
  WHEN json IS NULL THEN {names: [], cells: [bytes::VARCHAR]}
  WHEN json_type(json, '/schema') = 'OBJECT' AND json_type(json, '/payload') = 'OBJECT'
    THEN highwater_object_key(json_extract(json, '/payload'), highwater_fields(json_extract(json, '/schema/fields')))
  WHEN json_type(json, '/schema') = 'NULL' AND json_type(json, '/payload') = 'NULL' THEN NULL
  ELSE {names: json_keys(json), cells: json ->> '$.*'} END
  FOR json IN [if(highwater_is_object(bytes) AND json_valid(try(decode(bytes))), highwater_key_text(decode(bytes)), NULL)]
][1];
-- If all keys have 8 or 16 bytes and none decodes, they are numbers or UUIDs, whose first bytes count.
CREATE OR REPLACE TEMP MACRO highwater_has_schema_ids(bytes, is_decoded) AS
  bool_and(bytes[1:1] = '\x00'::BLOB AND octet_length(bytes) > 5) AND bool_or(is_decoded OR octet_length(bytes) NOT IN (8, 16));

-- As text that sorts: of PostgreSQL, of MySQL and MariaDB, of SQL Server and Db2, and of Oracle.
CREATE OR REPLACE TEMP MACRO highwater_padded(number) AS lpad(number, 20, '0');
CREATE OR REPLACE TEMP MACRO highwater_position(source) AS coalesce(
  highwater_padded(source.lsn),
  highwater_padded(nullif(regexp_extract(source.file, '\d+$'), '')) || highwater_padded(source.pos),
  source.commit_lsn || coalesce(source.change_lsn, ''),
  highwater_padded(source.scn));
-- Within a millisecond, the first number of PostgreSQL's sequence orders the commits.
CREATE OR REPLACE TEMP MACRO highwater_commit_time(source) AS
  highwater_padded(coalesce(source.ts_ms, '')) || highwater_padded(regexp_extract(coalesce(source.sequence, ''), '^\["(\d+)', 1));
-- These are null if they cannot tell.
CREATE OR REPLACE TEMP MACRO highwater_is_less(one, other) AS nullif(one, other) < other;
CREATE OR REPLACE TEMP MACRO highwater_arrived_before(event, other) AS if(event.kafka_partition = other.kafka_partition,
  event.log_order < other.log_order, highwater_is_less(event.kafka_timestamp, other.kafka_timestamp));
CREATE OR REPLACE TEMP MACRO highwater_is_before(event, other) AS CASE
  WHEN highwater_arrived_before(event, other) = highwater_is_less(event.commit_time, other.commit_time)
    THEN highwater_arrived_before(event, other)
  ELSE coalesce(highwater_is_less(event.source_position, other.source_position), highwater_arrived_before(event, other),
    highwater_is_less(event.commit_time, other.commit_time)) END
