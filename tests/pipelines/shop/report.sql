SET TimeZone = 'UTC';
SELECT time::DATE AS day, tag, count(*) FILTER (kind = 'view') AS views, count(*) FILTER (kind = 'click') AS clicks
FROM tagged_latest
WHERE day >= current_date - 7
GROUP BY day, tag
ORDER BY day, tag;
