# SPDX-License-Identifier: Apache-2.0
# From the top of the repository: docker build -f deploy/Dockerfile -t localhost/kvd:dev .
FROM swift:6.3-bookworm AS build
WORKDIR /source
COPY . .
RUN packaging/build-binaries .build-image

FROM debian:bookworm-slim
# The programs load OpenSSL at run time for TLS. An archive in a public object store needs the CAs.
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates libssl3 \
    && rm -r /var/lib/apt/lists/*
RUN groupadd --gid 6379 kvd \
    && useradd --uid 6379 --gid kvd --home-dir /data --shell /usr/sbin/nologin kvd \
    && install -d -o kvd -g kvd /data
COPY --from=build /source/.build-image/kvd /source/.build-image/kvcli /source/.build-image/kvd-operator /usr/local/bin/
COPY deploy/start-member /usr/local/bin/
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 6379:6379
ENV KVD_DATA_DIR=/data KVD_PEER_ADDRESS=0.0.0.0:7379 KVD_CLIENT_ADDRESS=0.0.0.0:6379 KVD_HTTP_ADDRESS=0.0.0.0:8080
VOLUME /data
EXPOSE 6379 7379 8080 26379
ENTRYPOINT ["start-member"]
