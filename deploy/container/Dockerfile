# In the root of the checkout: docker build -f deploy/container/Dockerfile -t lockstep .
FROM node:24-bookworm-slim AS build
WORKDIR /src
COPY . .
# Any value leaves out the optional packages: --build-arg MINIMAL=1
ARG MINIMAL=
RUN npm run package -- --unpacked --out /opt ${MINIMAL:+--minimal} \
 && chmod -R a+rX,go-w /opt/lockstep

FROM node:24-bookworm-slim
ENV NODE_ENV=production
COPY --from=build /opt/lockstep /opt/lockstep
RUN ln -s /opt/lockstep/bin/lockstep /usr/local/bin/lockstep \
 && install -d -o 1000 -g 1000 -m 700 /var/lib/lockstep /var/log/lockstep
# Numeric, so that Kubernetes can verify runAsNonRoot.
USER 1000:1000
VOLUME ["/var/lib/lockstep", "/var/log/lockstep"]
EXPOSE 8200 8201 8202
STOPSIGNAL SIGTERM
ENTRYPOINT ["lockstep"]
CMD ["server", "--config", "/etc/lockstep/node.json"]
