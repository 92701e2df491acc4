-- The batch layer: counts of all records in front of batch_offsets.
CREATE TABLE IF NOT EXISTS batch_counts (page PRIMARY KEY, views);
CREATE TABLE IF NOT EXISTS batch_offsets (topic, partition, next, PRIMARY KEY (topic, partition));

-- The live layer: a row for each record, until the batch layer has counted it.
CREATE TABLE IF NOT EXISTS live_views (topic, partition, offset, page);

CREATE VIEW IF NOT EXISTS live_counts AS
  SELECT page, count(*) AS views FROM live_views LEFT JOIN batch_offsets USING (topic, partition)
  WHERE offset >= coalesce(next, 0) GROUP BY page;

CREATE VIEW IF NOT EXISTS page_views AS
  SELECT page, sum(views) AS views FROM (SELECT * FROM batch_counts UNION ALL SELECT * FROM live_counts) GROUP BY page;

-- page_views counts exactly the records in front of these offsets. The table `offsets` is the live consumer's.
CREATE VIEW IF NOT EXISTS counted_offsets AS
  SELECT topic, partition, max(next) AS next FROM (SELECT * FROM batch_offsets UNION ALL SELECT * FROM offsets)
  GROUP BY topic, partition;
