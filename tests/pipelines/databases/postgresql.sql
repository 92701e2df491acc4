CREATE ROLE debezium LOGIN REPLICATION PASSWORD 'change-me';
GRANT SELECT ON customers, orders TO debezium;
CREATE PUBLICATION debezium FOR TABLE customers, orders;
-- Without this, an update leaves out long values that did not change.
ALTER TABLE customers REPLICA IDENTITY FULL;
ALTER TABLE orders REPLICA IDENTITY FULL;
