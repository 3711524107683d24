# The container image of a release. To build it from the archive in server/dist/target:
#
#   docker build -f server/dist/Dockerfile -t plinth server/dist/target
#
# Start it like etcd's image: docker run plinth etcd --name ...
# It writes only to the volume /var/lib/etcd, so it also works with --read-only.
FROM debian:13-slim
ADD plinth-*-linux-*.tar.gz /opt/
RUN ln -s /opt/plinth-* /opt/plinth && \
    for name in plinth etcd etcdctl etcdutl; do ln -s /opt/plinth/bin/plinth "/usr/local/bin/$name"; done && \
    install -d -m 0700 -o 65532 -g 65532 /var/lib/etcd
# Makes members fast right after their start. A running container could not do this, because it cannot write to /opt.
RUN plinth train
USER 65532:65532
WORKDIR /var/lib/etcd
VOLUME /var/lib/etcd
EXPOSE 2379 2380
CMD ["/usr/local/bin/etcd"]
