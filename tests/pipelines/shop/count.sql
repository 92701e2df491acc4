SELECT kind, count(*) AS events FROM tagged_latest WHERE time > now() - INTERVAL 1 HOUR GROUP BY kind;
