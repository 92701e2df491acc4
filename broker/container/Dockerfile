# Packs the files of broker/container/collect: the binary, its libraries, and two small shells. Pulls no base image.
FROM scratch
ADD root.tar writable.tar /
ENV PATH=/usr/local/bin:/opt/kafka/bin:/bin KAFKA_HOME=/opt/kafka HIGHWATER_CONFIG=/etc/highwater/highwater.toml
USER 1000:0
VOLUME /var/lib/highwater
# Clients, the other nodes, HTTP.
EXPOSE 9092 9093 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=5s CMD ["highwater", "health", "--ready"]
ENTRYPOINT ["/entrypoint.sh"]
CMD ["serve"]
