# The context is a folder with a release's server archive: docker build -f deploy/container/Dockerfile -t lockstep .lockstep/release
# The digest is that of the multi-platform index. Update it with the Node version in package.json.
ARG BASE_IMAGE=docker.io/library/node:24.21.0-bookworm-slim@sha256:d6aa754f16b3197301076f047b5def2f02ea1dbbc2ca920407d46d7ec7f87b20

FROM ${BASE_IMAGE} AS unpack
COPY lockstep-*-linux-*.tar.gz /archives/
WORKDIR /opt/lockstep
# The base image has the same Node version as the archive.
RUN tar -xzf /archives/*-"$(node -p process.arch)".tar.gz --strip-components=1 \
 && rm -r node docs deploy examples

FROM ${BASE_IMAGE}
# Debian's mirrors keep only the current version of ca-certificates, so it cannot be pinned.
# hadolint ignore=DL3008
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates \
 && rm -rf /var/lib/apt/lists/* /usr/local/lib/node_modules /usr/local/include/node /opt/yarn-* \
 && rm -f /usr/local/bin/npm /usr/local/bin/npx /usr/local/bin/corepack /usr/local/bin/yarn /usr/local/bin/yarnpkg \
 && ln -s /opt/lockstep/bin/lockstep /usr/local/bin/lockstep \
 && install -d -o 1000 -g 1000 -m 700 /var/lib/lockstep /var/log/lockstep
# Trust the certificates in /etc/ssl/certs in addition to Node's own.
ENV NODE_ENV=production NODE_USE_SYSTEM_CA=1
COPY --from=unpack /opt/lockstep /opt/lockstep
ARG BASE_IMAGE
ARG VERSION=0.1.0-rc.3
ARG REVISION=
ARG SOURCE=
LABEL org.opencontainers.image.title="Lockstep" \
      org.opencontainers.image.description="A secrets cluster compatible with Vault's HTTP API" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}" \
      org.opencontainers.image.source="${SOURCE}" \
      org.opencontainers.image.base.name="${BASE_IMAGE}"
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 1000:1000
VOLUME ["/var/lib/lockstep", "/var/log/lockstep"]
EXPOSE 8200 8201 8202
STOPSIGNAL SIGTERM
ENTRYPOINT ["lockstep"]
CMD ["server", "--config", "/etc/lockstep/node.json"]
